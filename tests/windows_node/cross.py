"""Compiles the wheel for Windows on Linux, without optimization."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
TARGET = "x86_64-pc-windows-gnu"


def build_wheel(folder: Path) -> Path:
    """Return the wheel of the working tree. Rust needs its libraries for TARGET, as from `make rust-targets`."""
    built = folder / "built"
    shutil.rmtree(built, ignore_errors=True)
    environment = {name: value for name, value in os.environ.items() if name not in ("PYO3_PYTHON", "VIRTUAL_ENV")}
    environment["CARGO_TARGET_DIR"] = str(folder / "cargo")
    command = [str(Path(sys.executable).with_name("maturin")), "build", "--locked", "--profile", "quick", "--strip"]
    for crate in ("nacos-core", "nacos-core-python"):
        command += ["--config", f"profile.quick.package.{crate}.opt-level=0"]
    subprocess.run([*command, "--target", TARGET, "--out", str(built)], cwd=ROOT, env=environment, check=True)
    (wheel,) = built.iterdir()
    return wheel
