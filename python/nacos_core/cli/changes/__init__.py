"""``nacos-core changes``, ``review`` and ``rollout``: follow, decide and take back changes."""
