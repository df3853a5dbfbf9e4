"""Reads configurations from folders and dicts: for servers in tests, and for ``config plan`` and ``apply``."""
