"""Raft in complete nodes, in simulated time: slow links, starts, damaged files, full disks and changes of members."""

from collections.abc import Callable
from typing import TYPE_CHECKING

import pytest
import trio

from nacos_core.consensus.raft.configuration import RemoveMember
from nacos_core.consensus.raft.follower import Follower
from nacos_core.errors import DiskFull, MembershipRefused
from nacos_core.features.config.quota_commands import SetConfigQuota
from nacos_core.limits import DISTRO_LOAD_SECONDS
from support.distro_nodes import NAMES, Nodes, play
from support.slow import slow_after

if TYPE_CHECKING:
    from nacos_core._core import Log
    from nacos_core.consensus.membership.driver import ClusterDriver
    from simulation.nodes.machine import Process

MEGABYTE = 1_000_000


async def until(is_so: Callable[[], object], seconds: float = 20.0) -> None:
    with trio.fail_after(seconds):
        while not is_so():  # noqa: ASYNC110
            await trio.sleep(0.02)


async def roles(nodes: Nodes) -> list[str]:
    """Return the leader, then its followers, once all have applied a write."""
    await until(lambda: all(nodes[name].raft.leader_id for name in NAMES))
    await trio.sleep(1.1)  # the leader writes its default quotas
    await nodes["n1"]._proposer.apply(SetConfigQuota("public", "", None, 10 * MEGABYTE))
    await nodes["n1"].config.publish("app", "old")
    return sorted(NAMES, key=lambda name: not nodes[name].raft.is_leader)


def process(nodes: Nodes, name: str) -> Process:
    found = nodes.machines[name].process
    assert found is not None
    return found


def log(nodes: Nodes, name: str) -> Log:
    return process(nodes, name).log


def cluster(nodes: Nodes, name: str) -> ClusterDriver:
    found = nodes[name].cluster
    assert found is not None
    return found


def content(nodes: Nodes, name: str, data_id: str = "app") -> bytes | None:
    found = nodes[name].config.get(data_id)
    return None if found is None else found.content


def throttle(nodes: Nodes, bytes_per_second: int) -> None:
    for one in NAMES:
        for other in NAMES:
            nodes.wiring.throttle(one, other, bytes_per_second)


