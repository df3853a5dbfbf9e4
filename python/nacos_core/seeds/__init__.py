"""Start data from dicts and folders: for servers in tests, and for ``config plan`` and ``apply``."""
