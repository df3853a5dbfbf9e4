"""Rules for when a member that is out of date asks its clients to try another one.

A client that finds no other member, or that a load balancer leads back, returns on a new connection. The member
recognizes it and waits longer each time, so that clients without a better member do not go round in circles.
"""

from collections.abc import Callable, Collection
from math import inf
from typing import Final

import msgspec

_QUICK_WAITS_SECONDS: Final = (0.0, 0.5, 0.5, 60.0, 300.0, 600.0)
"""Waits before the first request to a client, the second, and so on; the last one repeats. A load balancer, or the
client's list, may lead to a member that is out of date twice, and the client must still arrive within the grace period
of its instances."""
_SLOW_WAITS_SECONDS: Final = (0.0, 60.0, 300.0, 600.0)
"""The waits if the other members seem to have stopped."""
_CLOSE_SECONDS: Final = 1.5
"""Time after the request at which a connection is closed, if its client does not follow such requests."""
_STEP_COUNT_MIN: Final = 200
_STEPS_COUNT: Final = 4
"""Many clients are asked in this number of steps, so that they do not all connect at once."""
_RETURNS_COUNT_MAX: Final = 100_000

_DEAF_CLIENTS: Final = ("Nacos-Python-Client:v", "Nacos-Rust-Client")
"""These official clients ignore requests to move. They take their next server only when the connection ends."""
_SLOW_CLIENT: Final = "Nacos-Python-Client:v"
_SLOW_CLIENT_SECONDS: Final = 35.0
"""This official client registers its instances again only every 30 s."""
_GO_CLIENT: Final = "Nacos-Go-Client"
_GO_QUIET_SECONDS: Final = 2.0
"""If the official Go client changes its connection while it handles a notification, it takes all its listeners for
registered, and misses changes for up to five minutes. It needs about 0.1 s to move."""


def late_registration_seconds(client_version: str) -> float:
    """Return how long after connecting a client may register again, if that can exceed the grace period; else 0."""
    return _SLOW_CLIENT_SECONDS if client_version.startswith(_SLOW_CLIENT) else 0.0


class Client(msgspec.Struct, frozen=True, rename="camel"):
    """The attributes by which a client is recognized on its next connection."""

    client_ip: str = ""
    app_name: str = ""
    version: str = ""

    @property
    def is_deaf(self) -> bool:
        """Whether it ignores requests to move."""
        return self.version.startswith(_DEAF_CLIENTS)

    @property
    def quiet_seconds(self) -> float:
        """How long it must hear of no configuration after a request to move. Its next server tells it of changes."""
        return _GO_QUIET_SECONDS if self.version.startswith(_GO_CLIENT) else 0.0

    @property
    def needs_target(self) -> bool:
        """Whether it ignores a request to move that names no server."""
        return self.version.startswith(_GO_CLIENT)


class Step(msgspec.Struct):
    """The things to do now."""

    asked: list[int] = []
    """Connections whose clients are asked to move."""
    closed: list[int] = []
    ends_long_polls: bool = False
    """Answer all waiting long polls with an error, after which their clients try their next server."""


class _Stay(msgspec.Struct):
    client: Client
    since: float
    requests_count: int
    """Requests that its client got on earlier connections."""
    asked_at: float = inf


class Moves:
    """The requests to clients during one period in which a member is out of date.

    Args:
        describe: returns the client of a connection.
    """

    def __init__(self, describe: Callable[[int], Client], now: float) -> None:
        self._describe = describe
        self._stays: dict[int, _Stay] = {}
        self._returns: dict[Client, list[int]] = {}
        """Clients that were asked and may return, with the number of requests that each has got."""
        self._polls = _Stay(Client(), now, 0)
        self._step_count = _STEP_COUNT_MIN

    def step(self, connections: Collection[int], now: float, *, is_unlikely: bool, is_refusing: bool) -> Step:
        """Return the things to do for the open gRPC connections and the long polls.

        Args:
            is_unlikely: no other member seems to run. Ask seldom, and close nothing.
            is_refusing: this member serves no client. Ask at once, and close all connections.
        """
        waits = (0.0,) if is_refusing else _SLOW_WAITS_SECONDS if is_unlikely else _QUICK_WAITS_SECONDS

        def is_due(stay: _Stay) -> bool:
            return stay.asked_at == inf and now >= stay.since + waits[min(stay.requests_count, len(waits) - 1)]

        def must_be_closed(client: Client) -> bool:
            return is_refusing or (not is_unlikely and client.is_deaf)

        self._stays = {each: self._stays.get(each) or self._arrive(each, now) for each in connections}
        self._step_count = max(self._step_count, -(-len(connections) // _STEPS_COUNT))
        step = Step(ends_long_polls=is_due(self._polls))
        if step.ends_long_polls:
            self._polls = _Stay(Client(), now, self._polls.requests_count + 1)
        for connection, stay in self._stays.items():
            if is_due(stay) and len(step.asked) < self._step_count:
                stay.asked_at = now
                self._expect_return(stay)
                step.asked.append(connection)
            elif now >= stay.asked_at + _CLOSE_SECONDS and must_be_closed(stay.client):
                step.closed.append(connection)
        return step

    def _arrive(self, connection: int, now: float) -> _Stay:
        client = self._describe(connection)
        counts = self._returns.pop(client, [0])
        requests_count = counts.pop()
        if counts:
            self._returns[client] = counts
        return _Stay(client, now, requests_count)

    def _expect_return(self, stay: _Stay) -> None:
        if len(self._returns) >= _RETURNS_COUNT_MAX:
            del self._returns[next(iter(self._returns))]
        self._returns.setdefault(stay.client, []).append(stay.requests_count + 1)
