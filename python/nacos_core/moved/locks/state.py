"""The path of ``nacos_core.features.locks.state`` in version 0.1.0."""

from nacos_core.features.locks.state import *  # noqa: F403
