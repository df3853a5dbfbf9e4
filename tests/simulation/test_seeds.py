"""Some seeds of `python -m simulation --seeds`: no violations, and reproducible runs."""

import os
import subprocess
import sys
from functools import cache
from typing import TYPE_CHECKING

import pytest

from simulation import Simulation
from simulation.timeline import Timeline, Trace
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.slow import slow_after

if TYPE_CHECKING:
    from simulation.world import Report
    from support.porcupine import Judge

SEEDS = range(1, 41)
FAST_SEEDS_COUNT = 10


@cache
def report_of(seed: int) -> Report:
    return Simulation(seed).run()


@pytest.mark.sweep(1)
@pytest.mark.parametrize("seed", slow_after(FAST_SEEDS_COUNT, SEEDS))
def test_seed_has_no_violation(seed: int) -> None:
    report = report_of(seed)
    assert not report.failure, f"python -m simulation --seed {seed}\n{report.details}"
    assert sum(report.faults.values()) >= 3
    assert report.calls_count >= 100
    assert report.answered_count > report.calls_count / 2
    assert report.elections_count >= 1


@pytest.mark.external
def test_histories_are_linearizable(judge: Judge) -> None:
    histories = [report_of(seed).history for seed in SEEDS[:FAST_SEEDS_COUNT]]
    assert judge(histories) == ["linearizable"] * len(histories)
    assert sum(call.returned_at is None and not call.is_refused for history in histories for call in history.calls) > 5


@pytest.mark.thorough
def test_same_seed_gives_same_trace_in_any_process() -> None:
    """Use different hash seeds, which change the order of sets."""
    outputs = set()
    for hash_seed in ("1", "424242"):
        command = [sys.executable, "-m", "simulation", "--seed", "7", "--minutes", "0.2", "--trace"]
        environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
        played = subprocess.run(
            command, cwd=ROOT / "tests", env=environment, capture_output=True, timeout=5 * PATIENCE_S, check=True
        )
        outputs.add(played.stdout)
    (output,) = outputs
    assert output.count(b"\n") > 1000
    assert b"RequestVote" in output
    assert b"no seed failed" not in output


def test_different_seeds_give_different_traces() -> None:
    digests = {Simulation(seed, seconds=2.0, trace=Trace()).run().digest for seed in (1, 2, 3)}
    assert len(digests) == 3


@pytest.mark.thorough
def test_tracing_does_not_change_run() -> None:
    traced, untraced = Simulation(5, seconds=5.0, trace=Trace()).run(), Simulation(5, seconds=5.0).run()
    assert traced.events_count == untraced.events_count
    assert traced.history.lines() == untraced.history.lines()


def test_random_streams_are_independent() -> None:
    one, other = Timeline(1), Timeline(1)
    one.rng("links").random()
    assert one.rng("faults").random() == other.rng("faults").random()
    assert one.rng("faults").random() != one.rng("links").random()


@pytest.mark.thorough
def test_many_seeds_print_summary() -> None:
    command = [sys.executable, "-m", "simulation", "--seed", "3", "--seeds", "2", "--minutes", "0.05"]
    played = subprocess.run(
        command, cwd=ROOT / "tests", capture_output=True, text=True, timeout=5 * PATIENCE_S, check=True
    )
    assert "2 seeds" in played.stdout
    assert "no seed failed" in played.stdout
    assert "simulated s per real s" in played.stdout
