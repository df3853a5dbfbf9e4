"""A cluster of three processes shares the health checks, and all nodes show the same results."""

import http.server
import json
import re
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import nacos_core
from support import stopped
from support.cluster_process import ClusterProcess
from support.commands import Commands
from support.node_process import COMMAND, NodeProcess, StartNode
from support.offline.sitecustomize import NETWORKS
from support.own_network import own_network
from support.patience import PATIENCE_S
from support.tools import need
from support.wire.client import GrpcConnection, call_http

INSTANCE = "/nacos/v1/ns/instance"
ADMIN = "/nacos/v3/admin"
LOOPBACK = ("--health-check-networks", "127.0.0.0/8")

pytestmark = pytest.mark.process


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[ClusterProcess]:
    with ClusterProcess(tmp_path, *LOOPBACK) as cluster:
        cluster.start()
        consistency = f"{ADMIN}/core/distro/consistency"
        until(lambda: all(len(get(node, consistency)["responsible"]) == 3 for node in cluster.nodes))
        yield cluster


def until(condition: Callable[[], bool], within_s: float = PATIENCE_S) -> None:
    ends_at = time.monotonic() + within_s
    while not condition():
        assert time.monotonic() < ends_at, "the condition was not met in time"
        time.sleep(0.05)


def get(node: NodeProcess, path: str, **fields: Any) -> Any:
    return call_http(node.port, "GET", path, fields).json["data"]


def register(node: NodeProcess, port: int, ip: str = "127.0.0.1", name: str = "checked") -> None:
    form = {"serviceName": name, "ip": ip, "port": port, "ephemeral": "false"}
    assert call_http(node.port, "POST", INSTANCE, form=form).text == "ok"


def health(node: NodeProcess, name: str = "checked") -> dict[int, bool]:
    """Return the health from the admin API, because the protection threshold can change it in lists for clients."""
    hosts = get(node, f"{ADMIN}/ns/instance/list", serviceName=name)
    return {host["port"]: host["healthy"] for host in hosts}


def checked_counts(nodes: list[NodeProcess]) -> list[int]:
    texts = [call_http(node.port, "GET", "/nacos/actuator/prometheus").text for node in nodes]
    return [int(count) for text in texts for count in re.findall(r"^nacos_core_health_checked (\d+)$", text, re.M)]


@pytest.mark.thorough
def test_each_instance_is_checked_by_one_node(cluster: ClusterProcess) -> None:
    listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(9)]
    ports = [listener.getsockname()[1] for listener in listeners]
    for port in ports:
        register(cluster.nodes[0], port)
    until(lambda: sum(checked_counts(cluster.nodes)) == 9)
    listeners[0].close()
    expected = {port: port != ports[0] for port in ports}
    until(lambda: all(health(node) == expected for node in cluster.nodes), PATIENCE_S)
    counts = checked_counts(cluster.nodes)
    assert sum(counts) == 9
    assert max(counts) < 9
    cluster.nodes[1].kill()
    others = [cluster.nodes[0], cluster.nodes[2]]
    until(lambda: sum(checked_counts(others)) == 9, PATIENCE_S)
    listeners[1].close()
    expected[ports[1]] = False
    until(lambda: all(health(node) == expected for node in others), PATIENCE_S)
    for listener in listeners:
        listener.close()


class StatusHandler(http.server.BaseHTTPRequestHandler):
    """Returns the status that the test has set on the server."""

    def do_GET(self) -> None:
        self.send_response(self.server.status)  # type: ignore[attr-defined]
        self.end_headers()

    def log_message(self, *_arguments: object) -> None:
        """Suppress the request log."""


@pytest.mark.thorough
def test_http_check_follows_the_response_status(start_node: StartNode) -> None:
    node = start_node(*LOOPBACK)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), StatusHandler) as server:
        server.status = 200  # type: ignore[attr-defined]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        port = server.server_address[1]
        register(node, port)
        checker = json.dumps({"type": "HTTP", "path": "/ping", "headers": "X-One:1"})
        cluster = {"clusterName": "DEFAULT", "checkPort": "80", "useInstancePort4Check": "true"}
        form = {"serviceName": "checked", **cluster, "healthChecker": checker}
        assert call_http(node.port, "PUT", f"{ADMIN}/ns/cluster", form).json["code"] == 0
        pace = json.dumps({"max": 300, "min": 100, "factor": 0.0})
        form = {"entry": "httpHealthParams", "value": pace}
        assert call_http(node.port, "PUT", f"{ADMIN}/ns/ops/switches", form=form).json["code"] == 0
        server.status = 500  # type: ignore[attr-defined]
        until(lambda: health(node) == {port: False}, PATIENCE_S)
        server.status = 200  # type: ignore[attr-defined]
        until(lambda: health(node) == {port: True}, PATIENCE_S)
        server.shutdown()


