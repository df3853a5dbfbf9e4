"""``nacos-core bench``."""
