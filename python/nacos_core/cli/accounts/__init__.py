"""``nacos-core user``, ``role``, ``permission`` and ``token``."""
