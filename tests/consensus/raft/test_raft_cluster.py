"""A Raft cluster with messages in random order, message loss, duplicates, crashes and power failures.

Each server is a replica with a log on a simulated disk, which loses unsynced data. After every step, the tests check
the five properties in figure 3 of the Raft paper, and that no server forgets a vote.
"""

import msgspec
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from nacos_core._core import Log, SimulatedDisk
from nacos_core.consensus.raft.configuration import AddMember, Member, RemoveMember
from nacos_core.consensus.raft.machine import bootstrap
from nacos_core.consensus.raft.messages import RequestVote, VoteResponse
from support.raft_cluster import MANY_BYTES, Cluster, Flight, Node, members
from support.sweeps import extent

NODES = ("a", "b", "c")
nodes = st.sampled_from(NODES)
picks = st.integers(0, 1 << 16)


class WatchedCluster(Cluster):
    """Records each vote that a server sends, and each message that a server refuses as invalid."""

    def __init__(self) -> None:
        super().__init__(is_synced_by_hand=True)
        self.votes: dict[tuple[str, int], str] = {}
        self.refusals: list[str] = []
        self.said = self._record_refusal

    def _record_refusal(self, line: str) -> None:
        if "refuses that" in line:
            self.refusals.append(line)

    def send(self, sender: str, to: str, message: object, lineage: object = None) -> None:
        match message:
            case RequestVote(is_pre_vote=False):
                self._record_vote(sender, message.term, sender)
            case VoteResponse(is_granted=True, is_pre_vote=False):
                self._record_vote(sender, message.term, to)
        super().send(sender, to, message, lineage)  # type: ignore[arg-type]

    def _record_vote(self, node_id: str, term: int, candidate_id: str) -> None:
        assert self.votes.setdefault((node_id, term), candidate_id) == candidate_id, "one vote per term"


