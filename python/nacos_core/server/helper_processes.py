"""Processes that parse contents for a node, which parses none itself because users choose what that costs."""

from typing import Final

import trio

from nacos_core.formats.validation.schema_protocol import LENGTH_BYTES, SCHEMA_MEMORY_BYTES
from nacos_core.system.helper_programs import HelperProgram, Limits
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.resources import memory_bytes_max
from nacos_core.system.services import OpenProcess

MEMORY_BYTES_MIN: Final = 96 * 1024 * 1024
"""The libraries need about half of this."""


class ProcessEnded(Exception):
    """A process has ended instead of answering."""

    def __init__(self, code: int, errors: bytes) -> None:
        super().__init__(code)
        self.code, self.errors = code, errors


class KeptProcess:
    """A process that starts when needed, and again after it has ended. It takes one request at a time."""

    def __init__(self, program: HelperProgram, open_process: OpenProcess, cpu_seconds: float) -> None:
        self._program, self._open_process, self._cpu_seconds = program, open_process, cpu_seconds
        self._process: trio.Process | None = None

    async def ask(self, request: bytes) -> bytes:
        """Return the answer to a request that begins with its length. Cancellation ends the process.

        Raises:
            OSError: the process cannot start.
            ProcessEnded: the request has exceeded a limit, or a new process was killed.
        """
        if self._process is not None:
            has_ended = self._process.poll() is not None
            try:
                return await self._ask_once(request)
            except ProcessEnded as ended:  # the kernel may have killed it at any time, which is no fault of the request
                if not has_ended and PLATFORM.explain_exit(ended.code, self._cpu_seconds):
                    raise
        return await self._ask_once(request)

    async def _ask_once(self, request: bytes) -> bytes:
        if self._process is None:
            limits = Limits(self._cpu_seconds, choose_memory_bytes())
            self._process = await self._program.start(self._open_process, limits)
        try:
            return await _exchange(self._process, request)
        except ProcessEnded as ended:
            await self.close()
            self._program.log_end(ended.code, ended.errors, Limits(self._cpu_seconds, choose_memory_bytes()))
            raise
        except BaseException:
            await self.close()
            raise

    async def close(self) -> None:
        """End the process."""
        process, self._process = self._process, None
        if process is not None:
            process.kill()
            with trio.CancelScope(shield=True):
                await process.wait()
                for pipe in (process.stdin, process.stdout, process.stderr):
                    assert pipe is not None, "the pipes are open"
                    await pipe.aclose()


def choose_memory_bytes() -> int:
    """Return the address space for a process that parses contents."""
    return min(SCHEMA_MEMORY_BYTES, max(memory_bytes_max() // 3, MEMORY_BYTES_MIN))


async def _exchange(process: trio.Process, request: bytes) -> bytes:
    assert process.stdin is not None, "the pipes are open"
    try:
        await process.stdin.send_all(request)
        return await _receive(process)
    except trio.BrokenResourceError:
        assert process.stderr is not None, "the pipes are open"
        errors = b"".join([each async for each in process.stderr])
        raise ProcessEnded(await process.wait(), errors) from None


async def _receive(process: trio.Process) -> bytes:
    """Return an answer without its length. One read usually gets both, because nothing follows them."""
    assert process.stdout is not None, "the pipes are open"
    received = bytearray()
    while len(received) < LENGTH_BYTES + int.from_bytes(received[:LENGTH_BYTES], "big"):
        chunk = await process.stdout.receive_some()
        if not chunk:
            raise trio.BrokenResourceError
        received += chunk
    return bytes(received[LENGTH_BYTES:])
