"""Any member tells why instances have gone and who calls a service, as far as the user may read it."""

import json
import socket
import subprocess
import sys
from contextlib import ExitStack

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, wait_for_administrator
from support.cluster_process import ClusterProcess, wait_for_log, wait_ready
from support.commands import Commands
from support.discovery_clients import instance, listed
from support.node_process import NodeProcess
from support.patience import wait_until
from support.wire.client import GrpcConnection, call_http

pytestmark = pytest.mark.process

ADMIN = "/nacos/v3/admin/ns"
INSTANCE = "/nacos/v1/ns/instance"
LOGINS = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
QUICK_EXPIRY = json.dumps({"preserved.heart.beat.timeout": "6000", "preserved.ip.delete.timeout": "7000"})


class Application:
    """A gRPC client."""

    def __init__(self, node, name="", ip="", token=""):
        self.headers = {"accessToken": token} if token else {}
        self.connection = GrpcConnection(node.grpc_port)
        self.connection.set_up(labels={"AppName": name or "unknown"}, version="Test-Client:v1", client_ip=ip)

    def call(self, kind, **body):
        answer = self.connection.call(kind, {"namespace": "public", "groupName": "DEFAULT_GROUP"} | body, self.headers)
        assert answer.body["resultCode"] == 200, answer
        return self

    def register(self, service, ip, type="registerInstance"):
        return self.call("InstanceRequest", serviceName=service, type=type, instance=instance(ip))

    def subscribe(self, service, subscribe=True):
        return self.call("SubscribeServiceRequest", serviceName=service, subscribe=subscribe, clusters="")

    def listen(self, data_id):
        context = {"dataId": data_id, "group": "DEFAULT_GROUP", "tenant": "", "md5": ""}
        return self.call("ConfigBatchListenRequest", listen=True, configListenContexts=[context])


@pytest.fixture
def connect():
    with ExitStack() as stack:

        def connect(*arguments, **options):
            application = Application(*arguments, **options)
            stack.enter_context(application.connection)
            return application

        yield connect


def ask(node, path, token="", method="GET", **query):
    headers = {"accessToken": token} if token else {}
    answer = call_http(node.port, method, f"{ADMIN}/{path}", {"serviceName": "orders"} | query, headers=headers)
    assert answer.status == 200, answer
    return answer.json["data"]


def story(node, ip, token="", **query):
    events = ask(node, "history", token, ip=ip, **query)["events"]
    return [" ".join(filter(None, (each["kind"], each["reason"], each["detail"]))) for each in reversed(events)]


def neighbours(node, side, token="", **query):
    found = ask(node, "callers", token, **query)[side]
    return [(each["name"], each["kind"], each["subscribersCount"]) for each in found]


