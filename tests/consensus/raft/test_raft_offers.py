"""Followers that commit when they have synced, because they and the leader are a majority."""

import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import RemoveMember
from nacos_core.consensus.raft.events import ChangeRequested, Proposed
from nacos_core.consensus.raft.messages import AppendEntries, Heartbeat, HeartbeatResponse, RequestVote
from support.raft_machine import Server, a_follower, an_established_leader, matches

ABC = ("a", "b", "c")


def entry_of_term(term: int, *, sent_in_term: int) -> AppendEntries:
    """Return a message with entry 2."""
    log = Log.in_memory()
    log.append(term, [b"x"])
    return AppendEntries(sent_in_term, 1, 1, 2, 0, log.pack(1, 1, 1000)[1])


def leader_with_new_followers(*voters: str, learners: tuple[str, ...] = (), old: str = "") -> Server:
    server = an_established_leader(*voters, learners=learners)
    server.times_out()
    for node_id in (*voters[1:], *learners):
        server.receives(node_id, HeartbeatResponse(server.machine.current_term, 1, takes_offers=node_id != old))
    return server


def offers_after_a_write(server: Server) -> list[str]:
    server.step(Proposed([b"x"]))
    return [to for to, message in server.sync() if isinstance(message, Heartbeat) and message.offered_index]


def test_offer_replaces_the_message_with_the_commit_index() -> None:
    server = leader_with_new_followers(*ABC)
    assert offers_after_a_write(server) == ["b", "c"]
    assert server.receives("b", matches(server)) == []
    assert server.state.commit_index == server.log.last_index


def test_older_follower_gets_the_commit_index_instead() -> None:
    server = leader_with_new_followers(*ABC, old="c")
    assert offers_after_a_write(server) == ["b"]
    assert server.receives("c", matches(server)) == [("c", Heartbeat(2, server.log.last_index, 0))]


def test_learner_gets_no_offer() -> None:
    assert offers_after_a_write(leader_with_new_followers(*ABC, learners=("d",))) == ["b", "c"]


@pytest.mark.parametrize("voters", ["abcd", "abcde"])
def test_no_offer_where_two_are_no_majority(voters: str) -> None:
    assert offers_after_a_write(leader_with_new_followers(*voters)) == []


def test_no_offer_while_the_members_change() -> None:
    server = leader_with_new_followers(*ABC, learners=("d",))
    server.step(ChangeRequested(1, RemoveMember("d")))
    assert server.state.configuration_index > server.state.commit_index
    assert offers_after_a_write(server) == []


def test_follower_commits_an_offered_entry_that_it_has() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", Heartbeat(2, 0, 0, offered_index=2))
    assert server.state.commit_index < 2
    server.receives("b", entry_of_term(2, sent_in_term=2))
    assert server.state.commit_index == 2


def test_offer_does_not_commit_an_entry_of_an_older_leader() -> None:
    server = a_follower("a", of="b", members=ABC, terms=[1, 2], term=3)
    server.receives("b", Heartbeat(3, 0, 0, offered_index=2))
    assert server.state.commit_index < 2


def test_offer_ends_with_its_term() -> None:
    """Figure 8 of the paper: this server may have voted for a leader without the entry before it got the entry."""
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", Heartbeat(2, 0, 0, offered_index=2))
    server.receives("c", RequestVote(3, 1, 1, is_transfer=True))
    server.receives("b", entry_of_term(2, sent_in_term=4))
    assert (server.log.term_at(2), server.state.commit_index < 2) == (2, True)
