"""Complete nodes in simulated time: members whose data differs, and members of other versions."""

from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
import trio

from nacos_core import open_node
from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.cluster.replicas.tasks.comparisons import Comparisons, Judged
from nacos_core.features.cluster.replicas.tasks.versions import Versions
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.features.namespaces.state import Namespace, Namespaces
from nacos_core.replication.commands import Command
from nacos_core.replication.versions import VERSION, VersionState, encode_record
from support import distro_nodes
from support.distro_nodes import NAMES, Nodes, play

if TYPE_CHECKING:
    from nacos_core.node import Node

CREATE = CreateNamespace("dev", "Development")
KEY = ("public", "DEFAULT_GROUP", "a")
INTERVAL_SECONDS = 2.0
LEADERLESS_SECONDS = 4.0


@pytest.fixture(autouse=True)
def _short_times(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulated seconds cost processor time."""
    for name, seconds in (("INTERVAL", INTERVAL_SECONDS), ("LEADERLESS", LEADERLESS_SECONDS), ("RETRY", 0.2)):
        monkeypatch.setattr(f"{Comparisons.__module__}.{name}_SECONDS", seconds)


async def until(is_so: Callable[[], object], seconds: float = 5, step_seconds: float = 0.05) -> None:
    with trio.fail_after(seconds):
        while not is_so():  # noqa: ASYNC110
            await trio.sleep(step_seconds)


async def settle(nodes: Nodes) -> list[Node]:
    """Wait for the comparisons of the start, and return the nodes, the leader first."""
    found = [nodes[name] for name in nodes.machines]
    await until(lambda: all(comparisons(node).compared_index for node in found), 10)
    await trio.sleep(0.5)
    return sorted(found, key=lambda node: not node.raft.is_leader)


async def apply(node: Node, command: Command) -> object:
    return await node._proposer.apply(command)


def comparisons(node: Node) -> Comparisons:
    return node._context.own(Comparisons)


def troubles(node: Node) -> list[str]:
    return [each.kind for each in comparisons(node).troubles()]


def break_namespaces(node: Node, remains: str = "") -> None:
    """Let each creation of a namespace fail on this node, after it has stored ``remains``."""
    namespaces = node.state_machine[Namespaces]

    def fail(namespace: Namespace) -> bool:
        if remains:
            Namespaces.create(namespaces, Namespace(remains, "", None))
        raise MemoryError

    namespaces.create = fail


def corrupt(node: Node, content: bytes = b"corrupt") -> None:
    node.hub.configs.put(*KEY, content, type="text", now_ms=1)


def are_equal(members: list[Node]) -> bool:
    first, *others = (node.state_machine.freeze().encode() for node in members)
    return all(each == first for each in others)


def repairs(members: list[Node]) -> list[int]:
    return [comparisons(node).repairs_count for node in members]


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("count", "failing"), [(3, [1]), (3, [0, 1]), (2, [0]), (5, [0, 3])])
def test_member_that_fails_a_command_stops_serving_and_repairs_itself(
    count: int, failing: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(distro_nodes, "NAMES", tuple(f"n{number}" for number in range(1, count + 1)))

    async def story(nodes: Nodes) -> None:
        members = await settle(nodes)
        for at in failing:
            break_namespaces(members[at])
        assert await apply(next(node for at, node in enumerate(members) if at not in failing), CREATE) is True
        await until(lambda: troubles(members[failing[0]]) == ["state_differs"], 0.8, 0.001)
        assert not members[failing[0]].is_serving
        await until(lambda: repairs(members) == [int(at in failing) for at in range(count)], 10)
        await until(lambda: all(node.is_serving and not troubles(node) for node in members), 10)
        assert all(node.state_machine[Namespaces].get("dev") for node in members)
        assert not any(members[at].raft.is_leader for at in failing)

    play(story)


@pytest.mark.thorough
@pytest.mark.parametrize("at", [0, 1])
def test_silent_difference_is_repaired_under_load_and_stays_repaired(at: int) -> None:
    async def story(nodes: Nodes) -> None:
        members = await settle(nodes)
        corrupt(members[at])
        with trio.fail_after(INTERVAL_SECONDS + 5):
            while not any(repairs(members)):
                await members[2].config.publish("b", str(trio.current_time()))
                await trio.sleep(0.2)
        assert repairs(members) == [int(each == at) for each in range(3)]
        name = members[at].raft.node_id
        await trio.sleep(0.2)
        nodes.kill(name)
        await trio.sleep(0.2)
        await nodes.start(name)
        members = await settle(nodes)
        assert are_equal(members)
        assert nodes[name].hub.configs.get(*KEY) is None
        assert repairs([nodes[name]]) == [0]

    play(story)


@pytest.mark.thorough
@pytest.mark.parametrize("remains", [("", "", ""), ("x", "y", "z")])
def test_entry_that_fails_on_all_members_does_not_stop_them(remains: tuple[str, ...]) -> None:
    async def story(nodes: Nodes) -> None:
        members = await settle(nodes)
        for node, each in zip(members, remains, strict=True):
            break_namespaces(node, each)
        with pytest.raises(OutcomeUnknown):
            await apply(members[1], CREATE)
        await trio.sleep(1.5)
        assert repairs(members) == ([0, 1, 1] if any(remains) else [0, 0, 0])
        assert all(node.is_serving and not troubles(node) for node in members)
        await members[1].config.publish("b", "1")
        assert are_equal(members)

    play(story)


@pytest.mark.thorough
def test_dispute_overwrites_nothing_until_the_absent_member_decides_it() -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, absent = await settle(nodes)
        nodes.kill(absent.raft.node_id)
        corrupt(leader)
        await other.config.publish("b", "1")
        await until(lambda: troubles(leader) == troubles(other) == ["state_disputed"], INTERVAL_SECONDS + 5)
        assert (leader.is_serving, other.is_serving, repairs([leader, other])) == (True, True, [0, 0])
        await nodes.start(absent.raft.node_id)
        await until(lambda: repairs([leader, other]) == [1, 0] and not troubles(other), 10)
        assert leader.hub.configs.get(*KEY) is None

    play(story)


@pytest.mark.thorough
def test_data_that_changes_without_an_entry_decides_between_two_members(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(distro_nodes, "NAMES", NAMES[:2])

    async def story(nodes: Nodes) -> None:
        members = await settle(nodes)
        await trio.sleep(INTERVAL_SECONDS + 0.5)
        corrupt(members[0])
        await until(lambda: repairs(members) == [1, 0], INTERVAL_SECONDS + 10)

    play(story)


def test_failure_remains_evidence_if_its_member_misses_the_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(distro_nodes, "NAMES", NAMES[:2])

    async def story(nodes: Nodes) -> None:
        leader, follower = await settle(nodes)
        send, lost = leader.cluster.send, []

        def lose_first_verdict(to: str, message: object) -> int:
            if isinstance(message, Judged) and message.verdict.wrong and not lost:
                lost.append(message)
                return 0
            return send(to, message)

        leader.cluster.send = lose_first_verdict
        break_namespaces(follower)
        await apply(leader, CREATE)
        await until(lambda: lost and repairs([leader, follower]) == [0, 1])

    play(story)


@pytest.mark.thorough
def test_members_serve_again_if_the_only_right_one_dies_during_their_repair() -> None:
    async def story(nodes: Nodes) -> None:
        leader, *others = await settle(nodes)
        for node in others:
            break_namespaces(node)
        await apply(leader, CREATE)
        await until(lambda: all(troubles(node) == ["state_differs"] for node in others), 1, 0.001)
        nodes.kill(leader.raft.node_id)
        await trio.sleep(LEADERLESS_SECONDS / 2)
        assert not any(node.is_serving or node.raft.is_leader for node in others)
        await until(lambda: all(node.is_serving for node in others), LEADERLESS_SECONDS + 5)

    play(story)


@pytest.mark.thorough
def test_restarts_snapshots_and_ephemeral_instances_raise_no_alarm(caplog: pytest.LogCaptureFixture) -> None:
    async def story(nodes: Nodes) -> None:
        await settle(nodes)
        for name, writer in zip(NAMES, (*NAMES[1:], NAMES[0]), strict=True):
            nodes.kill(name)
            await until(lambda: nodes[writer].raft.leader_id not in ("", name))  # noqa: B023
            await nodes[writer].naming.register("orders", f"10.0.0.{name[1]}", 80)
            await nodes[writer].naming.register("stock", f"10.0.1.{name[1]}", 80, ephemeral=False)
            await nodes[writer].locks.acquire(name, expires_after_ms=5000)
            for number in range(30):
                await nodes[writer].config.publish(f"{number % 7}", name * 100 + str(number))
            await nodes.start(name)
            await until(lambda: comparisons(nodes[name]).compared_index, 8)  # noqa: B023
        assert all(nodes[name].raft.restored_index for name in NAMES)

    play(story)
    assert [each.getMessage() for each in caplog.records if "replicas" in each.name] == []


@pytest.mark.thorough
def test_versions_of_stopped_members_are_remembered_by_the_log() -> None:
    async def story(nodes: Nodes) -> None:
        await settle(nodes)
        for name in NAMES:
            nodes.kill(name)
        await trio.sleep(0.2)
        await nodes.start("n1", "n2")
        await until(lambda: nodes["n1"].raft.leader_id and nodes["n1"].state_machine[VersionState].recorded)
        assert nodes["n1"]._context.own(Versions).cluster_version == VERSION

        record = encode_record({"n1": VERSION, "n2": VERSION, "n3": VERSION - 1})
        nodes["n1"].raft.propose(record, lambda result: None, trio.current_time())
        await until(lambda: nodes["n2"]._context.own(Versions).cluster_version == VERSION - 1)
        await nodes.start("n3")
        await until(lambda: nodes["n2"].state_machine[VersionState].recorded["n3"] == VERSION)

    play(story)


async def test_entry_that_damages_the_stores_is_skipped_at_the_third_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(CreateNamespace, "apply", lambda self, state, *entry: state.hub.provoke_panic(in_change=True))

    async def write() -> None:
        async with open_node(port=None, data=tmp_path) as node:
            await node.config.publish("before", "1")
            await apply(node, CREATE)

    for _ in range(2):
        with pytest.raises(NacosCoreError, match="panic"):
            await write()
    async with open_node(port=None, data=tmp_path) as node:
        await node.config.publish("after", "2")
        assert (node.state_machine.failures_count, node.hub.counts()["configs"]) == (1, 2)


@pytest.mark.thorough
def test_copy_of_the_leaders_snapshot_decides_no_dispute() -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, absent = await settle(nodes)
        await leader.config.publish("a", "good")
        name = absent.raft.node_id
        nodes.kill(name)
        corrupt(leader)
        for number in range(60):  # the log is trimmed
            await other.config.publish("b", f"{number:200}")
        await until(lambda: troubles(leader) == troubles(other) == ["state_disputed"], 8)
        await nodes.start(name)
        await until(lambda: troubles(nodes[name]) or repairs([other]) == [1], 8)
        assert nodes[name].config.get("a").content == b"corrupt"
        assert (other.config.get("a").content, troubles(other)) == (b"good", ["state_disputed"])

    play(story)


@pytest.mark.thorough
def test_wrong_members_that_agreed_meanwhile_do_not_outvote_the_right_one() -> None:
    async def story(nodes: Nodes) -> None:
        leader, *others = await settle(nodes)
        for node in others:
            break_namespaces(node)
        assert await apply(leader, CREATE) is True
        await until(lambda: all(troubles(node) == ["state_differs"] for node in others), 1, 0.001)
        name = leader.raft.node_id
        nodes.kill(name)
        await until(lambda: all(node.is_serving for node in others), 12)
        await nodes.start(name)
        await until(lambda: all(node.state_machine[Namespaces].get("dev") for node in (nodes[name], *others)), 15)

    play(story)
