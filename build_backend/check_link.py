"""Checks that the extension in each native wheel can be loaded by the systems that the wheel's tag names.

It only reads the files, so it also works for the wheels of other systems. Linkers accept any unknown symbol in an
extension, because Python supplies its own at import. So a function that a system lacks would fail only at that import.
"""

import argparse
import re
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import lief
from lief import ELF, PE, MachO

ENTRY = "PyInit__core"
EXTENSION = re.compile(r"nacos_core/_core\.(abi3\.so|pyd)")
OF_PYTHON = re.compile(r"_*Py\w+")
PLATFORM = re.compile(r"(?P<system>manylinux|musllinux|macosx|win)(_(?P<major>\d+)_(?P<minor>\d+))?_(?P<processor>\w+)")
PROCESSORS = {"X86_64": ("x86_64", "amd64"), "ARM64": ("aarch64", "arm64")}
LIBRARIES = {
    "manylinux": re.compile(r"lib(c|m|dl|pthread|rt|util)\.so\.\d|ld-linux-.*"),
    "musllinux": re.compile(r"libc\.so|libc\.musl-.*"),
    "macosx": re.compile(r"/usr/lib/lib(System\.B|iconv\.2|charset\.1)\.dylib|@rpath/nacos_core\._core\.abi3\.so"),
    "win": re.compile(r"(?i)(python3|kernel32|ntdll|msvcrt|advapi32|ws2_32|userenv|bcrypt\w*|api-ms-win-.*)\.dll"),
}
"""The libraries that every installation of a system has. On macOS, the list of an extension starts with itself."""
Version = tuple[int, ...]


def check_linux(binary: ELF.Binary, oldest: Version, *, has_glibc: bool) -> Iterator[str]:
    """Yield the faults of an extension for Linux. musl has no versions that would show which symbols are its own."""
    page_bytes = 64 * 1024 if binary.header.machine_type == ELF.ARCH.AARCH64 else 4 * 1024
    if any(each.type == ELF.Segment.TYPE.LOAD and each.alignment < page_bytes for each in binary.segments):
        yield f"it is not aligned for pages of {page_bytes} bytes"
    for symbol in binary.imported_symbols:
        if not has_glibc or symbol.binding == ELF.Symbol.BINDING.WEAK or OF_PYTHON.fullmatch(symbol.name):
            continue
        if not (symbol.has_version and symbol.symbol_version.has_auxiliary_version):
            yield f"no library has {symbol.name}"
        elif read_version(needed := symbol.symbol_version.symbol_version_auxiliary.name) > oldest:
            yield f"{symbol.name} needs {needed}"


def read_version(text: str) -> Version:
    return tuple(map(int, re.findall(r"\d+", text)))[:2]


def check_macos(binary: MachO.Binary, oldest: Version) -> Iterator[str]:
    """Yield the faults of an extension for macOS."""
    needed = binary.build_version.minos if binary.has_build_version else binary.version_min.version
    if tuple(needed[:2]) > oldest:
        yield f"it needs macOS {needed[0]}.{needed[1]}"
    if binary.header.cpu_type == MachO.Header.CPU_TYPE.ARM64 and not binary.has_code_signature:
        yield "it has no signature, which arm64 requires"
    unbound = {each.symbol.name for each in binary.bindings if not each.has_library and not each.weak_import}
    for name in sorted(unbound):
        if not OF_PYTHON.fullmatch(name):
            yield f"no library has {name}"


def check_extension(binary: lief.Binary, platform: re.Match[str]) -> Iterator[str]:
    """Yield the faults of an extension for this platform."""
    system, oldest = platform["system"], (int(platform["major"] or 0), int(platform["minor"] or 0))
    match system, binary:
        case "manylinux" | "musllinux", ELF.Binary():
            yield from check_linux(binary, oldest, has_glibc=system == "manylinux")
        case "macosx", MachO.Binary():
            yield from check_macos(binary, oldest)
        case "win", PE.Binary():
            pass  # its linker refuses unknown symbols
        case _:
            yield f"it has the format {binary.format.name}"
    if platform["processor"] not in PROCESSORS.get(processor := binary.abstract.header.architecture.name, ()):
        yield f"it is for {processor}"
    if ENTRY not in (function.name.removeprefix("_") for function in binary.exported_functions):
        yield f"it does not export {ENTRY}"
    for library in binary.abstract.libraries:
        if not LIBRARIES[system].fullmatch(library):
            yield f"it needs the library {library}"


def check_wheel(wheel: Path) -> list[str]:
    """Return the faults of a native wheel."""
    tags = wheel.stem.rpartition("-")[2].split(".")
    platforms = list(filter(None, map(PLATFORM.fullmatch, tags)))
    if not platforms:
        return ["its platform is unknown, or package indexes refuse it"]
    with zipfile.ZipFile(wheel) as archive, TemporaryDirectory() as folder:
        names = list(filter(EXTENSION.fullmatch, archive.namelist()))
        binary = lief.parse(archive.extract(names[0], folder)) if len(names) == 1 else None
        if binary is None:
            return ["it must have one extension"]
        return [fault for platform in platforms for fault in check_extension(binary, platform)]


def main() -> int:
    """Check each wheel, and print the results."""
    lief.logging.disable()  # it complains that Zig gives no names to the local pointers of an extension for macOS
    parser = argparse.ArgumentParser(description="Check the extensions of native wheels without loading them.")
    parser.add_argument("wheels", nargs="+", type=Path)
    results = {wheel.name: check_wheel(wheel) for wheel in parser.parse_args().wheels}
    for name, faults in results.items():
        print(f"{name}: {'; '.join(faults) or 'is linked as its tag says'}")
    return int(any(results.values()))


if __name__ == "__main__":
    sys.exit(main())
