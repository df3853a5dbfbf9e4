"""The rules that judge a step, with thousands of addresses."""

import pytest
from msgspec.structs import replace

from nacos_core.features.changes.rollouts.commands import BeginRound, Decision, EndRollout
from nacos_core.features.changes.rollouts.judge import SETTLE_SECONDS, WATCHED_COUNT_MAX, Judge
from nacos_core.features.changes.rollouts.state import Rollout, Tally
from nacos_core.features.changes.rollouts.survey import Address, Survey
from nacos_core.features.config.gray_commands import PublishGray

RELEASE = PublishGray("public", "G", "a", "rollout", 0, "percent", "0", b"", "")
NEW = Rollout(1, RELEASE, [10, 100], 60, 1, 0, "", "", "")


def survey(count: int, gone: set[int] = frozenset()) -> Survey:
    addresses = (Address(str(n), n * 10_000 // count, 1, 1, [n], 1) for n in range(count) if n not in gone)
    return Survey({"n1": 1}, {each.ip: each for each in addresses})


def begin(count: int, rollout: Rollout = NEW) -> Rollout:
    begun = Judge().decide(rollout, survey(count), 0)
    return replace(rollout, step=begun.step, threshold=begun.threshold, baseline=begun.baseline)


def judge(rollout: Rollout, found: Survey) -> str:
    """Return the result after the pause."""
    judging = Judge()
    decision: Decision | None = None
    for seconds in (60, 60 + SETTLE_SECONDS):
        decision = judging.decide(rollout, found, seconds * 1000)
    if isinstance(decision, BeginRound):
        return "next" if decision.step > rollout.step else "again"
    return decision.ending if isinstance(decision, EndRollout) else str(decision.reason)


@pytest.mark.parametrize(
    ("selected_count", "others_count", "result"),
    [
        (2, 0, "next"),
        (3, 0, "taken-back"),
        (10, 90, "next"),
        (16, 90, "again"),
        (30, 90, "taken-back"),
        (100, 900, "again"),
        (0, 900, "next"),
        (200, 900, "taken-back"),
        (200, 1800, "no clear result: in the step of 10 %, 200 of 200 addresses disconnected (0, 1, 2, ...); 1800 of"),
    ],
)
def test_200_addresses_are_compared_with_1800(selected_count: int, others_count: int, result: str) -> None:
    gone = {*range(selected_count), *range(200, 200 + others_count)}
    assert judge(begin(2000), survey(2000, gone)).startswith(result)


@pytest.mark.parametrize(("usual", "result"), [(0, "taken-back"), (5, "finished"), (50, "taken-back")])
def test_last_step_is_compared_with_earlier_calm_others(usual: int, result: str) -> None:
    rollout = replace(begin(1000, replace(NEW, steps=[100])), usual=Tally(100, gone=usual))
    assert judge(rollout, survey(1000, set(range(50)))) == result


def test_step_without_a_clear_result_ends_with_a_person() -> None:
    rollout = replace(begin(20), repeats_count=3)
    assert judge(rollout, survey(20, {0, *range(10, 20)})).startswith("no clear result")


def test_client_that_receives_its_version_late_is_still_watched() -> None:
    rollout, judging, late = replace(begin(10), pause_seconds=2), Judge(), survey(10)
    late.addresses["0"].current_count = 0
    looks = ((late, 2), (late, 5), (survey(10), 6), (survey(10), 8))
    decisions = [judging.decide(rollout, found, seconds * 1000) for found, seconds in looks]
    assert [isinstance(each, BeginRound | EndRollout) for each in decisions] == [False, False, False, True]


def test_silent_member_is_awaited_and_then_needs_a_person() -> None:
    rollout, judging = begin(20), Judge()
    found = Survey({}, {}, {"n1": "host:8848"})
    reasons = [judging.decide(rollout, found, seconds * 1000) for seconds in (60, 89, 90)]
    assert [each and str(each.reason)[:36] for each in reasons] == [None, None, "the member host:8848 does not answer"]


def test_large_groups_are_sampled_evenly() -> None:
    rollout = begin(20_000)
    selected_count = sum(each.position < rollout.threshold for each in rollout.baseline.addresses)
    assert selected_count == 2000
    assert WATCHED_COUNT_MAX / 2 < len(rollout.baseline.addresses) - selected_count <= WATCHED_COUNT_MAX
    assert judge(rollout, survey(20_000, set(range(100)))) == "taken-back"


@pytest.mark.parametrize(("unjudged_count", "result"), [(1, "taken-back"), (2, "again")])
def test_neighbour_with_another_release_hides_no_exit(unjudged_count: int, result: str) -> None:
    """With 2, the listener has not ended: it has got the other release, too."""
    rollout, found = begin(10), survey(10)
    rollout.baseline.addresses[0].unjudged_count = 1
    found.addresses["0"] = Address("0", 0, unjudged_count=unjudged_count)
    assert judge(rollout, found) == result
