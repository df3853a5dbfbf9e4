"""Format of a log entry: who proposed it, when the leader appended it, and the command.

A request is identified by its origin, the origin's incarnation and a sequence number. ``sessions`` uses these to apply
a request only once, even if it was sent several times. Configurations and the leader's no-op have their own formats.
"""

from typing import Final

import msgspec


class Request(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Identity of one write."""

    origin_id: str
    incarnation: int
    """Increases with each start of the origin."""
    sequence: int
    oldest_open: int
    """The origin no longer waits for writes with a lower sequence; their results can be forgotten."""


class Entry(Request, frozen=True, array_like=True, gc=False):
    """A log entry: a write with its command, which is msgpack that only the state machine interprets."""

    stamped_ms: int
    """The time at the leader, in milliseconds since 1970."""
    command: msgspec.Raw


encode: Final = msgspec.msgpack.Encoder().encode

decode: Final = msgspec.msgpack.Decoder(Entry).decode
"""Raises ``msgspec.DecodeError``."""