@pytest.mark.thorough
def test_another_member_tells_why_each_instance_has_gone(tmp_path, connect):
    options = ("--distro-connection-grace-ms", "1000", "--health-check-networks", "127.0.0.0/8")
    with ClusterProcess(tmp_path, *options) as cluster, socket.socket() as dead:
        cluster.start()
        dead.bind(("127.0.0.1", 0))
        reader, owner, lost = cluster.leader(), *cluster.followers()
        connect(lost).register("orders", "10.0.0.4")
        connect(owner).register("orders", "10.0.0.1").register("orders", "10.0.0.1", "deregisterInstance")
        connect(owner, ip="10.9.9.9").register("orders", "10.0.0.2").connection.close()
        form = {"serviceName": "orders", "ip": "10.0.0.3", "port": 80, "metadata": QUICK_EXPIRY}
        assert call_http(owner.port, "POST", INSTANCE, form=form).text == "ok"
        form = {"serviceName": "database", "ip": "127.0.0.1", "port": dead.getsockname()[1], "ephemeral": "false"}
        assert call_http(owner.port, "POST", INSTANCE, form=form).text == "ok"

        wait_until(lambda: "left heartbeats-missed" in story(reader, "10.0.0.3"))
        wait_until(lambda: len(story(reader, "127.0.0.1", serviceName="database")) > 1)
        assert story(reader, "127.0.0.1", serviceName="database") == [
            "arrived registered",
            "unhealthy check-failed refused",
        ]
        assert story(reader, "10.0.0.1") == ["arrived registered", "left deregistered"]
        assert story(reader, "10.0.0.2") == ["arrived registered", "left connection-closed"]
        closed = ask(reader, "history", ip="10.0.0.2", limit=1)
        assert (closed["totalCount"], closed["missingMembers"], closed["events"][0]["member"]) == (2, [], owner.address)
        assert closed["events"][0]["client"].startswith("10.9.9.9:")
        wait_for_log(owner, "left: connection closed: service=public/DEFAULT_GROUP/orders instance=10.0.0.2:80")

        assert listed(reader) == ["10.0.0.4"]
        lost.kill()
        wait_until(lambda: listed(reader) == listed(owner) == [])
        assert story(reader, "10.0.0.4") == [f"left member-lost {lost.address}"]
        printed = Commands(f"http://{reader.address}").run("naming", "history", "orders", "--since", "1h")
        assert printed.code == 4
        assert f"lacks the part of {lost.address}" in printed.err
        assert "10.0.0.4:80" in printed.out.splitlines()[-1]
        down = {each["serviceName"]: each["reason"] for each in ask(reader, "attention")["services"]}
        assert down == {"orders": "member-lost", "database": "check-failed"}

        lost.launch()
        wait_ready(lost)
        wait_until(lambda: not ask(lost, "history")["missingMembers"])
        assert story(lost, "10.0.0.4") == ["arrived registered", f"left member-lost {lost.address}"]
        assert story(lost, "127.0.0.1", serviceName="database").count("arrived registered") == 1


@pytest.mark.thorough
def test_operator_is_named_whichever_member_owns_the_address(tmp_path):
    with ClusterProcess(tmp_path, "--auth", "on") as cluster:
        for node in cluster.nodes:
            node.environment |= LOGINS
        cluster.start()
        wait_for_administrator(cluster.nodes)
        token = Accounts(cluster.nodes[0].port).add("ann", all="rw")
        for number, node in enumerate(cluster.nodes):
            address = {"ip": "10.0.0.1", "port": 80, "serviceName": f"s{number}"}
            assert call_http(node.port, "POST", INSTANCE, form=address | {"accessToken": token}).text == "ok"
            wait_until(lambda: ask(node, "instance/list", token, serviceName=f"s{number}"))  # noqa: B023 - called at once
            for enabled in ("false", "true"):
                ask(node, "instance", token, "PUT", enabled=enabled, **address)
            ask(node, "instance", token, "DELETE", forwardedUser="bob", **address)
            expected = ["arrived registered", "disabled operator ann", "enabled operator ann", "left operator ann"]
            assert sorted(story(node, "10.0.0.1", token, serviceName=f"s{number}")) == sorted(expected)


def test_callers_are_named_and_outlast_their_clients_and_a_restart(tmp_path, connect):
    with NodeProcess(tmp_path) as node:
        commands = Commands(f"http://{node.address}")
        connect(node).register("orders", "10.0.0.1").subscribe("orders").subscribe("stock")
        gateway = connect(node).subscribe("orders").register("gateway", "10.0.0.2")
        connect(node, name="report").subscribe("orders").subscribe("orders", subscribe=False)
        connect(node, ip="10.0.0.9").subscribe("orders")
        present = [("10.0.0.9", "address", 1), ("gateway", "service", 1)]
        assert neighbours(node, "callers") == [*present, ("report", "application", 0)]
        assert neighbours(node, "callees") == [("stock", "service", 1)]
        subscribers = ask(node, "service/subscribers", pageNo=1, pageSize=10)["pageItems"]
        assert sorted(each["appName"] for each in subscribers) == ["gateway", "orders", "unknown"]
        assert ask(node, "callers")["lastReadTime"] is None
        listed(node)
        assert "without a subscription" in commands.run("naming", "callers", "orders").err
        assert "no service DEFAULT_GROUP/order is known" in commands.refused("naming", "callers", "order")

        gateway.register("gateway", "10.0.0.2", "deregisterInstance")
        node.stop()
        node.start()
        past = [("10.0.0.9", "address", 0), ("gateway", "service", 0), ("report", "application", 0)]
        assert neighbours(node, "callers") == past
        assert neighbours(node, "callees", serviceName="gateway") == [("orders", "service", 0)]
        assert story(node, "10.0.0.1") == ["arrived registered"], "the stop of the node is no departure"


