"""Intervals of the replication rules, in seconds."""

from typing import Final

import msgspec

from nacos_core import limits

DISTRO_SUSPICIOUS_SECONDS: Final = 3.0
"""A member that is silent for longer is suspicious. It may only be slow, so its instances are kept."""
DISTRO_STALL_SECONDS: Final = 2.5
"""After a longer time without any event, this node itself was blocked, and other members are not to blame."""
DISTRO_GATHER_SECONDS: Final = 0.01
"""The first change is sent at once. Further changes within this time are sent together."""
DISTRO_STOPPED_PEERS_SECONDS: Final = 10.0
"""A starting node waits this long for members whose processes have certainly ended."""
DISTRO_SILENT_MINORITY_SECONDS: Final = 30.0
"""A starting majority waits this long for silent members. A running one keeps their instances for the same time."""
DISTRO_SITE_SECONDS: Final = 5.0
"""The other site is cut off when all its members are silent for this long. A shorter hiccup changes no list."""
DISTRO_LOAD_RETRY_SECONDS: Final = 0.2
DISTRO_COMPARE_RETRY_SECONDS: Final = 1.0
"""A starting node repeats a comparison if the other member does not respond within this time."""


class Timing(msgspec.Struct, frozen=True):
    """The intervals. The defaults are documented for users."""

    heartbeat_seconds: float = limits.DISTRO_HEARTBEAT_SECONDS
    """Interval between heartbeats, and between checks of departed owners."""
    suspicious_seconds: float = DISTRO_SUSPICIOUS_SECONDS
    down_seconds: float = limits.DISTRO_DOWN_SECONDS
    stall_seconds: float = DISTRO_STALL_SECONDS
    notices_pauses: bool = True
    """False where tests skip time. The core would take each long skip for a pause, and let nothing expire."""
    verify_seconds: float = limits.DISTRO_VERIFY_SECONDS
    gather_seconds: float = DISTRO_GATHER_SECONDS
    load_seconds: float = limits.DISTRO_LOAD_SECONDS
    """The longest wait of a starting node for the records of the others. It also limits the next two."""
    stopped_peers_seconds: float = DISTRO_STOPPED_PEERS_SECONDS
    silent_minority_seconds: float = DISTRO_SILENT_MINORITY_SECONDS
    compare_retry_seconds: float = DISTRO_COMPARE_RETRY_SECONDS
    load_retry_seconds: float = DISTRO_LOAD_RETRY_SECONDS
    connection_grace_seconds: float = limits.DISTRO_CONNECTION_GRACE_SECONDS
    address_grace_seconds: float = limits.DISTRO_ADDRESS_GRACE_SECONDS
    site_seconds: float = DISTRO_SITE_SECONDS
    site_grace_seconds: float = limits.DISTRO_SITE_GRACE_SECONDS
