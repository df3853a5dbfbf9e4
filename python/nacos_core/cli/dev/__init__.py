"""``nacos-core dev``: a node for development and tests."""
