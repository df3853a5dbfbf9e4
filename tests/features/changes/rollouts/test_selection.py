"""The canaries of each service, and the verdict about each."""

import random

import pytest
from msgspec.structs import replace

from nacos_core.domain.rollouts.checks import Checks
from nacos_core.features.changes.rollouts.checks import Reading
from nacos_core.features.changes.rollouts.cohorts import find_cohorts
from nacos_core.features.changes.rollouts.judge import Judge
from nacos_core.features.changes.rollouts.selection import are_all_single, choose
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.rollouts.survey import Address, Share, Survey
from nacos_core.features.changes.rollouts.verdicts import Readings, assess, choose_sample
from nacos_core.features.config.gray_commands import PublishGray

NEW = Rollout(1, PublishGray("prod", "G", "a", "rollout", 0, "percent", "0", b"", ""), [25, 100], 60, 20, 0, "", "", "")


def survey(services, seed=0):
    """All services listen to one configuration. An address is a number."""
    positions, ports = random.Random(seed).sample(range(10_000), 2000), {}
    for name, numbers in services.items():
        for number in numbers:
            ports.setdefault(str(number), {})["prod", "G", name] = {80}
    addresses = {ip: Address(ip, positions[int(ip)], 1, 1, [int(ip)], 1) for ip in ports}
    return Survey({"n1": 1}, addresses, cohorts=find_cohorts({NEW.key: [(ip, "") for ip in ports]}, ports, ()))


def select(share, found, numbers):
    return {each for each in numbers if share.selects(found.addresses[str(each)].position)}


def go_on(rollout, begun):
    return replace(
        rollout, **{name: getattr(begun, name) for name in ["step", "threshold", "exceptions", "baseline", "cohorts"]}
    )


def decide(rollout, found):
    judge = Judge()
    return [judge.decide(rollout, found, seconds * 1000) for seconds in (60, 70, 80)][-1]


@pytest.mark.parametrize("seed", range(20))
def test_each_service_has_both_versions_until_the_last_step(seed):
    sizes = random.Random(seed).choices((1, 2, 3, 4, 10, 50), k=30)
    services = {f"s{number}": range(50 * number, 50 * number + size) for number, size in enumerate(sizes)}
    found, share = survey(services, seed), Share()
    for percent in (5, 25, 99):
        before, share = share, choose(share, found, percent).share
        for numbers in services.values():
            canaries = select(share, found, numbers)
            assert min(1, len(numbers) - 1) <= len(canaries) < len(numbers)
            assert select(before, found, numbers) <= canaries
    assert all(select(choose(share, found, 100).share, found, each) == set(each) for each in services.values())


@pytest.mark.parametrize("seed", range(10))
def test_services_that_share_machines_are_all_split(seed):
    services = {f"s{number}": (number, (number + 1) % 12) for number in range(12)}
    found = survey(services, seed)
    assert {len(select(choose(Share(), found, 5).share, found, each)) for each in services.values()} == {1}


def test_service_that_cannot_be_split_is_named():
    assert len(choose(Share(), survey({"a": (0, 1), "b": (1, 2), "c": (2, 0)}), 5).last) == 1
    assert [each.name for each in choose(Share(), survey({"many": (0, 1), "one": (2,)}), 5).last] == ["one"]
    assert [are_all_single(survey(each)) for each in ({"a": (0,)}, {"a": (0,), "b": (1,)})] == [True, False]


def test_large_service_does_not_hide_the_failure_of_a_small_one():
    found = survey({"large": range(200), "small": (200, 201)})
    rollout = go_on(NEW, Judge().decide(NEW, found, 0))
    (canary,) = select(rollout.share, found, (200, 201))
    ended = decide(rollout, survey({"large": range(200), "small": (401 - canary,)}))
    assert (ended.ending, str(ended.reason).partition("this concerns ")[2]) == ("taken-back", "small")

    sample = choose_sample(rollout, found, {ip: [ip] for ip in found.addresses}, ())
    read = {each: Reading("bad" if each == str(canary) else "good") for each in (*sample.selected, *sample.others)}
    (verdict,) = assess(rollout, Checks("/health"), Readings(0, sample, read), set(read))
    assert (verdict.state, str(verdict.reason).partition("this concerns ")[2]) == ("bad", "small")


@pytest.mark.parametrize("earlier", [{}, {"small": (200, 201)}], ids=["new", "deployed"])
@pytest.mark.parametrize("seed", range(3))
def test_service_at_new_addresses_gets_a_canary_before_the_last_step(earlier, seed):
    rollout = go_on(NEW, Judge().decide(NEW, survey({"large": range(200)} | earlier, seed), 0))
    found = survey({"large": range(200), "small": (300, 301)}, seed)
    rollout = go_on(rollout, decide(rollout, found))
    assert (rollout.step, len(select(rollout.share, found, (300, 301)))) == (1, 1)
    assert decide(rollout, found).step == 2
