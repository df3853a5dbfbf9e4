"""Starts the programs of this package that run in processes of their own.

A program is a module with a function ``main``. Its process may start months after its node, when another version is
installed. So the node reads the sources at its start, and the process imports them from the first line of its input.
It takes the compiled form of a module from the disk only if the source there is still the same.

The client starts programs too, also where trio is not installed.
"""

import logging
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    import trio

    from nacos_core.system.services import OpenProcess

_PACKAGE: Final = Path(__file__).parents[1]
_PLATFORMS: Final = "nacos_core.system.platforms"
_CAUSE: Final = "cause: "
_LOADER: Final = f"""
import gc, importlib.machinery, importlib.util, json, os, sys

def report(kind, error, trace):
    while trace.tb_next:
        trace = trace.tb_next
    place = f"{{trace.tb_frame.f_globals.get('__name__')}}, line {{trace.tb_lineno}}"
    text = f": {{error}}" if isinstance(error, (ImportError, OSError)) else ""  # other texts may quote a content
    os.write(2, f"\\n{_CAUSE}{{kind.__name__}} in {{place}}{{text}}\\n".encode(errors="replace"))

sys.excepthook = report
main, sources, folder = json.loads(sys.stdin.buffer.readline())

class Loader:
    def find_spec(self, name, path, target=None):
        is_package = any(each.startswith(name + ".") for each in sources)
        if is_package or name in sources:
            return importlib.util.spec_from_loader(name, self, is_package=is_package)

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        name, source = module.__name__, sources.get(module.__name__, "")
        exec(load_compiled(name, source) or compile(source, name, "exec"), vars(module))

def load_compiled(name, source):
    installed = importlib.machinery.SourceFileLoader(name, os.path.join(folder, *name.split(".")) + ".py")
    try:
        code = installed.get_code(name)
        return code if installed.get_source(name) == source else None
    except Exception:  # another version is installed, or none
        return None

sys.meta_path.insert(0, Loader())
gc.disable()
program = importlib.import_module(main)
gc.freeze()
gc.enable()
gc.set_threshold(20_000)  # a tree has many objects, but no cycles
if sys.argv[1:]:
    sys.stderr = None  # nobody reads the pipe before the end, so warnings could fill it
    importlib.import_module("{_PLATFORMS}").PLATFORM.confine(int(sys.argv[2]))
    program.main(float(sys.argv[1]))
else:
    program.main()
"""

# Parsing the sources would delay the start of every node. A test compares these patterns with the parser.
_FOR_TYPES: Final = re.compile(r"\nif TYPE_CHECKING:\n(?:    .*\n|\n)*")
_IMPORT: Final = re.compile(r"from (nacos_core[\w.]*) import (\([^)]*\)|.*)")
_IMPORTED_NAME: Final = re.compile(r"(?:^|[(,])\s*(\w+)")

_logger = logging.getLogger(__name__)


class Limits(NamedTuple):
    """The limits of a program whose cost a user chooses. Its ``main`` gets ``cpu_seconds``."""

    cpu_seconds: float
    """For each piece of work. The program starts the timer, because only it knows where a piece begins."""
    memory_bytes: int
    """The address space."""


class NoInterpreter(OSError):
    """No program can be started. See ``has_interpreter``."""


def has_interpreter() -> bool:
    """Return whether a program can be started. In a frozen application, ``sys.executable`` is that application."""
    return bool(sys.executable) and not getattr(sys, "frozen", False)


