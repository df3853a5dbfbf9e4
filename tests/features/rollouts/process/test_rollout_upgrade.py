"""Rollouts beside members of 0.2.0, which know no evidence, and after the upgrade."""

import sys

import nacos_core
from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_2, SLOW_MARKS, WITHIN_S, restart
from nacos_core.tools.changes import rollout
from support.cluster_process import wait_until
from support.reviews import User
from support.webhook_receiver import Receiver

pytestmark = SLOW_MARKS


def test_rollouts_finish_under_both_versions(cluster_of, capsys):
    cluster = cluster_of()
    for node in cluster.nodes:
        node.arguments += ["--webhook-networks", "127.0.0.1/32"]
    first, second, third = start(cluster, sys.executable, RELEASED_0_2, RELEASED_0_2)
    user = User(first.port, "")

    def roll_out(content, node, *options):
        options += ("--steps", "100", "--pause", "1", "--wait", "--server", node.address, "--timeout", "60")
        return rollout.main(["start", "a", content, *options]), "".join(capsys.readouterr())

    def lead_by(node):
        user.ask("POST", "/nacos/v3/admin/core/ops/raft", command="transferLeader", value=node.address)
        return cluster.leader() is node

    with Receiver() as receiver, nacos_core.connect(first.address, request_timeout_seconds=60) as client:
        user.do("POST", "/nacos/v3/admin/core/webhook", name="all", url=receiver.url)
        client.config.publish("a", "0")
        with client.config.watch("a"):
            for content, leader in (("1", second), ("2", first)):
                wait_until(lambda leader=leader: lead_by(leader), WITHIN_S, lambda: "another member leads")
                code, text = roll_out(content, leader)
                assert (code, "It watched" in text) == (0, True), text
            for node, words in ((first, "is not finished"), (second, "has no outside checks")):
                code, text = roll_out("3", node, "--check-url", receiver.url)
                assert (code, words in text) == (1, True), text

            for node in (second, third):
                restart(node, sys.executable)
            wait_until(lambda: user.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
            code, text = roll_out("3", second)
            assert (code, "It watched 1 client at 1 address" in text) == (0, True), text
        wait_until(lambda: len(receiver.accepted("rollout.ended")) == 3, WITHIN_S, lambda: str(receiver.received))
    assert ["evidence" in each for each in receiver.accepted("rollout.ended")] == [False, False, True]
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
