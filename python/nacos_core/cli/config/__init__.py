"""``nacos-core config``: configurations, one by one and in folders."""
