"""Calls by service name with httpx, requests and aiohttp, against a real node and real HTTP servers."""

import asyncio
import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import aiohttp
import anyio
import httpx
import httpx2
import pytest
import requests
from requests.adapters import HTTPAdapter

import nacos_core
from nacos_core import SettingsError
from nacos_core.client import naming
from nacos_core.integrations import aiohttp as with_aiohttp
from nacos_core.integrations import balancing, bans, http_calls
from nacos_core.integrations.aiohttp import ServiceMiddleware
from nacos_core.integrations.httpx import ServiceTransport
from nacos_core.integrations.requests import ServiceAdapter
from support import web_applications
from support.client_runs import run
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until
from support.ports import closed_address

CERTIFICATE = str(Path(web_applications.__file__).with_name("localhost.pem"))
CONNECTION_ERRORS = (
    httpx.TransportError,
    httpx2.TransportError,
    requests.ConnectionError,
    aiohttp.ClientConnectionError,
)
CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
CONTEXT.load_verify_locations(CERTIFICATE)


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def respond(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.headers["Transfer-Encoding"]:
            while (line := self.rfile.readline()) != b"0\r\n":
                body += line
            self.rfile.readline()
        self.server.seen.append((self.headers["Host"], self.path, body))
        status = self.server.statuses.pop(0) if self.server.statuses else self.server.status
        if status == "hang":
            self.rfile.read(1)
        elif status != "drop":
            self.send_response(307 if self.path.startswith("/to/") else status)
            self.send_header("Location", self.path.removeprefix("/to/"))
            self.send_header("Content-Length", "0")
            self.end_headers()

    do_GET = do_POST = do_PUT = respond

    def log_message(self, *arguments: object) -> None:
        pass


class Provider(ThreadingHTTPServer):
    def __init__(self, ip: str, status: int | str, is_secure: bool) -> None:
        self.address_family = socket.AF_INET6 if ":" in ip else socket.AF_INET
        super().__init__((ip, 0), Handler)
        self.status, self.statuses, self.seen = status, [], []
        if is_secure:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(CERTIFICATE)
            self.socket = context.wrap_socket(self.socket, server_side=True)


class Shop:
    """Providers, and an HTTP client of one of the libraries."""

    def __init__(self, library: str, client: nacos_core.BlockingClient, stack: ExitStack) -> None:
        self.library, self.client, self._stack = library.removesuffix("2"), client, stack
        self.module = httpx2 if library.endswith("2") else httpx
        self.configure()

    def configure(self, **options: Any) -> None:
        if self.library == "requests":
            self.http: Any = self._stack.enter_context(ServiceAdapter(self.client, **options).session())
        elif self.library == "aiohttp":
            self.http = ServiceMiddleware(self.client, **options)
        elif self.library == "httpx":
            transport = ServiceTransport(self.client, transport=self.module.HTTPTransport(verify=CONTEXT), **options)
            self.http = self._stack.enter_context(self.module.Client(transport=transport))
        else:
            self.http = ServiceTransport(
                self.client, transport=self.module.AsyncHTTPTransport(verify=CONTEXT), **options
            )

    def add(
        self, name: str = "payments", status: int | str = 200, ip: str = "127.0.0.1", tls: bool = False, **fields: Any
    ) -> Provider:
        provider = self._stack.enter_context(Provider(ip, status, tls))
        threading.Thread(target=provider.serve_forever, args=(0.01,)).start()
        self._stack.callback(provider.shutdown)
        self.client.naming.register(name, ip, provider.server_port, **fields)
        return provider

    def add_dead(self, **fields: Any) -> None:
        self.client.naming.register("payments", "127.0.0.1", int(closed_address().rpartition(":")[2]), **fields)

    def add_vanished(self, **fields: Any) -> None:
        """Its port answers nothing, because its queue of connections is full."""
        listener = self._stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        self._stack.enter_context(socket.create_connection(listener.getsockname()))
        self.client.naming.register("payments", *listener.getsockname(), **fields)

    def call(self, method: str = "GET", url: str = "http://payments/", body: Any = None, timeout: float = PATIENCE_S):
        if self.library == "requests":
            return self.http.request(method, url, data=body, timeout=timeout, verify=CERTIFICATE)
        if self.library == "httpx":
            return self.http.request(method, url, content=body, timeout=timeout, follow_redirects=True)

        async def stream() -> Any:
            for part in body:
                yield part

        async def send() -> httpx.Response:
            content = body if isinstance(body, bytes | None) else stream()
            async with self.module.AsyncClient(transport=self.http) as http:
                return await http.request(method, url, content=content, timeout=timeout, follow_redirects=True)

        async def send_with_aiohttp() -> Any:
            data = body if isinstance(body, bytes | None) else stream()
            limit = aiohttp.ClientTimeout(PATIENCE_S, sock_read=getattr(timeout, "read", timeout))
            session = aiohttp.ClientSession(middlewares=[self.http], trust_env=True, timeout=limit)
            async with session as http, http.request(method, url, data=data, ssl=CONTEXT) as response:
                return SimpleNamespace(status_code=response.status, url=response.url)

        return anyio.run(send_with_aiohttp if self.library == "aiohttp" else send)


@pytest.fixture(params=["httpx", "asynchronous httpx2", "requests", "aiohttp", "httpx2", "asynchronous httpx"])
def shop(request: pytest.FixtureRequest, nacos_client: nacos_core.BlockingClient) -> Iterator[Shop]:
    with ExitStack() as stack:
        yield Shop(request.param, nacos_client, stack)


FIRST = {"cluster": "near"}
"""With ``prefer_cluster="near"``, this instance gets the first attempt."""


def test_calls_need_no_request_and_ignore_proxies(shop: Shop, nacos_server: Any, monkeypatch: Any) -> None:
    monkeypatch.setenv("http_proxy", f"http://{closed_address()}")
    provider = shop.add("order-service")
    for _ in range(5):
        response = shop.call("POST", "http://order-service/a%20b?c=1", b"body")
    assert (response.status_code, str(response.url)) == (200, "http://order-service/a%20b?c=1")
    assert provider.seen == [("order-service", "/a%20b?c=1", b"body")] * 5
    assert [each.kind for each in nacos_server.requests if each.name] == ["naming.register", "naming.subscribe"]


def test_instances_are_chosen_by_weight(nacos_client: nacos_core.BlockingClient) -> None:
    for port, fields in enumerate([{"weight": 9}, {}, {"weight": 0}, {"enabled": False}, {"healthy": False}], 1):
        nacos_client.naming.register("payments", "10.0.0.1", port, **fields)
    echo = httpx.MockTransport(lambda request: httpx.Response(200, json=request.url.port))
    with httpx.Client(transport=ServiceTransport(nacos_client, transport=echo)) as http:
        counts = Counter(http.get("http://payments/").json() for _ in range(500))
    assert counts.keys() == {1, 2}
    assert counts[1] > 3 * counts[2]


def test_failed_instance_is_avoided_then_tried_again(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    near, far = shop.add(**FIRST), shop.add()
    near.statuses = [503] * 5
    shop.configure(prefer_cluster="near")
    assert [shop.call().status_code for _ in range(7)] == [200] * 7
    assert (len(near.seen), len(far.seen)) == (5, 7)
    later = bans.monotonic_seconds() + 11
    monkeypatch.setattr(bans, "monotonic_seconds", lambda: later)
    assert [shop.call().status_code for _ in range(4)] == [200] * 4
    assert (len(near.seen), len(far.seen)) == (9, 7)


def test_failed_connect_is_retried_for_any_request(shop: Shop) -> None:
    shop.add_dead(**FIRST)
    provider = shop.add()
    shop.configure(prefer_cluster="near")
    assert shop.call("POST", body=iter([b"once"])).status_code == 200
    assert [b"once" in body for _, _, body in provider.seen] == [True]


@pytest.mark.sweep(2)
@pytest.mark.parametrize("failure", [502, "drop"])
def test_only_repeatable_requests_are_sent_twice(shop: Shop, failure: int | str) -> None:
    near, far = shop.add(status=failure, **FIRST), shop.add()
    for method, body in [("POST", b"a"), ("PUT", iter([b"b"])), ("PUT", b"c")]:
        shop.configure(prefer_cluster="near")
        try:
            result = shop.call(method, body=body).status_code
        except CONNECTION_ERRORS:
            result = "drop"
        assert result == (200 if body == b"c" else failure)
    assert (len(near.seen), far.seen) == (3, [("payments", "/", b"c")])


def test_timeout_and_status_500_are_not_retried(shop: Shop) -> None:
    near, far = shop.add(**FIRST), shop.add()
    near.statuses = [500, "hang"]
    shop.configure(prefer_cluster="near")
    assert shop.call().status_code == 500
    with pytest.raises((shop.module.ReadTimeout, requests.ReadTimeout, aiohttp.SocketTimeoutError)):
        shop.call(
            timeout=(PATIENCE_S, 0.05) if shop.library == "requests" else shop.module.Timeout(PATIENCE_S, read=0.05)
        )
    assert far.seen == []


def test_attempts_are_limited(shop: Shop) -> None:
    providers = [shop.add(status=503) for _ in range(4)]
    assert shop.call().status_code == 503
    assert sorted(len(each.seen) for each in providers) == [0, 1, 1, 1]


@pytest.mark.parametrize("attempts", [1, 3])
def test_attempts_are_limited_if_connections_break(shop: Shop, attempts: int) -> None:
    providers = [shop.add(status="drop") for _ in range(2)]
    shop.configure(attempts=attempts)
    with pytest.raises(CONNECTION_ERRORS):
        shop.call()
    assert sum(len(each.seen) for each in providers) == attempts


def test_vanished_instance_is_left_long_before_the_timeout(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http_calls, "CONNECT_SECONDS", 0.1)
    monkeypatch.setattr(with_aiohttp, "PROBE_SECONDS", 0.1)
    shop.add_vanished(**FIRST)
    provider = shop.add()
    shop.configure(prefer_cluster="near")
    assert shop.call("POST", body=b"once", timeout=3600).status_code == 200
    assert len(provider.seen) == 1


@pytest.mark.parametrize("shop", ["aiohttp"], indirect=True)
def test_total_time_that_ends_while_connecting_bans_the_instance(shop: Shop) -> None:
    async def work() -> None:
        async with aiohttp.ClientSession(middlewares=[shop.http]) as http:
            with pytest.raises(TimeoutError):
                await http.get("http://payments/", timeout=aiohttp.ClientTimeout(0.5))
            (await http.get("http://payments/")).close()

    shop.add_vanished(**FIRST)
    provider = shop.add()
    shop.configure(prefer_cluster="near", attempts=1)
    shop.client.naming.select_one("payments")
    asyncio.run(work())
    assert len(provider.seen) == 1


@pytest.mark.parametrize("shop", ["aiohttp"], indirect=True)
def test_request_that_waits_in_the_caller_stays_with_its_instance(shop: Shop) -> None:
    async def hold_back(request: Any, handler: Any) -> Any:
        """As a full pool does."""
        while not shop.http._probes:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        await asyncio.wait([probe for _, probe in shop.http._probes.values()])
        return await handler(request)

    async def work() -> None:
        async with aiohttp.ClientSession(middlewares=[shop.http, hold_back]) as http:
            (await http.get("http://payments/")).close()

    near, far = shop.add(**FIRST), shop.add()
    shop.configure(prefer_cluster="near")
    asyncio.run(work())
    assert (len(near.seen), far.seen) == (1, [])


def test_only_instance_is_retried_after_broken_connection(shop: Shop) -> None:
    shop.add().statuses = ["drop"]
    assert shop.call().status_code == 200


def test_names_that_urls_cannot_express(shop: Shop) -> None:
    providers = [shop.add("Pay"), shop.add("com.shop.stock"), shop.add("bills", group="G"), shop.add("a:b", group="H")]
    shop.configure(services=["Pay", "com.shop.stock", "G@@bills"])
    for host in ("Pay", "com.shop.stock", "bills"):
        shop.call(url=f"http://{host}/")
    shop.configure(services={"ab": "a:b"}, group="H")
    shop.call(url="http://ab/")
    assert [len(each.seen) for each in providers] == [1] * 4
    for services in (["a:b"], ["Pay", "pay"], ["G@@"]):
        with pytest.raises(SettingsError, match="host"):
            shop.configure(services=services)


def test_hosts_that_are_no_services(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "*")
    provider = shop.add()
    assert shop.call(url=f"http://127.0.0.1:{provider.server_port}/").status_code == 200
    for url in ("https://shop.invalid/", "http://payments:8080/", "http://payments/to/http://shop.invalid/"):
        with pytest.raises(SettingsError, match=r"plain transport|middlewares=") as caught:
            shop.call(url=url)
        if isinstance(caught.value, aiohttp.ClientError):
            continue
        assert isinstance(caught.value, shop.module.HTTPError | requests.RequestException)
        assert caught.value.request.url in (url, "http://shop.invalid/")


def test_mounted_transports_get_their_hosts(nacos_client: nacos_core.BlockingClient) -> None:
    mounts = {"all://*.shop.invalid": httpx.MockTransport(lambda request: httpx.Response(204))}
    with httpx.Client(transport=nacos_core.integrations.httpx.ServiceTransport(nacos_client), mounts=mounts) as http:
        assert http.get("https://api.shop.invalid/").status_code == 204
    with ServiceAdapter(nacos_client).session() as session:
        session.mount("https://api.shop.invalid/", plain := HTTPAdapter())
        assert session.get_adapter("https://api.shop.invalid/a") is plain


def test_redirects_name_services(shop: Shop) -> None:
    payments, stock = shop.add(), shop.add("stock")
    assert str(shop.call("POST", "http://payments/to//b", b"1").url) == "http://payments/b"
    assert str(shop.call("POST", "http://payments/to/http://stock/c", b"2").url) == "http://stock/c"
    assert (payments.seen[1], stock.seen) == (("payments", "/b", b"1"), [("stock", "/c", b"2")])


def test_redirect_to_the_own_address_names_the_service(shop: Shop) -> None:
    port = shop.add("order_service").server_port
    assert str(shop.call(url=f"http://order_service/to/http://127.0.0.1:{port}/b").url) == "http://order_service/b"


def test_ipv6_instances(nacos_client: nacos_core.BlockingClient, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without sockets, because many containers have no IPv6."""
    nacos_client.naming.register("payments", "fd00::1", 81)
    echo = httpx.MockTransport(lambda request: httpx.Response(200, text=str(request.url)))
    with httpx.Client(transport=ServiceTransport(nacos_client, transport=echo)) as http:
        assert http.get("http://payments/a").text == "http://[fd00::1]:81/a"
        assert http.get("http://[fd00::2]/a").text == "http://[fd00::2]/a"
    urls = []
    monkeypatch.setattr(HTTPAdapter, "send", lambda _, sent, *a, **b: urls.append(sent.url) or requests.Response())
    ServiceAdapter(nacos_client).send(requests.Request("GET", "http://payments/a").prepare())
    assert urls == ["http://[fd00::1]:81/a"]


def test_certificate_must_name_the_service(shop: Shop) -> None:
    """The certificate has the name localhost and the address of the instances."""
    shop.add(tls=True)
    other = shop.add("stock", tls=True)
    shop.configure(services={"localhost": "payments"})
    assert shop.call(url="https://localhost/").status_code == 200
    with pytest.raises(CONNECTION_ERRORS, match=r"(?i)hostname"):
        shop.call(url="https://stock/")
    assert other.seen == []


def test_service_without_instances_is_named(shop: Shop) -> None:
    with pytest.raises(CONNECTION_ERRORS, match=r"service payments \(group DEFAULT_GROUP.*no healthy") as caught:
        shop.call()
    assert isinstance(caught.value, balancing.NoInstance)
    provider = shop.add()
    assert shop.call().status_code == 200
    shop.client.naming.deregister("payments", "127.0.0.1", provider.server_port)
    with pytest.raises(balancing.NoInstance):
        shop.call()


ECHO = httpx.MockTransport(lambda request: httpx.Response(200, json=request.url.port))


def test_asynchronous_client_serves_calls(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with nacos_core.open_client(node.url) as client:
            await client.naming.register("payments", "10.0.0.1", 81)
            transport = ServiceTransport(client, transport=ECHO)
            async with httpx.AsyncClient(transport=transport) as http:
                assert (await http.get("http://payments/")).json() == 81
            with pytest.raises(SettingsError, match="connect") as caught:
                httpx.Client(transport=transport).get("http://payments/")
            assert isinstance(caught.value, httpx.HTTPError)

    run(backend, work)


def test_first_lookup_does_not_block_the_loop(backend: str, nacos_client: Any, nacos_server: Any) -> None:
    nacos_server.naming.register("payments", "10.0.0.1", 81)
    nacos_server.faults.delay("naming.subscribe", 3600)

    async def work() -> None:
        async with httpx.AsyncClient(transport=ServiceTransport(nacos_client, transport=ECHO)) as http:
            with anyio.move_on_after(0.05) as scope:
                await http.get("http://payments/")
            assert scope.cancelled_caught

    run(backend, work)


def test_previous_instances_serve_until_providers_reconnect(
    node: NodeThread, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with nacos_core.connect(node.url, cache=tmp_path) as client, nacos_core.connect(node.url) as provider:
        provider.naming.register("payments", "10.0.0.1", 81)
        http = httpx.Client(transport=ServiceTransport(client, transport=ECHO))
        assert http.get("http://payments/").json() == 81
        node.stop()
        provider.close()
        with nacos_core.connect(node.url, cache=tmp_path) as restarted:
            other = httpx.Client(transport=ServiceTransport(restarted, transport=ECHO))
            assert other.get("http://payments/").json() == 81
            with pytest.raises(httpx.ConnectError, match=r"cannot find the instances of service stock.*no server"):
                other.get("http://stock/")
        shutil.rmtree(tmp_path / "node")  # Nacos does not store ephemeral instances
        node.start()
        wait_until(lambda: client.naming.select_one("payments") is None)
        assert http.get("http://payments/").json() == 81
        later = naming.monotonic_seconds() + 31
        monkeypatch.setattr(naming, "monotonic_seconds", lambda: later)
        with pytest.raises(balancing.NoInstance):
            http.get("http://payments/")


class KeepingHandler(Handler):
    """Keeps connections open, and reports the port of the caller."""

    protocol_version = "HTTP/1.1"

    def end_headers(self) -> None:
        self.send_header("Caller", str(self.client_address[1]))
        super().end_headers()


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
@pytest.mark.parametrize("shop", ["httpx", "requests"], indirect=True)
def test_forked_process_does_not_share_connections_to_instances(shop: Shop) -> None:
    """Otherwise workers of ``gunicorn --preload`` read each other's responses after a call during the import."""
    shop.add().RequestHandlerClass = KeepingHandler
    url = f"http://127.0.0.1:{shop.client.naming.select_one('payments').port}/"
    port = shop.call().headers["Caller"]
    if not (child := os.fork()):
        try:
            os._exit(shop.call(url=url).headers["Caller"] == port)
        finally:
            os._exit(2)
    assert os.waitpid(child, 0)[1] == 0
    assert shop.call().headers["Caller"] == port


def test_idle_connection_ends_before_servers_close_it(nacos_client: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """gunicorn closes it after 2 s and uvicorn after 5 s. A POST that is sent at that moment fails."""
    with ExitStack() as stack:
        Shop("httpx", nacos_client, stack).add().RequestHandlerClass = KeepingHandler
        http = stack.enter_context(httpx.Client(transport=ServiceTransport(nacos_client)))
        port = http.post("http://payments/").headers["Caller"]
        monotonic = time.monotonic
        monkeypatch.setattr(time, "monotonic", lambda: monotonic() + 1.9)
        assert http.post("http://payments/").headers["Caller"] != port


def test_default_transport_serves_the_library_of_its_client(nacos_client: nacos_core.BlockingClient) -> None:
    with ExitStack() as stack:
        Shop("httpx", nacos_client, stack).add()
        for library in (httpx, httpx2):
            with library.Client(transport=ServiceTransport(nacos_client)) as http:
                assert isinstance(http.get("http://payments/"), library.Response)
                with pytest.raises(library.ConnectError, match="stock"):
                    http.get("http://stock/")
    with pytest.raises(httpx2.TransportError, match=r"such as httpx2\.HTTPTransport"):
        httpx2.Client(transport=ServiceTransport(nacos_client, transport=ECHO)).get("http://payments/")


def test_module_loads_if_httpx_is_an_alias_of_httpx2() -> None:
    program = "import httpx2; httpx2.alias_httpx(); from nacos_core.integrations.httpx import ServiceTransport"
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0


def test_transport_needs_only_httpx2() -> None:
    program = (
        "import sys; sys.modules['httpx'] = None; import httpx2; from nacos_core.integrations import httpx; "
        "assert issubclass(httpx.NoInstance, httpx2.ConnectError)"
    )
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
