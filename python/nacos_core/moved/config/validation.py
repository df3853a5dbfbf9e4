"""The path of ``Strictness`` in version 0.1.0."""

from nacos_core.common.strictness import *  # noqa: F403
