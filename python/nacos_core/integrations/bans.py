"""Which instances of a service get no calls for a while, because they have failed."""

import math
from collections.abc import Callable
from typing import Final

from nacos_core.client import threads
from nacos_core.client.choice import Address, Pool
from nacos_core.system.clock import monotonic_seconds

BAN_SECONDS: Final = 10.0
FAILURES_COUNT: Final = 5
"""Failures in a row that ban an instance which accepts connections."""
BANNED_PERCENT_MAX: Final = 10
"""Share of the instances that may be banned although they accept connections. One instance always may."""
REMEMBERED_COUNT_MAX: Final = 1000


class Bans:
    """The failures of the instances of one service. Any thread may use it."""

    def __init__(self, on_ban: Callable[[], None]) -> None:
        self._on_ban = on_ban
        self._lock = threads.new_lock()
        self._bans: dict[Address, tuple[float, str | None]] = {}
        """The end of each ban, and the route that has caused it. None: the instance has accepted no connection."""
        self._streaks: dict[Address, int] = {}
        self._failing: dict[str, Address | None] = {}
        """Where each route has failed since its last success. None: at several instances."""
        self._banned: frozenset[Address] = frozenset()
        self._first_end = math.inf

    def current(self) -> frozenset[Address]:
        """Return the banned addresses. It is the same object until they change."""
        if self._banned and monotonic_seconds() >= self._first_end:
            with self._lock:
                self._renew()
        return self._banned

    def note_success(self, address: Address, route: str) -> None:
        """Forget the failures of an instance and of a route."""
        if address in self._streaks or address in self._banned or route in self._failing:
            with self._lock:
                self._failing.pop(route, None)
                self._pardon(address)

    def note_unreachable(self, address: Address) -> None:
        """Ban an instance at once. It can serve no route, so no share limits these bans."""
        with self._lock:
            self._ban(address, None)

    def note_failure(self, address: Address, route: str, pool: Pool) -> None:
        """Count a failure against an instance of ``pool``, unless other instances fail on the same route."""
        with self._lock:
            if (earlier := self._failing.get(route, address)) != address:
                remember(self._failing, route, None)
                if earlier is not None and self._bans.get(earlier, (0, route))[1] == route:
                    self._pardon(earlier)
                return
            remember(self._failing, route, address)
            remember(self._streaks, address, self._streaks.get(address, 0) + 1)
            if self._streaks[address] >= FAILURES_COUNT and address not in self.current():
                banned_count = sum(cause is not None and at in pool.addresses for at, (_, cause) in self._bans.items())
                if banned_count < max(1, len(pool) * BANNED_PERCENT_MAX // 100):
                    self._ban(address, route)

    def _ban(self, address: Address, route: str | None) -> None:
        if address not in self.current():
            self._on_ban()
        remember(self._bans, address, (monotonic_seconds() + BAN_SECONDS, route))
        self._renew()

    def _pardon(self, address: Address) -> None:
        self._streaks.pop(address, None)
        if self._bans.pop(address, None):
            self._renew()

    def _renew(self) -> None:
        now = monotonic_seconds()
        self._bans = {address: ban for address, ban in self._bans.items() if ban[0] > now}
        self._first_end = min((end for end, _ in self._bans.values()), default=math.inf)
        if self._banned != self._bans.keys():
            self._banned = frozenset(self._bans)


def remember[Key, Value](known: dict[Key, Value], key: Key, value: Value) -> None:
    """Set an entry, and evict the oldest one above the limit."""
    known.pop(key, None)
    known[key] = value
    if len(known) > REMEMBERED_COUNT_MAX:
        del known[next(iter(known))]
