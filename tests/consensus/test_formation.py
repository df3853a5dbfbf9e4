"""Cluster formation: the decisions of a node, and its requests until its membership is certain."""

import random
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import trio

from nacos_core._core import Log
from nacos_core.consensus.membership.driver import ClusterDriver
from nacos_core.consensus.membership.formation import Adopt, AskToJoin, Decision, Follow, Wait, decide
from nacos_core.consensus.membership.requests import Introduce, Introduction, Join, Members
from nacos_core.consensus.peers.addresses import PeerAddress, parse_member
from nacos_core.consensus.peers.wire import Callbacks
from nacos_core.consensus.raft.configuration import AddMember, Configuration, Member, MemberChange, MoveMember
from nacos_core.consensus.raft.state import State
from nacos_core.errors import CallRefused, PeerUnreachable
from nacos_core.system.identity import load_identity, remember
from nacos_core.system.storage import Folder
from nacos_core.system.supervision import Supervisor

NAMES = ("a:8848", "b:8848", "c:8848")
LISTED = ",".join(NAMES)


def a_configuration(*node_ids: str) -> Configuration:
    return Configuration.make("the cluster", [Member(node_id, f"{node_id}:8848", 9849) for node_id in node_ids])


def introduction(
    node_id: str, index: int = 0, configuration: Configuration | None = None, listed: str = LISTED
) -> Introduction:
    return Introduction(node_id, f"{node_id}:8848", 9849, listed, index, configuration)


def decided(own: Introduction, *introductions: Introduction, names: tuple[str, ...] = NAMES) -> Decision:
    return decide(own, names, {response.address: response for response in introductions}, lambda: "the cluster")


# --- decisions -----------------------------------------------------------------------------------------------------


def test_first_node_creates_the_cluster_when_all_are_ready() -> None:
    assert decided(introduction("a"), introduction("b"), introduction("c")) == Adopt(a_configuration("a", "b", "c"))
    assert decided(introduction("b"), introduction("a"), introduction("c")) == Wait("waiting for a:8848 to begin")
    assert decided(introduction("a"), introduction("b")) == Wait("waiting for c:8848")
    with_another_list = introduction("c", listed="c:8848")
    assert decided(introduction("a"), introduction("b"), with_another_list) == Wait(
        "c:8848 was started with another list of members: c:8848"
    )


def test_unlisted_node_is_not_an_initial_member() -> None:
    """It was known as a member of a cluster that has lost all its data since."""
    assert decided(introduction("a"), introduction("b"), introduction("c"), introduction("x", listed="")) == Adopt(
        a_configuration("a", "b", "c")
    )


def test_first_configuration_is_adopted_and_later_ones_followed() -> None:
    configuration = a_configuration("a", "b", "c")
    assert decided(introduction("c"), introduction("a", 1, configuration)) == Adopt(configuration)
    assert decided(
        introduction("c"), introduction("a", 1, configuration), introduction("b", 5, configuration)
    ) == Follow(configuration)
    assert decided(introduction("c", 1, configuration), introduction("a", 1, configuration)) == Follow(configuration)


def test_newest_configuration_determines_the_members() -> None:
    """A removed or partitioned node has an old configuration and no leader that could add members."""
    old, new = a_configuration("a", "b", "d"), a_configuration("b", "d")
    assert decided(introduction("c"), introduction("a", 1, old), introduction("b", 9, new)) == AskToJoin(
        ("b:8848", "a:8848"), new
    )
    readmitted = a_configuration("b", "c", "d")
    assert decided(introduction("c"), introduction("a", 1, old), introduction("b", 9, readmitted)) == Follow(readmitted)


def test_members_unknown_at_the_start_are_considered() -> None:
    configuration = a_configuration("b", "d")
    assert decided(introduction("c", listed=""), introduction("d", 9, configuration), names=("a:8848",)) == AskToJoin(
        ("d:8848",), configuration
    )


def test_member_with_a_new_address_reports_it() -> None:
    """Seed 85: it moved before it learned of its cluster, and waited for a leader that could not reach it."""
    first = a_configuration("a", "b", "c")
    moved = Introduction("c", "moved:8848", 9849, LISTED, 0, None)
    assert decided(moved, introduction("a", 5, first), introduction("b", 5, first)) == AskToJoin(
        ("a:8848", "b:8848"), first
    )
    assert decided(moved, introduction("a", 1, first)) == Adopt(first), "it then reports its address itself"
    updated = first.changed(MoveMember("c", "moved:8848", 9849))
    assert decided(moved, introduction("a", 5, first), introduction("b", 6, updated)) == Follow(updated)


