"""Starts the programs of this package that run in processes of their own.

A program is a module with a function ``main``. Its process may start months after its node. If another version is
installed by then, the two might misread each other, so the node refuses to start the process.

The client starts programs too, also where trio is not installed.
"""

import logging
import signal
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.system.helper_main import CAUSE
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    import trio

    from nacos_core.system.services import OpenProcess

_VERSION_FILE: Final = Path(__file__).parents[1] / "__init__.py"

_logger = logging.getLogger(__name__)


class Limits(NamedTuple):
    """The limits of a program whose cost a user chooses. Its ``main`` gets ``cpu_seconds``."""

    cpu_seconds: float
    """For each piece of work. The program starts the timer, because only it knows where a piece begins."""
    memory_bytes: int
    """The address space."""


class NoInterpreter(OSError):
    """No program can be started. See ``has_interpreter``."""


def has_interpreter() -> bool:
    """Return whether a program can be started. In a frozen application, ``sys.executable`` is that application."""
    return bool(sys.executable) and not getattr(sys, "frozen", False)


class HelperProgram:
    """A program of this package. Each way to start it may raise ``OSError``.

    Args:
        module: its full name.
        title: names it in errors, such as "the comparison".
    """

    def __init__(self, module: str, title: str) -> None:
        self._module, self._title = module, title

    async def start(self, open_process: OpenProcess, limits: Limits) -> trio.Process:
        """Start a process for many requests."""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return await open_process(self._build_command(limits), **pipes, **PLATFORM.apart_from_terminal)

    async def run(self, request: bytes, limits: Limits | None = None) -> subprocess.CompletedProcess[bytes]:
        """Run the program to its end, for a node. Cancellation kills it."""
        import trio

        ended = await trio.run_process(
            self._build_command(limits),
            stdin=request,
            capture_stdout=True,
            capture_stderr=True,
            check=False,
            deliver_cancel=_kill,
            **PLATFORM.apart_from_terminal,
        )
        if ended.returncode:
            self.log_end(ended.returncode, ended.stderr, limits)
        return ended

    def log_end(self, code: int, errors: bytes, limits: Limits | None) -> None:
        """Log why a process has ended without an answer. ``errors`` is its standard error."""
        lines = errors.decode(errors="replace").splitlines()
        cause = next((each.removeprefix(CAUSE) for each in reversed(lines) if each.startswith(CAUSE)), "")
        if not cause and code < 0:
            cause = f"the signal {-code} ({signal.strsignal(-code)})"
        if limits is not None and (limit := PLATFORM.explain_exit(code, limits.cpu_seconds)):
            cause = f"{cause}: {limit}" if cause else limit
        _logger.warning("the process for %s ended with code %d: %s", self._title, code, cause or "it names no cause")

    def run_blocking(self, requests: bytes, limits: Limits) -> subprocess.CompletedProcess[bytes]:
        """Run the program to its end, for a command. It stays at the terminal, so Ctrl-C ends both."""
        ended = subprocess.run(self._build_command(limits), input=requests, capture_output=True)
        if CAUSE.encode() in ended.stderr and ended.returncode == 1:  # its caller explains limits and signals
            self.log_end(ended.returncode, ended.stderr, limits)
        return ended

    def _build_command(self, limits: Limits | None) -> list[str]:
        if not has_interpreter():
            raise NoInterpreter(f"there is no Python interpreter to start {self._title}")
        if _read_version_file() != _RUNNING:
            raise OSError("the running version of nacos-core is no longer installed: restart this node")
        arguments = [] if limits is None else [f"{limits.cpu_seconds:g}", str(limits.memory_bytes)]
        return [sys.executable, "-P", "-m", "nacos_core.system.helper_main", self._module, *arguments]


async def _kill(process: trio.Process) -> None:
    process.kill()


def _read_version_file() -> bytes | None:
    """Return the file with the installed version; None if there is none, as in a frozen application."""
    try:
        return _VERSION_FILE.read_bytes()
    except FileNotFoundError, NotADirectoryError:
        return None


_RUNNING: Final = _read_version_file()
