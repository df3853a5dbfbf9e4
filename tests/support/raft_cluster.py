"""Raft replicas in one process. Tests decide whether, and how often, each message is delivered."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

import msgspec

from nacos_core._core import Log, LogError
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.consensus.raft.effects import RoleChanged
from nacos_core.consensus.raft.interfaces import Listener
from nacos_core.consensus.raft.jobs import BeginEra, LoadSnapshot, RestoreSnapshot, SaveSnapshot
from nacos_core.consensus.raft.machine import BOOTSTRAP_TERM, bootstrap
from nacos_core.consensus.raft.messages import ReplicaMessage
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.state import Timing
from nacos_core.consensus.sites.guard import EraGuard
from nacos_core.consensus.sites.lineage import Lineage
from nacos_core.consensus.sites.placement import Placement
from nacos_core.errors import NacosCoreError, NotReady
from nacos_core.replication.stream import Stream

MANY_BYTES = 1 << 60
STEPS_MAX = 10_000


def members(*node_ids: str, learners: Sequence[str] = ()) -> Configuration:
    """Return a configuration with these voters and learners."""
    everybody = [Member(node_id, f"{node_id}:8848", 9849) for node_id in node_ids]
    everybody += [Member(node_id, f"{node_id}:8848", 9849, "learner") for node_id in learners]
    return Configuration.make("cluster", everybody)


class Words:
    """A simple state machine: a list of written words. The result of a write is its position in the list."""

    def __init__(self) -> None:
        self.words: list[str] = []

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[int]:
        self.words += [msgspec.msgpack.decode(command, type=str) for _, _, command in batch]
        return list(range(len(self.words) - len(batch) + 1, len(self.words) + 1))

    def begin_era(self, era: int) -> None:
        pass

    def freeze(self) -> FrozenWords:
        return FrozenWords(tuple(self.words))

    def restore(self, data: Stream) -> None:
        self.words = msgspec.msgpack.decode(bytes(data), type=list[str]) if data else []


class FrozenWords:
    """A copy of the words."""

    def __init__(self, words: tuple[str, ...]) -> None:
        self._words = words

    def stream(self) -> Stream:
        return Stream.of(msgspec.msgpack.encode(self._words))


class Flight(msgspec.Struct, frozen=True):
    """A message in transit. ``number`` is the order of sending."""

    number: int
    sender: str
    to: str
    message: ReplicaMessage
    lineage: Lineage | None = None


class Node(Listener):
    """A server with a persistent log, and a new replica after each start."""

    def __init__(self, cluster: Cluster, node_id: str, log: Log) -> None:
        self.cluster = cluster
        self.node_id = node_id
        self.log = log
        self.rng = 0.1
        """Position of the next election timeouts between the minimum (0) and the maximum (1)."""
        self.incarnation = 0
        self.words = Words()
        self.replica: Replica = None  # type: ignore[assignment]
        self.is_up = False

    def start(self) -> None:
        """Start a replica with the log of the node."""
        self.incarnation += 1
        self.words = Words()
        self.replica = Replica(
            node_id=self.node_id,
            incarnation=self.incarnation,
            log=self.log,
            state_machine=self.words,
            wall_clock=lambda: round(self.cluster.now * 1000),
            rng=lambda: self.rng,
            timing=self.cluster.timing,
            listener=self,
            policy=Placement(),
            snapshot_log_bytes=MANY_BYTES,
            trailing_entries_count=0,
        )
        self.guard = EraGuard(self.replica, str, lambda: self.cluster.now)
        self.is_up = True
        self.replica.start(self.cluster.now)
        self.work()

    def crash(self) -> None:
        """End the process. Messages from and to it stay in transit."""
        self.is_up = False

    def role_changed(self, effect: RoleChanged) -> None:
        self.cluster.say(self.node_id, effect)

    def removed(self) -> None:
        self.cluster.say(self.node_id, "is told that it is no member any more")

    def work(self) -> None:
        """Do the work of a driver after each step: sync the log, apply entries, run jobs and send messages."""
        for _ in range(STEPS_MAX):
            if not self.cluster.is_synced_by_hand:
                self.replica.poll_log(self.cluster.now)
            self.replica.apply_some(self.cluster.now)
            jobs = self.replica.take_jobs()
            for job in jobs:
                self._carry_out(job)
            for to, message in self.replica.take_outbox():
                self.cluster.send(self.node_id, to, message, self.guard.find_lineage())
            if not jobs and not self.replica.has_work:
                return
        raise AssertionError(f"{self.node_id} never finishes its work")

    def take_snapshot(self) -> None:
        """Take a snapshot if entries were applied since the last one, and compact the log."""
        if self.replica.last_applied <= self.log.snapshot_index:
            return
        with suppress(NotReady):
            self.replica.take_snapshot()
        self.work()

    def sync(self) -> None:
        """Make all written entries durable, if tests control the syncs."""
        self.log.sync()
        self.replica.poll_log(self.cluster.now)
        self.work()

    def _carry_out(self, job: object) -> None:
        match job:
            case SaveSnapshot(index, term, compact_index, encode):
                data = encode()
                self.log.save_snapshot(index, term, data)
                self.log.compact(compact_index)
                self.replica.snapshot_saved(len(data))
            case LoadSnapshot():
                self.replica.snapshot_loaded(self.log.load_snapshot())
            case BeginEra(index, term, _, encode):
                self.log.save_snapshot(index, term, data := encode())
                self.replica.era_begun(job, len(data), self.cluster.now)
            case RestoreSnapshot(index, term, data):
                head, _ = snapshots.read_head(Stream.of(bytes(data)))
                if divergence := self.replica.find_divergence(head.configuration):
                    self.cluster.say(self.node_id, f"keeps its entries after {divergence.index}")
                self.log.save_snapshot(index, term, data)
                self.replica.snapshot_installed(job, self.cluster.now)

    @property
    def terms(self) -> list[int]:
        """Return the terms of the entries in the log, starting at ``log.first_index``."""
        return [self.log.term_at(index) or 0 for index in range(self.log.first_index, self.log.last_index + 1)]


class Cluster:
    """Nodes, the messages between them, and a common clock."""

    def __init__(self, timing: Timing | None = None, *, is_synced_by_hand: bool = False) -> None:
        self.timing = timing or Timing()
        self.is_synced_by_hand = is_synced_by_hand
        self.now = 0.0
        self.nodes: dict[str, Node] = {}
        self.flights: list[Flight] = []
        self.cut_off: set[str] = set()
        self.said: Callable[[str], None] = lambda line: None
        """Callback for each event, described as text."""
        self._sent_count = 0

    def add(self, node_id: str, log: Log | None = None) -> Node:
        """Add a node without starting it. Its log is empty by default."""
        node = self.nodes[node_id] = Node(self, node_id, Log.in_memory() if log is None else log)
        return node

    def bootstrap(self, *node_ids: str, learners: Sequence[str] = ()) -> None:
        """Add nodes that start with the same configuration."""
        configuration = members(*node_ids, learners=learners)
        for node_id in (*node_ids, *learners):
            bootstrap(self.add(node_id).log, configuration)

    def start(self) -> None:
        """Start all nodes that are not running."""
        for node in self.nodes.values():
            if not node.is_up:
                node.start()

    def send(self, sender: str, to: str, message: ReplicaMessage, lineage: Lineage | None = None) -> None:
        self._sent_count += 1
        if sender not in self.cut_off and to not in self.cut_off:
            self.flights.append(Flight(self._sent_count, sender, to, message, lineage))

    def say(self, node_id: str, what: RoleChanged | str) -> None:
        if isinstance(what, RoleChanged):
            leader = what.leader_id
            of = f" of {leader}" if leader and leader != node_id else ""
            what = f"{what.role.value}{of} in term {self.nodes[node_id].replica.machine.current_term}"
        self.said(f"{node_id}: {what}")

    def deliver(self, flight: Flight) -> None:
        """Deliver a message once."""
        self.flights = [other for other in self.flights if other.number != flight.number]
        self.hand_over(flight)

    def hand_over(self, flight: Flight) -> None:
        """Deliver a message, but keep it in transit, so that it can arrive again."""
        node = self.nodes.get(flight.to)
        if node is None or not node.is_up:
            self.said(f"{flight.sender} -> {flight.to}: lost")
            return
        self.said(f"{flight.sender} -> {flight.to}: {describe(flight.message)}")
        if not node.guard.admits(flight.sender, flight.message, flight.lineage):
            self.said(f"{flight.to}: ignores that era")
            return
        try:
            node.replica.receive(flight.sender, flight.message, self.now)
        except (ValueError, LogError) as error:
            self.said(f"{flight.to}: refuses that: {error}")
        node.replica.flush(self.now)
        node.work()

    def deliver_all(self) -> None:
        """Deliver messages until none is in transit."""
        for _ in range(STEPS_MAX):
            if not self.flights:
                return
            self.deliver(self.flights[0])
        raise AssertionError("the nodes never stop sending messages")

    def tick(self, node_id: str) -> None:
        """Advance the time until the timer of this node expires. Other timers do not expire."""
        replica = self.nodes[node_id].replica
        if replica.deadline == float("inf"):
            return
        self.now = max(self.now, replica.deadline)
        replica.tick(self.now)
        if replica.machine.state.graces_count:  # the clock was already past the deadline, which was extended
            self.now = replica.deadline
            replica.tick(self.now)
        self.nodes[node_id].work()

    def wait(self, seconds: float) -> None:
        """Advance the time and let all timers expire that are due. Messages stay in transit."""
        end = self.now + seconds
        for _ in range(STEPS_MAX):
            up = [node for node in self.nodes.values() if node.is_up and node.replica.deadline <= end]
            if not up:
                self.now = end
                return
            node = min(up, key=lambda node: (node.replica.deadline, node.node_id))
            self.tick(node.node_id)
        raise AssertionError("the timers never stop expiring")

    def run(self, seconds: float) -> None:
        """Advance the time, and deliver all messages at once."""
        for _ in range(round(seconds / 0.005)):
            self.wait(0.005)
            self.deliver_all()

    def write(self, node_id: str, word: str, complete: Callable[[Any], None] | None = None) -> None:
        """Write at a node on behalf of a client."""
        on_complete = complete or (lambda outcome: None)
        node = self.nodes[node_id]
        node.replica.propose(msgspec.msgpack.encode(word), on_complete, self.now)
        node.replica.flush(self.now)
        node.work()

    def read(self, node_id: str, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        """Start a linearizable read at a node on behalf of a client."""
        node = self.nodes[node_id]
        node.replica.read(confirmed, self.now)
        node.replica.flush(self.now)
        node.work()

    @property
    def leaders(self) -> list[str]:
        """Return the nodes that consider themselves leaders."""
        return [node.node_id for node in self.nodes.values() if node.is_up and node.replica.is_leader]

    def elect(self, node_id: str) -> None:
        """Let this node win an election and become the leader of all others."""
        self.tick(node_id)
        self.deliver_all()
        assert self.leaders == [node_id]


def a_cluster(*voters: str, learners: Sequence[str] = ()) -> Cluster:
    """Return a running cluster that the first voter leads. Later voters have longer election timeouts."""
    cluster = Cluster()
    cluster.bootstrap(*voters, learners=learners)
    for position, node in enumerate(cluster.nodes.values()):
        node.rng = position / len(cluster.nodes)
    cluster.start()
    cluster.run(0.25)
    assert cluster.leaders == [voters[0]]
    return cluster


def log_of(*terms: int, configuration: Configuration) -> Log:
    """Return a log with entries of these terms. The first entry is the configuration, the others are empty."""
    assert terms[0] == BOOTSTRAP_TERM, "the first entry must be the initial configuration"
    log = Log.in_memory()
    bootstrap(log, configuration)
    for term in terms[1:]:
        log.append(term, [b""])
    log.set_hard_state(terms[-1], "")
    return log


def describe(message: ReplicaMessage) -> str:
    """Describe a message by its type and the fields that are set."""
    shown: list[str] = []
    for field, value in msgspec.structs.asdict(message).items():
        if field in ("entries", "data"):
            shown.append(f"{field}={len(value)}B")
        elif field == "takeovers" and value:
            shown.append(f"takeovers={len(value)}")
        elif field == "command":
            shown.append(f"command={msgspec.msgpack.decode(value)}")
        elif value not in (0, False, None, ()):
            shown.append(field if value is True else f"{field}={value}")
    return " ".join([type(message).__name__, *shown])
