"""Forwarding of requests for an address to the node that is responsible for it."""

from typing import Annotated, Final

import msgspec

FORWARD_HANDLED_SECONDS_MAX: Final = 2.0
"""If a node was blocked for longer than this while waiting for a response, it does not handle the request itself."""


class Forward(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="forward", gc=False):
    """A request to handle. The forwarding node has already authorized the client."""

    request: bytes
    """From ``ForwardRequired``, for ``Connections.serve_forwarded``."""
    remote_ip: str
    incarnation: Annotated[int, msgspec.Meta(ge=0)]
    """Incarnation of the receiving node."""
    forwarded_ms: int
    """Lower bound of the receiver's clock when the request was forwarded, derived from ``Heartbeat.clock_ms``."""


class Forwarded(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", tag="forwarded", gc=False):
    """The response for the client."""

    response: bytes
    """For ``Connections.reply_raw``."""


def is_given_up(forwarded_at: float, now: float) -> bool:
    """Return whether a forwarded request has expired. Both times are seconds of one clock.

    This happens if this node was paused while it waited for the response. The client may have used another node
    meanwhile, so the request must not be handled here any more.
    """
    return now - forwarded_at > FORWARD_HANDLED_SECONDS_MAX


REQUESTS = (Forward,)
RESPONSES = (Forwarded,)
