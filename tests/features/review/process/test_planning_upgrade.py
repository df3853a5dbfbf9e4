"""Steps, schedules, drains and states beside members of 0.4.0, and after the upgrade is finished."""

import sys

import nacos_core
from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE, start, wait_compared
from compatibility.process.test_rolling_upgrade import RELEASED_0_4, SLOW_MARKS, gauge, restart
from features.review.wire.test_planned_changes import at, find_id
from support.commands import Commands
from support.patience import wait_until
from support.reviews import User

pytestmark = SLOW_MARKS


def test_new_rules_wait_for_the_end_of_the_upgrade(cluster_of):
    cluster = cluster_of()
    first, *others = start(cluster, *[RELEASED_0_4] * 3)
    commands, user = Commands(first.address), User(first.port, "")
    commands.ok("config", "set", "a", "0")
    scheduled = find_id(commands.ok("config", "set", "sale", "on", *at(10_000)))
    restart(first, sys.executable)

    def leads():
        user.ask("POST", "/nacos/v3/admin/core/ops/raft", command="transferLeader", value=first.address)
        return cluster.leader() is first

    wait_until(leads)
    assert scheduled in commands.refused("config", "set", "sale", "off", *at(20_000))
    with nacos_core.connect(others[0].address, request_timeout_seconds=60) as client, client.config.watch("a"):
        commands.ok("config", "set", "a", "1", "--steps", 100, "--pause", 1, "--wait")
        assert "count all clients together" in commands.run("config", "set", "a", "2", "--steps", 50).err
        client.naming.register("orders", "10.0.0.1", 80)
        wait_until(lambda: "10.0.0.1" in commands.run("naming", "list", "orders").out)
        commands.ok("naming", "drain", "10.0.0.1:80")
        commands.ok("naming", "nearest", "--min", 1)
        for node in cluster.nodes:
            Commands(node.address).ok("naming", "callers", "orders")
    assert len(user.do("GET", "/nacos/v3/admin/ns/attention")["missingMembers"]) == 2

    written = gauge(first, "raft_applied_index")
    for node in others:
        # Only members of one release are compared. A snapshot keeps the data as 0.4.0 has applied it.
        wait_until(lambda node=node: gauge(node, "raft_applied_index") >= written)
        User(node.port, "").do("POST", "/nacos/v3/admin/core/ops/raft", command="doSnapshot", value=node.address)
        wait_until(lambda node=node: gauge(node, "raft_snapshot_index") >= written)
        restart(node, sys.executable)
    wait_compared(cluster.nodes)
    wait_until(lambda: user.ask("POST", f"{UPGRADE}/finish").status == 200)
    assert f"it builds on {scheduled}" in commands.ok("config", "set", "sale", "off", *at(20_000))
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
