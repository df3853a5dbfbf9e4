"""How clusters form and how nodes join later: member lists, lost data folders, changed addresses and secrets."""

import json
import random
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from nacos_core.cli.cluster import command as cluster_tool
from support.cluster_process import (
    ClusterProcess,
    ask,
    free_ports,
    is_published,
    is_ready,
    publish,
    wait_for_log,
    wait_published,
    wait_ready,
    wait_until,
)
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

    MakeCluster = Callable[..., ClusterProcess]

MEMBERS = "/nacos/v3/admin/core/cluster/node/list"
MEMBER = "/nacos/v3/admin/core/cluster/member"


def node_id(node: NodeProcess) -> str:
    return str(json.loads((node.data / "node.json").read_bytes())["node_id"])


def known_cluster_id(node: NodeProcess) -> str:
    """Wait until the node has stored its cluster id, which happens after it becomes ready, and return the id."""
    wait_until(lambda: cluster_id(node) != "", PATIENCE_S, lambda: f"{node.address} has not stored a cluster id")
    return cluster_id(node)


def cluster_id(node: NodeProcess) -> str:
    return str(json.loads((node.data / "node.json").read_bytes())["cluster_id"])


def roles_by_address(node: NodeProcess) -> dict[str, str]:
    """Return the role of each member, by address, as this node knows it."""
    answer = ask(node, "GET", MEMBERS)
    assert answer is not None
    return {member["address"]: member["extendInfo"]["part"] for member in answer.json["data"]}


def roles_by_id(node: NodeProcess) -> dict[str, str]:
    """Return the role of each member, by node id, as this node knows it."""
    answer = ask(node, "GET", MEMBERS)
    assert answer is not None
    return {member["extendInfo"]["nodeId"]: member["extendInfo"]["part"] for member in answer.json["data"]}


def wait_role(node: NodeProcess, address: str, role: str) -> None:
    wait_until(
        lambda: roles_by_address(node).get(address) == role,
        PATIENCE_S,
        lambda: f"{roles_by_address(node)}: {address} is not a {role}",
    )


