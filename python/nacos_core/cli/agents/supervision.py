"""Runs the process of ``nacos-core run``, and passes on its signals and its exit code.

These differences from a direct start remain:

- Ctrl-Z and other stops must go to the whole group.
- SIGPIPE and faults such as SIGSEGV are not passed on, and SIGPIPE does not stay ignored. Other ignored signals do.
- ``run`` keeps inherited files open until the program ends. As process 1, it misses a signal while Python starts.
- A signal to ``run`` alone merges with an equal one that the whole group gets at the same moment.
- Without ``/bin/sh`` there is no witness, so a signal to the whole group arrives twice.
"""

import signal
import subprocess
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Final

import anyio
from anyio.abc import TaskGroup

from nacos_core.cli.agents.registration import Registration
from nacos_core.cli.agents.signal_witness import SignalWitness
from nacos_core.cli.shared.exit_codes import Finished
from nacos_core.cli.shared.printer import Printer
from nacos_core.client.locks import Leader
from nacos_core.client.opening import open_tasks
from nacos_core.system.platforms import PLATFORM

# The conventions of shells.
_NOT_EXECUTABLE: Final = 126
_NOT_FOUND: Final = 127
_SIGNALLED: Final = 128

_LOOK_SECONDS: Final = 0.1


class Supervisor:
    """The parent of one process.

    Args:
        stop_signal: begins the drain as SIGTERM does, and the process gets it in place of any of those signals.
    """

    def __init__(self, out: Printer, registrations: Sequence[Registration], stop_signal: int | None) -> None:
        self._out, self._registrations, self._stop_signal = out, registrations, stop_signal
        self._process: subprocess.Popen[bytes] | None = None
        self._starting, self._serving, self._draining = (anyio.CancelScope() for _ in range(3))
        self._witness = SignalWitness()
        self._passing = anyio.Lock()
        """Keeps the signals in their order."""
        self._ignored = {each for each in signal.valid_signals() if signal.getsignal(each) == signal.SIG_IGN}
        """As under nohup. They are still passed on, because the process may install a handler."""
        self._drain_signals = {*PLATFORM.stop_signals} - self._ignored | {stop_signal}
        self._stopped_by = 0
        self._has_ended = anyio.Event()
        self._leader: Leader | None = None
        self._is_deposed = False
        self._held_signal = 0
        """The process gets it after the drain."""
        self._is_stopping = False
        """The process has received a signal to stop. Many programs take a second one as an order to abort."""
        self.is_interrupted = False
        """SIGINT has killed the process."""

    async def run(
        self, program: Sequence[str], load: Callable[[], Awaitable[dict[str, str]]], leader: Leader | None = None
    ) -> int:
        """Return the exit code after a planned end. A failure raises ``Finished``, so the server sees it as one.

        With a ``leader``, the program runs in each of its terms.
        """
        self._leader = leader
        PLATFORM.keep_exit_codes()
        with PLATFORM.open_signal_receiver(*PLATFORM.passed_signals) as signals:
            async with open_tasks() as tasks:
                tasks.start_soon(self._receive, signals, tasks)
                if PLATFORM.passed_signals:
                    await tasks.start(self._witness.run, [*PLATFORM.stop_signals, *PLATFORM.passed_signals])
                while True:
                    with self._starting:
                        variables = await self._prepare(load, leader)
                    if self._stopped_by:
                        return _SIGNALLED + self._stopped_by
                    code = await self._run_once(program, variables)
                    if self._stopped_by or not self._is_deposed:
                        break
                    self._starting, self._serving, self._draining = (anyio.CancelScope() for _ in range(3))
        self.is_interrupted = code == -signal.SIGINT
        code = code if code >= 0 else _SIGNALLED - code
        if code and not self._stopped_by:
            raise Finished(code)
        return code

    async def follow_lead(self, is_leader: bool) -> None:
        """End the program at the loss of the lead, and kill it before the next one may start."""
        if is_leader or self._leader is None or (process := self._process) is None:
            return
        if process.returncode is not None:  # the block of the leader ends with its program
            return
        self._out.note("the lock is in doubt: stopping the program until this process leads again")
        self._is_deposed, has_ended = True, self._has_ended
        self._serving.cancel()
        self._draining.cancel()
        number, self._held_signal = self._held_signal or self._stop_signal or PLATFORM.termination_signal, 0
        if not self._is_stopping:
            self._send_stop(process, number)
        with anyio.move_on_after(self._leader._stop_seconds):
            await has_ended.wait()
        if not has_ended.is_set():
            PLATFORM.kill_child(process)
            await has_ended.wait()

    async def _prepare(self, load: Callable[[], Awaitable[dict[str, str]]], leader: Leader | None) -> dict[str, str]:
        """Return the variables once the program may start."""
        if leader is not None and not leader.is_leader and not self._is_deposed:
            await load()  # so that a mistake shows before the first term
        while True:
            if leader is not None and not leader.is_leader:
                self._out.note(f"waiting for the lock {leader.key}")
                while not leader.is_leader:  # noqa: ASYNC110 - it also depends on the clock
                    await anyio.sleep(_LOOK_SECONDS)
            variables = await load()
            for each in self._registrations:
                await each.check_port()
            if leader is None or leader.is_leader:
                return variables

    async def _run_once(self, program: Sequence[str], variables: dict[str, str]) -> int:
        self._is_deposed, self._is_stopping, self._has_ended = False, False, anyio.Event()
        self._process = process = self._start(program, variables)
        async with open_tasks() as tasks:
            tasks.start_soon(self._serve, process)
            code = await anyio.to_thread.run_sync(PLATFORM.wait_for_child, process)
        if self._is_deposed:
            self._process = None
            for each in self._registrations:
                await each.leave()
        self._has_ended.set()
        return code

    def _start(self, program: Sequence[str], variables: dict[str, str]) -> subprocess.Popen[bytes]:
        try:
            return PLATFORM.start_child(program, variables, self._ignored)
        except OSError as error:
            self._out.note(f"cannot start {program[0]}: {error.strerror}")
            raise Finished(_NOT_FOUND if isinstance(error, FileNotFoundError) else _NOT_EXECUTABLE) from None

    async def _receive(self, signals: AsyncIterator[int], tasks: TaskGroup) -> None:
        """Note each signal at once: the witness needs its time, and the process may end by the same signal."""
        async for number in signals:
            is_repeated = bool(self._stopped_by)
            if number in self._drain_signals:
                self._stopped_by = number
                self._starting.cancel()
            if self._process is not None:
                tasks.start_soon(self._pass_on, self._process, number, anyio.current_time(), is_repeated)

    async def _pass_on(
        self, process: subprocess.Popen[bytes], number: int, received_at: float, is_repeated: bool
    ) -> None:
        async with self._passing:
            has_arrived = await self._witness.has_seen(number, received_at) and PLATFORM.shares_signals(process)
            if number in self._drain_signals:
                self._is_stopping |= has_arrived
                self._stop(process, 0 if has_arrived else self._stop_signal or number, is_repeated=is_repeated)
            elif not has_arrived:
                self._warn_of_quit(number)
                PLATFORM.pass_signal(process, number)

    def _stop(self, process: subprocess.Popen[bytes], number: int, *, is_repeated: bool) -> None:
        """Drain, and then send the signal unless it is 0. A repeated signal does not wait for callers."""
        if self._draining.cancel_called:
            if is_repeated or not self._is_stopping:
                self._send_stop(process, number)
            return
        self._held_signal = number or self._held_signal
        self._serving.cancel()
        if is_repeated:
            self._draining.cancel()

    def _send_stop(self, process: subprocess.Popen[bytes], number: int) -> None:
        self._is_stopping |= bool(number)
        PLATFORM.pass_signal(process, number)

    def _warn_of_quit(self, number: int) -> None:
        if self._registrations and number == PLATFORM.quit_signal:
            self._out.note("passing SIGQUIT on without a drain: if it stops this program, give --stop-signal QUIT")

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
        self._send_stop(process, self._held_signal)
