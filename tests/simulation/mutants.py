"""Mutants of Raft: versions of the code without one of its rules. The simulation must detect each of them.

A mutant patches a method of ``raft/``, or the setup of a node, while a test runs.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from nacos_core.consensus.raft import pending_writes
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.effects import Send
from nacos_core.consensus.raft.elections import Elections
from nacos_core.consensus.raft.follower import Follower
from nacos_core.consensus.raft.leader import Leader
from nacos_core.consensus.raft.messages import AppendEntries, AppendResponse
from nacos_core.consensus.raft.pending_reads import PendingReads
from nacos_core.consensus.raft.pending_writes import PendingWrites
from nacos_core.consensus.raft.read_index import ReadIndex
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.server import RaftServer
from nacos_core.consensus.raft.sessions import Disposition, Sessions
from nacos_core.consensus.raft.state import State
from nacos_core.errors import NotReady
from simulation import Simulation
from simulation.clients import ClientProfile
from simulation.cluster import Cluster
from simulation.disks import Disk, DiskProfile
from simulation.faults import FaultProfile
from simulation.links import LinkProfile
from simulation.mutation import rewrite
from simulation.node import Host, NodeProfile
from simulation.world import Profile

Patch = Callable[["pytest.MonkeyPatch"], None]

# --- simulations that reveal errors quickly ---------------------------------------------------------------------------


def storm(seed: int) -> Simulation:
    """Frequent faults, busy clients, and links that lose and reorder messages."""
    profile = Profile(
        links=LinkProfile(0.0005, 0.01, loss=0.02, duplication=0.02, is_ordered=False),
        node=NodeProfile(disk=DiskProfile(0.0002, 0.01), snapshot_log_bytes=2048, trailing_entries_count=5),
        clients=ClientProfile(clients_count=6, pause_seconds=0.1),
        faults=FaultProfile(pause_seconds=0.3),
    )
    return Simulation(seed, seconds=12.0, profile=profile)


def changes(seed: int) -> Simulation:
    """Frequent changes of members and leaders."""
    kinds = ("new node", "removed node", "lost disk", "transfer", "kill", "isolation", "one-way cut", "power cut")
    profile = Profile(
        links=LinkProfile(0.0005, 0.01, loss=0.02),
        node=NodeProfile(disk=DiskProfile(0.0002, 0.01)),
        faults=FaultProfile(pause_seconds=0.3, kinds=kinds),
    )
    return Simulation(seed, seconds=12.0, profile=profile)


def readers(seed: int) -> Simulation:
    """The same clients as in ``many_clients``, but mostly reading."""
    return many_clients(seed, writes_share=0.2, snapshot_log_bytes=1 << 20)


def rotting_disks(seed: int) -> Simulation:
    """Damaged files, between crashes and partitions."""
    kinds = ("damaged files", "flipped bits", "power cut", "isolation")
    return Simulation(seed, seconds=12.0, profile=Profile(faults=FaultProfile(pause_seconds=0.3, kinds=kinds)))


def churn(seed: int) -> Simulation:
    """Permanent membership changes, while leaders are isolated."""
    kinds = ("new node", "removed node", "moved node", "isolation", "split", "transfer")
    profile = Profile(
        links=LinkProfile(0.02, 0.05),
        clients=ClientProfile(clients_count=2),
        faults=FaultProfile(pause_seconds=0.1, kinds=kinds),
    )
    return Simulation(seed, seconds=12.0, profile=profile)


def single_node(seed: int) -> Simulation:
    """One node that loses power repeatedly."""
    profile = Profile(
        node=NodeProfile(disk=DiskProfile(0.0002, 0.02)),
        faults=FaultProfile(pause_seconds=0.1, kinds=("power cut", "failed sync")),
    )
    return Simulation(seed, nodes_count=1, seconds=12.0, profile=profile)


def split_votes(seed: int) -> Simulation:
    """Links with long and different delays, so that most elections need several attempts."""
    profile = Profile(
        links=LinkProfile(0.001, 0.12, loss=0.1, duplication=0.05, is_ordered=False),
        node=NodeProfile(disk=DiskProfile(0.0002, 0.02), snapshot_log_bytes=1 << 20),
        clients=ClientProfile(clients_count=8, pause_seconds=0.05),
        faults=FaultProfile(
            pause_seconds=0.25, kinds=("isolation", "split", "one-way cut", "kill", "power cut", "transfer", "stall")
        ),
    )
    return Simulation(seed, seconds=12.0, profile=profile)


def many_clients(seed: int, *, writes_share: float = 0.6, snapshot_log_bytes: int = 500) -> Simulation:
    """Many clients without pauses, and leaders that are isolated or stalled without noticing it."""
    profile = Profile(
        links=LinkProfile(0.001, 0.02, loss=0.02, duplication=0.05, is_ordered=False),
        node=NodeProfile(
            disk=DiskProfile(0.0002, 0.005), snapshot_log_bytes=snapshot_log_bytes, trailing_entries_count=0
        ),
        clients=ClientProfile(clients_count=24, pause_seconds=0.02, writes_share=writes_share),
        faults=FaultProfile(
            pause_seconds=0.3, kinds=("isolation", "split", "one-way cut", "kill", "transfer", "stall")
        ),
    )
    return Simulation(seed, seconds=5.0, profile=profile)


def three_voters(seed: int) -> Simulation:
    """Followers take offers: disks are slower than links, and links fail in one direction."""
    profile = Profile(
        links=LinkProfile(0.0002, 0.01, loss=0.1, duplication=0.02, is_ordered=False),
        node=NodeProfile(disk=DiskProfile(0.0002, 0.02)),
        clients=ClientProfile(clients_count=16, pause_seconds=0.01, writes_share=0.2),
        faults=FaultProfile(pause_seconds=0.3, kinds=("one-way cut", "isolation", "power cut", "transfer", "stall")),
    )
    return Simulation(seed, nodes_count=3, seconds=5.0, profile=profile)


def elections(seed: int) -> Simulation:
    """Permanent elections, because links fail briefly in one direction."""
    profile = Profile(
        links=LinkProfile(0.005, 0.03, is_ordered=False),
        clients=ClientProfile(clients_count=2),
        faults=FaultProfile(pause_seconds=0.05, lasting_seconds=0.6, kinds=("one-way cut", "isolation", "split")),
    )
    return Simulation(seed, seconds=12.0, profile=profile)


def slips(seed: int) -> Simulation:
    """An operator who restores old folders and removes the wrong members."""
    profile = Profile(faults=FaultProfile(pause_seconds=2.0, kinds=("old folder", "wrong removal")))
    return Simulation(seed, seconds=12.0, profile=profile)


# --- patches ----------------------------------------------------------------------------------------------------------


def forget_the_vote_at_restart(patch: pytest.MonkeyPatch) -> None:
    """Keep the term after a restart, but not the vote."""
    original = RaftServer.save_hard_state
    votes: dict[int, tuple[int, str]] = {}

    def forgetful(self: RaftServer, term: int, voted_for: str) -> None:
        votes[id(self)] = (term, voted_for)
        if term > self.current_term:
            original(self, term, "")

    def is_vote_free(self: Elections, sender_id: str) -> bool:
        server = self._server
        term, voted_for = votes.get(id(server), (0, ""))
        return server.state.leader_id == "" and (term != server.current_term or voted_for in ("", sender_id))

    def begin(self: RaftServer, **given: Any) -> None:
        votes.pop(id(self), None)
        begin_server(self, **given)

    begin_server = RaftServer.__init__
    patch.setattr(RaftServer, "__init__", begin)
    patch.setattr(RaftServer, "save_hard_state", forgetful)
    patch.setattr(Elections, "_is_vote_free", is_vote_free)


def send_votes_before_they_are_durable(patch: pytest.MonkeyPatch) -> None:
    def hasty(self: RaftServer, to: str, message: Any, after_ticket: int = 0) -> None:
        self.effects.append(Send(to, message, after_ticket))

    patch.setattr(RaftServer, "send", hasty)


def vote_twice_in_a_term(patch: pytest.MonkeyPatch) -> None:
    original = RaftServer.save_hard_state

    def forgetful(self: RaftServer, term: int, voted_for: str) -> None:
        if term > self.current_term:  # the log itself refuses another vote
            original(self, term, voted_for)

    patch.setattr(RaftServer, "save_hard_state", forgetful)
    patch.setattr(Elections, "_is_vote_free", lambda self, sender_id: True)


def vote_for_older_logs(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RaftServer, "is_up_to_date", lambda self, last_log_index, last_log_term: True)


def count_the_own_vote_at_once(patch: pytest.MonkeyPatch) -> None:
    original = Elections._count

    def hasty(self: Elections, now: float) -> bool:
        self._server.state.votes_granted.add(self._server.state.node_id)
        return original(self, now)

    patch.setattr(Elections, "_count", hasty)


def raise_the_term_after_winning(patch: pytest.MonkeyPatch) -> None:
    original = Leader.__init__

    def raising(self: Leader, server: RaftServer, now: float) -> None:
        server.save_hard_state(server.current_term + 1, server.state.node_id)
        original(self, server, now)

    patch.setattr(Leader, "__init__", raising)


def keep_the_vote_without_the_disk(patch: pytest.MonkeyPatch) -> None:
    def replace_disk(self: Cluster, host: Host) -> None:
        host.crash(is_power_cut=True)
        host.is_damaged = False
        host.disk = Disk(self.timeline.rng(f"new disk {host.node_id} {host.incarnation}"), host.profile.disk)
        self.lost_ids.discard(host.node_id)
        self.restart(host)

    patch.setattr(Cluster, "replace", replace_disk)


def skip_the_check_of_the_term_before(patch: pytest.MonkeyPatch) -> None:
    original = Follower.entries_sent

    def trusting(self: Follower, leader_id: str, message: AppendEntries) -> None:
        own_term = self._server.log.term_at(message.prev_log_index)
        if own_term is not None:
            message = msgspec.structs.replace(message, prev_log_term=own_term)
        original(self, leader_id, message)

    patch.setattr(Follower, "entries_sent", trusting)


def cut_behind_an_old_message(patch: pytest.MonkeyPatch) -> None:
    """Truncate entries after an old message.

    The log truncates only at a different entry, so an entry of the leader's term replaces the truncated ones.
    """
    original = Follower.entries_sent

    def cutting(self: Follower, leader_id: str, message: AppendEntries) -> None:
        original(self, leader_id, message)
        log, index = self._server.log, message.last_index
        term = log.term_at(index)
        if self._server.state.commit_index <= index < log.last_index and term is not None:
            log.try_append(index, term, [(message.term, b"")])

    patch.setattr(Follower, "entries_sent", cutting)


def acknowledge_before_the_sync(patch: pytest.MonkeyPatch) -> None:
    def hasty(self: Follower, leader_id: str, message: AppendEntries, last_index: int) -> None:
        server = self._server
        server.send(leader_id, AppendResponse(server.current_term, True, message.prev_log_index, last_index))

    patch.setattr(Follower, "_answer", hasty)


def count_the_own_log_before_the_sync(patch: pytest.MonkeyPatch) -> None:
    original = Leader._majority_match_index

    def hasty(self: Leader) -> int:
        self._synced_index = self._server.log.last_index
        return original(self)

    patch.setattr(Leader, "_majority_match_index", hasty)


def commit_older_terms_by_counting(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Leader, "_is_of_own_term", lambda self, index: True)


def commit_with_one_node_too_few(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RaftServer, "majority", lambda self: max(1, len(self.voters) // 2))


def heartbeats_with_every_commit(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Leader, "_known_commit_index", lambda self, progress: self._server.state.commit_index)
    rewrite(patch, Follower.handle_heartbeat, " and log.last_term == message.term", "")


def take_offers_before_the_sync(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Follower.commit_offered, "server.log.synced_index", "server.log.last_index")


def offer_where_two_are_no_majority(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, Leader._may_offer, "server.majority() == 2", "True")


def apply_beyond_the_commit(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Replica, "has_to_apply", property(lambda self: self.last_applied < self._log.last_index))
    rewrite(patch, Replica.apply_some, "state.commit_index", "self._log.last_index")


def count_learners(patch: pytest.MonkeyPatch) -> None:
    original = RaftServer._name_members

    def generous(self: RaftServer) -> None:
        original(self)
        if self.state.configuration is not None:
            self.voters = self.state.configuration.node_ids

    patch.setattr(RaftServer, "_name_members", generous)


def change_members_at_any_time(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Leader, "_why_no_change", lambda self: "")


def members_count_once_committed(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(
        State, "configuration", property(lambda self: self.configurations[0][1] if self.configurations else None)
    )


def members_stay_when_they_are_cut(patch: pytest.MonkeyPatch) -> None:
    original = RaftServer.take_configurations

    def stubborn(self: RaftServer, first_index: int) -> None:
        before = [known for known in self.state.configurations if known[0] >= first_index]
        original(self, first_index)
        if before and self.state.configuration_index < before[-1][0] and not self.state.is_installing:
            self.state.configurations.append(before[-1])
            self.configuration_changed()

    patch.setattr(RaftServer, "take_configurations", stubborn)


def ignore_who_is_alive(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Configuration, "_check_majority", lambda self, live: None)


def trust_old_acknowledgements(patch: pytest.MonkeyPatch) -> None:
    """Never go back before the last entry that a follower has acknowledged."""
    rewrite(patch, Leader._take_report, "response.last_log_index is not None", "False")
    is_current = "self._is_current_response(progress, response)"
    is_later = "response.prev_log_index > progress.match_index"
    rewrite(patch, Leader.handle_append_response, is_current, f"{is_current} and {is_later}")


def open_without_witness(patch: pytest.MonkeyPatch) -> None:
    """Take any log for whole whose end looks like an unfinished write."""
    open_log = Disk.open_log

    def open_blindly(disk: Disk, *, needs_witness: bool | None = None) -> object:
        with suppress(ValueError):
            disk._files.lose("witness")
            disk._files.lose("witness-synced")
        return open_log(disk, needs_witness=False)

    patch.setattr(Disk, "open_log", open_blindly)


def read_before_the_no_op(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(ReadIndex, "_may_begin", lambda self: True)


def read_without_the_offers(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, ReadIndex.committed, "self._leader.offered_index", "0")


def read_with_an_earlier_round(patch: pytest.MonkeyPatch) -> None:
    original = ReadIndex.committed

    def lazy(self: ReadIndex) -> None:
        leading = self._leader
        begin_round = leading.begin_round
        leading.begin_round = lambda: leading._round  # type: ignore[method-assign]
        try:
            original(self)
        finally:
            leading.begin_round = begin_round  # type: ignore[method-assign]

    patch.setattr(ReadIndex, "committed", lazy)


def read_without_asking_anybody(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Leader, "confirms", lambda self, round_number: True)


def read_before_it_is_applied(patch: pytest.MonkeyPatch) -> None:
    original = PendingReads.applied

    def hasty(self: PendingReads, index: int) -> None:
        original(self, 2**62)

    patch.setattr(PendingReads, "applied", hasty)


def sessions_missing_in_snapshots(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Sessions, "to_data", lambda self: {})


def sessions_of_earlier_incarnations(patch: pytest.MonkeyPatch) -> None:
    original = Sessions.begin

    def ignore_incarnation(self: Sessions, request: Any) -> Disposition:
        changed = {name: getattr(request, name) for name in ("origin_id", "oldest_open", "sequence")}
        return original(self, SimpleNamespace(incarnation=1, **changed))  # type: ignore[arg-type]

    patch.setattr(Sessions, "begin", ignore_incarnation)


def apply_what_was_applied(patch: pytest.MonkeyPatch) -> None:
    original = Sessions.begin

    def forgetful(self: Sessions, request: Any) -> Disposition:
        original(self, request)
        return Disposition.APPLY

    patch.setattr(Sessions, "begin", forgetful)


def forget_open_writes(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(PendingWrites, "oldest_open", property(lambda self: self._next_sequence))


def deny_what_may_have_happened(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(pending_writes, "_gave_up", lambda write, reason: NotReady(reason))


# --- the list ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Mutant:
    """A patch, the simulation that reveals it, and the invariants that may detect it."""

    patch: Patch
    world: Callable[[int], Simulation]
    rules: tuple[str, ...]
    seeds_count: int = 100
    """One of this number of seeds must detect the error. Any change of the code may change which one does."""

    @property
    def name(self) -> str:
        return self.patch.__name__


FORGETFUL = ("Durable Entries", "Durable Term", "Durable Vote")

MUTANTS = [
    # Elections
    Mutant(forget_the_vote_at_restart, split_votes, ("Durable Vote", "One Vote a Term")),
    Mutant(send_votes_before_they_are_durable, storm, ("Durable Term", "Durable Vote", "One Vote a Term")),
    Mutant(vote_twice_in_a_term, split_votes, ("One Vote a Term", "Durable Vote")),
    Mutant(vote_for_older_logs, split_votes, ("Leader Completeness",)),
    Mutant(count_the_own_vote_at_once, single_node, ("Election Safety",)),
    Mutant(raise_the_term_after_winning, elections, ("Elected by a Majority",)),
    Mutant(keep_the_vote_without_the_disk, storm, ("Durable Term", "Durable Vote", "Durable Entries")),
    # Entries and commits
    Mutant(open_without_witness, rotting_disks, FORGETFUL),
    Mutant(skip_the_check_of_the_term_before, split_votes, ("Log Matching", "State Machine Safety")),
    Mutant(cut_behind_an_old_message, split_votes, ("Log Matching", "Committed Is Durable", "State Machine Safety")),
    Mutant(acknowledge_before_the_sync, storm, ("Committed Is Durable",)),
    Mutant(count_the_own_log_before_the_sync, many_clients, ("Committed Is Durable",)),
    Mutant(commit_older_terms_by_counting, split_votes, ("Own Term by Counting",)),
    Mutant(commit_with_one_node_too_few, storm, ("Elected by a Majority", "Committed Is Durable")),
    Mutant(heartbeats_with_every_commit, split_votes, ("State Machine Safety",)),
    Mutant(take_offers_before_the_sync, three_voters, ("Committed Is Durable",)),
    Mutant(offer_where_two_are_no_majority, storm, ("Committed Is Durable",)),
    Mutant(apply_beyond_the_commit, storm, ("Applied Is Committed",)),
    # Members
    Mutant(count_learners, changes, ("Elected by a Majority", "Committed Is Durable", "Heals")),
    Mutant(change_members_at_any_time, churn, ("No Change Before the No-op", "One Change at a Time")),
    Mutant(members_count_once_committed, churn, ("Newest Configuration Counts",)),
    Mutant(members_stay_when_they_are_cut, churn, ("Newest Configuration Counts",)),
    Mutant(ignore_who_is_alive, slips, ("Majority Survives",)),
    Mutant(trust_old_acknowledgements, slips, ("Heals",)),
    # Reads
    Mutant(read_before_the_no_op, readers, ("Linearizability",)),
    Mutant(read_without_the_offers, three_voters, ("Linearizability",)),
    Mutant(read_with_an_earlier_round, readers, ("Linearizability",)),
    Mutant(read_without_asking_anybody, storm, ("Linearizability",)),
    Mutant(read_before_it_is_applied, many_clients, ("Linearizability",)),
    # Requests
    Mutant(sessions_missing_in_snapshots, many_clients, ("State Machine Safety", "Applied Once")),
    Mutant(sessions_of_earlier_incarnations, many_clients, ("Applied Once", "State Machine Safety", "Heals")),
    Mutant(apply_what_was_applied, many_clients, ("Applied Once",)),
    Mutant(forget_open_writes, elections, ("Heals",)),
    Mutant(deny_what_may_have_happened, split_votes, ("Honest Refusals",)),
]
