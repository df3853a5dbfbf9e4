"""A retired machine of 0.4.0 promotes itself when it hears of a forced promotion. Upgraded members must ignore it."""

from __future__ import annotations

import shutil
import sys
from typing import TYPE_CHECKING

from compatibility.process.test_finish_upgrade import finish
from compatibility.process.test_rolling_upgrade import RELEASED_0_4, SLOW_MARKS, WITHIN_S, wait_for_version
from features.sites.process.test_sites_upgrade import add_released_standby, promote, start_released_primary
from features.sites.process.test_two_sites import add, at, two_sites
from nacos_core.replication.versions import VERSION
from support.cluster_process import read, wait_for_log, wait_published, wait_ready, wait_until

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from support.cluster_process import ClusterProcess
    from support.node_process import NodeProcess

pytestmark = SLOW_MARKS

REFUSAL = "cluster version 7: upgrade node"


def write_everywhere(content: str, *nodes: NodeProcess) -> None:
    wait_published(nodes[0], "app", content)
    wait_until(lambda: all(read(node, "app") == content for node in nodes), WITHIN_S, lambda: f"{content} is missing")


def launch_until(node: NodeProcess, text: str) -> None:
    """Start a node, and wait until this start has logged the text."""
    start = len(node.errors)
    node.launch()
    wait_until(lambda: text in node.errors[start:], WITHIN_S, lambda: node.errors[start:])


def let_promote_itself(retired: NodeProcess, member: NodeProcess) -> None:
    """Let the retired machine meet a stopped member, whose folder is then put back as it was."""
    copy = shutil.copytree(member.data, member.folder / "copy")
    member.launch()
    launch_until(retired, "this site is the primary after a forced promotion")
    member.kill()
    wait_ready(retired)
    wait_published(retired, "stale", "of the retired machine")
    retired.kill()
    shutil.rmtree(member.data)
    copy.rename(member.data)


def test_machine_that_has_promoted_itself_replaces_no_data(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of(count=1)
    (a,) = start_released_primary(cluster)
    retired = add_released_standby(cluster)
    write_everywhere("old", a, retired)
    retired.kill()
    b = add_released_standby(cluster)
    at(a).ok("cluster", "remove", retired.address)
    write_everywhere("before the promotion", a, b)
    a.kill()
    promote(b, "b", "--force", "--yes")
    a.start()
    write_everywhere("after the promotion", b, a)
    a.end()
    b.end()  # it still has 0.4.0, and would take the term of the retired machine from the other member
    let_promote_itself(retired, a)

    b.use(sys.executable)
    b.start()
    a.use(sys.executable)
    a.start()
    wait_for_version([a, b], VERSION)
    a.end()
    assert finish(b) == 0
    retired.start()

    launch_until(a, REFUSAL)
    wait_ready(a)
    write_everywhere("a has missed the end of the upgrade", b, a)
    wait_for_log(a, "before 0.7.0 is no longer possible")

    b.kill()
    a.kill()
    launch_until(a, REFUSAL)
    b.start()
    wait_ready(a)
    write_everywhere("a has restarted alone", b, a)

    b.end()
    a.end()
    shutil.rmtree(a.data)
    a.arguments = ["--site", "a", "--standby", "--join", b.address]
    launch_until(a, "may be a retired machine")
    b.start()
    wait_ready(a)
    write_everywhere("a has joined with an empty folder", b, a)
    assert [read(node, "stale") for node in (a, b)] == [None, None]


def test_new_cluster_with_sites_refuses_0_4_0(cluster_of: Callable[..., ClusterProcess]) -> None:
    _, (a,), (b,) = two_sites(cluster_of, 1)
    wait_for_log(a, "before 0.7.0 is no longer possible")
    b.end()
    shutil.rmtree(b.data)
    b.use(RELEASED_0_4)
    launch_until(b, REFUSAL)


def test_member_that_boots_an_old_disk_replaces_no_data(cluster_of: Callable[..., ClusterProcess]) -> None:
    """The stale machine is still a member, so the others connect to it by themselves."""
    cluster = cluster_of(count=1)
    (a,) = start_released_primary(cluster)
    stale = add_released_standby(cluster)
    stale.end()
    old_disk = shutil.copytree(stale.data, stale.folder / "old")
    a.kill()
    stale.start()
    promote(stale, "b", "--force", "--yes")
    a.start()
    write_everywhere("after the promotion", stale, a)
    a.end()
    stale.end()
    swap(stale.data, old_disk)
    let_promote_itself(stale, a)
    swap(stale.data, old_disk)

    for node in (stale, a):
        node.use(sys.executable)
        node.start()
    promote(a, "a")
    b = add(cluster, "--site", "b", "--standby")
    wait_ready(b)
    write_everywhere("upgraded", a, b)
    wait_for_version([a], VERSION)
    b.end()
    stale.end()
    assert finish(a) == 0
    swap(stale.data, old_disk)
    stale.use(RELEASED_0_4)
    stale.start()

    launch_until(b, REFUSAL)
    wait_ready(b)
    write_everywhere("b has missed the end of the upgrade", a, b)
    b.end()
    shutil.rmtree(b.data)
    launch_until(b, REFUSAL)
    wait_ready(b)
    write_everywhere("b has joined with an empty folder", a, b)
    assert [read(node, "stale") for node in (a, b)] == [None, None]


def swap(one: Path, other: Path) -> None:
    aside = one.rename(one.with_name("aside"))
    other.rename(one)
    aside.rename(other)
