"""Windows. ``windows_api.py`` has the calls that Python does not wrap."""

import errno
import faulthandler
import gc
import io
import msvcrt
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import IO, Final, TextIO

from nacos_core.system.platforms import windows_api as api
from nacos_core.system.platforms.interface import MemoryUse, Platform
from nacos_core.system.platforms.windows_streams import WindowsOutput, is_redirected

if sys.platform != "win32":  # type checkers then skip the rest
    raise ImportError("this module needs Windows")

_CREATE_NO_WINDOW: Final = 0x0800_0000
_WORK_SECONDS: Final = 15.0
"""Takes the place of each limit of processor time, for which Windows has no timer."""
_INPUT_SECONDS: Final = 0.1
"""Interval between two checks whether the standard input has ended."""


class Windows(Platform):
    """See ``Platform`` for all methods."""

    has_windows_names = True
    has_file_modes = False
    checks_out_crlf = True
    in_use_pauses_seconds = tuple(0.002 * 2**each for each in range(10))  # about 2 s in all
    runs_clusters_of_machines = False
    lists_sockets = False
    termination_signal = signal.SIGBREAK  # no program can send SIGTERM
    wait_seconds_max = 0.1
    apart_from_terminal = MappingProxyType({"creationflags": _CREATE_NO_WINDOW})  # a hidden console of its own
    end_of_input_keys = "Ctrl-Z and Enter"

    def open_private(self, path: str, flags: int) -> int:
        if not flags & os.O_CREAT:
            return os.open(path, flags)
        try:
            api.create_private_file(os.fspath(path))
        except FileExistsError:
            if flags & os.O_EXCL:
                raise
            return os.open(path, flags)
        try:
            return os.open(path, flags & ~os.O_EXCL)
        except OSError:
            with suppress(OSError):  # callers expect that a failed call has created nothing
                os.unlink(path)
            raise

    def open_without_waiting(self, path: str, flags: int) -> int:
        return os.open(path, flags)

    def copy_access(self, old: Path, new: IO[bytes]) -> None:
        api.copy_access_list(str(old), new.name)

    def sync_path(self, path: Path) -> None:
        try:
            api.flush(str(path))
        except OSError:
            if not path.is_dir():  # only some file systems flush a folder, and only for a user who may change it
                raise

    def lock_like_core(self, file: Path) -> AbstractContextManager[None]:
        # The core shares the open file with nobody. Windows moves no folder with an open file, so this one is closed
        # again, and a node that starts meanwhile prevents the move.
        try:
            file.open("r+b").close()
        except PermissionError:
            raise BlockingIOError from None
        return nullcontext()

    @property
    def monotonic_seconds(self) -> Callable[[], float]:
        return partial(time.perf_counter)

    uptime_ns = staticmethod(partial(time.perf_counter_ns))

    def wall_ns(self) -> int:
        return api.read_wall_ns()

    def process_age_seconds(self) -> float:
        return (api.read_wall_ns() - api.read_start_ns()) / 1e9

    def memory_use(self) -> MemoryUse:
        return MemoryUse(api.read_resident_bytes())

    def memory_limits(self) -> Iterable[int]:
        return [api.read_physical_bytes()]

    def processor_ticks(self) -> tuple[int, int]:
        return api.read_processor_ticks()

    def raise_open_files_max(self, wanted_count: int) -> None:
        pass  # sockets have no such limit

    def allow_restart(self, listener: socket.socket) -> None:
        # That is the default. SO_REUSEADDR would bind a port that is in use, and SO_EXCLUSIVEADDRUSE would refuse one
        # until the last connection of the earlier listener is forgotten.
        pass

    def open_probe(self, family: socket.AddressFamily) -> socket.socket:
        probe = socket.socket(family)
        api.stop_repeating_connect(probe.fileno())
        return probe

    def keepalive_options(self, *, probe_seconds: int, probes_count: int, unacknowledged_ms: int) -> Mapping[int, int]:
        return {}  # all members are on this machine

    def send(self, descriptor: int, data: bytes | bytearray, /) -> int:
        with _borrow(descriptor) as borrowed:
            return borrowed.send(data)

    def receive_into(self, descriptor: int, buffer: memoryview, /) -> int:
        with _borrow(descriptor) as borrowed:
            return borrowed.recv_into(buffer)

    def send_local_datagram(self, address: str, data: bytes, timeout_seconds: float) -> None:
        raise OSError(errno.EAFNOSUPPORT, "Windows has no such sockets")

    def find_sockets(self) -> Iterator[socket.socket]:
        # ``isinstance`` would make lazy objects load their target.
        return (each for each in gc.get_objects() if issubclass(type(each), socket.socket))

    def describe_socket_error(self, error: OSError, number: int) -> str:
        if isinstance(error, ConnectionRefusedError):
            return "Connection refused"
        return api.describe_error(error.winerror or number)  # ``strerror`` does not know the numbers of sockets

    @contextmanager
    def open_signal_receiver(self, *more: signal.Signals) -> Iterator[AsyncIterator[int]]:
        import asyncio  # its loops have no signal handlers here, but a signal wakes the default one

        loop, received = asyncio.get_running_loop(), asyncio.Queue[int]()

        async def iterate() -> AsyncIterator[int]:
            while True:
                yield await received.get()

        def handle(number: int, frame: object) -> None:
            loop.call_soon_threadsafe(received.put_nowait, number)

        earlier = {each: signal.signal(each, handle) for each in (*self.stop_signals, *more)}
        try:
            yield iterate()
        finally:
            for each, handler in earlier.items():
                signal.signal(each, handler)

    def pass_signal(self, child: subprocess.Popen[bytes], number: int) -> None:
        pass  # the console has given it to all of its processes

    def wait_for_child(self, child: subprocess.Popen[bytes]) -> int:
        return child.wait()

    def kill_child(self, child: subprocess.Popen[bytes]) -> None:
        self.kill_with_children(child.pid)

    def kill_with_children(self, process_id: int) -> None:
        subprocess.run(["taskkill", "/F", "/T", "/PID", str(process_id)], capture_output=True, check=False)

    def quote(self, path: str) -> str:
        return f'"{path}"'

    def watch_parent(self) -> Callable[[], bool]:
        import sysconfig

        # The programs in the folder of scripts only launch Python and wait for it. So their parents count too.
        launchers = Path(sysconfig.get_path("scripts")).resolve()
        ancestors = []
        for handle, program in api.open_ancestors():
            ancestors.append(handle)
            if Path(program).resolve().parent != launchers:
                break
        return lambda: any(map(api.has_ended, ancestors))

    def register_at_fork(self, **hooks: Callable[[], object]) -> None:
        pass

    def confine(self, memory_bytes: int) -> None:
        api.confine_process(memory_bytes)

    def set_work_timer(self, cpu_seconds: float) -> None:
        if cpu_seconds:  # its thread needs no interpreter lock, which a library may hold
            faulthandler.dump_traceback_later(max(_WORK_SECONDS, cpu_seconds), exit=True)
        else:
            faulthandler.cancel_dump_traceback_later()

    def explain_exit(self, code: int, cpu_seconds: float) -> str:
        return "it is nested too deeply, or takes too much time or memory"

    def prepare_streams(self) -> None:
        if is_redirected(sys.stdout):
            output = io.BufferedWriter(WindowsOutput(sys.stdout.fileno(), "w", closefd=False))
            sys.stdout = io.TextIOWrapper(output, "utf-8", newline="")
        if isinstance(sys.stderr, io.TextIOWrapper):
            sys.stderr.reconfigure(encoding="utf-8", errors="backslashreplace")
        if is_redirected(sys.stdin) and sys.stdin.isatty():  # NUL, where nobody answers a question
            sys.stdin = io.TextIOWrapper(io.BytesIO(), "utf-8")

    def has_terminal_beside_input(self) -> bool:
        return sys.stdin is sys.__stdin__  # it asks in the console, unless ``prepare_streams`` has replaced stdin

    async def read_line(self) -> str:
        import asyncio
        from concurrent.futures import Future

        line = Future[bytes]()
        line.set_running_or_notify_cancel()

        def read() -> None:
            try:  # not through ``sys.stdin``, whose lock the interpreter needs at its end
                line.set_result(os.read(sys.stdin.fileno(), 1024))
            except OSError as error:
                line.set_exception(error)

        threading.Thread(target=read, daemon=True).start()  # only a thread can wait, and it must not delay the exit
        return (await asyncio.wrap_future(line)).decode(errors="replace")

    def wait_for_end_of_input(self) -> None:
        # A read that waits would block each other use of the handle, which even the load of a DLL can be.
        with suppress(OSError):
            while True:
                if waiting_bytes := api.count_waiting_bytes(msvcrt.get_osfhandle(0)):
                    os.read(0, waiting_bytes)
                else:
                    time.sleep(_INPUT_SECONDS)

    def write_without_waiting(self, stream: TextIO, line: str) -> None:
        if stream.isatty():
            print(line, file=stream, flush=True)
        else:
            data = f"{line}\n".encode(errors="backslashreplace")
            api.write_without_waiting(msvcrt.get_osfhandle(stream.fileno()), data)


@contextmanager
def _borrow(descriptor: int) -> Iterator[socket.socket]:
    """Yield an object for a socket that does not block. ``os.read`` and ``os.write`` know only files."""
    borrowed = socket.socket(socket.AF_INET, socket.SOCK_STREAM, 0, descriptor)
    try:
        borrowed.setblocking(False)
        yield borrowed
    finally:
        borrowed.detach()
