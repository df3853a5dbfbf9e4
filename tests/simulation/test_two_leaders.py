"""If a leader raises its term after the election, a term can have two leaders, and an acknowledged write is lost."""

import textwrap
from pathlib import Path

import pytest

from simulation.mutants import raise_the_term_after_winning
from support.raft_cluster import Cluster

TRACE = Path(__file__).with_name("two_leaders.txt")


class Scenario:
    """A cluster of three nodes, with a commented trace."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.cluster = Cluster()
        self.cluster.said = self.lines.append
        self.cluster.bootstrap("a", "b", "c")
        self.cluster.start()

    def comment(self, text: str) -> None:
        self.lines += ["", *(f"# {line}" for line in textwrap.wrap(text, 110))]

    def deliver(self, sender: str, to: str) -> None:
        for flight in [flight for flight in self.cluster.flights if (flight.sender, flight.to) == (sender, to)]:
            self.cluster.deliver(flight)

    def request_vote(self, candidate: str, voter: str) -> None:
        """Exchange a request and its response."""
        self.deliver(candidate, voter)
        self.deliver(voter, candidate)

    def lose_all(self) -> None:
        self.cluster.flights.clear()

    def logs(self) -> None:
        for node in self.cluster.nodes.values():
            self.lines.append(f"{node.node_id}: terms in its log {node.terms}, commit {node.replica.commit_index}")


def two_leaders() -> list[str]:
    scenario = Scenario()
    cluster = scenario.cluster
    outcomes: list[object] = []
    scenario.comment(
        "a wins term 2 with the vote of b. It then raises its term to 3 without an election, and leads. "
        "c receives no message."
    )
    cluster.tick("a")
    scenario.request_vote("a", "b")
    scenario.request_vote("a", "b")
    scenario.lose_all()
    scenario.comment(
        "c learns of term 2 from b, and wins term 3 with the vote of b, which has not voted in term 3 yet."
    )
    for _ in range(2):
        cluster.tick("c")
        scenario.request_vote("c", "b")
    scenario.request_vote("c", "b")
    assert len(cluster.leaders) == 2
    scenario.comment(
        "Now a and c both lead in term 3. A client writes x at a. The entries of a have term 3, which is the current "
        "term of b, so b accepts them. Two of three nodes have x: it is committed, and the client gets a confirmation."
    )
    cluster.flights = []
    cluster.write("a", "x", outcomes.append)
    cluster.nodes["a"].replica.peer_lost("b", cluster.now)
    cluster.tick("a")
    for _ in range(2):
        scenario.request_vote("a", "b")
    assert outcomes == [1]
    scenario.lines.append(f"a: write x is confirmed: {outcomes[0]}")
    scenario.logs()
    scenario.comment(
        "c is in term 4 now and has never received x. Its entries replace those of a in the log of b: x is lost."
    )
    scenario.lose_all()
    cluster.nodes["c"].replica.peer_lost("b", cluster.now)
    cluster.tick("c")
    for _ in range(3):
        scenario.request_vote("c", "b")
    scenario.logs()
    scenario.comment("Only a still has x, and a withdraws: the leader lacks entries that a knows to be committed.")
    scenario.lose_all()
    cluster.nodes["c"].replica.peer_lost("a", cluster.now)
    cluster.tick("c")
    for _ in range(3):
        scenario.request_vote("c", "a")
    scenario.logs()
    return scenario.lines


def test_raising_the_term_after_winning_loses_a_write(monkeypatch: pytest.MonkeyPatch) -> None:
    """Compare with the stored trace, which shows the error message by message."""
    raise_the_term_after_winning(monkeypatch)
    trace = "\n".join(two_leaders()).strip()
    assert trace == TRACE.read_text().strip()
