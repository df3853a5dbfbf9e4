"""A TCP relay in front of the node. The tests cannot stop a node on another system, but they can cut this."""

import socket
import threading
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer


class _Handler(BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        with socket.create_connection(self.server.target) as other:
            self.server.connections.append(self.request)
            if not self.server.is_cut:
                back = threading.Thread(target=_copy, args=(other, self.request), daemon=True)
                back.start()
                _copy(self.request, other)
                back.join()


def _copy(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(65_536):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Relay(ThreadingTCPServer):
    """One port for HTTP and gRPC, so clients need ``grpc_port_offset=0``."""

    daemon_threads = True

    def __init__(self, node: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        host, _, port = node.rpartition(":")
        self.target, self.address = (host, int(port)), f"127.0.0.1:{self.server_address[1]}"
        self.connections: list[socket.socket] = []
        self.is_cut = False
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def cut(self) -> None:
        """End all connections, and new ones until ``is_cut`` is False again."""
        self.is_cut = True
        for each in self.connections:
            with suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def server_close(self) -> None:
        self.shutdown()
        self.cut()
        super().server_close()
