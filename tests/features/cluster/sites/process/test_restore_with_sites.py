"""Restores, recoveries and lost majorities with two sites. All members keep their usual options."""

import shutil
from typing import TYPE_CHECKING

import pytest

from features.cluster.sites.process.test_two_sites import MakeCluster, add, at, parts, troubles, two_sites, wait_trouble
from nacos_core import cli
from support.cluster_process import (
    ClusterProcess,
    free_ports,
    read,
    wait_for_log,
    wait_published,
    wait_ready,
    wait_until,
    wait_without_leader,
)
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

PROMOTION = "`nacos-core cluster promote b --force"


def keep_only(cluster: ClusterProcess, node: NodeProcess, command: str = "restore") -> None:
    """Stop all members, make a new cluster at this one, and remove the folders of the others."""
    backup = str(cluster.folder / "nacos.backup")
    wait_published(node, "key", "kept")
    at(node).ok("backup", backup)
    for each in cluster.nodes:
        each.kill()
        if each is not node:
            shutil.rmtree(each.data)
    source = ["restore", backup] if command == "restore" else ["cluster", "recover", str(node.data)]
    assert cli.main([*source, "--data", str(node.data), "--replace"]) == 0


def start_and_check(nodes: list[NodeProcess]) -> None:
    for each in nodes:
        each.launch()
    for each in nodes:
        wait_ready(each)
        assert read(each, "key") == "kept"
        assert "127.0.0.1:8848" not in each.errors


def one_in_each_site(cluster_of: MakeCluster) -> tuple[ClusterProcess, NodeProcess, NodeProcess]:
    """The options of the primary name no other node."""
    cluster = cluster_of(count=1)
    primary = cluster.nodes[0] = cluster.make_node(cluster.nodes[0].port, "--site", "a")
    primary.launch()
    wait_ready(standby := add(cluster, "--site", "b", "--standby"))
    return cluster, primary, standby


def wait_without_troubles(*nodes: NodeProcess) -> None:
    wait_until(lambda: not any(map(troubles, nodes)), PATIENCE_S, lambda: str([*map(troubles, nodes)]))


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["restore", "recover"])
def test_second_site_begins_alone_and_the_first_becomes_its_standby(cluster_of: MakeCluster, command: str) -> None:
    cluster, first, second = two_sites(cluster_of, 2)
    keep_only(cluster, second[0], command)
    start_and_check(second)
    start_and_check(first)
    assert parts(second[0]) == [("a", "learner")] * 2 + [("b", "voter")] * 2


@pytest.mark.thorough
def test_waiting_standby_joins_a_restored_primary(cluster_of: MakeCluster) -> None:
    cluster, primary, standby = one_in_each_site(cluster_of)
    keep_only(cluster, primary)
    standby.launch()
    wait_for_log(standby, "name a running member in the setting `join`")
    start_and_check([primary])
    wait_ready(standby)
    assert read(standby, "key") == "kept"
    wait_without_troubles(primary, standby)


@pytest.mark.thorough
def test_first_site_waits_for_a_restored_member_that_does_not_lead_yet(cluster_of: MakeCluster) -> None:
    cluster, first, second = one_in_each_site(cluster_of)
    wait_ready(third := add(cluster, "--site", "b", "--standby"))
    awaited, restored = sorted((second, third), key=lambda each: each.address)
    keep_only(cluster, restored)
    restored.arguments += ["--cluster", f"{awaited.address},{restored.address}"]
    restored.launch()
    wait_for_log(restored, f"waiting for {awaited.address}:")
    first.launch()
    wait_for_log(first, f"waiting until the cluster of {restored.address}")
    start_and_check([awaited])
    wait_ready(first)
    assert read(first, "key") == "kept"


@pytest.mark.thorough
def test_site_that_starts_before_the_restored_one_reports_it_and_then_joins(cluster_of: MakeCluster) -> None:
    cluster, first, second = one_in_each_site(cluster_of)
    keep_only(cluster, second)
    first.start()
    second.launch()
    wait_trouble(first, f"{second.address} belongs to another cluster")
    wait_for_log(second, f"waiting for {first.address} to stop")
    first.kill()
    shutil.rmtree(first.data)
    wait_ready(second)
    start_and_check([first])
    wait_without_troubles(first, second)


@pytest.mark.thorough
@pytest.mark.parametrize("option", ["--join", "--cluster"])
def test_option_that_names_another_cluster_is_a_trouble_on_both_sides(cluster_of: MakeCluster, option: str) -> None:
    cluster = cluster_of(count=1)
    cluster.nodes[:] = [cluster.make_node(port, "--advertise", f"127.0.0.1:{port}") for port in free_ports(2)]
    naming, named = cluster.nodes
    naming.start()
    naming.end()
    naming.arguments += [option, named.address if option == "--join" else f"{naming.address},{named.address}"]
    naming.start()
    named.start()
    wait_trouble(naming, "belongs to another cluster")
    wait_trouble(named, f"{naming.address} belongs to another cluster")


@pytest.mark.thorough
def test_all_messages_of_a_lost_majority_name_the_promotion(
    cluster_of: MakeCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    _, (intact, damaged), standby = two_sites(cluster_of, 2)
    wait_published(standby[0], "key", "kept")
    damaged.kill()
    (damaged.data / "node.json").unlink()
    assert cli.main(["cluster", "recover", str(damaged.data), "--inspect"]) == 0
    assert PROMOTION in capsys.readouterr().out
    damaged.launch()
    for each in (intact, damaged, standby[0]):
        wait_trouble(each, PROMOTION)
    wait_without_leader(standby[0])
    assert PROMOTION in at(standby[0]).refused("config", "set", "key", "refused")
    assert PROMOTION in at(intact).run("doctor").out


@pytest.mark.thorough
def test_primary_without_its_identity_is_recovered(cluster_of: MakeCluster) -> None:
    _, primary, standby = one_in_each_site(cluster_of)
    wait_published(standby, "key", "kept")
    primary.kill()
    (primary.data / "node.json").unlink()
    assert cli.main(["cluster", "recover", str(primary.data), "--data", str(primary.data), "--replace"]) == 0
    start_and_check([primary])
    wait_trouble(standby, "this cluster was replaced")
