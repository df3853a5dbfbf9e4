"""Reads and writes whole objects at Nacos 1 to 3, r-nacos or nacos-core, for plans and for migrations."""
