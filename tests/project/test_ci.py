"""`.ci/run` hides no failure, and says where the time went. Stand-ins replace the programs that it calls."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from support.paths import ROOT

CHECKS = ["verify-rust", "rust-test-build", "last-version", "verify-python", ".venv/.tests", "main-clients"]
QUICK = [".venv/.test-tools", *CHECKS, "test", "test-main-cases"]


def run(folder: Path, broken: str, *stages: str) -> tuple[subprocess.CompletedProcess[str], list[str]]:
    """Return the outcome, and the last target of each call of `make`."""
    shutil.copytree(ROOT / ".ci", folder / ".ci")
    (folder / "made").touch()
    (folder / "bin").mkdir()
    for name, program in {
        "make": f'for last; do :; done; echo "$last" >>made; test "$last" != "{broken}"',
        "apt-get": "true",
    }.items():
        (folder / "bin" / name).write_text(f"#!/bin/sh\n{program}\n")
        (folder / "bin" / name).chmod(0o755)
    environment = {"PATH": f"{folder / 'bin'}:{os.environ['PATH']}", "HOME": str(folder)}
    done = subprocess.run([folder / ".ci/run", *stages], env=environment, capture_output=True, text=True, timeout=60)
    return done, (folder / "made").read_text().split()


@pytest.mark.parametrize("broken", ["none", "verify-rust", "main-clients", "test", "test-main-cases"])
def test_quick_gate_runs_every_part_and_names_the_failed_one(tmp_path: Path, broken: str) -> None:
    done, made = run(tmp_path, broken)
    assert sorted(made) == sorted(QUICK)
    assert made[-2:] == QUICK[-2:], "the tests follow all compilers"
    failed = re.findall(r"^ *\d+:\d\d +(?:make )?(\S+)  FAILED$", done.stdout, re.MULTILINE)
    assert (done.returncode, failed) == ((0, []) if broken == "none" else (1, [broken.removeprefix("test-")]))
    assert done.stdout.endswith("  total\n")


def test_failed_build_ends_the_run(tmp_path: Path) -> None:
    done, made = run(tmp_path, QUICK[0])
    assert (done.returncode, made) == (1, QUICK[:1])


@pytest.mark.parametrize(("stage", "code", "expected"), [("test", 0, ["test"]), ("tset", 2, [])])
def test_stage_runs_alone(tmp_path: Path, stage: str, code: int, expected: list[str]) -> None:
    done, made = run(tmp_path, "none", stage)
    assert (done.returncode, made) == (code, expected)
