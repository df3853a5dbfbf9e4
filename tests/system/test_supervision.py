"""Supervision: unexpected errors end neither the node nor other tasks."""

import itertools
import logging

import pytest
import trio
import trio.testing

from nacos_core._core import LogFailed
from nacos_core.system.supervision import (
    FAILURE_LOG_SECONDS,
    RESTART_FORGOTTEN_SECONDS,
    RESTART_MAX_SECONDS,
    RESTART_MIN_SECONDS,
    Supervisor,
)


async def test_failed_task_is_restarted_with_growing_delays(autojump_clock: trio.testing.MockClock) -> None:
    supervisor = Supervisor()
    starts: list[float] = []

    async def work() -> None:
        starts.append(trio.current_time())
        if len(starts) < 12:
            raise ZeroDivisionError

    await supervisor.keep_running("work", work)
    pauses = [round(after - before, 3) for before, after in itertools.pairwise(starts)]
    assert pauses[:3] == [RESTART_MIN_SECONDS * factor for factor in (1, 2, 4)]
    assert pauses[-1] == RESTART_MAX_SECONDS
    assert supervisor.failures == {"work": 11}


async def test_restart_delay_is_reset_after_a_long_run(autojump_clock: trio.testing.MockClock) -> None:
    starts: list[float] = []

    async def work() -> None:
        starts.append(trio.current_time())
        await trio.sleep(2 * RESTART_FORGOTTEN_SECONDS if len(starts) == 6 else 0)
        if len(starts) < 7:
            raise ZeroDivisionError

    await Supervisor().keep_running("work", work)
    assert starts[-1] - starts[-2] == 2 * RESTART_FORGOTTEN_SECONDS + RESTART_MIN_SECONDS


async def test_failed_log_ends_the_node() -> None:
    async def work() -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(trio.sleep_forever)
            raise LogFailed("the disk")

    with pytest.raises(LogFailed, match="the disk"):
        await Supervisor().keep_running("work", work)
    with pytest.raises(LogFailed):
        Supervisor().attempt("work", _raise, LogFailed())


async def test_cancelled_task_ends_even_if_it_fails() -> None:
    supervisor = Supervisor()

    async def work() -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(trio.sleep_forever)
            try:
                await trio.sleep_forever()
            finally:
                raise ZeroDivisionError

    with trio.move_on_after(0.01) as scope:
        await supervisor.keep_running("work", work)
    assert scope.cancelled_caught
    assert supervisor.failures == {"work": 1}


async def test_errors_are_counted_and_logging_is_limited(
    autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    supervisor = Supervisor()
    guarded = supervisor.guard("datagrams", _raise)
    with caplog.at_level(logging.ERROR):
        for _ in range(1000):
            guarded(RecursionError())
        assert [record.exc_info is not None for record in caplog.records] == [True]
        await trio.sleep(FAILURE_LOG_SECONDS)
        guarded(RecursionError())
    assert supervisor.failures["datagrams"] == 1001
    assert "datagrams failed, 1000 times since the last report" in caplog.records[-1].message


async def test_failed_tasks_do_not_end_their_nursery() -> None:
    supervisor = Supervisor()
    is_done = trio.Event()

    async def work(error: Exception | None) -> None:
        if error is not None:
            raise error
        is_done.set()

    async with trio.open_nursery() as nursery:
        tasks = supervisor.tasks(nursery, "requests")
        tasks.start_soon(work, ZeroDivisionError())
        tasks.start_soon(work, None)
    assert is_done.is_set()
    assert supervisor.failures == {"requests": 1}


async def test_strict_supervisor_raises_every_error() -> None:
    with pytest.raises(ZeroDivisionError):
        Supervisor(is_strict=True).attempt("work", _raise, ZeroDivisionError())


def _raise(error: Exception) -> None:
    raise error
