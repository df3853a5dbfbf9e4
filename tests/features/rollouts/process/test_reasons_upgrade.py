"""The reasons of rollouts beside members of 0.5.0, which know only English texts, and after the upgrade."""

import sys

import nacos_core
from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE, start, wait_compared
from compatibility.process.test_rolling_upgrade import RELEASED_0_5, SLOW_MARKS, gauge, restart
from support.patience import wait_until
from support.reviews import User

pytestmark = SLOW_MARKS

ROLLOUT = "/nacos/v3/admin/cs/rollout"
RAFT = "/nacos/v3/admin/core/ops/raft"
KEY = {"dataId": "a", "groupName": "DEFAULT_GROUP"}


def list_reasons(node):
    """Return the texts and the codes of all rollouts, each followed by those of its check."""
    shown = []
    for rollout in User(node.port, "").do("GET", f"{ROLLOUT}/list"):
        shown += [(each["reason"], each["reasonParts"]) for each in (rollout, *rollout["evidence"]["checks"])]
    return shown


def test_reasons_are_the_same_on_all_members_before_and_after_the_upgrade(cluster_of):
    cluster = cluster_of()
    for node in cluster.nodes:
        node.arguments += ["--health-check-networks", "127.0.0.1/32"]
    first, *others = start(cluster, *[RELEASED_0_5] * 3)
    user = User(first.port, "")
    restart(first, sys.executable)

    def leads():
        user.ask("POST", RAFT, command="transferLeader", value=first.address)
        return cluster.leader() is first

    def roll_out_until_it_waits():
        with nacos_core.connect(first.address, request_timeout_seconds=60) as client:
            client.config.publish("a", "0")
            with client.config.watch("a"):
                user.do("POST", f"{ROLLOUT}/checked", **KEY, content="1", pauseSeconds=1, healthPath="/health")
                wait_until(lambda: "no instance to probe" in list_reasons(first)[0][0])
        wait_until(lambda: all(list_reasons(node) == list_reasons(first) for node in others))
        return list_reasons(first)[:2]

    wait_until(leads)
    in_english = roll_out_until_it_waits()
    user.do("POST", f"{ROLLOUT}/abort", **KEY)

    written = gauge(first, "raft_applied_index")
    for node in others:
        # Only members of one release are compared. A snapshot keeps the data as 0.5.0 has applied it.
        wait_until(lambda node=node: gauge(node, "raft_applied_index") >= written)
        User(node.port, "").do("POST", RAFT, command="doSnapshot", value=node.address)
        wait_until(lambda node=node: gauge(node, "raft_snapshot_index") >= written)
        restart(node, sys.executable)
    wait_compared(cluster.nodes)
    wait_until(lambda: user.ask("POST", f"{UPGRADE}/finish").status == 200)
    assert roll_out_until_it_waits() == in_english
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
