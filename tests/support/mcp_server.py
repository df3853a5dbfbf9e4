"""An MCP server with some tools, for both transports. Some of its paths misbehave on purpose."""

import json
import queue
import threading
from collections.abc import Mapping
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self

TOOLS = [
    {"name": name, "description": f"does {name}", "inputSchema": {"type": "object", "default": None}} for name in "abc"
]
SESSION = "a-session"


class McpServer:
    """Listens on loopback while the block runs.

    ``/mcp`` and ``/mcp-events`` use streamable HTTP, ``/sse`` the older transport.

    ``/stateless`` and ``/stateless-events`` implement the revision 2026-07-28, without initialization and sessions.

    ``/moved`` redirects, ``/elsewhere`` requests messages at another host, ``/endless`` never ends its response,
    ``/silent`` sends none, and ``/refusing`` does not support tools.
    """

    def __init__(self) -> None:
        self.asked: list[tuple[str, str, Mapping[str, str]]] = []
        """Method, path and headers of each request, the headers in lower case."""
        self.is_silent = threading.Event()
        """Set when a request to ``/silent`` is waiting."""
        self.events: queue.Queue[str | None] = queue.Queue()
        outer = self

        class Handler(_Handler):
            server_of_test = outer

        self._http = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._http.daemon_threads = True
        self.port: int = self._http.server_address[1]

    def __enter__(self) -> Self:
        threading.Thread(target=self._http.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.events.put(None)
        self._http.shutdown()
        self._http.server_close()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server_of_test: McpServer

    def log_message(self, format: str, *arguments: object) -> None: ...

    def _note(self) -> str:
        headers = {name.lower(): value for name, value in self.headers.items()}
        self.server_of_test.asked.append((self.command, self.path, headers))
        return self.path

    def _answer(self, status: int, body: bytes = b"", **headers: str) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def _stream(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Connection", "close")
        self.end_headers()

    def do_DELETE(self) -> None:
        self._note()
        self._answer(405)

    def do_GET(self) -> None:
        path = self._note()
        target = "http://127.0.0.2:1/messages" if path == "/elsewhere" else "/messages?session=1"
        if path == "/moved":
            self._answer(307, Location="/sse")
            return
        self._stream()
        self.wfile.write(f": hello\r\n\r\nevent: endpoint\r\ndata: {target}\r\n\r\n".encode())
        while (event := self.server_of_test.events.get()) is not None:
            self.wfile.write(f"event: message\ndata: {event}\n\n".encode())

    def do_POST(self) -> None:
        path = self._note()
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if path.startswith("/stateless") and (wrong := self._wrong_for_stateless(message)):
            refusal = {"jsonrpc": "2.0", "id": message["id"], "error": {"code": -32022, "message": wrong}}
            self._answer(400, json.dumps(refusal).encode(), Content_Type="application/json")
            return
        answer = _answer_to(message, refuses=path == "/refusing")
        if path == "/moved":
            self._answer(307, Location="/mcp")
        elif path == "/endless":
            self._stream()
            while True:
                self.wfile.write(b": and so on\n" * 1000)
        elif path == "/silent":
            self.server_of_test.is_silent.set()
            self.server_of_test.events.get()
        elif path.startswith("/messages"):
            self._answer(202)
            if answer is not None:
                self.server_of_test.events.put(json.dumps(answer))
        elif answer is None:
            self._answer(202)
        elif path.endswith("-events"):
            self._stream()
            self.wfile.write(b"id: 1\ndata:\n\n")  # first event of a stream in the revision 2025-11-25
            notice = {"jsonrpc": "2.0", "method": "notifications/message", "params": {}}
            self.wfile.write(f"data: {json.dumps(notice)}\n\ndata: {json.dumps(answer)}\n\n".encode())
        else:
            body = json.dumps(answer).encode()
            session = {} if path == "/stateless" else {"Mcp_Session_Id": SESSION}
            self._answer(200, body, Content_Type="application/json", **session)

    def _wrong_for_stateless(self, message: dict[str, Any]) -> str:
        metadata = message["params"].get("_meta", {})
        named = {name.removeprefix("io.modelcontextprotocol/"): value for name, value in metadata.items()}
        if named.get("protocolVersion") != "2026-07-28" or named.get("clientCapabilities") != {}:
            return "Unsupported protocol version"
        headers = (self.headers["MCP-Protocol-Version"], self.headers["Mcp-Method"], self.headers["Mcp-Session-Id"])
        return "" if headers == ("2026-07-28", message["method"], None) else "Headers do not match"


def _answer_to(message: dict[str, Any], *, refuses: bool) -> dict[str, Any] | None:
    """Return the response to a message. The list of tools has pages of two."""
    if "id" not in message:
        return None
    if message["method"] == "initialize":
        result: dict[str, Any] = {"protocolVersion": "2025-03-26", "capabilities": {"tools": {}}, "serverInfo": {}}
    elif refuses:
        return {"jsonrpc": "2.0", "id": message["id"], "error": {"code": -32601, "message": "no tools"}}
    elif "cursor" in message["params"]:
        result = {"tools": TOOLS[2:]}
    else:
        result = {"tools": TOOLS[:2], "nextCursor": "more"}
    return {"jsonrpc": "2.0", "id": message["id"], "result": result}
