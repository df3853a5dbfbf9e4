"""The guide of two sites, with a real link between them and official clients. See docs/development/chaos.md."""

import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

import test_go
import test_java
from chaos.bounds import SLACK_S
from chaos.security import Security
from chaos.two_sites import KINDS, Applications, Operator
from durability.test_history import with_stale_read
from durability.traffic import Registers
from harness import Client, instance, unique
from support.cluster_process import ask, is_published, is_ready, publish, read, wait_ready, wait_until
from support.network_namespaces import PORT, require_namespaces
from support.patience import PATIENCE_S
from support.porcupine import Judge, judge
from support.site_namespaces import ROUND_TRIP_S, SHARED_ADDRESS, SiteCluster
from support.tools import need

if TYPE_CHECKING:
    from support.node_process import NodeProcess

__all__ = ["judge"]
pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(1800)]  # the clients may have to be built

PAUSE_S_MAX = 2.0 + SLACK_S
FORCED_S_MAX = 10.0 + SLACK_S
CALLS_COUNT = 200
"""Calls in the history before, between and after the planned promotions."""
FORCE = "nacos-core cluster promote b --force --server 127.0.0.4:8848"


@dataclass(frozen=True)
class Stage:
    cluster: SiteCluster
    operator: Operator
    a: Applications
    b: Applications


@pytest.fixture
def stage(tmp_path: Path) -> Iterator[Stage]:
    """Three members in each site, with authentication and TLS."""
    require_namespaces()
    need("keytool", *test_java.V3.toolchain)
    commands = {kind.name: kind.build() for kind in KINDS}  # may download, so not in the new network
    with SiteCluster(tmp_path, "--cluster-tls", "required") as cluster:
        security = start(cluster, has_tls=True)
        with Applications(cluster, "a", commands, security) as a, Applications(cluster, "b", commands, security) as b:
            yield Stage(cluster, Operator(cluster, security), a, b)


def start(cluster: SiteCluster, *, has_tls: bool) -> Security:
    security = Security(cluster, has_auth=True, has_tls=has_tls)
    security.prepare_members()
    cluster.start()
    security.create_user()
    cluster.wait_in_order("a")
    return security


def launch(nodes: Sequence[NodeProcess]) -> None:
    for node in nodes:
        node.launch()
    for node in nodes:
        wait_ready(node)


def wait_for_troubles(nodes: Sequence[NodeProcess], *kinds: str) -> None:
    """Wait until these members report exactly these kinds of troubles."""

    def find(node: NodeProcess) -> set[str] | None:
        answer = ask(node, "GET", "/nacos/v3/console/health/troubles")
        return {each["kind"] for each in answer.json["data"]} if answer is not None and answer.status == 200 else None

    wait_until(
        lambda: all(find(node) == {*kinds} for node in nodes),
        PATIENCE_S,
        lambda: f"the troubles are {[find(node) for node in nodes]}, not {kinds}",
    )


def test_guide_from_the_rehearsal_to_the_way_back(judge: Judge, stage: Stage) -> None:
    wait_for_troubles(stage.cluster.nodes)
    assert stage.operator.type("nacos-core cluster list").count(" standby ") == 4
    stage.operator.run("nacos-core doctor --server 127.0.0.1:8848,127.0.0.4:8848")
    began = time.monotonic()
    assert is_published(publish(stage.cluster.sites["b"][0], "forwarded", "x"))
    assert time.monotonic() - began > ROUND_TRIP_S, "the link has no delay"
    for applications in (stage.a, stage.b):
        applications.wait_reading("forwarded", "x")  # the first call of a client also connects

    promote_under_load(stage, judge, "b", "a")
    cut_the_link(stage)
    lose_the_primary(stage)
    bring_the_primary_back(stage)
    promote_under_load(stage, judge, "a")
    wait_for_troubles(stage.cluster.nodes)


