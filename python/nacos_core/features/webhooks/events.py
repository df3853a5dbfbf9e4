"""Events that commands announce while they are applied. Webhooks pass them on."""

from typing import Literal, TypeAlias

import msgspec

EventType: TypeAlias = Literal[
    "config.changed",
    "review.requested",
    "review.decided",
    "rollout.ended",
    "service.down",
    "service.recovered",
    "cluster.trouble",
    "cluster.recovered",
    "webhook.test",
]


class Event(msgspec.Struct, frozen=True, array_like=True):
    """Something that people or programs outside may want to know. It contains no secret."""

    type: EventType
    time_ms: int
    namespace: str
    """Empty: it concerns the cluster."""
    summary: str
    """One sentence for people."""
    details: dict[str, str | int] = {}
    """The same for programs, by names in camel case."""
