"""Schedule of health checks, and their effect on instances."""

from math import inf

import msgspec
import pytest

from nacos_core.features.naming.changes import HealthChecker
from nacos_core.features.naming.health import (
    CheckResult,
    HealthSchedule,
    Target,
    Watched,
    http_request,
    http_verdict,
    interval_settings,
)
from nacos_core.features.naming.switches import Switches

TCP = HealthChecker("TCP")
PASSED, FAILED, SURELY = CheckResult.PASSED, CheckResult.FAILED, CheckResult.FAILED_DEFINITELY


def target(port: int = 80, *, healthy: bool = True, checker: HealthChecker = TCP) -> Target:
    return Target("public", "g", "a", "10.0.0.1", port, "DEFAULT", healthy, port, checker)


class World:
    """One instance that is checked repeatedly."""

    def __init__(self, *, healthy: bool = True) -> None:
        self.schedule = HealthSchedule(lambda: 0.0)
        self.schedule.update([target(healthy=healthy)], 0.0)
        self.switches = Switches()
        self.now = 0.0

    def take(self) -> Watched:
        self.now = self.schedule.next_due()
        (watched,) = self.schedule.take_due(self.now, 10)
        return watched

    def results(self, *verdicts: CheckResult, took_ms: float = 1.0) -> list[bool | None]:
        return [self.schedule.record_result(self.take(), each, took_ms, self.switches, self.now) for each in verdicts]


def test_health_changes_after_three_equal_results() -> None:
    world = World()
    assert world.results(FAILED, FAILED, PASSED, FAILED, FAILED, FAILED) == [None] * 5 + [False]
    world = World(healthy=False)
    assert world.results(PASSED, PASSED, FAILED, PASSED, PASSED, PASSED) == [None] * 5 + [True]


def test_definite_failure_changes_health_at_once() -> None:
    world = World()
    assert world.results(SURELY) == [False]


def test_recovery_needs_three_results_after_a_definite_failure() -> None:
    world = World()
    watched = world.take()
    assert world.schedule.record_result(watched, SURELY, 1.0, world.switches, world.now) is False
    world.schedule.set_health(watched, healthy=False)
    assert world.results(PASSED, PASSED, PASSED) == [None, None, True]


def test_unwritten_change_is_requested_again() -> None:
    world = World()
    assert world.results(FAILED, FAILED, FAILED, FAILED) == [None, None, False, False]


def test_required_results_are_configurable() -> None:
    world = World()
    world.switches = Switches(check_times=1)
    assert world.results(FAILED) == [False]
    world = World()
    world.switches = Switches(check_times=5)
    assert world.results(*[FAILED] * 5) == [None] * 4 + [False]
    world = World()
    world.switches = Switches(check_times=5)
    assert world.results(SURELY) == [False], "a definite failure needs no second check"


@pytest.mark.parametrize(("rng", "seconds"), [(0.0, 2.0), (0.5, 4.5), (1.0, 7.0)])
def test_first_check_is_at_a_random_time(rng: float, seconds: float) -> None:
    schedule = HealthSchedule(lambda: rng)
    schedule.update([target()], 100.0)
    assert schedule.next_due() == pytest.approx(100.0 + seconds)


def test_interval_depends_on_the_duration_of_checks() -> None:
    world = World()
    fast = [world.take().interval_ms]
    world = World()
    for _ in range(12):
        watched = world.take()
        world.schedule.record_result(watched, PASSED, 10.0, world.switches, world.now)
        fast.append(watched.interval_ms)
    assert fast[1] == pytest.approx(0.75 * fast[0] + 0.25 * 10.0)
    assert fast == sorted(fast, reverse=True)
    assert fast[-1] == 1000.0
    world.results(*[FAILED] * 40, took_ms=60_000.0)
    assert world.take().interval_ms == 5000.0


def test_each_type_of_check_has_its_interval() -> None:
    switches = Switches()
    paces = [interval_settings(HealthChecker(kind), switches) for kind in ("TCP", "HTTP", "MYSQL")]
    assert [(each.min_ms, each.max_ms, each.factor) for each in paces] == [
        (1000, 5000, 0.75),
        (500, 5000, 0.85),
        (2000, 3000, 0.65),
    ]


