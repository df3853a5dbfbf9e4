"""A member with a damaged folder heals itself, and until then helps nobody to forget a write."""

import json
from pathlib import Path

import pytest

from support.cluster_process import (
    ClusterProcess,
    ask,
    is_published,
    publish,
    read,
    wait_published,
    wait_ready,
    wait_until,
)
from support.commands import run_here
from support.damages import DAMAGES
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.ports import free_ports


def node_id(node: NodeProcess) -> str:
    return json.loads((node.data / "node.json").read_bytes())["node_id"]


def write(node: NodeProcess, count: int) -> None:
    for number in range(count):
        wait_published(node, f"key{number}", "x" * 1000)


def wait_for_trouble(node: NodeProcess, text: str) -> None:
    def shows_it() -> bool:
        return (answer := ask(node, "GET", "/health")) is not None and text in answer.text

    wait_until(shows_it, PATIENCE_S, lambda: node.errors)


def test_damaged_member_elects_nobody_and_heals_when_the_holder_returns(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path) as cluster:
        cluster.start()
        holder, (damaged, behind) = cluster.leader(), cluster.followers()
        behind.kill()
        write(holder, 10)
        holder.kill()
        damaged.kill()
        DAMAGES["end of the log, zeroed block"].do(damaged.data)
        old_id = node_id(damaged)
        damaged.launch()
        behind.launch()
        wait_for_trouble(damaged, "the data folder of this member is damaged")
        assert ask(damaged, "GET", "/nacos/v3/admin/core/state/liveness").status == 200, "a pod must not be killed"
        assert not is_published(publish(damaged, "early", "x"))
        assert "a node is running" in run_here(["cluster", "set-aside", str(damaged.data)], tmp_path, {}).stderr
        assert (node_id(damaged), (damaged.data / "damaged").exists()) == (old_id, False)

        holder.launch()
        wait_ready(damaged)
        assert [read(node, "key9") for node in (holder, damaged)] == ["x" * 1000] * 2
        assert node_id(damaged) != old_id
        assert list(damaged.data.glob("damaged/log/segment-*"))
        holder.kill()
        wait_published(damaged, "voted", "x")


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["log, deleted", "node.json, zeroed"])
def test_founder_without_a_list_rejoins_instead_of_founding_again(tmp_path: Path, kind: str) -> None:
    ports = free_ports(3)
    password = {"NACOS_CORE_ADMIN_PASSWORD": "a long password", "NACOS_CORE_AUTH": "console"}
    nodes = [NodeProcess(tmp_path / str(port), "--advertise", f"127.0.0.1:{port}") for port in ports]
    with ClusterProcess(tmp_path, count=0) as cluster:
        cluster.nodes = nodes
        for node, port in zip(nodes, ports, strict=True):
            node.port = port
            node.arguments += [] if node is nodes[0] else ["--join", nodes[0].address]
            node.environment |= password
            node.start()
        founder = nodes[0]
        founder.stop()
        DAMAGES[kind].do(founder.data)
        founder.start()
        identities = [json.loads((node.data / "node.json").read_bytes()) for node in nodes]
        assert len({each["cluster_id"] for each in identities}) == 1
        assert len(identities[0]["peers"]) == 2


@pytest.mark.thorough
def test_identity_from_before_a_healing_is_damage_too(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path) as cluster:
        cluster.start()
        member = cluster.followers()[0]
        older = (member.data / "node.json").read_bytes()
        for content in (b"", older):
            member.stop()
            (member.data / "node.json").write_bytes(content)
            member.start()
            wait_published(member, "key", "x")
        wait_for_trouble(member, "replace the disk")


@pytest.mark.thorough
def test_member_exits_with_the_remedy_if_healing_is_off(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path, "--self-heal", "off") as cluster:
        cluster.start()
        member = cluster.followers()[0]
        write(member, 5)
        member.stop()
        DAMAGES["last segment, deleted"].do(member.data)
        member.launch()
        assert member.process.wait(PATIENCE_S) == 1
        assert f"nacos-core cluster set-aside {member.data}" in member.errors
        assert not (member.data / "damaged").exists()
