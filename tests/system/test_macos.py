"""What a node does differently on macOS. Stand-ins take the place of the three calls that Linux lacks."""

import errno
import logging
import os
import random
import resource
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from nacos_core.server.connections import ports
from nacos_core.system import resources
from nacos_core.system.platforms import macos, unix
from nacos_core.system.platforms.interface import MemoryUse

MAC = macos.MacOS()
SETTINGS = {"kern.maxfilesperproc": 2000, "kern.ipc.somaxconn": 128}
AS_ON_MACOS = f"""
import os, resource, nacos_core.system.platforms as platforms
from nacos_core.system.platforms import macos
macos.read_setting, macos.read_task_memory = {SETTINGS}.get, platforms.PLATFORM.memory_use
platforms.PLATFORM = MAC = macos.MacOS()
"""


@pytest.fixture(autouse=True)
def settings(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(macos, "read_setting", SETTINGS.get)


def run(program: str) -> str:
    command = [sys.executable, "-c", (AS_ON_MACOS + program)]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


@pytest.mark.parametrize(("number", "expected"), [(0, ["drive"]), (errno.ENOTSUP, ["drive", "fsync"])])
def test_sync_flushes_the_drive_where_it_can(
    number: int, expected: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = []

    def flush_drive(descriptor: int) -> None:
        calls.append("drive")
        if number:
            raise OSError(number, "as on a share")

    monkeypatch.setattr(macos, "flush_drive", flush_drive)
    monkeypatch.setattr(os, "fsync", lambda descriptor: calls.append("fsync"))
    MAC.sync_path(tmp_path)
    assert calls == expected


def test_failed_flush_is_not_hidden_by_fsync(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(descriptor: int) -> None:
        raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(macos, "flush_drive", fail)
    with pytest.raises(OSError, match="Input/output"):
        MAC.sync_path(tmp_path)


def test_clients_are_counted_by_the_limit_of_the_kernel(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda which: (1 << 20, resource.RLIM_INFINITY))
    monkeypatch.setattr(MAC, "open_files_count", lambda: 0)
    monkeypatch.setattr(resources, "PLATFORM", MAC)
    assert resources.client_connections_max() == 2000 - resources.DESCRIPTORS_RESERVED_COUNT


@pytest.mark.thorough
def test_embedded_node_and_command_raise_the_limit_of_files() -> None:
    program = """
import trio, nacos_core
from nacos_core.system.resources import raise_descriptor_limit
async def main():
    async with nacos_core.open_node():
        print(resource.getrlimit(resource.RLIMIT_NOFILE)[0])
resource.setrlimit(resource.RLIMIT_NOFILE, (256, 4096))
trio.run(main)
raise_descriptor_limit()
print(resource.getrlimit(resource.RLIMIT_NOFILE)[0])
"""
    assert run(program).split() == ["1024", "2000"]


def test_idle_members_are_probed_with_the_option_of_macos(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(unix, "socket", SimpleNamespace(TCP_KEEPALIVE=0x10, TCP_KEEPINTVL=0x101, TCP_KEEPCNT=0x102))
    options = MAC.keepalive_options(probe_seconds=1, probes_count=2, unacknowledged_ms=3000)
    assert options == {0x10: 1, 0x101: 1, 0x102: 2}


def test_short_listen_queue_is_named(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setattr(ports, "PLATFORM", MAC)
    with caplog.at_level(logging.INFO):
        ports.bind_pair("127.0.0.1", 0, random.Random()).close()
    assert "at most 128 clients" in caplog.text
    assert "kern.ipc.somaxconn" in caplog.text


def test_memory_of_validation_is_limited_above_its_first_addresses() -> None:
    program = """
import mmap
reserved = mmap.mmap(-1, 1 << 30, prot=0, flags=mmap.MAP_PRIVATE)
MAC.confine(100 << 20)
bytes(50 << 20)
try:
    bytes(150 << 20)
except MemoryError:
    print("limited")
"""
    assert run(program) == "limited\n"


def test_peak_memory_has_the_unit_of_the_system(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(macos, "read_task_memory", lambda: None)
    monkeypatch.setattr(resource, "getrusage", lambda who: SimpleNamespace(ru_maxrss=5000))
    assert (MAC.memory_use(), unix.Unix().memory_use()) == (MemoryUse(5000), MemoryUse(5000 * 1024))


def test_reserve_is_written_without_fallocate(tmp_path: Path) -> None:
    (tmp_path / "reserve").write_bytes(b"x" * 1000)
    with (tmp_path / "reserve").open("ab") as file:
        MAC.allocate(file.fileno(), 65_536)
    assert (tmp_path / "reserve").stat().st_size == 65_536
