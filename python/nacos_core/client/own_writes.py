"""Lets a client read its own writes. Nacos confirms a write a moment before its reads show it."""

from collections.abc import Awaitable, Callable, Hashable
from typing import Final, NamedTuple

import anyio

from nacos_core.client.session import Session

CLIENT_OWN_WRITE_SECONDS: Final = 2.0
"""Time after a write in which a read at Nacos waits for it. It never appears if another client has replaced it."""
_PAUSE_SECONDS: Final = 0.05


class _Write(NamedTuple):
    until: float
    is_in: Callable[..., bool]


class OwnWrites[State]:
    """The latest writes of a client that no read has shown yet."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._writes: dict[Hashable, dict[Hashable, _Write]] = {}
        """By key and part. The key with the oldest last write is first."""

    def note(self, key: Hashable, is_in: Callable[[State], bool], part: Hashable = None) -> None:
        """Note a confirmed write. It replaces an earlier one of the same part of ``key``."""
        now = anyio.current_time()
        self._writes[key] = self._list_recent(key) | {part: _Write(now + CLIENT_OWN_WRITE_SECONDS, is_in)}
        self._writes[key] = self._writes.pop(key)
        while not self._list_recent(oldest := next(iter(self._writes))):
            del self._writes[oldest]

    async def read(self, key: Hashable, read: Callable[[], Awaitable[State]]) -> State:
        """Return the result of ``read``. Repeat it while Nacos answers with the state before a recent write."""
        while True:
            writes = self._list_recent(key)
            state = await read()
            if all(each.is_in(state) for each in writes.values()) or not await self._session.is_nacos():
                break
            await anyio.sleep(_PAUSE_SECONDS)
        for part, write in writes.items():
            if self._writes.get(key, {}).get(part) is write:
                del self._writes[key][part]
        return state

    def _list_recent(self, key: Hashable) -> dict[Hashable, _Write]:
        now = anyio.current_time()
        return {part: each for part, each in self._writes.get(key, {}).items() if now < each.until}
