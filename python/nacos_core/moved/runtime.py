"""The path of ``nacos_core.node.runtime`` in version 0.1.0."""

from nacos_core.node.runtime import *  # noqa: F403
