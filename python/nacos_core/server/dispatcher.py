"""Passes each event of the core to its handler."""

import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import trio

from nacos_core import _core, limits
from nacos_core.server import grpc_dispatcher
from nacos_core.server.compatibility import Compatibility
from nacos_core.server.context import Context, Tracer
from nacos_core.server.http_dispatcher import HttpDispatcher
from nacos_core.server.readiness.pauses import Pauses
from nacos_core.server.routes import Routes
from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.stalls import Stalls
from nacos_core.system.supervision import Supervisor

if TYPE_CHECKING:
    from nacos_core._core import ConnectionReady, Event, PushAcknowledged
    from nacos_core.consensus.distro.forwarding_driver import Forwarding

_logger = logging.getLogger(__name__)


class Dispatcher:
    """An exception in a handler ends only its event: it is logged, and the next event follows.

    Args:
        forwarding: None for a node that stands alone and forwards no requests to other members.
        pauses: None for such a node, too. Nobody can write elsewhere while it is paused.
    """

    def __init__(
        self,
        context: Context,
        routes: Routes,
        compatibility: Compatibility,
        forwarding: Forwarding | None,
        stalls: Stalls,
        supervisor: Supervisor,
        tracer: Tracer | None,
        pauses: Pauses | None = None,
    ) -> None:
        self._context = context
        self._stalls = stalls
        context.hub.connections.measure(routes.measured())
        pushes = context.pushes
        self.handlers: dict[type, Callable[[Any], None]] = {
            _core.HttpRequest: HttpDispatcher(context, routes, compatibility).handle,
            _core.GrpcRequest: partial(grpc_dispatcher.handle, context, routes),
            _core.LongPoll: pushes.add_long_poll,
            _core.OutdatedPoll: pushes.note_outdated_poll,
            _core.UdpSubscribed: pushes.add_udp_subscription,
            _core.FuzzyWatched: pushes.start_fuzzy_watch,
            _core.ConnectionReady: self._note_connection,
            _core.ConnectionClosed: lambda event: pushes.drop_connection(event.connection),
            _core.InternalError: supervisor.guard("clients", _raise_error),
            _core.PushAcknowledged: self._acknowledge,
        }
        """Handlers by the type of the event."""
        for kind in (_core.HttpRequest, _core.GrpcRequest):
            if tracer is not None:
                self.handlers[kind] = tracer.trace_handler(self.handlers[kind])
            if pauses is not None:
                self.handlers[kind] = pauses.watch(self.handlers[kind])
        if forwarding is not None:
            self.handlers[_core.ForwardRequired] = forwarding.forward_to_owner

    def dispatch(self, events: Sequence[Event]) -> None:
        """Handle a batch of events."""
        before = monotonic_seconds()
        for event in events:
            try:
                self.handlers[type(event)](event)
            except Exception:
                _logger.exception("handling %s failed", type(event).__name__)
            now = monotonic_seconds()
            if now - before >= limits.DELAY_SECONDS:
                ended = trio.current_time()
                self._stalls.record_delay(f"{_describe(event)} kept the node busy", ended - (now - before), ended)
            before = now

    def _note_connection(self, event: ConnectionReady) -> None:
        _logger.debug("connection %s of %s", event.connection_id, event.client_version)
        self._context.standing.note_client(event)
        self._context.pushes.note_connection(event)

    def _acknowledge(self, event: PushAcknowledged) -> None:
        if event.body:
            self._context.clients.held_configs.acknowledged(event)
        else:
            self._context.pushes.record_response(event)


def _describe(event: Event) -> str:
    match event:
        case _core.HttpRequest():
            return f"{event.method} {event.path[: limits.LOGGED_PATH_CHARACTERS]}"
        case _core.GrpcRequest():
            return event.type[: limits.LOGGED_PATH_CHARACTERS]
        case _:
            return type(event).__name__


def _raise_error(event: _core.InternalError) -> None:
    raise RuntimeError(event.reason)
