"""Runs the health checks of persistent instances: TCP connections, HTTP requests and MySQL statements.

One node of the cluster checks each instance: the one of the primary site that would handle its heartbeats. A changed
health is written to the log. All nodes therefore show the same health, and a new leader knows the current one.
"""

import logging
import math
import random
from collections.abc import Callable
from typing import Final

import msgspec
import trio

from nacos_core._core import Hub
from nacos_core.errors import NacosCoreError
from nacos_core.features.naming.changes import SetHealth, write_change
from nacos_core.features.naming.commands import ChangeMetadata
from nacos_core.features.naming.health import (
    CheckResult,
    HealthSchedule,
    Target,
    Watched,
    http_request,
    http_verdict,
    name_status,
    read_targets,
)
from nacos_core.features.naming.limits import HEALTH_HTTP_HEAD_BYTES_MAX
from nacos_core.features.naming.reach import Reach
from nacos_core.features.naming.switches import Switches
from nacos_core.features.naming.tasks.health_mysql import check_mysql, is_available
from nacos_core.features.naming.topics import UNCHECKED_COUNT_MAX
from nacos_core.replication.proposals import Propose, Result
from nacos_core.results.naming import CHECK_ENDED, UncheckedInstance
from nacos_core.system.networks import Address, NotAllowed
from nacos_core.system.ports import Dial, Probe
from nacos_core.system.resources import SHORTAGE, is_shortage
from nacos_core.system.services import ThreadRunner
from nacos_core.system.supervision import Starter, Supervisor

HEALTH_LOOK_SECONDS: Final = 2.0
"""Interval between scans for instances to check."""
HEALTH_LOOK_COUNT: Final = 1000
"""Publishers scanned before other tasks run."""
HEALTH_CHECKS_COUNT_MAX: Final = 256
"""Checks that run in parallel."""
HEALTH_GATHER_SECONDS: Final = 0.1
"""Checks that fall due within this time begin together, so that they share their wake-ups."""
HEALTH_CONNECT_SECONDS: Final = 0.5
HEALTH_ANSWER_SECONDS: Final = 0.5
HEALTH_MYSQL_COUNT_MAX: Final = 8
"""MySQL checks that run in parallel. Each needs a worker thread."""


_logger = logging.getLogger(__name__)


