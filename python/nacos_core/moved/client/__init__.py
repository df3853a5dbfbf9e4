"""Former modules of ``nacos_core.client``, which has this folder in its ``__path__``."""
