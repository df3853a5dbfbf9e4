"""A drain takes one registration offline, and succeeds only when all subscribers have acknowledged that."""

import http.client
import json
import select
import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

DRAIN = "/nacos/v3/admin/ns/instance/drain"
CLIENT_DRAIN = "/nacos/v3/client/ns/instance/drain"
ADDRESS = {"serviceName": "orders", "ip": "10.3.0.1", "port": 80}
STEP_S = 0.25


class Site:
    """A node with its clients. Only the test moves the time."""

    def __init__(self, node: NodeThread, stack: ExitStack) -> None:
        self.node, self._stack = node, stack
        self.clients: list[GrpcConnection] = []
        self.elapsed_s = 0.0

    def connect(self, application: str = "shop", **setup: Any) -> GrpcConnection:
        client = self._stack.enter_context(GrpcConnection(self.node.grpc_port))
        client.set_up(labels={"AppName": application}, **setup)
        self.clients.append(client)
        return client

    def register(self, port: int = 80, **changes: Any) -> GrpcConnection:
        client = self.connect("orders")
        client.call("InstanceRequest", phrases.register("orders", port, **changes))
        return client

    def subscribe(self, application: str = "shop", clusters: str = "", *, acknowledges: bool = True) -> GrpcConnection:
        client = self.connect(application)
        client.acknowledges = acknowledges
        client.call("SubscribeServiceRequest", phrases.subscribe("orders", clusters))
        return client

    def disconnect(self, client: GrpcConnection) -> None:
        self.clients.remove(client)
        client.close()

    def pass_time(self, seconds: float) -> None:
        for _ in range(round(seconds / STEP_S)):
            for client in self.clients * 2:  # the second response follows the acknowledgements
                client.call("HealthCheckRequest", {})
            self.node.advance(seconds=STEP_S)
            self.elapsed_s += STEP_S

    def start(self, method: str = "POST", path: str = DRAIN, **fields: Any) -> http.client.HTTPConnection:
        request = self._stack.enter_context(
            closing(http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=PATIENCE_S))
        )
        request.request(method, f"{path}?{urlencode(ADDRESS | {'timeoutSeconds': 5} | fields)}")
        call_http(self.node.port, "GET", "/nacos/v3/admin/core/state/liveness")  # the node has read the request
        return request

    def finish(self, request: http.client.HTTPConnection) -> HttpAnswer:
        while not is_answered(request):
            self.pass_time(STEP_S)
        response = request.getresponse()
        return HttpAnswer(response.status, {}, response.read())

    def send(self, method: str = "POST", path: str = DRAIN, status: int = 200, **fields: Any) -> Any:
        answer = self.finish(self.start(method, path, **fields))
        assert answer.status == status, answer.text
        return answer.json["data"] if answer.text.startswith("{") and status != 403 else answer.text

    def listed(self) -> list[int]:
        return phrases.ports(call_http(self.node.port, "GET", phrases.V1_LIST, ADDRESS).json["hosts"])


def is_answered(request: http.client.HTTPConnection) -> bool:
    return bool(select.select([request.sock], [], [], 0)[0])


def waiting(report: Any) -> list[tuple[str, str]]:
    return [(each["appName"], each["state"]) for each in report["waiting"]]


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with NodeThread(tmp_path, merges_changes=True) as node, ExitStack() as stack:
        yield Site(node, stack)
    assert "Traceback" not in node.errors


def test_drain_succeeds_after_all_acknowledgements(site: Site) -> None:
    site.register(), site.register(81)
    subscribers = [site.subscribe(), site.subscribe()]
    for _ in ("first", "repeated"):
        report = site.send()
        assert (report["acknowledgedCount"], report["problems"], report["warnings"]) == (2, [], [])
        assert [phrases.ports(each.pushes[-1].body["serviceInfo"]["hosts"]) for each in subscribers] == [[81], [81]]
    shown = site.send("GET", "/nacos/v3/admin/ns/instance")
    assert (shown["enabled"], shown["metadata"]) == (False, {"preserved.drained": "true"})


def test_silent_subscriber_is_named_unless_its_filter_excludes_the_instance(site: Site) -> None:
    site.register(clusterName="a")
    site.subscribe()
    site.subscribe("silent", "a,b", acknowledges=False)
    site.subscribe("elsewhere", "b", acknowledges=False)
    report = site.send(status=409)
    assert (report["acknowledgedCount"], waiting(report), site.listed()) == (1, [("silent", "connected")], [])


