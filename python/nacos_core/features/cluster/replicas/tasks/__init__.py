"""Tasks that watch over the replicas."""
