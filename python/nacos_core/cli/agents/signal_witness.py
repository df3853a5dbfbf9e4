"""Tells whether a signal was sent to this process alone, or to its whole process group.

Ctrl-C, ``kill %1`` and systemd signal all processes, so the program of ``run`` has that signal already. The system does
not say who else got a signal. So an idle process of the same group reports those that it gets. A process group for the
program alone would need no witness, but would take the terminal from the rest of a pipeline.
"""

import subprocess
from collections import defaultdict
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from math import inf
from typing import IO, Final

import anyio
from anyio.abc import TaskStatus

_SCRIPT: Final = """
for number do trap "echo $number; interrupted=1" $number; done
echo
while interrupted=; do if read line; then echo; elif [ -z "$interrupted" ]; then exit; fi; done
"""
"""Prints the number of each signal, and answers each line with an empty one. `pkill python` does not hit a shell."""
_SPREAD_SECONDS: Final = 0.02
"""systemd signals one process after the other."""
_MATCH_SECONDS: Final = 2.0
"""An older signal of the witness is another one, which has missed this process."""


class SignalWitness:
    """Without a shell, or after its end, no signal counts as shared: a doubled signal is better than a lost one."""

    def __init__(self) -> None:
        self._questions: IO[bytes] | None = None
        self._answered = anyio.Event()
        self._seen_at: defaultdict[int, list[float]] = defaultdict(list)
        """The reports that match no signal of this process yet."""
        self._last_seen_at: dict[int, float] = {}

    async def run(self, numbers: Iterable[int], *, task_status: TaskStatus[None]) -> None:
        """Follow these signals. This process must handle them already, because a shell cannot trap ignored ones."""
        try:
            process = _start(numbers)
        except OSError:
            task_status.started()
            return
        assert process.stdout, "it is a pipe"
        with process, ExitStack() as stack:
            stack.callback(process.kill)
            await _read_line(process.stdout)
            self._questions = process.stdin
            task_status.started()
            while line := await _read_line(process.stdout):
                self._note(line)

    async def has_seen(self, number: int, received_at: float) -> bool:
        """Return whether the witness shares a signal that this process has received."""
        await anyio.sleep(_SPREAD_SECONDS)
        since, self._answered = received_at - _MATCH_SECONDS, anyio.Event()
        with anyio.move_on_after(_MATCH_SECONDS), suppress(OSError):
            if self._questions and not self._questions.closed:
                self._questions.write(b"\n")
                await self._answered.wait()
        recent = [each for each in self._seen_at[number] if each >= since]
        self._seen_at[number] = recent[1:]
        # The system merges equal signals until the witness runs, so a report also stands for all earlier ones.
        return bool(recent) or received_at <= self._last_seen_at.get(number, -inf) + _SPREAD_SECONDS

    def _note(self, line: bytes) -> None:
        if line.isspace():
            self._answered.set()
        else:
            number, now = int(line), anyio.current_time()
            self._seen_at[number].append(now)
            self._last_seen_at[number] = now


async def _read_line(pipe: IO[bytes]) -> bytes:
    await anyio.wait_readable(pipe.fileno())
    return pipe.readline()  # the shell writes whole lines


def _start(numbers: Iterable[int]) -> subprocess.Popen[bytes]:
    """Not with the event loop, which would print a warning if process 1 collected the shell first."""
    words = ["/bin/sh", "-c", _SCRIPT, "signal-witness", *map(str, numbers)]
    return subprocess.Popen(words, 0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env={})
