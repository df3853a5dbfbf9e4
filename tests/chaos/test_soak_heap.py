"""A soak sees a leak that fits into the free parts of a member's heap."""

import platform
import signal
import sys

import pytest

from chaos.memory import read_own_mib
from chaos.soak.heap import WITH_HEAP_REPORT, read_allocated_mib
from support.node_process import NodeProcess
from support.patience import wait_until

pytestmark = pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="requires malloc_stats of glibc")

LEAK_MIB = 16
WITH_HOLES = """
import pathlib, signal, sys

def allocate(count):
    return [bytes({size} - sys.getsizeof(b"")) for _ in range(count)]

def leak(*_):
    kept.append(allocate({count}))
    pathlib.Path("leaked").touch()

kept = allocate(8 * {count})[::2]
signal.signal(signal.SIGUSR1, leak)
"""


@pytest.mark.parametrize("size", [400, 4000], ids=["allocator of CPython", "malloc"])
def test_leak_into_holes_is_measured(tmp_path, size):
    node = NodeProcess(tmp_path)
    node.use(sys.executable, WITH_HOLES.format(size=size, count=LEAK_MIB * 2**20 // size) + WITH_HEAP_REPORT)
    with node:
        allocated_mib, resident_mib = read_allocated_mib(node), read_own_mib(node.process.pid)
        node.process.send_signal(signal.SIGUSR1)
        wait_until((tmp_path / "leaked").exists)

        assert read_allocated_mib(node) - allocated_mib == pytest.approx(LEAK_MIB, abs=2)
        assert read_own_mib(node.process.pid) - resident_mib < LEAK_MIB / 2
