"""Spinning on a clock that the test moves."""

from __future__ import annotations

import os

import pytest

from nacos_core.system.spinning import WASTED_SHARE_MAX, Spinner

EVENTS = [(3, 1)]


class Machine:
    """An event comes a fixed time after each wait has begun. A poll that does not sleep takes `poll_seconds`."""

    def __init__(self, delay_seconds, poll_seconds):
        self.now = self.spun_seconds = self._due_at = 0.0
        self.sleeps_count = 0
        self._delay_seconds, self._poll_seconds = delay_seconds, poll_seconds

    def play(self, waits_count):
        spinner = Spinner(self._poll, lambda: self.now)
        for _ in range(waits_count):
            self._due_at = self.now + self._delay_seconds
            assert spinner.wait(1) == EVENTS

    def _poll(self, timeout_ms):
        if timeout_ms:
            self.sleeps_count += 1
            self.now = max(self.now, self._due_at)
        else:
            self.now += self._poll_seconds
            self.spun_seconds += self._poll_seconds
        return EVENTS if self.now >= self._due_at else []


@pytest.fixture(autouse=True)
def _no_real_yield(monkeypatch):
    """On a busy machine, each real one takes a time slice."""
    monkeypatch.setattr(os, "sched_yield", lambda: None)


def test_early_events_need_no_sleep():
    machine = Machine(delay_seconds=0.0002, poll_seconds=0.00001)
    machine.play(1000)
    assert machine.sleeps_count == 0


@pytest.mark.parametrize(
    ("delay_seconds", "poll_seconds"), [(0.0009, 0.00001), (0.0002, 0.003)], ids=["slow disk", "busy machine"]
)
def test_useless_spins_take_a_small_share_of_the_time(delay_seconds, poll_seconds):
    machine = Machine(delay_seconds, poll_seconds)
    machine.play(20_000)
    assert machine.spun_seconds / machine.now == pytest.approx(WASTED_SHARE_MAX, rel=0.1)
