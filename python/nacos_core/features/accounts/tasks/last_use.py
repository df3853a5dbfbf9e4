"""Keeps the last use of users and access tokens over a restart. The core notes it, on each member by itself."""

from contextlib import suppress
from typing import Annotated, Final

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.server.feature import Host

SAVE_SECONDS: Final = 60
_FILE: Final = "last-use.json"


async def keep_last_uses(host: Host) -> None:
    """Give the core the saved times, and save its own until cancelled."""
    access, saved = host.hub.access, {}
    with suppress(OSError, *DECODING_ERRORS):
        saved = msgspec.json.decode(
            host.storage.read(_FILE), type=dict[str, Annotated[int, msgspec.Meta(ge=0, le=2**63 - 1)]]
        )
    for user, time_ms in saved.items():
        access.note_use(user, time_ms)

    def save(uses: dict[str, int]) -> None:
        nonlocal saved
        if uses != saved:
            with suppress(OSError):  # the node reports a full disk by itself
                host.storage.replace(_FILE, msgspec.json.encode(uses))
                saved = uses

    def save_at_stop() -> None:
        with suppress(Exception):  # the core refuses all calls after a panic, which must stay the reason of the stop
            save(access.last_uses(host.wall_clock()))

    host.resources.callback(save_at_stop)
    while True:
        await trio.sleep(SAVE_SECONDS)
        await host.run_in_thread(save, access.last_uses(host.wall_clock()))
