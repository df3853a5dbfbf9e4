"""The path of ``nacos_core.node.embedded`` in version 0.1.0."""

from nacos_core.node.embedded import *  # noqa: F403
