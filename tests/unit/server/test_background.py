"""Computations whose cost a user chooses take turns, end with their client, and do not delay a stop."""

from __future__ import annotations

import threading
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

import pytest
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from nacos_core.server.background import BACKGROUND_THREADS_COUNT, SMALL_INPUT_BYTES_MAX, Background
from nacos_core.server.call import CLOSED_GRACE_SECONDS, Call
from nacos_core.server.writers import RequestError
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from collections.abc import Callable

LARGE = SMALL_INPUT_BYTES_MAX + 1


def background_with(run_in_thread: Any) -> Background:
    unused = cast("Any", None)
    return Background(nursery=unused, proposer=unused, run_in_thread=run_in_thread, process_events=unused)


async def test_few_threads_run_and_small_inputs_pass_large_ones() -> None:
    running: list[str] = []

    async def run_for_ever(call: Callable[[], str], **_: object) -> None:
        running.append(call())
        await trio.sleep_forever()

    background = background_with(run_for_ever)
    async with trio.open_nursery() as nursery:
        for _ in range(20):
            nursery.start_soon(background.compute, LARGE, lambda: "large")
            nursery.start_soon(background.compute, 1, lambda: "small")
            nursery.start_soon(background.run_in_thread, lambda: "other")
        await wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
    assert sorted(running) == ["large", *["other"] * BACKGROUND_THREADS_COUNT, "small"]


async def test_stop_does_not_wait_for_a_computation() -> None:
    release, ends = threading.Event(), []
    async with trio.open_nursery() as nursery:
        background = background_with(trio.to_thread.run_sync)
        nursery.start_soon(background.compute, LARGE, lambda: ends.append(release.wait(PATIENCE_S)))
        await wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
    assert ends == []
    release.set()


async def test_computations_end_after_their_client_has_left(mock_clock: MockClock) -> None:
    async def run_at_once(call: Callable[[], int], **_: object) -> int:
        return call()

    connections = SimpleNamespace(is_awaited=lambda *_: True)
    context = SimpleNamespace(background=background_with(run_at_once), hub=SimpleNamespace(connections=connections))
    request = SimpleNamespace(connection=1, call=1)
    call = Call(*cast("Any", (context, request, 3, None, trio.current_time())))
    mock_clock.jump(2 * CLOSED_GRACE_SECONDS)
    assert await call.compute(1, lambda: 1) == 1
    connections.is_awaited = lambda *_: False
    with pytest.raises(RequestError, match="closed"):
        await call.compute(1, lambda: 2)
    call.started_at = trio.current_time()
    assert await call.compute(1, lambda: 3) == 3, "a client that only stops sending gets quick answers"
