"""``nacos-core backup`` and ``restore``."""
