"""The episodes detect all mutants that break a promise. ``test_promises`` runs them with the unchanged code."""

import pytest

from simulation.mutation import assert_found
from simulation.promises_mutants import MUTANTS, Mutant

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_mutant_is_detected(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    assert_found(mutant, monkeypatch)
