"""Sites during an upgrade from the last release."""

import sys
from collections.abc import Callable
from typing import TYPE_CHECKING

from compatibility.process.test_finish_upgrade import ALARMS
from compatibility.process.test_rolling_upgrade import (
    RELEASED,
    WITHIN_S,
    WRITES_BETWEEN_RESTARTS,
    restart,
)
from compatibility.process.test_rolling_upgrade import pytestmark as pytestmark
from features.cluster.sites.process.test_two_sites import at, parts, troubles
from support.cluster_process import ClusterProcess, free_ports, wait_until
from support.cluster_writers import Writers

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def start_released_primary(cluster: ClusterProcess) -> list[NodeProcess]:
    for node in cluster.nodes:
        node.arguments += ["--site", "a"]
        node.use(RELEASED)
    cluster.start()
    return list(cluster.nodes)


def add_released_standby(cluster: ClusterProcess) -> NodeProcess:
    node = cluster.make_node(free_ports(1)[0], "--join", cluster.nodes[0].address, "--site", "b", "--standby")
    cluster.nodes.append(node)
    node.use(RELEASED)
    node.start()
    return node


def promote(node: NodeProcess, *arguments: str) -> None:
    """Promote a site as soon as the members allow it."""
    wait_until(lambda: at(node).run("cluster", "promote", *arguments).code == 0, WITHIN_S, lambda: troubles(node))


def test_two_sites_are_upgraded_promoted_and_downgraded(cluster_of: Callable[..., ClusterProcess]) -> None:
    """Each version hands the votes to the other one, and the way back stays open."""
    cluster = cluster_of(count=2)
    primary = start_released_primary(cluster)
    standby = [add_released_standby(cluster)]
    with Writers(cluster.nodes, count=2, is_calm=True) as writers:
        for interpreter, site, first, second in (
            (sys.executable, "b", standby, primary),
            (RELEASED, "a", primary, standby),
        ):
            for node in (*first, *second):
                restart(node, interpreter)
                if node is first[-1]:
                    promote(node, site)
                writers.wait_acknowledged(WRITES_BETWEEN_RESTARTS, WITHIN_S)
    assert writers.complaints(cluster.wait_same(writers.data_ids, WITHIN_S)) == []
    assert parts(standby[0]) == [("a", "voter"), ("a", "voter"), ("b", "learner")]
    assert [text for node in cluster.nodes for text in ALARMS if text in node.errors] == []
