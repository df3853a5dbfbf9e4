"""What the package needs from an operating system. A method with a body is the answer of most systems."""

import os
import signal
import socket
import subprocess
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import IO, Any, NamedTuple, TextIO


class MemoryUse(NamedTuple):
    """The memory of this process."""

    resident_bytes: int
    virtual_bytes: int | None = None


class Platform(ABC):
    """An operating system."""

    # Files

    has_windows_names = False
    """Names of files ignore case, and some are reserved (``common.windows_names``)."""
    has_file_modes = True
    checks_out_crlf = False
    """Git usually changes the line ends of files to CRLF."""
    in_use_pauses_seconds: tuple[float, ...] = ()
    """Pauses between attempts to use a file that the system denies because another process has it open."""

    @abstractmethod
    def open_private(self, path: str, flags: int) -> int:
        """Open a file, as an ``opener`` of ``open``. Only its owner can read a new one."""

    @abstractmethod
    def open_without_waiting(self, path: str, flags: int) -> int:
        """Open a file, as an ``opener`` of ``open``. Do not wait for the writer of a named pipe."""

    @abstractmethod
    def copy_access(self, old: Path, new: IO[bytes]) -> None:
        """Give a new file the permissions of an old one."""

    def is_mounted_alone(self, file: Path) -> bool:
        """Return whether a file is known to be the source or the target of a mount, which a rename cannot change."""
        return False

    def lock_folder(self, folder: Path) -> AbstractContextManager[object]:
        """Lock a folder, if the system can. Raise BlockingIOError if another process has its lock."""
        return nullcontext()

    def sync_file(self, descriptor: int) -> None:
        """Make the content of a file durable that is open for writing."""
        os.fsync(descriptor)

    @abstractmethod
    def sync_path(self, path: Path) -> None:
        """Make the content of a file, or the names in a folder, durable."""

    def allocate(self, descriptor: int, bytes_count: int) -> None:
        """Extend a file that is open for appending to this size, with real disk space."""
        os.write(descriptor, bytes(bytes_count - os.fstat(descriptor).st_size))

    @abstractmethod
    def lock_like_core(self, file: Path) -> AbstractContextManager[object]:
        """Keep nodes from the folder with this lock file, which may still move. Raise BlockingIOError if one has it."""

    def is_mounted_read_only(self, path: Path) -> bool:
        """Return whether a file is on a file system that nobody can change."""
        return False

    # Clocks. Libraries such as freezegun replace none of them.

    @property
    @abstractmethod
    def monotonic_seconds(self) -> Callable[[], float]:
        """The function that reads a monotonic clock."""

    @abstractmethod
    def uptime_ns(self) -> int:
        """Return the time since the boot of the machine, including the time in which it slept."""

    @abstractmethod
    def wall_ns(self) -> int:
        """Return the time since 1970."""

    def boot_id(self) -> str:
        """Return a text that is the same until the machine restarts; empty if there is none."""
        return ""

    def process_age_seconds(self) -> float | None:
        """Return the time since the start of this process, if the system provides it."""
        return None

    # Memory, processors and descriptors

    open_files_count_min = 0
    """Even a node inside another program raises the limit of open files to this."""

    @abstractmethod
    def memory_use(self) -> MemoryUse:
        """Return the memory that this process uses now; its maximum so far if the system does not tell."""

    @abstractmethod
    def memory_limits(self) -> Iterable[int]:
        """Return the memory of the machine and all limits of this process, in bytes."""

    def reservation_limits(self) -> Iterable[int]:
        """Return those of the ``memory_limits`` that also count reserved memory which is never used."""
        return []

    def memory_budgets(self) -> Iterable[tuple[int, int]]:
        """Return pairs of use and limit in bytes. Each limit may count the use in its own way."""
        return [(self.memory_use().resident_bytes, min(self.memory_limits()))]

    def return_buffers_above(self, bytes_count: int) -> bool:
        """Make the allocator return larger buffers to the system when they are freed. Return False if it cannot."""
        return False

    def processors_count(self) -> int:
        """Return the number of processors that this process may use."""
        return os.cpu_count() or 1

    def processor_ticks(self) -> tuple[int, int]:
        """Return busy and all ticks of all processors since boot; zeros if they are unknown."""
        return 0, 0

    def load_average(self) -> float:
        """Return the load of the last minute; 0 if it is unknown."""
        return 0.0

    def open_files_count(self) -> int | None:
        """Return the number of descriptors of this process, if the system provides it."""
        return None

    def open_files_max(self) -> int | None:
        """Return the limit of descriptors of this process; None if there is none."""
        return None

    @abstractmethod
    def raise_open_files_max(self, wanted_count: int) -> None:
        """Raise that limit to ``wanted_count``, or as far as allowed. Raise OSError or ValueError on failure."""

    # Sockets

    runs_clusters_of_machines = True
    lists_sockets = True
    """``find_sockets`` is cheap, and also finds the sockets of libraries that are not written in Python."""

    @abstractmethod
    def allow_restart(self, listener: socket.socket) -> None:
        """Let a socket bind a port although the system still remembers connections of an earlier listener."""

    def open_probe(self, family: socket.AddressFamily) -> socket.socket:
        """Return a TCP socket whose ``connect`` fails at once if nobody listens."""
        return socket.socket(family)

    def listen_queue_max(self) -> tuple[int, str] | None:
        """Return how many connections may wait for ``accept``, and the setting for that. None: no low limit."""
        return None

    @abstractmethod
    def keepalive_options(self, *, probe_seconds: int, probes_count: int, unacknowledged_ms: int) -> Mapping[int, int]:
        """Return the options of TCP that detect a dead machine, as far as the system has them."""

    @abstractmethod
    def send(self, descriptor: int, data: bytes | bytearray, /) -> int:
        """Write to a socket that does not block, like ``os.write``."""

    @abstractmethod
    def receive_into(self, descriptor: int, buffer: memoryview, /) -> int:
        """Read from a socket that does not block. Return the number of bytes, which is 0 at its end."""

    @abstractmethod
    def send_local_datagram(self, address: str, data: bytes, timeout_seconds: float) -> None:
        """Send to a socket of the family AF_UNIX. Raise OSError on failure."""

    @abstractmethod
    def find_sockets(self) -> Iterator[socket.socket]:
        """Yield the sockets of this process. Each is valid only until the next."""

    def find_descriptors(self) -> Iterator[tuple[int, os.stat_result]]:
        """Yield the open files and sockets that a fork would inherit."""
        yield from ()

    def describe_socket_error(self, error: OSError, number: int) -> str:
        """Return the text for the number of an error."""
        return os.strerror(number)

    # Processes and threads

    termination_signal = signal.SIGTERM
    """The signal with which service managers stop a program."""
    quit_signal: signal.Signals | None = None
    """The signal with which some images stop their server."""
    terminal_signals: tuple[signal.Signals, ...] = ()
    """The signals that report the end of the terminal."""
    wait_seconds_max = 3600.0
    """Longest single wait for a lock. On some systems, Ctrl-C takes effect only after it."""
    passed_signals: tuple[signal.Signals, ...] = ()
    """Those that are meant for the child of this process, beside the ``stop_signals``."""
    apart_from_terminal: Mapping[str, Any]
    """Options of ``subprocess.Popen`` for a process that does not get signals such as Ctrl-C from the terminal."""

    @property
    def stop_signals(self) -> tuple[signal.Signals, ...]:
        """The signals that end a node or a command."""
        return self.termination_signal, signal.SIGINT

    @abstractmethod
    def open_signal_receiver(self, *more: signal.Signals) -> AbstractContextManager[AsyncIterator[int]]:
        """Receive the ``stop_signals``, and further ones, in the event loop of a command."""

    def signal_main_thread(self, number: int) -> None:
        """Make the main thread run its handler of a signal. Any thread may call this."""
        signal.raise_signal(number)

    def read_given_environment(self) -> dict[str, str]:
        """Return the variables of this process, without those that Python has set at its start."""
        return dict(os.environ)

    def keep_exit_codes(self) -> None:  # noqa: B027 - only Unix can drop them
        """Let this process wait for its children, whatever it has inherited."""

    def start_child(
        self, words: Sequence[str], variables: Mapping[str, str], ignored: Set[int]
    ) -> subprocess.Popen[bytes]:
        """Start a program as a shell would, with the inherited files, and with these signals ignored."""
        return subprocess.Popen(words, env=variables, close_fds=False)

    def shares_signals(self, child: subprocess.Popen[bytes]) -> bool:
        """Return whether a signal to the group of this process also reaches a child."""
        return True

    @abstractmethod
    def pass_signal(self, child: subprocess.Popen[bytes], number: int) -> None:
        """Give a child a signal that this process has received. The number 0 has no effect."""

    @abstractmethod
    def wait_for_child(self, child: subprocess.Popen[bytes]) -> int:
        """Return the code of the only child when it ends. Meanwhile, process 1 collects the orphans."""

    @contextmanager
    def share_secret(self, secret: bytes) -> Iterator[str]:
        """Provide the path of a file that only this user can read, and that ends with the block."""
        import tempfile

        with tempfile.NamedTemporaryFile(buffering=0, delete_on_close=False) as file:
            file.write(secret)
            file.close()
            yield file.name

    @abstractmethod
    def kill_child(self, child: subprocess.Popen[bytes]) -> None:
        """End a child at once, while ``wait_for_child`` waits for it."""

    @abstractmethod
    def kill_with_children(self, process_id: int) -> None:
        """Kill a process that was started ``apart_from_terminal``, and those that it has started."""

    @abstractmethod
    def quote(self, path: str) -> str:
        """Return a path as one word of the shell."""

    @abstractmethod
    def watch_parent(self) -> Callable[[], bool]:
        """Return a function that tells whether the program that has started this process has ended."""

    @abstractmethod
    def register_at_fork(self, **hooks: Callable[[], object]) -> None:
        """Call ``os.register_at_fork``, if the system has forks."""

    def is_thread_listed(self, native_id: int) -> bool:
        """Return whether the system still lists a thread of this process; False if it has no such list."""
        return False

    @abstractmethod
    def confine(self, memory_bytes: int) -> None:
        """Limit the memory of this process, lower its priority, and prepare ``set_work_timer``."""

    @abstractmethod
    def set_work_timer(self, cpu_seconds: float) -> None:
        """End this process after about this processor time, even inside a library. 0 stops the timer."""

    @abstractmethod
    def explain_exit(self, code: int, cpu_seconds: float) -> str:
        """Return which limit of ``confine`` and ``set_work_timer`` has ended a process; empty if none has."""

    # The terminal and the standard streams

    end_of_input_keys = "Ctrl-D"

    @abstractmethod
    def prepare_streams(self) -> None:
        """Make the standard streams behave as on Unix: pipes take all letters, and line ends stay as they are."""

    @abstractmethod
    def has_terminal_beside_input(self) -> bool:
        """Return whether ``getpass`` can ask in a terminal although the standard input is none."""

    @abstractmethod
    async def read_line(self) -> str:
        """Read a short answer from the terminal. A cancellation ends the wait."""

    @abstractmethod
    def wait_for_end_of_input(self) -> None:
        """Block until the standard input, a pipe, is closed. Drop its data."""

    @abstractmethod
    def write_without_waiting(self, stream: TextIO, line: str) -> None:
        """Write a line, or drop it if it does not fit into the pipe. Raise OSError if the reader has closed that."""