def promote_under_load(stage: Stage, judge: Judge, *sites: str) -> None:
    with Registers(stage.cluster.nodes, unique("r")) as registers, stage.a.working() as in_a, stage.b.working() as in_b:
        calls = registers.history.calls

        def wait_for_calls() -> None:
            wanted = len(calls) + CALLS_COUNT
            wait_until(lambda: len(calls) >= wanted, PATIENCE_S, lambda: "no calls are answered")

        wait_for_calls()
        for site in sites:
            assert stage.operator.type(f"nacos-core cluster promote {site}") == f"{site} is the primary site\n"
            wait_for_calls()
            assert stage.cluster.leader() in stage.cluster.sites[site]
    assert (registers.failures_count, in_a[0], in_b[0]) == (0, [], [])
    durations_s = {"the history": [each.returned_at - each.called_at for each in calls], "a": in_a[1], "b": in_b[1]}
    for name, found in durations_s.items():
        print(f"the slowest of {len(found)} calls in {name}: {max(found):.2f} s")
    assert max(map(max, durations_s.values())) < PAUSE_S_MAX
    verdict, control = judge([registers.history, with_stale_read(registers.history)])
    assert (verdict, control.partition(":")[0]) == ("linearizable", "not linearizable")
    stage.cluster.wait_in_order(sites[-1])


def cut_the_link(stage: Stage) -> None:
    cluster, primary, standby = stage.cluster, stage.cluster.sites["a"], stage.cluster.sites["b"]
    for data_id in ("cut", "restarted"):
        assert is_published(publish(primary[0], data_id, "old"))
    cluster.wait_in_order("a")
    with stage.a.working() as (failures, writes_s):
        cluster.cut_link()
        wait_for_troubles(standby, "primary_unreachable")
    print(f"the slowest of {len(writes_s)} writes at the primary while the link failed: {max(writes_s):.2f} s")
    assert (failures, max(writes_s) < PAUSE_S_MAX) == ([], True)
    for applications in (stage.a, stage.b):
        applications.check_local_work("cut", "old")
    stage.a.check_writes()
    assert not is_published(publish(standby[0], "refused", "x"))

    for node in standby:
        node.kill()
    launch(standby)
    stage.b.restart_python().listen("cut")
    stage.b.wait_reading("cut", "old")
    stage.b.check_local_work("restarted", "old")
    assert all(map(is_ready, cluster.nodes))

    began = time.monotonic()
    assert is_published(publish(primary[0], "cut", "new"))
    cluster.repair_link()
    for client in stage.b.clients:
        client.wait_event(lambda event: (event.get("data_id"), event.get("content")) == ("cut", "new"), began, 60)
    print(f"the listeners of the standby had the missed change {time.monotonic() - began:.1f} s after the repair")
    cluster.wait_in_order("a")
    wait_for_troubles(cluster.nodes)


def lose_the_primary(stage: Stage) -> None:
    cluster, operator = stage.cluster, stage.operator
    assert "answers and takes writes" in operator.type(FORCE, exit_code=1)
    cluster.cut_link()
    assert is_published(publish(cluster.sites["a"][0], "missed.yaml", "only: a"))
    token = operator.take_token("a")
    for node in cluster.sites["a"]:
        node.kill()
    wait_for_troubles(cluster.sites["b"], "primary_unreachable")
    force(stage)
    assert operator.take_token("b") > token
    assert read(cluster.sites["b"][0], "missed.yaml") is None
    stage.b.check_writes()


def force(stage: Stage) -> None:
    began = time.monotonic()
    assert "may be missing" in stage.operator.type(FORCE)
    assert all(is_published(publish(node, "promoted", "b")) for node in stage.cluster.sites["b"])
    print(f"all members of b took writes {time.monotonic() - began:.1f} s after the command was typed")
    assert time.monotonic() - began < FORCED_S_MAX


def bring_the_primary_back(stage: Stage) -> None:
    stage.cluster.repair_link()
    launch(stage.cluster.sites["a"])
    stage.a.restart_python()
    merge(stage)


