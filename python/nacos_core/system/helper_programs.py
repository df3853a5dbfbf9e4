"""Programs of this package that run in processes of their own.

Such a process may start months after its node, when another version is installed. So the node reads the sources at
its start, and the process imports them from the first line of its input.
"""

import sys
from functools import cache
from pathlib import Path
from typing import Final

import msgspec

_PACKAGE: Final = Path(__file__).parents[1]
_LOADER: Final = """
import importlib.util, json, sys
main, sources = json.loads(sys.stdin.buffer.readline())

class Loader:
    def find_spec(self, name, path, target=None):
        is_package = any(each.startswith(name + ".") for each in sources)
        if is_package or name in sources:
            return importlib.util.spec_from_loader(name, self, is_package=is_package)

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        exec(compile(sources.get(module.__name__, ""), module.__name__, "exec"), vars(module))

sys.meta_path.insert(0, Loader())
exec(compile(sources[main], main, "exec"))
"""


def has_interpreter() -> bool:
    """Return whether a program can be started. In a frozen application, ``sys.executable`` is that application."""
    return bool(sys.executable) and not getattr(sys, "frozen", False)


def build_command(*arguments: str) -> list[str]:
    """Return the command line of a process whose input begins with the result of ``read_program``."""
    return [sys.executable, "-P", "-c", _LOADER, *arguments]


@cache
def read_program(main: str, *needed: str) -> bytes:
    """Return a program as one line. The arguments are patterns of files in this package; it can import no others."""
    paths = [path for pattern in (main, *needed) for path in _PACKAGE.glob(pattern)]
    sources = {_name_module(path): path.read_text(encoding="utf-8") for path in paths}
    return msgspec.json.encode((_name_module(_PACKAGE / main), sources)) + b"\n"


def _name_module(path: Path) -> str:
    return ".".join(path.relative_to(_PACKAGE.parent).with_suffix("").parts).removesuffix(".__init__")
