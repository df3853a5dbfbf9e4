"""Finds Wine 10. Wine 8 lacks CopyFile2, which CPython calls, and cannot load extensions that are written in Rust."""

import re
import shutil
import subprocess
from pathlib import Path

PACKAGES = ("wine64", "libwine", "libc6", "libgcc-s1", "libunwind8", "liblzma5", "libz-mingw-w64")
RELEASE = "trixie"
"""Debian 13."""


def find_wine(folder: Path) -> tuple[Path, Path]:
    """Return the loader and the server: those on PATH, or else those of Debian 13, unpacked into the folder."""
    loader, server = shutil.which("wine"), shutil.which("wineserver")
    if loader and server:
        version = subprocess.run([loader, "--version"], capture_output=True, text=True, check=True).stdout
        if int(re.findall(r"\d+", version)[0]) >= 10:
            return Path(loader), Path(server)
    programs = folder / "usr" / "lib" / "wine"
    if not (programs / "wineserver").is_symlink():
        if not (shutil.which("apt-get") and shutil.which("patchelf")):
            raise SystemExit("make: install Wine 10, or on Debian 12 only patchelf (docs/development/systems.md)")
        shutil.rmtree(folder, ignore_errors=True)
        for package in _download(folder / "apt"):
            subprocess.run(["dpkg-deb", "--extract", package, folder], check=True)
        shutil.rmtree(folder / "apt")
        _relocate(folder / "usr")
    tables = folder / "usr" / "share" / "wine" / "wine"
    if not tables.exists():
        tables.symlink_to(".")  # the server seeks nls/l_intl.nls there, and then only in the folders of the system
    return programs / "wine64", programs / "wineserver"


def _download(folder: Path) -> list[Path]:
    """Download the packages from the mirror that this machine uses, without changing the lists of its apt."""
    ask = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian"]
    mirrors = subprocess.check_output(ask, text=True).split()
    if not mirrors:
        raise SystemExit("make: apt knows no mirror of Debian: run `apt-get update`, or install Wine 10")
    (folder / "lists" / "partial").mkdir(parents=True)
    keys = "/usr/share/keyrings/debian-archive-keyring.gpg"
    (folder / "sources.list").write_text(f"deb [signed-by={keys}] {mirrors[0]} {RELEASE} main\n")
    options = {
        "Dir::Etc::SourceList": folder / "sources.list",
        "Dir::Etc::SourceParts": "-",
        "Dir::State::Lists": folder / "lists",
        "Dir::Cache": folder,
    }
    apt = ["apt-get", "-qq", *(f"-o{name}={value}" for name, value in options.items())]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "download", *(f"{name}/{RELEASE}" for name in PACKAGES)], cwd=folder, check=True)
    return list(folder.glob("*.deb"))


def _relocate(usr: Path) -> None:
    """Let the programs use the glibc beside them, and do the work of the packages' install scripts."""
    programs, libraries = usr / "lib" / "wine", usr / "lib" / "x86_64-linux-gnu"
    patch = ["patchelf", "--set-interpreter", libraries / "ld-linux-x86-64.so.2", "--force-rpath"]
    for name in ("wine64", "wineserver64"):
        subprocess.run([*patch, "--set-rpath", libraries, programs / name], check=True)
    zlib = bytearray((usr / "x86_64-w64-mingw32" / "lib" / "zlib1.dll").read_bytes())
    zlib[64:96] = b"Wine builtin DLL".ljust(32, b"\0")
    (libraries / "wine" / "x86_64-windows" / "zlib1.dll").write_bytes(zlib)
    (programs / "wineserver").unlink()  # a script that starts the server of the machine
    (programs / "wineserver").symlink_to("wineserver64")
