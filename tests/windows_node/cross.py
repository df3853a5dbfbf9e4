"""Compiles the wheel for Windows on Linux, without optimization."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
TARGET = "x86_64-pc-windows-gnu"
RUST_VERSION = "1.95.0"


def prepare_rust(folder: Path) -> dict[str, str]:
    """Return the variables with which Cargo compiles for Windows.

    Without `rustup target add`, install a Rust of its own, which compiles the standard library from its source.
    """
    ask = ["rustc", "--print", "target-libdir", "--target", TARGET]
    if Path(subprocess.check_output(ask, text=True).strip()).exists():
        return {}
    libraries = folder / "lib" / "rustlib"
    objects = libraries / TARGET / "lib"
    environment = {
        "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
        "RUSTC_BOOTSTRAP": "1",
        "CARGO_UNSTABLE_BUILD_STD": "std,panic_unwind",
    }
    if not (objects / "rsend.o").exists():
        shutil.rmtree(folder, ignore_errors=True)
        packages = [f"{name}={RUST_VERSION}" for name in ("rust", "rust-std-x86_64-unknown-linux-gnu", "rust-src")]
        conda = ["micromamba", "create", "--quiet", "--yes", "--channel", "conda-forge", "--no-deps"]
        subprocess.run([*conda, "--prefix", str(folder), *packages], check=True)
        objects.mkdir(parents=True)
        for name in ("rsbegin", "rsend"):  # Cargo does not build these
            source = libraries / "src" / "rust" / "library" / "rtstartup" / f"{name}.rs"
            command = ["rustc", "--target", TARGET, "--emit=obj", "-o", str(objects / f"{name}.o"), str(source)]
            subprocess.run(command, env=os.environ | environment, check=True)
    return environment


def build_wheel(folder: Path) -> Path:
    """Return the wheel of the working tree."""
    built = folder / "built"
    shutil.rmtree(built, ignore_errors=True)
    environment = {name: value for name, value in os.environ.items() if name not in ("PYO3_PYTHON", "VIRTUAL_ENV")}
    environment |= prepare_rust(folder / "rust") | {"CARGO_TARGET_DIR": str(folder / "cargo")}
    command = [str(Path(sys.executable).with_name("maturin")), "build", "--locked", "--profile", "quick", "--strip"]
    for crate in ("nacos-core", "nacos-core-python"):
        command += ["--config", f"profile.quick.package.{crate}.opt-level=0"]
    subprocess.run([*command, "--target", TARGET, "--out", str(built)], cwd=ROOT, env=environment, check=True)
    (wheel,) = built.iterdir()
    return wheel
