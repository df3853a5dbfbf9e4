"""``nacos-core login``, ``logout`` and ``context``."""
