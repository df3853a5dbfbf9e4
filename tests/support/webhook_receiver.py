"""A receiver of webhooks on a free port of the loopback interface."""

import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

from support.patience import PATIENCE_S


class Received(NamedTuple):
    path: str
    headers: dict[str, str]
    body: bytes
    status: int

    @property
    def json(self):
        return json.loads(self.body)


class Receiver:
    """Answers with `status`, `headers` and `body`. While `may_answer` is cleared, requests hang.

    A request that contains `refused_text` gets the status and the body of `refusal`.
    """

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        self.status, self.headers, self.body = 200, {}, b""
        self.refused_text, self.refusal = b"", (403, b"")
        self.received: list[Received] = []
        self.may_answer = threading.Event()
        self.may_answer.set()
        self._changed = threading.Condition()
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["content-length"]))
                if len(body) < int(self.headers["content-length"]):
                    return  # a leader that hands over stops in the middle of a request
                is_refused = receiver.refused_text and receiver.refused_text in body
                status, answer = receiver.refusal if is_refused else (receiver.status, receiver.body)
                with receiver._changed:
                    headers = {name.lower(): value for name, value in self.headers.items()}
                    receiver.received.append(Received(self.path, headers, body, status))
                    receiver._changed.notify_all()
                receiver.may_answer.wait()
                self.send_response(status)
                for name, value in {"content-length": str(len(answer)), **receiver.headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(answer)

            def log_message(self, *arguments) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls is not None:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        self._server.handle_error = lambda *arguments: None  # a node that is killed resets its connections
        self.port = self._server.server_port
        self.url = f"http://127.0.0.1:{self.port}/hook/t0ken"

    def __enter__(self) -> Receiver:
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *error) -> None:
        self.may_answer.set()
        self._server.shutdown()
        self._server.server_close()

    def wait(self, count: int) -> list[Received]:
        """Wait for `count` requests, and return all."""
        with self._changed:
            assert self._changed.wait_for(lambda: len(self.received) >= count, PATIENCE_S), self.received
            return list(self.received)

    def accepted(self, type: str) -> list[dict]:
        """Return the data of the accepted events of a type, without repetitions."""
        by_id = {each.headers["webhook-id"]: each.json for each in list(self.received) if each.status == 200}
        return [each["data"] for each in by_id.values() if each["type"] == type]
