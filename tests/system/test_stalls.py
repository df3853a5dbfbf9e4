"""Warnings about pauses of the process and slow syncs."""

import os
import signal
import subprocess
import sys
import time
from contextlib import closing

import pytest

from nacos_core._core import Log
from nacos_core.system.stalls import Stalls


@pytest.fixture
def cpu() -> list[float]:
    return [10.0]


def warnings(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [record.getMessage() for record in caplog.records if record.levelname == "WARNING"]


def test_late_timer_causes_a_warning(caplog: pytest.LogCaptureFixture, cpu: list[float]) -> None:
    stalls = Stalls(lambda: cpu[0])
    stalls.record_sleep(4.9)
    stalls.record_wakeup(due=5.0, now=5.149)
    assert warnings(caplog) == []
    cpu[0] += 0.01
    stalls.record_wakeup(due=5.0, now=5.21)
    (warning,) = warnings(caplog)
    assert warning.startswith("stall: the timer woke 210 ms late; the process did not run for 200 ms of that. If")
    assert "--election-timeout-ms" in warning, "the warning suggests a solution"


def test_own_cpu_time_does_not_count_as_a_pause(caplog: pytest.LogCaptureFixture, cpu: list[float]) -> None:
    stalls = Stalls(lambda: cpu[0])
    cpu[0] += 7  # used before the timer task slept
    stalls.record_sleep(4.9)
    cpu[0] += 0.4  # more than the delay, which is possible with several threads
    stalls.record_wakeup(due=5.0, now=5.3)
    (warning,) = warnings(caplog)
    assert warning.startswith("stall: the timer woke 300 ms late; the process did not run for 0 ms of that. If")


def test_slow_sync_is_measured_from_the_write(caplog: pytest.LogCaptureFixture, cpu: list[float]) -> None:
    stalls = Stalls(lambda: cpu[0])
    stalls.record_write(3, 1.0)
    stalls.record_write(4, 1.1)
    stalls.record_sync(2, 4, 1.12)  # a sync of older writes
    stalls.record_sync(3, 4, 1.14)
    assert warnings(caplog) == []
    stalls.record_sync(4, 4, 1.2)  # measured from the end of the previous sync
    assert warnings(caplog) == []
    stalls.record_write(5, 2.0)
    stalls.record_sync(5, 5, 2.3)
    stalls.record_sync(5, 5, 9.0)
    (warning,) = warnings(caplog)
    assert warning.startswith("stall: a sync of the log took 300 ms. If")


@pytest.mark.parametrize(
    ("disk_seconds", "remedy", "cause"), [(0.01, "interpreter lock", "lock"), (0.9, "disk", "sync")]
)
def test_the_disk_is_blamed_only_for_its_own_time(caplog, disk_seconds, remedy, cause):
    stalls = Stalls(lambda: 0.0, is_guest=True)
    stalls.record_write(1, 0.0)
    stalls.record_sync(1, 1, 0.001, writing_seconds=7.0)
    stalls.record_write(2, 1.0)
    stalls.record_sync(2, 2, 2.0, writing_seconds=7.0 + disk_seconds)
    (warning,) = warnings(caplog)
    assert (remedy in warning, cause in stalls.find_cause(1.0, 2.0)) == (True, True)


def test_many_waits_for_the_interpreter_lock_explain_a_slow_request():
    stalls = Stalls(lambda: 0.0, is_guest=True)
    for due in range(10):
        stalls.record_wakeup(due, due + 0.6)
    stalls.record_delay("no majority", 0, 10, is_specific=False)
    assert "interpreter lock" in stalls.find_cause(0, 10)


def test_the_log_measures_the_time_of_its_disk(tmp_path):
    with closing(Log.open(tmp_path)) as log:
        before = log.writing_seconds
        log.append(1, [b"a"])
        log.sync()
        assert log.writing_seconds > before


HALTED = """
import sys, trio

from nacos_core import open_cluster
import logging
logging.basicConfig(stream=sys.stdout, level="WARNING", format="%(message)s")
async def main():
    async with open_cluster(3) as cluster:
        await cluster.leader()
        print("ready", flush=True)
        await trio.to_thread.run_sync(sys.stdin.read)
        await trio.sleep(0.6)  # for the late timers
trio.run(main)
"""


@pytest.mark.thorough
@pytest.mark.skipif(not hasattr(signal, "SIGSTOP"), reason="there is no such signal on this system")
def test_paused_process_logs_a_warning() -> None:
    command = [sys.executable, "-c", HALTED]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        while (line := process.stdout.readline()) != "ready\n":
            assert "stall" in line, "only stall warnings are expected, on a busy machine"
        os.kill(process.pid, signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        time.sleep(1)
        os.kill(process.pid, signal.SIGCONT)
        output, _ = process.communicate()
    assert process.returncode == 0
    assert "the process did not run for" in output
    assert "interpreter lock" in output, "these nodes are embedded"
