"""Replays the responses of an official Nacos, or passes requests on to a running one and records its responses.

No response is written by hand. A replay fails if a request was not recorded or a recorded change is not sent, so each
change in a passing test is one that Nacos has answered. `docs/development/contributing.md` explains how to record.

A recording has the id of its run, then a line `[request, status, body, headers]` for each exchange. A body that is not
UTF-8 is `{"base64": ...}`. Recordings of Nacos 2.5.1 and 3.0.3 have neither an id nor headers.

Older versions of Nacos ignore one of the two headers for tokens, and some forms. So a recording marked `exact` also
tells which of these a request has used.
"""

import base64
import hashlib
import json
import re
import secrets
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock, Thread
from typing import Self
from urllib.parse import parse_qsl, urlsplit

import httpx
import pytest

from support.patience import PATIENCE_S
from support.ports import free_ports

PASSWORD = "recorded"
"""The password of the user `nacos` in a replay. Recordings have no passwords, but lists of users have their hashes."""
_REQUEST_HEADERS = ("betaips", "casmd5")
_RESPONSE_HEADERS = ("config-type", "content-md5", "content-type", "encrypted-data-key", "last-modified", "location")
_TOKEN = re.compile(rb'(?<="accessToken":")[^"]+')
_INDEX_DELAY_S = 2.0
_READ = re.compile(r"GET |gRPC \w+(Query|List|Listen)Request ")
_ROUTINE = re.compile(r"POST \S*/login\?|gRPC (Server|Health)CheckRequest |GET /nacos/(v3/admin/core/state)?\?")
"""Requests that change nothing, and whose answers no change affects: logins, checks, and the kind of the server."""


@dataclass(eq=False)
class Exchange:
    """A request and its response. The status is 0 until Nacos has answered."""

    request: str
    status: int = 0
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)

    @property
    def is_change(self) -> bool:
        return not (_READ.match(self.request) or _ROUTINE.match(self.request))

    @classmethod
    def parse(cls, line: str) -> Self:
        request, status, body, *headers = json.loads(line)
        return cls(
            request, status, body.encode() if isinstance(body, str) else base64.b64decode(body["base64"]), *headers
        )

    def to_line(self) -> str:
        try:
            body: object = _TOKEN.sub(b"token", self.body).decode()
        except UnicodeDecodeError:
            body = {"base64": base64.b64encode(self.body).decode()}
        return f"{json.dumps([self.request, self.status, body, self.headers])}\n"


