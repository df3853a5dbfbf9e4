"""Forwarding of requests to the member responsible for their address, with a local fallback."""

import logging
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final, Protocol

import trio

from nacos_core import limits
from nacos_core.consensus.distro.forwarding import Forward, Forwarded, is_given_up
from nacos_core.errors import CallRefused, InvalidParameter, NotReady, OutcomeUnknown, Overloaded, PeerUnreachable

if TYPE_CHECKING:
    from nacos_core._core import ForwardRequired, Hub
    from nacos_core.consensus.peers.handshake import Identity
    from nacos_core.system.clock import WallClock
    from nacos_core.system.supervision import Starter

FORWARDS_COUNT_MAX: Final = 4096
"""Forwarded requests without a response. Further requests are handled by the receiving node."""


_logger = logging.getLogger(__name__)

type SendRequest = Callable[[str, Forward, float], Awaitable[Any]]
"""Sends a request to a node, with a limit in seconds, and returns ``Forwarded``; raises like ``Peers.ask``."""


_TOO_LATE_TEXT = b"The node that handles this address has not answered in time, please try again!"
_TOO_LATE = b"HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s" % (
    len(_TOO_LATE_TEXT),
    _TOO_LATE_TEXT,
)


class RequestRules(Protocol):
    """The part of ``DistroDriver`` that creates and checks forwarded requests."""

    def forward(self, to: str, request: bytes, remote_ip: str) -> Forward | None:
        """Return the request to forward to a member, or None if its clock is not known yet."""

    def is_late(self, forward: Forward) -> bool:
        """Return whether a forwarded request has expired."""


class Forwarding:
    """Forwards client requests to the responsible node, with a fallback to this one.

    A request is handled here if forwarding fails, at the latest after ``limits.FORWARD_SECONDS``.

    Nothing is lost by handling a request here: this node adopts the address, and the responsible node takes it back
    with one of the next beats. A request must never be handled by both nodes at once. After sending one, this node
    therefore waits as long as the other node may still handle it, even if the connection is lost, unless it was
    refused.

    Args:
        ask: sends a request to another member.
        is_serving: returns whether this node serves clients. Until then it refuses forwarded requests too.
        process_events: called after changes that happen outside a batch of core events.
    """

    def __init__(
        self,
        *,
        hub: Hub,
        nursery: Starter,
        ask: SendRequest,
        questions: RequestRules,
        wall_clock: WallClock,
        is_serving: Callable[[], bool],
        process_events: Callable[[], None],
    ) -> None:
        self._hub = hub
        self._nursery = nursery
        self._ask = ask
        self._questions = questions
        self._wall_clock = wall_clock
        self._is_serving = is_serving
        self._process_events = process_events
        self._in_flight_count = 0

    @property
    def in_flight_count(self) -> int:
        """Number of forwarded requests without a response."""
        return self._in_flight_count

    def forward_to_owner(self, event: ForwardRequired) -> None:
        """Forward a request in the background, or handle it here if too many are in flight."""
        if self._in_flight_count >= FORWARDS_COUNT_MAX:
            self._handle_here(event)
            return
        self._in_flight_count += 1
        self._nursery.start_soon(self._forward, event)

    def answer(self, peer: Identity, forward: Forward) -> Forwarded:
        """Handle a request forwarded by another member. The caller must then call ``process_events``.

        Raises:
            NotReady: this node is starting or stopping.
            Overloaded: the request has expired, so its sender may have given it up.
            InvalidParameter: the request is not of a kind that nodes forward.
        """
        if not self._is_serving():
            raise NotReady("this node is starting or stopping")
        if self._questions.is_late(forward):
            raise Overloaded("forwarded request expired")
        try:
            response = self._hub.connections.serve_forwarded(forward.request, forward.remote_ip, self._wall_clock())
        except ValueError as error:
            raise InvalidParameter(str(error)) from None
        return Forwarded(response)

    async def _forward(self, event: ForwardRequired) -> None:
        forwarded_at = trio.current_time()
        forward = self._questions.forward(event.node_id, event.request, event.remote_ip)
        try:
            if forward is None:
                raise PeerUnreachable(f"no heartbeat received from node {event.node_id}")
            forwarded: Forwarded = await self._ask(event.node_id, forward, limits.FORWARD_SECONDS)
            self._hub.connections.reply_raw(event.connection, event.call, forwarded.response)
        except (PeerUnreachable, Overloaded, CallRefused, OutcomeUnknown, ValueError) as error:
            # A ValueError means that the response of the other node is invalid.
            _logger.debug("forwarding failed, handling the request here: %s: node=%s", error, event.node_id)
            if isinstance(error, OutcomeUnknown):
                await trio.sleep_until(forwarded_at + limits.FORWARD_SECONDS)
            if is_given_up(forwarded_at, trio.current_time()):
                self._hub.connections.reply_raw(event.connection, event.call, _TOO_LATE)
            else:
                self._handle_here(event)
        finally:
            self._in_flight_count -= 1
        self._process_events()

    def _handle_here(self, event: ForwardRequired) -> None:
        self._hub.connections.handle_locally(event.connection, event.call, self._wall_clock())
