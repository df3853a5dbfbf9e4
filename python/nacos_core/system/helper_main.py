"""The start of a helper process: ``python -m nacos_core.system.helper_main MODULE [CPU_SECONDS MEMORY_BYTES]``."""

import gc
import os
import sys
from importlib import import_module
from types import TracebackType
from typing import Final

from nacos_core.system.platforms import PLATFORM

CAUSE: Final = "cause: "
"""Begins the line of the standard error that says why the process has ended."""


def _report(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    while trace is not None and trace.tb_next is not None:
        trace = trace.tb_next
    place = "" if trace is None else f" in {trace.tb_frame.f_globals.get('__name__')}, line {trace.tb_lineno}"
    text = f": {error}" if isinstance(error, ImportError | OSError) else ""  # other texts may quote a content
    os.write(2, f"\n{CAUSE}{kind.__name__}{place}{text}\n".encode(errors="replace"))


def _run(module: str, *limits: str) -> None:
    sys.excepthook = _report
    gc.disable()
    program = import_module(module)
    gc.freeze()
    gc.enable()
    gc.set_threshold(20_000)  # a tree has many objects, but no cycles
    if limits:
        sys.stderr = None  # nobody reads the pipe before the end, so warnings could fill it
        PLATFORM.confine(int(limits[1]))
        program.main(float(limits[0]))
    else:
        program.main()


if __name__ == "__main__":
    _run(*sys.argv[1:])
