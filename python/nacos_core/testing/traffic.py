"""Shows tests the requests that a node gets, and lets them inject faults."""

import os
import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

import msgspec
import trio

from nacos_core import _core, limits
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import NacosCoreError, NotReady
from nacos_core.features.accounts.commands import RotateSigningKey
from nacos_core.features.accounts.state import Accounts
from nacos_core.node.features import ROUTES
from nacos_core.replication.proposals import Confirm
from nacos_core.server import responses
from nacos_core.server.context import Context
from nacos_core.server.grpc_endpoint import GrpcParameters
from nacos_core.server.grpc_responses import ERROR_RESPONSE, SERVER_ERROR, fail
from nacos_core.server.response_styles import RequestError, style_of
from nacos_core.server.steps import Step, Write, always
from nacos_core.system.supervision import Starter
from nacos_core.testing.faults import REQUEST_EFFECTS, Effect, Fault, Faults
from nacos_core.testing.requests import OTHER, Arrival, Request, check_selection, read_grpc, read_http

if TYPE_CHECKING:
    from nacos_core._core import ConnectionClosed, ConnectionReady, PushAcknowledged, PushShown, RequestShown

TRAFFIC_REQUESTS_COUNT_MAX: Final = 10_000
"""Number of requests that a server in a test remembers. The oldest ones are forgotten first."""


type Sent = _core.HttpRequest | _core.GrpcRequest
type Handlers = dict[type, Callable[[Any], None]]

_SHOWN_COUNT: Final = 30
"""Requests in the message of ``wait_for``."""
_EXPIRE_SECONDS: Final = 10.0
"""Maximum time to change the key of the tokens."""
_NO_NOTIFICATIONS: Final = frozenset({"ClientDetectionRequest", "ConnectResetRequest", "ClientConfigMetricRequest"})
"""Pushes that are no notifications of changes. Without them the server would take the client for dead."""
_DROPPED_PUSHES: Final = frozenset({Effect.DROP_PUSH})
_DROPPED_ACKNOWLEDGEMENTS: Final = frozenset({Effect.DROP_ACKNOWLEDGEMENT})
_WITHOUT_LEADER: Final = frozenset({Effect.NO_LEADER})


