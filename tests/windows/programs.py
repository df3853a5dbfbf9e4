"""Programs of a user, with pipes and with a console of their own for Ctrl-C."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any, NamedTuple, Self

from support.patience import PATIENCE_S

IS_WINDOWS = sys.platform == "win32"
NODE_VARIABLE = "NACOS_TEST_WINDOWS_NODE"
PASSWORD = "only-for-tests"
COMMAND = ("-m", "nacos_core")
PATIENTLY = ("--timeout", str(PATIENCE_S))

_PRESS = """
import ctypes, signal, sys
signal.signal(signal.SIGINT, signal.SIG_IGN)
system = ctypes.windll.kernel32
system.FreeConsole()
if not (system.AttachConsole(int(sys.argv[1])) and system.GenerateConsoleCtrlEvent(signal.CTRL_C_EVENT, 0)):
    raise ctypes.WinError()
"""
"""Only a process in the same console can send its events."""


class Done(NamedTuple):
    code: int
    output: bytes
    errors: str


def run(*arguments: object, stdin: bytes | None = None, **environment: str) -> Done:
    """Run a command of nacos-core. Without ``stdin``, it reads the null device."""
    streams: dict[str, Any] = {"stdin": subprocess.DEVNULL} if stdin is None else {"input": stdin}
    command = [sys.executable, *COMMAND, *map(str, arguments), *PATIENTLY]
    done = subprocess.run(command, capture_output=True, env=os.environ | environment, check=False, **streams)
    return Done(done.returncode, done.stdout, done.stderr.decode())


def wait_until(is_true: Callable[[], object]) -> None:
    until = time.monotonic() + PATIENCE_S
    while not is_true():
        assert time.monotonic() < until, "it has not happened"
        time.sleep(0.05)


class Program:
    """Python with arguments. Its stdout and stderr are one pipe."""

    def __init__(self, *arguments: str) -> None:
        options: dict[str, Any] = {}
        if IS_WINDOWS:
            import ctypes

            ctypes.windll.kernel32.SetConsoleCtrlHandler(None, False)  # children inherit that Ctrl-C is ignored
            options["creationflags"] = subprocess.CREATE_NO_WINDOW
        elif signal.getsignal(signal.SIGINT) is signal.SIG_IGN:  # in a background job of a shell
            signal.signal(signal.SIGINT, signal.default_int_handler)
        self.process = subprocess.Popen(
            [sys.executable, "-u", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            **options,
        )
        assert self.process.stdout is not None
        self.output = self.process.stdout

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.process.kill()
        self.process.wait()
        if not self.output.closed:
            with self.output:
                print(self.output.read().decode(errors="replace"))  # for the report of a failure

    def read_until(self, text: str) -> str:
        """Return the next line with this text."""
        lines = []
        for line in self.output:
            lines.append(line.decode(errors="replace"))
            if text in lines[-1]:
                return lines[-1]
        raise AssertionError(f"the program has ended without {text!r}:\n{''.join(lines)}")

    def press_ctrl_c(self) -> None:
        if IS_WINDOWS:
            subprocess.run([sys.executable, "-c", _PRESS, str(self.process.pid)], check=True)
        else:
            self.process.send_signal(signal.SIGINT)

    def finish(self) -> tuple[int, str]:
        """Wait for the end. Return the exit code and the rest of the output."""
        code = self.process.wait(PATIENCE_S)
        return code, self.output.read().decode(errors="replace")
