"""What happens when operators edit the member list, lose volumes or copy folders. Complete nodes in simulated time."""

import random
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import wraps
from typing import TYPE_CHECKING, Any

import pytest
import trio

from nacos_core._core import LogError
from nacos_core.consensus.membership import rivals
from nacos_core.consensus.membership.requests import Introduction
from nacos_core.consensus.raft.configuration import AddMember, Configuration, Member, RemoveMember
from nacos_core.errors import CallRefused, MembershipRefused, NacosCoreError
from simulation.links import LinkProfile
from simulation.node import NodeProfile
from simulation.nodes.machine import Machine, Process
from simulation.nodes.network import Wiring
from simulation.nodes.scheduling import TrioTimeline, run

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.node import Node


class Host(Machine):
    """A machine that reports the error of a node which then closes its log in order."""

    def _leave(self) -> None:
        pass


class Site(trio.abc.Instrument):
    """Machines with host names of one letter. A member list is a string of such letters."""

    def __init__(self) -> None:
        self.timeline = TrioTimeline(1)
        self.wiring = Wiring(self.timeline, LinkProfile(), lambda *sent: None)
        self.nursery: trio.Nursery
        self.machines: dict[str, Machine] = {}
        self.errors: dict[str, str] = {}
        """Why nodes have ended, by host."""
        self.leading: set[str] = set()
        """Hosts that have led since this was last cleared."""
        self._count = 0

    def __getitem__(self, host: str) -> Node:
        process = self.machines[host].process
        assert process is not None, f"{host} is not running: {self.errors}"
        return process.node

    def cluster(self, host: str) -> ClusterDriver:
        cluster = self[host].cluster
        assert cluster is not None
        return cluster

    def start(self, host: str, listed: str = "", *, folder: object = None, join: str | None = None) -> None:
        """Start a node with an empty folder, or with one that ``copy`` has returned."""
        self._count += 1
        machine = self.machines[host] = Host(
            node_id=f"{host}{self._count}",
            host_name=host,
            wiring=self.wiring,
            nursery=self.nursery,
            profile=NodeProfile(),
            owner=self,
            cluster=",".join(f"{each}:8848" for each in listed) or None,
            join=join and f"{join}:8848",
        )
        if folder is not None:
            machine._storage = folder  # type: ignore[assignment]
        machine.start()

    async def form(self, listed: str) -> None:
        for host in listed:
            self.start(host, listed if len(listed) > 1 else "")
        await self.ready(listed)
        await self.write(listed[0], "first")
        await trio.sleep(0.5)

    def copy(self, host: str) -> object:
        return self.machines[host]._storage.copy()

    def stop(self, host: str) -> object:
        """Kill a node and return its folder."""
        folder = self.copy(host)
        self.machines.pop(host).crash(is_power_cut=False)
        return folder

    def separate(self, one: str, other: str, *, is_cut: bool = True) -> None:
        ids = self.machines[one].node_id, self.machines[other].node_id
        for pair in (ids, ids[::-1]):
            (self.wiring.cut if is_cut else self.wiring.mend)(*pair)

    async def until(self, condition: Callable[[], object], seconds: float = 15) -> None:
        with trio.fail_after(seconds):
            while not condition():  # noqa: ASYNC110
                await trio.sleep(0.02)

    async def ready(self, hosts: str) -> None:
        await self.until(lambda: all(self.machines[each].process and self[each].is_serving for each in hosts))

    async def write(self, host: str, content: str) -> None:
        with trio.fail_after(15):
            while True:
                try:
                    await self[host].config.publish("app", content)
                except NacosCoreError:
                    await trio.sleep(0.1)
                else:
                    return

    def read(self, host: str) -> str | None:
        found = self[host].config.get("app")
        return None if found is None else found.content.decode()

    def voters(self, host: str) -> str:
        configuration = self[host].raft.machine.state.configuration
        assert configuration is not None
        return "".join(sorted(each.address[0] for each in configuration.members if each.part == "voter"))

    def troubles(self, host: str) -> list[tuple[str, str]]:
        return [(each.kind, "".join(name[0] for name in each.members)) for each in self.cluster(host).troubles()]

    def after_task_step(self, task: trio.lowlevel.Task) -> None:
        for host, machine in self.machines.items():
            if machine.process is not None:
                with suppress(LogError):  # a node that ends with an error has closed its log
                    machine.process.wake_sync()
                if machine.process.replica.is_leader:
                    self.leading.add(host)

    def on_failed(self, machine: Machine, error: Exception) -> None:
        self.errors[machine.host_name] = str(error)
        machine.crash(is_power_cut=False)

    def on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        pass

    def on_started(self, process: object) -> None:
        pass

    on_stopped = on_left = on_started


