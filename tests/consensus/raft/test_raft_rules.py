"""Rules of Raft for random input: membership changes, sessions, messages, and machines with invalid input."""

from itertools import combinations
from typing import Any

import msgspec
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from nacos_core._core import Log, LogError
from nacos_core.consensus.raft import messages
from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    EnrolMember,
    Member,
    MembershipChangeError,
    MoveMember,
    PromoteMember,
    RemoveMember,
)
from nacos_core.consensus.raft.entries import Request
from nacos_core.consensus.raft.events import LogSynced, Proposed, Tick
from nacos_core.consensus.raft.sessions import Disposition, Sessions
from nacos_core.consensus.raft.state import Role
from support.raft_machine import a_follower, a_leader, a_server

names = st.sampled_from(["a", "b", "c", "d", "e", "f"])
parts = st.sampled_from(["voter", "learner", "joining"])
added = st.builds(Member, names, names.map(lambda name: f"{name}:1"), st.just(2), parts)
changes = st.one_of(
    st.builds(AddMember, added),
    st.builds(EnrolMember, names),
    st.builds(PromoteMember, names),
    st.builds(RemoveMember, names),
    st.builds(MoveMember, names, names.map(lambda name: f"{name}:1"), st.just(2)),
)


def majorities(configuration: Configuration) -> list[set[str]]:
    voters = configuration.voters
    return [set(chosen) for chosen in combinations(voters, len(voters) // 2 + 1)]


@given(st.lists(changes, max_size=12))
def test_majorities_before_and_after_change_overlap(wanted: list[Any]) -> None:
    """See section 4.1 of Ongaro's thesis. This holds because a change moves at most one vote."""
    configuration = Configuration.make("c", [Member("a", "a:1", 2), Member("b", "b:1", 2), Member("c", "c:1", 2)])
    for change in wanted:
        try:
            after = configuration.changed(change)
        except MembershipChangeError:
            continue
        assert len(set(after.voters) ^ set(configuration.voters)) <= 1
        assert after.voters
        assert all(old & new for old in majorities(configuration) for new in majorities(after))
        assert len(set(after.node_ids)) == len(after.members), "each id belongs to one member"
        assert len({member.address for member in after.members}) == len(after.members), (
            "each address belongs to one member"
        )
        assert after.cluster_id == "c"
        configuration = after


class SessionModel:
    """A simple model of sessions that never forgets a request."""

    def __init__(self) -> None:
        self.applied: set[Request] = set()
        self.oldest_open: dict[tuple[str, int], int] = {}
        self.newest_incarnation: dict[str, int] = {}

    def begin(self, request: Request) -> bool:
        origin, incarnation, sequence, oldest_open = msgspec.structs.astuple(request)
        if incarnation < self.newest_incarnation.get(origin, 0):
            return False
        self.newest_incarnation[origin] = incarnation
        bound = self.oldest_open[origin, incarnation] = max(oldest_open, self.oldest_open.get((origin, incarnation), 0))
        known = msgspec.structs.replace(request, oldest_open=0)
        is_new = sequence >= bound and known not in self.applied
        self.applied.add(known)
        return is_new


requests = st.builds(Request, names, st.integers(1, 3), st.integers(1, 8), st.integers(1, 8))


@given(st.lists(requests, max_size=40), st.integers(0, 40))
def test_sessions_decide_like_model_that_forgets_nothing(history: list[Request], snapshot_at: int) -> None:
    sessions, model = Sessions(), SessionModel()
    for at, request in enumerate(history):
        if at == snapshot_at:  # restore a snapshot
            data = msgspec.msgpack.encode(sessions.to_data())
            sessions = Sessions.from_data(msgspec.msgpack.decode(data, type=dict[str, tuple[int, int, dict[int, Any]]]))
        is_new = sessions.begin(request) is Disposition.APPLY
        assert is_new == model.begin(request)
        if is_new:
            sessions.remember(request, at)
            assert sessions.results(request.origin_id, request.incarnation)[request.sequence] == at


numbers = st.integers(0, 6) | st.integers(0, 2**62)
small = st.integers(0, 6)
flags = st.booleans()
blobs = st.binary(max_size=20)


@st.composite
def packed(draw: st.DrawFn) -> bytes:
    """Return packed entries with increasing terms, as a leader sends them."""
    log = Log.in_memory()
    for term in sorted(draw(st.lists(st.integers(1, 6), max_size=4))):
        log.append(term, [draw(blobs)])
    return log.pack(1, log.last_index, 1 << 20)[1] if log.last_index else b""


def all_messages(number: st.SearchStrategy[int]) -> st.SearchStrategy[Any]:
    entries = packed() | blobs
    return st.one_of(
        st.builds(messages.RequestVote, number, number, number, flags, flags),
        st.builds(messages.VoteResponse, number, flags, flags),
        st.builds(messages.AppendEntries, number, number, number, number, number, entries),
        st.builds(messages.AppendResponse, number, flags, number, number, number, number),
        st.builds(messages.Heartbeat, number, number, number),
        st.builds(messages.HeartbeatResponse, number, number),
        st.builds(messages.InstallSnapshot, number, number, number, number, flags, blobs),
        st.builds(messages.SnapshotResponse, number, number, number, flags),
        st.builds(messages.TimeoutNow, number),
        st.builds(messages.ReadIndexRequest, st.lists(number, max_size=3).map(tuple)),
        st.builds(messages.ReadIndexResponse, st.lists(number, max_size=3).map(tuple), number | st.none()),
        st.builds(messages.NotMember, number, number),
    )


forwards = st.builds(
    messages.Forward,
    numbers,
    numbers,
    numbers,
    st.integers().filter(lambda n: abs(n) < 2**62).map(msgspec.msgpack.encode).map(msgspec.Raw),
) | st.builds(messages.ForwardRefused, numbers, numbers, flags)
DECODER = msgspec.msgpack.Decoder(messages.ReplicaMessage)


@given(all_messages(numbers) | forwards)
def test_messages_round_trip(message: messages.ReplicaMessage) -> None:
    assert DECODER.decode(msgspec.msgpack.encode(message)) == message


@given(st.binary(max_size=60), all_messages(numbers), st.integers(0, 100), st.integers(0, 255))
def test_invalid_message_bytes_are_refused(noise: bytes, message: messages.Message, at: int, byte: int) -> None:
    encoded = bytearray(msgspec.msgpack.encode(message))
    encoded[at % len(encoded)] = byte
    for data in (noise, bytes(encoded), bytes(encoded[: at % len(encoded)])):
        try:
            decoded = DECODER.decode(data)
        except msgspec.DecodeError, UnicodeDecodeError:  # consensus/peers/frames.py handles these errors
            continue
        assert DECODER.decode(msgspec.msgpack.encode(decoded)) == decoded


@pytest.mark.parametrize("number", [-1, 2**62 + 1])
def test_numbers_outside_log_range_are_refused(number: int) -> None:
    with pytest.raises(msgspec.DecodeError):
        DECODER.decode(msgspec.msgpack.encode(["beat", number, 0, 0]))


def makers() -> list[Any]:
    all_nodes = ("a", "b", "c")
    return [
        lambda: a_server(*all_nodes, terms=[1, 2, 3]),
        lambda: a_server("a", is_empty=True),
        lambda: a_follower("a", of="b", members=all_nodes, terms=[1, 2, 3], term=4),
        lambda: a_leader(*all_nodes, learners=["d"], terms=[1, 2, 3]),
    ]


received = st.tuples(st.sampled_from(["b", "c", "d", "stranger"]), all_messages(small) | all_messages(numbers))


def a_leader_of_three() -> Any:
    return a_leader("a", "b", "c", learners=["d"], terms=[1, 2, 3])


@example(a_leader_of_three, [("b", messages.AppendEntries(5, 0, 0, 0, 0, b"\x00"))], False)
@given(st.sampled_from(makers()), st.lists(received, min_size=1, max_size=8), st.booleans())
def test_machine_stays_consistent_after_random_messages(
    make: Any, received_messages: list[tuple[str, Any]], is_timed: bool
) -> None:
    """Send valid messages with random terms. Each is accepted, or refused with ValueError or LogError without changing
    entries.
    """
    server = make()
    for sender, message in received_messages:
        state, log = server.state, server.log
        before = (log.last_index, log.last_term, state.commit_index, state.configurations, log.term, log.vote)
        server.now += 0.01
        try:
            server.receives(sender, message)
        except ValueError, LogError:
            after = (log.last_index, log.last_term, state.commit_index, state.configurations)
            assert after == before[:4]
        assert log.term >= before[4], "a term never decreases"
        assert log.term > before[4] or before[5] in ("", log.vote), "a vote never changes within a term"
        assert before[2] <= state.commit_index <= max(log.last_index, before[2])
        assert (server.machine.leading is not None) == (state.role is Role.LEADER)
    if is_timed:
        server.times_out()
    server.step(Proposed([b"x"]))
    server.step(LogSynced(server.log.last_index, server.log.ticket))
    server.step(Tick())
