"""Memory settings of the node's process."""

import ctypes
import platform
import subprocess
import sys
from pathlib import Path

import pytest
import trio

from nacos_core.system import memory
from nacos_core.system.platforms import PLATFORM
from support.patience import PATIENCE_S

PROGRAM = """
import ctypes
from nacos_core.system.memory import return_large_buffers

class Usage(ctypes.Structure):
    names = "arena free fast maps mapped fast_top fast_free used rest top"
    _fields_ = [(name, ctypes.c_size_t) for name in names.split()]

libc = ctypes.CDLL(None)
libc.mallinfo2.restype = Usage
if {is_set}:
    assert return_large_buffers()
first = bytearray(16 << 20)
del first
before = libc.mallinfo2().mapped
second = bytearray(8 << 20)
print(libc.mallinfo2().mapped - before >= len(second))
"""


@pytest.mark.skipif(
    platform.libc_ver()[0] != "glibc" or not hasattr(ctypes.CDLL(None), "mallinfo2"),
    reason="requires mallinfo2 of glibc 2.33",
)
def test_large_buffers_are_always_mapped() -> None:
    def are_mapped(is_set: bool) -> bool:
        program = PROGRAM.replace("{is_set}", str(is_set))
        done = subprocess.run(
            [sys.executable, "-c", program], capture_output=True, text=True, timeout=PATIENCE_S, check=True
        )
        return done.stdout.strip() == "True"

    assert are_mapped(True)
    assert not are_mapped(False), "otherwise the setting is unnecessary"


def test_freeze_gc_excludes_existing_objects() -> None:
    program = """
import gc
import nacos_core.node
from nacos_core.system.memory import freeze_gc
before = len(gc.get_objects())
freeze_gc()
assert gc.get_freeze_count() >= before > 10_000 > len(gc.get_objects())
"""
    subprocess.run([sys.executable, "-c", program], timeout=PATIENCE_S, check=True)


HUGE_PROGRAM = """
import re, threading
from nacos_core.system.platforms import PLATFORM

def flags_at(address):
    for start, end, flags in re.findall(r"(?ms)^(\\w+)-(\\w+) .*?^VmFlags:(.*?)$", open("/proc/self/smaps").read()):
        if int(start, 16) <= address < int(end, 16):
            return flags.split()

def work():
    block = bytes(50_000)
    PLATFORM.prefer_huge_pages()
    stack = threading.get_ident() - 100_000
    places = (id(own), id(block), id(block) + (32 << 20), stack)
    print([{"wr", "hg"} <= set(flags_at(each)) for each in places])

own = [bytes(50_000) for _ in range(100)][-1]
threading.Thread(target=work).start()
"""


@pytest.mark.process
@pytest.mark.skipif(
    platform.libc_ver()[0] != "glibc" or not Path("/sys/kernel/mm/transparent_hugepage").exists(),
    reason="needs glibc and transparent huge pages",
)
def test_huge_pages_are_asked_for_heaps_and_their_room_but_not_for_stacks() -> None:
    run = subprocess.run([sys.executable, "-c", HUGE_PROGRAM], capture_output=True, text=True, timeout=PATIENCE_S)
    assert run.stdout == "[True, True, True, False]\n", run.stderr


@pytest.mark.parametrize(
    ("connections_count", "limit_mib", "is_asked"), [(4096, 1024, True), (4095, 1024, False), (4096, 1023, False)]
)
async def test_only_a_node_with_many_clients_and_room_uses_huge_pages(
    autojump_clock, monkeypatch: pytest.MonkeyPatch, connections_count: int, limit_mib: int, is_asked: bool
) -> None:
    calls = []
    monkeypatch.setattr(PLATFORM, "memory_budgets", lambda: [(0, limit_mib * memory.MIB)])
    monkeypatch.setattr(PLATFORM, "prefer_huge_pages", lambda: calls.append(True))
    with trio.move_on_after(10):
        await memory.use_huge_pages(lambda: connections_count)
    assert bool(calls) == is_asked
