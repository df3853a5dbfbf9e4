"""Invariants of Raft, checked after every step. Only changes since the last check are checked, to save time.

Names follow figure 3 of the Raft paper. Names that end in ``Inv`` are from etcd's TLA+ specification of Raft
(etcd-io/raft, tla/etcdraft.tla). All of them hold within each era.
"""

from dataclasses import dataclass, field
from typing import Final

from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE, Configuration
from nacos_core.consensus.raft.eras import Takeover, era_of, find_first_index
from nacos_core.consensus.raft.messages import (
    AppendResponse,
    Heartbeat,
    HeartbeatResponse,
    ReplicaMessage,
    RequestVote,
    VoteResponse,
)
from simulation.interfaces import Process

SLICE_BYTES: Final = 1 << 20
NOTICE_SECONDS: Final = 2.5
"""Time after which a leader must know that a member has stopped: more than its longest election timeout."""


class Violation(Exception):
    """An invariant does not hold."""

    def __init__(self, rule: str, text: str) -> None:
        super().__init__(f"{rule}: {text}")
        self.rule = rule


@dataclass(slots=True)
class Era:
    """Knowledge about the log of one era."""

    commit_index: int
    committed_terms: dict[int, int]
    """The term of each committed entry, by index. It is 0 for the index at which the era begins."""
    leaders: dict[int, tuple[str, int]] = field(default_factory=dict)
    """Id and incarnation, by term."""
    entries: dict[tuple[int, int], tuple[int, bytes]] = field(default_factory=dict)
    """By index and term: the term of the previous entry, and the payload."""


@dataclass(slots=True)
class NodeHistory:
    """Knowledge about a node. It is stored by node id and survives the node's processes."""

    era: Era
    """That of its log."""

    # Promises to other nodes. A restart must not revoke them.
    promised_term: int = 0
    promised_votes: dict[int, str] = field(default_factory=dict)
    durable_index: int = 0
    """Entries up to this index were durable when the last process ended."""

    # The log after the last step.
    base_index: int = 0
    terms: dict[int, int] = field(default_factory=dict)
    """The term of each entry after ``base_index``."""
    last_index: int = 0
    last_term: int = 0
    configurations: list[tuple[int, Configuration]] = field(default_factory=list)

    # The process after the last step.
    process: Process | None = None
    stopped_at: float = float("inf")
    """When the last process ended; infinite while one runs."""
    leading: object = None
    leads_in_term: int = 0
    commit_index: int = 0
    last_applied: int = 0

    def has_entry(self, index: int, term: int) -> bool:
        """Return whether the log contains this entry, or a snapshot that covers it."""
        return index <= self.base_index or self.terms.get(index) == term


