"""What ``system/platforms`` promises on every system, where no test of a node or a command shows it."""

import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from nacos_core.system.platforms import PLATFORM

PYTHON = [sys.executable, "-c"]
PRELUDE = "import sys; from nacos_core.system.platforms import PLATFORM\n"


def test_private_file_is_created_once_and_keeps_its_bytes(tmp_path: Path) -> None:
    old, new = tmp_path / "旧 的", tmp_path / "new"
    for mode in ("xb", "ab"):
        with open(old, mode, opener=PLATFORM.open_private) as file:
            file.write(b"\n")
    with pytest.raises(FileExistsError), open(old, "xb", opener=PLATFORM.open_private):
        pass
    with open(new, "ab", opener=PLATFORM.open_private) as file:
        PLATFORM.copy_access(old, file)
        PLATFORM.allocate(file.fileno(), 4096)
    for each in (old, new, tmp_path):
        PLATFORM.sync_path(each)
    assert (old.read_bytes(), new.stat().st_size) == (b"\n\n", 4096)
    with pytest.raises(FileNotFoundError):
        PLATFORM.sync_path(tmp_path / "absent")


def test_figures_of_the_process_are_plausible() -> None:
    assert 1 << 20 < PLATFORM.memory_use().resident_bytes < min(PLATFORM.memory_limits())
    assert abs(PLATFORM.wall_ns() - time.time_ns()) < 3600e9
    assert 0 <= (PLATFORM.process_age_seconds() or 0) < 24 * 3600
    busy, total = PLATFORM.processor_ticks()
    assert 0 <= busy <= total


def test_confined_process_still_works() -> None:
    program = "PLATFORM.confine(512 << 20); PLATFORM.set_work_timer(60); print(len(bytes(1 << 20)))"
    assert subprocess.check_output([*PYTHON, PRELUDE + program], text=True) == "1048576\n"


def test_full_pipe_drops_lines_and_the_end_of_input_is_seen() -> None:
    program = """
for _ in range(10_000):
    PLATFORM.write_without_waiting(sys.stdout, "x" * 99)
print("written", file=sys.stderr, flush=True)
PLATFORM.wait_for_end_of_input()
"""
    pipe = subprocess.PIPE
    with subprocess.Popen([*PYTHON, PRELUDE + program], stdin=pipe, stdout=pipe, stderr=pipe) as process:
        assert process.stderr is not None
        assert os.read(process.stderr.fileno(), 7) == b"written"
        output, _ = process.communicate(b"ignored")
    assert (process.returncode, 100 <= len(output) < 1_000_000) == (0, True)


def test_end_of_the_parent_is_seen() -> None:
    child = """
import time
has_ended = PLATFORM.watch_parent()
print(has_ended(), flush=True)
while not has_ended():
    time.sleep(0)
print("ended", file=sys.stderr)
"""
    start = f"Popen({[*PYTHON, PRELUDE + child]}, stdout=PIPE, text=True)"
    parent = f"from subprocess import PIPE, Popen; print({start}.stdout.readline().strip())"
    done = subprocess.run([*PYTHON, parent], capture_output=True, text=True, check=True)
    assert (done.stdout, done.stderr) == ("False\n", "ended\n")
