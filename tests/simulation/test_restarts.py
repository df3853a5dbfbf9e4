"""Planned restarts with cached names and changing addresses: clients notice none, unless a rule is taken out."""

from typing import TYPE_CHECKING

import pytest

from simulation.mutation import assert_found
from simulation.restart_mutants import MUTANTS
from simulation.test_promises import RESTART_EPISODES, assert_promises_hold

if TYPE_CHECKING:
    from simulation.promises_mutants import Mutant


@pytest.mark.thorough
@pytest.mark.parametrize("episode", RESTART_EPISODES)
def test_restart_with_cached_names_goes_unnoticed(episode: str) -> None:
    assert_promises_hold(episode, 1, 3)


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_mutant_is_detected(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    assert_found(mutant, monkeypatch)