def test_instance_missing_in_a_scan_is_not_checked_any_more() -> None:
    schedule = HealthSchedule(lambda: 0.0)
    schedule.update([target(1), target(2)], 0.0)
    schedule.finish_scan()
    assert len(schedule) == 2
    schedule.update([target(2)], 1.0)
    schedule.finish_scan()
    assert len(schedule) == 1
    assert [watched.target.port for watched in schedule.take_due(10.0, 10)] == [2]


def test_reregistered_instance_is_scheduled_once() -> None:
    schedule = HealthSchedule(lambda: 0.0)
    schedule.update([target()], 0.0)
    schedule.finish_scan()
    schedule.finish_scan()
    schedule.update([target()], 1.0)
    assert len(schedule.take_due(10.0, 10)) == 1
    assert schedule.next_due() == inf


def test_number_of_due_checks_is_limited() -> None:
    schedule = HealthSchedule(lambda: 0.0)
    schedule.update([target(port) for port in range(5)], 0.0)
    assert len(schedule.take_due(2.0, 3)) == 3
    assert len(schedule.take_due(2.0, 3)) == 2


def test_http_check_sends_the_path_and_headers_of_its_cluster() -> None:
    checker = HealthChecker("HTTP", path="/ping?a=1", headers="X-One:1|X-Two: 2")
    assert http_request(checker, "10.0.0.1:80") == (
        b"GET /ping?a=1 HTTP/1.1\r\nHost: 10.0.0.1:80\r\nConnection: close\r\nUser-Agent: nacos-core\r\n"
        b"X-One: 1\r\nX-Two: 2\r\n\r\n"
    )


def test_http_check_of_an_earlier_version_is_sent_without_its_faults() -> None:
    stored = HealthChecker("HTTP", path="/ping#part", headers="Content-Length:3|A:b|Transfer-Encoding:chunked")
    assert http_request(stored, "h") == http_request(HealthChecker("HTTP", path="/ping", headers="A:b"), "h")


def test_http_check_percent_encodes_its_path_once() -> None:
    request = http_request(HealthChecker("HTTP", path="/\u5065?a=b c&d=%23", headers="{}"), "h")
    assert request == http_request(HealthChecker("HTTP", path="/%E5%81%A5?a=b%20c&d=%23"), "h")
    assert request.startswith(b"GET /%E5%81%A5?a=b%20c&d=%23 HTTP/1.1\r\n")


def test_http_check_cannot_inject_headers() -> None:
    checker = HealthChecker("HTTP", path="x HTTP/1.1\r\nA: b", headers="A:b\r\nC: d|E F:g|Host: other|no colon|é:1")
    request = http_request(checker, "h")
    assert request.startswith(b"GET /x%20HTTP/1.1A:%20b HTTP/1.1\r\nHost: h\r\n")
    assert request.count(b"\r\n") == 5


@pytest.mark.parametrize(
    ("line", "verdict"),
    [
        (b"HTTP/1.1 200 OK\r", PASSED),
        (b"HTTP/1.0 200", PASSED),
        (b"HTTP/1.1 503 Service Unavailable\r", FAILED),
        (b"HTTP/1.1 302 Found\r", FAILED),
        (b"HTTP/1.1 404 Not Found\r", SURELY),
        (b"HTTP/1.1 500\r", SURELY),
        (b"SSH-2.0-OpenSSH 200", SURELY),
        (b"", SURELY),
    ],
)
def test_status_line_determines_the_result(line: bytes, verdict: CheckResult) -> None:
    assert http_verdict(line) is verdict


def test_target_is_decoded() -> None:
    json = msgspec.json.encode([target(checker=HealthChecker("HTTP", "/x", "", 200))])
    (read,) = msgspec.json.decode(json, type=list[Target])
    assert read.key == ("public", "g", "a", "10.0.0.1", 80, "DEFAULT")
