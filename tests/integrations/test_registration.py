"""The registration of applications, without web servers. `process/integrations` has real ones."""

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any

import anyio
import pytest
from fastapi import FastAPI

import nacos_core
from nacos_core import SettingsError, Unreachable
from nacos_core.integrations import asgi, presence
from nacos_core.integrations.asgi import Registration
from nacos_core.integrations.gunicorn import register
from support.client_runs import addresses, eventually, run
from support.patience import wait_until

if TYPE_CHECKING:
    from support.node_thread import NodeThread


@pytest.mark.usefixtures("skipped_waits")
def test_or_later_registers_when_a_server_responds(node: NodeThread) -> None:
    node.stop()
    with nacos_core.connect(node.url) as client:
        with pytest.raises(Unreachable):
            client.naming.register("orders", "10.0.0.1", 80)
        client.naming.register("orders", "10.0.0.1", 81, or_later=True)
        with pytest.raises(SettingsError, match="ephemeral"):
            client.naming.register("orders", "10.0.0.1", 82, or_later=True, ephemeral=False)
        node.start()
        wait_until(lambda: client.server)
        assert wait_until(lambda: addresses(client.naming.list("orders"))) == ["10.0.0.1:81"]


def test_or_later_repeats_on_a_connection_that_has_stayed(nacos_server: Any) -> None:
    nacos_server.faults.delay("naming.register", 3600, times=1)
    with nacos_core.connect(nacos_server.url, request_timeout_seconds=0.5) as client:
        wait_until(lambda: client.server)
        client.naming.register("orders", "10.0.0.1", 81, or_later=True)
        wait_until(lambda: nacos_server.naming.list("orders", namespace="public").hosts)


async def without_lifespan(scope: Any, receive: Any, send: Any) -> None:
    raise ValueError("only HTTP")


def test_instance_exists_only_while_the_server_listens(backend: str, nacos_client: Any, monkeypatch: Any) -> None:
    listeners: list[Any] = []
    scans: list[None] = []
    monkeypatch.setattr(asgi, "list_listeners", lambda: scans.append(None) or listeners)
    app = Registration(
        without_lifespan, "orders", client=nacos_client, group="G", weight=2, metadata={"a": "b"}, secure=True
    )
    seen = []

    def listed() -> Any:
        return [(each.port, each.weight, each.metadata) for each in nacos_client.naming.list("orders", group="G").hosts]

    async def receive() -> dict[str, str]:
        async def has_scanned() -> bool:
            return len(scans) > 1

        async def is_listed() -> bool:
            return bool(listed())

        if not seen:
            return {"type": "lifespan.startup"}
        await eventually(has_scanned)
        assert listed() == []
        listeners.append(("127.0.0.1", 81))
        await eventually(is_listed)
        seen.append(listed())
        return {"type": "lifespan.shutdown"}

    async def send(message: Any) -> None:
        seen.append((message["type"], listed()))

    run(backend, app, {"type": "lifespan"}, receive, send)
    assert seen == [
        ("lifespan.startup.complete", []),
        [(81, 2, {"a": "b", "secure": "true"})],
        ("lifespan.shutdown.complete", []),
    ]


@pytest.mark.parametrize("is_answered", [True, False], ids=["linux", "macos"])
def test_listening_sockets_are_found(monkeypatch: Any, is_answered: bool) -> None:
    if not is_answered:
        monkeypatch.setattr(socket, "SO_ACCEPTCONN", 9999)  # the kernel refuses it, as that of macOS does
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as other:
        found = asgi.list_listeners()
        assert (server.getsockname() in found, other.getsockname() in found) == (True, False)


def start(app: Any, sent: list[str], may_stop: Any = lambda: True) -> None:
    """Run the lifespan of an application, and note the types of its messages."""

    async def receive() -> dict[str, str]:
        if sent:
            await anyio.to_thread.run_sync(wait_until, may_stop)
        return {"type": "lifespan.shutdown" if sent else "lifespan.startup"}

    async def send(message: Any) -> None:
        sent.append(message["type"])

    anyio.run(app, {"type": "lifespan"}, receive, send)


def test_failed_start_keeps_its_error(nacos_client: Any) -> None:
    @asynccontextmanager
    async def lifespan(app: FastAPI) -> Any:
        raise KeyError("database")
        yield

    app = FastAPI(lifespan=lifespan)
    app.add_middleware(Registration, "orders", client=nacos_client, port=81)
    sent: list[str] = []
    with pytest.raises(KeyError, match="database"):
        start(app, sent)
    assert sent == ["lifespan.startup.failed"]