@pytest.mark.thorough
@pytest.mark.parametrize("position", [0, 1], ids=["leader", "follower"])
def test_large_write_on_slow_links_causes_no_election(position: int) -> None:
    """Each transfer takes 4 s: longer than every election timeout, and than the usual wait for a write."""

    async def story(nodes: Nodes) -> None:
        names = await roles(nodes)
        term, last_index = log(nodes, names[0]).term, log(nodes, names[0]).last_index
        throttle(nodes, MEGABYTE // 4)
        await nodes[names[position]].config.publish("large", "x" * MEGABYTE)
        await until(lambda: all(content(nodes, name, "large") for name in NAMES), 1)
        started_at = trio.current_time()
        await nodes[names[position]].config.publish("app", "new")
        assert trio.current_time() - started_at < 0.5, "no copy of the large write is under way"
        assert [log(nodes, name).term for name in NAMES] == [term] * 3
        assert log(nodes, names[0]).last_index == last_index + 2

    play(story)


@pytest.mark.thorough
def test_snapshot_on_a_slow_link_causes_no_election() -> None:
    """The leader needs the receiver for its majority. The receiver is ready only when it has caught up."""

    async def story(nodes: Nodes) -> None:
        leader, other, late = await roles(nodes)
        nodes.kill(late)
        await nodes[leader].config.publish("large", "x" * 2 * MEGABYTE)
        await until(lambda: log(nodes, leader).first_index > log(nodes, leader).last_index)
        term = log(nodes, leader).term
        throttle(nodes, MEGABYTE // 2)
        nodes.machines[late].start()
        await until(lambda: nodes.machines[late].process and nodes[late].raft.leader_id)
        nodes.kill(other)
        await until(lambda: nodes[late].is_serving, 12)
        assert content(nodes, late, "large")
        assert (nodes[leader].raft.is_leader, log(nodes, leader).term) == (True, term)

    play(story)


@pytest.mark.thorough
def test_member_without_a_leader_serves_its_last_write() -> None:
    async def story(nodes: Nodes) -> None:
        _, _, name = await roles(nodes)
        await nodes[name].config.publish("app", "last")
        await trio.sleep(0.5)
        for machine in nodes.machines.values():
            machine.crash(is_power_cut=True)
        nodes.machines[name].start()
        await until(lambda: nodes.machines[name].process and nodes[name].raft.is_asking_leader)
        await until(lambda: not nodes[name].raft.catching_up_reason(), 3.1)
        await trio.sleep(DISTRO_LOAD_SECONDS - 5)  # the others are silent, and may have instances
        await until(lambda: nodes[name].is_serving)
        assert content(nodes, name) == b"last"

    play(story)


@pytest.mark.thorough
def test_member_with_an_old_folder_catches_up_and_writes() -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, name = await roles(nodes)
        restore = nodes.machines[name].copy_folder()
        for _ in range(2):
            nodes.kill(name)
            await nodes.start(name)
            await nodes[name].config.publish("app", "new")
        nodes.kill(name)
        await trio.sleep(2)
        restore()
        await nodes.start(name)
        assert content(nodes, name) == b"new"
        await nodes[name].config.publish("app", "newer")
        assert content(nodes, leader) == b"newer"

    play(story)


def test_log_is_trimmed_by_its_size() -> None:
    async def story(nodes: Nodes) -> None:
        leader, *_ = await roles(nodes)
        for number in range(15):
            await nodes[leader].naming.register("db", "10.0.0.1", 80, ephemeral=False, metadata={"a": f"{number:1000}"})
        await trio.sleep(0.2)
        assert all(log(nodes, name).first_index >= log(nodes, name).snapshot_index > 0 for name in NAMES)

    play(story)


def test_follower_with_a_full_disk_refuses_writes_at_once() -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, full = await roles(nodes)
        nodes.machines[full].disk.fill()
        for number in range(3):
            await nodes[leader].config.publish("app", f"{number}" * MEGABYTE)
        with pytest.raises(DiskFull, match="disk of this server is full"):
            await nodes[full].config.publish("refused", "1")
        with pytest.raises(MembershipRefused, match="would stop all writes"):
            await cluster(nodes, leader).raft.change(RemoveMember(other))
        nodes.machines[full].disk.mend()
        await until(lambda: content(nodes, full) == content(nodes, leader) and not nodes[full].raft.disk_full)
        await nodes[full].config.publish("app", "new")
        assert content(nodes, leader, "refused") is None

    play(story)


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["killed", "cut off"])
def test_change_that_leaves_no_live_majority_is_refused(fault: str) -> None:
    """The member has failed at the very moment of the request, so the leader has not noticed it yet."""

    async def story(nodes: Nodes) -> None:
        leader, live, dead = await roles(nodes)
        raft = cluster(nodes, leader).raft
        (nodes.kill if fault == "killed" else nodes.isolate)(dead)
        for name in (live, leader):
            with pytest.raises(MembershipRefused, match=f"cluster remove {dead}:8848"):
                await raft.change(RemoveMember(name))
        with pytest.raises(MembershipRefused, match=f"does not answer the leader: choose {live}:8848 instead"):
            await raft.hand_over(dead)
        assert len((await raft.change(RemoveMember(dead))).voters) == 2
        await raft.hand_over(live)
        await until(lambda: nodes[live].raft.is_leader, 0.2)

    play(story)


@pytest.mark.thorough
def test_member_that_reaches_only_a_follower_does_not_disturb() -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, cut = await roles(nodes)
        term = log(nodes, leader).term
        nodes.separate(leader, cut)
        await trio.sleep(5)
        await nodes[other].config.publish("app", "new")
        nodes.heal()
        await until(lambda: content(nodes, cut) == b"new")
        assert [log(nodes, name).term for name in NAMES] == [term] * 3

    play(story)


def troubles(nodes: Nodes, name: str) -> list[str]:
    return [each.kind for each in nodes[name]._standing.troubles()]


def play_two_histories(seed: int) -> None:
    """The others have a shorter log than the holder for odd seeds, and a longer one for even seeds."""
    later_count = 1 if seed % 2 else 8

    async def story(nodes: Nodes) -> None:
        holder, forgetful, absent = await roles(nodes)
        nodes.kill(absent)
        restore = nodes.machines[forgetful].copy_folder()
        for number in range(4):
            await nodes[holder].config.publish("app", f"lost {number}")
        await trio.sleep(1)
        kept = log(nodes, holder).last_index, log(nodes, holder).last_term
        nodes.kill(holder)
        nodes.kill(forgetful)
        restore()
        await nodes.start(forgetful, absent)
        await until(lambda: nodes[absent].raft.leader_id)
        for _ in range(later_count):
            await nodes[absent].config.publish("app", "other")

        nodes.machines[holder].start()
        for _ in range(1500):
            await trio.sleep(0.01)
            assert not nodes[holder].is_serving, "it serves its own history"
        assert troubles(nodes, holder) == ["other_history", "no_spare"]
        assert troubles(nodes, absent) == ["other_history", "no_spare"], "the majority is not behind"
        await nodes[absent].config.publish("app", "still works")

        for name in NAMES:
            nodes.kill(name)
        nodes.machines[holder].start()
        await trio.sleep(30)
        assert (nodes[holder].is_serving, troubles(nodes, holder)[0]) == (False, "other_history")
        assert (log(nodes, holder).last_index, log(nodes, holder).last_term) == kept
        assert content(nodes, holder) == b"lost 3"

    play(story, seed=seed)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", slow_after(2, range(1, 9)))
def test_member_with_writes_that_the_others_lost_refuses_clients_and_keeps_them(seed: int) -> None:
    play_two_histories(seed)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [1, 2])
def test_mutant_that_overlooks_another_history_is_detected(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Follower, "is_contradicted", lambda self, message: False)
    unnoticed = pytest.RaisesExc(AssertionError, match=r"its own history|other_history")
    with pytest.RaisesGroup(unnoticed, allow_unwrapped=True):
        play_two_histories(seed)


@pytest.mark.parametrize("position", [0, 1], ids=["leader", "follower"])
def test_hanging_disk_is_a_trouble_and_its_leader_hands_over(position: int, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(nodes: Nodes) -> None:
        names = await roles(nodes)
        hanging, other = names[position], names[2]
        with monkeypatch.context() as patch:
            patch.setattr(nodes.machines[hanging].disk, "sync_seconds", lambda: 15.0)
            await nodes[other].config.publish("app", "new")
            await trio.sleep(3)
            assert "disk_hangs" not in troubles(nodes, hanging), "a slow sync is only logged"
            await trio.sleep(6)
        assert [{"disk_hangs", "no_spare"} <= set(troubles(nodes, name)) for name in NAMES] == [True] * 3
        assert nodes[other].raft.leader_id not in ("", hanging)
        await nodes[other].config.publish("app", "newer")
        await until(lambda: not any(troubles(nodes, name) for name in NAMES))
        assert content(nodes, hanging) == b"newer"

    play(story)
