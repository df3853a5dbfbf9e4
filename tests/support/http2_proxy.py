"""An HTTP/2 proxy like nginx with ``grpc_pass``: it sends each call to the server over a connection of its own."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.events import DataReceived, RequestReceived, ResponseReceived, StreamEnded, TrailersReceived
from h2.exceptions import H2Error


class _Side:
    """One HTTP/2 connection. Two threads may use it."""

    def __init__(self, connected: socket.socket, *, is_client: bool) -> None:
        self.socket = connected
        self.protocol = H2Connection(H2Configuration(client_side=is_client, header_encoding=None))
        self._lock = threading.Lock()
        self.do(self.protocol.initiate_connection)

    def do(self, action: object, *arguments: object, **more: object) -> None:
        with self._lock, suppress(H2Error, OSError):
            action(*arguments, **more)  # type: ignore[operator]
            self.socket.sendall(self.protocol.data_to_send())

    def events(self) -> Iterator[object]:
        with suppress(OSError, H2Error):
            while data := self.socket.recv(65536):
                with self._lock:
                    found = self.protocol.receive_data(data)
                    self.socket.sendall(self.protocol.data_to_send())
                yield from found


def _serve(near: _Side, grpc_port: int) -> None:
    calls: dict[int, _Side] = {}
    for event in near.events():
        match event:
            case RequestReceived():
                far = calls[event.stream_id] = _Side(socket.create_connection(("127.0.0.1", grpc_port)), is_client=True)
                far.do(far.protocol.send_headers, 1, event.headers)
                threading.Thread(target=_return, args=(far, near, event.stream_id), daemon=True).start()
            case DataReceived():
                calls[event.stream_id].do(calls[event.stream_id].protocol.send_data, 1, event.data)
            case StreamEnded():
                calls[event.stream_id].do(calls[event.stream_id].protocol.end_stream, 1)
    near.socket.close()
    for far in calls.values():
        with suppress(OSError):
            far.socket.shutdown(socket.SHUT_RDWR)


def _return(far: _Side, near: _Side, stream: int) -> None:
    for event in far.events():
        match event:
            case ResponseReceived():
                near.do(near.protocol.send_headers, stream, event.headers)
            case DataReceived():
                near.do(near.protocol.send_data, stream, event.data)
            case TrailersReceived():
                near.do(near.protocol.send_headers, stream, event.headers, end_stream=True)
    far.socket.close()


@contextmanager
def http2_proxy(grpc_port: int) -> Iterator[int]:
    """Run a proxy for a node. Yield the port of the proxy."""
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def accept() -> None:
            with suppress(OSError):
                while True:
                    near = _Side(listener.accept()[0], is_client=False)
                    threading.Thread(target=_serve, args=(near, grpc_port), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)