class RecordedNacos:
    """Context manager for a server that replays the file `path`.

    With `real`, the URL of a running Nacos, it passes the requests on instead, and `save` writes the file.
    """

    def __init__(self, path: Path, real: str = "") -> None:
        self.real = real
        self.port = free_ports(1)[0]
        self.url = f"http://127.0.0.1:{self.port}"
        self._path = path
        lines = [] if real else path.read_text(encoding="utf-8").splitlines()
        self._exchanges = [Exchange.parse(line) for line in lines if line.startswith("[")]
        head = json.loads(lines[0]) if lines and lines[0].startswith("{") else {}
        self.run_id: str = head.get("run") or secrets.token_hex(4)
        """Makes names unique, so that a test can run again on the same Nacos. A replay has the recorded one."""
        self._is_exact = bool(real or head.get("exact"))
        self._repeatable: dict[str, Exchange] = {}
        self._aliases: dict[str, str] = {}
        self._unknown: list[str] = []
        self._lock = Lock()
        self._client = httpx.Client(timeout=PATIENCE_S, trust_env=False, verify=False)
        self.alias(f"127.0.0.1:{self.port}", "<nacos>")

    def __enter__(self) -> Self:
        respond = self._respond

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def answer(self) -> None:
                headers = {name.lower(): value for name, value in self.headers.items()}
                body = self.rfile.read(int(headers.get("content-length", 0)))
                response = respond(self.command, self.path, headers, body)
                self.send_response(response.status)
                for name, value in response.headers.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", str(len(response.body)))
                self.end_headers()
                self.wfile.write(response.body)

            do_GET = do_POST = do_PUT = do_DELETE = answer

            def log_message(self, *_: object) -> None:
                """Print nothing."""

        class Server(ThreadingHTTPServer):
            request_queue_size = 64

        self._http = Server(("127.0.0.1", self.port), Handler)
        Thread(target=self._http.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._http.shutdown()
        self._http.server_close()
        self._client.close()
        if not self.real:
            assert not self._unknown, f"requests were not recorded in {self._path}: {self._unknown}"
            unsent = [each.request for each in self._exchanges if each.is_change]
            assert not unsent, f"recorded changes were not sent: {unsent}"

    def skip_sockets(self, patch: pytest.MonkeyPatch) -> None:
        """Answer the requests of httpx in this process directly, which makes a replay cheaper."""
        send = httpx.HTTPTransport.handle_request

        def answer(request: httpx.Request, body: bytes) -> httpx.Response:
            found = self._respond(request.method, request.url.raw_path.decode(), dict(request.headers), body)
            return httpx.Response(found.status, headers=found.headers, content=found.body)

        def handle(transport: httpx.HTTPTransport, request: httpx.Request) -> httpx.Response:
            return answer(request, request.read()) if request.url.port == self.port else send(transport, request)

        patch.setattr(httpx.HTTPTransport, "handle_request", handle)

    def alias(self, text: str, name: str) -> None:
        """Record `name` in place of a text that differs in each run, such as the address of a node."""
        self._aliases[text] = name

    def wait_for_lists(self, seconds: float = _INDEX_DELAY_S) -> None:
        """Wait for a running Nacos, because it updates its lists and its caches after a delay."""
        if self.real:
            time.sleep(seconds)

    def save(self) -> None:
        """Write the recording."""
        lines = (_rename(each, self._aliases).to_line() for each in self._exchanges if each.status)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_text(f"{json.dumps({'run': self.run_id, 'exact': True})}\n{''.join(lines)}", encoding="utf-8")

    def begin(self, request: str) -> Exchange:
        """Note a request to the running Nacos. The caller fills in the response."""
        self._exchanges.append(exchange := Exchange(request))
        return exchange

    def replay(self, request: str) -> Exchange:
        """Return the next recorded response to a request. A read gets its last response again until the next change."""
        request = _replace(request, self._aliases)
        with self._lock:
            found = next((each for each in self._exchanges if each.request == request), None)
            if found is not None:
                if found.is_change:  # a login that was recorded before it says nothing about the time after it
                    earlier = self._exchanges[: self._exchanges.index(found)]
                    unsent = [each for each in earlier if "/login?" in each.request]
                    self._exchanges = [each for each in self._exchanges if each not in unsent]
                self._exchanges.remove(found)
                if found.is_change:
                    self._repeatable = {key: each for key, each in self._repeatable.items() if _ROUTINE.match(key)}
                else:
                    self._repeatable[request] = found
            elif (found := self._repeatable.get(request)) is None:
                self._unknown.append(request)
                return Exchange(request, 500, f"not recorded: {request}".encode())
        return _rename(found, {name: text for text, name in self._aliases.items()})

    def _respond(self, method: str, target: str, headers: dict[str, str], body: bytes) -> Exchange:
        request = _describe(method, target, headers, body, self._aliases)
        if self._is_exact:
            request += " (bearer)" if "authorization" in headers else ""
            request += " (form)" if "form-urlencoded" in headers.get("content-type", "") else ""
        if not self.real:
            return self.replay(request)
        exchange = self.begin(request)
        response = self._client.request(method, self.real + target, headers=headers, content=body)
        exchange.headers = {name: response.headers[name] for name in _RESPONSE_HEADERS if name in response.headers}
        exchange.status, exchange.body = response.status_code, response.content
        return exchange


def _replace(text: str, names: Mapping[str, str]) -> str:
    for old, new in names.items():
        text = text.replace(old, new)
    return text


def _replace_bytes(body: bytes, names: Mapping[str, str]) -> bytes:
    try:
        return _replace(body.decode(), names).encode()
    except UnicodeDecodeError:
        return body


def _rename(exchange: Exchange, names: Mapping[str, str]) -> Exchange:
    headers = {name: _replace(value, names) for name, value in exchange.headers.items()}
    return Exchange(_replace(exchange.request, names), exchange.status, _replace_bytes(exchange.body, names), headers)


def _describe(method: str, target: str, headers: dict[str, str], body: bytes, aliases: Mapping[str, str]) -> str:
    """Return the parts of a request that are the same in each run."""
    parts = urlsplit(target)
    fields = dict(parse_qsl(parts.query, keep_blank_values=True))
    if "form-urlencoded" in headers.get("content-type", ""):
        fields |= dict(parse_qsl(body.decode(), keep_blank_values=True))
    elif body:
        if random := re.search(r"boundary=([0-9a-f]{32})", headers.get("content-type", "")):
            body = body.replace(random[1].encode(), b"nacos-core")
        fields["body"] = hashlib.sha256(_replace_bytes(body, aliases)).hexdigest()[:16]
    fields |= {name: headers[name] for name in _REQUEST_HEADERS if name in headers}
    for secret in ("password", "newPassword", "accessToken"):  # passwords of copied users are random
        fields.pop(secret, None)
    login = "" if "accesstoken" in headers else " (no token)"
    return f"{method} {parts.path}?{'&'.join(f'{name}={value}' for name, value in sorted(fields.items()))}{login}"
