"""Requests and faults of a server in a test, with clients of both protocols."""

import http.client
import json
import threading
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Any

import pytest
import trio
import trio.testing

import nacos_core
from nacos_core import _core, limits, testing
from nacos_core.client import Client, ServerRefused
from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.client.login import CLIENT_TOKEN_FRESH_SECONDS
from nacos_core.domain.naming.model import Instance
from nacos_core.errors import OutcomeUnknown
from nacos_core.node import run_node
from nacos_core.node.runtime import Runtime
from nacos_core.server.push.retries import PUSH_ACK_TIMEOUT_SECONDS, PUSH_RETRY_SECONDS
from nacos_core.settings import Settings
from nacos_core.system.storage import LogSync
from nacos_core.testing import Server
from nacos_core.testing.memory import MemoryStorage
from nacos_core.testing.requests import KINDS
from nacos_core.testing.traffic import Traffic
from support.client_runs import eventually, next_state, run, until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import Closed, GrpcConnection, HttpAnswer, call_http

V1, V2, V3 = "/nacos/v1", "/nacos/v2", "/nacos/v3"
CONFIG = {"dataId": "a", "content": "1"}
OLD_CONFIG, NEW_CONFIG = CONFIG | {"group": "g", "tenant": "dev"}, CONFIG | {"groupName": "g", "namespaceId": "dev"}
SERVICE = {"serviceName": "orders", "groupName": "g", "namespaceId": "dev"}
INSTANCE = SERVICE | {"ip": "10.0.0.1", "port": "80", "weight": "2", "metadata": '{"a":"b"}'}
NAMES = {"namespace": "dev", "group": "g"}


@pytest.fixture(scope="module")
def shared() -> Iterator[Server]:
    with testing.server() as server:
        yield server


@pytest.fixture
def server(shared: Server) -> Server:
    shared.reset()
    return shared


def port(server: Server) -> int:
    return int(server.address.rpartition(":")[2])


def ask(server: Server, method: str, path: str, form: dict[str, str], **headers: str) -> HttpAnswer:
    in_query = method in ("GET", "DELETE")
    return call_http(port(server), method, path, form if in_query else None, None if in_query else form, headers)


def with_client(server: Server, work: Callable[[Client], Awaitable[None]], **settings: Any) -> None:
    async def connected() -> None:
        async with nacos_core.open_client(server.url, **settings) as client:
            await work(client)

    run("trio", connected)


@pytest.fixture
def connection(server: Server) -> Iterator[GrpcConnection]:
    with GrpcConnection(port(server) + limits.GRPC_PORT_OFFSET) as connection:
        connection.set_up()
        yield connection


# --- kinds

HTTP = [
    ("config.publish", "POST", f"{V1}/cs/configs", OLD_CONFIG),
    ("config.publish", "POST", f"{V2}/cs/config", OLD_CONFIG | {"namespaceId": "dev"}),
    ("config.publish", "POST", f"{V3}/admin/cs/config", NEW_CONFIG),
    ("config.get", "GET", f"{V1}/cs/configs", OLD_CONFIG),
    ("config.get", "GET", f"{V2}/cs/config", OLD_CONFIG),
    ("config.get", "GET", f"{V3}/client/cs/config", NEW_CONFIG),
    ("config.remove", "DELETE", f"{V1}/cs/configs", OLD_CONFIG),
    ("config.remove", "DELETE", f"{V3}/admin/cs/config", NEW_CONFIG),
    ("config.listen", "POST", f"{V1}/cs/configs/listener", phrases.listening(("a", "g", "", "dev"))),
    ("naming.register", "POST", f"{V1}/ns/instance", INSTANCE),
    ("naming.register", "POST", f"{V2}/ns/instance", INSTANCE),
    ("naming.register", "POST", f"{V3}/client/ns/instance", INSTANCE),
    ("naming.beat", "POST", f"{V3}/client/ns/instance", INSTANCE | {"heartBeat": "true"}),
    (
        "naming.beat",
        "PUT",
        f"{V1}/ns/instance/beat",
        SERVICE | {"beat": '{"ip":"10.0.0.1","port":80,"weight":2,"metadata":{"a":"b"}}'},
    ),
    ("naming.list", "GET", f"{V1}/ns/instance/list", SERVICE),
    ("naming.list", "GET", f"{V3}/client/ns/instance/list", SERVICE),
    ("naming.subscribe", "GET", f"{V1}/ns/instance/list", SERVICE | {"udpPort": "4000"}),
    ("naming.services", "GET", f"{V1}/ns/service/list", NAMES_V1 := {"namespaceId": "dev", "groupName": "g"}),
    ("naming.services", "GET", f"{V3}/admin/ns/service/list", NAMES_V1),
    ("naming.deregister", "DELETE", f"{V1}/ns/instance", INSTANCE),
    ("naming.deregister", "DELETE", f"{V3}/client/ns/instance", INSTANCE),
    ("login", "POST", f"{V1}/auth/login", {"username": "ann", "password": "b"}),
    ("login", "POST", f"{V3}/auth/user/login", {"username": "ann", "password": "b"}),
    ("other", "GET", f"{V1}/console/health/liveness", {}),
    ("other", "GET", f"{V1}/cs/configs", {"search": "accurate", "dataId": "", "group": ""}),
]
"""Kind, method, path and parameters."""

