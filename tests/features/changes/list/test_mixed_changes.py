"""A short, seeded part of the random steps of `tests/stateful`."""

from collections import Counter

import pytest

from stateful.search import play
from support import sweeps


def test_changes_follow_the_model():
    counts = Counter()
    for seed in sweeps.part(1, (5, 3, 82, 87)):
        play(seed, counts)
    assert all(counts[each] for each in ("overlapping open changes", "done with terms: at", "restarts")), counts


@pytest.mark.thorough
def test_changes_follow_the_model_under_pauses_and_cuts():
    counts = Counter()
    play(3, counts, members_count=3)
    assert counts["answered despite a fault"], counts
