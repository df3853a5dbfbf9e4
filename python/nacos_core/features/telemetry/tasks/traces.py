"""Traces of requests, sent to a collector over OTLP.

The node imports this module only with ``--otlp-endpoint``. It wraps the handlers of requests and their responses, so
that a node without traces runs none of this code.
"""

import os
import re
import threading
from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, cast

import trio

from nacos_core import _core, limits
from nacos_core.common.names import Key
from nacos_core.common.wording import Parameter
from nacos_core.errors import NacosCoreError, StartError
from nacos_core.server.routes import Routes
from nacos_core.system.clock import wall_nanoseconds

try:
    from opentelemetry import context as otel
    from opentelemetry import trace
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.resources import OTELResourceDetector, Resource
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
except ImportError:
    raise StartError(t"{Parameter('otlp_endpoint')} needs nacos-core[otel]") from None

if TYPE_CHECKING:
    from nacos_core._core import GrpcRequest, HttpRequest, Hub
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.replication.commands import Command
    from nacos_core.replication.proposals import Complete, Result
    from nacos_core.server.feature import Basis
    from nacos_core.server.steps import Write

TRACED_PUSH_SECONDS: Final = 5.0
"""Pushes that are sent later do not belong to the trace of the change."""
TRACES_EXPORT_SECONDS: Final = 5.0
TRACES_CLOSE_SECONDS: Final = 0.3


type Id = tuple[int, int]
"""Numbers of a connection, and of a request or push on it."""

_ERROR: Final = trace.Status(trace.StatusCode.ERROR)
_FAILURE: Final = re.compile(rb'\{"resultCode":(?!200)[0-9]+,"errorCode":(-?[0-9]+)')
_SERVER_FAULTS: Final = (500, 501, 503, 504)
"""Other error codes of gRPC responses are about the request, as status 404 is for a missing configuration."""
_METHODS: Final = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")
_OTHER: Final = "_OTHER"
"""OpenTelemetry's word for an unknown method. Clients must not choose the names of spans."""


def make_traces(basis: Basis) -> Traces:
    """Return the traces of a node."""
    settings = basis.settings
    names = {"service.name": "nacos-core", "service.version": _core.__version__}
    names["service.instance.id"] = basis.raft.replica.node_id
    # Arguments override the variables of OpenTelemetry, but these values are only defaults.
    resource = Resource.create(names).merge(OTELResourceDetector().detect())
    has_timeout = any(os.environ.get(f"OTEL_EXPORTER_OTLP_{part}TIMEOUT") for part in ("", "TRACES_"))
    timeout = None if has_timeout else TRACES_EXPORT_SECONDS
    provider = TracerProvider(resource=resource, shutdown_on_exit=False)
    exporter = OTLPSpanExporter(f"{settings.otlp_endpoint}/v1/traces", timeout=timeout)
    provider.add_span_processor(BatchSpanProcessor(exporter))
    basis.resources.callback(_close, provider)
    scheme = "http" if settings.tls_cert is None else "https" if settings.tls == "required" else ""
    return Traces(provider.get_tracer("nacos_core", _core.__version__), basis.raft, Routes(basis.features), scheme)


def _close(provider: TracerProvider) -> None:
    """Send the last spans, but do not wait long for a collector that does not answer."""
    closing = threading.Thread(target=provider.shutdown, daemon=True)
    closing.start()
    closing.join(TRACES_CLOSE_SECONDS)