CONFIG_GRPC = {"dataId": "a", "group": "g", "tenant": "dev"}
SERVICE_GRPC = {"namespace": "dev", "groupName": "g", "serviceName": "orders"}
INSTANCE_GRPC = {"instance": {"ip": "10.0.0.1", "port": 80, "weight": 2.0, "metadata": {"a": "b"}, "healthy": True}}
GRPC: list[tuple[str, str, dict[str, Any]]] = [
    ("config.publish", "ConfigPublishRequest", CONFIG_GRPC | {"content": "1"}),
    ("config.get", "ConfigQueryRequest", CONFIG_GRPC),
    ("config.remove", "ConfigRemoveRequest", CONFIG_GRPC),
    ("config.listen", "ConfigBatchListenRequest", {"listen": True, "configListenContexts": [CONFIG_GRPC]}),
    ("other", "ConfigBatchListenRequest", {"listen": False, "configListenContexts": [CONFIG_GRPC]}),
    ("naming.register", "InstanceRequest", SERVICE_GRPC | INSTANCE_GRPC | {"type": "registerInstance"}),
    (
        "naming.register",
        "BatchInstanceRequest",
        SERVICE_GRPC | {"type": "batchRegisterInstance", "instances": [INSTANCE_GRPC["instance"]]},
    ),
    ("naming.deregister", "InstanceRequest", SERVICE_GRPC | INSTANCE_GRPC | {"type": "deregisterInstance"}),
    ("naming.list", "ServiceQueryRequest", SERVICE_GRPC),
    ("naming.services", "ServiceListRequest", {"namespace": "dev", "groupName": "g", "pageNo": 1, "pageSize": 9}),
    ("naming.subscribe", "SubscribeServiceRequest", SERVICE_GRPC | {"subscribe": True}),
    ("naming.unsubscribe", "SubscribeServiceRequest", SERVICE_GRPC | {"subscribe": False}),
    ("locks.acquire", "LockOperationRequest", {"lockInstance": {"key": "l"}, "lockOperationEnum": "ACQUIRE"}),
    ("locks.release", "LockOperationRequest", {"lockInstance": {"key": "l"}, "lockOperationEnum": "RELEASE"}),
    ("other", "HealthCheckRequest", {}),
]
"""Kind, type and fields."""


def expected_fields(kind: str) -> dict[str, object]:
    match kind.split("."):
        case ["config", _]:
            return NAMES | {"name": "a", "instances": ()}
        case ["naming", "services"]:
            return NAMES | {"name": ""}
        case ["naming", "register" | "deregister" | "beat"]:
            return NAMES | {
                "name": "orders",
                "instances": (Instance(ip="10.0.0.1", port=80, weight=2.0, metadata={"a": "b"}),),
            }
        case ["naming", _]:
            return NAMES | {"name": "orders", "instances": ()}
        case ["locks", _]:
            return {"namespace": "", "name": "l"}
        case ["login"]:
            return {"namespace": "", "name": "ann"}
        case _:
            return {"instances": ()}