@pytest.mark.thorough
def test_configurations_of_a_service_are_known_after_its_instances_have_died(tmp_path, connect):
    with NodeProcess(tmp_path) as node:
        provider = connect(node, ip="10.1.0.1").register("orders", "10.0.0.1").listen("same-connection")
        listener = connect(node, ip="10.1.0.1").listen("other-connection")
        connect(node, ip="10.1.0.1").register("stock", "10.0.0.1").listen("other-service")
        connect(node, ip="10.1.0.2").listen("other-machine")
        expected = ["other-connection", "same-connection"]
        assert [each["dataId"] for each in ask(node, "service/configs")["configs"]] == expected
        listener.connection.close()
        provider.connection.close()
        wait_until(lambda: not listed(node))
        assert [each["dataId"] for each in ask(node, "service/configs")["configs"]] == expected


def test_instance_leaves_with_its_last_worker_and_shows_an_earlier_setting(tmp_path, connect):
    with NodeProcess(tmp_path) as node:
        workers = [connect(node).register("orders", "10.0.0.1") for _ in range(3)]
        ask(node, "instance", method="PUT", ip="10.0.0.1", port=instance("")["port"], enabled="false")
        for worker in reversed(workers):
            worker.register("orders", "10.0.0.1", "deregisterInstance")
        connect(node).register("orders", "10.0.0.1")
        assert story(node, "10.0.0.1")[1:] == [
            "disabled operator 127.0.0.1",
            "left deregistered",
            "arrived registered",
            "disabled operator (set earlier)",
        ]


def test_callers_of_an_interface_are_applications_but_not_its_provider(tmp_path, connect):
    def provide(application, *interfaces):
        client = connect(node)
        for name in (f"providers:{each}::" for each in interfaces):
            own = instance("10.0.0.1") | {"metadata": {"application": application}}
            client.call("InstanceRequest", serviceName=name, type="registerInstance", instance=own).subscribe(name)
        return client

    with NodeProcess(tmp_path) as node:
        stock = "providers:Stock::"
        provide("store", "Price", "Stock")
        for name in ("billing", "buyer"):
            provide(name, "Cart").subscribe(stock)
        Commands(f"http://{node.address}").ok("naming", "list", stock)
        found = ask(node, "callers", serviceName=stock)
        assert [each["name"] for each in found["callers"]] == ["billing", "buyer"]
        assert (found["callees"], found["lastReadTime"]) == ([], None)


@pytest.mark.thorough
def test_client_that_polls_all_members_is_one_caller(tmp_path):
    with ClusterProcess(tmp_path) as cluster, socket.socket(type=socket.SOCK_DGRAM) as receiver:
        cluster.start()
        receiver.bind(("127.0.0.1", 0))
        query = {"serviceName": "orders", "clientIP": "127.0.0.1", "udpPort": receiver.getsockname()[1]}
        for node in cluster.nodes:
            call_http(node.port, "GET", f"{INSTANCE}/list", query, headers={"User-Agent": "Nacos-Java-Client:v1.4.8"})
        assert neighbours(cluster.nodes[0], "callers") == [("127.0.0.1", "address", 1)]


