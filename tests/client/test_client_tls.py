"""The client uses TLS for https:// URLs, under trio and under asyncio."""

import ssl
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import anyio
import h2.config
import h2.connection
import h2.events
import pytest
from anyio.streams.tls import TLSListener, TLSStream

from nacos_core.client import Unreachable, open_client
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.configs import ConfigRoutes
from nacos_core.client.login import Login
from nacos_core.client.servers import parse_servers
from nacos_core.client.tls import tls_for
from nacos_core.errors import SettingsError
from support.client_runs import run
from support.node_thread import NodeThread
from support.paths import CERTIFICATE
from support.patience import PATIENCE_S

"""Self-signed certificate with its key, for localhost and 127.0.0.1. Only tests use it."""
PASSWORD = "correct horse battery staple"


@asynccontextmanager
async def tls_proxy(node: NodeThread) -> AsyncIterator[tuple[str, int]]:
    """Run a TLS proxy for a node. Yield its URL and the offset of its gRPC port."""
    async with AsyncExitStack() as stack, anyio.create_task_group() as tasks:
        ports = []
        for target, protocols in ((node.port, ["http/1.1"]), (node.port + 1000, ["h2"])):
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(CERTIFICATE)
            context.set_alpn_protocols(protocols)
            listener = await stack.enter_async_context(await anyio.create_tcp_listener(local_host="127.0.0.1"))
            ports.append(listener.extra(anyio.abc.SocketAttribute.local_port))
            secure = TLSListener(listener, context, standard_compatible=False)
            tasks.start_soon(secure.serve, partial(forward, target, protocols))
        yield f"https://127.0.0.1:{ports[0]}", ports[1] - ports[0]
        tasks.cancel_scope.cancel()


async def forward(target: int, protocols: list[str], near: Any) -> None:
    assert near.extra(anyio.streams.tls.TLSAttribute.alpn_protocol) in (*protocols, None)
    async with near, await anyio.connect_tcp("127.0.0.1", target) as far, anyio.create_task_group() as tasks:

        async def copy(source: Any, to: Any) -> None:
            try:
                async for piece in source:
                    await to.send(piece)
            except anyio.ClosedResourceError, anyio.BrokenResourceError:
                pass
            tasks.cancel_scope.cancel()

        tasks.start_soon(copy, far, near)
        await copy(near, far)


def test_client_and_admin_use_tls(backend: str, tmp_path: Path) -> None:
    async def work(guarded: NodeThread) -> None:
        async with tls_proxy(guarded) as (url, offset):
            user = {"username": "nacos", "password": PASSWORD}
            async with open_client(
                url, grpc_port_offset=offset, ca_file=CERTIFICATE, request_timeout_seconds=2 * PATIENCE_S, **user
            ) as client:
                await client.config.publish("a", "x" * 300_000)
                assert client.server == url
                await client.naming.register("s", "10.0.0.1", 80)
                assert len((await client.naming.list("s")).hosts) == 1
                servers = parse_servers(url)
                tls = tls_for(servers, CERTIFICATE)
                login = Login("nacos", PASSWORD, tls, timeout_seconds=PATIENCE_S)
                async with AdminApi(servers, login, tls=tls, timeout_seconds=PATIENCE_S) as admin:
                    assert [each.data_id async for each, _ in ConfigRoutes(admin, "public").search()] == ["a"]

    with NodeThread(tmp_path / "node", admin_password=PASSWORD) as guarded:
        run(backend, work, guarded)


@pytest.mark.parametrize("scheme", ["http", "https"])
async def test_calls_name_the_scheme_of_the_connection(scheme: str) -> None:
    """Proxies may refuse a call whose scheme is not that of their port."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(CERTIFICATE)
    protocol = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, header_encoding="utf-8"))
    async with await anyio.create_tcp_listener(local_host="127.0.0.1") as listener:
        url = f"{scheme}://127.0.0.1:{listener.extra(anyio.abc.SocketAttribute.local_port)}"
        async with open_client(url, grpc_port_offset=0, ca_file=CERTIFICATE if scheme == "https" else None):
            with anyio.fail_after(PATIENCE_S):
                stream = await listener.listeners[0].accept()
                if scheme == "https":
                    stream = await TLSStream.wrap(stream, ssl_context=context, standard_compatible=False)
                async with stream:
                    calls = []
                    while not calls:
                        events = protocol.receive_data(await stream.receive())
                        calls = [event for event in events if isinstance(event, h2.events.RequestReceived)]
    assert dict(calls[0].headers)[":scheme"] == scheme


@pytest.mark.usefixtures("skipped_waits")
def test_untrusted_certificate_is_reported(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with tls_proxy(node) as (url, offset), open_client(url, grpc_port_offset=offset) as client:
            with pytest.raises(Unreachable, match="certificate verify failed"):
                await client.config.get("a")
            servers = parse_servers(url)
            login = Login("nacos", PASSWORD, tls_for(servers, None), timeout_seconds=PATIENCE_S)
            with pytest.raises(Unreachable, match=r"login: .*certificate verify failed"):
                await login.token(servers[0])

    run(backend, work)


@pytest.mark.usefixtures("skipped_waits")
def test_server_without_tls_is_reported(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url.replace("http:", "https:"), ca_file=CERTIFICATE) as client:
            with pytest.raises(Unreachable, match="TLS"):
                await client.config.get("a")

    run(backend, work)


def test_invalid_or_unused_certificates_are_refused(tmp_path: Path) -> None:
    (tmp_path / "empty").touch()
    secure = parse_servers("https://127.0.0.1")
    for servers, file in ((secure, tmp_path / "none"), (secure, tmp_path / "empty"), (parse_servers("a"), CERTIFICATE)):
        with pytest.raises(SettingsError, match=r"certificates|cannot read"):
            tls_for(servers, file)
    assert tls_for(parse_servers("a"), None) is None
