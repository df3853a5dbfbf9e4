"""Intervals of the replication rules, in seconds."""

import msgspec

from nacos_core import limits


class Timing(msgspec.Struct, frozen=True):
    """The intervals. The defaults are documented for users."""

    heartbeat_seconds: float = limits.DISTRO_HEARTBEAT_SECONDS
    """Interval between heartbeats, and between checks of departed owners."""
    suspicious_seconds: float = limits.DISTRO_SUSPICIOUS_SECONDS
    down_seconds: float = limits.DISTRO_DOWN_SECONDS
    stall_seconds: float = limits.DISTRO_STALL_SECONDS
    verify_seconds: float = limits.DISTRO_VERIFY_SECONDS
    gather_seconds: float = limits.DISTRO_GATHER_SECONDS
    load_seconds: float = limits.DISTRO_LOAD_SECONDS
    compare_retry_seconds: float = limits.DISTRO_COMPARE_RETRY_SECONDS
    load_retry_seconds: float = limits.DISTRO_LOAD_RETRY_SECONDS
    connection_grace_seconds: float = limits.DISTRO_CONNECTION_GRACE_SECONDS
    address_grace_seconds: float = limits.DISTRO_ADDRESS_GRACE_SECONDS
