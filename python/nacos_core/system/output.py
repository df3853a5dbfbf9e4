"""Lines for stdout and stderr that never block a node, although a terminal may be paused and a pipe may be full."""

import atexit
import os
import stat
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from typing import Final, TextIO

WAITING_CHARACTERS_MAX: Final = 1024 * 1024
"""Above this size the oldest waiting lines are dropped, so the last ones before an exit stay."""
EXIT_SECONDS: Final = 10.0
"""How long an ending program waits for the reader of each stream."""


class Output:
    """A stream that a thread writes to. A file is written at once, so it has all lines even after a kill.

    The thread starts at once and stays. A program that ends for lack of memory could not start one for its last line.
    """

    def __init__(self, stream: TextIO) -> None:
        self.describe_loss: Callable[[int], str] = "dropped {} lines".format
        """Returns the line that stands for a number of dropped ones."""
        self._has_reader = _has_reader(stream)
        # A thread that is blocked in ``sys.stderr`` would hold a lock which Python needs at its exit.
        self._stream = _open_again(stream) if self._has_reader else stream
        self._begin()

    def _begin(self) -> None:
        self._process_id = os.getpid()
        self._changed = threading.Condition()
        self._waiting: deque[str] = deque()
        self._characters_count = 0
        self._dropped_count = 0
        self._is_writing = False
        self._has_thread = self._has_reader and self._start_thread()

    def write_line(self, line: str) -> None:
        """Write a line, or queue it. Any thread may call this."""
        if os.getpid() != self._process_id:  # a fork has lost the thread, which may have held the lock
            self._begin()
        if not self._has_thread:
            self._write(line)
            return
        with self._changed:
            self._waiting.append(line)
            self._characters_count += len(line)
            while self._characters_count > WAITING_CHARACTERS_MAX and len(self._waiting) > 1:
                self._characters_count -= len(self._waiting.popleft())
                self._dropped_count += 1
            self._is_writing = True
            self._changed.notify_all()

    def flush(self) -> None:
        """Wait up to ``EXIT_SECONDS`` until all lines are written."""
        if os.getpid() != self._process_id:
            return  # the waiting lines are those of the parent
        with self._changed:
            self._changed.wait_for(lambda: not self._is_writing, EXIT_SECONDS)

    def _start_thread(self) -> bool:
        try:
            threading.Thread(target=self._write_waiting, name="output", daemon=True).start()
        except RuntimeError:  # no node runs without threads, so only the reason remains to be written
            return False
        return True

    def _write_waiting(self) -> None:
        while True:
            with self._changed:
                while not self._waiting:
                    self._is_writing = False
                    self._changed.notify_all()
                    self._changed.wait()
                lines, dropped_count = self._waiting, self._dropped_count
                self._waiting, self._characters_count, self._dropped_count = deque(), 0, 0
            if dropped_count:
                lines.appendleft(self.describe_loss(dropped_count))
            with suppress(OSError):
                try:
                    self._write("\n".join(lines))
                except BrokenPipeError:
                    self._drop_buffer()

    def _drop_buffer(self) -> None:
        """Forget the text for a reader that has gone. Python would try again at its exit, and print the error."""
        with self._stream as broken:
            self._stream = _open_again(broken)

    def _write(self, text: str) -> None:
        print(f"{text}\n", end="", file=self._stream, flush=True)


@cache
def output_of(stream: TextIO) -> Output:
    """Return the one output for a stream. It is flushed when the program ends."""
    output = Output(stream)
    atexit.register(output.flush)
    return output


def _has_reader(stream: TextIO) -> bool:
    try:
        return not stat.S_ISREG(os.fstat(stream.fileno()).st_mode)
    except OSError, AttributeError:  # it is in memory, or None because the program was started without it
        return False


def _open_again(stream: TextIO) -> TextIO:
    return open(stream.fileno(), "w", encoding=stream.encoding, errors="backslashreplace", closefd=False)
