"""Runs the node of ``nacos-core dev`` until it is stopped."""

import os
import signal
import stat
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, TextIO

import trio

from nacos_core import limits
from nacos_core.cli import say
from nacos_core.cli.dev.options import PASSWORD, Options, format_error
from nacos_core.cli.dev.other_target import explain_other_target
from nacos_core.config_folders.folder import SeedFolder
from nacos_core.config_folders.reading import Seeds
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.settings import Settings
from nacos_core.system.clock import elapsed_seconds
from nacos_core.system.logs import log_to_stderr
from nacos_core.system.memory import freeze_gc, return_large_buffers
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.resources import raise_descriptor_limit
from nacos_core.system.supervision import only_error
from nacos_core.testing.clock import MovableClock, pause
from nacos_core.testing.control import ControlledTraffic
from nacos_core.testing.planting import plan_changes
from nacos_core.testing.server import RunningNode, open_running_node

_SCAN_SECONDS: Final = 0.1
"""Minimum interval between two scans of the seed folder."""
_SCAN_SHARE: Final = 0.02
"""Maximum share of a processor for these scans: large folders are scanned less often."""
_PARENT_SECONDS: Final = 0.5
"""Interval between two checks whether the parent process still runs."""


def run(args: Options, has_parent_ended: Callable[[], bool] | None) -> None:
    """Run a node with these options, until a signal stops it.

    Args:
        has_parent_ended: stops the node as well.

    Raises:
        SettingsError: an option or the seed folder is wrong.
        StartError: the node cannot start.
    """
    log_to_stderr(args.log_level)
    return_large_buffers()
    raise_descriptor_limit()
    sys.setswitchinterval(limits.SWITCH_SECONDS)
    clock = MovableClock(is_stopped=args.stopped_clock)
    trio.run(_serve, args, has_parent_ended, clock, clock=clock)


async def _serve(args: Options, has_parent_ended: Callable[[], bool] | None, clock: MovableClock) -> None:
    with trio.open_signal_receiver(*_stop_signals()) as signals:
        try:
            async with trio.open_nursery() as nursery:
                stop = nursery.cancel_scope.cancel
                nursery.start_soon(_stop_at_a_signal, signals, stop)
                if has_parent_ended is not None:
                    nursery.start_soon(_stop_with_input, stop)
                    nursery.start_soon(_stop_with_parent, has_parent_ended, stop)
                await _serve_until_cancelled(args, clock)
        except BaseExceptionGroup as group:
            raise only_error(group) from None


async def _serve_until_cancelled(args: Options, clock: MovableClock) -> None:
    settings = Settings(
        host=args.host,
        port=args.port,
        data=None,
        auth=args.auth == "on",
        admin_password=os.environ.get("NACOS_CORE_ADMIN_PASSWORD") or PASSWORD,
        health_check_networks="" if args.health_checks else "none",
    )
    with _address_file(args.address_file) as write_address:
        folder = None if args.seed is None else SeedFolder(args.seed)
        seeds = Seeds() if folder is None else folder.read()
        traffic = ControlledTraffic()
        async with open_running_node(settings, seeds, clock, traffic) as running:
            traffic.control.running = running
            write_address(running.node.address)
            say(f"nacos-core dev is ready at {running.node.address}")
            if warning := explain_other_target(running.node.address):
                _print(sys.stderr, format_error(warning))
            freeze_gc()
            if folder is not None and args.watch:
                await _follow(folder, running)
            await trio.sleep_forever()


def _stop_signals() -> list[signal.Signals]:
    heeded = [each for each in PLATFORM.terminal_signals if signal.getsignal(each) is not signal.SIG_IGN]  # see nohup
    return [*PLATFORM.stop_signals, *heeded]


async def _stop_at_a_signal(signals: AsyncIterator[int], stop: Callable[[], None]) -> None:
    async for _ in signals:
        stop()


async def _stop_with_input(stop: Callable[[], None]) -> None:
    """Stop when the standard input ends. Only a pipe or a socket shows that the parent has closed it."""
    try:
        mode = os.fstat(0).st_mode
    except OSError:  # there is no standard input
        return
    if stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode):
        await trio.to_thread.run_sync(PLATFORM.wait_for_end_of_input, abandon_on_cancel=True)
        stop()


async def _stop_with_parent(has_parent_ended: Callable[[], bool], stop: Callable[[], None]) -> None:
    """Stop when the parent ends."""
    while True:
        if has_parent_ended():
            stop()
        await pause(_PARENT_SECONDS)


@contextmanager
def _address_file(path: Path | None) -> Iterator[Callable[[str], None]]:
    """Yield a function that writes the file. Remove the file of an earlier run first, and the new one after the block.

    Raises:
        SettingsError: the file cannot be written.
    """
    if path is None:
        yield lambda address: None
        return
    beside = path.with_name(f".{path.name}.{os.getpid()}")
    written = ""

    def write(address: str) -> None:
        nonlocal written
        written = f"{address}\n"
        beside.write_bytes(written.encode())
        beside.replace(path)  # so that no reader finds a part of the address

    try:
        path.unlink(missing_ok=True)
        beside.touch()
        yield write
    except OSError as error:
        if error.filename not in (str(path), str(beside)):
            raise
        raise SettingsError(f"cannot write the address file {path}: {error.strerror}") from None
    finally:
        with suppress(OSError):
            beside.unlink(missing_ok=True)
            if written and path.read_text() == written:
                path.unlink()


async def _follow(folder: SeedFolder, running: RunningNode) -> None:
    """Keep the data of the node in step with the folder, and print each change."""
    while True:
        began = elapsed_seconds()
        update = await trio.to_thread.run_sync(folder.refresh)
        pause_seconds = max(_SCAN_SECONDS, (elapsed_seconds() - began) / _SCAN_SHARE)
        if update is not None:
            old, running.seeds = running.seeds, update.seeds
            for mistake in update.mistakes:
                _print(sys.stderr, format_error(mistake))
            for change in plan_changes(old, update.seeds):
                try:
                    await change.apply(running.node)
                except NacosCoreError as error:
                    _print(sys.stderr, format_error(t"not {change.done}: {error}"))
                else:
                    _print(sys.stdout, change.done)
        await pause(pause_seconds)


def _print(stream: TextIO, text: str) -> None:
    """Print a line, or drop it if it does not fit into the pipe, because waiting would block the node."""
    with suppress(OSError):  # the reader has closed the pipe
        PLATFORM.write_without_waiting(stream, text)