def test_every_version_and_protocol_has_the_same_kinds(server: Server, connection: GrpcConnection) -> None:
    server.wait_for("other", operation="HealthCheckRequest")
    before = len(server.requests)
    for _, method, path, form in HTTP:
        ask(server, method, path, form, **{"User-Agent": "test/1"})
    for _, type, body in GRPC:
        connection.call(type, body)
    found = server.requests[before:]
    expected = [(kind, f"{method} {path}", "http") for kind, method, path, _ in HTTP]
    expected += [(kind, type, "grpc") for kind, type, _ in GRPC]
    assert [(each.kind, each.operation, each.protocol) for each in found] == expected
    assert {each.kind for each in found} == set(KINDS)
    for request in found:
        fields = expected_fields(request.kind)
        assert {name: getattr(request, name) for name in fields} == fields, request
        assert request.client_ip == "127.0.0.1"
        assert request.client == ("test/1" if request.protocol == "http" else "test")
        assert request.content == ("1" if request.kind == "config.publish" else request.content)
    assert [each.number for each in found] == list(range(found[0].number, found[0].number + len(found)))


def test_long_poll_matches_each_of_its_configurations(server: Server) -> None:
    ask(server, "POST", phrases.V1_LISTEN, phrases.listening(("a", "g", "1"), ("b", "h", "2", "dev")))
    request = server.wait_for("config.listen", name="b", group="h", namespace="dev")
    assert server.wait_for("config.*", name="a", namespace="public") is request
    with pytest.raises(AssertionError, match="/a and 1 more"):
        server.wait_for("config.listen", name="b", group="g", timeout_seconds=0)


def test_malformed_requests_are_recorded_and_refused(server: Server, connection: GrpcConnection) -> None:
    answer = ask(server, "POST", f"{phrases.V1_CONFIG}?dataId=%zz", {"group": "g"})
    assert answer.status == 400
    assert server.wait_for("config.publish").name == ""
    for body in (b"{", b"[1]", b'{"instance":[1],"configListenContexts":{"a":1},"lockInstance":2}'):
        for type in ("InstanceRequest", "ConfigBatchListenRequest", "LockOperationRequest"):
            connection.call(type, body)
    assert ask(server, "PUT", phrases.V1_BEAT, {"serviceName": "a/b", "beat": "{"}).status == 400
    assert server.wait_for("naming.beat").name == "a/b"


def test_change_from_another_site_is_recorded_and_refused(server: Server) -> None:
    answer = ask(server, "POST", phrases.V1_CONFIG, OLD_CONFIG, Origin="http://192.0.2.5")
    assert (answer.status, server.wait_for("config.publish").name) == (403, "a")
    assert server.config.get("a", group="g", namespace="dev") is None


# --- recording


def test_wait_for_returns_a_request_that_arrives_later(server: Server) -> None:
    def later() -> None:
        ask(server, "GET", phrases.V1_LIST, {"serviceName": "early"})
        ask(server, "GET", phrases.V1_LIST, {"serviceName": "orders"})

    thread = threading.Timer(0.1, later)
    thread.start()
    request = server.wait_for("naming.list", name="orders", timeout_seconds=PATIENCE_S)
    assert [each.name for each in server.requests] == ["early", request.name]
    thread.join()


def test_missing_request_is_reported_with_those_that_arrived(server: Server) -> None:
    with pytest.raises(AssertionError, match="and no other request either"):
        server.wait_for("config.get", timeout_seconds=0)
    ask(server, "GET", phrases.V1_LIST, {"serviceName": "orders"}, **{"User-Agent": "test/1"})
    with pytest.raises(AssertionError) as error:
        server.wait_for("config.get", name="a", timeout_seconds=0.01)
    assert "no config.get name='a' arrived within 0.01 s" in str(error.value)
    assert "naming.list public/DEFAULT_GROUP/orders (GET /nacos/v1/ns/instance/list, test/1)" in str(error.value)


