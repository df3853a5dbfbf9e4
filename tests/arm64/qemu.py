"""Run the wheel for arm64 Linux under qemu: ``make test-arm64``.

The arguments are the folder that keeps the interpreter, and the wheel. Further arguments are for pytest.
"""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from support.node_process import clean_environment

TESTS = Path(__file__).parents[1]
PYTHON_VARIABLE = "NACOS_TEST_ARM64_PYTHON"
PYTHON_VERSION = "3.14"
PACKAGES = (f"python={PYTHON_VERSION}", "sysroot_linux-aarch64=2.17")
"""The oldest Python and the oldest glibc that the wheel supports."""


def install_python(folder: Path) -> Path:
    """Install CPython for arm64 unless it is there, and return a script that starts it."""
    script = folder / "bin" / "emulated-python"
    if script.exists():
        return script
    shutil.rmtree(folder, ignore_errors=True)
    conda = ["micromamba", "create", "--quiet", "--yes", "--channel", "conda-forge", "--platform", "linux-aarch64"]
    subprocess.run([*conda, "--prefix", folder, *PACKAGES], check=True)
    # qemu's default processor has features that are slow to emulate.
    qemu = shlex.join(["qemu-aarch64", "-cpu", "neoverse-n1", "-L", f"{folder}/aarch64-conda-linux-gnu/sysroot"])
    python = shlex.quote(f"{folder}/bin/python{PYTHON_VERSION}")
    # `-0` makes the script `sys.executable`. So Python can start itself, although the kernel cannot run arm64 programs.
    script.write_text(f'#!/bin/sh\nexec {qemu} -0 "$0" {python} "$@"\n')
    script.chmod(0o755)
    return script


def install_wheel(wheel: Path, base: Path, folder: Path) -> Path:
    """Install the wheel and the test tools into a virtual environment, and return its interpreter."""
    python = folder / "bin" / "python"
    if not (folder / "bin" / "pip").exists():
        subprocess.run([base, "-m", "venv", "--clear", folder], check=True)
    install = [python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:"]
    subprocess.run([*install, "--force-reinstall", "--no-deps", wheel], check=True)  # it may have the same version
    subprocess.run([*install, wheel, "--requirement", TESTS / "installed" / "requirements.txt"], check=True)
    return python


def main(folder: Path, wheel: Path, *arguments: str) -> int:
    python = install_wheel(wheel, install_python(folder / "python"), folder / "venv")
    environment = clean_environment() | {"PYTHONPATH": str(TESTS / "support" / "offline")}
    emulated = [python, "-m", "pytest", "-c", TESTS / "installed" / "installed.ini", TESTS / "installed", *arguments]
    mixed = [sys.executable, "-m", "pytest", TESTS / "arm64", *arguments]
    codes = [
        subprocess.call(emulated, env=environment),
        subprocess.call(mixed, env=os.environ | {PYTHON_VARIABLE: str(python)}),
    ]
    return int(any(codes))


if __name__ == "__main__":
    raise SystemExit(main(Path(sys.argv[1]).absolute(), Path(sys.argv[2]), *sys.argv[3:]))
