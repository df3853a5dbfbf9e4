"""Guards against replicas that differ: the versions of the members, and comparisons of their data."""
