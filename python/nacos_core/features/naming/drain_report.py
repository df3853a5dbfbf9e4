"""The result of a drain, as the API returns it."""

from typing import Final, Literal

import msgspec

from nacos_core.common.names import Key

TIMEOUT_SECONDS_DEFAULT: Final = 15
"""Clients of 1.x that miss a datagram poll again within 10 s."""
WAIT_SECONDS_MAX: Final = 600
NAMED_COUNT_MAX: Final = 100


class WaitingSubscriber(msgspec.Struct, frozen=True, rename="camel"):
    """A subscriber that has not acknowledged a list without the instance."""

    ip: str
    port: int
    app_name: str
    agent: str
    member: str
    state: Literal["connected", "disconnected", "udp"]
    """``disconnected``: its connection closed first, and it has not subscribed again at any member."""
    service: Key | None = None
    """Namespace, group and name of the first service that it has registered, if the user may read that."""


class DrainReport(msgspec.Struct, rename="camel"):
    """Whether it is safe to stop an instance."""

    detail: str = ""
    problems: list[str] = []
    """Why it is not known to be safe. Empty after a success."""
    warnings: list[str] = []
    acknowledged_count: int = 0
    waiting_count: int = 0
    waiting: list[WaitingSubscriber] = []
    """At most 100, and none for a user who may not read the service."""
    missing_members: list[str] = []
    """Members that did not answer, or have an older version."""
    services: list[Key] = []
    """Namespace, group and name of the services in which the address was drained."""
