"""Wrong clocks do no lasting harm, and the simulation notices the loss of each rule that prevents it."""

from typing import Any, NamedTuple

import pytest

from nacos_core.features.cluster.clocks import rules
from nacos_core.features.cluster.clocks.tasks import Timekeeper
from nacos_core.features.locks.state import Locks
from nacos_core.replication.log_time import LogClock
from nacos_core.replication.state_machine import StateMachine
from simulation.mutation import rewrite
from simulation.nodes.clocks import FAULTS, HOUR_MS, OFFSETS_MS, YEAR_MS, ClocksSimulation

LEASE, EARLY, RECOVERY = "Leases Count Elapsed Time", "Nothing Is Early", "Time Recovers"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "offset_ms"),
    [("new leader", -45_000), ("restarted leader", 45_000), ("long jump", YEAR_MS), ("start", YEAR_MS)],
)
def test_wrong_clock_does_no_harm(fault: str, offset_ms: int) -> None:
    report = ClocksSimulation(1, fault, offset_ms).run()
    assert not report.failure, report.details


@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("seed", range(1, len(OFFSETS_MS) + 1))
def test_every_fault_with_every_offset_does_no_harm(fault: str, seed: int) -> None:
    report = ClocksSimulation(seed, fault).run()
    assert not report.failure, report.details


class Mutant(NamedTuple):
    function: Any
    old: str
    new: str
    fault: str
    offset_ms: int
    rule: str


MUTANTS = {
    "the leader stamps with its wall clock": Mutant(
        LogClock.stamp, "return self._count()", "return self._wall_clock()", "new leader", 45_000, LEASE
    ),
    "a starting member trusts its own clock": Mutant(
        Timekeeper._ask, "age_ms_max > COMPARE_SECONDS * 1000", "True", "restarted leader", 45_000, LEASE
    ),
    "a correction leaves the leases": Mutant(
        Locks.shift_time, "lock.expires_ms + by_ms", "lock.expires_ms", "long jump", HOUR_MS, LEASE
    ),
    "a minority sets the time": Mutant(
        rules.find_correction, "2 * len(agreeing) > voters_count", "agreeing", "new leader", -45_000, RECOVERY
    ),
    "the log follows a jump at once": Mutant(
        rules.Steadiness.is_settled, "uptime_ms + SETTLE_MS", "uptime_ms + 5000", "short jump", HOUR_MS, RECOVERY
    ),
    "the time never goes back": Mutant(
        Timekeeper._move, "shift_ms + by_ms", "shift_ms + max(0, by_ms)", "start", 2 * HOUR_MS, RECOVERY
    ),
    "the core ignores corrections": Mutant(
        StateMachine._publish, "shift_ms=self._time.shift_ms", "shift_ms=0", "start", 2 * HOUR_MS, RECOVERY
    ),
    "schedules trust a jump": Mutant(LogClock.schedule_ms, "SCHEDULE_DOUBT_MS", "0", "long jump", 2 * HOUR_MS, EARLY),
    "deletions trust a downtime": Mutant(LogClock.deletion_ms, "self.leaps", "[]", "start", YEAR_MS, EARLY),
    "a second start forgets the doubt": Mutant(
        Timekeeper.__init__, "clock.leaps = self._saved.leaps", "pass", "start", YEAR_MS, EARLY
    ),
    "no trouble": Mutant(
        rules.find_troubles, "abs(lead_ms) <= TROUBLE_MS_MIN", "True", "new leader", -45_000, "Wrong Clocks Are Visible"
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_is_detected(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    mutant = MUTANTS[name]
    rewrite(monkeypatch, mutant.function, mutant.old, mutant.new)
    report = ClocksSimulation(1, mutant.fault, mutant.offset_ms).run()
    assert report.rule == mutant.rule, report.details