def simulated(story: Callable[..., Awaitable[None]]) -> Callable[..., None]:
    """Run a test in simulated time, with the fixture ``site``."""

    @wraps(story)
    def test(site: Site, **parameters: object) -> None:
        async def main() -> None:
            async with trio.open_nursery() as site.nursery:
                site.nursery.start_soon(site.timeline.run)
                await story(site, **parameters)
                for machine in site.machines.values():
                    machine.crash(is_power_cut=False)
                site.nursery.cancel_scope.cancel()

        run(main, random.Random(1), site)

    return test


def slow(*values: object) -> Any:
    return pytest.param(*values, marks=pytest.mark.slow)


@pytest.fixture
def site() -> Site:
    return Site()


# --- longer and shorter lists ----------------------------------------------------------------------------------------


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("before", "after"), [("a", "abc"), ("c", "abc"), slow("abc", "abcde")])
@simulated
async def test_longer_list_adds_voters(site: Site, before: str, after: str) -> None:
    await site.form(before)
    site.start(before[0], after, folder=site.stop(before[0]))
    await site.ready(before)
    await site.until(lambda: site.troubles(before[0]))
    new = "".join(host for host in after if host not in before)
    assert site.troubles(before[0]) == [("not_a_member", host) for host in new]
    for host in new:
        site.start(host, after)
    await site.ready(after)
    await site.until(lambda: site.voters(new[0]) == after and not site.troubles(before[0]))
    assert site.read(new[0]) == "first"
    for host in before[: len(after) // 2]:
        site.stop(host)
    await site.write(new[0], "second")


@pytest.mark.thorough
@simulated
async def test_shorter_list_removes_nobody_and_is_reported(site: Site) -> None:
    await site.form("abc")
    site.start("a", "ab", folder=site.stop("a"))
    await site.ready("a")
    await site.until(lambda: site.troubles("a"))
    assert (site.troubles("a"), site.voters("a")) == ([("not_listed", "c")], "abc")
    await site.write("a", "second")
    await site.cluster("a").change_members(RemoveMember(site["c"].identity.node_id))
    await trio.sleep(1)
    assert site.troubles("a") == site.troubles("b") == [], "the list of b cannot know of the removal"


@pytest.mark.thorough
@simulated
async def test_learner_asks_for_its_vote(site: Site) -> None:
    """Members of 0.1.0 that returned empty are learners."""
    await site.form("abc")
    site.start("d", "dx")
    await site.until(lambda: site.machines["d"].process)
    await site.cluster("a").change_members(AddMember(Member(site["d"].identity.node_id, "d:8848", 9849, "learner")))
    await site.until(lambda: site.voters("a") == "abcd")


# --- empty folders ---------------------------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize("listed", ["abc", slow("abcde")])
@simulated
async def test_members_return_empty_one_after_another(site: Site, listed: str) -> None:
    """The next member stops as soon as the last one is ready, as in a rolling restart."""
    await site.form(listed)
    for host in reversed(listed):
        site.stop(host)
        site.start(host, listed)
        await site.ready(host)
        assert site.voters(host) == listed
    assert site.read("a") == "first"
    await site.write("a", "second")


@pytest.mark.thorough
@simulated
async def test_new_address_in_the_list_replaces_a_dead_member(site: Site) -> None:
    await site.form("abc")
    for old, new, listed in (("a", "d", "bcd"), ("b", "e", "cde"), ("c", "f", "def")):
        site.stop(old)
        site.start(new, listed)
        await site.ready(new)
        await site.until(lambda: site.voters(new) == listed, 0.5)  # noqa: B023
    assert site.read("f") == "first"
    await site.write("f", "second")


@pytest.mark.thorough
@pytest.mark.parametrize(("down", "listed"), [("", "bcd"), slow("a", "bd"), slow("a", "bcdx"), slow("a", "abcd")])
@simulated
async def test_doubtful_list_replaces_nobody(site: Site, down: str, listed: str) -> None:
    await site.form("abc")
    if down:
        site.stop(down)
    site.start("d", listed)
    await site.ready("d")
    await trio.sleep(1)
    assert site.voters("d") == "abcd"


@pytest.mark.thorough
@simulated
async def test_majority_without_data_is_reported(site: Site) -> None:
    await site.form("abc")
    for host in "ab":
        site.stop(host)
    await trio.sleep(2)
    for host in "ab":
        site.start(host, "abc")
    await site.until(lambda: site.troubles("c"))
    assert site.troubles("c") == [("lost_data", "ab")]
    await site.until(lambda: "cluster recover" in site.cluster("a").waiting_for)
    assert (site["a"].is_serving, site.read("c")) == (False, "first")


# --- new addresses ---------------------------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize("after", ["xyz", "bca", slow("bac"), slow("axy")])
@simulated
async def test_members_are_found_at_new_addresses(site: Site, after: str) -> None:
    await site.form("abc")
    ids = [site[host].identity.node_id for host in "abc"]
    for host, folder in zip(after, [site.stop(host) for host in "abc"], strict=True):
        site.start(host, after, folder=folder)
    await site.ready(after)
    await site.write(after[0], "second")
    state = site[after[0]].raft.machine.state
    wanted = [(node_id, f"{host}:8848", 9849) for node_id, host in zip(ids, after, strict=True)]
    await site.until(lambda: all(state.configuration and state.configuration.has_at(*each) for each in wanted))
    await site.until(lambda: not any(site.troubles(host) for host in after))
    assert [site.read(host) for host in after] == ["second"] * 3


@pytest.mark.thorough
@simulated
async def test_empty_node_does_not_replace_a_member_that_has_moved(site: Site) -> None:
    await site.form("abc")
    moved_id = site["b"].identity.node_id
    folders = [site.stop(host) for host in "abc"]
    site.start("b", "abx")
    site.start("a", "abx", folder=folders[0])
    site.start("x", "abx", folder=folders[1])
    await site.ready("abx")
    await site.until(lambda: site.voters("a") == "abx")
    assert site["x"].identity.node_id == moved_id
    assert not site.cluster("x").is_removed


# --- copies ----------------------------------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(("source", "winner"), [("p", "a"), slow("b", "b")])
@pytest.mark.parametrize("pause_seconds", [0, 3])
@simulated
async def test_copies_of_one_folder_have_one_leader(site: Site, source: str, winner: str, pause_seconds: int) -> None:
    await site.form(source)
    folders = [site.copy(source), site.copy(source), site.stop(source)]
    site.leading.clear()
    for host, folder in zip("cba", folders, strict=True):
        site.start(host, "abc", folder=folder)
        await trio.sleep(pause_seconds)
    await site.ready(winner)
    assert site.leading == {winner}
    assert site.errors.keys() == {*"abc"} - {winner}
    for host, error in site.errors.items():
        assert "copies of one data folder" in error
        site.start(host, "abc")
    await site.ready("abc")
    assert [site.read(host) for host in "abc"] == ["first"] * 3


@simulated
async def test_copies_that_cannot_reach_each_other_have_one_leader(site: Site) -> None:
    await site.form("p")
    folders = [site.copy("p"), site.stop("p")]
    site.leading.clear()
    for host, folder in zip("ab", folders, strict=True):
        site.start(host, "ab", folder=folder)
    site.separate("a", "b")
    await trio.sleep(5)
    assert (site.leading, site["b"].is_serving) == ({"a"}, False)
    assert site.cluster("b").waiting_for.startswith("waiting for a:8848")


@pytest.mark.thorough
@pytest.mark.parametrize(("listed", "join"), [("abcd", None), slow("", "b"), slow("", None)])
@simulated
async def test_copy_of_a_running_member_does_not_start(site: Site, listed: str, join: str | None) -> None:
    await site.form("abc")
    site.start("d", listed, folder=site.copy("a"), join=join)
    await site.until(lambda: site.errors)
    assert "a:8848 have copies of one data folder" in site.errors["d"]
    await site.write("a", "second")
    assert site.voters("a") == "abc"


@pytest.mark.thorough
@simulated
async def test_member_stops_if_its_copy_has_taken_its_place(site: Site) -> None:
    await site.form("abc")
    copy, original = site.copy("a"), site.stop("a")
    site.start("d", "bcd", folder=copy)
    await site.until(lambda: site.voters("b") == "bcd")
    site.start("a", "abc", folder=original)
    await site.until(lambda: site.errors)
    assert [*site.errors] == ["a"]
    await site.write("d", "second")


@pytest.mark.thorough
@simulated
async def test_copy_from_before_the_growth_does_not_lead(site: Site) -> None:
    await site.form("a")
    old = site.copy("a")
    for host in "bc":
        site.start(host, "abc")
    await site.ready("bc")
    site.stop("a")
    await site.write("b", "second")
    site.leading.clear()
    site.start("a", "abc", folder=old)
    await site.until(lambda: site.errors)
    assert "old copy" in site.errors["a"]
    assert "a" not in site.leading


@pytest.mark.thorough
@pytest.mark.parametrize("is_cut", [False, True])
@simulated
async def test_single_nodes_with_one_list_do_not_both_go_on(site: Site, is_cut: bool) -> None:
    for host in "ab":
        await site.form(host)
    for host in "ab":
        site.start(host, "abc", folder=site.stop(host))
    if is_cut:
        site.separate("a", "b")
        await site.ready("ab")
        site.separate("a", "b", is_cut=False)
    await site.until(lambda: site.errors)
    await site.ready("a")
    assert "has that of cluster" in site.errors["b"]
    await site.write("a", "second")


@pytest.mark.thorough
@simulated
async def test_other_cluster_in_the_list_is_reported(site: Site) -> None:
    await site.form("abc")
    await site.form("x")
    site.start("a", "abcx", folder=site.stop("a"))
    await site.ready("a")
    await site.until(lambda: site.troubles("a"))
    assert (site.troubles("a"), site.errors) == ([("other_cluster", "x")], {})


# --- users' data ------------------------------------------------------------------------------------------------------


async def start_unused(site: Site, host: str) -> object:
    """Return the folder of a single node that no user has written to."""
    site.start(host)
    await site.ready(host)
    await trio.sleep(0.5)
    return site.stop(host)


async def grow_after_an_unused_cluster(site: Site) -> None:
    """Node c has the data. It gets the list after a and b have formed a cluster from an unused folder."""
    await site.form("c")
    used = site.stop("c")  # a real single node has no port for peers either
    site.start("a", "abc", folder=await start_unused(site, "a"))
    site.start("b", "abc")
    await site.ready("ab")
    site.start("c", "abc", folder=used)
    await site.until(lambda: "c" in site.errors or len(site.errors) == 2, 10)
    assert "c" not in site.errors, "the node with the data has yielded"


@pytest.mark.thorough
@simulated
async def test_unused_cluster_yields_to_a_node_with_data(site: Site) -> None:
    await grow_after_an_unused_cluster(site)
    for host in "ab":
        assert "This node holds 0 configurations; c:8848 holds 1 configuration (last change 20" in site.errors[host]
        assert "move the data folder of this node aside" in site.errors[host]
        site.start(host, "abc")
    await site.ready("abc")
    assert [site.read(host) for host in "abc"] == ["first"] * 3


@pytest.mark.thorough
def test_mutant_that_ignores_data_is_detected(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rivals, "_compare_data", lambda own, other, found: 0)
    with pytest.RaisesGroup(pytest.RaisesExc(AssertionError, match="has yielded")):
        simulated(grow_after_an_unused_cluster)(site)


@pytest.mark.thorough
@simulated
async def test_unused_member_that_has_yielded_does_not_serve_again(site: Site) -> None:
    """Its supervisor starts it again with the same folder."""
    await grow_after_an_unused_cluster(site)
    await site.ready("c")
    site.errors.clear()
    for host in "ab":
        site.machines[host].start()
    await site.until(lambda: len(site.errors) == 2, 0.4)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("order", "is_copy"),
    [("together", False), ("unused first", True), ("cut", False), slow("together", True), slow("cut", True)],
)
@simulated
async def test_unused_node_yields_although_it_is_first(site: Site, order: str, is_copy: bool) -> None:
    site.start("a")
    await site.ready("a")
    await trio.sleep(0.5)
    copy, unused = site.copy("a"), site.stop("a")
    site.start("b", folder=copy if is_copy else None)
    await site.ready("b")
    await site.write("b", "first")
    await trio.sleep(0.5)
    used = site.stop("b")
    site.start("a", "ab", folder=unused)
    if order == "unused first":
        await site.ready("a")
    site.start("b", "ab", folder=used)
    if order == "cut":
        site.separate("a", "b")
        await site.ready("ab")
        site.separate("a", "b", is_cut=False)
    await site.until(lambda: site.errors)
    await site.ready("b")
    assert ([*site.errors], site.read("b")) == (["a"], "first")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("kind", ["persistent instance", "removed configuration", "write before a crash"])
