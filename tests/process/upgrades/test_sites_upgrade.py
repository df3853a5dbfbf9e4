"""Sites and members of 0.3.0, which would drop them: a site waits for the upgrade, and then refuses that version."""

from __future__ import annotations

from typing import TYPE_CHECKING

from process.consensus.test_two_sites import add, at, parts, troubles, wait_trouble
from process.upgrades.test_rolling_upgrade import RELEASED_0_3, WITHIN_S
from process.upgrades.test_rolling_upgrade import pytestmark as pytestmark
from support.cluster_process import free_ports, wait_for_log, wait_ready, wait_until

if TYPE_CHECKING:
    from collections.abc import Callable

    from support.cluster_process import ClusterProcess


def test_site_waits_for_the_upgrade_and_then_refuses_older_members(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of(count=2)
    old, new = cluster.nodes
    old.use(RELEASED_0_3)
    cluster.start()
    new.end(within_s=WITHIN_S)
    new.arguments += ["--site", "a"]
    new.start()
    wait_trouble(new, f"is not in a site yet: the upgrade to 0.4.0 is not finished: upgrade and start {old.address}")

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