def test_indexes_of_different_clusters_are_not_compared() -> None:
    ours, theirs = a_configuration("a"), Configuration("another", (Member("b", "b:8848", 9849),))
    assert decided(introduction("c"), introduction("b", 9, theirs), introduction("a", 3, ours)) == AskToJoin(
        ("a:8848",), ours
    )


def test_node_unknown_to_the_cluster_asks_to_join_again() -> None:
    old, new = a_configuration("a", "b"), a_configuration("a", "b", "d")
    assert decided(introduction("c", 4, old), introduction("a", 9, new)) == AskToJoin(("a:8848",), new)
    assert decided(introduction("c", 4, old)) == Wait("waiting for the other members of cluster the cluster")


def test_copies_of_an_empty_folder_form_no_cluster() -> None:
    for copy in "ab":
        decision = decided(introduction("a"), introduction("b"), Introduction(copy, "c:8848", 9849, LISTED, 0, None))
        assert isinstance(decision, Wait)
        assert decision.reason.startswith(f"{copy}:8848 and c:8848 are both node {copy}")


# --- requests ------------------------------------------------------------------------------------------------------


class Others:
    """Running nodes by name, with the configuration that they report, and whether they add members."""

    def __init__(self, **known: Configuration) -> None:
        self.known = known
        self.asked: list[tuple[str, float]] = []
        """Nodes that received a join request, and when."""
        self.refusing: set[str] = set()
        self.callbacks = Callbacks()

    async def run(self, listener: object) -> None:
        await trio.sleep_forever()

    def set_members(self, addresses: object) -> None:
        pass

    def is_connected(self, node_id: str) -> bool:
        return False

    def renew(self) -> None:
        pass

    async def call(self, address: PeerAddress, request: Introduce | Join, *, seconds: float = 5.0) -> Any:
        await trio.lowlevel.checkpoint()
        configuration = self.known.get(address.host)
        if configuration is None:
            raise PeerUnreachable(f"{address} does not accept connections")
        if isinstance(request, Introduce):
            return introduction(address.host, 9, configuration)
        self.asked.append((address.host, trio.current_time()))
        if address.host in self.refusing:
            raise CallRefused("no leader is known at the moment, try again later")
        return Members(configuration.changed(AddMember(request.member)))


class Asking:
    """Node ``n``, started with ``--join a:8848``."""

    def __init__(self, others: Others, *, has_joined: bool = False, holds: Configuration | None = None) -> None:
        self.state = State("n")
        if holds is not None:
            self.takes(1, holds)
        self.joined_count = 0
        self.changes: list[MemberChange] = []
        """Changes that it has appended as the leader; only used in one test."""
        self.replica = SimpleNamespace(machine=SimpleNamespace(state=self.state), is_leader=False, log=Log.in_memory())
        raft = SimpleNamespace(replica=self.replica, process_messages=None, peer_lost=None, change=self._change)
        self.driver = ClusterDriver(
            node_id="n",
            own=parse_member("n:8848"),
            listed=(),
            join=parse_member("a:8848"),
            peers=others,  # type: ignore[arg-type]
            guest=others,  # type: ignore[arg-type]
            has_joined=has_joined,
            joined=self._joined,
            new_cluster_id=lambda: "another",
            supervisor=Supervisor(is_strict=True),
        )
        self.driver.attach(raft, lambda: None)  # type: ignore[arg-type]

    def _joined(self) -> None:
        self.joined_count += 1

    async def _change(self, change: MemberChange) -> Configuration:
        self.changes.append(change)
        assert self.state.configuration is not None
        return self.state.configuration.changed(change)

    async def play(self, seconds: float) -> None:
        with trio.move_on_after(seconds):
            await self.driver.run(None)  # type: ignore[arg-type]

    def takes(self, index: int, configuration: Configuration, *, is_committed: bool = True) -> None:
        self.state.configurations = [(index, configuration)]
        self.state.commit_index = index if is_committed else 0
        self.state.leader_heard_at = trio.current_time()