@pytest.mark.thorough
def test_cluster_forms_with_member_lists_in_any_order(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    choice = random.Random(4)
    listed = cluster.members.split(",")
    for number, node in enumerate(cluster.nodes):
        choice.shuffle(listed)
        node.arguments[:2] = ["--cluster", ",".join(listed)]
        node.launch()
        if number < 2:
            wait_for_log(node, "waiting for")
            assert not is_ready(node), "a cluster forms only when all listed nodes are connected"
    for node in cluster.nodes:
        wait_ready(node)
        wait_published(node, f"through-{node.port}", "x")
    cluster.wait_same([f"through-{node.port}" for node in cluster.nodes])
    assert len({known_cluster_id(node) for node in cluster.nodes}) == 1
    assert len({node_id(node) for node in cluster.nodes}) == 3


@pytest.mark.thorough
def test_different_member_lists_are_reported(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    first, second, third = (node.address for node in cluster.nodes)
    for node in cluster.nodes[:2]:
        node.arguments[:2] = ["--cluster", f"{first},{second}"]
    for node in cluster.nodes[2:]:
        node.arguments[:2] = ["--cluster", f"{first},{second},{third}"]
    cluster.nodes[0].launch()
    cluster.nodes[2].launch()
    wait_for_log(cluster.nodes[2], f"{first} was started with another list of members: ")
    wait_for_log(cluster.nodes[0], "waiting for")
    for node in (cluster.nodes[0], cluster.nodes[2]):
        assert not is_ready(node)
        assert cluster_id(node) == ""
    # The two nodes with the same list form a cluster. The third node is not in their list, so it joins later.
    cluster.nodes[1].launch()
    for node in cluster.nodes[:2]:
        wait_ready(node)
    wait_role(cluster.nodes[0], third, "voter")


@pytest.mark.thorough
def test_joining_node_gets_a_vote(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    for number in range(20):
        assert is_published(publish(cluster.nodes[0], f"before-{number}", "x" * 100))
    fourth = cluster.make_node(free_ports(1)[0], "--join", cluster.followers()[0].address)
    cluster.nodes.append(fourth)
    fourth.launch()
    wait_ready(fourth)
    wait_role(cluster.nodes[0], fourth.address, "voter")
    wait_published(fourth, "through-the-fourth", "x")
    cluster.wait_same([f"before-{number}" for number in range(20)] + ["through-the-fourth"])
    listed = ask(fourth, "GET", "/nacos/serverlist")
    assert listed is not None
    assert sorted(listed.text.split()) == sorted(node.address for node in cluster.nodes)
    # Three of four nodes are a majority, so without the leader the vote of the fourth node is needed.
    cluster.leader().kill()
    wait_published(fourth, "after", "x")


@pytest.mark.thorough
def test_removed_member_leaves_the_member_lists(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    removed, other = cluster.followers()
    answer = ask(other, "DELETE", MEMBER, member=removed.address)
    assert answer is not None
    assert answer.status == 200, answer
    rest = [node for node in cluster.nodes if node is not removed]
    wait_until(
        lambda: all(roles_by_address(node) == {each.address: "voter" for each in rest} for node in rest),
        PATIENCE_S,
        lambda: f"{[roles_by_address(node) for node in rest]}",
    )
    wait_published(other, "after", "x")


@pytest.mark.thorough
def test_node_with_a_lost_data_folder_rejoins_under_a_new_id(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    wait_published(cluster.nodes[0], "kept", "x")
    lost = cluster.followers()[0]
    old_id = node_id(lost)
    lost.kill()
    shutil.rmtree(lost.data)
    lost.launch()
    wait_ready(lost)
    new_id = node_id(lost)
    assert new_id != old_id
    cluster.wait_same(["kept"])
    assert roles_by_id(lost)[new_id] == "voter", "it is ready only with its vote"
    assert old_id not in roles_by_id(cluster.leader()), "the new id replaces the old one"
    answer = ask(cluster.leader(), "POST", MEMBER, address=lost.address)
    assert answer is not None
    assert answer.status == 200, answer


@pytest.mark.thorough
def test_member_without_cluster_settings_does_not_start(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    node = cluster.followers()[0]
    belongs_to = known_cluster_id(node)
    node.end()
    node.arguments[:2] = []
    node.launch()
    assert node.process.wait(PATIENCE_S) == 1
    assert f"belongs to a member of cluster {belongs_to}" in node.errors
    assert "cluster recover" in node.errors
    assert "--advertise" in node.errors


@pytest.mark.thorough
def test_member_keeps_its_identity_on_other_ports(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    moved = cluster.followers()[0]
    old_id, old_address = node_id(moved), moved.address
    moved.end()
    wait_published(cluster.leader(), "meanwhile", "x")
    moved.port = free_ports(1)[0]
    moved.arguments[:2] = ["--advertise", moved.address]
    moved.launch()
    wait_ready(moved)
    wait_role(cluster.leader(), moved.address, "voter")
    assert old_address not in roles_by_address(cluster.leader())
    assert node_id(moved) == old_id
    cluster.wait_same(["meanwhile"])
    cluster.leader(but_not=[moved]).kill()
    wait_published(moved, "its-vote-counts", "x")


@pytest.mark.thorough
def test_clusters_do_not_merge(cluster_of: MakeCluster) -> None:
    ours, theirs = cluster_of(), cluster_of()
    ours.start()
    theirs.start()
    our_id, their_id = known_cluster_id(ours.nodes[0]), known_cluster_id(theirs.nodes[0])
    answer = ask(ours.leader(), "POST", MEMBER, address=theirs.nodes[0].address)
    assert answer is not None
    assert answer.status == 400, answer
    assert our_id in answer.text
    assert their_id in answer.text
    stray = theirs.followers()[0]
    stray.end()
    stray.arguments[:2] = ["--join", ours.nodes[0].address]
    stray.launch()
    wait_ready(stray)
    wait_for_log(stray, f"{ours.nodes[0].address} belongs to cluster {our_id}, and this node to cluster {their_id}")
    assert len(roles_by_address(ours.leader())) == 3
    assert sorted(roles_by_address(stray)) == sorted(node.address for node in theirs.nodes)
    wait_published(stray, "where", "theirs")
    wait_published(ours.nodes[0], "where", "ours")
    assert theirs.wait_same(["where"]) == ["theirs"]
    assert ours.wait_same(["where"]) == ["ours"]


def test_overlapping_ports_are_refused(cluster_of: MakeCluster) -> None:
    cluster = cluster_of(count=1)
    (node,) = cluster.nodes
    node.arguments[:2] = ["--cluster", f"{node.address},127.0.0.1:{node.port + 1}"]
    node.launch()
    assert node.process.wait(PATIENCE_S) == 2
    assert f"by {node.address} for peers, by 127.0.0.1:{node.port + 1} for gRPC" in node.errors


def test_remote_members_need_a_cluster_secret(cluster_of: MakeCluster) -> None:
    cluster = cluster_of(count=1)
    (node,) = cluster.nodes
    node.arguments[:2] = ["--cluster", f"{node.address},10.0.0.2:8848"]
    node.launch()
    assert node.process.wait(PATIENCE_S) == 2
    assert "the member 10.0.0.2:8848 is not on a loopback address and there is no cluster secret" in node.errors


@pytest.mark.thorough
def test_node_with_a_wrong_cluster_secret_cannot_join(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    first, second, third = cluster.nodes
    first.environment["NACOS_CORE_CLUSTER_SECRET"] = "a secret of sixteen"
    second.environment["NACOS_CORE_CLUSTER_SECRET"] = "another of sixteen"
    for node in cluster.nodes:
        node.launch()
    wait_for_log(second, "the cluster secret differs")
    wait_for_log(third, "has a cluster secret and")
    wait_for_log(first, "secret")
    for node in cluster.nodes:
        assert not is_ready(node)
        assert cluster_id(node) == ""
        assert "of sixteen" not in node.errors, "secrets must not be logged"
        node.kill()
    for node in cluster.nodes:
        node.environment["NACOS_CORE_CLUSTER_SECRET"] = "a secret of sixteen"
    cluster.start()


@pytest.mark.thorough
def test_recovery_is_refused_while_the_majority_runs(
    cluster_of: MakeCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = cluster_of()
    cluster.start()
    wait_published(cluster.nodes[0], "kept", "x")
    stopped, other = cluster.followers()
    stopped.end()
    other.end()
    command = ["recover", str(stopped.data), "--data", str(tmp_path / "new")]
    assert cluster_tool.main(command) == 1
    assert "the majority is not lost" in capsys.readouterr().err
    assert not (tmp_path / "new").exists()
    assert cluster_tool.main([*command, "--force"]) == 0
