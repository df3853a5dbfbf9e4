"""The simulation of Distro: no violations, reproducible runs, and all mutants detected."""

import os
import subprocess
import sys
from collections.abc import Callable

import pytest

from simulation.distro import DistroSimulation
from simulation.distro_mutants import MUTANTS, Mutant, lone_pauses, naps, pools
from simulation.mutation import assert_found, assert_nothing_found, worlds_of
from simulation.timeline import Trace
from support.paths import ROOT
from support.slow import slow_after

SEEDS = range(1, 251)
CLOCK_STEP_AND_REPLACED_COPY = [pytest.param(seed, marks=pytest.mark.thorough) for seed in (1156, 1254)]
LATE_READ_OF_AN_ENDED_NODE = pytest.param(1981, marks=pytest.mark.thorough)
CLEAN_SEEDS_COUNT = 5
WORLDS = worlds_of(MUTANTS)


@pytest.mark.sweep(1)
@pytest.mark.parametrize("seed", [*slow_after(3, SEEDS), *CLOCK_STEP_AND_REPLACED_COPY, LATE_READ_OF_AN_ENDED_NODE])
def test_seed_has_no_violation(seed: int) -> None:
    report = DistroSimulation(seed).run()
    replay = f"python -m simulation --level distro --seed {seed} --minutes 1"
    assert not report.failure, f"{replay}\n{report.details}"
    assert report.faults
    assert report.calls_count >= 50
    assert report.pushes_count >= 50


@pytest.mark.parametrize("seed", slow_after(1, range(1, 41)))
@pytest.mark.parametrize("world", [naps, pools, lone_pauses], ids=lambda world: world.__name__)
def test_workers_and_single_nodes_have_no_violation(world: Callable[[int], DistroSimulation], seed: int) -> None:
    report = world(seed).run()
    assert not report.failure, report.details


@pytest.mark.slow
def test_five_nodes_have_no_violation() -> None:
    for seed in range(1, 6):
        report = DistroSimulation(seed, nodes_count=5).run()
        assert not report.failure, report.details


@pytest.mark.thorough
def test_same_seed_gives_same_trace_in_any_process() -> None:
    outputs = set()
    for hash_seed in ("1", "424242"):
        arguments = ["--level", "distro", "--seed", "7", "--minutes", "0.5", "--trace"]
        environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
        command = [sys.executable, "-m", "simulation", *arguments]
        played = subprocess.run(command, cwd=ROOT / "tests", env=environment, capture_output=True, check=True)
        outputs.add(played.stdout)
    (output,) = outputs
    assert output.count(b"\n") > 500
    assert b"Verify" in output
    assert b"equal again after" in output


@pytest.mark.thorough
def test_tracing_does_not_change_run() -> None:
    traced, untraced = DistroSimulation(5, trace=Trace()).run(), DistroSimulation(5).run()
    assert traced.events_count == untraced.events_count
    assert traced.digest
    assert DistroSimulation(6, trace=Trace()).run().digest != traced.digest


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_mutant_is_detected(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    assert_found(mutant, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("name", WORLDS)
def test_simulation_of_mutants_passes_unchanged_code(name: str) -> None:
    assert_nothing_found(WORLDS[name], CLEAN_SEEDS_COUNT)
