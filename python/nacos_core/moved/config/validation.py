"""The path of ``nacos_core.options`` in version 0.1.0."""

from nacos_core.options import *  # noqa: F403