@simulated
async def test_any_write_of_a_user_outranks_an_unused_node(site: Site, kind: str) -> None:
    unused = await start_unused(site, "a")
    site.start("b")
    await site.ready("b")
    if kind == "persistent instance":
        await site["b"].naming.register("orders", "10.0.0.1", 80, ephemeral=False)
    else:
        await site.write("b", "first")
    if kind == "removed configuration":
        await site["b"].config.remove("app")
    if kind != "write before a crash":
        await trio.sleep(0.5)
    used = site.stop("b")
    site.start("a", "ab", folder=unused)
    await site.ready("a")
    site.start("b", "ab", folder=used)
    await site.until(lambda: site.errors)
    assert [*site.errors] == ["a"]


@pytest.mark.thorough
@simulated
async def test_member_that_founds_its_own_cluster_reports_both_sides(site: Site) -> None:
    await site.form("abc")
    site.stop("a")
    site.start("a", "a")
    await site.ready("a")
    for name in ("one", "two"):
        await site["a"].config.publish(name, "acknowledged")
    await site.until(lambda: [kind for kind, _ in site.troubles("a")] == ["two_clusters"])
    await trio.sleep(0.5)
    site.start("a", "abc", folder=site.stop("a"))
    await site.until(lambda: site.errors)
    assert re.search(r"holds 2 configurations \(last change .*holds 1 configuration \(last.* aside", site.errors["a"])
    assert not re.search("empty|delete", site.errors["a"])


