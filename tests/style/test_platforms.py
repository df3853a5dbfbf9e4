"""Only ``system/platforms`` knows the operating systems. `make verify` also checks the types for each of them."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

import nacos_core

SOURCE = Path(nacos_core.__file__).parent
EXEMPT = (SOURCE / "system/platforms", SOURCE / "container")  # the image always has Linux
MODULES = {"platform", "ctypes", "fcntl", "resource", "select", "termios", "pwd", "grp", "msvcrt", "winreg", "_winapi"}
NAMES = {"sys.platform", "os.name", "os.uname", "os.fsync", "socket.SO_REUSEADDR", "signal.SIGTERM"}
"""Questions for the system, and names that exist on all systems but do not do the same."""
PROBED = {"os", "socket", "signal", "time", "errno", "stat", "subprocess"}


def find_dependences(code: str) -> list[str]:
    found = []
    for node in ast.walk(ast.parse(code)):
        match node:
            case ast.Import(names):
                found += [each.name for each in names if each.name.partition(".")[0] in MODULES]
            case ast.ImportFrom(str(module), names):
                found += [module for each in names if module in MODULES or f"{module}.{each.name}" in NAMES]
            case ast.Attribute(ast.Name(module), name) if f"{module}.{name}" in NAMES:
                found.append(f"{module}.{name}")
            case ast.Call(ast.Name("hasattr" | "getattr"), [ast.Name(module), *_]) if module in PROBED:
                found.append(ast.unparse(node))
            case ast.Constant(str(text)) if text.startswith(("/proc/", "/sys/", "/dev/fd", "/dev/tty")):
                found.append(text)
    return found


def test_no_other_module_depends_on_the_system() -> None:
    paths = [path for path in SOURCE.rglob("*.py") if path.parent not in EXEMPT]
    assert len(paths) > 500
    assert {path: found for path in paths if (found := find_dependences(path.read_text()))} == {}


@pytest.mark.parametrize(
    "code",
    ["sys.platform", "from sys import platform", "import fcntl", "hasattr(os, 'fork')", "open(f'/proc/{it}/stat')"],
)
def test_each_kind_of_dependence_is_found(code: str) -> None:
    assert find_dependences(code)


def test_platform_needs_neither_trio_nor_the_core() -> None:
    program = "import sys, nacos_core.system.platforms; print({'trio', 'anyio', 'nacos_core._core'} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "set()\n"
