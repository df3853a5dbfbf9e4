"""``nacos-core cluster``: the members of a cluster, and its recovery."""
