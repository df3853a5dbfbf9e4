"""A TCP proxy that loses connections or the response to a write, as a restarting load balancer does."""

import re
import socket
import threading
from collections.abc import Callable
from contextlib import suppress

_WRITE = re.compile(rb"^(?:POST|PUT|DELETE) (?!\S*(?:login|forecast|drift|/list))|Config(?:Publish|Remove)Request")


class LossyProxy:
    """Listens on two ports of its own. Each connection goes to the node that `find_node` returns then.

    With a `port` of `free_ports`, its gRPC port has the usual offset.
    """

    def __init__(self, find_node: Callable[[], object], port: int = 0, host: str = "127.0.0.1") -> None:
        self._find_node, self._host = find_node, host
        self._listeners = [socket.create_server(("127.0.0.1", each)) for each in (port, port and port + 1000)]
        self._sockets: list[socket.socket] = []
        self._meanwhile: list[Callable[[], object]] = []
        self.port, grpc_port = (each.getsockname()[1] for each in self._listeners)
        self.address, self.grpc_port_offset = f"127.0.0.1:{self.port}", grpc_port - self.port
        self.lost_count = 0
        self.is_refusing = False
        self._unaware: list[socket.socket] = []

    def __enter__(self):
        for listener, name in zip(self._listeners, ("port", "grpc_port"), strict=True):
            threading.Thread(target=self._accept, args=(listener, name), daemon=True).start()
        return self

    def __exit__(self, *_) -> None:
        for each in (*self._listeners, *self._sockets):
            _shut(each)
            each.close()

    def lose_next(self, meanwhile: Callable[[], object] = lambda: None) -> None:
        """Close the connection of the next write once the node answers, after calling `meanwhile`."""
        self._meanwhile.append(meanwhile)

    def cut(self, *, is_silent: bool = False) -> None:
        """Close all connections. With `is_silent`, only the node notices that."""
        self._unaware += self._sockets[::2] if is_silent else []
        for each in self._sockets:
            if each not in self._unaware:
                _shut(each)

    def _accept(self, listener: socket.socket, port_name: str) -> None:
        with suppress(OSError):
            while True:
                client = listener.accept()[0]
                if self.is_refusing:
                    client.close()
                    continue
                node = socket.create_connection((self._host, getattr(self._find_node(), port_name)))
                self._sockets += client, node
                losing: list[Callable[[], object]] = []
                threading.Thread(target=self._send, args=(client, node, losing), daemon=True).start()
                threading.Thread(target=self._answer, args=(node, client, losing), daemon=True).start()

    def _send(self, client: socket.socket, node: socket.socket, losing: list) -> None:
        with suppress(OSError):
            while data := client.recv(65536):
                if self._meanwhile and _WRITE.search(data):
                    losing.append(self._meanwhile.pop())
                node.sendall(data)
        _shut(node)

    def _answer(self, node: socket.socket, client: socket.socket, losing: list) -> None:
        with suppress(OSError):
            while data := node.recv(65536):
                if losing and (data.startswith(b"HTTP/") or b"Response" in data):
                    losing.pop()()
                    self.lost_count += 1
                    break
                client.sendall(data)
        if client not in self._unaware:
            _shut(client)


def _shut(connected: socket.socket) -> None:
    with suppress(OSError):
        connected.shutdown(socket.SHUT_RDWR)
