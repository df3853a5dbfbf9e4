"""Transcripts: readable files with commands to a cluster and their expected output.

A line that begins with ``>`` is a command. Its expected output follows, up to the next empty line. The option
``--rewrite-transcripts`` updates the files; review the difference. The methods of ``Story`` are the commands.
"""

from collections.abc import Callable, Iterator
from itertools import takewhile
from pathlib import Path

import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import AddMember, Configuration, Member, MemberChange, RemoveMember
from nacos_core.consensus.raft.eras import find_first_term
from support.raft_cluster import Cluster, Flight, Node, log_of, members

TRANSCRIPTS = sorted((Path(__file__).parent / "transcripts").glob("*.txt"))


class Story:
    """A cluster and the commands for it. Each public method is a command of the transcripts."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._monkeypatch = monkeypatch
        self._cluster = Cluster()
        self._lines: list[str] = []
        self._cluster.said = lambda line: self._lines.append(line)

    def _do(self, line: str) -> list[str]:
        command, *arguments = line.split()
        self._lines = []
        getattr(self, command)(*arguments)
        return list(self._lines)

    # --- nodes -----------------------------------------------------------------------------------------------------

    def cluster(self, *node_ids: str) -> None:
        """Start nodes with the same configuration, which is entry 1 of term 1; ``+d`` is a learner."""
        voters = [node_id for node_id in node_ids if node_id[0] != "+"]
        self._cluster.bootstrap(*voters, learners=[node_id[1:] for node_id in node_ids if node_id[0] == "+"])
        self._cluster.start()

    def sites(self, *node_ids: str) -> None:
        """Start nodes in the sites that their first letters name. The site ``a`` is the primary."""
        placed = [
            Member(each, f"{each}:8848", 9849, "voter" if each[0] == "a" else "learner", each[0]) for each in node_ids
        ]
        for node_id in node_ids:
            self._cluster.add(node_id, log_of(1, configuration=Configuration.make("cluster", placed)))
        self._cluster.start()

    def logs(self, *nodes: str) -> None:
        """Start voters with logs: ``a=1,1,2`` has entries of these terms, and the last one is its current term."""
        logs = dict(node.split("=") for node in nodes)
        configuration = members(*logs)
        for node_id, terms in logs.items():
            log = log_of(*map(int, terms.split(",")), configuration=configuration)
            self._cluster.add(node_id, log)
        self._cluster.start()

    def term(self, node_id: str, term: str) -> None:
        """Set the current term of a node."""
        node = self._node(node_id)
        node.log.set_hard_state(int(term), "")

    def empty(self, node_id: str) -> None:
        """Start a node with an empty data folder."""
        self._cluster.add(node_id, Log.in_memory()).start()

    def crash(self, node_id: str) -> None:
        """Stop a process and lose all messages in flight to it."""
        self._node(node_id).crash()
        self.drop(f"*->{node_id}")

    def start(self, node_id: str) -> None:
        """Restart a process with its log."""
        self._node(node_id).start()

    # --- time ------------------------------------------------------------------------------------------------------

    def timeout(self, node_id: str) -> None:
        """Expire the timer of a node before that of any other."""
        self._cluster.tick(node_id)

    def wait(self, milliseconds: str) -> None:
        """Advance the time of all nodes; messages stay in flight."""
        self._cluster.wait(int(milliseconds) / 1000)

    def run(self, milliseconds: str) -> None:
        """Advance the time and deliver all messages at once. Show only role changes and outcomes for clients."""
        self._cluster.run(int(milliseconds) / 1000)
        self._lines = [line for line in self._lines if " -> " not in line]

    def rng(self, node_id: str, share: str) -> None:
        """Set the position of the node's next election timeouts between the shortest (0) and the longest (1)."""
        self._node(node_id).rng = float(share)

    # --- messages --------------------------------------------------------------------------------------------------

    def deliver(self, pattern: str = "") -> None:
        """Deliver messages in flight (``a->b``, ``a->*``); without a pattern, until no more are sent."""
        if not pattern:
            self._cluster.deliver_all()
        for flight in self._under_way(pattern):
            self._cluster.deliver(flight)

    def repeat(self, pattern: str) -> None:
        """Deliver messages, but also keep them in flight."""
        for flight in self._under_way(pattern):
            self._cluster.hand_over(flight)

    def drop(self, pattern: str = "*->*", kind: str = "") -> None:
        """Lose messages in flight, all or those of one kind."""
        lost = [flight for flight in self._under_way(pattern) if kind in ("", type(flight.message).__name__)]
        self._cluster.flights = [flight for flight in self._cluster.flights if flight not in lost]

    def cut(self, node_id: str) -> None:
        """Block all messages to and from a node until ``heal``."""
        self._cluster.cut_off.add(node_id)
        self.drop(f"*->{node_id}")
        self.drop(f"{node_id}->*")

    def heal(self, node_id: str) -> None:
        """Stop blocking messages of a node."""
        self._cluster.cut_off.discard(node_id)

    # --- requests of clients and operators -------------------------------------------------------------------------

    def elect(self, node_id: str) -> None:
        """Expire the node's timer and deliver all messages, until all nodes know that it leads."""
        self._quietly(lambda: self._cluster.elect(node_id))
        self._quietly(lambda: self._cluster.tick(node_id))
        self._quietly(self._cluster.deliver_all)
        self._lines.append(f"{node_id} leads in term {self._node(node_id).replica.machine.current_term}")

    def write(self, node_id: str, word: str) -> None:
        """Write at a node as a client."""
        self._cluster.write(node_id, word, lambda outcome: self._report(f"write {word}", outcome))

    def read(self, node_id: str) -> None:
        """Read at a node as a client (linearizable)."""
        node = self._node(node_id)

        def confirmed(error: object) -> None:
            self._report(f"read at {node_id}", node.words.words if error is None else error)

        self._cluster.read(node_id, confirmed)

    def add(self, leader_id: str, node_id: str, part: str = "joining", site: str = "") -> None:
        """Add a member as an operator."""
        self._change(leader_id, AddMember(Member(node_id, f"{node_id}:8848", 9849, part, site)))  # type: ignore[arg-type]

    def remove(self, leader_id: str, node_id: str) -> None:
        """Remove a member as an operator."""
        self._change(leader_id, RemoveMember(node_id))

    def force(self, node_id: str) -> None:
        """Order a node to begin the next era of its site."""
        node = self._node(node_id)
        configuration, site = node.replica.machine.state.configuration, node_id[0]
        term = find_first_term(node.log.term, site, configuration.sites)
        node.replica.take_over(term, configuration.ids_in(site), self._cluster.now)
        node.work()

    def transfer(self, leader_id: str, target_id: str = "") -> None:
        """Transfer the leadership."""
        self._node(leader_id).replica.transfer(target_id, self._cluster.now)
        self._node(leader_id).work()

    def snapshot(self, node_id: str, piece_bytes: str = "1000000") -> None:
        """Take a snapshot at a node and compact its log up to it. Pieces of ``piece_bytes`` are sent."""
        self._monkeypatch.setattr("nacos_core.consensus.raft.snapshots.SNAPSHOT_PIECE_BYTES", int(piece_bytes))
        self._node(node_id).take_snapshot()

    def one_entry_a_message(self) -> None:
        """Send at most one entry per message from now on."""
        self._monkeypatch.setattr("nacos_core.consensus.raft.leader.APPEND_BYTES_MAX", 1)

    # --- output ----------------------------------------------------------------------------------------------------

    def show(self, *node_ids: str) -> None:
        """Show the state of nodes, or of all.

        ``log`` lists the terms of the entries; ``[3]`` means three compacted ones.
        """
        for node in [self._node(node_id) for node_id in node_ids] or self._cluster.nodes.values():
            self._lines.append(_state(node))

    def flights(self) -> None:
        """Show the messages in flight."""
        self._lines += [f"{flight.sender} -> {flight.to}: {type(flight.message).__name__}" for flight in self._all()]

    def _all(self) -> list[Flight]:
        return self._cluster.flights

    def _under_way(self, pattern: str) -> list[Flight]:
        sender, _, to = pattern.partition("->")
        return [flight for flight in self._all() if sender in ("*", flight.sender) and to in ("*", flight.to)]

    def _node(self, node_id: str) -> Node:
        return self._cluster.nodes[node_id]

    def _quietly(self, action: Callable[[], None]) -> None:
        count = len(self._lines)
        action()
        del self._lines[count:]

    def _report(self, what: str, outcome: object) -> None:
        shown = f"{type(outcome).__name__}: {outcome}" if isinstance(outcome, Exception) else str(outcome)
        self._lines.append(f"{what}: {shown}")

    def _change(self, leader_id: str, change: MemberChange) -> None:
        def complete(result: object) -> None:
            self._report("members", result if isinstance(result, Exception) else _members(self._node(leader_id)))

        node = self._node(leader_id)
        node.replica.change(change, complete, self._cluster.now)
        node.work()


