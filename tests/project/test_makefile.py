"""`make` names a missing prerequisite before it installs anything, and hides no failure of a test."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from support.paths import ROOT

OLD, NEW, MISSING = "echo tool 1.99.0", "echo tool 99.0.0", "exit 127"


@pytest.mark.parametrize(
    ("cargo", "cc", "message"),
    [
        (OLD, NEW, "Rust 1.100 or newer is needed: install it with rustup (cargo is 1.99.0)"),
        (MISSING, NEW, "Rust 1.100 or newer is needed: install it with rustup (cargo is missing)"),
        (NEW, MISSING, "a C compiler is needed: install gcc or clang (cc is missing)"),
    ],
)
def test_missing_prerequisite_is_named_before_installation(tmp_path: Path, cargo: str, cc: str, message: str) -> None:
    for name in ("Makefile", "Cargo.toml", ".python-version"):
        shutil.copy(ROOT / name, tmp_path)
    shutil.copytree(ROOT / "make", tmp_path / "make")
    for folder in ("bin", "rust/core", "rust/python"):
        (tmp_path / folder).mkdir(parents=True)
    for name, command in {"cargo": cargo, "rustc": NEW, "cc": cc}.items():
        (tmp_path / "bin" / name).write_text(f"#!/bin/sh\n{command}\n")
        (tmp_path / "bin" / name).chmod(0o755)
    environment = os.environ | {"PATH": f"{tmp_path / 'bin'}:{os.environ['PATH']}"}
    done = subprocess.run(["make", "serve"], cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=60)
    assert done.returncode != 0
    assert f"make: {message}" in done.stderr.splitlines()
    assert not (tmp_path / ".venv").exists()


def test_missing_tool_for_windows_is_named_before_installation(tmp_path: Path) -> None:
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / "make", tmp_path / "make")
    command = [str(shutil.which("make")), "test-windows"]
    done = subprocess.run(
        command, cwd=tmp_path, env={"PATH": str(tmp_path)}, capture_output=True, text=True, timeout=60
    )
    assert (done.returncode, "make: test-windows needs micromamba on PATH" in done.stderr) == (2, True)
    assert not (tmp_path / ".venv").exists()


def test_help_begins_with_the_targets_of_a_newcomer() -> None:
    lines = subprocess.check_output(["make", "--no-print-directory", "help"], cwd=ROOT, text=True).splitlines()
    assert [line.partition(":")[0] for line in lines[:2]] == ["make serve", "make test"]


@pytest.mark.parametrize("broken", ["test-windows-reactor", "test-slow", "test-whole", "none"])
def test_all_runs_every_part_and_names_the_failed_one(tmp_path: Path, broken: str) -> None:
    (tmp_path / "part").write_text(f'echo "$2"; test "$2" != {broken}')
    command = ["make", "--silent", "--assume-old=verify", "test-all", f"OTHER_MAKE=sh {tmp_path / 'part'}"]
    done = subprocess.run(command, cwd=ROOT, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True)
    assert done.stdout.split() == ["test-windows-reactor", "test-slow", "test-whole"]
    assert (done.returncode != 0) == (f"test-all failed: {broken}\n" in done.stderr) == (broken != "none")


@pytest.mark.parametrize("broken", ["slow tests/chaos", "slow tests/simulation", "ignore", "none"])
def test_slow_fails_with_any_of_its_jobs(tmp_path: Path, broken: str) -> None:
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / "make", tmp_path / "make")
    (tmp_path / "job").write_text(f'case "$*" in *"{broken}"*) exit 1;; esac')
    ready = [f"--assume-old={each}" for each in ("extension", ".venv/.test-tools", ".venv/.tests", "last-version")]
    command = ["make", *ready, "test-slow", "OTHER_MAKE=sh job", "PYTEST=sh job"]
    done = subprocess.run(command, cwd=tmp_path, env={"PATH": os.environ["PATH"]}, capture_output=True)
    assert (done.returncode == 0) == (broken == "none")


@pytest.mark.parametrize("broken", ["rust-tests", "tests/simulation --num", "--ignore-glob=tests/simulation", "none"])
def test_test_runs_all_its_parts_and_fails_with_any(tmp_path: Path, broken: str) -> None:
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / "make", tmp_path / "make")
    (tmp_path / ".venv").mkdir()
    (tmp_path / "job").write_text(f'echo >>jobs; echo test result; case "$*" in *"{broken}"*) exit 1;; esac')
    command = ["make", "--assume-old=extension", "test", "OTHER_MAKE=sh job", "PYTEST=sh job"]
    done = subprocess.run(command, cwd=tmp_path, env={"PATH": os.environ["PATH"]}, capture_output=True)
    assert (done.returncode == 0, (tmp_path / "jobs").read_text()) == (broken == "none", 4 * "\n")


def test_main_cases_exist() -> None:
    command = ["make", "--silent", "--eval=show: ; @echo $(MAIN_CASES)", "show"]
    files = subprocess.check_output(command, cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True).split()
    assert files
    assert [each for each in files if not (ROOT / each).exists()] == []
