"""Writes the end of each overlap to the log, which deletes the old password or key, and to the audit log."""

from contextlib import suppress
from typing import Final

import trio

from nacos_core.errors import NacosCoreError
from nacos_core.features.accounts.commands import RetirePassword, RetireSigningKey
from nacos_core.features.accounts.state import Accounts
from nacos_core.results.access import Overlap
from nacos_core.server.feature import Host

_INTERVAL_SECONDS: Final = 1.0


async def end_overlaps(host: Host) -> None:
    """Run until cancelled. No member waits for this: each refuses an old login by its own clock."""
    while True:
        await trio.sleep(_INTERVAL_SECONDS)
        for each in host.state[Accounts].list_overlaps(0):
            if host.raft.replica.is_leader and each.until <= host.wall_clock():
                with suppress(NacosCoreError):
                    await _end(host, each)


async def _end(host: Host, overlap: Overlap) -> None:
    command = RetirePassword(overlap.user, overlap.until) if overlap.user else RetireSigningKey(overlap.until)
    if await host.proposer.apply(command) and host.context.auditor is not None:
        name = f"user {overlap.user}" if overlap.user else "signing key"
        host.context.auditor.note(None, str(command.__struct_config__.tag), name, "the overlap has ended")
