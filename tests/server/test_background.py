"""Computations whose cost a user chooses take turns, end with their client, and do not delay a stop."""

import threading
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, cast

import pytest
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

import nacos_core
from nacos_core.server.background import BACKGROUND_THREADS_COUNT, SMALL_INPUT_BYTES_MAX, Background
from nacos_core.server.call import CLOSED_GRACE_SECONDS, Call
from nacos_core.server.response_styles import RequestError
from support.patience import PATIENCE_S

LARGE = SMALL_INPUT_BYTES_MAX + 1


def background_with(run_in_thread: Any) -> Background:
    unused = cast("Any", None)
    return Background(nursery=unused, run_in_thread=run_in_thread, process_events=unused)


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


async def test_node_notices_that_a_waiting_client_has_left(monkeypatch: pytest.MonkeyPatch) -> None:
    """A node reads nothing from a connection whose request waits, so it must notice the end in another way."""
    compute = Call.compute

    async def compute_after_the_hang_up(call: Call, *arguments: Any) -> Any:
        while call.context.hub.connections.is_awaited(call.request.connection, call.request.call):  # noqa: ASYNC110
            await trio.sleep(0.01)
        call.started_at -= 2 * CLOSED_GRACE_SECONDS
        return await compute(call, *arguments)

    monkeypatch.setattr(Call, "compute", compute_after_the_hang_up)
    path = b"/nacos/v3/console/cs/config/version?dataId=a&groupName=DEFAULT_GROUP&secrets=hide"
    async with nacos_core.open_node(port=0) as node:
        await node.config.publish("a", "password=x")
        async with await trio.open_tcp_stream("127.0.0.1", int(node.address.rpartition(":")[2])) as stream:
            await stream.send_all(b"GET %b HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n" % path)
            await stream.send_eof()
            with trio.fail_after(PATIENCE_S):
                assert (await stream.receive_some()).startswith(b"HTTP/1.1 503")
