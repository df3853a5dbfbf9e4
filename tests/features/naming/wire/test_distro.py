"""Discovery in a cluster of three nodes: all nodes list and push every registration, even after failures."""

from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import Any

import pytest
import trio

import nacos_core
from nacos_core.consensus.distro.timing import Timing
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire.client import GrpcConnection, HttpAnswer, call_http

CONSISTENCY = "/nacos/v3/admin/core/distro/consistency"
READINESS = "/nacos/v3/admin/core/state/readiness"


@pytest.fixture
async def cluster() -> AsyncIterator[nacos_core.EmbeddedCluster]:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            await until(lambda: all(len(responsible(node)) == 3 for node in cluster.nodes))
            yield cluster


async def until(condition: Callable[[], bool]) -> None:
    with trio.fail_after(PATIENCE_S):
        while not condition():  # noqa: ASYNC110
            await trio.sleep(0.005)


def responsible(node: nacos_core.Node) -> list[str]:
    assert node._distro is not None
    return node._distro.consistency().responsible


def is_linked(node: nacos_core.Node, to: nacos_core.Node) -> bool:
    assert node._distro is not None
    members = node._distro.consistency().members
    return any(member.is_linked for member in members if member.node_id == to.identity.node_id)


def listed(node: nacos_core.Node, service: str = "orders") -> list[str]:
    return sorted(f"{host.ip}:{host.port}" for host in node.naming.list(service).hosts)


async def call(node: nacos_core.Node, method: str, path: str, **form: Any) -> HttpAnswer:
    assert node.http_port is not None
    where = {"query": form} if method == "GET" else {"form": form}
    return await trio.to_thread.run_sync(partial(call_http, node.http_port, method, path, **where))


async def in_thread(work: Callable[[], Any]) -> Any:
    return await trio.to_thread.run_sync(work)


def instance(ip: str) -> dict[str, Any]:
    return {"ip": ip, "port": 80, "weight": 1.0, "healthy": True, "enabled": True, "ephemeral": True}


def registration(ip: str) -> dict[str, Any]:
    key = {"namespace": "public", "serviceName": "orders", "groupName": "DEFAULT_GROUP"}
    return {**key, "type": "registerInstance", "instance": instance(ip)}


@pytest.fixture
def _no_comparisons(monkeypatch: pytest.MonkeyPatch) -> None:
    """Postpone the periodic comparison of the nodes, which would repair a missing message."""
    monkeypatch.setattr("nacos_core.consensus.distro.driver.Timing", partial(Timing, verify_seconds=100 * PATIENCE_S))


@pytest.mark.usefixtures("_no_comparisons")
async def test_registration_is_pushed_by_another_node_at_once(cluster: nacos_core.EmbeddedCluster) -> None:
    here, there = cluster.nodes[0].grpc_port, cluster.nodes[1].grpc_port
    assert here is not None
    assert there is not None

    def run_clients() -> list[str]:
        with GrpcConnection(here) as provider, GrpcConnection(there) as consumer:
            provider.set_up()
            consumer.set_up()
            key = {"namespace": "public", "serviceName": "orders", "groupName": "DEFAULT_GROUP"}
            answer = consumer.call("SubscribeServiceRequest", {**key, "subscribe": True, "clusters": ""})
            assert answer.body["serviceInfo"]["hosts"] == []
            assert provider.call("InstanceRequest", registration("10.0.0.1")).body["resultCode"] == 200
            while True:
                push = consumer.wait_push("NotifySubscriberRequest")
                if push.body["serviceInfo"]["hosts"]:
                    return [host["ip"] for host in push.body["serviceInfo"]["hosts"]]

    assert await in_thread(run_clients) == ["10.0.0.1"]


