"""Members before the oldest version are refused with the remedy, and lose nothing by that."""

import sys

from compatibility.process import test_rolling_upgrade
from compatibility.process.test_finish_upgrade import ALARMS, upgrade, wait_compared
from compatibility.process.test_rolling_upgrade import RELEASED, WITHIN_S, restart
from nacos_core.domain.releases import OLDEST_VERSION, RELEASES
from support.cluster_process import read, wait_for_log, wait_published, wait_ready, wait_until
from support.wire.client import call_http

pytestmark = test_rolling_upgrade.pytestmark

TOO_OLD = f"""
import sys
from nacos_core.domain import releases
releases.RELEASES = releases.RELEASES[:{OLDEST_VERSION}]
from nacos_core import cli
sys.exit(cli.main(sys.argv[1:]))
"""
"""The last release, which announces and uses only the version before the oldest one."""
REMEDY = "stop all members, and start them with the new version"


def start_too_old(cluster):
    for node in cluster.nodes:
        node.use(RELEASED, TOO_OLD)
    cluster.start()
    write_everywhere("old", *cluster.nodes)
    return cluster.nodes


def write_everywhere(content, *nodes):
    wait_published(nodes[0], "app", content)
    wait_until(lambda: all(read(node, "app") == content for node in nodes), WITHIN_S, lambda: f"{content} is missing")


def launch_upgraded(node):
    node.use(sys.executable, may_fork=False)
    node.launch()


def test_refused_cluster_goes_on_and_is_upgraded_with_a_stop(cluster_of):
    first, second, last = start_too_old(cluster_of())
    first.end()
    launch_upgraded(first)
    for node in (first, second):
        wait_for_log(node, REMEDY, WITHIN_S)
    write_everywhere("without the upgraded member", second, last)

    second.end()
    last.end()
    launch_upgraded(second)
    wait_ready(second, WITHIN_S)
    wait_ready(first, WITHIN_S)
    assert read(second, "app") == "without the upgraded member"
    write_everywhere("a majority is enough", first, second)
    launch_upgraded(last)
    wait_ready(last, WITHIN_S)
    write_everywhere("upgraded", last, first, second)
    assert upgrade(last)["oldestRelease"] == RELEASES[OLDEST_VERSION]
    assert [alarm for node in (first, second, last) for alarm in ALARMS if alarm in node.errors] == []


def test_empty_node_takes_no_data_from_a_forgotten_machine(cluster_of):
    """Such a machine may have promoted itself, so its data is stale however new it looks."""
    (forgotten,), (empty,) = start_too_old(cluster_of(count=1)), cluster_of(count=1).nodes
    empty.arguments = ["--join", forgotten.address]
    empty.launch()
    wait_for_log(empty, REMEDY, WITHIN_S)
    write_everywhere("still alone", forgotten)
    assert len(call_http(forgotten.port, "GET", "/nacos/v3/admin/core/cluster/node/list").json["data"]) == 1
    assert "joined" not in empty.errors


def test_member_cuts_no_old_one_off_from_a_leader_that_accepts_both(cluster_of):
    cluster = cluster_of()
    old, middle, new = start_too_old(cluster)
    for node in (middle, new):
        node.end()
        node.use(RELEASED, may_fork=False)
        node.start()

    def leads():
        if (leader := cluster.leader()) is not middle:
            call_http(leader.port, "POST", "/nacos/v3/admin/core/raft/transfer", {"member": middle.address})
        return leader is middle

    wait_until(leads, WITHIN_S, lambda: "another member leads")
    new.end()
    launch_upgraded(new)
    wait_for_log(new, f"takes no writes yet: {old.address} has a version before", WITHIN_S)
    write_everywhere("the old member still follows", middle, old)
    restart(old, sys.executable)
    wait_ready(new, WITHIN_S)
    write_everywhere("upgraded", new, middle, old)


def test_first_new_member_finishes_the_upgrade_to_the_last_release(cluster_of):
    cluster = cluster_of()
    first, *others = start_too_old(cluster)
    for node in cluster.nodes:
        restart(node, RELEASED)
    cluster.leader()
    assert upgrade(first)["oldestRelease"] == RELEASES[OLDEST_VERSION - 1]
    restart(first, sys.executable)
    write_everywhere("mixed", first, *others)
    assert {upgrade(node)["oldestRelease"] for node in cluster.nodes} == {RELEASES[OLDEST_VERSION]}
    restart(first, RELEASED)
    write_everywhere("back", first, *others)
    wait_compared(cluster.nodes)
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