def test_unknown_kind_or_field_is_refused_with_the_known_ones(server: Server) -> None:
    for select in (server.wait_for, server.faults.refuse, partial(server.faults.delay, seconds=1)):
        with pytest.raises(ValueError, match=r"'config\.read' is no kind of request\. .* config.get, .*, other"):
            select("config.read")
        with pytest.raises(ValueError, match=r"selected by 'data_id'\. Use namespace, group, name"):
            select("config.get", data_id="a")
    assert server.faults.active == []


def test_oldest_requests_are_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.testing.traffic.TRAFFIC_REQUESTS_COUNT_MAX", 2)
    with testing.server() as server:
        for name in "abc":
            ask(server, "GET", phrases.V1_LIST, {"serviceName": name})
        assert [(each.number, each.name) for each in server.requests] == [(2, "b"), (3, "c")]


async def test_wait_for_in_the_event_loop_of_the_node_is_refused() -> None:
    traffic = Traffic()
    async with run_node(Settings(port=0, data=None), runtime=Runtime(traffic=traffic)) as node:
        with pytest.raises(RuntimeError, match="would block the event loop"):
            traffic.wait_for("naming.list")
        async with trio.open_nursery() as nursery:
            assert node.http_port is not None
            form = {"serviceName": "orders"}
            nursery.start_soon(trio.to_thread.run_sync, call_http, node.http_port, "GET", phrases.V1_LIST, form)
            await trio.to_thread.run_sync(traffic.wait_for, "naming.list")
        assert traffic.wait_for("naming.list").name == "orders"


async def test_node_without_traffic_answers_without_python() -> None:
    """The core emits events only for requests that it cannot answer."""
    request = b"GET /nacos/v1/ns/instance/list?serviceName=orders HTTP/1.1\r\nHost: a\r\n\r\n"
    for traffic in (None, Traffic()):
        async with run_node(Settings(port=None, data=None), runtime=Runtime(traffic=traffic)) as node:
            connections = node.hub.connections
            connection = connections.open("127.0.0.1", 1, grpc=False, now_ms=0)
            events = connections.feed(connection, request, 0)
            assert [type(event) for event in events] == ([] if traffic is None else [_core.RequestShown])
            assert connections.take_output(connection).startswith(b"HTTP/1.1 200") == (traffic is None)


# --- faults in answers


def test_refusal_has_the_form_of_the_api(server: Server, connection: GrpcConnection) -> None:
    with server.faults.refuse("*", message="no luck") as fault:
        for path, text in [
            (phrases.V1_CONFIG, "caused: no luck;"),
            (phrases.V1_LIST, "no luck"),
            (phrases.V3_CONFIG, '{"code":30000,"message":"server error","data":"no luck"}'),
        ]:
            answer = ask(server, "GET", path, NEW_CONFIG | SERVICE)
            assert (answer.status, answer.text) == (500, text)
        refused = connection.call("ConfigPublishRequest", phrases.config("a", content="1", requestId="7"))
        assert refused.kind == "ConfigPublishResponse"
        assert refused.body == {
            "resultCode": 500,
            "errorCode": 500,
            "message": "no luck",
            "requestId": "7",
            "success": False,
        }
        assert connection.call("HealthCheckRequest", {}).kind == "ErrorResponse"
        assert fault.count == 5
    assert ask(server, "GET", phrases.V1_LIST, SERVICE).status == 200
    assert server.config.get("a") is None, "the refused request had no effect"


def test_fault_applies_to_selected_requests_and_a_number_of_times(server: Server) -> None:
    server.faults.refuse("config.*", times=2, namespace="dev")

    async def work(client: Client) -> None:
        for _ in range(2):
            with pytest.raises(ServerRefused, match="refused by a test"):
                await client.config.get("a")
        assert await client.config.get("a") is None
        await client.naming.register("orders", "10.0.0.1", 80)

    with_client(server, work, namespace="dev")
    (fault,) = server.faults.active
    assert fault.count == 2
    assert repr(fault) == "<Fault refuse config.* namespace='dev' count=2>"
    assert ask(server, "GET", phrases.V3_CONFIG, {"dataId": "a", "groupName": "g"}).status == 200
    with pytest.raises(ValueError, match="times must be at least 1, got 0"):
        server.faults.reset("*", times=0)