@pytest.mark.thorough
async def test_fuzzy_watch_reports_services_of_other_nodes(cluster: nacos_core.EmbeddedCluster) -> None:
    here, there = (node.grpc_port or 0 for node in cluster.nodes[:2])
    key = "public@@DEFAULT_GROUP@@orders"

    def run_clients() -> list[tuple[str, str]]:
        with GrpcConnection(here) as watcher:
            watcher.set_up()
            pattern = {"groupKeyPattern": "public>>DEFAULT_GROUP>>ord*", "receivedGroupKeys": []}
            watcher.call("NamingFuzzyWatchRequest", {**pattern, "watchType": "WATCH", "initializing": True})
            with GrpcConnection(there) as provider:
                provider.set_up()
                provider.call("InstanceRequest", registration("10.0.0.1"))
                added = watcher.wait_push("NamingFuzzyWatchChangeNotifyRequest").body
            deleted = watcher.wait_push("NamingFuzzyWatchChangeNotifyRequest").body
            return [(notice["serviceKey"], notice["changedType"]) for notice in (added, deleted)]

    assert await in_thread(run_clients) == [(key, "ADD_SERVICE"), (key, "DELETE_SERVICE")]


@pytest.mark.thorough
async def test_registrations_of_all_apis_reach_and_leave_all_nodes(cluster: nacos_core.EmbeddedCluster) -> None:
    nodes = cluster.nodes
    await nodes[0].naming.register("orders", "10.0.0.1", 80)
    for number in range(6):
        ip = f"10.0.1.{number}"
        answer = await call(nodes[number % 3], "POST", "/nacos/v1/ns/instance", serviceName="orders", ip=ip, port=80)
        assert answer.text == "ok"
    wanted = ["10.0.0.1:80", *(f"10.0.1.{number}:80" for number in range(6))]
    await until(lambda: all(listed(node) == wanted for node in nodes))
    for number in range(6):
        ip = f"10.0.1.{number}"
        path = "/nacos/v1/ns/instance"
        answer = await call(nodes[(number + 1) % 3], "DELETE", path, serviceName="orders", ip=ip, port=80)
        assert answer.text == "ok"
    await until(lambda: all(listed(node) == ["10.0.0.1:80"] for node in nodes))
    await nodes[0].naming.deregister("orders", "10.0.0.1", 80)
    await until(lambda: all(listed(node) == [] for node in nodes))


@pytest.mark.thorough
async def test_metrics_count_the_clients_a_node_is_responsible_for(cluster: nacos_core.EmbeddedCluster) -> None:
    path, nodes = "/nacos/v1/ns/instance", cluster.nodes
    for number, node in enumerate(nodes):
        await node.naming.register("orders", f"10.0.0.{number}", 80)
    for port in range(12):
        assert (await call(nodes[0], "POST", path, serviceName="orders", ip="10.0.1.1", port=port)).text == "ok"
    persistent = {"serviceName": "kept", "ip": "10.0.1.2", "port": 80, "ephemeral": "false"}
    assert (await call(nodes[0], "POST", path, **persistent)).text == "ok"
    await until(lambda: all((len(listed(node)), len(listed(node, "kept"))) == (15, 1) for node in nodes))

    async def figures(node: nacos_core.Node) -> tuple[int, int, int]:
        shown = (await call(node, "GET", "/nacos/v1/ns/operator/metrics", onlyStatus="false")).json
        return shown["instanceCount"], shown["responsibleInstanceCount"], shown["responsibleClientCount"]

    metrics = [await figures(node) for node in nodes]
    assert [instances for instances, *_ in metrics] == [16, 16, 16]
    assert [sum(each[at] for each in metrics) for at in (1, 2)] == [16, 16]
    assert all(instances < 16 for _, instances, _ in metrics)


@pytest.mark.thorough
async def test_instance_overrides_reach_all_nodes_and_persist(
    cluster: nacos_core.EmbeddedCluster,
) -> None:
    path, nodes = "/nacos/v1/ns/instance", cluster.nodes
    form = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80}
    assert (await call(nodes[0], "POST", path, **form, weight=1, metadata="a=1,b=1")).text == "ok"
    await until(lambda: all(listed(node) for node in nodes))
    assert (await call(nodes[1], "PUT", path, **form, weight=5, metadata="b=2")).text == "ok"

    def shows(node: nacos_core.Node, a: str) -> bool:
        hosts = node.naming.list("orders").hosts
        return [(host.weight, host.metadata) for host in hosts] == [(5.0, {"a": a, "b": "2"})]

    await until(lambda: all(shows(node, "1") for node in nodes))
    assert (await call(nodes[2], "POST", path, **form, weight=7, metadata="a=3,b=3")).text == "ok"
    await until(lambda: all(shows(node, "3") for node in nodes))
    restarted = await cluster.restart(2)
    await until(lambda: shows(restarted, "3"))


