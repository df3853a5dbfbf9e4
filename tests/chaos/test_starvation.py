"""Only a stall of the former leader's machine excuses an election."""

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from chaos import faults
from chaos.faults import BrokenPromise, Operator
from chaos.starvation import Sample, find_longest_loss_s


@pytest.mark.parametrize(
    ("samples", "longest_s"),
    [
        ([], 0),
        ([(0, 7), (1, 7), (2, 7)], 0),
        ([(0, 0), (5, 4.5)], 4.5),
        ([(0, 0), (1, 0.75), (2, 1.5), (3, 1.5)], 1.5),
        ([(second, second / 4) for second in range(60)], 0.5),
    ],
    ids=["no counters", "blocked by itself", "one wait", "several waits", "short waits over a minute"],
)
def test_loss_counts_within_one_election_timeout(samples, longest_s):
    assert find_longest_loss_s([Sample(*each) for each in samples]) == longest_s


def elect(monkeypatch, starved, *, allows_overload=True):
    """Play the fault on stand-ins, among which the first leads and an election happens."""
    nodes = [SimpleNamespace(process=SimpleNamespace(pid=pid), folder=Path(f"n{pid}")) for pid in (0, 1)]
    cluster = SimpleNamespace(nodes=nodes, leader=lambda: nodes[0], slowed=lambda _rate: nullcontext())
    watches, terms = [SimpleNamespace(longest_loss_s=1.5 * (pid == starved)) for pid in (0, 1)], iter((1, 2))
    monkeypatch.setattr(faults, "StarvationWatch", lambda pid: nullcontext(watches[pid]))
    monkeypatch.setattr(Operator, "_term", lambda _self: next(terms))
    Operator(cluster, allows_overload=allows_overload).write_on_slow_links(nodes[1], nodes[0], 0)


def test_starved_leader_excuses_the_election_aloud(monkeypatch, capsys):
    elect(monkeypatch, starved=0)
    printed = capsys.readouterr().out
    assert "excused an election: the machine kept the former leader n0 from running for 1.5 s" in printed


def test_starved_follower_excuses_nothing(monkeypatch):
    with pytest.raises(BrokenPromise, match="caused an election"):
        elect(monkeypatch, starved=1)


def test_run_with_promised_times_excuses_nothing(monkeypatch):
    with pytest.raises(BrokenPromise, match="caused an election"):
        elect(monkeypatch, starved=0, allows_overload=False)
