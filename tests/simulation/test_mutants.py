"""The simulation detects all mutants of Raft and passes the unchanged code."""

import pytest

from simulation.mutants import MUTANTS, Mutant
from simulation.mutation import assert_found, assert_nothing_found, worlds_of

pytestmark = pytest.mark.thorough
CLEAN_SEEDS_COUNT = 15
WORLDS = worlds_of(MUTANTS)


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_mutant_is_detected(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    assert_found(mutant, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("name", WORLDS)
def test_simulation_of_mutants_passes_unchanged_code(name: str) -> None:
    assert_nothing_found(WORLDS[name], CLEAN_SEEDS_COUNT)
