"""``nacos-core value``: named values and secrets."""