@pytest.mark.thorough
def test_node_on_loopback_checks_loopback_and_names_the_rest(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path)
    node.has_default_checks = True
    with node, socket.create_server(("127.0.0.1", 0)) as listener, socket.socket() as dead:
        dead.bind(("127.0.0.1", 0))
        ports = {each.getsockname()[1]: each is listener for each in (listener, dead)}
        register(node, 80, "10.0.0.7", "far")
        for port in ports:
            register(node, port)
        until(lambda: health(node) == ports)
        commands = Commands(f"http://{node.address}")
        status = commands.run("status")
        assert status.code == 1
        assert re.search(r"far +public +10.0.0.7:80 +a node on loopback checks only loopback addresses", status.out)
        assert ["unchecked" in commands.ok("naming", "list", name) for name in ("far", "checked")] == [True, False]


@pytest.mark.external
@pytest.mark.thorough
def test_node_on_a_network_checks_only_private_addresses(tmp_path: Path) -> None:
    need("ip")
    with own_network():
        for words in ("link set lo up", "address add 10.99.0.1/24 dev lo"):
            subprocess.run(["ip", *words.split()], check=True)
        options = "--host", "0.0.0.0", "--insecure"
        node = NodeProcess(tmp_path, *options, environment={NETWORKS: "10.99.0.0/24"}, command=COMMAND)
        node.has_default_checks = True
        with node, socket.create_server(("127.0.0.1", 0)) as local, socket.create_server(("10.99.0.1", 0)) as private:
            others = ("127.0.0.1", "::ffff:127.0.0.1", "localhost")
            for ip in others:
                register(node, local.getsockname()[1], ip, "local")
            ports = {private.getsockname()[1]: True, 1: False}
            for port in ports:
                register(node, port, "10.99.0.1")
            until(lambda: health(node) == ports)
            private.settimeout(PATIENCE_S)
            for _ in range(4):  # by then, the first checks of all instances are due
                with private.accept()[0] as checked:
                    assert checked.recv(1) == b""
            local.setblocking(False)
            with pytest.raises(BlockingIOError):
                local.accept()
            assert {each["ip"] for each in get(node, f"{ADMIN}/ns/unchecked")["instances"]} == set(others)


def test_unchecked_instances_are_named_only_to_their_readers() -> None:
    with stopped.server(auth=True, health_checks=True) as server:
        admin = server.client()
        admin.naming.register("db", "10.0.0.7", 80, ephemeral=False)
        admin.users.create("ann", "password of ann")
        with nacos_core.connect(server.address, username="ann", password="password of ann") as ann:
            assert [len(each.naming.unchecked("db").instances) for each in (admin, ann)] == [1, 0]


def test_fixed_address_of_an_mcp_server_is_named_until_it_has_a_check() -> None:
    specification = {"name": "weather", "protocol": "mcp-sse", "versionDetail": {"version": "1.0.0"}}
    endpoint = {"type": "DIRECT", "data": {"address": "127.0.0.1", "port": "1"}}
    form = {"serverSpecification": json.dumps(specification), "endpointSpecification": json.dumps(endpoint)}
    cluster = {"serviceName": "weather::1.0.0", "groupName": "mcp-endpoints", "clusterName": "DEFAULT", "checkPort": 1}
    with stopped.server() as server:
        client, port = server.client(), int(server.address.rpartition(":")[2])
        assert call_http(port, "POST", f"{ADMIN}/ai/mcp", form=form).status == 200
        overview = client.cluster.overview()
        assert ([each.service for each in overview.unchecked_endpoints], overview.is_well) == (["weather::1.0.0"], True)
        check = cluster | {"useInstancePort4Check": "true", "healthChecker": '{"type":"TCP"}'}
        assert call_http(port, "PUT", f"{ADMIN}/ns/cluster", form=check).status == 200
        assert client.cluster.overview().unchecked_endpoints == []


def test_servers_for_tests_check_only_if_asked() -> None:
    for is_asked in (False, True):
        with stopped.server(health_checks=is_asked) as server, socket.socket() as dead:
            dead.bind(("127.0.0.1", 0))
            register(server, dead.getsockname()[1])
            for _ in range(10):
                server.advance(seconds=2)
            until(lambda server=server, is_asked=is_asked: list(health(server).values()) == [not is_asked])