class HelperProgram:
    """A program as it was installed at its first use in this process. Each way to start it may raise ``OSError``.

    Args:
        module: its full name. The program can import the modules that ``find_sources`` returns.
        title: names it in errors, such as "the comparison".
    """

    def __init__(self, module: str, title: str) -> None:
        self._title = title
        self.first_line = _encode_sources(module)
        """The input of a process must begin with this."""

    async def start(self, open_process: OpenProcess, limits: Limits) -> trio.Process:
        """Start a process for many requests. The caller sends ``first_line`` with the first one."""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return await open_process(self._build_command(limits), **pipes, **PLATFORM.apart_from_terminal)

    async def run(self, request: bytes, limits: Limits | None = None) -> subprocess.CompletedProcess[bytes]:
        """Run the program to its end, for a node. Cancellation kills it."""
        import trio

        ended = await trio.run_process(
            self._build_command(limits),
            stdin=self.first_line + request,
            capture_stdout=True,
            capture_stderr=True,
            check=False,
            deliver_cancel=_kill,
            **PLATFORM.apart_from_terminal,
        )
        if ended.returncode:
            self.log_end(ended.returncode, ended.stderr, limits)
        return ended

    def log_end(self, code: int, errors: bytes, limits: Limits | None) -> None:
        """Log why a process has ended without an answer. ``errors`` is its standard error."""
        lines = errors.decode(errors="replace").splitlines()
        cause = next((each.removeprefix(_CAUSE) for each in reversed(lines) if each.startswith(_CAUSE)), "")
        if not cause and code < 0:
            cause = f"the signal {-code} ({signal.strsignal(-code)})"
        if limits is not None and (limit := PLATFORM.explain_exit(code, limits.cpu_seconds)):
            cause = f"{cause}: {limit}" if cause else limit
        _logger.warning("the process for %s ended with code %d: %s", self._title, code, cause or "it names no cause")

    def run_blocking(self, requests: bytes, limits: Limits) -> subprocess.CompletedProcess[bytes]:
        """Run the program to its end, for a command. It stays at the terminal, so Ctrl-C ends both."""
        ended = subprocess.run(self._build_command(limits), input=self.first_line + requests, capture_output=True)
        if _CAUSE.encode() in ended.stderr and ended.returncode == 1:  # its caller explains limits and signals
            self.log_end(ended.returncode, ended.stderr, limits)
        return ended

    def _build_command(self, limits: Limits | None) -> list[str]:
        if not has_interpreter():
            raise NoInterpreter(f"there is no Python interpreter to start {self._title}")
        arguments = [] if limits is None else [f"{limits.cpu_seconds:g}", str(limits.memory_bytes)]
        return [sys.executable, "-P", "-c", _LOADER, *arguments]


async def _kill(process: trio.Process) -> None:
    process.kill()


@cache
def _encode_sources(module: str) -> bytes:
    return msgspec.json.encode((module, find_sources(module), str(_PACKAGE.parent))) + b"\n"


def find_sources(module: str) -> dict[str, str]:
    """Return the sources of a module and of all that it imports from this package, also in functions, by their names.

    The ``__init__.py`` of a package counts only if a name is imported from it. Otherwise the package is empty.
    """
    sources: dict[str, str] = {}
    waiting = [module, _PLATFORMS]
    while waiting:
        name = waiting.pop()
        if name in sources:
            continue
        source = _read_source(name)
        if source is not None:
            sources[name] = source
            waiting += _list_imports(source)
    return sources


def _list_imports(source: str) -> Iterator[str]:
    """Yield the modules of this package that a source imports when it runs."""
    for parent, listed in _IMPORT.findall(_FOR_TYPES.sub("\n", source)):
        if not _is_package(parent):
            yield parent
            continue
        for name in _IMPORTED_NAME.findall(listed):
            # The file system may ignore case, and then has the module ``trial`` for the class ``Trial``.
            is_module = name.islower() and _find_path(f"{parent}.{name}").exists()
            yield f"{parent}.{name}" if is_module else parent


@cache
def _is_package(module: str) -> bool:
    return _PACKAGE.parent.joinpath(*module.split(".")).is_dir()


def _find_path(module: str) -> Path:
    path = _PACKAGE.parent.joinpath(*module.split("."))
    return path / "__init__.py" if _is_package(module) else path.with_suffix(".py")


def _read_source(module: str) -> str | None:
    """Return the source of a module, or None if it has none, as in a frozen application."""
    try:
        return _find_path(module).read_text(encoding="utf-8")
    except FileNotFoundError, NotADirectoryError:
        return None
