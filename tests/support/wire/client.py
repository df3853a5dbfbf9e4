"""HTTP and gRPC clients for tests. They can send requests that a correct SDK never sends.

HTTP uses the standard library. gRPC uses `h2` and one blocking socket, so bytes are received only while a method of the
connection waits. Pushes are stored in order and acknowledged, as SDKs do. While a test does other work, a thread keeps
the connection alive: the server closes it after 25 s of silence, and a slow machine can need longer.
"""

import gzip
import http.client
import json
import select
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any, BinaryIO, Self
from urllib.parse import urlencode, urlsplit

import h2.config
import h2.connection
import h2.events
import h2.exceptions

from support.patience import PATIENCE_S
from support.wire.payload import Payload

UNARY = "/Request/request"
STREAM = "/BiRequestStream/requestBiStream"
NEVER_ACKNOWLEDGED = frozenset({"SetupAckRequest"})
KEEP_ALIVE_S = 5.0


class Closed(Exception):
    """The server closed the connection; the message contains the reason."""


@dataclass(frozen=True)
class HttpAnswer:
    status: int
    headers: Mapping[str, str]
    content: bytes

    @property
    def text(self) -> str:
        return self.content.decode()

    @property
    def json(self) -> Any:
        return json.loads(self.content)


def call_http(
    port: int,
    method: str,
    path: str,
    query: Mapping[str, Any] | None = None,
    form: Mapping[str, Any] | bytes | None = None,
    headers: Mapping[str, str] | None = None,
    host: str = "127.0.0.1",
    within_s: float = PATIENCE_S,
    trust: ssl.SSLContext | None = None,
) -> HttpAnswer:
    """Send one request on a new connection. `path` is sent unchanged, even if its spelling is unusual."""
    connection = http.client.HTTPConnection(host, port, timeout=within_s)
    if trust is not None:
        connection = http.client.HTTPSConnection(host, port, timeout=within_s, context=trust)
    try:
        return ask_http(connection, method, path, query, form, headers)
    finally:
        connection.close()


def ask_http(
    connection: http.client.HTTPConnection,
    method: str,
    path: str,
    query: Mapping[str, Any] | None = None,
    form: Mapping[str, Any] | bytes | None = None,
    headers: Mapping[str, str] | None = None,
) -> HttpAnswer:
    """Send one request on a connection that stays open. A `form` of bytes is sent as a JSON body."""
    sent = dict(headers or {})
    body = None
    if isinstance(form, bytes):
        body = form
        sent.setdefault("Content-Type", "application/json")
    elif form is not None:
        body = urlencode(form).encode()
        sent.setdefault("Content-Type", "application/x-www-form-urlencoded")
    connection.request(method, f"{path}?{urlencode(query)}" if query else path, body, sent)
    response = connection.getresponse()
    content = response.read()
    return HttpAnswer(response.status, http_headers(response), content)


def ask_many(port: int, requests: Sequence[tuple[str, str]], batch_count: int = 100) -> list[int]:
    """Send many requests without bodies, each with its method and its path. Return the status of each response.

    Many requests are under way on one connection (RFC 9112 section 9.3.2), and only the start of each response is
    parsed, which needs a tenth of the processor time of ``ask_http``.
    """
    statuses: list[int] = []
    while len(statuses) < len(requests):
        with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as connection, connection.makefile("rb") as read:
            is_open = True
            while is_open and (batch := requests[len(statuses) : len(statuses) + batch_count]):
                connection.sendall(b"".join(_bare_request(port, method, path) for method, path in batch))
                for method, _ in batch:
                    status, is_open = _read_status(read, has_body=method != "HEAD")
                    statuses.append(status)
                    if not is_open:  # the server ignores the rest of the batch: send it again
                        break
    return statuses


def _bare_request(port: int, method: str, path: str) -> bytes:
    host = urlsplit(path).netloc if path.startswith("http") else f"127.0.0.1:{port}"
    length = "Content-Length: 0\r\n" if method in ("POST", "PUT", "PATCH") else ""
    return f"{method} {path} HTTP/1.1\r\nHost: {host}\r\nAccept-Encoding: identity\r\n{length}\r\n".encode()


