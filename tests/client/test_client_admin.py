"""The routes that administer configurations, against servers of 3.x and against older ones without the v3 API."""

import http.client
import io
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING
from urllib.parse import parse_qs, urlsplit

import pytest

from nacos_core.client import NotFound, ServerRefused, Unreachable, open_client
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.configs import ConfigRoutes
from nacos_core.client.servers import parse_servers
from support.client_runs import run
from support.patience import PATIENCE_S
from support.ports import closed_address
from support.silent_server import disconnecting_server

if TYPE_CHECKING:
    from support.node_thread import NodeThread


@contextmanager
def node_of_2x(node: NodeThread) -> Iterator[str]:
    """Yield the URL of a proxy that imitates Nacos 2.x: no v3 API, and an empty name of the default namespace."""

    class Old(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            asked = urlsplit(self.path)
            names = parse_qs(asked.query, keep_blank_values=True)
            if asked.path.startswith("/nacos/v3/"):
                status, kind, content = 404, "application/json", b'{"status":404,"error":"Not Found","path":"x"}'
            else:
                assert "public" not in (*names.get("tenant", ()), *names.get("namespace", ()))
                connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
                connection.request(self.command, self.path, body, dict(self.headers))
                answer = connection.getresponse()
                status, kind, content = answer.status, answer.headers["Content-Type"], answer.read()
                connection.close()
            self.send_response(status)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

        do_POST = do_GET

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Old)
    thread = threading.Thread(target=server.serve_forever, daemon=True)
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


@pytest.mark.sweep(2)
@pytest.mark.parametrize("namespace", ["public", "dev"])
@pytest.mark.parametrize("is_old", [False, True], ids=["3.x", "2.x"])
def test_admin_operations_on_configs(
    backend: str,
    node: NodeThread,
    is_old: bool,
    namespace: str,
) -> None:
    async def work(url: str) -> None:
        async with open_client(node.url, namespace=namespace) as client:
            await client.config.publish("a.yaml", "old: 1\n", type="yaml", tags="t", application="shop")
            await client.config.publish("a.yaml", "new: 1\n", type="yaml", tags="t", application="shop")
            await client.config.publish("b", "other")
        async with AdminApi(parse_servers(url)) as api:
            admin = ConfigRoutes(api, namespace)
            assert [(each.data_id, count) async for each, count in admin.search()] == [("a.yaml", 2), ("b", 2)]
            for wanted in ({"data_id": "a*"}, {"tags": "t"}, {"application": "shop"}, {"content": "*new*"}):
                found = [each async for each, _ in admin.search(**wanted)]
                assert [(each.data_id, each.type, each.application) for each in found] == [("a.yaml", "yaml", "shop")]
            updated, created = await admin.history("a.yaml")
            assert (updated.operation, created.operation) == ("U", "I")
            event = await admin.event("a.yaml", updated.id)
            assert event.content == "old: 1\n"
            assert "-old: 1\n+new: 1\n" in await admin.difference("a.yaml", updated.id, None, "new: 1\n")
            with pytest.raises(NotFound):
                await admin.event("a.yaml", "999")
            file = io.BytesIO()
            assert await admin.export(file) == len(file.getvalue()) > 0
            if namespace == "public":
                imported = await admin.import_(file.getvalue(), policy="OVERWRITE")
                assert imported["succCount"] == 2
            if is_old:
                with pytest.raises(ServerRefused, match="cannot roll back"):
                    await admin.roll_back("a.yaml", updated.id)
            else:
                assert await admin.roll_back("a.yaml", updated.id) == md5_of(event.content)

    with node_of_2x(node) as old:
        run(backend, work, old if is_old else node.url)


def test_admin_tries_next_server_and_writes_once(backend: str, node: NodeThread) -> None:
    async def work(breaking: str) -> None:
        async with open_client(node.url) as client:
            await client.config.publish("a", "1")
            await client.config.publish("a", "2")
        async with AdminApi(parse_servers(f"{closed_address()},{node.url}")) as api:
            admin = ConfigRoutes(api, "public")
            changed, _ = await admin.history("a")
            await admin.roll_back("a", changed.id)  # the unreachable server is skipped
        async with AdminApi(parse_servers(f"{breaking},{node.url}")) as api:
            admin = ConfigRoutes(api, "public")
            latest, _, _ = await admin.history("a")
        async with AdminApi(parse_servers(f"{breaking},{node.url}")) as api:  # it does not avoid that server
            admin = ConfigRoutes(api, "public")
            await admin.roll_back("a", latest.id)
            assert len(await admin.history("a")) == 4

    with disconnecting_server() as breaking:
        run(backend, work, breaking)


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_timeout_is_named_without_internals(backend: str) -> None:
    async def work(url: str) -> None:
        async with AdminApi(parse_servers(url), timeout_seconds=0.01) as admin:
            with pytest.raises(Unreachable, match=r": timed out$"):
                await admin.request("GET", "/nacos/v3/admin/core/encryption", {})

    with socket.create_server(("127.0.0.1", 0)) as silent:
        run(backend, work, f"http://127.0.0.1:{silent.getsockname()[1]}/nacos")


def md5_of(content: str | None) -> str:
    import hashlib

    return hashlib.md5((content or "").encode(), usedforsecurity=False).hexdigest()