def test_delayed_request_waits_for_the_clock_of_the_server(server: Server, connection: GrpcConnection) -> None:
    server.faults.delay("naming.list", 3600, times=1)
    server.faults.refuse("naming.list", name="refused")
    delayed = connection.start("ServiceQueryRequest", phrases.query("refused"))
    assert connection.call("ServiceQueryRequest", phrases.query("orders")).body["resultCode"] == 200
    with pytest.raises(TimeoutError):
        connection.finish(delayed, within_s=0.1)
    server.advance(seconds=3600)
    assert connection.finish(delayed).body["message"] == "refused by a test", "faults apply one after the other"
    with pytest.raises(ValueError, match="seconds must not be negative, got -1"):
        server.faults.delay("*", -1)


def test_request_may_be_delayed_longer_than_its_connection(server: Server) -> None:
    fault = server.faults.delay("naming.register", 60)
    with pytest.raises(TimeoutError):
        call_http(port(server), "POST", phrases.V1_INSTANCE, form=INSTANCE, within_s=0.2)
    with GrpcConnection(port(server) + limits.GRPC_PORT_OFFSET) as connection:
        connection.set_up()
        connection.start("InstanceRequest", phrases.register("orders"))
        server.wait_for("naming.register", protocol="grpc")
    server.advance(seconds=60)
    assert fault.count == 2
    assert server.naming.list("orders").hosts == ()


def test_reset_connection_ends_without_an_answer(server: Server, connection: GrpcConnection) -> None:
    with server.faults.reset("config.publish"):
        with pytest.raises((http.client.RemoteDisconnected, ConnectionResetError)):
            ask(server, "POST", phrases.V1_CONFIG, OLD_CONFIG)
        with pytest.raises(Closed):
            connection.call("ConfigPublishRequest", phrases.config("a", content="1"))
    assert server.config.get("a") is None


def test_client_repeats_a_write_and_a_read_after_a_reset(server: Server) -> None:
    server.config.publish("a", "1")
    server.faults.reset("config.publish", times=1)
    server.faults.reset("config.get", times=1)

    async def work(client: Client) -> None:
        await client.config.publish("a", "2")
        config = await client.config.get("a")
        assert config is not None
        assert config.content == "2"

    with_client(server, work)
    kinds = [each.kind for each in server.requests if each.kind != "other"]
    assert kinds == [*["config.publish"] * 2, *["config.get"] * 2]


def test_cut_answer_belongs_to_a_processed_request(server: Server) -> None:
    server.faults.cut("config.publish")
    with pytest.raises(http.client.IncompleteRead):
        ask(server, "POST", phrases.V1_CONFIG, CONFIG | {"group": "g"})
    config = server.config.get("a", group="g")
    assert config is not None
    assert config.text == "1"

    async def work(client: Client) -> None:
        with pytest.raises(OutcomeUnknown, match="inside a frame"):
            await client.config.publish("b", "2")

    with_client(server, work)
    assert server.config.get("b") is not None


def test_wrong_md5_is_in_every_kind_of_answer(server: Server) -> None:
    server.config.publish("a", '"md5":"c4ca4238a0b923820dcc509a6f75849b"', group="g")
    zeros = "0" * 32
    with server.faults.wrong_md5(name="a") as fault:
        for path in (phrases.V1_CONFIG, f"{V2}/cs/config"):
            answer = ask(server, "GET", path, {"dataId": "a", "group": "g"})
            assert answer.headers["content-md5"] == zeros
            assert "c4ca4238" in answer.text
        for path in (phrases.V3_CONFIG, f"{V3}/admin/cs/config"):
            answer = ask(server, "GET", path, {"dataId": "a", "groupName": "g"})
            assert (answer.json["data"]["md5"], "c4ca4238" in answer.json["data"]["content"]) == (zeros, True)

        async def work(client: Client) -> None:
            config = await client.config.get("a", group="g")
            assert config is not None
            assert (config.md5, "c4ca4238" in config.content) == (zeros, True)

        with_client(server, work)
    assert fault.count == 5
    assert ask(server, "GET", phrases.V1_CONFIG, {"dataId": "a", "group": "g"}).headers["content-md5"] != zeros