def _read_status(response: BinaryIO, *, has_body: bool) -> tuple[int, bool]:
    """Read a response. Return its status, and whether the connection stays open."""
    protocol, status, _ = response.readline().split(b" ", 2)
    assert protocol == b"HTTP/1.1"
    length, is_open = 0, True
    while line := response.readline().strip().lower():
        name, _, value = line.partition(b": ")
        assert name != b"transfer-encoding"
        if name == b"content-length":
            length = int(value)
        elif name == b"connection":
            is_open = value != b"close"
    if has_body and length:
        assert len(response.read(length)) == length
    return int(status), is_open


def http_headers(response: http.client.HTTPResponse) -> dict[str, str]:
    return {name.lower(): value for name, value in response.getheaders()}


@dataclass(frozen=True)
class GrpcAnswer:
    """A payload from the server: a response or a push."""

    kind: str
    body: Any

    @staticmethod
    def of(message: bytes) -> GrpcAnswer:
        payload = Payload.decode(message)
        return GrpcAnswer(payload.kind, json.loads(payload.body))


class GrpcFailure(Exception):
    """The call ended with a gRPC status other than 0."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"grpc-status {status}: {text}")
        self.status = status


@dataclass
class _Call:
    data: bytearray = field(default_factory=bytearray)
    headers: dict[str, str] = field(default_factory=dict)
    ended: bool = False
    reset: int | None = None

    def take_messages(self, compressed_sizes: list[int]) -> list[bytes]:
        messages = []
        while len(self.data) >= 5:
            end = 5 + int.from_bytes(self.data[1:5], "big")
            if len(self.data) < end:
                break
            message = bytes(self.data[5:end])
            if self.data[0]:
                assert self.headers.get("grpc-encoding") == "gzip"
                compressed_sizes.append(len(message))
                message = gzip.decompress(message)
            messages.append(message)
            del self.data[:end]
        return messages


class GrpcConnection:
    """One HTTP/2 connection; an SDK opens one for each of its modules."""

    def __init__(self, port: int, host: str = "127.0.0.1", *, pieces: bool = False, encodings: str = "") -> None:
        """Connect to the server. With `pieces`, every byte is sent in a separate TCP segment."""
        self._pieces = pieces
        self._accepts = {"grpc-accept-encoding": encodings} if encodings else {}
        self.compressed_sizes: list[int] = []
        self._socket = socket.create_connection((host, port), PATIENCE_S)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._authority = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        self._h2 = h2.connection.H2Connection(h2.config.H2Configuration(client_side=True, header_encoding="utf-8"))
        self._h2.initiate_connection()
        self._calls: dict[int, _Call] = {}
        self._stream: int | None = None
        self._closed: str | None = None
        self.pushes: list[GrpcAnswer] = []
        self.acknowledges = True
        """False: the client responds to no push and does not keep the connection alive."""
        self._lock = threading.RLock()
        self._used_at = time.monotonic()
        self._has_ended = threading.Event()
        self._flush()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()

    def close(self) -> None:
        self._has_ended.set()
        with self._lock:
            self._socket.close()

    # --- unary calls

    def call(self, kind: str, body: Mapping[str, Any] | bytes, headers: Mapping[str, str] | None = None) -> GrpcAnswer:
        """Send a request and return its response. Raise GrpcFailure for a gRPC status other than 0."""
        return self.finish(self.start(kind, body, headers))

    def start(self, kind: str, body: Mapping[str, Any] | bytes, headers: Mapping[str, str] | None = None) -> int:
        """Send a request without waiting for the response; `finish` waits for it."""
        content = body if isinstance(body, bytes) else json.dumps(body).encode()
        return self.start_raw(Payload(kind, content, headers or {}).encode())

    def start_raw(self, message: bytes, path: str = UNARY, prefix: bytes | None = None, **headers: str) -> int:
        """Send `message` as one gRPC message; `prefix` replaces the five bytes of flag and length."""
        number = self._open(path, headers)
        framed = (b"\0" + len(message).to_bytes(4, "big") if prefix is None else prefix) + message
        self._send(number, framed, end=True)
        return number

    def finish(self, number: int, within_s: float = PATIENCE_S) -> GrpcAnswer:
        call = self._calls[number]
        self._wait(lambda: call.ended, within_s, f"no answer to call {number}")
        del self._calls[number]
        if call.reset is not None and "grpc-status" not in call.headers:
            raise Closed(f"call {number} was reset with HTTP/2 error {call.reset}")
        status = int(call.headers.get("grpc-status", "-1"))
        if status != 0:
            raise GrpcFailure(status, call.headers.get("grpc-message", f"headers: {call.headers}"))
        (message,) = call.take_messages(self.compressed_sizes)
        return GrpcAnswer.of(message)

    # --- push stream

    def set_up(
        self,
        abilities: Mapping[str, bool] | None = None,
        tenant: str = "",
        labels: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
        version: str = "test",
        client_ip: str = "",
    ) -> str:
        """Connect as SDKs do and return the connection id. With `abilities`, wait for the abilities of the server."""
        checked = self.call("ServerCheckRequest", {})
        self.open_stream()
        setup: dict[str, Any] = {"clientVersion": version, "tenant": tenant, "labels": labels or {"source": "sdk"}}
        if abilities is not None:
            setup["abilityTable"] = abilities
        self.send("ConnectionSetupRequest", setup, headers, client_ip)
        if abilities is not None:
            self.wait_push("SetupAckRequest")
        self.wait_registered()
        return str(checked.body["connectionId"])

    def wait_registered(self) -> None:
        """Poll until the server has registered the connection. SDKs sleep instead, because the stream races with unary
        calls.
        """
        deadline = time.monotonic() + PATIENCE_S
        while self.call("HealthCheckRequest", {}).body.get("message") == "Connection is unregistered.":
            if time.monotonic() > deadline:
                raise TimeoutError("the server did not register the connection")
            self.process_events(0.01)

    def open_stream(self) -> None:
        self._stream = self._open(STREAM, {})
        threading.Thread(target=self._keep_alive, name="keep alive", daemon=True).start()

    def _keep_alive(self) -> None:
        """Send a message that needs no response whenever the test has not used the connection for a while."""
        while not self._has_ended.wait(KEEP_ALIVE_S) and self._closed is None:
            with self._lock, suppress(Closed, h2.exceptions.ProtocolError):  # the test notices a closed stream itself
                if self.acknowledges and time.monotonic() - self._used_at >= KEEP_ALIVE_S:
                    self.send("ClientDetectionResponse", {"resultCode": 200, "errorCode": 0})

    def send(
        self,
        kind: str,
        body: Mapping[str, Any] | bytes,
        headers: Mapping[str, str] | None = None,
        client_ip: str = "",
    ) -> None:
        """Send a message on the push stream."""
        assert self._stream is not None
        content = body if isinstance(body, bytes) else json.dumps(body).encode()
        message = Payload(kind, content, headers or {}, client_ip).encode()
        self._send(self._stream, b"\0" + len(message).to_bytes(4, "big") + message, end=False)

    def end_stream(self) -> None:
        """Half-close the push stream: the client sends nothing more on it."""
        assert self._stream is not None
        self._send(self._stream, b"", end=True)

    def wait_push(
        self, kind: str, within_s: float = PATIENCE_S, where: Callable[[Any], bool] = lambda _body: True
    ) -> GrpcAnswer:
        """Wait for a push of this kind for which `where` is true. Remove it and all earlier ones from `pushes`."""
        seen = 0

        def found() -> bool:
            nonlocal seen
            while seen < len(self.pushes):
                push = self.pushes[seen]
                seen += 1
                if push.kind == kind and where(push.body):
                    return True
            return False

        self._wait(found, within_s, f"no {kind}; pushed so far: {self.pushes}")
        push = self.pushes[seen - 1]
        del self.pushes[:seen]
        return push

    def stream_ended(self, within_s: float = PATIENCE_S) -> bool:
        """Return whether the server ends the stream or closes the connection within `within_s` seconds."""
        assert self._stream is not None
        call = self._calls[self._stream]
        try:
            self._wait(lambda: call.ended, within_s, "the stream is still open")
        except Closed:
            return True
        except TimeoutError:
            return False
        return True

    def wait_hang_up(self, within_s: float = PATIENCE_S) -> None:
        """Wait until the server has closed the connection, without reading from it."""
        ended = select.poll()
        ended.register(self._socket, select.POLLRDHUP)
        with self._using():
            assert ended.poll(within_s * 1000), "the connection is still open"

    def process_events(self, seconds: float) -> None:
        """Send and receive for `seconds` seconds, so that pushes arrive and are acknowledged."""
        deadline = time.monotonic() + seconds
        while (rest_s := deadline - time.monotonic()) > 0:
            self._receive(rest_s)

    # --- transport

    @contextmanager
    def _using(self) -> Iterator[None]:
        """Exclude the thread that keeps the connection alive."""
        with self._lock:
            try:
                yield
            finally:
                self._used_at = time.monotonic()

    def _open(self, path: str, headers: Mapping[str, str]) -> int:
        with self._using():
            number = self._h2.get_next_available_stream_id()
            self._calls[number] = _Call()
            base = {":method": "POST", ":scheme": "http", ":authority": self._authority, ":path": path}
            base |= {"te": "trailers", "content-type": "application/grpc", "user-agent": "wire-test"}
            self._h2.send_headers(number, list((base | self._accepts | dict(headers)).items()))
            self._flush()
            return number

    def _send(self, number: int, data: bytes, *, end: bool) -> None:
        """Send `data` as the flow control windows allow. Stop early if the server has already ended the call."""
        with self._using():
            call = self._calls[number]
            while data and not call.ended:
                room = min(self._h2.local_flow_control_window(number), self._h2.max_outbound_frame_size, len(data))
                if room == 0:
                    self._receive(PATIENCE_S)
                    continue
                self._h2.send_data(number, data[:room])
                data = data[room:]
                self._flush()
            if end and not call.ended:
                self._h2.end_stream(number)
                self._flush()

    def _flush(self) -> None:
        data = self._h2.data_to_send()
        if data:
            try:
                pieces = [bytes([byte]) for byte in data] if self._pieces else [data]
                for piece in pieces:
                    self._socket.sendall(piece)
            except OSError as error:
                self._closed = f"sending failed: {error}"

    def _wait(self, done: Callable[[], bool], within_s: float, otherwise: str) -> None:
        deadline = time.monotonic() + within_s
        while not done():
            rest_s = deadline - time.monotonic()
            if rest_s <= 0:
                raise TimeoutError(f"after {within_s} s: {otherwise}")
            self._receive(rest_s)

    def _receive(self, within_s: float) -> None:
        with self._using():
            if self._closed is not None:
                raise Closed(self._closed)
            self._socket.settimeout(max(within_s, 0.001))
            try:
                data = self._socket.recv(65536)
            except TimeoutError:
                return
            except OSError as error:
                self._closed = f"receiving failed: {error}"
                raise Closed(self._closed) from error
            if not data:
                self._closed = "end of input"
                raise Closed(self._closed)
            try:
                events = self._h2.receive_data(data)
            except h2.exceptions.ProtocolError as error:
                self._closed = f"the server violated HTTP/2 or sent data after its GOAWAY: {error!r}"
                raise Closed(self._closed) from error
            for event in events:
                self._take(event)
            self._flush()

    def _take(self, event: h2.events.Event) -> None:
        if isinstance(event, h2.events.ConnectionTerminated):
            self._closed = f"GOAWAY with HTTP/2 error {event.error_code}: {event.additional_data!r}"
            for call in self._calls.values():
                call.ended = True
                call.reset = int(event.error_code or 0)
            return
        number = getattr(event, "stream_id", None)
        call = self._calls.get(number) if number else None
        if call is None:
            return
        if isinstance(event, h2.events.ResponseReceived | h2.events.TrailersReceived):
            call.headers.update(event.headers)
        elif isinstance(event, h2.events.DataReceived):
            call.data += event.data
            self._h2.acknowledge_received_data(event.flow_controlled_length, number)
            if number == self._stream:
                for message in call.take_messages(self.compressed_sizes):
                    self._take_push(GrpcAnswer.of(message))
        elif isinstance(event, h2.events.StreamReset):
            call.ended, call.reset = True, int(event.error_code)
        elif isinstance(event, h2.events.StreamEnded):
            call.ended = True

    def _take_push(self, push: GrpcAnswer) -> None:
        self.pushes.append(push)
        if self.acknowledges and push.kind not in NEVER_ACKNOWLEDGED:
            answer = {"resultCode": 200, "errorCode": 0, "requestId": push.body.get("requestId")}
            with suppress(h2.exceptions.ProtocolError):  # the end of the connection has arrived together with the push
                self.send(push.kind.removesuffix("Request") + "Response", answer)
