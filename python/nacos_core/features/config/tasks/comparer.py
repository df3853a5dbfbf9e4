"""Runs ``comparison_process.py``, because a node parses no YAML itself: users choose what that costs."""

from typing import Final

import msgspec
import trio

from nacos_core.formats.comparison.messages import ComparedKeys, Comparison
from nacos_core.server.helper_processes import choose_memory_bytes
from nacos_core.system.helper_programs import HelperProgram, Limits, NoInterpreter
from nacos_core.system.platforms import PLATFORM

CPU_SECONDS: Final = 20.0
"""Processor time for one comparison."""


class Comparer:
    """Runs one comparison at a time, each in a new process."""

    def __init__(self) -> None:
        self._turn = trio.Lock()
        self._program = HelperProgram("nacos_core.formats.comparison.comparison_process", "the comparison")

    async def compare(self, comparison: Comparison) -> ComparedKeys:
        """Return the result, or the failure of the process as its obstacle."""
        limits = Limits(CPU_SECONDS, choose_memory_bytes())
        try:
            async with self._turn:
                done = await self._program.run(msgspec.msgpack.encode(comparison), limits)
        except NoInterpreter as error:
            return ComparedKeys([], None, str(error))
        except OSError as error:
            return ComparedKeys([], None, f"the comparison cannot start: {error}")
        if done.returncode:
            why = PLATFORM.explain_exit(done.returncode, CPU_SECONDS)
            return ComparedKeys([], None, why or f"the comparison ended with code {done.returncode}")
        return msgspec.msgpack.decode(done.stdout, type=ComparedKeys)
