"""Rebalancing of clients between members."""

from hypothesis import given
from hypothesis import strategies as st

from nacos_core.consensus.membership.loads import plan_rebalance

COUNTS = st.dictionaries(st.sampled_from("abcdefg"), st.integers(0, 10_000), min_size=1)


def after(counts: dict[str, int], factor: float) -> dict[str, int]:
    left = dict(counts)
    for giver, takers in plan_rebalance(counts, factor).items():
        for taker, count in takers.items():
            left[giver] -= count
            left[taker] += count
    return left


def test_member_with_most_clients_redirects_to_the_others() -> None:
    assert plan_rebalance({"a": 9, "b": 0, "c": 3}, 0.1) == {"a": {"b": 4, "c": 1}}


def test_nothing_moves_within_the_factor_of_the_average() -> None:
    assert plan_rebalance({"a": 11, "b": 9, "c": 10}, 0.1) == {}
    assert plan_rebalance({"a": 12, "b": 9, "c": 9}, 0.1) != {}, "one is above"
    assert plan_rebalance({"a": 11, "b": 11, "c": 8}, 0.1) != {}, "one is below"
    assert plan_rebalance({"a": 12, "b": 9, "c": 9}, 0.2) == {}


def test_remainder_stays_where_it_is() -> None:
    assert plan_rebalance({"a": 1, "b": 0, "c": 0}, 0.1) == {}
    assert plan_rebalance({"a": 0, "b": 0}, 0.1) == {}
    assert plan_rebalance({"a": 7}, 0.0) == {}


@given(COUNTS, st.floats(0, 2))
def test_result_is_even_or_within_the_factor(counts: dict[str, int], factor: float) -> None:
    left = after(counts, factor)
    assert sum(left.values()) == sum(counts.values())
    average = sum(counts.values()) / len(counts)
    if left == counts:
        near = all(average * (1 - factor) <= count <= average * (1 + factor) for count in counts.values())
        assert near or max(left.values()) - min(left.values()) <= 1
    else:
        assert max(left.values()) - min(left.values()) <= 1


@given(COUNTS)
def test_no_unnecessary_moves_are_planned(counts: dict[str, int]) -> None:
    wanted = plan_rebalance(counts, 0.0)
    assert not wanted.keys() & {taker for takers in wanted.values() for taker in takers}
    assert all(count > 0 for takers in wanted.values() for count in takers.values())
    left = after(counts, 0.0)
    moved = sum(sum(takers.values()) for takers in wanted.values())
    assert moved == sum(max(0, counts[each] - left[each]) for each in counts)
