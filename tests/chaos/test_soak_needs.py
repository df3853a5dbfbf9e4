"""A soak tells a slope from a step and from noise."""

import pytest

from chaos.soak.needs import CEILINGS, RISES_MAX, Sample, count_other_descriptors, find_growing, judge_replacement

LEVEL = Sample(*[10] * len(Sample._fields))


def make_samples(name, value_at):
    return [LEVEL._replace(**{name: value_at(minute)}) for minute in range(120)]


@pytest.mark.parametrize("name", RISES_MAX)
def test_slope_is_found_below_peaks(name):
    assert find_growing(make_samples(name, lambda minute: minute / 2 + 50 * (minute % 7))) == [name]


@pytest.mark.parametrize(
    "value_at",
    [lambda minute: min(minute, 30), lambda minute: 20 * (minute >= 60), lambda minute: minute % 10],
    ids=["warm-up", "step", "sawtooth"],
)
def test_bounded_need_has_levelled_off(value_at):
    assert find_growing(make_samples("other_descriptors", value_at)) == []


@pytest.mark.parametrize("closed_at", range(5))
@pytest.mark.parametrize("others_count", [51, 52])
def test_connection_that_closes_during_a_reading_does_not_lower_the_descriptors(closed_at, others_count):
    connections = (40 - (reading > closed_at) for reading in range(5))
    descriptors = (others_count + 40 - (reading >= closed_at) for reading in range(5))
    assert count_other_descriptors(connections.__next__, descriptors.__next__) == others_count


@pytest.mark.parametrize("name", CEILINGS)
def test_file_may_grow_only_to_its_limit(name):
    assert find_growing(make_samples(name, lambda minute: minute)) == []
    assert find_growing(make_samples(name, lambda minute: 2 * minute)) == [name]


@pytest.mark.parametrize(
    ("rise_at", "fault"),
    [
        (lambda burst: min(burst, 28) * 1.2, ""),
        (lambda burst: burst / 2, "memory still rises"),
        (lambda burst: min(burst, 28) * 2, "new history needs 56.0 MiB"),
    ],
)
def test_rise_by_new_history_must_end_within_its_bound(rise_at, fault):
    found = judge_replacement(87, [87 + rise_at(burst) for burst in range(60)])
    assert (found.startswith(fault), bool(found)) == (True, bool(fault))
