"""What Linux, macOS and other systems of the Unix family have in common."""

import errno
import fcntl
import os
import resource
import select
import shlex
import signal
import socket
import stat
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import IO, Final, TextIO

from nacos_core.system.platforms.interface import MemoryUse, Platform

if sys.platform == "win32":  # type checkers then skip the rest
    raise ImportError("this module needs Unix")

_IGNORED_BY_PYTHON: Final = {signal.SIGPIPE, signal.SIGXFSZ}
_OWN_SIGNALS: Final = {
    *(signal.SIGKILL, signal.SIGCHLD, *_IGNORED_BY_PYTHON),
    *(signal.SIGSTOP, signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU),  # a shell must see this process stop
    *(signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGTRAP, signal.SIGSYS),  # faults
}


class Unix(Platform):
    """See ``Platform`` for all methods."""

    quit_signal = signal.SIGQUIT
    terminal_signals = (signal.SIGHUP,)
    passed_signals = tuple(sorted(signal.valid_signals() - _OWN_SIGNALS - {signal.SIGTERM, signal.SIGINT}))
    apart_from_terminal = MappingProxyType({"start_new_session": True})

    def open_private(self, path: str, flags: int) -> int:
        return os.open(path, flags, 0o600)

    def open_without_waiting(self, path: str, flags: int) -> int:
        return os.open(path, flags | os.O_NONBLOCK)

    def copy_access(self, old: Path, new: IO[bytes]) -> None:
        before = old.stat()
        os.fchown(new.fileno(), before.st_uid, before.st_gid)
        self._copy_access_lists(old, new.fileno())  # first, because the mode of the group is their upper limit
        os.fchmod(new.fileno(), before.st_mode & 0o777)

    def _copy_access_lists(self, old: Path, new: int) -> None:
        pass

    def sync_path(self, path: Path) -> None:
        descriptor = self.open_without_waiting(str(path), os.O_RDONLY)
        try:
            self.sync_file(descriptor)
        finally:
            os.close(descriptor)

    @contextmanager
    def lock_like_core(self, file: Path) -> Iterator[None]:
        with open(file, "r+b") as opened:
            fcntl.flock(opened, fcntl.LOCK_EX | fcntl.LOCK_NB)
            yield

    @contextmanager
    def lock_folder(self, folder: Path) -> Iterator[None]:
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            yield
        finally:
            os.close(descriptor)

    def is_mounted_read_only(self, path: Path) -> bool:
        return bool(os.statvfs(path).f_flag & os.ST_RDONLY)

    @property
    def monotonic_seconds(self) -> Callable[[], float]:
        return partial(time.clock_gettime, time.CLOCK_MONOTONIC)

    def uptime_ns(self) -> int:
        return time.clock_gettime_ns(time.CLOCK_MONOTONIC)

    def wall_ns(self) -> int:
        return time.clock_gettime_ns(time.CLOCK_REALTIME)

    def memory_use(self) -> MemoryUse:
        return MemoryUse(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024)

    def memory_limits(self) -> Iterable[int]:
        return [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"), *self.reservation_limits()]

    def reservation_limits(self) -> Iterable[int]:
        limits = (find_soft_limit(resource.RLIMIT_AS), find_soft_limit(resource.RLIMIT_DATA))
        return [each for each in limits if each is not None]

    def load_average(self) -> float:
        return os.getloadavg()[0]

    def open_files_count(self) -> int | None:
        try:
            return len(os.listdir("/dev/fd")) - 1  # without the descriptor that lists them
        except OSError:
            return None

    def open_files_max(self) -> int | None:
        return find_soft_limit(resource.RLIMIT_NOFILE)

    def raise_open_files_max(self, wanted_count: int) -> None:
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        allowed = wanted_count if hard == resource.RLIM_INFINITY else min(wanted_count, hard)
        if soft != resource.RLIM_INFINITY and soft < allowed:
            resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))

    def allow_restart(self, listener: socket.socket) -> None:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)

    def keepalive_options(self, *, probe_seconds: int, probes_count: int, unacknowledged_ms: int) -> Mapping[int, int]:
        options = {
            "TCP_KEEPIDLE": probe_seconds,
            "TCP_KEEPALIVE": probe_seconds,  # the name of the former on macOS
            "TCP_KEEPINTVL": probe_seconds,
            "TCP_KEEPCNT": probes_count,
            "TCP_USER_TIMEOUT": unacknowledged_ms,
        }
        return {getattr(socket, name): value for name, value in options.items() if hasattr(socket, name)}

    send = staticmethod(os.write)

    def receive_into(self, descriptor: int, buffer: memoryview, /) -> int:
        return os.readv(descriptor, [buffer])

    def send_local_datagram(self, address: str, data: bytes, timeout_seconds: float) -> None:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.settimeout(timeout_seconds)
            sender.sendto(data, address)

    def find_descriptors(self) -> Iterator[tuple[int, os.stat_result]]:
        for descriptor in map(int, os.listdir("/dev/fd")):
            with suppress(OSError):
                yield descriptor, os.fstat(descriptor)

    def find_sockets(self) -> Iterator[socket.socket]:
        for descriptor, status in self.find_descriptors():
            with suppress(OSError):
                if stat.S_ISSOCK(status.st_mode):
                    found = _borrow_socket(descriptor)
                    try:
                        yield found
                    finally:
                        found.detach()

    def open_signal_receiver(self, *more: signal.Signals) -> AbstractContextManager[AsyncIterator[int]]:
        import anyio

        return anyio.open_signal_receiver(*self.stop_signals, *more)

    def keep_exit_codes(self) -> None:
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)

    def start_child(
        self, words: Sequence[str], variables: Mapping[str, str], ignored: Set[int]
    ) -> subprocess.Popen[bytes]:
        tie_to_parent = self._prepare_tie_to_parent()

        def prepare() -> None:  # runs between fork and exec, so it must neither import nor lock
            tie_to_parent()
            for each in ignored - _IGNORED_BY_PYTHON:
                signal.signal(each, signal.SIG_IGN)

        def start(*command: str) -> subprocess.Popen[bytes]:
            return subprocess.Popen(command, env=variables, close_fds=False, preexec_fn=prepare)

        try:
            return start(*words)
        except OSError as error:
            if error.errno != errno.ENOEXEC:
                raise
        return start("/bin/sh", "-c", 'exec "$@"', "sh", *words)  # a script without #!

    def _prepare_tie_to_parent(self) -> Callable[[], object]:
        """Return a function after which the system kills the caller at the end of its parent, if it can."""
        return lambda: None

    def shares_signals(self, child: subprocess.Popen[bytes]) -> bool:
        with suppress(OSError):
            return os.getpgid(child.pid) == os.getpgrp()
        return False

    def signal_main_thread(self, number: int) -> None:
        os.kill(os.getpid(), number)  # a signal to the calling thread would not interrupt a wait of the main thread

    def pass_signal(self, child: subprocess.Popen[bytes], number: int) -> None:
        if child.returncode is None:
            with suppress(ProcessLookupError):
                os.kill(child.pid, number)  # ``send_signal`` might collect it, and leave ``os.wait`` waiting

    def wait_for_child(self, child: subprocess.Popen[bytes]) -> int:
        while child.returncode is None:
            ended_id, status = os.waitpid(-1 if os.getpid() == 1 else child.pid, 0)
            if ended_id == child.pid:
                child.returncode = os.waitstatus_to_exitcode(status)
        return child.returncode

    def kill_child(self, child: subprocess.Popen[bytes]) -> None:
        self.pass_signal(child, signal.SIGKILL)

    def kill_with_children(self, process_id: int) -> None:
        with suppress(ProcessLookupError):
            os.killpg(process_id, signal.SIGKILL)

    def quote(self, path: str) -> str:
        return shlex.quote(path)

    def watch_parent(self) -> Callable[[], bool]:
        parent_id = os.getppid()
        return lambda: os.getppid() != parent_id  # the system assigns another parent

    def register_at_fork(self, **hooks: Callable[[], object]) -> None:
        os.register_at_fork(**hooks)

    def confine(self, memory_bytes: int) -> None:
        os.nice(5)
        signal.signal(signal.SIGPROF, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGPROF])
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        self._limit_address_space(memory_bytes)

    def _limit_address_space(self, bytes_count: int) -> None:
        resource.setrlimit(resource.RLIMIT_AS, (bytes_count, bytes_count))

    def set_work_timer(self, cpu_seconds: float) -> None:
        signal.setitimer(signal.ITIMER_PROF, cpu_seconds)

    def explain_exit(self, code: int, cpu_seconds: float) -> str:
        match -code:
            case signal.SIGPROF:
                return f"it takes more than {cpu_seconds:g} s of processor time"
            case signal.SIGSEGV | signal.SIGBUS | signal.SIGABRT:
                return "it is nested too deeply or takes too much memory"
            case _:
                return ""

    def prepare_streams(self) -> None:
        pass

    def has_terminal_beside_input(self) -> bool:
        try:
            os.close(os.open("/dev/tty", os.O_RDWR | os.O_NOCTTY))
        except OSError:
            return False
        return True

    async def read_line(self) -> str:
        import anyio

        await anyio.wait_readable(sys.stdin.fileno())
        return sys.stdin.readline()

    def wait_for_end_of_input(self) -> None:
        while os.read(0, 65_536):
            pass

    def write_without_waiting(self, stream: TextIO, line: str) -> None:
        if select.select([], [stream], [], 0)[1]:
            os.write(stream.fileno(), f"{line}\n".encode(errors="backslashreplace"))


def find_soft_limit(kind: int) -> int | None:
    """Return a limit of this process, or None if it is not set."""
    soft, _ = resource.getrlimit(kind)
    return None if soft == resource.RLIM_INFINITY else soft


def _borrow_socket(descriptor: int) -> socket.socket:
    """Wrap a socket without changing it. With a default timeout, Python would make it non-blocking, in all forks."""
    if flag := getattr(socket, "SOCK_NONBLOCK", 0):  # Python then takes it for non-blocking already
        probe = socket.socket(type=socket.SOCK_STREAM | flag, fileno=descriptor)
        try:
            return socket.socket(type=probe.getsockopt(socket.SOL_SOCKET, socket.SO_TYPE) | flag, fileno=descriptor)
        finally:
            probe.detach()
    timeout_seconds = socket.getdefaulttimeout()  # macOS lacks that flag
    socket.setdefaulttimeout(None)
    try:
        return socket.socket(fileno=descriptor)
    finally:
        socket.setdefaulttimeout(timeout_seconds)