def test_all_nodes_show_the_clients_of_the_cluster(cluster: ClusterProcess) -> None:
    key = {"serviceName": "watched", "groupName": "DEFAULT_GROUP"}
    config = {"dataId": "watched", "group": "DEFAULT_GROUP", "tenant": "", "md5": "x"}
    connections = [GrpcConnection(node.grpc_port) for node in cluster.nodes]
    for number, connection in enumerate(connections):
        connection.set_up(version=f"client-{number}")
        connection.call("SubscribeServiceRequest", {"namespace": "public", **key, "subscribe": True, "clusters": ""})
        connection.call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": [config]})
    for number, node in enumerate(cluster.nodes):
        shown = get(node, f"{ADMIN}/ns/service/subscribers", **key)["pageItems"]
        assert {each["agent"] for each in shown} == {"client-0", "client-1", "client-2"}
        alone = get(node, f"{ADMIN}/ns/service/subscribers", aggregation="false", **key)["pageItems"]
        assert {each["agent"] for each in alone} == {f"client-{number}"}
        listening = {"dataId": "watched", "groupName": "DEFAULT_GROUP"}
        assert get(node, f"{ADMIN}/cs/config/listener", **listening)["listenersStatus"] == {"127.0.0.1": "x"}
        console = "/nacos/v3/console/cs/config/delivery"
        assert [each["md5"] for each in get(node, console, **listening)["clients"]] == ["x"] * 3
        assert [each["clientCount"] for each in get(node, f"{console}/list")["items"]] == [3]
    connections[0].close()
    connections[1].close()
    listening = {"ip": "127.0.0.1"}
    for node in cluster.nodes[:2]:
        until(lambda node=node: len(get(node, f"{ADMIN}/ns/service/subscribers", **key)["pageItems"]) == 1)  # type: ignore[misc]
        held = get(node, f"{ADMIN}/cs/listener", **listening)["listenersStatus"]
        assert held == {"watched+DEFAULT_GROUP+public": "x"}, "the remaining client is connected to the third node"
        assert get(node, f"{ADMIN}/cs/listener", aggregation="false", **listening)["listenersStatus"] == {}
    connections[2].close()


@pytest.mark.thorough
def test_client_details_are_available_from_every_node(cluster: ClusterProcess) -> None:
    """Behind a load balancer, an operator does not know which node a client is connected to."""
    key = {"serviceName": "known", "groupName": "DEFAULT_GROUP"}
    publishers = f"{ADMIN}/ns/client/service/publisher/list"
    instance = {"ip": "10.0.0.1", "port": 80}
    with GrpcConnection(cluster.nodes[0].grpc_port) as connection, GrpcConnection(cluster.nodes[1].grpc_port) as other:
        client_id, other_id = connection.set_up(version="client-0"), other.set_up()
        for each in (connection, other):
            each.call("InstanceRequest", {**key, "type": "registerInstance", "instance": instance})
        connection.call("SubscribeServiceRequest", {**key, "subscribe": True})
        for node in cluster.nodes:
            until(lambda node=node: len(get(node, publishers, **key)) == 2)  # type: ignore[misc]
            assert {each["clientId"] for each in get(node, publishers, **key)} == {client_id, other_id}
            assert {client_id, other_id} <= set(get(node, f"{ADMIN}/ns/client/list"))
            assert get(node, f"{ADMIN}/ns/client", clientId=client_id)["version"] == "client-0"
            for kind, about in (("publish", "publisherInfo"), ("subscribe", "subscriberInfo")):
                (service,) = get(node, f"{ADMIN}/ns/client/{kind}/list", clientId=client_id)
                assert (service["serviceName"], service[about]["clientId"]) == ("known", client_id)
            assert call_http(node.port, "GET", f"{ADMIN}/ns/client", {"clientId": "nobody"}).status == 404


@pytest.mark.thorough
def test_switch_applies_to_all_nodes(cluster: ClusterProcess) -> None:
    path = f"{ADMIN}/ns/ops/switches"
    form = {"entry": "healthCheckTimes", "value": "7"}
    assert call_http(cluster.nodes[0].port, "PUT", path, form=form).json["code"] == 0
    until(lambda: all(get(node, path)["checkTimes"] == 7 for node in cluster.nodes))
    assert get(cluster.nodes[0], f"{ADMIN}/core/state")["startup_mode"] == "cluster"
