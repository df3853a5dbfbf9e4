"""A share of the calls for the instances with some metadata."""

from collections import Counter
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

import nacos_core
from nacos_core import Instance, NotFound, ServerRefused
from nacos_core.features.naming.shares import plan_share
from nacos_core.integrations.balancing import Balancer
from nacos_core.results.naming import InstanceWeight
from support.terminals import type_in

NEW = {"version": "2"}
SIDE = st.lists(st.sampled_from([0.5, 1, 1.5, 2, 5]), min_size=1, max_size=8)


def register(client: nacos_core.BlockingClient, old: list[float], new: list[float]) -> None:
    sides = [(each, {}) for each in old] + [(each, NEW) for each in new]
    client.naming.register_batch(
        "shop", [Instance(ip="10.0.0.1", port=at, weight=it, metadata=pairs) for at, (it, pairs) in enumerate(sides, 1)]
    )


def weights(client: nacos_core.BlockingClient) -> list[float]:
    return [each.weight for each in sorted(client.naming.stored("shop"), key=lambda each: each.port)]


@given(SIDE, SIDE, st.integers(2, 98))
def test_whole_weights_give_the_share(old: list[float], new: list[float], percent: int) -> None:
    sides = [(each, {}) for each in old] + [(each, NEW) for each in new]
    found = plan_share([InstanceWeight("a", 1, "", it, it, False, True, 0, pairs) for it, pairs in sides], NEW, percent)
    assert all(isinstance(each, int) and 0 < each <= 10_000 for each in found)
    assert 100 * sum(found[len(old) :]) / sum(found) == pytest.approx(percent, rel=0.0201)


def test_balancer_follows_the_share(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, [1, 1, 1], [1])
    nacos_client.naming.share("shop", 10, NEW)
    balancer = Balancer(nacos_client)
    assert 400 < Counter(balancer.start("shop").address[1] for _ in range(5000))[4] < 600
    shown = [(each.weight, each.is_set, each.percent) for each in nacos_client.naming.weights("shop").instances]
    assert shown == [(3, True, 30)] * 3 + [(1, False, 10)]


def test_shares_do_not_add_up_and_can_be_taken_back(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, [1, 2], [0])
    for percent, expected in [(10, [3, 6, 1]), (100, [0, 0, 1]), (0, [1, 2, 0]), (50, [1, 2, 3])]:
        change = nacos_client.naming.share("shop", percent, NEW)
        assert weights(nacos_client) == expected
    nacos_client.changes.undo(change)
    assert weights(nacos_client) == [1, 2, 0]
    nacos_client.naming.share("shop", 10, NEW)
    nacos_client.naming.reset_weights("shop")
    assert weights(nacos_client) == [1, 2, 0]
    assert not any(each.is_set for each in nacos_client.naming.weights("shop").instances)


def test_instances_that_are_out_do_not_count(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, [1, 1, 1], [1])
    nacos_client.naming.update("shop", "10.0.0.1", 1, weight=0)
    nacos_client.naming.update("shop", "10.0.0.1", 2, enabled=False)
    nacos_client.naming.share("shop", 10, NEW)
    assert [each.percent for each in nacos_client.naming.weights("shop").instances] == [0, 0, 90, 10]


@pytest.mark.parametrize(
    ("percent", "metadata", "text"),
    [
        (10, {"version": "3"}, "no instance has the metadata version=3"),
        (101, NEW, "0 to 100"),
        (float("nan"), NEW, "number"),
        (10, {}, "metadata"),
        (0.0001, NEW, "another share"),
    ],
)
def test_impossible_share_changes_nothing(nacos_client: Any, percent: float, metadata: Any, text: str) -> None:
    register(nacos_client, [1], [1])
    with pytest.raises(ServerRefused, match=text):
        nacos_client.naming.share("shop", percent, metadata)
    assert weights(nacos_client) == [1, 1]


def test_no_change_leaves_a_service_without_calls(nacos_client: nacos_core.BlockingClient) -> None:
    with pytest.raises(NotFound):
        nacos_client.naming.share("shop", 10, NEW)
    register(nacos_client, [], [0])
    nacos_client.naming.share("shop", 100, NEW)
    with pytest.raises(ServerRefused, match="without version=2 can take 100 %"):
        nacos_client.naming.share("shop", 0, NEW)
    with pytest.raises(ServerRefused, match="would get no calls"):
        nacos_client.naming.reset_weights("shop")
    assert weights(nacos_client) == [1]


def test_list_marks_the_weights_that_the_command_has_set(nacos_server: Any, nacos_client: Any) -> None:
    register(nacos_client, [1], [1])
    target = f"--server {nacos_server.url} --namespace {nacos_client.namespace}"
    for wrong in ("10", "10 version=2 --reset", "101 version=2", "10 version=1 version=2"):
        with pytest.raises(SystemExit, match="2"):
            type_in(f"naming share shop {wrong} {target}")
    for change, marks in [("10% version=2", [True, False]), ("--reset", [False, False])]:
        assert type_in(f"naming share shop {change} {target}").code == 0
        rows = type_in(f"naming list shop {target}", piped="stdout").out.splitlines()[1:]
        assert [each.endswith("weight-set") for each in rows] == marks
