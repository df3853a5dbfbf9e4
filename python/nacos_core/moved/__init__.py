"""Import paths of version 0.1.0: ``moved/runtime.py`` is ``nacos_core.runtime``, as this folder is in ``__path__``."""