# --- removal ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("asked", [slow("leader"), "follower"])
@pytest.mark.thorough
@simulated
async def test_removal_that_ends_the_majority_is_refused(site: Site, asked: str) -> None:
    await site.form("abc")
    leader, live, dead = sorted("abc", key=lambda host: not site[host].raft.is_leader)
    ids = {host: site[host].identity.node_id for host in "abc"}
    site.stop(dead)
    cluster = site.cluster(leader if asked == "leader" else live)
    for host in (leader, live):
        with pytest.raises((MembershipRefused, CallRefused), match=f"`nacos-core cluster remove {dead}:8848`"):
            await cluster.change_members(RemoveMember(ids[host]))
    await cluster.change_members(RemoveMember(ids[dead]))
    await site.write(live, "second")


@pytest.mark.thorough
@simulated
async def test_newcomer_keeps_an_unlisted_member_that_others_reach(site: Site) -> None:
    await site.form("abc")
    unlisted = next(host for host in "abc" if not site[host].raft.is_leader)
    site.start("d", "abcd".replace(unlisted, ""))
    site.separate("d", unlisted)
    await site.ready("d")
    await trio.sleep(1)
    assert site.voters("d") == "abcd"


@pytest.mark.thorough
@simulated
async def test_join_with_the_address_of_a_running_member_is_refused(site: Site) -> None:
    await site.form("abc")
    leader, follower, _ = sorted("abc", key=lambda host: not site[host].raft.is_leader)
    with pytest.raises(MembershipRefused, match="address of a running member"):
        await site.cluster(leader).change_members(AddMember(Member("other", f"{follower}:8848", 9849, "joining")))
    assert site.voters(leader) == "abc"


