"""The outside checks of rollouts: their input, their answers, and the choice of instances."""

import json

import pytest
from msgspec.structs import replace

from nacos_core.domain.rollouts.checks import Checks, validate
from nacos_core.errors import InvalidParameter
from nacos_core.features.changes.rollouts.checks import Reading, read_query, read_status
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.rollouts.survey import Address, Survey
from nacos_core.features.changes.rollouts.verdicts import PROBED_COUNT_MAX, Readings, Sample, assess, choose_sample
from nacos_core.features.config.gray_commands import PublishGray
from support.rollout_reasons import check_translated

RELEASE = PublishGray("public", "G", "a", "rollout", 0, "percent", "0", b"", "")
ROLLOUT = Rollout(1, RELEASE, [10, 100], 60, 1, 0, "", "", "", step=1, threshold=1000)


@pytest.mark.parametrize(
    "checks",
    [
        Checks("health"),
        Checks("@other/health"),
        Checks(":0/health"),
        Checks(":65536/health"),
        Checks("/a b"),
        Checks("/a\n"),
        Checks("/" + "a" * 512),
        Checks(health_service="orders"),
        Checks(prometheus_url="http://secret@monitor"),
        Checks(prometheus_query="up"),
        Checks(prometheus_url="http://monitor", prometheus_query="a" * 2001),
        Checks(url="ftp://secret@monitor/a"),
    ],
)
def test_invalid_check_is_refused_without_its_url(checks: Checks) -> None:
    with pytest.raises(InvalidParameter) as raised:
        validate(checks)
    assert "secret" not in str(raised.value)


def test_urls_are_built_and_shown_without_secrets() -> None:
    checks = Checks(":81/a/b?key=secret", "", "https://u:secret@monitor/secret/?t=1", "up > bool 0", "http://a/secret")
    validate(checks)
    assert checks.build_health_url(checks.locate_instance("fd00::1", 80)) == "http://[fd00::1]:81/a/b?key=secret"
    assert Checks("/a").locate_instance("10.0.0.1", 80) == "10.0.0.1:80"
    assert checks.build_query_url() == "https://u:secret@monitor/secret/api/v1/query?t=1&query=up+%3E+bool+0"
    shown = [":81/a/b?…", "up > bool 0 (https://monitor/…)", "http://a/…"]
    assert list(map(checks.show, checks.kinds)) == list(map(checks.without_secrets().show, checks.kinds)) == shown
    assert checks.without_secrets().kinds == checks.kinds


@pytest.mark.parametrize(("status", "state"), [(204, "good"), (302, "unknown"), (401, "unknown"), (503, "bad")])
def test_only_a_server_error_is_bad(status: int, state: str) -> None:
    assert read_status(status).state == state
    check_translated(read_status(status).detail)


def vector(*values: str, **more: object) -> bytes:
    result = [{"metric": {}, "value": [1.5, each]} for each in values]
    return json.dumps({"status": "success", "data": {"resultType": "vector", "result": result}} | more).encode()


@pytest.mark.parametrize(
    ("status", "body", "state"),
    [
        (200, vector("1", "1"), "good"),
        (200, vector("1", "0"), "bad"),
        (200, vector(), "unknown"),
        (200, vector("1", warnings=["remote_read: connection refused"]), "unknown"),
        (200, vector("0", warnings=["PromQL info: a hint", "PromQL warning: samples were dropped"]), "unknown"),
        (200, vector("1", warnings="no list"), "unknown"),
        (200, vector("1", isPartial=True), "unknown"),
        (200, vector("1", isPartial=False, warnings=None, infos=["a hint"]), "good"),
        (200, vector("1", warnings=["PromQL info: metric might not be a counter"]), "good"),
        (200, vector("NaN"), "unknown"),
        (200, vector("0.3"), "unknown"),
        (200, vector("1")[:-1], "unknown"),
        (200, b"<html>\xff", "unknown"),
        (400, b"", "unknown"),
        (503, vector("0"), "unknown"),
    ],
)
def test_only_the_results_1_and_0_of_a_query_count(status: int, body: bytes, state: str) -> None:
    assert read_query(status, body).state == state
    check_translated(read_query(status, body).detail)


def test_next_step_probes_instances_that_were_read_before_it() -> None:
    survey = Survey({}, {str(n): Address(str(n), n * 5, 1) for n in range(2000)})
    locations = {ip: [f"{ip}:80"] for ip in survey.addresses}
    first = choose_sample(ROLLOUT, survey, locations, ())
    second = choose_sample(replace(ROLLOUT, threshold=10_000), survey, locations, {*first.selected, *first.others})
    assert len(second.selected) == PROBED_COUNT_MAX
    assert set(first.others) < set(second.selected)


@pytest.mark.parametrize(("good_before", "state"), [(["a:1", "b:1"], "bad"), (["a:1"], "unknown")])
def test_failing_instance_counts_only_if_it_was_good(good_before: list[str], state: str) -> None:
    readings = Readings(0, Sample(["a:1", "b:1"]), {"a:1": Reading("good"), "b:1": read_status(503)})
    (verdict,) = assess(ROLLOUT, Checks("/health"), readings, good_before)
    assert (verdict.state, verdict.good_count, verdict.failing_count) == (state, 1, 1)


GOOD, BAD = Reading("good"), read_status(503)
HANGING, UNREACHED = Reading("unknown", silence="hanging"), Reading("unknown", silence="unreached")


@pytest.mark.parametrize(
    ("canary", "control", "good_before", "state"),
    [
        (HANGING, GOOD, "ab", "bad"),
        (UNREACHED, GOOD, "ab", "bad"),
        (HANGING, GOOD, "a", "bad"),
        (HANGING, GOOD, "b", "unknown"),
        (HANGING, HANGING, "ab", "unknown"),
        (HANGING, HANGING, "a", "unknown"),
        (HANGING, BAD, "ab", "unknown"),
        (UNREACHED, UNREACHED, "ab", "unknown"),
        (BAD, HANGING, "ab", "bad"),
        (HANGING, None, "a", "bad"),
        (UNREACHED, None, "a", "unknown"),
        (read_status(401), GOOD, "ab", "unknown"),
    ],
)
def test_silence_of_canaries_alone_is_bad(
    canary: Reading, control: Reading | None, good_before: str, state: str
) -> None:
    others = {"b": control} if control else {}
    readings = Readings(0, Sample(["a"], list(others)), {"a": canary} | others)
    assert assess(ROLLOUT, Checks("/health"), readings, list(good_before))[0].state == state
