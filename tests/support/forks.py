"""Start commands and nodes quickly: see ``fork_server``."""

import atexit
import os
import select
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path

from support.fork_client import request_fork
from support.own_network import is_in_own_network
from support.patience import PATIENCE_S


@cache
def _server(interpreter: str) -> socket.socket:
    """Start the server for one version. It ends with this process."""
    here, there = socket.socketpair()
    with there:
        command = [interpreter, str(Path(__file__).with_name("fork_server.py")), str(there.fileno())]
        process = subprocess.Popen(command, pass_fds=[there.fileno()], stdin=subprocess.DEVNULL, cwd="/")
    atexit.register(process.wait)
    atexit.register(here.close)  # ends the process; functions run in reverse order
    return here


class ForkedProcess:
    """A process with the interface of ``subprocess.Popen``, as far as tests use it."""

    def __init__(
        self,
        arguments: Sequence[str],
        folder: Path,
        environment: Mapping[str, str],
        streams: Sequence[int],
        *,
        is_strict: bool = False,
        interpreter: str = sys.executable,
    ) -> None:
        assert not is_in_own_network(), "a fork would run in the network of the machine: give the node a command"
        self.args = arguments
        self.returncode: int | None = None
        command = {
            "arguments": list(arguments),
            "folder": str(folder),
            "environment": dict(environment),
            "is_strict": is_strict,
        }
        self._reports = request_fork(_server(interpreter), command, streams)
        self.pid = int(self._next_report(PATIENCE_S) or 0)

    def _next_report(self, within_s: float) -> bytes:
        """Return the next line of the server; empty if there is none in time."""
        if not select.select([self._reports], [], [], within_s)[0]:
            return b""
        line = b""
        while not line.endswith(b"\n"):  # the process may have ended already: leave the second line in the pipe
            byte = os.read(self._reports, 1)
            assert byte, "the fork server has ended"
            line += byte
        return line

    def poll(self) -> int | None:
        if self.returncode is None and (line := self._next_report(0)):
            self.returncode = int(line)
            os.close(self._reports)
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        until = time.monotonic() + (PATIENCE_S if timeout is None else timeout)
        while self.poll() is None:
            left = until - time.monotonic()
            if left <= 0:
                raise subprocess.TimeoutExpired(self.args, timeout or PATIENCE_S)
            select.select([self._reports], [], [], left)
        assert self.returncode is not None
        return self.returncode

    def send_signal(self, number: signal.Signals) -> None:
        if self.poll() is None:
            with suppress(ProcessLookupError):  # it has ended, but the server has not reported that yet
                os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)


def run_command(
    arguments: Sequence[str], folder: Path, environment: Mapping[str, str], stdin: str | bytes = ""
) -> subprocess.CompletedProcess[str]:
    """Run ``nacos-core`` with these arguments, and return its exit code and output."""
    with tempfile.TemporaryFile() as given, tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        given.write(stdin.encode() if isinstance(stdin, str) else stdin)
        given.seek(0)
        streams = [stream.fileno() for stream in (given, output, errors)]
        process = ForkedProcess(arguments, folder, environment, streams, is_strict=True)
        try:
            code = process.wait(PATIENCE_S)
        finally:
            process.kill()
        for stream in (output, errors):
            stream.seek(0)
        return subprocess.CompletedProcess(arguments, code, output.read().decode(), errors.read().decode())