class Traffic:
    """The requests of one node, oldest first, and its faults. Pass it to the node as ``Runtime(traffic=...)``.

    Tests may call its methods from any thread.
    """

    def __init__(self) -> None:
        self.faults = Faults(self._expire_tokens)
        self._arrived = threading.Condition()
        self._requests: deque[Request] = deque(maxlen=TRAFFIC_REQUESTS_COUNT_MAX)
        self._count = 0
        self._node: _Interceptor | None = None

    def __repr__(self) -> str:
        return f"<Traffic requests={len(self.requests)} faults={self.faults.active}>"

    @property
    def requests(self) -> list[Request]:
        """Return the latest requests, up to ``TRAFFIC_REQUESTS_COUNT_MAX``."""
        with self._arrived:
            return list(self._requests)

    def clear(self) -> None:
        """Forget all requests. Their numbers go on."""
        with self._arrived:
            self._requests.clear()

    def wait_for(self, kind: str, *, timeout_seconds: float = 5.0, **fields: object) -> Request:
        """Return the first request of this kind and with these fields, or wait until it arrives.

        The server may still be processing the request then.

        Args:
            kind: one of ``KINDS``, or a pattern such as ``config.*``.
            fields: for example ``name="app.yaml"`` or ``client_ip="127.0.0.1"``.

        Raises:
            AssertionError: no such request arrived in time. The message lists the latest that did.
            RuntimeError: the caller runs in the event loop of the node, so that no request could arrive.
            ValueError: there is no such kind or field.
        """
        check_selection(kind, fields)
        with self._arrived:
            found = self._find(kind, fields)
            if found is None and self._node is not None and self._node.is_own_thread():
                raise RuntimeError(
                    "wait_for would block the event loop of the node: use "
                    "`await trio.to_thread.run_sync(lambda: traffic.wait_for(...))`"
                )
            found = found or self._arrived.wait_for(lambda: self._find(kind, fields), timeout_seconds)
            if found is None:
                raise AssertionError(self._describe_missing(kind, fields, timeout_seconds))
            return found

    def attach(
        self, context: Context, handlers: Handlers, nursery: Starter, process_events: Callable[[], None]
    ) -> list[Step]:
        """Handle the events about requests. The node calls this when it is created."""
        self._node = _Interceptor(self, context, handlers, nursery, process_events)
        return [Step("admission", always, self._require_leader)]

    def confirm(self, confirm: Confirm, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        """Refuse a linearizable read while there is no leader. The node calls this."""
        if any(self.faults.take(_WITHOUT_LEADER)):
            confirmed(NotReady("no leader could confirm the read, try again later"))
        else:
            confirm(confirmed)

    @contextmanager
    def holding_requests(self) -> Iterator[None]:
        """Keep new requests waiting until the block ends. Only the event loop of the node may call this."""
        node = self._attached_node()
        node.hold_requests()
        try:
            yield
        finally:
            node.release_requests()
            node.process_events()

    def _require_leader(self, writes: Sequence[Write]) -> None:
        is_sent = writes[0].origin in ("request", "client") and not writes[0].is_dry_run
        if is_sent and any(self.faults.take(_WITHOUT_LEADER)):
            raise NotReady("no leader accepts writes at the moment, try again later")

    def record(self, sent: Sent, time_ms: int, client: str) -> Request:
        """Add a request, and wake the tests that wait for it."""
        with self._arrived:
            self._count += 1
            arrival = Arrival(self._count, time_ms, client)
            request = read_http(sent, arrival) if isinstance(sent, _core.HttpRequest) else read_grpc(sent, arrival)
            self._requests.append(request)
            self._arrived.notify_all()
        return request

    def _find(self, kind: str, fields: dict[str, object]) -> Request | None:
        return next((each for each in self._requests if each.matches(kind, fields)), None)

    def _describe_missing(self, kind: str, fields: dict[str, object], timeout_seconds: float) -> str:
        wanted = " ".join([kind, *(f"{name}={value!r}" for name, value in fields.items())])
        latest = list(self._requests)[-_SHOWN_COUNT:]
        title = f"no {wanted} arrived within {timeout_seconds:g} s"
        if not latest:
            return f"{title}, and no other request either"
        return "\n  ".join([f"{title}. The latest of {len(self._requests)} requests:", *map(str, latest)])

    def _expire_tokens(self) -> None:
        self._attached_node().expire_tokens()

    def _attached_node(self) -> _Interceptor:
        if self._node is None:
            raise RuntimeError("no node uses this object yet: pass it as Runtime(traffic=...)")
        return self._node


class _Interceptor:
    """The part inside the node. It runs in the node's event loop, except for ``expire_tokens``."""

    def __init__(
        self,
        traffic: Traffic,
        context: Context,
        handlers: Handlers,
        nursery: Starter,
        process_events: Callable[[], None],
    ) -> None:
        self._traffic = traffic
        self._faults = traffic.faults
        self._context = context
        self._connections = context.hub.connections
        self._nursery = nursery
        self.process_events = process_events
        self._thread = threading.get_ident()
        self._loop = trio.lowlevel.current_trio_token()
        self._clients: dict[int, ConnectionReady] = {}
        self._pushes: dict[tuple[int, int], Request] = {}
        """Latest pushes without an acknowledgement, by connection and request id."""
        self._holds_count = 0
        self._held: list[RequestShown] = []
        handlers[_core.RequestShown] = self._receive
        handlers[_core.PushShown] = self._push
        _filter(handlers, _core.PushAcknowledged, self._keeps_acknowledgement)
        _filter(handlers, _core.ConnectionReady, self._connected)
        _filter(handlers, _core.ConnectionClosed, self._closed)

    def is_own_thread(self) -> bool:
        """Return whether the caller runs in the thread of the node."""
        return threading.get_ident() == self._thread

    def expire_tokens(self) -> None:
        """Change the key of the tokens. Later requests are answered only when that is done."""
        administrator = self._context.state[Accounts].administrator
        if self._context.authenticator is None or administrator is None:
            raise ValueError(
                "the server runs without authentication, so it has issued no tokens: start it with auth=True"
            )
        command = RotateSigningKey(os.urandom(limits.KEY_BYTES_MIN), until_ms=1)  # as at an expiry, pushes go on
        results: list[object] = []
        done = threading.Event()

        def complete(result: object) -> None:
            self.release_requests()
            results.append(result)
            done.set()

        def propose() -> None:
            self.hold_requests()
            self._context.writes.propose_as("node", command, complete)
            self.process_events()

        if self.is_own_thread():
            propose()
            return
        self._loop.run_sync_soon(propose)
        if not done.wait(_EXPIRE_SECONDS):
            raise TimeoutError(f"the tokens did not expire within {_EXPIRE_SECONDS:g} s")
        if isinstance(results[0], Exception):
            raise results[0]

    # --- requests

    def hold_requests(self) -> None:
        """Keep new requests waiting. Each call needs its own ``release_requests``."""
        self._holds_count += 1

    def release_requests(self) -> None:
        """End one hold. After the last one, pass the requests on in their order."""
        self._holds_count -= 1
        held, self._held = self._held, []
        for event in held:
            self._receive(event)

    def _receive(self, event: RequestShown) -> None:
        if self._holds_count:
            self._held.append(event)
            return
        sent = event.request
        ready = self._clients.get(sent.connection)
        client = "" if ready is None else ready.client_version
        request = self._traffic.record(sent, self._context.wall_clock(), client)
        self._apply(sent, self._faults.take(REQUEST_EFFECTS, request))

    def _apply(self, sent: Sent, faults: Iterator[Fault]) -> None:
        """Apply the faults in their order, and pass the request on unless one of them answers it."""
        at = (sent.connection, sent.call)
        for fault in faults:
            match fault.effect:
                case Effect.DELAY:
                    self._nursery.start_soon(self._apply_later, fault.seconds, sent, faults)
                    return
                case Effect.REFUSE:
                    self._refuse(sent, fault.message)
                    return
                case Effect.RESET:
                    self._connections.abort(sent.connection)
                    return
                case Effect.CUT:
                    self._connections.cut_answer(*at)
                case Effect.WRONG_MD5:
                    self._connections.clear_answer_md5(*at)
        self._connections.route_shown(*at, self._context.wall_clock())

    async def _apply_later(self, seconds: float, sent: Sent, faults: Iterator[Fault]) -> None:
        await trio.sleep(seconds)
        self._apply(sent, faults)
        self.process_events()

    def _refuse(self, sent: Sent, message: str) -> None:
        if isinstance(sent, _core.HttpRequest):
            error = RequestError(500, responses.SERVER_ERROR, message)
            reply = style_of(sent.path).failure(error, sent.path, self._context.wall_clock())
            self._connections.reply_http(sent.connection, sent.call, *reply)
            return
        response_type = ROUTES.response_types.get(sent.type, ERROR_RESPONSE)
        fail(self._context, sent, response_type, SERVER_ERROR, message, _request_id(sent.body))

    # --- pushes

    def _push(self, event: PushShown) -> None:
        push = self._describe(event)
        if event.type in _NO_NOTIFICATIONS:
            self._connections.send_shown(event.connection, event.type, event.body)
            return
        self._pushes[event.connection, event.request_id] = push
        if len(self._pushes) > TRAFFIC_REQUESTS_COUNT_MAX:
            del self._pushes[next(iter(self._pushes))]
        if not any(self._faults.take(_DROPPED_PUSHES, push)):
            self._connections.send_shown(event.connection, event.type, event.body)

    def _describe(self, event: PushShown) -> Request:
        """Return a push in the form of a request, so that the same fields select it."""
        client = self._clients.get(event.connection)
        namespace, group, name = event.key or ("", "", "")
        return Request(
            number=0,
            time_ms=self._context.wall_clock(),
            kind=OTHER,
            namespace=namespace,
            group=group,
            name=name,
            client_ip="" if client is None else client.client_ip,
            client="" if client is None else client.client_version,
            protocol="grpc",
            operation=event.type,
        )

    def _keeps_acknowledgement(self, event: PushAcknowledged) -> bool:
        push = self._pushes.pop((event.connection, event.request_id), None)
        return push is None or not any(self._faults.take(_DROPPED_ACKNOWLEDGEMENTS, push))

    def _connected(self, event: ConnectionReady) -> bool:
        self._clients[event.connection] = event
        return True

    def _closed(self, event: ConnectionClosed) -> bool:
        self._clients.pop(event.connection, None)
        return True


def _filter(handlers: Handlers, event_type: type, is_kept: Callable[[Any], bool]) -> None:
    """Let a handler get only the events that ``is_kept`` returns True for."""
    handle = handlers[event_type]

    def handle_kept(event: object) -> None:
        if is_kept(event):
            handle(event)

    handlers[event_type] = handle_kept


def _request_id(body: bytes) -> str | None:
    try:
        return msgspec.json.decode(body, type=GrpcParameters).request_id
    except DECODING_ERRORS:
        return None
