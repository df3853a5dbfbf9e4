"""The Python client."""

import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import httpx
import pytest
import uvicorn
from fastapi import FastAPI

from nacos_core import AlreadyExists, CasMismatch, Instance, LockTimeout
from nacos_core.client import own_writes
from nacos_core.client.connection import Connection
from nacos_core.integrations.asgi import Registration
from nacos_core.integrations.httpx import ServiceTransport
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports

if TYPE_CHECKING:
    from support.nacos_target import Nacos


@dataclass
class Pool:
    size: int
    name: str = ""


@pytest.fixture
def client(nacos: Nacos, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    monkeypatch.setattr(own_writes, "CLIENT_OWN_WRITE_SECONDS", PATIENCE_S)
    with nacos.connect() as opened:
        opened.config.get("first")  # a new connection makes the client repeat the requests that are under way
        yield opened


def wait_for(states: Any, holds: Callable[[Any], bool]) -> None:
    while not holds(states.next(timeout_seconds=PATIENCE_S)):
        pass


def ports(service: Any) -> list[int]:
    return sorted(each.port for each in service.hosts)


def test_own_publications_are_read_at_once(client: Any) -> None:
    for content in ("1", "2", "3"):
        md5 = client.config.publish("a", content, type="json")
        found = client.config.get("a")
        assert (found.content, found.md5, found.type) == (content, md5, "json")
    with pytest.raises(AlreadyExists):
        client.config.publish("a", "4", create_only=True)
    client.config.publish("a", "5", cas_md5=md5)
    with pytest.raises(CasMismatch):
        client.config.publish("a", "6", cas_md5=md5)
    assert client.config.get("a").content == "5"
    client.config.remove("a")
    assert client.config.get("a") is None


@pytest.mark.thorough
def test_own_instances_are_selected_at_once(client: Any) -> None:
    client.naming.register("web", "127.0.0.1", 1)
    assert client.naming.select_one("web").port == 1
    client.naming.deregister("web", "127.0.0.1", 1)
    assert client.naming.select_one("web") is None
    client.naming.register("web", "127.0.0.1", 2, cluster="C")
    assert client.naming.select_one("web", clusters="C").port == 2
    client.naming.register("web", "127.0.0.1", 2, cluster="C", weight=0)
    assert client.naming.select_one("web") is None


@pytest.mark.thorough
def test_own_instances_are_listed_at_once(client: Any) -> None:
    client.naming.register_batch("web", [Instance(ip="127.0.0.1", port=port) for port in (1, 2, 3)])
    assert ports(client.naming.list("web")) == [1, 2, 3]
    client.naming.deregister("web", "127.0.0.1", 2)
    assert ports(client.naming.list("web")) == [1, 3]
    client.naming.register("db", "127.0.0.1", 4, ephemeral=False, healthy=False)
    assert sorted(client.naming.services().names) == ["db", "web"]
    client.naming.deregister("db", "127.0.0.1", 4, ephemeral=False)
    assert ports(client.naming.list("db")) == []


def test_lock_has_one_holder(nacos: Nacos, client: Any) -> None:
    key = nacos.unique("report")
    with nacos.connect() as other:
        other.config.get("first")
        with client.locks.hold(key, wait_seconds=0, lease_seconds=600, shared=True) as lock:
            assert (lock.is_held, lock.token) == (True, None)
            with pytest.raises(LockTimeout), other.locks.hold(key, wait_seconds=0, shared=True):
                pass
        with other.locks.hold(key, wait_seconds=0, lease_seconds=600, shared=True) as lock:
            assert lock.is_held


@pytest.mark.live
def test_settings_load_after_a_publication_and_reload(nacos: Nacos, client: Any) -> None:
    client.config.publish("base.yaml", "size: 1\nname: a")
    client.config.publish("own.properties", "size=2")
    settings = client.config.live(["base.yaml", "own.properties"], Pool)
    assert settings.value == Pool(2, "a")
    with client.config.watch("base.yaml") as states, nacos.connect() as other:
        other.config.publish("base.yaml", "size: 1\nname: b")
        wait_for(states, lambda config: config.content.endswith("b"))
        wait_until(lambda: settings.value == Pool(2, "b"))
        other.config.remove("base.yaml")
        wait_for(states, lambda config: config is None)


@pytest.mark.live
def test_reports_are_not_sent_to_nacos(nacos: Nacos, client: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """The node that takes the place of Nacos in `make test` gets them."""
    sent, errors, call = set(), [], Connection.call

    async def record(connection: Connection, type: str, *rest: Any, **named: Any) -> bytes:
        sent.add(type)
        return await call(connection, type, *rest, **named)

    monkeypatch.setattr(Connection, "call", record)
    client.config.publish("reported.yaml", "size: 1")
    settings = client.config.live("reported.yaml", Pool, on_error=errors.append)
    client.config.publish("reported.yaml", "size: many")
    wait_until(lambda: errors)
    client.config.report(client.config.get("reported.yaml"), rejection="no number")
    assert settings.value == Pool(1)
    usual = {"ConfigPublishRequest", "ConfigQueryRequest", "ConfigBatchListenRequest", "HealthCheckRequest"}
    assert sent - usual - {"MemberStandingRequest"} == (set() if nacos.is_real else {"ConfigReportRequest"})


@pytest.mark.live
def test_subscription_and_watch_follow_another_client(nacos: Nacos, client: Any) -> None:
    with client.naming.subscribe("web") as services, client.naming.watch("w*") as names:
        with nacos.connect() as other:
            other.naming.register("web", "127.0.0.1", 1)
            other.naming.register("db", "127.0.0.1", 2)
            wait_for(services, lambda service: ports(service) == [1])
            wait_for(names, lambda found: [each.name for each in found] == ["web"])
        wait_for(services, lambda service: not service.hosts)


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize(
    ("command", "shown"),
    [
        ("config watch a", "changed"),
        ("naming watch web", "+ 127.0.0.1:1"),
        ("naming watch w*", "+ web"),
        ("naming subscribe web", "127.0.0.1:1"),
        ("naming register web 127.0.0.1:2", "registered"),
    ],
)
def test_endless_command_reports_and_ends_at_a_signal(nacos: Nacos, client: Any, command: str, shown: str) -> None:
    words = [sys.executable, "-m", "nacos_core", *command.split(), "--namespace", nacos.namespace, *nacos.options]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        try:
            client.config.publish("a", "changed")
            client.naming.register("web", "127.0.0.1", 1)
            assert any(line.startswith(shown) for line in process.stdout)
        finally:
            process.send_signal(signal.SIGTERM)
        assert process.wait(PATIENCE_S) == 0


@pytest.mark.live
def test_doctor_finds_no_problem(nacos: Nacos) -> None:
    [found] = nacos.run("doctor", "--json").json()
    assert {"HTTP", "gRPC"} <= {each["check"] for each in found["findings"] if each["outcome"] == "ok"}


@pytest.mark.live
@pytest.mark.thorough
def test_web_application_is_registered_and_called_by_name(nacos: Nacos, client: Any) -> None:
    application = FastAPI()
    application.get("/")(lambda: "hello")
    [port] = free_ports(1)
    application.add_middleware(Registration, "orders", client=client, ip="127.0.0.1", port=port)
    server = uvicorn.Server(uvicorn.Config(application, port=port, ws="none", log_config=None))
    with (
        ThreadPoolExecutor() as pool,
        nacos.connect() as other,
        httpx.Client(transport=ServiceTransport(other)) as http,
    ):
        served = pool.submit(server.run)
        try:
            wait_until(lambda: other.naming.list("orders").hosts)
            assert http.get("http://orders/").json() == "hello"
        finally:
            server.should_exit = True
        served.result(PATIENCE_S)
        wait_until(lambda: not other.naming.list("orders").hosts)


@pytest.mark.live
@pytest.mark.thorough
def test_holders_of_a_lock_take_turns(nacos: Nacos) -> None:
    inside: list[int] = []

    def work(number: int) -> None:
        with nacos.connect() as own, own.locks.hold(nacos.unique("turns"), lease_seconds=600):
            inside.append(number)
            own.config.get("a")
            assert inside == [number]
            inside.clear()

    assert nacos.namespace  # created once, before the threads
    with ThreadPoolExecutor() as pool:
        list(pool.map(work, range(3)))
