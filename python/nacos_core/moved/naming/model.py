"""The path of ``nacos_core.features.naming.model`` in version 0.1.0."""

from nacos_core.features.naming.model import *  # noqa: F403
