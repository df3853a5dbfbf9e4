"""Sessions forget old requests, but must decide like a model that forgets nothing. A restart must decide the same."""

from collections.abc import Sequence
from itertools import chain

import msgspec
from hypothesis import given
from hypothesis import strategies as st

from nacos_core._core import Log
from nacos_core.consensus.raft import entries
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.consensus.raft.entries import Entry
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.sessions import Disposition, Sessions
from simulation.nodes.requests import Requests
from support.raft_cluster import Words

NODES = ("a", "b", "c")
NO_OP = b""
NIL = st.just(msgspec.Raw(msgspec.msgpack.encode(None)))
small = st.integers(1, 4)
written = st.builds(Entry, st.sampled_from(NODES), small, small, small, st.just(0), NIL)
configured = st.lists(st.sampled_from(NODES), min_size=1, unique=True).map(
    lambda ids: Configuration.make("c", [Member(node_id, f"{node_id}:8848", 9849, "voter") for node_id in ids])
)
sent_together = st.builds(
    lambda like, sequences: [msgspec.structs.replace(like, sequence=sequence) for sequence in sorted(sequences)],
    st.builds(Entry, st.sampled_from("ab"), st.integers(1, 2), small, st.integers(1, 2), st.integers(1, 2), NIL),
    st.sets(st.integers(1, 6), min_size=1),
)
"""Writes of one origin, some of which it may have sent before."""
RESTARTED = "a snapshot was taken and restored"


@given(st.lists(st.one_of(written, written, written, configured, st.just(RESTARTED)), max_size=40))
def test_sessions_apply_same_entries_as_model(log: list[Entry | Configuration | str]) -> None:
    sessions, requests = Sessions(), Requests()
    members = Configuration.make("c", [Member("a", "a:8848", 9849, "voter")])
    for item in [members, *log]:
        match item:
            case Configuration():
                members = item
                sessions.members_are(members.node_ids)
                requests.members_are(members)
            case Entry():
                applies = item.origin_id in members.node_ids and sessions.begin(item) is Disposition.APPLY
                assert applies == requests.counts(item)
                if applies:
                    sessions.remember(item, None)
            case _:
                sessions = Sessions.from_data(sessions.to_data())
                sessions.members_are(members.node_ids)


class Journal(Words):
    """A state machine that keeps index, time and command of each write. The result of a write is its index."""

    def __init__(self) -> None:
        super().__init__()
        self.writes: list[tuple[int, int, bytes]] = []

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[int]:
        self.writes += [(index, stamped_ms, bytes(command)) for index, stamped_ms, command in batch]
        return [index for index, _, _ in batch]


@given(st.lists(st.one_of(sent_together, sent_together, st.lists(st.one_of(configured, st.just(NO_OP)))), max_size=9))
def test_restart_applies_each_write_of_the_log_once(parts: list[list[Entry | Configuration | bytes]]) -> None:
    """The replica applies runs of new writes at once, and must decide as if it had applied one after the other."""
    log, journal, sessions = Log.in_memory(), Journal(), Sessions()
    members = Configuration.make("c", [Member("a", "a:8848", 9849, "voter"), Member("b", "b:8848", 9849, "voter")])
    expected, stamped_ms = [], 0
    for index, item in enumerate(chain([members], *parts), start=1):
        match item:
            case Configuration():
                members = item
                sessions.members_are(members.node_ids)
                log.append(1, [item.encode()])
            case Entry():
                log.append(1, [entries.encode(item)])
                if item.origin_id in members.node_ids and sessions.begin(item) is Disposition.APPLY:
                    stamped_ms = max(stamped_ms, item.stamped_ms)
                    expected.append((index, stamped_ms, bytes(item.command)))
                    sessions.remember(item, index)
            case _:
                log.append(1, [item])
    log.commit(log.last_index)
    replica = Replica(node_id="a", incarnation=9, log=log, state_machine=journal, wall_clock=lambda: 0, rng=lambda: 0.5)
    while replica.has_to_apply:
        replica.apply_some(0.0)
    assert journal.writes == expected
    assert replica.sessions.to_data() == sessions.to_data()