def test_user_sees_only_what_it_may_read(tmp_path, connect):
    with NodeProcess(tmp_path, "--auth", "on", environment=LOGINS) as node:
        accounts = Accounts(node.port)
        token = accounts.add("ann")
        accounts.permit("ann", "public:*:naming/orders", "r")
        connect(node, token=accounts.token).register("orders", "10.0.0.1").subscribe("vault").listen("keys")
        connect(node, token=accounts.token).register("payroll", "10.0.0.2").subscribe("orders")
        connect(node, token=accounts.token).register("vault", "10.0.0.3").connection.close()
        wait_until(lambda: ask(node, "attention", accounts.token)["services"])
        found = ask(node, "callers", token)
        assert (found["callers"], found["callees"], found["hiddenCount"]) == ([], [], 1)
        nothing = {"services": [], "totalCount": 0, "missingMembers": [], "largeLists": [], "smallLosses": []}
        share = {"serviceName": "payroll", "percent": 10, "metadata": "version=2", "accessToken": accounts.token}
        assert call_http(node.port, "PUT", "/nacos/v3/admin/ns/shares", form=share).status == 200
        assert ask(node, "attention", token) == nothing | {"unmetShares": []}
        assert [len(ask(node, "shares", each)) for each in (accounts.token, token)] == [1, 0]
        assert ask(node, "service/configs", token) == {"configs": [], "totalCount": 0, "missingMembers": []}
        for user, names in ((accounts.token, ["vault"]), (token, [])):
            answer = call_http(node.port, "GET", "/nacos/v3/console/ns/departures", {"accessToken": user})
            assert [each["serviceName"] for each in answer.json["data"]["services"]] == names
        assert "payroll" not in str(ask(node, "service/subscribers", token, pageNo=1, pageSize=10))
        for path in ("history", "callers", "service/configs"):
            answer = call_http(node.port, "GET", f"{ADMIN}/{path}", {"serviceName": "vault", "accessToken": token})
            assert answer.status == 403


@pytest.mark.thorough
def test_log_has_a_limited_number_of_departures_and_a_damaged_history_says_so(tmp_path, connect):
    with NodeProcess(tmp_path) as node:
        batch = [instance(f"10.0.0.{number}") for number in range(200)]
        application = connect(node)
        application.call("BatchInstanceRequest", serviceName="orders", type="batchRegisterInstance", instances=batch)
        application.connection.close()
        wait_for_log(node, "an instance left")
        began_ms = ask(node, "history")["completeSince"]
        node.stop()
        assert node.errors.count("an instance left") == 60
        assert "see `naming history`: count=140" in node.errors
        node.start()
        found = ask(node, "history")
        assert (found["totalCount"], found["completeSince"]) == (400, began_ms)
        node.stop()
        file = node.data / "instance-history.log"
        file.write_bytes(file.read_bytes()[:-1])
        node.start()
        assert ask(node, "history")["completeSince"] > found["events"][0]["time"]


BLOCKING = "client = nacos_core.connect(sys.argv[1]); client.naming.register('orders', '10.0.0.1', 80); {}"
ASYNCHRONOUS = """
async def main():
    async with nacos_core.open_client(sys.argv[1]) as client:
        await client.naming.register('orders', '10.0.0.1', 80)
        threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()
        await anyio.sleep_forever()
signal.signal(signal.SIGINT, signal.default_int_handler)
anyio.run(main, backend={!r})
"""


@pytest.mark.thorough
def test_own_client_deregisters_unless_its_program_fails(tmp_path):
    programs = [BLOCKING.format("pass"), *map(ASYNCHRONOUS.format, ("asyncio", "trio")), BLOCKING.format("1 / 0")]
    with NodeProcess(tmp_path) as node:
        for each in programs:
            code = f"import anyio, nacos_core, os, signal, sys, threading\n{each}"
            subprocess.run([sys.executable, "-c", code, node.address], check=False)
            wait_until(lambda: not listed(node))
        assert story(node, "10.0.0.1")[1::2] == [*["left deregistered"] * 3, "left connection-closed"]
