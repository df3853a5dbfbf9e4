"""Resource limits of the system and the limits derived from them."""

import errno
import resource
import subprocess
import sys
from pathlib import Path

import pytest

from nacos_core.system import resources
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.platforms.control_groups import find_memory_limits, find_processor_limits
from nacos_core.system.resources import CLIENTS_FEW_COUNT, DESCRIPTORS_RESERVED_COUNT, UNFINISHED_REQUESTS_BYTES_MAX


def test_resource_shortage_is_found_in_the_cause_of_an_error() -> None:
    error = RuntimeError("no connection")
    error.__cause__ = OSError(errno.EMFILE, "Too many open files")
    assert resources.is_shortage(error)
    assert not resources.is_shortage(ConnectionRefusedError(errno.ECONNREFUSED, "refused"))
    assert not resources.is_shortage(None)


@pytest.mark.parametrize(("soft", "most"), [(64, 32), (1024, 512), (65536, 65536 - DESCRIPTORS_RESERVED_COUNT)])
def test_client_limit_reserves_descriptors(
    soft: int, most: int, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda which: (soft, soft))
    monkeypatch.setattr(PLATFORM, "open_files_count", lambda: 0)
    assert resources.client_connections_max() == most
    assert ("raise the limit" in caplog.text) == (soft < CLIENTS_FEW_COUNT)


def test_descriptor_limit_is_raised_to_the_hard_limit() -> None:
    program = (
        "import resource as r; from nacos_core.system.resources import raise_descriptor_limit as f;"
        "r.setrlimit(r.RLIMIT_NOFILE, (100, 200)); f(); print(r.getrlimit(r.RLIMIT_NOFILE))"
    )
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, check=True).stdout == b"(200, 200)\n"


def test_limits_include_all_control_groups(tmp_path: Path) -> None:
    membership, root = tmp_path / "cgroup", tmp_path / "fs"
    for place, text in {
        "memory.max": "max\n",
        "pods/memory.max": "4000\n",
        "pods/node/memory.max": "3000\n",
        "pods/node/memory.high": "2500\n",
        "cpu.max": "max 100000\n",
        "pods/cpu.max": "400000 100000\n",
        "pods/node/cpu.max": "150000 100000\n",
        "cpu/cpu.cfs_quota_us": "-1\n",
        "cpu/cpu.cfs_period_us": "100000\n",
        "cpu/old/cpu.cfs_quota_us": "50000\n",
        "cpu/old/cpu.cfs_period_us": "100000\n",
        "memory/memory.limit_in_bytes": "5000\n",
        "memory/old/memory.limit_in_bytes": "2000\n",
    }.items():
        (root / place).parent.mkdir(parents=True, exist_ok=True)
        (root / place).write_text(text)
    membership.write_text("0::/pods/node\n")
    assert sorted(find_memory_limits(membership, root)) == [2500, 3000, 4000]
    assert list(find_processor_limits(membership, root)) == [2, 4]
    membership.write_text("5:cpu,cpuacct:/old\n4:memory:/old\n")
    assert sorted(find_memory_limits(membership, root)) == [2000, 5000]
    assert list(find_processor_limits(membership, root)) == [1]
    assert list(find_memory_limits(tmp_path / "missing", root)) == []


def test_incomplete_requests_get_a_quarter_of_the_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PLATFORM, "memory_limits", lambda: iter([64 << 30, 1 << 30]))
    assert resources.unfinished_requests_bytes_max() == 1 << 28
    monkeypatch.setattr(PLATFORM, "memory_limits", lambda: iter([64 << 30]))
    assert resources.unfinished_requests_bytes_max() == UNFINISHED_REQUESTS_BYTES_MAX


def test_memory_share_is_current_use_of_the_lowest_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PLATFORM, "memory_limits", lambda: iter([16 << 30, 1 << 30]))
    for used, share in ((896 << 20, 0.875), (256 << 20, 0.25)):
        monkeypatch.setattr(resources, "resident_bytes", lambda used=used: used)
        assert resources.system_load()["mem"] == share
