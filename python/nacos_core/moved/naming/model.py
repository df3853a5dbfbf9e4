"""The path of ``nacos_core.domain.naming.model`` in version 0.1.0."""

from nacos_core.domain.naming.model import *  # noqa: F403