class Traces:
    """The spans of open requests and pushes. ``scheme`` is empty if the node takes both."""

    def __init__(self, tracer: trace.Tracer, raft: RaftDriver, routes: Routes, scheme: str) -> None:
        self._routes, self._scheme = routes, scheme
        self._tracer = tracer
        self._raft = raft
        self._propagator = TraceContextTextMapPropagator()
        self._requests: OrderedDict[Id, trace.Span] = OrderedDict()
        self._pushes: OrderedDict[Id, trace.Span] = OrderedDict()
        self._changes: OrderedDict[Key, tuple[float, otel.Context]] = OrderedDict()
        """Traces of the last changed configurations, to which their pushes belong, and when they end."""

    def trace_responses(self, hub: Hub) -> Hub:
        """See ``Tracer.trace_responses``."""
        return cast("Hub", _TracedHub(hub, self.end_request))

    def end_request(self, id: Id, *, is_error: bool, status: int | None = None, code: int | None = None) -> None:
        """End the span of a request, which now has its response."""
        span = self._requests.pop(id, None)
        if span is None:
            return
        if status is not None:
            span.set_attribute("http.response.status_code", status)
        if code is not None:
            span.set_attribute("nacos.error_code", code)
        if is_error:
            span.set_attribute("error.type", str(status or code))
            span.set_status(_ERROR)
        span.end()

    def push_sent(self, key: Key, connection: int, request_id: int) -> None:
        """Begin the span of a notification about a changed configuration."""
        ends_at, parent = self._changes.get(key, (0.0, None))
        if parent is not None and trio.current_time() < ends_at:
            span = self._tracer.start_span("push", parent, trace.SpanKind.CLIENT, {"nacos.connection": connection})
            _keep(self._pushes, (connection, request_id), span)

    def push_acknowledged(self, connection: int, request_id: int, *, succeeded: bool) -> None:
        """End the span of a notification."""
        span = self._pushes.pop((connection, request_id), None)
        if span is not None:
            if not succeeded:
                span.set_status(_ERROR)
            span.end()

    def trace_handler(self, handle: Callable[[Any], None]) -> Callable[[Any], None]:
        """See ``Tracer.trace_handler``."""

        def handle_traced(request: HttpRequest | GrpcRequest) -> None:
            if not request.authorized:  # the core sends the request again once its sender is known
                handle(request)
                return
            name, attributes = (
                _describe_http(request, self._routes, self._scheme)
                if isinstance(request, _core.HttpRequest)
                else _describe_grpc(request, self._routes)
            )
            parent = self._propagator.extract(request.headers)
            span = self._tracer.start_span(name, parent, trace.SpanKind.SERVER, attributes)
            _keep(self._requests, (request.connection, request.call), span)
            token = otel.attach(trace.set_span_in_context(span, parent))
            try:
                handle(request)
            finally:
                otel.detach(token)

        return handle_traced

    def trace_write(self, write: Write) -> None:
        """Add the spans of a write to the trace of its request, once it has its result."""
        parent = otel.get_current()
        if trace.get_current_span(parent).is_recording():
            write.complete = partial(self._end_write, write.command, parent, wall_nanoseconds(), write.complete)

    def _end_write(
        self, command: Command, parent: otel.Context, started_ns: int, complete: Complete, result: Result
    ) -> None:
        ended_ns = wall_nanoseconds()
        if isinstance(result, NacosCoreError):
            self._add_span("log", parent, started_ns, ended_ns, is_error=True)
        else:
            waited_ns = int((trio.current_time() - self._raft.outcomes.completed_write_applied_at) * 1e9)
            applied_ns = min(max(started_ns, ended_ns - waited_ns), ended_ns)
            self._add_span("log", parent, started_ns, applied_ns)
            self._add_span("replication", parent, applied_ns, ended_ns)
            self._remember_change(command, parent)
        complete(result)

    def _add_span(
        self, name: str, parent: otel.Context, started_ns: int, ended_ns: int, *, is_error: bool = False
    ) -> None:
        span = self._tracer.start_span(name, parent, start_time=started_ns)
        if is_error:
            span.set_status(_ERROR)
        span.end(ended_ns)

    def _remember_change(self, command: Command, parent: otel.Context) -> None:
        key = getattr(command, "key", None)
        if isinstance(key, tuple):  # of a configuration
            self._changes.pop(key, None)
            self._changes[key] = (trio.current_time() + TRACED_PUSH_SECONDS, parent)
            self._forget_old_changes()

    def _forget_old_changes(self) -> None:
        """Free the spans that no push can join any more, and those beyond the limit."""
        while self._changes:
            ends_at, _ = next(iter(self._changes.values()))
            if trio.current_time() < ends_at and len(self._changes) <= limits.TRACED_COUNT_MAX:
                return
            self._changes.popitem(last=False)


def _keep(spans: OrderedDict[Id, trace.Span], id: Id, span: trace.Span) -> None:
    """Keep an open span. Drop the oldest one if there are too many, as after lost connections."""
    spans[id] = span
    if len(spans) > limits.TRACED_COUNT_MAX:
        spans.popitem(last=False)


def _describe_http(request: HttpRequest, routes: Routes, scheme: str) -> tuple[str, dict[str, str]]:
    method = request.method if request.method in _METHODS else _OTHER
    route = request.path if request.path in routes.methods else routes.find_template(request.path) or ""
    attributes = {
        "http.request.method": method,
        "http.route": route,
        "url.scheme": scheme,
        "url.path": request.path[: limits.LOGGED_PATH_CHARACTERS],
        "client.address": request.client_ip,
    }
    name = f"{'HTTP' if method == _OTHER else method} {route}".strip()
    return name, {key: value for key, value in attributes.items() if value}


def _describe_grpc(request: GrpcRequest, routes: Routes) -> tuple[str, dict[str, str]]:
    attributes = {"rpc.system.name": "grpc", "rpc.method": request.type, "client.address": request.client_ip}
    if request.type in routes.response_types:
        return request.type, attributes
    original = request.type[: limits.LOGGED_PATH_CHARACTERS]
    return "grpc", attributes | {"rpc.method": _OTHER, "rpc.method_original": original}


class _TracedHub:
    """The core, with responses that end spans."""

    def __init__(self, hub: Hub, end: Callable[..., None]) -> None:
        self._hub = hub
        self.connections = _TracedConnections(hub.connections, end)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._hub, name)


class _TracedConnections:
    """The connections of the core. Methods that send responses end the spans of their requests."""

    def __init__(self, connections: Any, end: Callable[..., None]) -> None:
        self._connections = connections
        self._end = end

    def __getattr__(self, name: str) -> Any:
        return getattr(self._connections, name)

    def reply_http(self, connection: int, call: int, status: int, *response: Any) -> None:
        self._end((connection, call), is_error=status >= 500, status=status)
        self._connections.reply_http(connection, call, status, *response)

    def continue_http(self, connection: int, call: int, part: bytes | None) -> Any:
        if part is None:
            self._end((connection, call), is_error=False, status=200)
        return self._connections.continue_http(connection, call, part)

    def reply_config(self, connection: int, call: int, *key: Any, **client: Any) -> Any:
        is_sent = self._connections.reply_config(connection, call, *key, **client)
        if is_sent:
            self._end((connection, call), is_error=False, status=200)
        return is_sent

    def reply_grpc(self, connection: int, call: int, type: str, body: bytes) -> None:
        code = int(failure[1]) if (failure := _FAILURE.match(body)) else None
        self._end((connection, call), is_error=code in _SERVER_FAULTS, code=code)
        self._connections.reply_grpc(connection, call, type, body)