class Invariants:
    """The checker of a cluster. Each violation is a bug in the simulated code or in the simulation."""

    def __init__(self) -> None:
        self.elections_count = 0
        self.first_era = Era(0, {0: 0})
        self._eras: dict[tuple[int, tuple[Takeover, ...]], Era] = {(0, ()): self.first_era}
        """By number and origin. Retired machines may begin an era whose number is taken."""
        self.position = 0
        """Number of operations applied by any node."""
        self._nodes: dict[str, NodeHistory] = {}
        self._digests: list[int] = [0]
        self._numbers: set[int] = set()
        self._refused: set[int] = set()

    # --- events of nodes -------------------------------------------------------------------------------------------

    def on_started(self, process: Process) -> None:
        """Check the persistent state of a process after its start."""
        node = self._nodes.setdefault(process.node_id, NodeHistory(self.first_era))
        self._check_promises_kept(node, process)
        self._load(node, process)

    def _load(self, node: NodeHistory, process: Process) -> None:
        """Read the whole log of a node that has started, or has entered another era."""
        configuration, term = process.replica.machine.state.configuration, process.log.last_term
        takeovers = () if configuration is None else configuration.takeovers
        if (key := (era_of(term), takeovers)) not in self._eras:
            first_index = find_first_index(takeovers[-1], term)
            self._eras[key] = Era(first_index, {first_index: 0})
        node.era = self._eras[key]
        self._reload_log(node, process)
        node.process, node.leading, node.stopped_at = process, None, float("inf")
        node.commit_index = process.replica.machine.state.commit_index
        node.last_applied = process.replica.last_applied
        self._check_committed(node, process, 0, [], False)

    def on_stopped(self, process: Process) -> None:
        """Store which entries were durable at the end of a process."""
        node = self._nodes[process.node_id]
        node.durable_index = process.log.synced_index
        node.process, node.stopped_at = None, process.host.timeline.now

    def on_rolled_back(self, node_id: str) -> None:
        """Forget the promises of a node whose folder was replaced by an earlier copy."""
        self._nodes[node_id] = NodeHistory(self.first_era, configurations=self._nodes[node_id].configurations)

    def on_stepped(self, process: Process) -> None:
        """Check a node after one of its steps."""
        node = self._nodes[process.node_id]
        replica, log = process.replica, process.log
        if era_of(log.term) > era_of(node.last_term):
            if replica.machine.state.is_installing:
                return  # it applies the rest of its log, committed or not, and then replaces it
            if era_of(log.last_term) > era_of(node.last_term):
                self._load(node, process)
        configurations = node.configurations
        was_leading = node.leading is not None
        if log.last_index != node.last_index or log.last_term != node.last_term:
            configurations = list(configurations)
            self._log_changed(node, process)
        leading = replica.machine.leading
        if leading is not node.leading:
            node.leading = leading
            if leading is not None:
                self._check_elected(node, process)
        commit_index = replica.machine.state.commit_index
        if commit_index != node.commit_index:
            before, node.commit_index = node.commit_index, commit_index
            # A follower is the first if it takes an offer, which must be of its present term.
            is_offered = node.terms.get(commit_index) == replica.machine.current_term
            may_be_first = was_leading or leading is not None or is_offered
            self._check_committed(node, process, before, configurations, may_be_first)
        # A member that a later era has removed applies the rest of its log, to list its changes.
        if replica.last_applied != node.last_applied and not replica.machine.state.later_takeovers:
            self._check_applied(node, process)

    def on_sending(self, process: Process, to: str, message: ReplicaMessage) -> None:
        """Store the promises in a message. A node that sends a term must have it on disk."""
        node = self._nodes[process.node_id]
        match message:
            case VoteResponse(term, is_granted, is_pre_vote):
                if is_pre_vote:
                    return
                if is_granted:
                    self._check_vote(node, process.node_id, term, to)
            case RequestVote(term, _, _, is_pre_vote):
                if is_pre_vote:
                    return
                self._check_vote(node, process.node_id, term, process.node_id)
            case AppendResponse(term) | Heartbeat(term) | HeartbeatResponse(term):
                pass
            case _:
                return
        if term > node.promised_term:
            node.promised_term = term

    def on_applied(self, process: Process, position: int, digest: int, number: int) -> None:
        """Check State Machine Safety (5.4.3): all nodes apply the same operations once, in the same order."""
        if position < len(self._digests):
            if self._digests[position] != digest:
                raise Violation(
                    "State Machine Safety",
                    f"{process.node_id} has applied a different operation at position {position}",
                )
            return
        if number == 0:
            raise Violation("State Machine Safety", f"{process.node_id} restored a state that no node had before")
        if number in self._numbers:
            raise Violation("Applied Once", f"{process.node_id} applied operation {number} for a second time")
        if number in self._refused:
            raise Violation("Honest Refusals", f"operation {number} was refused, and {process.node_id} applied it")
        self._numbers.add(number)
        self._digests.append(digest)
        self.position = position

    def on_refused(self, number: int) -> None:
        """Check that a refused operation is never applied."""
        self._refused.add(number)
        if number in self._numbers:
            raise Violation("Honest Refusals", f"operation {number} was refused, but it was applied")

    def committed_payload(self, index: int) -> bytes:
        """Return the payload of a committed entry; empty if only its term is known."""
        return self.first_era.entries.get((index, self.first_era.committed_terms[index]), (0, b""))[1]

    def configurations_in_force(self, node_ids: list[str]) -> list[Configuration]:
        """Return the different configurations that these nodes currently use."""
        in_force = (self._nodes[node_id].configurations for node_id in node_ids if node_id in self._nodes)
        return list(dict.fromkeys(configurations[-1][1] for configurations in in_force if configurations))

    # --- rules -----------------------------------------------------------------------------------------------------

    def _check_elected(self, node: NodeHistory, process: Process) -> None:
        """Check Election Safety (5.2; MoreThanOneLeaderInv, ElectionSafetyInv): each term has at most one leader."""
        self.elections_count += 1
        term = process.replica.machine.current_term
        leader = (process.node_id, process.host.incarnation)
        other = node.era.leaders.setdefault(term, leader)
        if other != leader:
            raise Violation("Election Safety", f"{process.node_id} leads in term {term}, and so did {other[0]}")
        node.leads_in_term = term
        self._check_votes(node, process.node_id, term)
        self._check_completeness(node, process.node_id)

    def _check_votes(self, node: NodeHistory, node_id: str, term: int) -> None:
        """Check that a leader has the votes of a majority in its own term (5.2). Its own vote needs no message."""
        voters = node.configurations[-1][1].voters if node.configurations else ()
        granted = [
            voter
            for voter in voters
            if (voter == node_id and len(voters) == 1)
            or (voter in self._nodes and self._nodes[voter].promised_votes.get(term) == node_id)
        ]
        if len(granted) <= len(voters) // 2:
            raise Violation(
                "Elected by a Majority",
                f"{node_id} leads in term {term} with the votes of {', '.join(granted) or 'no voter'}",
            )

    def _check_completeness(self, node: NodeHistory, node_id: str) -> None:
        """Check Leader Completeness (5.4; LeaderCompletenessInv): a leader has all committed entries of earlier terms.

        Checking the newest entry is sufficient, because Log Matching covers all earlier ones.
        """
        index, committed = node.era.commit_index, node.era.committed_terms
        while committed[index] >= node.leads_in_term:
            index -= 1  # committed by a later leader
        if not node.has_entry(index, committed[index]):
            raise Violation(
                "Leader Completeness",
                f"{node_id} leads in term {node.leads_in_term} without entry {index} of term "
                f"{committed[index]}, which is committed",
            )

    def _check_vote(self, node: NodeHistory, node_id: str, term: int, candidate_id: str) -> None:
        """Check that a node votes once per term, also after a restart (5.2; figure 2: votedFor is persistent)."""
        other = node.promised_votes.setdefault(term, candidate_id)
        if other != candidate_id:
            raise Violation("One Vote a Term", f"{node_id} votes for {candidate_id} and {other} in term {term}")

    def _check_promises_kept(self, node: NodeHistory, process: Process) -> None:
        """Check that durable state survives a crash (figure 2: persistent state; CommittedIsDurableInv)."""
        log = process.log
        if log.term < node.promised_term:
            raise Violation("Durable Term", f"{process.node_id} restarted in term {log.term} < {node.promised_term}")
        vote = node.promised_votes.get(log.term, "")
        if vote and log.vote.partition(" ")[0] != vote:  # a node with an old folder stores more after its vote
            raise Violation(
                "Durable Vote", f"{process.node_id} lost its vote for {vote} in term {log.term}: {log.vote!r}"
            )
        if log.last_index < node.durable_index:
            raise Violation(
                "Durable Entries", f"{process.node_id} restarted with {log.last_index} of {node.durable_index} entries"
            )
        for index in range(max(log.first_index, node.base_index + 1), node.durable_index + 1):
            if log.term_at(index) != node.terms.get(index):
                raise Violation("Durable Entries", f"{process.node_id} restarted with a different entry {index}")

    def _reload_log(self, node: NodeHistory, process: Process) -> None:
        log = process.log
        node.base_index, node.terms = log.first_index - 1, {}
        node.last_index, node.last_term = log.last_index, log.last_term
        applied = process.replica.applied_configuration
        node.configurations = [applied] if applied is not None else []
        self._record_entries(node, process, log.first_index)

    def _log_changed(self, node: NodeHistory, process: Process) -> None:
        """Check Leader Append-Only (5.3), and that no node truncates committed entries (5.4.3; LogInv)."""
        log, terms = process.log, node.terms
        floor = log.first_index - 1
        index = min(log.last_index, node.last_index)
        while index > floor and terms.get(index) != log.term_at(index):
            index -= 1
        kept_index = max(index, floor)
        if kept_index < node.last_index:
            if node.leading is not None and node.leading is process.replica.machine.leading:
                raise Violation(
                    "Leader Append-Only", f"{process.node_id} truncates its log after entry {kept_index} while it leads"
                )
            if kept_index < node.commit_index:
                raise Violation(
                    "Committed Entries Stay", f"{process.node_id} truncates its log after entry {kept_index}"
                )
            for removed_index in range(kept_index + 1, node.last_index + 1):
                terms.pop(removed_index, None)
            node.durable_index = min(node.durable_index, kept_index)
        if floor > node.base_index:
            for removed_index in range(node.base_index + 1, min(floor, node.last_index) + 1):
                terms.pop(removed_index, None)
            node.base_index = floor
        node.last_index, node.last_term = log.last_index, log.last_term
        node.configurations = [known for known in node.configurations if known[0] <= kept_index]
        replica = process.replica
        if replica.applied_configuration is not None:
            # The configuration may have come with a snapshot instead of a log entry.
            later = [known for known in node.configurations if known[0] > replica.last_applied]
            node.configurations = [replica.applied_configuration, *later]
        self._record_entries(node, process, kept_index + 1)
        self._check_configuration(node, process)

    def _record_entries(self, node: NodeHistory, process: Process, first_index: int) -> None:
        """Check Log Matching (5.3; LogMatchingInv): index and term identify an entry and all entries before it."""
        node_id, log, index = process.node_id, process.log, first_index
        before = node.terms.get(index - 1) if index - 1 > node.base_index else log.term_at(index - 1)
        while index <= node.last_index:
            for at, term, payload in log.slice(index, node.last_index, SLICE_BYTES):
                known = node.era.entries.get((at, term))
                if known is None:
                    node.era.entries[(at, term)] = (before or 0, payload)
                    self._check_change(node, process, at, term, payload)
                elif known[1] != payload:
                    raise Violation("Log Matching", f"{node_id} has a different entry {at} of term {term}")
                elif before is not None and known[0] != before:
                    raise Violation(
                        "Log Matching", f"{node_id} has entry {at} of term {term} after one of term {before}"
                    )
                if before is not None and term < before:
                    raise Violation(
                        "Log Matching", f"{node_id} has entry {at} of term {term} after one of term {before}"
                    )
                node.terms[at] = before = term
                newest_index = node.configurations[-1][0] if node.configurations else 0
                if payload and payload[0] == CONFIGURATION_BYTE and at > newest_index:
                    node.configurations.append((at, Configuration.decode(payload)))
                index = at + 1

    def _check_change(self, node: NodeHistory, process: Process, index: int, term: int, payload: bytes) -> None:
        """Check a membership change when the leader appends it.

        Only one voter may change at a time (thesis, 4.1), and only after the leader has committed an entry of its own
        term (D. Ongaro, raft-dev, July 2015).
        """
        if index == 1 or payload[:1] != bytes((CONFIGURATION_BYTE,)) or not node.configurations:
            return
        node_id, commit_index = process.node_id, process.replica.machine.state.commit_index
        before_index, before = node.configurations[-1]
        if before_index > commit_index:
            raise Violation("One Change at a Time", f"{node_id} appends {index} before {before_index} is committed")
        if process.log.term_at(commit_index) != term:
            raise Violation(
                "No Change Before the No-op", f"{node_id} appends {index} before it has committed an entry of its term"
            )
        voters = Configuration.decode(payload).voters
        if len(set(before.voters) ^ set(voters)) > 1:
            raise Violation("One Change at a Time", f"{node_id} changes more than one voter in entry {index}")
        if voters != before.voters:
            self._check_majority_survives(process, voters)

    def _check_majority_survives(self, leader: Process, voters: tuple[str, ...]) -> None:
        """Check that a leader does not choose voters of which half have stopped some time ago."""
        known_until = leader.host.timeline.now - NOTICE_SECONDS
        stopped = [voter for voter in voters if voter in self._nodes and self._nodes[voter].stopped_at < known_until]
        if 2 * len(stopped) >= len(voters):
            raise Violation(
                "Majority Survives",
                f"{leader.node_id} changes the voters to {', '.join(voters)}; {', '.join(stopped)} do not run",
            )

    def _check_configuration(self, node: NodeHistory, process: Process) -> None:
        """Check that a node uses the newest configuration in its log, even if it is not committed (thesis, 4.1)."""
        in_force = process.replica.machine.state.configuration
        if node.configurations and in_force != node.configurations[-1][1]:
            raise Violation(
                "Newest Configuration Counts", f"{process.node_id} does not use the last configuration in its log"
            )

    def _check_committed(
        self,
        node: NodeHistory,
        process: Process,
        before: int,
        configurations_before: list[tuple[int, Configuration]],
        may_be_first: bool,
    ) -> None:
        """Check that all nodes commit the same entries (5.4.3; LogInv) permanently, and first in their own term."""
        after, node_id = node.commit_index, process.node_id
        if after < before:
            raise Violation("Monotonic Commit", f"{node_id} lowers its commit index from {before} to {after}")
        era, committed = node.era, node.era.committed_terms
        for index in range(max(before, node.base_index) + 1, min(after, era.commit_index) + 1):
            if node.terms.get(index) != committed[index]:
                raise Violation(
                    "State Machine Safety",
                    f"{node_id} commits entry {index} of term {node.terms.get(index)}, another node committed it "
                    f"with term {committed[index]}",
                )
        if after <= era.commit_index:
            return
        if not may_be_first:
            raise Violation("State Machine Safety", f"{node_id} commits entry {after} without a leader")
        if node.leading is not None and node.terms.get(after) != node.leads_in_term:
            raise Violation(
                "Own Term by Counting", f"{node_id} commits entry {after} of an older term by counting (5.4.2)"
            )
        self._check_durable(node, node_id, after, configurations_before)
        committed.update((index, node.terms.get(index, 0)) for index in range(era.commit_index + 1, after + 1))
        era.commit_index = after
        for other_id, other in self._nodes.items():
            is_leading = other.leading is not None and other.process is not None
            if is_leading and other.era is era and other.leads_in_term > committed[after]:
                self._check_completeness(other, other_id)

    def _check_durable(
        self,
        node: NodeHistory,
        node_id: str,
        index: int,
        configurations_before: list[tuple[int, Configuration]],
    ) -> None:
        """Check that committed entries are durable on a majority of the current voters (5.3; QuorumLogInv)."""
        term, durable_on = node.terms.get(index, 0), list[str]()
        # A follower may take an offer after it has stored a later configuration, which no log without this entry has.
        at_offer = [] if node.leading is not None else [each for each in node.configurations if each[0] <= index]
        for configurations in (at_offer, node.configurations, configurations_before):
            if not configurations:
                continue
            configuration = configurations[-1][1]
            voters = configuration.voters
            durable_on = [voter for voter in voters if self._has_durably(voter, index, term)]
            if len(durable_on) > len(voters) // 2:
                return
        raise Violation(
            "Committed Is Durable",
            f"{node_id} commits entry {index}, which is durable only on {', '.join(durable_on) or 'no voter'}",
        )

    def _has_durably(self, node_id: str, index: int, term: int) -> bool:
        node = self._nodes.get(node_id)
        if node is None:
            return False
        durable_index = node.process.log.synced_index if node.process is not None else node.durable_index
        return index <= durable_index and node.has_entry(index, term)

    def _check_applied(self, node: NodeHistory, process: Process) -> None:
        """Check that a node applies only committed entries (figure 2: lastApplied), and never goes back."""
        last_applied = process.replica.last_applied
        if last_applied < node.last_applied:
            raise Violation("Monotonic Applied", f"{process.node_id} goes back to {last_applied}")
        if last_applied > node.era.commit_index:
            raise Violation("Applied Is Committed", f"{process.node_id} applies entry {last_applied}")
        node.last_applied = last_applied
