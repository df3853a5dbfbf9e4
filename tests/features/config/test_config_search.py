"""Searches over 100,000 configurations run in slices, so that other tasks can run."""

import gc
import json
import weakref
from collections.abc import Callable
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

import pytest
import trio

from nacos_core import _core, limits
from nacos_core.errors import AlreadyExists
from nacos_core.features.config import copies
from nacos_core.features.config.api import archives
from nacos_core.node.features import ROUTES
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Consensus
from nacos_core.server.background import BACKGROUND_COUNT_MAX, BACKGROUND_TURN_SECONDS, Background
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.masking import Masks
from nacos_core.server.response_styles import style_of
from nacos_core.server.steps import Step, Write, always, one_by_one
from nacos_core.server.writes import Writes

if TYPE_CHECKING:
    from trio.testing import MockClock

    from nacos_core._core import HttpRequest

COUNT = 100_000
SEARCH, EXPORT, IMPORT = (
    ROUTES.operations[method, f"/nacos/v3/admin/cs/config/{name}"].default.handle
    for method, name in (("GET", "list"), ("GET", "export"), ("POST", "import"))
)


@pytest.fixture(scope="module")
def hub() -> _core.Hub:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    filling = b"x" * 1000
    for number in range(COUNT):
        content = b"%sneedle %d" % (filling, number) if number % 1000 == 0 else filling
        hub.configs.put("ns", f"G{number % 10}", f"{number:06}", content, type="text", now_ms=number)
    return hub


def pieces(hub: _core.Hub, search: _core.ConfigSearch) -> int:
    count = 1
    while not hub.configs.search(search):
        count += 1
    return count


@pytest.mark.thorough
def test_search_without_filter_scans_only_one_page(hub: _core.Hub) -> None:
    search = _core.ConfigSearch("ns", skip_count=COUNT - 3, count=100)
    assert pieces(hub, search) < 10
    assert (search.total_count, len(search.found())) == (COUNT, 3)
    assert [data_id for _, _, data_id, _ in search.found()] == ["099979", "099989", "099999"]


@pytest.mark.thorough
def test_search_in_contents_runs_in_slices(hub: _core.Hub) -> None:
    search = _core.ConfigSearch("ns", content="needle", skip_count=90, count=100)
    assert 500 < pieces(hub, search) < 1000
    assert (search.total_count, len(search.found())) == (100, 10)
    assert all(b"needle" in config.content for *_, config in search.found())


def test_search_by_name_runs_in_slices(hub: _core.Hub) -> None:
    search = _core.ConfigSearch("ns", data_id="*999", group="G9", count=5)
    assert 100 < pieces(hub, search) < 300
    assert (search.total_count, len(search.found())) == (100, 5)