def test_spring_subscriber_is_named_by_its_service(site: Site) -> None:
    site.register(), site.register(81)
    with GrpcConnection(site.node.grpc_port) as spring:
        spring.set_up(version="Nacos-Java-Client:v3.1.0")
        spring.acknowledges = False
        spring.call("InstanceRequest", phrases.register("gateway", 90))
        spring.call("SubscribeServiceRequest", phrases.subscribe("orders"))
        report = site.send(status=409, timeoutSeconds=1, cacheSeconds=0)
        assert [each["service"][2] for each in report["waiting"]] == ["gateway"]


def test_drain_waits_for_the_cache_of_spring_if_java_subscribes(site: Site) -> None:
    site.register(), site.register(81), site.subscribe()
    site.send()
    assert site.elapsed_s < 5
    spring = site.connect(version="Nacos-Java-Client:v3.1.0")
    spring.call("SubscribeServiceRequest", phrases.subscribe("orders"))
    site.send(cacheSeconds=0)
    assert site.elapsed_s < 10
    site.elapsed_s = 0
    assert (site.send()["warnings"], 35 < site.elapsed_s < 40) == ([], True)


def test_acknowledgement_of_an_older_list_does_not_count(site: Site) -> None:
    site.register()
    slow = site.subscribe(acknowledges=False)
    site.pass_time(1)
    request = site.start()
    site.pass_time(1)
    (old,) = slow.pushes
    assert phrases.ports(old.body["serviceInfo"]["hosts"]) == [80]
    slow.send("NotifySubscriberResponse", {"resultCode": 200, "errorCode": 0, "requestId": old.body["requestId"]})
    assert waiting(site.finish(request).json["data"]) == [("shop", "connected")]


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("then", "status"), [("stays away", 409), ("returns", 200), ("unsubscribes", 200)])
def test_subscriber_that_leaves_during_a_drain(site: Site, then: str, status: int) -> None:
    site.register()
    leaving = site.subscribe(acknowledges=False)
    request = site.start()
    site.pass_time(1)
    if then == "unsubscribes":
        leaving.call("SubscribeServiceRequest", phrases.subscribe("orders", subscribe=False))
    else:
        site.disconnect(leaving)
        site.subscribe("shop" if then == "returns" else "another")
    answer = site.finish(request)
    assert (answer.status, waiting(answer.json["data"])) == (status, [("shop", "disconnected")] * (status == 409))


def test_drain_fails_while_pushes_are_off(site: Site) -> None:
    site.register(), site.subscribe()
    site.send("PUT", "/nacos/v3/admin/ns/ops/switches", entry="pushEnabled", value="false")
    assert "pushEnabled is off" in site.send(status=409)["detail"]


def test_drain_warns_of_empty_and_protected_lists(site: Site) -> None:
    site.register(), site.subscribe()
    (warning,) = site.send()["warnings"]
    assert "push-empty protection" in warning
    site.register(81, healthy=False)
    site.send("PUT", "/nacos/v3/admin/ns/service", protectThreshold=0.5, ephemeral="true")
    (warning,) = site.send()["warnings"]
    assert ("protection threshold" in warning, site.listed()) == (True, [81])


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("then", "status"), [("ignores", 409), ("acknowledges", 200), ("polls", 200), ("has ended", 200)]
)
def test_udp_subscriber_is_awaited(site: Site, then: str, status: int) -> None:
    site.register()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))
        listener.setblocking(False)
        query = {"serviceName": "orders", "udpPort": listener.getsockname()[1]}
        headers = {"User-Agent": "Nacos-Java-Client:v1.4.3"}
        call_http(site.node.port, "GET", phrases.V1_LIST, query, headers=headers)
        site.pass_time(31 * (then == "has ended"))
        request = site.start(cacheSeconds=0)  # a silent subscriber would expire during the wait for its cache
        while not is_answered(request):
            site.pass_time(STEP_S)
            if then == "polls":
                call_http(site.node.port, "GET", phrases.V1_LIST, query, headers=headers)
            elif then == "acknowledges" and select.select([listener], [], [], 0)[0]:
                datagram, sender = listener.recvfrom(65536)
                receipt = {"type": "push-ack", "lastRefTime": json.loads(datagram)["lastRefTime"]}
                listener.sendto(json.dumps(receipt).encode(), sender)
        answer = site.finish(request)
    assert (answer.status, waiting(answer.json["data"])) == (status, [("unknown", "udp")] * (status == 409))


