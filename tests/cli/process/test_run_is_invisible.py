"""One table of situations, with and without `run`, and as process 1 beside tini."""

import os
import select
import signal
import subprocess
import sys
import termios
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest

import nacos_core
from support.network_namespaces import require_namespaces
from support.node_process import clean_environment
from support.patience import PATIENCE_S
from support.tools import need

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")

LOGIN = """
import os, signal, sys
os.login_tty(0)
for each in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
    signal.signal(each, signal.SIG_DFL)
os.execvp("sh", ["sh", "-c", sys.argv[1] + '\\nexec "$@"', *sys.argv[1:]])
"""
RECORDER = """
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
print("ready")
while (number := signal.sigwait(signal.valid_signals())) != signal.SIGRTMAX:
    print(int(number))
"""
RECORD = f"exec {sys.executable} -ISc '{RECORDER}'"


class Terminal:
    def __init__(self, keyboard, process):
        self.keyboard, self.process, self.pid, self.lines = keyboard, process, process.pid, []

    def read_line(self):
        line = b""
        with suppress(OSError):  # all processes have ended
            while not line.endswith(b"\n"):
                assert select.select([self.keyboard], [], [], PATIENCE_S)[0], self.lines
                line += self.keyboard.read(1)
        self.lines += line.decode().splitlines()
        return line


def press(keys):
    return lambda it: it.keyboard.write(keys)


def send(number):
    return lambda it: os.kill(it.pid, number)


def send_to_group(number):
    return lambda it: os.killpg(it.pid, number)


def resize(it):
    termios.tcsetwinsize(it.keyboard, (30, 100))


END = send(signal.SIGRTMAX)
"""Signals are passed on in order, so a doubled one would show before this one."""
USUAL = [signal.SIGHUP, signal.SIGUSR1, signal.SIGALRM, signal.SIGRTMIN, signal.SIGQUIT, signal.SIGINT, signal.SIGTERM]
SLEEP = "echo ready; exec sleep 600"
# The preparation of the caller, the program, and an action after each line of the program.
EVERYWHERE = {
    "keys": ("", RECORD, [press(b"\x03"), press(b"\x1c"), resize, press(b"\x03"), END]),
    "signals": ("", RECORD, [*map(send, USUAL), END]),
    "terminal": ("", "test -t 0 -a -t 1 -a -t 2; echo $?; read x </dev/tty; echo $x; exit 42", [press(b"typed\n")]),
    "terminated": ("", SLEEP, [send(signal.SIGTERM)]),
    "interrupted": ("", SLEEP, [press(b"\x03")]),
    "crash": ("", "echo ready; kill -9 $$", []),
    "inheritance": (
        "umask 27; ulimit -Sn 99; exec 7>&1; unset LC_CTYPE LC_ALL LANG",
        "umask; ulimit -n; env | sort >&7",
        [],
    ),
    "ignored": ("trap '' HUP INT QUIT", "exec grep -E 'Sig(Ign|Blk)' /proc/self/status", []),
}
IN_A_SHELL = {
    "group": ("", RECORD, [*map(send_to_group, USUAL), send(signal.SIGUSR2), send(signal.SIGHUP), END]),
    "nohup": ("trap '' HUP", "echo ready; kill -HUP 0; sleep 0.2; echo alive", []),
    "handler under nohup": ("trap '' HUP", RECORD, [send(signal.SIGHUP), END]),
    "killed": ("trap '' HUP", SLEEP, [send(signal.SIGKILL)]),
    "script": ("""exec bash -c '"$@"; echo goes on' - "$@" """, SLEEP, [press(b"\x03")]),
    "pipeline": ('"$@" | { read x; echo $x; head -1 /dev/tty; }; exit', "exec yes", [press(b"typed\n")]),
    "job": (
        'set -m; "$@"; echo $?; fg >/dev/null; exit',
        "echo ready; read x; echo $x",
        [press(b"\x1a"), press(b"typed\n")],
    ),
}
AS_INIT = {"orphan": ("", "pid=$(sleep 0.1 & echo $!); while kill -0 $pid 2>&-; do sleep 0.05; done; echo gone", [])}


@contextmanager
def open_terminal(words):
    outer, inner = os.openpty()
    modes = termios.tcgetattr(inner)
    modes[3] = modes[3] & ~termios.ECHO | termios.NOFLSH
    termios.tcsetattr(inner, termios.TCSANOW, modes)
    with ExitStack() as stack:
        keyboard = stack.enter_context(open(outer, "r+b", buffering=0))
        process = stack.enter_context(subprocess.Popen(words, stdin=inner, env=clean_environment()))
        stack.callback(process.kill)
        os.close(inner)
        yield Terminal(keyboard, process)


def observe(situation, wrapper, *, is_init=False):
    """Return the output, and the exit code as a shell shows it."""
    preparation, program, actions = situation
    container = ["unshare", "--pid", "--kill-child"] if is_init else []
    with open_terminal([*container, sys.executable, "-ISc", LOGIN, preparation, *wrapper, "sh", "-c", program]) as it:
        assert it.read_line()
        if is_init and actions:
            it.pid = int(Path(f"/proc/{it.pid}/task/{it.pid}/children").read_text())
        for act in actions:
            act(it)
            it.read_line()
        while it.read_line():
            pass
        code = it.process.wait(PATIENCE_S)
    return it.lines, code if code >= 0 else 128 - code


@pytest.fixture(scope="module")
def run():
    with nacos_core.testing.server() as server:
        yield [sys.executable, "-m", "nacos_core", "run", "--server", server.url, "--"]


@pytest.mark.sweep(2)
@pytest.mark.parametrize("name", [*EVERYWHERE, *IN_A_SHELL])
def test_program_notices_no_difference(run, name):
    situation = (EVERYWHERE | IN_A_SHELL)[name]
    assert observe(situation, run) == observe(situation, [])


@pytest.mark.thorough
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
def test_signals_that_a_slow_witness_gets_as_one_are_not_doubled(run, number):
    def signal_witness(it, number):
        children = Path(f"/proc/{it.pid}/task/{it.pid}/children").read_text().split()
        (witness,) = (each for each in children if "signal-witness" in Path(f"/proc/{each}/cmdline").read_text())
        os.kill(int(witness), number)

    def send_first(it):
        signal_witness(it, signal.SIGSTOP)
        os.killpg(it.pid, number)
        time.sleep(0.05)  # otherwise `run` might get both as one, too

    def end(it):
        time.sleep(0.05)
        signal_witness(it, signal.SIGCONT)
        END(it)

    situation = ("", RECORD, [send_first, send_to_group(number), end])
    assert observe(situation, run) == (["ready", str(number), str(number)], 0)


@pytest.mark.external
@pytest.mark.parametrize("name", [*EVERYWHERE, *AS_INIT])
def test_process_1_behaves_like_tini(run, name):
    need("tini")
    require_namespaces()
    situation = (EVERYWHERE | AS_INIT)[name]
    assert observe(situation, run, is_init=True) == observe(situation, ["tini", "--"], is_init=True)
