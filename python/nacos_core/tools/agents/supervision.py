"""Runs the process of ``nacos-core run``, and passes on its signals and its exit code."""

import subprocess
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Sequence
from typing import Final

import anyio

from nacos_core import Client
from nacos_core.client.opening import open_tasks
from nacos_core.errors import ConfigRefused
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.agents.options import inherit_variables
from nacos_core.tools.agents.registration import Registration
from nacos_core.tools.agents.sources import require_plain
from nacos_core.tools.agents.variables import read_variables
from nacos_core.tools.shared.exit_codes import Finished
from nacos_core.tools.shared.printer import Printer

# The conventions of shells.
_NOT_EXECUTABLE: Final = 126
_NOT_FOUND: Final = 127
_SIGNALLED: Final = 128


async def load_variables(
    out: Printer, client: Client, data_ids: Sequence[str], group: str, allowed: Collection[str]
) -> dict[str, str]:
    """Return all variables of the process. It gets no later version, so it must not count as a listener."""
    found: dict[str, str] = {}
    for data_id in data_ids:
        config = require_plain(client, await client.config.get(data_id, group=group), data_id, group)
        if config.is_stale:
            out.note(f"no server answers: starting with the cached {data_id}")
        try:
            found |= read_variables(config, allowed)
        except ConfigRefused as error:
            await client.config.report(config, rejection=str(error))
            raise ConfigRefused(f"cannot use {data_id}: {error}") from None
    if names := [name for name, text in found.items() if "${" in text]:
        out.note(f"the process gets ${{...}} as it is written in {', '.join(names)}")
    return inherit_variables() | found


class Supervisor:
    """The parent of one process."""

    def __init__(self, out: Printer, registrations: Sequence[Registration]) -> None:
        self._out, self._registrations = out, registrations
        self._process: subprocess.Popen[bytes] | None = None
        self._starting, self._serving, self._draining = (anyio.CancelScope() for _ in range(3))
        self._stop_signal = 0

    async def run(self, program: Sequence[str], load: Callable[[], Awaitable[dict[str, str]]]) -> int:
        """Return the exit code after a planned end. A failure raises ``Finished``, so the server sees it as one."""
        with PLATFORM.open_signal_receiver(*PLATFORM.passed_signals) as signals:
            async with open_tasks() as tasks:
                tasks.start_soon(self._receive, signals)
                with self._starting:
                    variables = await load()
                    for each in self._registrations:
                        await each.warn_if_taken()
                if self._stop_signal:
                    return _SIGNALLED + self._stop_signal
                self._process = self._start(program, variables)
                tasks.start_soon(self._serve, self._process)
                code = await anyio.to_thread.run_sync(PLATFORM.wait_for_child, self._process)
        code = code if code >= 0 else _SIGNALLED - code
        if code and not self._stop_signal:
            raise Finished(code)
        return code

    def _start(self, program: Sequence[str], variables: dict[str, str]) -> subprocess.Popen[bytes]:
        try:
            return subprocess.Popen(program, env=variables, close_fds=False)
        except OSError as error:
            self._out.note(f"cannot start {program[0]}: {error.strerror}")
            raise Finished(_NOT_FOUND if isinstance(error, FileNotFoundError) else _NOT_EXECUTABLE) from None

    async def _receive(self, signals: AsyncIterator[int]) -> None:
        async for number in signals:
            if number in PLATFORM.stop_signals and not self._draining.cancel_called:
                if self._stop_signal:  # the second one does not wait for callers
                    self._draining.cancel()
                self._stop_signal = number
                self._starting.cancel()
                self._serving.cancel()
            elif self._process:
                PLATFORM.pass_signal(self._process, number)

    async def _serve(self, process: subprocess.Popen[bytes]) -> None:
        with self._serving:
            async with anyio.create_task_group() as tasks:
                for each in self._registrations:
                    tasks.start_soon(each.keep)
                await anyio.sleep_forever()
        with self._draining:
            async with anyio.create_task_group() as tasks:
                for each in self._registrations:
                    tasks.start_soon(each.drain)
        self._draining.cancel()
        PLATFORM.pass_signal(process, self._stop_signal)
