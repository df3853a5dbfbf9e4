"""Deletion of unused service metadata. It is proposed to the log every few seconds."""

from collections.abc import Callable
from typing import Final

import trio

from nacos_core._core import Hub
from nacos_core.features.naming.changes import Expire, write_change
from nacos_core.features.naming.commands import ChangeMetadata
from nacos_core.replication.proposals import Propose
from nacos_core.system.clock import WallClock

METADATA_SCAN_SECONDS: Final = 5.0
METADATA_KEPT_MS: Final = 60_000
"""How long metadata is kept after its instance or service is gone (protocol/semantics.md section 1)."""


async def run_metadata_expiry(
    *,
    hub: Hub,
    propose: Propose,
    wall_clock: WallClock,
    sees_all: Callable[[], bool],
    process_events: Callable[[], None],
) -> None:
    """Run until cancelled. ``sees_all`` returns whether instances unknown to this node certainly exist nowhere."""
    while True:
        await trio.sleep(METADATA_SCAN_SECONDS)
        expired = hub.naming.expired_metadata(wall_clock(), METADATA_KEPT_MS, sees_all())
        for key, service, instances in expired:
            # The outcome does not matter: metadata that is not deleted now is found again by the next scan.
            propose(ChangeMetadata(*key, write_change(Expire(service, instances))), lambda result: None)
        if expired:
            process_events()