@pytest.mark.thorough
async def test_restarted_node_is_complete_when_ready(cluster: nacos_core.EmbeddedCluster) -> None:
    for number in range(500):
        await cluster[number % 2].naming.register(f"service-{number % 50}", f"10.0.{number // 250}.{number % 250}", 80)
    await until(lambda: len(listed(cluster[2], "service-0")) == 10)
    await cluster.kill(2)
    node = await cluster.start(2)
    seen: list[int] = []

    async def watch() -> None:
        async with node.naming.subscribe("service-0") as states:
            async for state in states:
                if node.is_serving:
                    seen.append(len(state.hosts))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(watch)
        await until(lambda: node.is_serving)
        for service in range(50):
            assert len(listed(node, f"service-{service}")) == 10
        await node.naming.register("service-0", "10.9.9.9", 80)  # its push follows all others
        await until(lambda: 11 in seen)
        nursery.cancel_scope.cancel()
    assert set(seen) <= {10, 11}


@pytest.mark.thorough
async def test_loading_node_is_not_ready_and_does_not_push(
    cluster: nacos_core.EmbeddedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    from nacos_core.consensus.distro.messages import Load

    await cluster[0].naming.register("orders", "10.0.0.1", 80)
    asked, go_on = trio.Event(), trio.Event()
    for node in (cluster[0], cluster[1]):
        assert node.cluster is not None
        answer = node.cluster._peers.callbacks.requests[Load]

        async def wait(peer: Any, question: Any, answer: Any = answer) -> Any:
            asked.set()
            await go_on.wait()
            return answer(peer, question)

        node.cluster.answer(Load, wait)
    await cluster.kill(2)
    node = await cluster.start(2)
    states: list[int] = []

    async def watch() -> None:
        async with node.naming.subscribe("orders") as found:
            await anext(found)
            async for state in found:
                states.append(len(state.hosts))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(watch)
        await asked.wait()
        await until(lambda: is_linked(cluster[1], node))
        await cluster[1].naming.register("orders", "10.0.0.2", 80)
        await until(lambda: len(listed(node)) > 0 and not node.raft.catching_up_reason())
        assert not node.is_serving
        readiness = await call(node, "GET", READINESS)
        assert (readiness.status, "loading from another member" in readiness.text) == (500, True)
        assert (await call(node, "GET", "/nacos/v1/ns/instance/list", serviceName="orders")).status == 503

        def subscribe() -> int:
            assert node.grpc_port is not None
            with GrpcConnection(node.grpc_port) as consumer:
                return int(consumer.call("ServerCheckRequest", {}).body["resultCode"])

        assert await in_thread(subscribe) != 200
        assert states == [], "the list is incomplete until loading ends"
        go_on.set()
        await until(lambda: bool(states))
        assert states == [2]
        assert node.is_serving
        nursery.cancel_scope.cancel()


@pytest.mark.thorough
async def test_discovery_works_without_leader_and_majority(cluster: nacos_core.EmbeddedCluster) -> None:
    await cluster[0].naming.register("orders", "10.0.0.1", 80)
    left = cluster[2]
    await until(lambda: listed(left) == ["10.0.0.1:80"])
    await cluster.kill(0)
    await cluster.kill(1)
    await until(lambda: not left.raft.leader_id)
    path = "/nacos/v1/ns/instance"
    async with left.naming.subscribe("orders") as states:
        assert len((await anext(states)).hosts) == 1
        ports = range(1, 20)
        for port in ports:
            assert (await call(left, "POST", path, serviceName="orders", ip="10.0.1.1", port=port)).text == "ok"
        with trio.fail_after(PATIENCE_S):
            async for state in states:
                if len(state.hosts) == 1 + len(ports):
                    break
        for port in ports:
            beat = await call(left, "PUT", f"{path}/beat", serviceName="orders", ip="10.0.1.1", port=port)
            assert beat.json["code"] == 10200
    assert not left.raft.leader_id
    found = await call(left, "GET", f"{path}/list", serviceName="orders")
    assert len(found.json["hosts"]) == 1 + len(ports)
    assert left.is_serving


@pytest.mark.thorough
async def test_consistency_endpoint_shows_members_and_owners(cluster: nacos_core.EmbeddedCluster) -> None:
    await cluster[0].naming.register("orders", "10.0.0.1", 80)
    await until(lambda: listed(cluster[1]) == ["10.0.0.1:80"])
    own_id = cluster[0].identity.node_id
    here = (await call(cluster[1], "GET", CONSISTENCY)).json["data"]
    assert here["nodeId"] == cluster[1].identity.node_id
    assert (here["isServing"], here["seesMajority"]) == (True, True)
    assert [member["state"] for member in here["members"]] == ["UP", "UP"]
    there = (await call(cluster[0], "GET", CONSISTENCY)).json["data"]
    (held,) = [owner for owner in here["holders"] if owner["nodeId"] == own_id]
    (own,) = [owner for owner in there["holders"] if owner["isOwn"]]
    assert held["digest"] == own["digest"] != "0" * 32
    assert (held["records"], held["instances"], held["repairs"], held["isStale"]) == (1, 1, 0, False)
    service = (await call(cluster[1], "GET", CONSISTENCY, serviceName="orders")).json["data"]
    (publisher,) = service["publishers"]
    assert (publisher["nodeId"], publisher["kind"], publisher["isStale"]) == (own_id, "connection", False)
    assert publisher["why"] == f"node {own_id} holds it and is UP"
    members = (await call(cluster[1], "GET", "/nacos/v3/admin/core/cluster/node/list")).json["data"]
    assert {member["state"] for member in members} == {"UP"}
    await cluster.kill(0)
    service = (await call(cluster[1], "GET", CONSISTENCY, serviceName="orders")).json["data"]
    assert service["publishers"][0]["why"] == f"node {own_id} holds it and is SUSPICIOUS"
    assert (await call(cluster[1], "GET", CONSISTENCY, serviceName="")).status == 200


async def test_consistency_endpoint_works_on_a_single_node() -> None:
    async with nacos_core.open_node() as node:
        await node.naming.register("orders", "10.0.0.1", 80)
        found = (await call(node, "GET", CONSISTENCY)).json["data"]
        assert (found["reason"], found["members"]) == ("this node stands alone", [])
        service = (await call(node, "GET", CONSISTENCY, serviceName="DEFAULT_GROUP@@orders")).json["data"]
        assert [each["kind"] for each in service["publishers"]] == ["connection"]


@pytest.mark.thorough
async def test_instances_survive_a_graceful_node_shutdown(tmp_path: Any) -> None:
    from nacos_core.node import run_node
    from nacos_core.settings import Settings

    ports = free_ports(3)
    settings = [
        Settings(port=port, data=tmp_path / str(port), cluster=",".join(f"127.0.0.1:{each}" for each in ports))
        for port in ports
    ]
    nodes: dict[int, nacos_core.Node] = {}
    leave = trio.Event()

    async def run(number: int) -> None:
        async with run_node(settings[number]) as node:
            nodes[number] = node
            if number == 0:
                await leave.wait()
            else:
                await trio.sleep_forever()

    with trio.fail_after(PATIENCE_S):
        async with trio.open_nursery() as nursery:
            for number in range(3):
                nursery.start_soon(run, number)
            await until(lambda: len(nodes) == 3 and all(len(responsible(node)) == 3 for node in nodes.values()))
            await nodes[0].naming.register("orders", "10.0.0.1", 80)
            await until(lambda: listed(nodes[1]) == ["10.0.0.1:80"])
            leave.set()
            await until(lambda: nodes[0].identity.node_id not in responsible(nodes[1]))
            assert nodes[1]._distro is not None
            (member,) = [
                each for each in nodes[1]._distro.consistency().members if each.node_id == nodes[0].identity.node_id
            ]
            assert (member.state, member.status) == ("DOWN", None)
            await until(lambda: nodes[0].identity.node_id not in responsible(nodes[2]))
            assert listed(nodes[1]) == listed(nodes[2]) == ["10.0.0.1:80"]
            nursery.cancel_scope.cancel()