def test_drain_covers_only_this_registration(site: Site) -> None:
    old = site.register()
    site.send("PUT", "/nacos/v3/admin/ns/instance", enabled="true", weight=2)
    site.send()
    old.call("BatchInstanceRequest", phrases.batch("orders", [phrases.instance(80), phrases.instance(81)]))
    assert site.listed() == [81]
    site.register()
    assert sorted(site.listed()) == [80, 81]


def test_drain_wins_over_an_operator_who_enabled_the_instance(site: Site) -> None:
    site.register(enabled=False)
    site.send("PUT", "/nacos/v3/admin/ns/instance", enabled="true")
    site.send()
    assert site.listed() == []
    assert (site.send("DELETE"), site.listed()) == ("10.3.0.1:80 is online", [80])


@pytest.mark.parametrize("ephemeral", ["true", "false"])
def test_instance_of_an_address_is_drained_until_it_registers(site: Site, ephemeral: str) -> None:
    site.send(path=phrases.V1_INSTANCE, ephemeral=ephemeral, weight=3, metadata="zone=a")
    before = site.send("GET", "/nacos/v3/admin/ns/instance")
    site.subscribe()
    site.send()
    call_http(site.node.port, "PUT", phrases.V1_BEAT, ADDRESS)
    assert site.listed() == []
    site.send("DELETE")
    assert site.send("GET", "/nacos/v3/admin/ns/instance") == before
    site.send()
    site.send(path=phrases.V1_INSTANCE, ephemeral=ephemeral)
    assert site.listed() == [80]


@pytest.mark.parametrize(
    ("method", "path", "fields"),
    [
        ("DELETE", DRAIN, {}),
        ("PUT", "/nacos/v3/console/ns/instance", {"enabled": "true"}),
        ("POST", "/nacos/v3/console/ns/instance/batch", {"operation": "enable", "instances": json.dumps([ADDRESS])}),
    ],
)
def test_way_back_ends_a_running_drain(site: Site, method: str, path: str, fields: dict[str, Any]) -> None:
    provider = site.register()
    running = site.start(cacheSeconds=60)
    site.pass_time(1)
    site.send(method, path, **fields)
    assert (site.finish(running).json["data"]["problems"], site.listed()) == (["the drain was undone"], [80])
    provider.call("InstanceRequest", phrases.register("orders", enabled=False))
    assert site.listed() == [], "no override is left behind"


@pytest.mark.parametrize("ephemeral", ["true", "false"])
def test_history_names_the_user_of_a_drain(site: Site, ephemeral: str) -> None:
    site.send(path=phrases.V1_INSTANCE, ephemeral=ephemeral)
    site.send(srcUser="ann")
    newest, _ = call_http(site.node.port, "GET", "/nacos/v3/admin/ns/history", ADDRESS).json["data"]["events"]
    assert (newest["kind"], newest["reason"], newest["detail"]) == ("disabled", "drained", "ann")


def test_wait_for_caches_follows_the_acknowledgements(site: Site) -> None:
    site.register(), site.subscribe()
    site.send(cacheSeconds=8)
    assert 8 < site.elapsed_s < 13


def test_running_drain_follows_a_process_to_its_next_connection(site: Site) -> None:
    old = site.register()
    request = site.start(cacheSeconds=3)
    site.pass_time(2)
    site.register()
    site.disconnect(old)
    assert (site.finish(request).status, site.listed()) == (200, [])
    assert site.elapsed_s > 5, "the caches are awaited again"


@pytest.mark.parametrize("is_abandoned", [False, True])
def test_running_drain_spares_the_next_process(site: Site, is_abandoned: bool) -> None:
    old = site.register()
    request = site.start(cacheSeconds=60)
    site.pass_time(1)
    request.close() if is_abandoned else site.disconnect(old)
    site.pass_time(1)
    site.register()
    site.pass_time(1)
    assert site.listed() == [80]
    assert is_abandoned or "registered again" in site.finish(request).json["data"]["detail"]


