"""The loop of ``sync``: it builds the file after each change, and tells the server what became of a version."""

import math
from collections.abc import AsyncIterator, Callable, Hashable
from contextlib import AbstractAsyncContextManager
from typing import Any, Final, cast

import anyio
from anyio.abc import TaskStatus

from nacos_core import Client, Unreachable
from nacos_core.cli.agents.file_report import FileReporter
from nacos_core.cli.agents.guarded_file import GuardedFile, Rejected
from nacos_core.cli.agents.sources import Content, Source
from nacos_core.cli.shared.printer import Printer
from nacos_core.client.opening import open_tasks
from nacos_core.common.back_off import lengthen
from nacos_core.errors import NacosCoreError

RETRY_SECONDS: Final = 5.0
"""The first pause after a failure. A check may fail because of another file, so a version gets further tries."""
_RETRY_SECONDS_MAX: Final = 300.0
_PATH_CHECK_SECONDS: Final = 1.0


class Follower:
    """Keeps one file current."""

    def __init__(self, out: Printer, client: Client, source: Source, file: GuardedFile) -> None:
        self._out, self.client, self._source, self._file = out, client, source, file
        self._states: dict[Hashable, Any] = {}
        self._changed = anyio.Event()
        self._reporter = FileReporter(client, file.given_path, source)
        self._problem = ""
        self._pause_seconds = 0.0

    async def run(self, settle_seconds: float | None) -> None:
        """Follow the source for ever. With None, write the file once, and raise any failure."""
        async with open_tasks() as self._tasks:
            if settle_seconds is None:
                await self._apply(await self._source.build(self), is_news=True)
                return
            self._tasks.start_soon(self._watch_path)
            is_first = True
            while True:
                self._changed = anyio.Event()
                with anyio.move_on_after(await self._try_update(is_news=is_first or bool(self._problem))):
                    await self._changed.wait()
                    self._pause_seconds = 0.0
                await anyio.sleep(settle_seconds)
                is_first = False

    async def read[State](
        self, name: Hashable, watch: Callable[[], AbstractAsyncContextManager[AsyncIterator[State]]]
    ) -> State:
        """See ``Watches``."""

        async def follow(*, task_status: TaskStatus[None]) -> None:
            async with watch() as states:
                self._states[name] = await anext(states)
                task_status.started()
                async for state in states:
                    self._states[name] = state
                    self._changed.set()

        if name not in self._states:
            await self._tasks.start(follow)
        if getattr(self._states[name], "is_stale", False) and self._file.path.exists():
            raise Unreachable("no server answers, and the cache may be older than the file")
        return cast("State", self._states[name])

    async def _watch_path(self) -> None:
        while True:
            await anyio.sleep(_PATH_CHECK_SECONDS)
            self._file.warn_if_overwritten()
            if not self._problem and self._file.has_moved():
                self._changed.set()

    async def _try_update(self, *, is_news: bool) -> float:
        """Return the time until the next try."""
        try:
            content = await self._build_announced()
            await self._apply(content, is_news=is_news)
        except NacosCoreError as error:
            await self._reporter.fail("rejected" if isinstance(error, Rejected) else "unbuilt")
            if str(error) != self._problem:
                self._out.note(f"{self._file.path.name} is not current: {error}")
            self._problem = str(error)
            if not isinstance(error, Rejected):
                return RETRY_SECONDS
            self._pause_seconds = lengthen(self._pause_seconds, first=RETRY_SECONDS, most=_RETRY_SECONDS_MAX)
            return self._pause_seconds
        await self._reporter.confirm(content.addresses)
        self._problem = ""
        return math.inf

    async def _build_announced(self) -> Content:
        """Return a content whose addresses the server knows.

        A drain may have been confirmed just before a new address was announced. So that address must be listed still.
        """
        content = await self._source.build(self)
        while new := content.addresses - self._reporter.addresses:
            await self._reporter.announce(new)
            later = await self._source.build(self)
            if not new <= later.addresses:
                content = later
        return content

    async def _apply(self, content: Content, *, is_news: bool) -> None:
        text, config, _ = content
        try:
            is_written = await self._file.replace(text.encode())
        except Rejected as error:
            if config:
                await self.client.config.report(config, rejection=str(error))
            raise
        if config:
            await self.client.config.report(config)
        if is_written or is_news:
            path = self._file.path
            self._out.result(
                {"file": str(path), "isWritten": is_written}, f"wrote {path}" if is_written else f"{path} is current"
            )