class HealthChecks:
    """Health checks of one node.

    Args:
        switches: returns the current switches.
        run_in_thread: runs blocking calls.
        process_events: called after a change was proposed.
    """

    def __init__(
        self,
        *,
        hub: Hub,
        reach: Reach,
        dial: Dial,
        probe: Probe,
        run_in_thread: ThreadRunner,
        rng: random.Random,
        switches: Callable[[], Switches],
        propose: Propose,
        process_events: Callable[[], None],
        supervisor: Supervisor,
    ) -> None:
        self._supervisor = supervisor
        self._hub = hub
        self._reach = reach
        self._dial, self._probe_ports = dial, probe
        self._run_in_thread = run_in_thread
        self._switches = switches
        self._propose = propose
        self._process_events = process_events
        self._schedule = HealthSchedule(rng.random)
        self._running_count = 0
        self._mysql_slots = trio.Semaphore(HEALTH_MYSQL_COUNT_MAX)
        self._updated = trio.Event()
        self._logged: set[str] = set()
        self.checks_count = 0
        """Number of checks since the start."""
        self.failures_count = 0

    @property
    def watched_count(self) -> int:
        """Return the number of instances that this node checks."""
        return len(self._schedule)

    async def run(self) -> None:
        """Run until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._supervisor.keep_running, "health checks", self._scan)
            checks = self._supervisor.tasks(nursery, "health checks")
            while True:
                self._start_due(checks)
                if self._running_count < HEALTH_CHECKS_COUNT_MAX:
                    await trio.sleep(HEALTH_GATHER_SECONDS)
                self._updated = trio.Event()
                is_full = self._running_count == HEALTH_CHECKS_COUNT_MAX
                with trio.move_on_at(math.inf if is_full else self._schedule.next_due()):
                    await self._updated.wait()

    def _start_due(self, checks: Starter) -> None:
        """Start the checks that are due, as far as there is room."""
        now, switches = trio.current_time(), self._switches()
        probed: list[tuple[Watched, Address]] = []
        for watched in self._schedule.take_due(now, HEALTH_CHECKS_COUNT_MAX - self._running_count):
            target = watched.target
            watched.address = watched.address or self._reach.find(target.ip)
            address = self._find_missing_library(target) or watched.address
            is_wanted = bool(self._reach) and target.health_checker.type != "NONE"
            if isinstance(address, NotAllowed) and is_wanted:
                self._log_once(watched, address.reason)
            is_checked = is_wanted and switches.health_check_enabled and not isinstance(address, NotAllowed)
            if watched.has_failed_check and not (is_checked and switches.auto_change_health_check_enabled):
                self._end_result(watched)
            if isinstance(address, NotAllowed) or not is_checked:
                self._schedule.reschedule(watched, now)
                continue
            self._running_count += 1
            if self._reach.limit(target.health_checker).type == "TCP" and target.check_port:
                probed.append((watched, address))
            else:
                checks.start_soon(self._check, watched, address)
        if probed:
            checks.start_soon(self._probe, probed)

    async def _scan(self) -> None:
        """Scan for instances to check, in slices."""
        while True:
            place: int | None = 0
            while place is not None:
                targets, place = self._hub.naming.checked_instances(place, HEALTH_LOOK_COUNT)
                found = (each for each in read_targets(targets) if self._reach or each.has_failed_check)
                self._schedule.update(found, trio.current_time())
                self._updated.set()
                await trio.lowlevel.checkpoint()
            self._schedule.finish_scan()
            await trio.sleep(HEALTH_LOOK_SECONDS)

    async def _probe(self, probed: list[tuple[Watched, Address]]) -> None:
        started, waiting_count = trio.current_time(), len(probed)

        def report(index: int, error: OSError | None) -> None:
            nonlocal waiting_count
            waiting_count -= 1
            self._free(1)
            self._record(probed[index][0], started, *(_judge_error(error) if error else (CheckResult.PASSED, "")))

        try:
            places = [(address, watched.target.check_port) for watched, address in probed]
            await self._probe_ports(places, HEALTH_CONNECT_SECONDS, report)
        finally:
            self._free(waiting_count)

    async def _check(self, watched: Watched, address: Address) -> None:
        try:
            self._record(watched, trio.current_time(), *await self._run_check(watched, address))
        finally:
            self._free(1)

    def _free(self, count: int) -> None:
        self._running_count -= count
        self._updated.set()

    def _record(self, watched: Watched, started: float, verdict: CheckResult | NotAllowed, cause: str) -> None:
        now, switches = trio.current_time(), self._switches()
        if isinstance(verdict, NotAllowed):
            self._log_once(watched, verdict.reason)
            self._schedule.reschedule(watched, now)
            return
        self.checks_count += 1
        self.failures_count += verdict is not CheckResult.PASSED
        healthy = self._schedule.record_result(watched, verdict, (now - started) * 1000, switches, now)
        if healthy is not None and switches.auto_change_health_check_enabled:
            self._change_health(watched, healthy, cause)

    async def list_unchecked(self, question: tuple[str, str]) -> list[UncheckedInstance]:
        """Answer ``UNCHECKED``. It scans anew, so that it also has the instances of the last seconds."""
        (namespace, name), found = question, list[UncheckedInstance]()
        place = 0 if self._reach and self._switches().health_check_enabled else None
        while place is not None and len(found) < UNCHECKED_COUNT_MAX:
            targets, place = self._hub.naming.checked_instances(place, HEALTH_LOOK_COUNT)
            for each in read_targets(targets):
                is_wanted = namespace in ("", each.namespace_id) and name in ("", each.service_name)
                if is_wanted and each.health_checker.type != "NONE" and (reason := self._explain_unchecked(each)):
                    found.append(UncheckedInstance(*each.key, reason))
            await trio.lowlevel.checkpoint()
        return found[:UNCHECKED_COUNT_MAX]

    def _explain_unchecked(self, target: Target) -> str:
        if isinstance(found := self._find_missing_library(target) or self._reach.find(target.ip), NotAllowed):
            return found.reason
        type = target.health_checker.type
        is_limited = self._reach.limit(target.health_checker).type != type
        return f"only its port is checked, because {type} checks need a listed network" if is_limited else ""

    def _find_missing_library(self, target: Target) -> NotAllowed | None:
        if self._reach.limit(target.health_checker).type == "MYSQL" and not is_available():
            return NotAllowed("pymysql is not installed: install nacos-core[mysql]")
        return None

    async def _run_check(self, watched: Watched, address: Address) -> tuple[CheckResult | NotAllowed, str]:
        """Return the result, and the cause if it is a failure."""
        checker, port = self._reach.limit(watched.target.health_checker), watched.target.check_port
        if port == 0:
            return CheckResult.FAILED_DEFINITELY, "no-port"
        if checker.type == "MYSQL":
            async with self._mysql_slots:
                return await check_mysql(self._run_in_thread, checker, str(address), port), ""
        with trio.move_on_after(HEALTH_CONNECT_SECONDS) as connecting:
            try:
                stream = await self._dial(address, port)
            except OSError as error:
                return _judge_error(error)
        if connecting.cancelled_caught:
            return CheckResult.FAILED, "unreachable"
        async with stream:
            host = f"[{address}]:{port}" if address.version == 6 else f"{address}:{port}"
            with trio.move_on_after(HEALTH_ANSWER_SECONDS):
                status_line = await _read_status_line(stream, http_request(checker, host))
                return http_verdict(status_line), name_status(status_line)
        return CheckResult.FAILED, "timeout"

    def _change_health(self, watched: Watched, healthy: bool, cause: str) -> None:
        target = watched.target
        _logger.info(
            "health check changed an instance: healthy=%s service=%s/%s/%s instance=%s:%d",
            healthy,
            *target.service,
            target.ip,
            target.port,
        )

        def done(result: Result) -> None:
            # Without a leader the change is refused. The next result proposes it again.
            if not isinstance(result, NacosCoreError):
                self._schedule.set_health(watched, healthy)

        change = SetHealth(target.name, healthy, cause=cause if cause and not healthy else msgspec.UNSET)
        self._propose(ChangeMetadata(*target.service, write_change(change)), done)
        self._process_events()

    def _end_result(self, watched: Watched) -> None:
        """Make an instance healthy again whose failed check no longer runs. Nothing else would."""

        def done(result: Result) -> None:
            if not isinstance(result, NacosCoreError):
                self._schedule.forget_results(watched)

        change = SetHealth(watched.target.name, True, CHECK_ENDED)
        self._propose(ChangeMetadata(*watched.target.service, write_change(change)), done)
        self._process_events()

    def _log_once(self, watched: Watched, reason: str) -> None:
        if reason not in self._logged:
            self._logged.add(reason)
            _logger.warning("health checks are skipped: %s instance=%s", reason, watched.target.ip)


async def _read_status_line(stream: trio.abc.Stream, request: bytes) -> bytes:
    received = b""
    try:
        await stream.send_all(request)
        while b"\n" not in received and len(received) < HEALTH_HTTP_HEAD_BYTES_MAX:
            more = await stream.receive_some(HEALTH_HTTP_HEAD_BYTES_MAX - len(received))
            if not more:
                break
            received += more
    except trio.BrokenResourceError, OSError:
        return b""
    return received.partition(b"\n")[0]


def _judge_error(error: OSError) -> tuple[CheckResult | NotAllowed, str]:
    """Return the result of a check that got no connection, and its cause."""
    if isinstance(error, ConnectionRefusedError):
        return CheckResult.FAILED_DEFINITELY, "refused"
    return NotAllowed(SHORTAGE) if is_shortage(error) else CheckResult.FAILED, "unreachable"