# --- pushes


def test_dropped_push_is_repeated_after_the_fault(server: Server) -> None:
    server.config.publish("a", "1")

    async def work(client: Client) -> None:
        async with client.config.watch("a") as changes, client.naming.subscribe("orders") as services:
            await next_state(changes)
            await next_state(services)
            await trio.to_thread.run_sync(partial(server.wait_for, "config.listen", name="a"))
            await trio.to_thread.run_sync(partial(server.wait_for, "naming.subscribe", name="orders"))
            with server.faults.drop_pushes(name="a") as dropped:
                await trio.to_thread.run_sync(server.config.publish, "a", "2")
                await trio.to_thread.run_sync(server.naming.register, "orders", "10.0.0.1", 80)
                await until(services, lambda service: len(service.hosts) == 1)
                await eventually(lambda: _is(dropped.count > 0))
                with trio.move_on_after(0.1):
                    pytest.fail(f"the change arrived: {await changes.__anext__()}")
            await trio.to_thread.run_sync(partial(server.advance, seconds=30))
            await until(changes, lambda config: config is not None and config.content == "2")

    with_client(server, work)


async def _is(value: bool) -> bool:
    return value


def test_push_without_acknowledgement_is_sent_again(server: Server, connection: GrpcConnection) -> None:
    connection.call("SubscribeServiceRequest", phrases.subscribe("orders"))
    connection.wait_push("NotifySubscriberRequest")  # every subscription is followed by one push
    connection.call("HealthCheckRequest", {})  # the server has read the acknowledgement, too
    fault = server.faults.drop_acknowledgements(name="orders", times=1)
    server.naming.register("orders", "10.0.0.1", 80)
    for _ in range(2):
        pushed = connection.wait_push("NotifySubscriberRequest")
        assert phrases.ports(pushed.body["serviceInfo"]["hosts"]) == [80]
        connection.call("HealthCheckRequest", {})  # the server has read the acknowledgement, too
        server.advance(seconds=PUSH_ACK_TIMEOUT_SECONDS + PUSH_RETRY_SECONDS)
    assert fault.count == 1
    connection.call("HealthCheckRequest", {})
    assert connection.pushes == [], "the second one was acknowledged"


async def test_delayed_push_needs_no_other_event(mock_clock: trio.testing.MockClock) -> None:
    """Pushes are events of the core, so the timer that sends them must also handle events."""
    mock_clock.rate = 1
    traffic = Traffic()
    async with (
        run_node(Settings(port=None, data=None), runtime=Runtime(traffic=traffic)) as node,
        trio.open_nursery() as nursery,
    ):
        ours, theirs = trio.testing.memory_stream_pair()
        nursery.start_soon(partial(node.serve_stream, theirs, grpc=True))
        client = GrpcEngine("node")
        client.send(client.open_stream() or 0, "ConnectionSetupRequest", {}, b"{}")
        client.call("SubscribeServiceRequest", {}, json.dumps(phrases.subscribe("orders")).encode())
        await ours.send_all(client.take_output())
        await trio.to_thread.run_sync(traffic.wait_for, "naming.subscribe")
        mock_clock.rate = 0
        pushes = traffic.faults.drop_pushes()
        for number in (1, 2):
            await node.naming.register("orders", "10.0.0.1", number)
            await trio.testing.wait_all_tasks_blocked()
        assert pushes.count == 1
        mock_clock.jump(0.2)
        await trio.testing.wait_all_tasks_blocked()
        assert pushes.count == 2
        nursery.cancel_scope.cancel()
        mock_clock.rate = 1


# --- the whole server


