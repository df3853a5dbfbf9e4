"""A short, seeded part of the random steps of `tests/stateful`."""

from collections import Counter

from stateful.search import play
from support import sweeps


def test_changes_follow_the_model():
    counts = Counter()
    for seed in sweeps.part(1, (5, 3, 82, 87)):
        play(seed, counts)
    assert all(counts[each] for each in ("overlapping open changes", "done with terms: at", "restarts")), counts
