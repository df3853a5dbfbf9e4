"""Copies the data of a Nacos server, a database or a dump to another server, for ``nacos-core migrate``."""
