"""Long responses are sent in parts as fast as the client reads them, short ones whole."""

import json
import logging
from collections.abc import AsyncGenerator
from types import SimpleNamespace
from typing import Any

import pytest
import trio

from nacos_core.server.response_styles import style_of
from nacos_core.server.responses import JSON, to_json
from nacos_core.server.streaming import ANSWER_AHEAD_BYTES, ANSWER_STALL_SECONDS, join_lists, send_in_parts

PART = b"x" * (100 * 1024)


class FakeHub:
    """One connection. Its client reads ``taken_bytes`` each time that the server checks the unsent bytes."""

    def __init__(self, taken_bytes: int = 1 << 30) -> None:
        self.calls: list[str] = []
        self.sent = b""
        self.waiting_bytes = 0
        self.most_waiting_bytes = 0
        self.is_gone = False
        self._taken_bytes = taken_bytes
        self.connections = self

    def reply_http(self, connection: int, call: int, status: int, headers: Any, body: bytes) -> None:
        self.calls.append(f"reply {status}")
        self.sent += body

    def begin_http(self, connection: int, call: int, status: int, headers: Any) -> bool:
        self.calls.append(f"begin {status}")
        return not self.is_gone

    def continue_http(self, connection: int, call: int, part: bytes | None) -> int | None:
        if self.is_gone:
            return None
        if part is None:
            self.calls.append("end")
        else:
            self.sent += part
            self.waiting_bytes += len(part)
            self.most_waiting_bytes = max(self.most_waiting_bytes, self.waiting_bytes)
        if part == b"":
            self.waiting_bytes = max(0, self.waiting_bytes - self._taken_bytes)
        return self.waiting_bytes

    def close(self, connection: int) -> None:
        self.calls.append("close")


class Given:
    """Parts that count how many of them were produced, and remember that they were closed."""

    def __init__(self, *parts: bytes | Exception) -> None:
        self._parts = parts
        self.made_count = 0
        self.is_closed = False

    async def parts(self) -> AsyncGenerator[bytes]:
        try:
            for part in self._parts:
                if isinstance(part, Exception):
                    raise part
                self.made_count += 1
                yield part
        finally:
            self.is_closed = True


async def answer(hub: FakeHub, given: Given) -> None:
    background = SimpleNamespace(process_events=lambda: hub.calls.append("process events"), pause=trio.sleep)
    context: Any = SimpleNamespace(hub=hub, background=background)
    request: Any = SimpleNamespace(connection=1, call=2, method="GET", path="/long")
    await send_in_parts(context, request, JSON, given.parts())
    hub.calls = [each for each in hub.calls if each != "process events"]


async def test_short_response_is_sent_whole() -> None:
    hub, given = FakeHub(), Given(b"a", b"", b"b")
    await answer(hub, given)
    assert (hub.calls, hub.sent) == (["reply 200"], b"ab")


async def test_long_response_is_sent_in_parts(mock_clock: trio.testing.MockClock) -> None:
    mock_clock.autojump_threshold = 0
    hub, given = FakeHub(taken_bytes=10_000), Given(*[PART] * 30)
    await answer(hub, given)
    assert hub.calls == ["begin 200", "end"]
    assert hub.sent == PART * 30
    assert hub.most_waiting_bytes <= ANSWER_AHEAD_BYTES + len(PART), "no faster than the client reads"


async def test_no_parts_are_produced_for_disconnected_client() -> None:
    hub, given = FakeHub(), Given(*[PART] * 30)
    hub.is_gone = True
    await answer(hub, given)
    assert (hub.sent, given.is_closed) == (b"", True)
    assert given.made_count < 5


@pytest.mark.thorough
async def test_client_that_stops_reading_is_disconnected(mock_clock: trio.testing.MockClock) -> None:
    mock_clock.autojump_threshold = 0
    hub, given = FakeHub(taken_bytes=0), Given(*[PART] * 30)
    await answer(hub, given)
    assert hub.calls == ["begin 200", "close"]
    assert given.is_closed
    assert trio.current_time() == pytest.approx(ANSWER_STALL_SECONDS, abs=0.1)


async def test_failure_between_parts_closes_the_connection(caplog: pytest.LogCaptureFixture) -> None:
    hub, given = FakeHub(), Given(*[PART] * 5, ValueError("broken"))
    with caplog.at_level(logging.ERROR):
        await answer(hub, given)
    assert hub.calls == ["begin 200", "close"]
    assert "GET /long failed in the middle of its answer" in caplog.text


async def test_failure_before_the_first_part_is_raised() -> None:
    hub, given = FakeHub(), Given(b"a", ValueError("broken"))
    with pytest.raises(ValueError, match="broken"):
        await answer(hub, given)
    assert hub.calls == []


@pytest.mark.parametrize("lists", [[], [[]], [["a"]], [[], ["a", "b"], [], ["c"], []]])
async def test_lists_are_joined_to_one_result(lists: list[list[str]]) -> None:
    async def parts() -> AsyncGenerator[bytes]:
        for each in lists:
            yield to_json(each)

    whole = b"".join([part async for part in join_lists(parts(), *style_of("/nacos/v3/").around_list())])
    assert json.loads(whole) == {"code": 0, "message": "success", "data": [word for each in lists for word in each]}