def test_lifespan_in_a_thread_registers_nothing(nacos_client: Any, caplog: pytest.LogCaptureFixture) -> None:
    """Test clients run it there. The listening sockets of this process are those of the server for tests."""
    with ThreadPoolExecutor(1) as threads:
        app = Registration(FastAPI(), "orders", client=nacos_client)
        threads.submit(start, app, [], lambda: "outside the main thread" in caplog.text).result()
    assert nacos_client.naming.list("orders").hosts == ()


def test_middleware_under_gunicorn_recommends_the_hook(nacos_client: Any, monkeypatch: Any, caplog: Any) -> None:
    monkeypatch.setenv("SERVER_SOFTWARE", "gunicorn/27.0.1")
    start(Registration(without_lifespan, "orders", client=nacos_client, port=81), [])
    assert "under gunicorn, use register" in caplog.text


@pytest.mark.parametrize("bad", [{"port": "80"}, {"port": 70000}, {"drain_seconds": -1}, {"metadata": {"a": 1}}])
def test_invalid_argument_stops_the_start(bad: Any) -> None:
    sent: list[str] = []
    with pytest.raises(SettingsError):
        start(Registration(without_lifespan, "orders", **bad), sent)
    assert sent == ["lifespan.startup.failed"]
    with pytest.raises(SettingsError):
        register("orders", **bad)


def join(client: Any, listeners: Any) -> tuple[bool, list[str]]:
    found = presence.Presence("orders", client, None, None, "DEFAULT_GROUP", "DEFAULT", 1.0, None, 0)
    try:
        return found.join(listeners), addresses(client.naming.list("orders"))
    finally:
        found.leave(drain=False)


def test_address_that_the_machine_has_lost_is_replaced(nacos_client: Any, monkeypatch: Any) -> None:
    routes = ["192.0.2.1"]  # reserved for examples, so this machine does not have it
    monkeypatch.setattr(presence, "_find_routes", lambda host, family: iter(routes))
    monkeypatch.setattr(presence, "RETRY_SECONDS", 0.01)
    found = presence.Presence("orders", nacos_client, None, None, "DEFAULT_GROUP", "DEFAULT", 1.0, None, 0)
    assert found.join([("0.0.0.0", 80)])
    routes[0] = "192.0.2.2"
    wait_until(lambda: addresses(nacos_client.naming.list("orders")) == ["192.0.2.2:80"])
    found.leave(drain=False)


@pytest.mark.parametrize(
    ("hosts", "to_server", "to_itself", "expected"),
    [
        (["10.0.0.3"], ["10.0.0.1"], [], "10.0.0.3"),
        (["127.0.0.1"], ["10.0.0.1"], [], None),
        (["127.0.0.1"], ["127.0.0.1"], [], "127.0.0.1"),
        (["127.0.0.1", "::", "0.0.0.0"], ["fd00::1", "10.0.0.1"], ["10.0.0.2"], "10.0.0.1"),
        (["::"], ["10.0.0.1", "fd00::1"], [], "fd00::1"),
        (["0.0.0.0"], ["127.0.0.1"], ["127.0.0.1", "10.0.0.2"], "10.0.0.2"),
        (["0.0.0.0"], ["127.0.0.1"], ["127.0.0.1"], "127.0.0.1"),
        (["0.0.0.0"], [], ["127.0.0.1"], None),
    ],
)
def test_address_is_one_that_others_reach(
    hosts: Any, to_server: Any, to_itself: Any, expected: str | None, nacos_client: Any, monkeypatch: Any
) -> None:
    monkeypatch.setattr(presence, "_find_routes", lambda host, _: to_server if host == "127.0.0.1" else to_itself)
    result = join(nacos_client, [(host, 81) for host in hosts])
    assert result == ((True, [f"{expected}:81"]) if expected else (False, []))


def test_several_ports_need_a_choice(nacos_client: Any, monkeypatch: Any, caplog: pytest.LogCaptureFixture) -> None:
    listeners = [("127.0.0.1", 81), ("127.0.0.1", 82)]
    assert join(nacos_client, listeners) == (True, [])
    assert "give port= (TCP ports found: 81, 82)" in caplog.text
    monkeypatch.setenv("NACOS_CORE_INSTANCE_IP", "10.0.0.9")
    monkeypatch.setenv("NACOS_CORE_INSTANCE_PORT", "30081")
    assert join(nacos_client, listeners) == (True, ["10.0.0.9:30081"])


def test_middleware_of_litestar_names_the_remedy() -> None:
    from litestar import Litestar, get
    from litestar.middleware import DefineMiddleware

    @get("/")
    async def index() -> str:
        return "tea"

    with pytest.raises(SettingsError, match=r"Registration\(Litestar\(...\), 'orders'\)"):
        Litestar([index], middleware=[DefineMiddleware(Registration, service="orders")], logging_config=None)
    assert Registration(app := Litestar([index], logging_config=None), "orders").app is app