class World:
    """Background tasks, with a counter of processed events."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self.background = Background(
            nursery=nursery,
            run_in_thread=trio.to_thread.run_sync,
            process_events=self._process_events,
        )
        self.processed_count = 0

    def _process_events(self) -> None:
        self.processed_count += 1


async def answered(hub: _core.Hub, ask: Callable[[Context, HttpRequest], None], **parameters: str) -> dict[str, Any]:
    """Return the response to a long request."""
    bodies: list[bytes] = []
    connections = SimpleNamespace(reply_http=lambda *reply: bodies.append(reply[-1]))
    asked = SimpleNamespace(configs=hub.configs, connections=connections)
    async with trio.open_nursery() as nursery:
        context = cast(
            "Context",
            SimpleNamespace(
                background=World(nursery).background,
                hub=asked,
                authenticator=None,
                wall_clock=int,
                own=lambda _: Masks(lambda _: ()),
            ),
        )
        ask(
            context,
            cast(
                "HttpRequest",
                SimpleNamespace(connection=1, call=1, method="GET", path="/", headers={}, parameters=parameters),
            ),
        )
    answer: dict[str, Any] = json.loads(bodies[0])
    return answer


async def test_page_size_is_limited(hub: _core.Hub, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CONFIG_PAGE_SIZE_MAX", 10)
    page = (await answered(hub, SEARCH, namespaceId="ns", pageSize="5000"))["data"]
    assert (len(page["pageItems"]), page["pagesAvailable"]) == (10, COUNT / 10)


async def test_too_large_export_is_refused(hub: _core.Hub, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "ARCHIVE_BYTES_MAX", 9_000_000)
    refused = await answered(hub, EXPORT, namespaceId="ns", groupName="G0")
    assert refused["code"] == 20002
    assert refused["data"].endswith("over 9000000: export them in parts")


@pytest.mark.parametrize(("piece_turns", "expected_count"), [(0.3, 4), (1.0, 1), (5.0, 1)])
async def test_many_searches_leave_time_for_other_tasks(
    mock_clock: MockClock, piece_turns: float, expected_count: int
) -> None:
    done = []
    turns = 0

    def piece() -> bool:
        done.append(turns)
        mock_clock.jump(piece_turns * BACKGROUND_TURN_SECONDS)
        return len(done) >= 40

    async with trio.open_nursery() as nursery:
        world = World(nursery)
        for _ in range(10):
            assert world.background.start(lambda: world.background.run_in_slices(piece))
        while world.processed_count < 10:
            turns += 1
            await trio.lowlevel.checkpoint()
    most_in_a_turn = max(done.count(turn) for turn in set(done))
    assert len(done) >= 40
    assert most_in_a_turn == expected_count


async def test_only_one_archive_is_in_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    running, most = 0, 0

    async def import_slowly(*_: object) -> copies.BulkResult:
        nonlocal running, most
        running += 1
        most = max(most, running)
        await trio.sleep(0.02)
        running -= 1
        return copies.BulkResult(0, 0)

    monkeypatch.setattr(archives, "_unpack", import_slowly)
    part = 'Content-Disposition: form-data; name="{}"\r\n\r\n{}\r\n--B'
    body = "\r\n".join(["--B", *(part.format(name, "SKIP") for name in ("file", "policy", "accessToken"))]).encode()
    replied: list[int] = []
    requests = [
        SimpleNamespace(
            headers={"content-type": "multipart/form-data; boundary=B"},
            method="POST",
            body=body,
            parameters={},
            connection=number,
            call=1,
        )
        for number in range(5)
    ]
    async with trio.open_nursery() as nursery:
        connections = SimpleNamespace(reply_http=lambda connection, *_: replied.append(connection))
        hub = SimpleNamespace(connections=connections)
        background = World(nursery).background
        writes = Writes(cast("Consensus", Refusing()), background)
        context = cast(
            "Context",
            SimpleNamespace(
                background=background, hub=hub, authenticator=None, writes=writes, own=lambda _: Masks(lambda _: ())
            ),
        )
        for request in requests:
            IMPORT(context, cast("HttpRequest", request))
    assert (sorted(replied), most) == ([0, 1, 2, 3, 4], 1)


class Large:
    """An object that must not stay in memory."""


class Refusing:
    """A log that refuses all commands."""

    def propose(self, entry: bytes, complete: Callable[[object], None]) -> None:
        complete(AlreadyExists())

    def flush(self) -> None:
        pass


def encode_nothing(write: Write) -> None:
    write.entry = b"entry"


async def test_refused_commands_are_freed() -> None:
    gc.disable()
    try:
        async with trio.open_nursery() as nursery:
            background = World(nursery).background
            writes = Writes(cast("Consensus", Refusing()), background)
            writes.open([Step("entry", always, one_by_one(encode_nothing))])
            commands = [Large() for _ in range(3)]
            gone = [weakref.ref(each) for each in commands]
            reasons = await writes.apply_all(cast("list[Command]", commands), cast("HttpRequest", None), 2)
            assert [type(reason) for reason in reasons] == [AlreadyExists] * 3
            del commands
            assert [each() for each in gone] == [None] * 3

            async def work() -> None:
                large = Large()
                gone.append(weakref.ref(large))
                refused = AlreadyExists()
                raise refused

            replied: list[int] = []
            connections = SimpleNamespace(reply_http=lambda connection, *_: replied.append(connection))
            hub = SimpleNamespace(connections=connections)
            context = cast("Context", SimpleNamespace(background=background, hub=hub, wall_clock=int))
            request = cast("HttpRequest", SimpleNamespace(connection=7, call=1, path="/", headers={}))
            Call(context, request, 3, style_of("/")).start(work)
            while not replied:
                await trio.lowlevel.checkpoint()
            await trio.testing.wait_all_tasks_blocked()
            assert gone[-1]() is None
    finally:
        gc.enable()


async def test_number_of_background_tasks_is_limited() -> None:
    async with trio.open_nursery() as nursery:
        world = World(nursery)
        begun = [world.background.start(trio.sleep_forever) for _ in range(BACKGROUND_COUNT_MAX + 1)]
        assert begun == [True] * BACKGROUND_COUNT_MAX + [False]
        nursery.cancel_scope.cancel()
