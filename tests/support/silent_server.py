"""A server that reads requests and closes the connections without a response."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from socketserver import StreamRequestHandler, ThreadingTCPServer


class _Breaking(StreamRequestHandler):
    def handle(self) -> None:
        is_check = b"/liveness " in self.rfile.readline()
        while self.rfile.readline().strip():
            pass
        if is_check:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")


@contextmanager
def disconnecting_server() -> Iterator[str]:
    """Run the server and yield its URL. It closes each connection after the headers, unless they ask for liveness."""
    with ThreadingTCPServer(("127.0.0.1", 0), _Breaking) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
            thread.join()
