"""Limits of Distro that the core decides."""

from typing import Final

from nacos_core import _core

DISTRO_NODES_COUNT: Final = _core.DISTRO_NODES_COUNT
"""Number of digests below the root, and below each of these."""
DISTRO_LEAVES_COUNT: Final = DISTRO_NODES_COUNT * DISTRO_NODES_COUNT
DISTRO_BEAT_DELETE_SECONDS: Final = _core.DELETE_TIMEOUT_MS_DEFAULT / 1000
"""Default time without heartbeats after which the core removes an instance (protocol/semantics.md section 2)."""
