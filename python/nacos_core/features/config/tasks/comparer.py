"""Runs ``comparison_process.py``, because a node parses no YAML itself: users choose what that costs."""

import sys
from subprocess import DEVNULL, CalledProcessError
from typing import Final

import msgspec
import trio

from nacos_core.features.config.tasks.validation import choose_memory_bytes
from nacos_core.formats.comparison.messages import ComparedKeys, Comparison
from nacos_core.system import helper_programs
from nacos_core.system.platforms import PLATFORM

CPU_SECONDS: Final = 20.0
"""Processor time for one comparison."""


class Comparer:
    """Runs one comparison at a time, each in a new process."""

    def __init__(self) -> None:
        self._turn = trio.Lock()
        self._program = helper_programs.read_program(
            "formats/comparison/comparison_process.py",
            "formats/comparison/*.py",
            "formats/keys/*.py",
            "formats/tree.py",
            "formats/masking/*.py",
            "formats/difference.py",
            "formats/parse_errors.py",
            "formats/yaml_syntax.py",
            "formats/content_types.py",
            "formats/properties.py",
            "common/suggestions.py",
            "errors.py",
            "results/aliases.py",
            "results/promotion.py",
            "system/platforms/*.py",
        )

    async def compare(self, comparison: Comparison) -> ComparedKeys:
        """Return the result, or the failure of the process as its obstacle."""
        if not sys.executable or getattr(sys, "frozen", False):
            return ComparedKeys([], None, "there is no Python interpreter to start the comparison")
        try:
            async with self._turn:
                done = await trio.run_process(
                    helper_programs.build_command(f"{CPU_SECONDS:g}", str(choose_memory_bytes())),
                    stdin=self._program + msgspec.msgpack.encode(comparison),
                    capture_stdout=True,
                    stderr=DEVNULL,
                    **PLATFORM.apart_from_terminal,
                )
        except OSError as error:
            return ComparedKeys([], None, f"the comparison cannot start: {error}")
        except CalledProcessError as error:
            why = PLATFORM.explain_exit(error.returncode, CPU_SECONDS)
            return ComparedKeys([], None, why or f"the comparison ended with code {error.returncode}")
        return msgspec.msgpack.decode(done.stdout, type=ComparedKeys)