async def test_node_asks_again_if_its_addition_was_lost(autojump_clock: trio.abc.Clock) -> None:
    """It had received a snapshot, but the entry that added it was lost with its leader, and it waited for ever."""
    others = Others(a=a_configuration("a", "b"))
    node = Asking(others)
    node.takes(4, a_configuration("a", "b"))
    await node.play(0.9)
    assert others.asked == [], "a leader sends messages to it"
    await node.play(0.3)
    assert others.asked[0] == ("a", pytest.approx(1.0))
    assert node.joined_count == 0


async def test_uncommitted_addition_is_not_a_membership(autojump_clock: trio.abc.Clock) -> None:
    others = Others(a=a_configuration("a", "b"))
    node = Asking(others)
    configuration = a_configuration("a", "b").changed(AddMember(Member("n", "n:8848", 9849, "joining")))
    node.takes(5, configuration, is_committed=False)
    await node.play(1.2)
    assert others.asked[0][0] == "a"
    node.takes(5, configuration)
    others.asked.clear()
    await node.play(5)
    assert others.asked == []
    assert node.joined_count == 1


async def test_former_member_does_not_ask_to_join_again(autojump_clock: trio.abc.Clock) -> None:
    others = Others(a=a_configuration("a", "b"))
    member = Asking(others, has_joined=True, holds=a_configuration("a", "b"))
    removed = Asking(others, holds=a_configuration("a", "b"))
    removed.state.is_removed = True
    first_member = Asking(others, holds=a_configuration("a", "b", "n"))
    first_member.takes(1, a_configuration("a", "b", "n"), is_committed=False)
    await member.play(5)
    await removed.play(5)
    await first_member.play(5)
    assert others.asked == []
    assert first_member.joined_count == 1, "it was removed before it knew of any commit (seed 417)"
    assert removed.joined_count == 1, "it must not ask after its next start either"


async def test_node_that_lost_its_log_asks_to_join(autojump_clock: trio.abc.Clock) -> None:
    """A power failure occurred after it had stored its membership and before its log was durable."""
    others = Others(a=a_configuration("a"))
    node = Asking(others, has_joined=True)
    await node.play(0.05)
    assert [name for name, _ in others.asked] == ["a"]


async def test_join_also_asks_members_learned_from_others(autojump_clock: trio.abc.Clock) -> None:
    """The node given by ``--join`` was removed and soon stops (simulation, seed 230)."""
    others = Others(a=a_configuration("a", "b"), b=a_configuration("b"))
    others.refusing = {"a"}
    node = Asking(others)
    await node.play(0.15)
    assert [name for name, _ in others.asked] == ["a", "a", "b"], "at first it knows only one"
    del others.known["a"]
    others.asked.clear()
    await node.play(0.15)
    assert [name for name, _ in others.asked] == ["b", "b"]


async def test_join_request_adds_or_moves_a_member() -> None:
    others = Others()
    leader = Asking(others)
    leader.takes(4, a_configuration("a", "n"))
    leader.replica.is_leader = True

    async def asks(member: Member) -> Members:
        response = others.callbacks.requests[Join](None, Join(member))  # type: ignore[arg-type]
        return await response  # type: ignore[misc, return-value]

    added, moved = Member("c", "c:8848", 9849, "joining"), Member("a", "moved:8848", 9849, "learner")
    assert (await asks(added)).configuration.find("c") == added
    assert (await asks(moved)).configuration.find("a") == Member("a", "moved:8848", 9849, "voter")
    assert (await asks(Member("a", "a:8848", 9849, "learner"))).configuration == a_configuration("a", "n")
    assert leader.changes == [AddMember(added), MoveMember("a", "moved:8848", 9849)]


def test_membership_is_stored(tmp_path: Path) -> None:
    random_bytes = random.Random(1).randbytes
    storage = Folder(tmp_path)
    identity = load_identity(storage, random_bytes, is_log_empty=True)
    assert not identity.has_joined
    remember(storage, identity, has_joined=True, cluster_id="the cluster")
    known = load_identity(storage, random_bytes, is_log_empty=True)
    assert (known.has_joined, known.cluster_id, known.incarnation) == (True, "the cluster", 2)
