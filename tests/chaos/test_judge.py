"""The judge of `make chaos` finds each kind of broken promise, and the seed determines the faults."""

from itertools import islice

import pytest

from chaos.faults import KINDS, random_faults
from chaos.judge import SHORT_PUSHES, SHORT_QUERIES, Judge
from chaos.memory import MemoryWatch


@pytest.fixture
def judge() -> Judge:
    judge = Judge({"java": 20.0, "old": 60.0})
    judge.begin_fault(10.0, "pause")
    judge.begin_fault(100.0, "crash")
    return judge


def longest_stale_s(judge: Judge, now: float) -> float:
    return max((wait.seconds for wait in judge.stale_times(now)), default=0.0)


@pytest.mark.parametrize(
    ("samples", "creeps"),
    [
        ([48 + 4 * step / 60 for step in range(60)], True),
        ([48 + step / 60 for step in range(60)], False),
        ([40.0] * 35 + [60.0] * 25, False),
        ([40.0 + min(step, 15) for step in range(60)], False),
        ([40.0 + step * (step % 2) for step in range(60)], False),
    ],
    ids=["4 MiB in ten minutes", "stored data", "one step", "warming up", "passing buffers"],
)
def test_only_steady_growth_of_memory_breaks_a_promise(judge: Judge, samples: list[float], creeps: bool) -> None:
    judge.end_faults(200.0)
    judge.record_watch(800.0, "node-0", MemoryWatch(samples, 600.0))
    assert [each.text for each in judge.violations(800.0)] == ["the memory of node-0 creeps"] * creeps
    assert judge.report(800.0).startswith("2 faults")


def test_good_run_passes_with_its_totals(judge: Judge) -> None:
    judge.record_write(11.0, "java", "a")
    judge.record_list(11.0, SHORT_QUERIES, "java", listed={"x", "ended"}, live={"x"})
    judge.record_change(11.0, "value", 1)
    judge.record_received(0.0, "java", "value", 0)
    judge.record_received(13.5, "java", "value", 1)
    assert judge.violations(15.0) == []
    assert judge.report(15.0).splitlines() == [
        "2 faults in 15 s",
        "lost writes: 0 of 1",
        "queries that lacked a live instance: 0 of 1",
        "pushes that lacked a live instance: 0 of 0",
        "other broken promises: 0",
        "longest time stale:",
        "  java        2.5 s of 20 s allowed, during pause",
        "longest time without a write:",
        "  java        4.0 s of 20 s allowed, during pause",
        "all promises held",
    ]


def test_write_lost_at_two_members_counts_once(judge: Judge) -> None:
    judge.record_write(99.0, "java", "a")
    judge.record_loss(101.0, "node-0", "a")
    judge.record_loss(101.0, "node-1", "a")
    report = judge.report(102.0)
    assert "lost writes: 1 of 1" in report
    assert report.endswith("BROKEN during crash:\n  at 101.0 s: node-0 lacks a\npromises were broken")


@pytest.mark.parametrize("kind", [SHORT_QUERIES, SHORT_PUSHES])
def test_short_lists_name_reader_instance_and_fault(judge: Judge, kind: str) -> None:
    for at, listed in ((11.0, {"x"}), (12.0, {"x"}), (13.0, {"x", "y"})):
        judge.record_list(at, kind, "java", listed, live={"x", "y"})
    report = judge.report(200.0)
    assert f"{kind}: 2 of 3" in report
    assert "BROKEN during pause:\n  at 11.0 s: java got a list without y (2 times, until 12.0 s)" in report


def test_stale_time_starts_at_first_missed_change(judge: Judge) -> None:
    for version in (1, 2, 3):
        judge.record_change(10.0 * version, "value", version)
    judge.record_received(10.0, "java", "value", 1)
    judge.record_received(35.0, "java", "value", 3)
    assert longest_stale_s(judge, 500.0) == 15.0


def test_push_before_acknowledgement_is_not_stale(judge: Judge) -> None:
    judge.record_received(0.0, "java", "value", 0)
    judge.record_received(9.0, "java", "value", 2)  # the outcome of this write stayed unknown
    judge.record_change(10.0, "value", 1)
    assert longest_stale_s(judge, 500.0) == 0.0


def test_return_to_old_value_counts_with_its_age(judge: Judge) -> None:
    judge.record_change(10.0, "value", 1)
    for at, version in ((10.0, 1), (40.0, 0), (41.0, 1)):
        judge.record_received(at, "java", "value", version)
    assert longest_stale_s(judge, 500.0) == 31.0


def test_client_that_stays_stale_breaks_its_own_bound(judge: Judge) -> None:
    judge.record_change(10.0, "value", 1)
    for client in ("java", "old"):
        judge.record_received(0.0, client, "value", 0)
    assert judge.violations(30.0) == []
    assert [each.text for each in judge.violations(31.0)] == ["java had an old value for over 20 s"]


def test_writer_without_success_breaks_the_bound(judge: Judge) -> None:
    for at in (9.0, 40.0, 41.0):
        judge.record_write(at, "java", f"key-{at}")
    assert [each.at for each in judge.violations(42.0)] == [29.0]
    assert [each.at for each in judge.violations(70.0)] == [29.0, 61.0]
    assert "31.0 s of 20 s allowed, during pause" in judge.report(42.0)


def test_extra_time_applies_only_to_its_fault(judge: Judge) -> None:
    judge.begin_fault(200.0, "silence", extra_s=10.0)
    judge.begin_fault(225.0, "isolation")
    for at in (199.0, 224.0, 249.0):
        judge.record_write(at, "java", f"key-{at}")
    assert [each.at for each in judge.violations(250.0)] == [244.0]


def test_seed_determines_faults_of_all_kinds() -> None:
    first, again, other = (list(islice(random_faults(seed, list(KINDS)), len(KINDS))) for seed in (1, 1, 2))
    assert first == again != other
    assert {fault.kind for fault in first} == set(KINDS)
