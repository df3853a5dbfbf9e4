"""Some seeds of `python -m simulation --level changes`: no violations, and reproducible runs."""

import os
import subprocess
import sys

import pytest

from simulation.changes import ChangesSimulation
from simulation.changes_mutants import races
from support.paths import ROOT
from support.slow import slow_after
from support.sweeps import extent


@pytest.mark.parametrize("seed", slow_after(1, range(1, 7)))
def test_seed_has_no_violation(seed: int) -> None:
    seconds = extent(3.0, 12.0)
    report = ChangesSimulation(seed, seconds=seconds).run()
    replay = f"python -m simulation --level changes --seed {seed} --minutes {seconds / 60:g}"
    assert not report.failure, f"{replay}\n{report.details}"


@pytest.mark.thorough
def test_users_reach_every_outcome() -> None:
    """The checks would also pass if all requests were refused."""
    simulation = races(1)
    report = simulation.run()
    assert not report.failure, report.details
    assert {"applied", "rejected"} <= set(simulation.reviews.closed.values())
    assert {"finished", "taken-back"} <= set(simulation.rollouts.ended.values())
    assert simulation.applies.applied_count >= 5
    assert simulation.receiver.repeats_count >= 1


@pytest.mark.slow
def test_same_seed_gives_same_trace_in_any_process() -> None:
    """Use different hash seeds, which change the order of sets. A real thread would change the trace, too."""
    command = [sys.executable, "-m", "simulation", "--level", "changes", "--minutes", "0.1", "--trace"]
    outputs = set()
    for hash_seed in ("1", "424242"):
        environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
        played = subprocess.run(command, cwd=ROOT / "tests", env=environment, capture_output=True, check=True)
        outputs.add(played.stdout)
    (output,) = outputs
    assert b"msg_c1_" in output
