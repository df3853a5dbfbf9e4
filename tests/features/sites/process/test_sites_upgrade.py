"""Sites during upgrades: from 0.3.0, which would drop them, and from later releases."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import pytest

from compatibility.process.test_finish_upgrade import ALARMS
from compatibility.process.test_rolling_upgrade import (
    RELEASED_0_3,
    RELEASED_0_4,
    RELEASES,
    WITHIN_S,
    WRITES_BETWEEN_RESTARTS,
    each_release,
    restart,
)
from compatibility.process.test_rolling_upgrade import pytestmark as pytestmark
from features.sites.process.test_two_sites import add, at, parts, troubles, wait_trouble
from support.cluster_process import free_ports, wait_for_log, wait_ready, wait_until
from support.cluster_writers import Writers

if TYPE_CHECKING:
    from collections.abc import Callable

    from support.cluster_process import ClusterProcess
    from support.node_process import NodeProcess


@pytest.mark.slow
def test_site_waits_for_the_upgrade_and_then_refuses_older_members(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of(count=2)
    old, new = cluster.nodes
    old.use(RELEASED_0_3)
    cluster.start()
    new.end(within_s=WITHIN_S)
    new.arguments += ["--site", "a"]
    new.start()
    wait_trouble(new, f"is not in a site yet: the upgrade to 0.7.0 is not finished: upgrade and start {old.address}")

    old.end(within_s=WITHIN_S)
    upgraded = cluster.nodes[0] = cluster.make_node(old.port, "--cluster", cluster.members, "--site", "a")
    upgraded.start()
    wait_trouble(new, "when all members have it, run `nacos-core cluster finish-upgrade`")
    wait_until(lambda: at(new).run("cluster", "finish-upgrade").code == 0, WITHIN_S, lambda: troubles(new))
    wait_until(lambda: at(new).ok("cluster", "list").count("\na ") == 2, WITHIN_S, lambda: troubles(new))
    wait_ready(add(cluster, "--site", "b", "--standby"))

    late = cluster.make_node(free_ports(1)[0], "--join", new.address)
    cluster.nodes.append(late)
    late.use(RELEASED_0_3)
    late.launch()
    wait_for_log(late, "upgrade node", WITHIN_S)
    assert parts(new) == [("a", "voter"), ("a", "voter"), ("b", "learner")]


def start_released_primary(cluster: ClusterProcess, released: str = RELEASED_0_4) -> list[NodeProcess]:
    for node in cluster.nodes:
        node.arguments += ["--site", "a"]
        node.use(released)
    cluster.start()
    return list(cluster.nodes)


def add_released_standby(cluster: ClusterProcess, released: str = RELEASED_0_4) -> NodeProcess:
    node = cluster.make_node(free_ports(1)[0], "--join", cluster.nodes[0].address, "--site", "b", "--standby")
    cluster.nodes.append(node)
    node.use(released)
    node.start()
    return node


def promote(node: NodeProcess, *arguments: str) -> None:
    """Promote a site as soon as the members allow it."""
    wait_until(lambda: at(node).run("cluster", "promote", *arguments).code == 0, WITHIN_S, lambda: troubles(node))


@each_release("0.4.0", "0.5.0")
def test_two_sites_are_upgraded_promoted_and_downgraded(
    cluster_of: Callable[..., ClusterProcess], release: str
) -> None:
    """Each version hands the votes to the other one, and the way back stays open."""
    cluster = cluster_of(count=2)
    primary = start_released_primary(cluster, RELEASES[release])
    standby = [add_released_standby(cluster, RELEASES[release])]
    with Writers(cluster.nodes, count=2, is_calm=True) as writers:
        for interpreter, site, first, second in (
            (sys.executable, "b", standby, primary),
            (RELEASES[release], "a", primary, standby),
        ):
            for node in (*first, *second):
                restart(node, interpreter)
                if node is first[-1]:
                    promote(node, site)
                writers.wait_acknowledged(WRITES_BETWEEN_RESTARTS, WITHIN_S)
    assert writers.complaints(cluster.wait_same(writers.data_ids, WITHIN_S)) == []
    assert parts(standby[0]) == [("a", "voter"), ("a", "voter"), ("b", "learner")]
    assert [text for node in cluster.nodes for text in ALARMS if text in node.errors] == []