def test_waiting_drains_leave_room_for_long_requests(site: Site) -> None:
    site.register()
    requests = [site.start(cacheSeconds=2) for _ in range(70)]
    site.send(path="/nacos/v3/console/ns/instance/batch", operation="remove", instances=json.dumps([ADDRESS]))
    assert {site.finish(each).status for each in requests} == {200}


def drain_address(site: Site, method: str = "POST", **fields: Any) -> HttpAnswer:
    request = http.client.HTTPConnection("127.0.0.1", site.node.port, timeout=PATIENCE_S)
    with closing(request):
        request.request(method, f"{DRAIN}?{urlencode({'ip': '10.3.0.1', 'port': 80} | fields)}")
        return site.finish(request)


def test_address_is_drained_in_all_its_services(site: Site) -> None:
    provider, names = site.register(), [f"providers:shop.Api{number}::" for number in range(40)]
    for name in names:
        provider.call("InstanceRequest", phrases.register(name, 80) | {"namespace": "prod"})
    (warning,) = site.send()["warnings"]
    assert all(name in warning for name in names)

    caller = site.connect()
    caller.acknowledges = False
    caller.call("SubscribeServiceRequest", phrases.subscribe(names[7]) | {"namespace": "prod"})
    report = drain_address(site, timeoutSeconds=1).json["data"]
    assert (len(report["services"]), waiting(report)) == (41, [("shop", "connected")])
    site.disconnect(caller)
    assert (drain_address(site).status, site.send()["warnings"]) == (200, [])
    assert (drain_address(site, "DELETE").json["data"], site.listed()) == ("10.3.0.1:80 is online", [80])
    assert [drain_address(site, **each).status for each in ({"port": 81}, {"serviceName": ""})] == [404, 400]


def test_service_that_the_user_may_not_write_prevents_a_success(tmp_path: Path) -> None:
    with NodeThread(tmp_path, "--auth", "console", admin_password=ADMINISTRATOR_PASSWORD) as node, ExitStack() as stack:
        site, token = Site(node, stack), Accounts(node.port).add("ann", public="rw")
        site.register().call("InstanceRequest", phrases.register("payroll", 80) | {"namespace": "prod"})
        answer = drain_address(site, accessToken=token)
        assert (answer.status, "payroll" in answer.text, site.listed()) == (409, False, [])


def test_drain_warns_of_a_client_that_polls(site: Site) -> None:
    site.register(), site.listed()
    assert ["without a subscription" in each for each in site.send()["warnings"]] == [True]


def test_bad_input_changes_nothing(site: Site) -> None:
    site.register()
    for method in ("POST", "DELETE"):
        assert "10.3.0.1:81 is not registered in service DEFAULT_GROUP@@orders" in site.send(
            method, status=404, port=81
        )
    for fields in ({"timeoutSeconds": -1}, {"cacheSeconds": 601}, {"cacheSeconds": "nan"}, {"port": ""}):
        site.send("POST", DRAIN, 400, **fields)
    assert site.listed() == [80]


def test_rights_and_audit_log(tmp_path: Path) -> None:
    with NodeThread(tmp_path, "--auth", "console", admin_password=ADMINISTRATOR_PASSWORD) as node, ExitStack() as stack:
        site, accounts = Site(node, stack), Accounts(node.port)
        tokens = {action: accounts.add(action, public=action) for action in ("r", "w", "rw")}
        site.register(), site.register(ip="127.0.0.1"), site.subscribe(acknowledges=False)
        site.send(status=403)
        site.send(status=403, accessToken=tokens["r"])
        assert "only its own address" in site.send(path=CLIENT_DRAIN, status=403)
        assert site.listed() == [80, 80]
        for named_count, path, fields in (
            (0, DRAIN, {"accessToken": tokens["w"]}),
            (1, DRAIN, {"accessToken": tokens["rw"]}),
            (0, CLIENT_DRAIN, {"ip": "127.0.0.1"}),
        ):
            report = site.send("POST", path, 409, timeoutSeconds=1, **fields)
            assert (report["waitingCount"], len(report["waiting"])) == (1, named_count)
        entries = accounts.do("GET", "audit/list", action="instance.drain")["entries"]
        assert [(each["user"], each["detail"]) for each in entries] == [
            ("", "127.0.0.1:80"),
            *((user, "10.3.0.1:80") for user in ("rw", "w")),
        ]
