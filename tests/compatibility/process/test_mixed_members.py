"""Changes that 0.3.0 composes differently, in a cluster with members of 0.2.0: all members get the same data."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING

import pytest

from compatibility.process.test_finish_upgrade import ALARMS, back_up, start, upgrade
from compatibility.process.test_rolling_upgrade import RELEASED_0_2, SLOW_MARKS, WITHIN_S, restart, wait_for_version
from features.ai.wire.test_ai_registry import Registry
from features.config.process.test_change_messages import ADMIN
from features.config.wire.test_gray_releases import DONE, INSIDE, Config
from features.naming.wire.test_naming_administration import V1, V3, Operator, succeeded
from nacos_core.node.backup_content import BackupContent
from support.ai_samples import REMOTE_SERVER, SECURE_CARD
from support.cluster_process import wait_until
from support.webhook_receiver import Receiver
from support.wire.client import call_http

if TYPE_CHECKING:
    from collections.abc import Callable

    from support.cluster_process import ClusterProcess
    from support.node_process import NodeProcess

pytestmark = SLOW_MARKS
CONFIG, WEBHOOK = f"{ADMIN}/cs/config", f"{ADMIN}/core/webhook"
RESOURCES = {
    "skill": [
        {"path": "SKILL.md", "content": "---\nname: a\ndescription: Greets\n---\nSay hello.\n"},
        {"path": "tool", "content": "binary", "executable": True},
    ],
    "agent": [{"path": "card.json", "content": json.dumps(SECURE_CARD)}],
    "mcp": [{"path": "server.json", "content": json.dumps(REMOTE_SERVER)}],
}


def lead(cluster: ClusterProcess, node: NodeProcess) -> None:
    def leads() -> bool:
        if (leader := cluster.leader()) is not node:
            call_http(leader.port, "POST", f"{ADMIN}/core/raft/transfer", {"member": node.address})
        return leader is node

    wait_until(leads, WITHIN_S, lambda: "another member leads")


def remove_during_a_release(node: NodeProcess) -> Config:
    config = Config(node)
    config.publish_with_beta()
    assert config.ask("DELETE", CONFIG, changeMessage="unused").json == DONE
    return config


def change_releases(new: NodeProcess, old: NodeProcess) -> list[Config]:
    """Remove one configuration through each version, and create the second one again."""
    ended = remove_during_a_release(new)
    assert ended.listed() == []
    # Its release stays, unless the new member happens to write at the same time, as for its webhooks.
    orphaned = remove_during_a_release(old)
    orphaned.node = new
    assert orphaned.publish("again").json == DONE
    assert (orphaned.listed(), orphaned.read(INSIDE).text) == ([], "again")
    return [ended, orphaned]


def change_instances(new: NodeProcess, old: NodeProcess) -> None:
    operator, other = Operator(new.port, "pay"), Operator(old.port, "pay")
    assert succeeded(operator.call("POST", f"{V1}/service", ephemeral="false"))
    assert succeeded(operator.instance("PUT", f"{V1}/instance", port=81, enabled="false"))
    for port in (80, 81):
        other.register(port=port, ephemeral="false", weight=5)
    assert succeeded(other.instance("PUT", f"{V1}/instance", metadata="a=1"))
    assert succeeded(operator.instance("PUT", f"{V1}/instance", weight=5))
    assert operator.call("PUT", f"{V3}/instance/metadata/batch", metadata="b=2").status == 200
    other.register(ephemeral="false")
    assert (other.host()["weight"], other.host()["metadata"]) == (5, {"a": "1", "b": "2"})


def change_resources(new: NodeProcess, old: NodeProcess) -> None:
    for kind, files in RESOURCES.items():
        given = {"resourceType": kind, "name": "a", "status": "online", "files": json.dumps(files)}
        Registry(new.port, "public").do("POST", "resources/version", **given)
        assert Registry(old.port, "public").change(kind, tags="x").status == 200


def read_digests(node: NodeProcess) -> dict[str, bytes]:
    """Return the digests of a member's own data. Members compare them only within one version."""
    with back_up(node, node.data.with_name("backup")).open("rb") as file:
        return BackupContent(file)._state.freeze().digests()


@pytest.mark.parametrize("leader_is_old", [True, False], ids=["0.2.0 leads", "0.3.0 leads"])
def test_members_of_both_versions_have_the_same_data(
    cluster_of: Callable[..., ClusterProcess], leader_is_old: bool
) -> None:
    cluster = cluster_of("--webhook-networks", "127.0.0.1/32")
    new, old, _ = nodes = start(cluster, sys.executable, RELEASED_0_2, RELEASED_0_2)
    wait_for_version(nodes, 2)
    lead(cluster, old if leader_is_old else new)
    with Receiver() as receiver:
        assert call_http(new.port, "POST", WEBHOOK, {"name": "a", "url": receiver.url}).status == 200
        configs = change_releases(new, old)
        receiver.status = 503
        change_instances(new, old)
        change_resources(new, old)
        lead(cluster, new if leader_is_old else old)
        receiver.status = 200

        def is_delivered() -> bool:
            (listed,) = call_http(new.port, "GET", f"{WEBHOOK}/list").json["data"]
            assert listed["droppedCount"] == 0
            return bool(listed["waitingCount"] == 0)

        wait_until(is_delivered, WITHIN_S, lambda: "events still wait")
        changes = [each["dataId"] for each in receiver.accepted("config.changed")]
        assert [changes.count(each.data_id) for each in configs] == [4, 5]

    found: list[dict[str, bytes]] = []

    def are_same() -> bool:
        found[:] = map(read_digests, nodes)
        return found[0] == found[1] == found[2]

    wait_until(are_same, WITHIN_S, lambda: str(found))
    assert upgrade(new)["oldestRelease"] == "0.2.0"
    for node, interpreter in ((new, RELEASED_0_2), (old, sys.executable)):  # each opens the folder of the other
        restart(node, interpreter)
    wait_until(are_same, WITHIN_S, lambda: str(found))
    assert [text for node in nodes for text in ALARMS if text in node.errors] == []
