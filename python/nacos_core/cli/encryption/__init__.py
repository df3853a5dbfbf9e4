"""``nacos-core tls`` and ``key``: encryption of connections and of stored data."""