@pytest.mark.thorough
def test_expired_tokens_require_a_new_login() -> None:
    with testing.server(auth=True, password="secret") as server:

        def log_in() -> dict[str, str]:
            form = {"username": "nacos", "password": "secret"}
            return {"accessToken": ask(server, "POST", f"{V3}/auth/user/login", form).json["accessToken"]}

        def read(token: dict[str, str]) -> int:
            return ask(server, "GET", phrases.V1_LIST, {"serviceName": "orders"} | token).status

        async def work(client: Client) -> None:
            await client.config.publish("a", "1")
            token = await trio.to_thread.run_sync(log_in)
            assert await trio.to_thread.run_sync(read, token) == 200
            await trio.sleep(CLIENT_TOKEN_FRESH_SECONDS + 0.1)
            fault = await trio.to_thread.run_sync(server.faults.expire_tokens)
            assert fault.count == 1
            assert await trio.to_thread.run_sync(read, token) == 403
            assert await trio.to_thread.run_sync(read, await trio.to_thread.run_sync(log_in)) == 200
            assert await client.config.get("a") is not None, "the client logs in again"

        with_client(server, work, username="nacos", password="secret")


class PausedStorage(MemoryStorage):
    """Storage whose log is durable only while `runs` is set."""

    def __init__(self) -> None:
        super().__init__()
        self.runs = trio.Event()
        self.runs.set()

    def open_log(self) -> tuple[_core.Log, LogSync]:
        log, self._sync = super().open_log()
        return log, self

    async def wait(self) -> None:
        await self._sync.wait()
        await self.runs.wait()

    async def continue_later(self) -> None:
        await trio.testing.wait_all_tasks_blocked()
        self.runs.set()


async def test_request_waits_until_tokens_have_expired() -> None:
    """In the event loop of the node, ``expire_tokens`` returns before the log has the new key."""
    storage = PausedStorage()
    traffic = Traffic()
    settings = Settings(port=None, data=None, auth=True, admin_password="secret")
    runtime = Runtime(traffic=traffic, storage=storage)
    async with run_node(settings, runtime=runtime) as node, trio.open_nursery() as nursery:
        ours, theirs = trio.testing.memory_stream_pair()
        nursery.start_soon(node.serve_stream, theirs)

        async def ask(request: str) -> bytes:
            await ours.send_all(f"{request} HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n".encode())
            return bytes(await ours.receive_some())

        answer = await ask(f"POST {V3}/auth/user/login?username=nacos&password=secret")
        token = json.loads(answer.partition(b"\r\n\r\n")[2])["accessToken"]
        read = f"GET {phrases.V1_LIST}?serviceName=orders&accessToken={token}"
        assert (await ask(read)).startswith(b"HTTP/1.1 200")
        storage.runs = trio.Event()
        traffic.faults.expire_tokens()
        nursery.start_soon(storage.continue_later)
        assert (await ask(read)).startswith(b"HTTP/1.1 403")
        nursery.cancel_scope.cancel()


def test_tokens_cannot_expire_without_authentication(server: Server) -> None:
    with pytest.raises(ValueError, match="start it with auth=True"):
        server.faults.expire_tokens()
    with pytest.raises(RuntimeError, match=r"pass it as Runtime\(traffic=...\)"):
        Traffic().faults.expire_tokens()


def test_server_without_leader_refuses_only_writes(server: Server) -> None:
    server.config.publish("a", "1")
    with server.faults.no_leader() as fault:
        answer = ask(server, "POST", f"{V3}/admin/cs/config", NEW_CONFIG)
        assert (answer.status, answer.json["code"]) == (503, 30000)
        assert ask(server, "GET", phrases.V3_CONFIG, NEW_CONFIG | {"linearizable": "true"}).status == 503

        async def work(client: Client) -> None:
            with pytest.raises(ServerRefused, match="no leader accepts writes"):
                await client.config.publish("a", "2")
            assert await client.config.get("a") is not None
            await client.naming.register("orders", "10.0.0.1", 80)
            assert len((await client.naming.list("orders")).hosts) == 1

        with_client(server, work)
        assert fault.count == 3
        server.config.publish("a", "3")
    assert ask(server, "POST", f"{V3}/admin/cs/config", NEW_CONFIG).status == 200
