"""Asks the program ``formats/keys/key_process.py``, for the routes of keys and for the requests that change keys."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import msgspec
import trio

from nacos_core.errors import Busy, ConfigRefused, NotReady
from nacos_core.formats.keys.messages import LENGTH_BYTES, Question
from nacos_core.server.helper_processes import KeptProcess, ProcessEnded
from nacos_core.system.helper_programs import HelperProgram
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.services import OpenProcess

KEYS_CPU_SECONDS: Final = 20.0
"""Processor time for one question. There is no other timeout, so a test that skips hours cuts no answer off."""
SMALL_BYTES_MAX: Final = 64 * 1024
"""Smaller questions have a process of their own, so that they never wait for a large one."""

ASKING_COUNT: Final = trio.lowlevel.RunVar("asking_count", 0)
"""The blocks of ``asking`` that this event loop is in."""


@contextmanager
def asking() -> Iterator[None]:
    """Mark a wait for a helper process. A test that skips time waits for its end, as it does for running tasks."""
    ASKING_COUNT.set(ASKING_COUNT.get() + 1)
    try:
        yield
    finally:
        ASKING_COUNT.set(ASKING_COUNT.get() - 1)


class _Lane:
    """A process, and the turn to ask it."""

    def __init__(self, process: KeptProcess) -> None:
        self.process, self.turn = process, trio.Lock()


class KeyReader:
    """Two processes, each of which starts at its first question."""

    def __init__(self, open_process: OpenProcess) -> None:
        program = HelperProgram("nacos_core.formats.keys.key_process", "the reading of keys")
        self._small, self._large = (_Lane(KeptProcess(program, open_process, KEYS_CPU_SECONDS)) for _ in range(2))

    async def ask[Answer: msgspec.Struct](self, question: Question, type: type[Answer]) -> Answer:
        """Return the answer to a question.

        Raises:
            ConfigRefused: a content cannot be read or edited, or that exceeds a limit.
            NotReady: the process cannot start, or was killed.
        """
        request = msgspec.msgpack.encode(question)
        lane = self._small if len(request) <= SMALL_BYTES_MAX else self._large
        async with lane.turn:
            encoded = await _exchange(lane.process, len(request).to_bytes(LENGTH_BYTES, "big") + request)
        refusal, answer = msgspec.msgpack.decode(encoded, type=tuple[str, msgspec.Raw])
        if refusal:
            raise ConfigRefused(refusal)
        return msgspec.msgpack.decode(answer, type=type)

    async def run(self) -> None:
        """Wait until cancelled, and then end the processes."""
        try:
            await trio.sleep_forever()
        finally:
            for lane in (self._small, self._large):
                if not lane.turn.locked():  # the cancellation of its question ends that one
                    await lane.process.close()


async def _exchange(process: KeptProcess, request: bytes) -> bytes:
    try:
        with asking():
            return await process.ask(request)
    except OSError as error:
        raise NotReady(f"the keys cannot be read: {error}") from None
    except ProcessEnded as ended:
        if limit := PLATFORM.explain_exit(ended.code, KEYS_CPU_SECONDS):
            raise ConfigRefused(f"the keys cannot be read: {limit}") from None
        raise Busy(
            f"the process that reads keys ended with code {ended.code}, and the log says why: try again"
        ) from None