class RaftMachine(RuleBasedStateMachine):
    """Three voters, and a fourth server that may join."""

    @initialize(seed=st.integers(0, 1000))
    def begin(self, seed: int) -> None:
        self.cluster = WatchedCluster()
        self.disks: dict[str, SimulatedDisk] = {}
        for number, node_id in enumerate((*NODES, "d")):
            self.disks[node_id] = SimulatedDisk(seed * 10 + number)
            log = self.open_log(node_id)
            if node_id in NODES:
                bootstrap(log, members(*NODES))
                log.sync()
            self.cluster.add(node_id, log)
        self.cluster.start()
        self.leader_of_term: dict[int, str] = {}
        self.entries: dict[tuple[int, int], tuple[int, bytes]] = {}
        """For the index and term of each entry that was seen: the term of the entry before it, and its payload."""
        self.committed: dict[int, int] = {}
        """For the index of each entry that was committed: its term."""
        self.words: list[str] = []
        self.commit_indexes: dict[tuple[str, int], int] = {}
        self.word_count = 0
        self.node_campaigns("a")

    def open_log(self, node_id: str) -> Log:
        return Log.open_simulated(self.disks[node_id], salt=ord(node_id))

    def node(self, node_id: str) -> Node:
        return self.cluster.nodes[node_id]

    @property
    def leaders(self) -> list[Node]:
        return [self.node(node_id) for node_id in self.cluster.leaders]

    # --- time, disks, processes ------------------------------------------------------------------------------------

    @rule(node_id=nodes, share=st.floats(0, 1))
    def timer_ends(self, node_id: str, share: float) -> None:
        if self.node(node_id).is_up:
            self.node(node_id).rng = share
            self.cluster.tick(node_id)

    @rule(milliseconds=st.integers(1, 200))
    def time_passes(self, milliseconds: int) -> None:
        self.cluster.wait(milliseconds / 1000)

    @rule(node_id=st.sampled_from([*NODES, "d"]))
    def disk_syncs(self, node_id: str) -> None:
        if self.node(node_id).is_up:
            self.node(node_id).sync()

    @rule(node_id=st.sampled_from([*NODES, "d"]), is_power_cut=st.booleans())
    def crashes_and_starts(self, node_id: str, is_power_cut: bool) -> None:
        self.node(node_id).crash()
        if is_power_cut:
            self.disks[node_id].cut_power()
        else:
            self.disks[node_id].kill_process()
        self.node(node_id).log = self.open_log(node_id)
        self.node(node_id).start()

    # --- messages --------------------------------------------------------------------------------------------------

    @precondition(lambda self: self.cluster.flights)
    @rule(pick=picks)
    def message_arrives(self, pick: int) -> None:
        self.cluster.deliver(self.cluster.flights[pick % len(self.cluster.flights)])

    @precondition(lambda self: self.cluster.flights)
    @rule(count=st.integers(1, 10))
    def oldest_messages_arrive(self, count: int) -> None:
        for _ in range(min(count, len(self.cluster.flights))):
            self.cluster.deliver(self.cluster.flights[0])

    @precondition(lambda self: self.cluster.flights)
    @rule(pick=picks)
    def message_is_duplicated(self, pick: int) -> None:
        self.cluster.hand_over(self.cluster.flights[pick % len(self.cluster.flights)])

    @precondition(lambda self: self.cluster.flights)
    @rule(pick=picks)
    def message_is_lost(self, pick: int) -> None:
        del self.cluster.flights[pick % len(self.cluster.flights)]

    @rule(node_id=nodes)
    def messages_to_node_are_lost(self, node_id: str) -> None:
        self.cluster.flights = [flight for flight in self.cluster.flights if flight.to != node_id]

    @rule(node_id=nodes)
    def node_campaigns(self, node_id: str) -> None:
        """Let a node start an election and run the cluster without faults. The node usually wins, unless leases prevent
        it.
        """
        self.cluster.now += 0.2
        self.timer_ends(node_id, 0.0)
        self.run_without_faults()

    @rule()
    def run_without_faults(self) -> None:
        for _ in range(30):
            for node in self.cluster.nodes.values():
                node.sync()
            flights: list[Flight] = self.cluster.flights
            if not flights:
                return
            for flight in flights[:20]:
                self.cluster.deliver(flight)

    # --- clients and operators -------------------------------------------------------------------------------------

    @rule(node_id=nodes)
    def client_writes(self, node_id: str) -> None:
        self.word_count += 1
        self.cluster.write(node_id, f"w{self.word_count}")

    @rule(node_id=nodes)
    def client_writes_without_faults(self, node_id: str) -> None:
        self.client_writes(node_id)
        self.run_without_faults()

    @rule(node_id=nodes)
    def client_reads(self, node_id: str) -> None:
        """Read through a node. The result must include everything that any node had applied when the read started."""
        seen_count, node = len(self.words), self.node(node_id)

        def confirmed(error: object) -> None:
            assert error is not None or len(node.words.words) >= seen_count, "a linearizable read returned old data"

        self.cluster.read(node_id, confirmed)

    @rule(node_id=nodes)
    def takes_snapshot(self, node_id: str) -> None:
        self.node(node_id).take_snapshot()

    @precondition(lambda self: self.leaders)
    @rule(node_id=st.sampled_from([*NODES, "d"]), is_removal=st.booleans(), pick=picks)
    def members_change(self, node_id: str, is_removal: bool, pick: int) -> None:
        leader = self.leaders[pick % len(self.leaders)]
        change = RemoveMember(node_id) if is_removal else AddMember(Member(node_id, f"{node_id}:8848", 9849, "joining"))
        leader.replica.change(change, lambda _: None, self.cluster.now)
        leader.work()

    @precondition(lambda self: self.leaders)
    @rule(pick=picks, target_id=nodes)
    def leader_transfers_leadership(self, pick: int, target_id: str) -> None:
        leader = self.leaders[pick % len(self.leaders)]
        leader.replica.transfer(target_id, self.cluster.now)
        leader.work()

    # --- invariants --------------------------------------------------------------------------------------------

    @invariant()
    def election_safety(self) -> None:
        """Check section 5.2: there is at most one leader per term."""
        for leader in self.leaders:
            term = leader.replica.machine.current_term
            assert self.leader_of_term.setdefault(term, leader.node_id) == leader.node_id, f"two leaders of term {term}"

    @invariant()
    def log_matching(self) -> None:
        """Check section 5.3: entries with the same index and term are equal, and so are all entries before them."""
        for node in self.cluster.nodes.values():
            log = node.log
            if log.last_index < log.first_index:
                continue
            for index, term, payload in log.slice(log.first_index, log.last_index, MANY_BYTES):
                before = log.term_at(index - 1)
                if before is not None:
                    assert self.entries.setdefault((index, term), (before, payload)) == (before, payload)

    @invariant()
    def committed_entries_stay(self) -> None:
        """Check sections 5.4 and 5.4.3: committed entries are in the logs of all later leaders and are equal on all
        servers.
        """
        for node in self.cluster.nodes.values():
            commit_index = node.replica.commit_index
            incarnation = (node.node_id, node.incarnation)
            assert commit_index >= self.commit_indexes.get(incarnation, 0), "the commit index never goes back"
            self.commit_indexes[incarnation] = commit_index
            for index in range(node.log.first_index, commit_index + 1):
                term = node.log.term_at(index)
                assert term is not None
                assert self.committed.setdefault(index, term) == term, f"{node.node_id} commits another entry {index}"
        newest = max(self.leaders, key=lambda node: node.replica.machine.current_term, default=None)
        if newest is not None and newest.replica.machine.current_term >= max(self.leader_of_term, default=0):
            for index, term in self.committed.items():
                assert newest.log.term_at(index) == term or index < newest.log.first_index, (
                    f"committed entry {index} is missing"
                )

    @invariant()
    def state_machine_safety(self) -> None:
        """Check section 5.4.3: all servers apply the same writes in the same order, and each write once."""
        for node in self.cluster.nodes.values():
            words = node.words.words
            assert words == self.words[: len(words)] or words[: len(self.words)] == self.words
            if len(words) > len(self.words):
                self.words = list(words)
        assert len(set(self.words)) == len(self.words), "a write was applied twice"

    @invariant()
    def no_message_is_refused(self) -> None:
        assert not self.cluster.refusals

    @invariant()
    def sessions_can_be_encoded(self) -> None:
        for node in self.cluster.nodes.values():
            msgspec.msgpack.encode(node.replica.sessions.to_data())


RaftMachine.TestCase.settings = settings(max_examples=extent(24, 120), stateful_step_count=80)
TestRaftMachine = RaftMachine.TestCase
