"""Former import paths: ``moved/runtime.py`` is ``nacos_core.runtime``, as this folder is in ``__path__``."""
