"""``nacos-core sync`` and ``run``, for programs without a client (reference/sync-and-run.md)."""
