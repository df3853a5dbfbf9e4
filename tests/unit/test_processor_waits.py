"""Tests of the measurement by which limits of the SDK tests grow on a busy machine."""

from __future__ import annotations

import os
import subprocess
import threading

from support.patience import PATIENCE_S
from support.processor_waits import IDLE_S, delay_between, read_waits


def test_longest_waits_of_each_process_are_added() -> None:
    before = {(1, 1): 5.0, (1, 2): 5.0, (2, 3): 5.0}
    after = {(1, 1): 7.0, (1, 2): 6.0, (2, 3): 8.0, (2, 4): 1.0}
    assert delay_between(before, after) == 2.0 + 3.0 - IDLE_S


def test_waits_of_an_idle_machine_do_not_count() -> None:
    assert delay_between({}, {(1, 1): IDLE_S / 2, (2, 2): IDLE_S / 2}) == 0.0


def test_delay_is_limited() -> None:
    assert delay_between({}, {(1, 1): 2 * PATIENCE_S}) == PATIENCE_S


def test_waits_are_read_for_each_thread() -> None:
    ends = threading.Event()
    thread = threading.Thread(target=ends.wait)
    thread.start()
    during = read_waits()
    ends.set()
    thread.join()
    assert (os.getpid(), thread.native_id) in during or not during, "empty on systems that do not count waits"


def test_waits_of_started_programs_are_read() -> None:
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as program:
        during = read_waits()
    assert (program.pid, program.pid) in during or not during, "empty on systems that do not count waits"
