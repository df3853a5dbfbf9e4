"""The allocated bytes of a member. A leak first fills the free parts of the heap, so resident memory hides it."""

import re
import signal
from typing import TYPE_CHECKING

from support.patience import wait_until

if TYPE_CHECKING:
    from support.node_process import NodeProcess

WITH_HEAP_REPORT = """
import ctypes, runpy, signal, sys

def report(*_):
    sys._debugmallocstats()
    ctypes.CDLL(None).malloc_stats()

signal.signal(signal.SIGUSR2, report)
runpy.run_module("nacos_core", run_name="__main__", alter_sys=True)
"""
"""The usual program. At a signal, the allocators of CPython and of glibc write their statistics into its log."""


def read_allocated_mib(node: NodeProcess) -> float:
    """Return what Python and Rust have allocated and not freed, in a node that runs `WITH_HEAP_REPORT`."""
    start = len(node.errors)
    node.process.send_signal(signal.SIGUSR2)
    wait_until(lambda: "max mmap bytes" in node.errors[start:])
    report = node.errors[start:]
    (small_objects,) = re.findall(r"bytes in allocated blocks\s+=\s+([\d,]+)", report)
    *_arenas, total = re.findall(r"in use bytes\s+=\s+(\d+)", report)
    return (int(small_objects.replace(",", "")) + int(total)) / 2**20
