"""A node as a real process, with a command line, standard streams, signals and a data folder."""

import os
import re
import signal
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Self

from support.forks import ForkedProcess
from support.patience import PATIENCE_S
from support.ports import free_ports

COMMAND = (sys.executable, "-m", "nacos_core")
WITHOUT_TRAILING_ENTRIES = """
import sys
from nacos_core import cli
from nacos_core.consensus.raft import snapshots
snapshots.TRAILING_ENTRIES_COUNT = 0
sys.exit(cli.main(sys.argv[1:]))
"""
"""The usual program, but a member that misses one entry before a snapshot needs that snapshot."""
NO_HEALTH_CHECKS = {"NACOS_CORE_HEALTH_CHECK_NETWORKS": "none"}
"""Tests register persistent instances at made-up addresses, which no node may dial. An option overrides this."""
StartNode = Callable[..., "NodeProcess"]
"""Function that starts a node with these arguments in its own folder."""


class _Output:
    """Standard output of one process. After a restart, its reader may still run beside that of the next process."""

    def __init__(self, descriptor: int) -> None:
        self.lines: list[str] = []
        self._has_ended = False
        self._changed = threading.Condition()
        self.reader = threading.Thread(target=self._read, args=(descriptor,), daemon=True)
        self.reader.start()

    def wait_until_ready(self) -> bool:
        """Return whether the process has reported in time that it is ready, and has not ended since."""
        with self._changed:
            is_in_time = self._changed.wait_for(
                lambda: any("ready in" in line for line in self.lines) or self._has_ended, PATIENCE_S
            )
            return is_in_time and not self._has_ended

    def _read(self, descriptor: int) -> None:
        with open(descriptor, "rb") as lines:
            for line in lines:
                with self._changed:
                    self.lines.append(line.decode(errors="replace").rstrip("\r\n"))
                    self._changed.notify_all()
        with self._changed:
            self._has_ended = True
            self._changed.notify_all()