@pytest.mark.thorough
@simulated
async def test_recovered_node_goes_on_when_one_old_member_returns(site: Site) -> None:
    await site.form("abc")
    old_folders = [site.stop(host) for host in "abc"]
    await site.form("a")  # like a recovered folder: one voter, and a new cluster id
    site.start("a", "abc", folder=site.stop("a"))
    await site.ready("a")
    site.start("c", "abc", folder=old_folders[2])
    await trio.sleep(12)
    assert "a" not in site.errors
    await site.write("a", "after the recovery")


@pytest.mark.thorough
@simulated
async def test_distant_newcomer_gets_its_vote_under_steady_writes(site: Site) -> None:
    await site.form("abc")
    leader = next(host for host in "abc" if site[host].raft.is_leader)

    async def keep_writing() -> None:
        while True:
            writes.start_soon(site.write, leader, str(trio.current_time()))
            await trio.sleep(0.02)

    async with trio.open_nursery() as writes:
        writes.start_soon(keep_writing)
        site.start("d", "abcd")
        usual, distant = site.wiring.delay_seconds, site.machines["d"].node_id
        site.wiring.delay_seconds = lambda *ends: 0.04 if distant in ends else usual(*ends)
        await site.ready("d")
        writes.cancel_scope.cancel()
    assert site.voters(leader) == "abcd"


def test_uncommitted_configuration_of_a_newcomer_makes_no_rival() -> None:
    """The only voter sent the promotion of b before its own disk had it, and crashed."""
    a, b = Member("a", "a:8848", 9849), Member("b", "b:8848", 9849)
    alone, both = Configuration.make("cluster", [a]), Configuration.make("cluster", [a, b])
    own = Introduction("a", a.address, 9849, "", 5, alone, committed_configuration_index=5)
    for committed_index, is_rival in ((5, False), (6, True)):
        other = Introduction("b", b.address, 9849, "", 6, both, committed_configuration_index=committed_index)
        assert isinstance(rivals.admit(own, (a.address, b.address), {b.address: other}), rivals.Stop) is is_rival