def merge(stage: Stage) -> None:
    cluster, operator = stage.cluster, stage.operator
    cluster.wait_in_order("b")
    wait_for_troubles(cluster.nodes, "unmerged_changes")
    stage.a.wait_reading("promoted", "b")
    assert "missed.yaml" in operator.type("nacos-core cluster unmerged --folder missed")
    operator.type("nacos-core config apply missed")
    operator.type("nacos-core cluster unmerged --dismiss")
    cluster.wait_in_order("b")
    assert [read(node, "missed.yaml") for node in cluster.nodes] == ["only: a"] * 6
    wait_for_troubles(cluster.nodes)
    stage.a.check_writes()


def test_both_sites_take_writes_until_the_link_returns(stage: Stage) -> None:
    cluster, operator = stage.cluster, stage.operator
    cluster.cut_link()
    wait_for_troubles(cluster.sites["b"], "primary_unreachable")
    force(stage)
    token = operator.take_token("b")
    assert is_published(publish(cluster.sites["a"][0], "missed.yaml", "only: a"))
    assert operator.take_token("a") < token
    listeners = [client.listen("promoted") for client in stage.a.clients]
    began = time.monotonic()
    cluster.repair_link()
    for listener in listeners:
        listener.wait_for("b", began, PATIENCE_S)
    print(f"the listeners of the old primary had the new data {time.monotonic() - began:.1f} s after the repair")
    merge(stage)
    assert operator.take_token("a") > token


def test_clients_follow_their_endpoint_to_the_other_site(tmp_path: Path) -> None:
    """First both sites run, so only the list moves the clients. Then their site is lost, and they move back."""
    require_namespaces()
    kinds = (test_java.V3, test_go.TestGo.kind)
    need(*(tool for kind in kinds for tool in kind.toolchain))
    commands = [kind.build() for kind in kinds]
    with SiteCluster(tmp_path, site_count=1) as cluster, ExitStack() as stack:
        environment = start(cluster, has_tls=False).client_environment() | {"CLIENT_USES_ENDPOINT": "1"}
        a, b = cluster.nodes
        cluster.share_address(a)
        clients = []
        for number, (kind, command) in enumerate(zip(kinds, commands, strict=True)):
            client = Client(kind, command, f"{SHARED_ADDRESS}:{PORT}", tmp_path / kind.name, environment)
            clients.append(stack.enter_context(closing(client)).wait_ready())
            assert client.register("orders", instance(7000 + number))
            assert client.get("moved") is None
        listeners = [client.listen("moved") for client in clients]

        def wait_for_all_at(node: NodeProcess) -> None:
            began, address = time.monotonic(), cluster.advertised(node)
            wait_until(
                lambda: count_users(node, address) == (2, 2) and listed(node) == [7000, 7001],
                2 * PATIENCE_S,
                lambda: f"{node.address} has {count_users(node, address)} and lists {listed(node)}",
            )
            print(f"all clients were at {node.folder.name} after {time.monotonic() - began:.0f} s")
            assert is_published(publish(node, "moved", node.address))
            for listener in listeners:
                listener.wait_for(node.address, began, 3 * PATIENCE_S)

        wait_for_all_at(a)
        cluster.share_address(b)
        wait_for_all_at(b)
        b.kill()
        cluster.share_address(a)
        wait_for_all_at(a)


def count_users(node: NodeProcess, address: str) -> tuple[int, int]:
    """Return how many connections to a member have instances, and how many have listeners."""
    answer = ask(node, "GET", "/nacos/v3/console/ns/client/list")
    assert answer is not None
    own = [each for each in answer.json["data"]["pageItems"] if each["nodeAddress"] == address]
    return sum(each["instances"] > 0 for each in own), sum(each["listeners"] > 0 for each in own)


def listed(node: NodeProcess) -> list[int]:
    answer = ask(node, "GET", "/nacos/v1/ns/instance/list", serviceName="orders")
    assert answer is not None
    return sorted({each["port"] for each in answer.json["hosts"] if each["healthy"]})