def read_cpu_seconds(process_id: int) -> float:
    """Return the processor time used by a process."""
    if sys.platform == "linux":
        fields = Path(f"/proc/{process_id}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    used = subprocess.check_output(["ps", "-o", "cputime=", "-p", str(process_id)], text=True)
    return sum(float(part) * 60**power for power, part in enumerate(reversed(used.strip().split(":"))))


class NodeProcess:
    """`python -m nacos_core` in its own folder. Ports and data stay the same after restarts."""

    def __init__(
        self,
        folder: Path,
        *arguments: str,
        environment: Mapping[str, str] | None = None,
        command: Sequence[str] = (),
    ) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        self.arguments = list(arguments)
        self.environment = clean_environment() | dict(environment or {})
        self.has_default_checks = False
        """Only for a node on loopback, or in a network namespace of the test."""
        self.port = 0
        self.host = "127.0.0.1"
        self.trust: ssl.SSLContext | None = None
        """Set for a node with TLS. Like `headers`, it applies to the requests of `cluster_process.ask`."""
        self.headers: dict[str, str] = {}
        self.lines: list[str] = []
        self.start_s = 0.0
        """Duration of the last start, until the node reported that it is ready."""
        self._command = list(command or (() if hasattr(os, "fork") else COMMAND))
        """Empty: fork a process that has imported the package, which saves most of a start."""
        self._interpreter = sys.executable
        self._process: subprocess.Popen[bytes] | ForkedProcess | None = None

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def grpc_port(self) -> int:
        return self.port + 1000

    @property
    def process(self) -> subprocess.Popen[bytes] | ForkedProcess:
        assert self._process is not None, "not started"
        return self._process

    @property
    def has_process(self) -> bool:
        """Return whether the node was started at least once."""
        return self._process is not None

    @property
    def errors(self) -> str:
        """Return everything that the node has written to standard error since its first start."""
        if not self.has_process:
            return ""
        return (self.folder / "stderr").read_text(errors="replace")

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    def start(self) -> None:
        """Start the node and wait until it reports that it is ready."""
        began = time.monotonic()
        self.launch()
        is_ready = self._output.wait_until_ready()
        self.start_s = time.monotonic() - began
        if not is_ready:
            self.kill()
            raise RuntimeError(f"not ready; printed {self.lines}; errors: {self.errors[-3000:]}")
        if not self.port:
            self.port = printed_port(self.lines)

    def _build_environment(self) -> dict[str, str]:
        return ({} if self.has_default_checks else NO_HEALTH_CHECKS) | self.environment

    def use(self, interpreter: str, program: str = "", *, may_fork: bool = True) -> None:
        """Use the version installed for this interpreter from the next start on, perhaps through a program."""
        self._interpreter = interpreter
        if program:
            self._command = [interpreter, "-c", program]
        elif self._command or not may_fork:
            self._command = [interpreter, *COMMAND[1:]]

    def command_line(self) -> list[str]:
        self.port = self.port or free_ports(1)[0]
        return [
            *(self._command or (self._interpreter, *COMMAND[1:])),
            *self.arguments,
            "--port",
            str(self.port),
            "--data",
            str(self.data),
        ]

    def launch(self) -> None:
        """Start the process without waiting."""
        command = self.command_line()
        reading, writing = os.pipe()
        with (self.folder / "stderr").open("ab") as errors, open(writing, "wb") as output:
            if self._command:
                self._process = subprocess.Popen(
                    command, stdout=output, stderr=errors, cwd=self.folder, env=self._build_environment()
                )
            else:
                with Path(os.devnull).open("rb") as nothing:
                    streams = [stream.fileno() for stream in (nothing, output, errors)]
                    arguments = command[len(COMMAND) :]
                    self._process = ForkedProcess(
                        arguments, self.folder, self._build_environment(), streams, interpreter=self._interpreter
                    )
        self._output = _Output(reading)
        self.lines = self._output.lines

    def kill(self) -> None:
        """Kill the process with SIGKILL, so that it writes nothing more."""
        self.process.kill()
        self._reap(PATIENCE_S)

    def _reap(self, within_s: float) -> int:
        code = self.process.wait(within_s)
        self._output.reader.join(PATIENCE_S)
        return code

    def end(self, by: signal.Signals = signal.SIGTERM, within_s: float = PATIENCE_S) -> tuple[int, float]:
        """Send a signal and wait for the end. Return the exit code and the duration in seconds."""
        began = time.monotonic()
        self.process.send_signal(by)
        code = self.process.wait(within_s)
        took_s = time.monotonic() - began
        self._reap(0)
        return code, took_s

    def stop(self) -> None:
        """Stop the node if it is running. If it does not end in time, kill it and raise an error."""
        if self._process is None or self._process.poll() is not None:
            return
        try:
            self.end()
        except subprocess.TimeoutExpired:
            self.kill()
            raise

    def cpu_seconds(self) -> float:
        """Return the processor time used by the node. The load of the machine does not affect it."""
        return read_cpu_seconds(self.process.pid)

    def memory_bytes(self) -> int:
        """Return the resident memory."""
        status = Path(f"/proc/{self.process.pid}/status")
        if status.exists():
            (resident,) = re.findall(r"VmRSS:\s+(\d+) kB", status.read_text())
        else:
            resident = subprocess.check_output(["ps", "-o", "rss=", "-p", str(self.process.pid)], text=True)
        return int(resident) * 1024


def clean_environment() -> dict[str, str]:
    """Return the current environment without variables that configure a node."""
    return {name: value for name, value in os.environ.items() if not name.upper().startswith("NACOS")}


def log_lines(errors: str) -> list[str]:
    """Return the lines of a log without those about slow requests, which depend on the speed of the machine."""
    return [line for line in errors.splitlines() if "slow request: " not in line]


def printed_port(lines: list[str]) -> int:
    """Return the HTTP port: one of two printed ports that differ by 1000."""
    printed = {int(port) for line in lines for port in re.findall(r"(?:\d|\]|localhost):(\d{2,5})\b", line)}
    pairs = [port for port in sorted(printed) if port + 1000 in printed]
    if len(pairs) != 1:
        raise RuntimeError(f"the node did not print its pair of ports: {lines}")
    return pairs[0]