def _members(node: Node) -> str:
    configuration = node.replica.machine.state.configuration
    found = configuration.members if configuration else ()
    return " ".join(("" if member.part == "voter" else "+") + member.node_id for member in found) or "none"


def _state(node: Node) -> str:
    if not node.is_up:
        return f"{node.node_id}: down"
    machine, log = node.replica.machine, node.log
    compacted = [f"[{log.first_index - 1}]"] if log.first_index > 1 else []
    terms = " ".join([*compacted, *map(str, node.terms)]) or "empty"
    state = machine.state
    role = "removed" if state.is_removed else state.role.value
    parts = [f"{node.node_id}: {role}, term {machine.current_term}, commit {state.commit_index}, log {terms}"]
    if state.configuration_index != 1:
        parts.append(f"members {_members(node)}")
    if node.words.words:
        parts.append(f"words {' '.join(node.words.words)}")
    return ", ".join(parts)


def replayed(text: str, story: Story) -> Iterator[str]:
    """Yield the transcript with the current output."""
    lines = iter(text.splitlines())
    for line in lines:
        yield line
        if line.startswith("> "):
            was = list(takewhile(str.strip, lines))
            assert not [wrong for wrong in was if wrong.startswith(("> ", "#"))], (
                f"an empty line is missing after {line}"
            )
            yield from story._do(line[2:])
            yield ""


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_transcript(path: Path, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    text = path.read_text()
    happened = "\n".join(replayed(text, Story(monkeypatch))).rstrip() + "\n"
    if request.config.getoption("--rewrite-transcripts", default=False):
        path.write_text(happened)
    assert happened == path.read_text()


def test_wrong_transcript_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    transcript = "> cluster a b c\n\n> elect a\nb leads in term 2\n"
    assert "\n".join(replayed(transcript, Story(monkeypatch))) != transcript
