"""A bash with a network and processes of its own."""

import os
import select
import shlex
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from manual.pages import ROOT, PageError
from support.node_process import clean_environment
from support.patience import PATIENCE_S

UNSHARE = shlex.split("unshare --net --uts --pid --fork --kill-child --mount-proc --map-root-user")
_COMMAND_S = 3 * PATIENCE_S  # a command may itself wait for several events
_PREPARE = "ip link set lo up && python -IS -c 'import socket; socket.sethostname(\"localhost\")'"
_FORK_COMMANDS = """
python "$CHECKOUT/tests/support/fork_server.py" {server} &
exec {server}>&-
nacos-core() {{ python -IS "$CHECKOUT/tests/support/fork_client.py" {client} "$@"; }}
"""
"""Commands that keep running start an interpreter nevertheless, because they get signals."""


class Shell:
    def __init__(self, bash: subprocess.Popen[bytes], home: Path, records: Path) -> None:
        self._bash, self._home, self._records = bash, home, records
        self._count = 0
        self._running: dict[str, tuple[str, Path]] = {}

    def run(self, command: str, *, stops_at_error: bool = False) -> tuple[int, str]:
        """Return the exit code and the output of a command."""
        script, output = self._record(command)
        if stops_at_error:  # `set -e` would end the shell
            script.write_text(f"trap 'code=$?; trap - ERR; return $code' ERR\n{command}\n", "utf-8")
        try:
            code = self._ask(f"source {_quote(script)} </dev/null >{_quote(output)} 2>&1; echo $?; trap - ERR")
        except PageError as error:
            raise PageError(f"{error}; the command printed:\n{self._read(output)}") from None
        return int(code), self._read(output)

    def start(self, name: str, command: str) -> None:
        """Start a command in a process group of its own. The group's leader outlives Ctrl-C to wait for the command."""
        script, output = self._record(command)
        job = f"(trap : INT; unset -f nacos-core; source {_quote(script)}) </dev/null >{_quote(output)} 2>&1"
        self._running[name] = self._ask(f"set -m; {job} & set +m; echo $!"), output

    def output_of(self, name: str) -> str:
        return self._read(self._find(name)[1])

    def is_running(self, name: str) -> bool:
        return self._ask(f"kill -0 -- -{self._find(name)[0]}; echo $?") == "0"

    def signal(self, name: str, signal: str) -> None:
        self._ask(f"kill -{signal} -- -{self._find(name)[0]}; echo")

    def end_jobs(self) -> None:
        """Kill the jobs and wait for them. If they ended with the namespace, `--costs` would miss their time."""
        for name in self._running:
            self.signal(name, "KILL")
        self._bash.communicate(b"kill -KILL $(jobs -p); wait; sleep 0.05\n", PATIENCE_S)

    def _find(self, name: str) -> tuple[str, Path]:
        if name not in self._running:
            raise PageError(f"no command was started with the name {name}")
        return self._running[name]

    def _record(self, command: str) -> tuple[Path, Path]:
        self._count += 1
        script, output = (self._records / f"{self._count}.{suffix}" for suffix in ("sh", "out"))
        script.write_text(f"{command}\n", "utf-8")
        output.touch()
        return script, output

    def _read(self, output: Path) -> str:
        return output.read_text("utf-8", "replace").replace(str(self._home), "/home/me")

    def _ask(self, line: str) -> str:
        assert self._bash.stdin
        assert self._bash.stdout
        self._bash.stdin.write(f"{line}\n".encode())
        if not select.select([self._bash.stdout], [], [], _COMMAND_S)[0]:
            raise PageError(f"no end after {_COMMAND_S:.0f} s")
        if not (answer := self._bash.stdout.readline()):
            raise PageError("the shell has ended")
        return answer.decode().strip()


def _quote(path: Path) -> str:
    return shlex.quote(str(path))


@contextmanager
def open_shell(folder: Path, *, forks_commands: bool = False) -> Iterator[Shell]:
    """Start a shell. It is the first process of its namespace, so the kernel ends all others with it."""
    home, records, temporary = (folder.resolve() / name for name in ("home", "records", "tmp"))
    for each in (home, records, temporary):
        each.mkdir()
    inherited = clean_environment().items()
    environment = {
        name: value
        for name, value in inherited
        if not name.upper().endswith("_PROXY") and not name.startswith(("XDG_", "GIT_", "PYTEST_", "LC_"))
    } | {
        "PATH": os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"])),
        "PYTHONPATH": str(ROOT / "tests" / "support" / "offline"),
        "PYTHONUNBUFFERED": "1",
        "CHECKOUT": str(ROOT),
        "HOME": str(home),
        "TMPDIR": str(temporary),
        "USER": "me",
        "LOGNAME": "me",
        "TZ": "UTC",
        "LANG": "C.UTF-8",
        "COLUMNS": "120",
    }
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    server, client = socket.socketpair()
    ends = {"server": server.fileno(), "client": client.fileno()}
    # Tests that run in the background inherit an ignored Ctrl-C, which a shell cannot turn on again.
    command = [*UNSHARE, "env", "--default-signal", "bash"]
    with server, client:
        bash = subprocess.Popen(command, cwd=home, env=environment, bufsize=0, pass_fds=[*ends.values()], **pipes)
    with bash:
        try:
            shell = Shell(bash, home, records)
            code, output = shell.run(_PREPARE)
            assert code == 0, output
            if forks_commands:
                shell.run(_FORK_COMMANDS.format_map(ends))
            yield shell
            shell.end_jobs()
        finally:
            bash.kill()
