"""The path of ``nacos_core.node.embedded_cluster`` in version 0.1.0."""

from nacos_core.node.embedded_cluster import *  # noqa: F403
