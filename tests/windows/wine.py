"""Run these tests with the Windows build of CPython in Wine, against a node of this checkout: ``make test-windows``.

The first argument is the folder that keeps Wine, its drive and the interpreter. Further arguments are for pytest.
"""

import locale
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from support.node_process import NodeProcess, clean_environment
from windows.programs import NODE_VARIABLE, PASSWORD
from windows.wine10 import find_wine

HERE = Path(__file__).parent
PYTHON_VERSION = "3.14"
LOCALE = os.environ.get("NACOS_TEST_WINDOWS_LOCALE", "C.UTF-8")
"""It selects the code page."""
ONLY_ON_WINDOWS = ("colorama", "cffi")
"""Dependencies of the test tools that pip does not download on another system."""


def create_node(folder: Path) -> NodeProcess:
    command = [sys.executable, "-m", "nacos_core"]
    return NodeProcess(folder, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD}, command=command)


def to_windows(path: Path) -> str:
    return f"Z:{path.absolute()}".replace("/", "\\")


class Wine:
    """A Windows of its own in a folder."""

    def __init__(self, folder: Path, program: Path) -> None:
        try:
            locale.setlocale(locale.LC_CTYPE, LOCALE)
        except locale.Error:  # Wine would allow only ASCII in file names
            raise SystemExit(f"make: the locale {LOCALE} is not installed: generate it with locale-gen") from None
        folder.mkdir(parents=True, exist_ok=True)
        self._folder = folder
        self._python = folder / "python" / "python.exe"
        self.command = [str(program), str(self._python)]
        self.packages = self._python.parent / "Lib" / "site-packages"
        of_linux = ("PIP_", "VIRTUAL", "PYTHON")
        kept = {name: value for name, value in clean_environment().items() if not name.startswith(of_linux)}
        self.environment = kept | {
            "WINEPREFIX": str(folder / "wine"),
            "WINEDEBUG": "-all",
            # No .NET, browser, debugger or menus, and no WMI, which crashes the module ``platform``.
            "WINEDLLOVERRIDES": "mscoree=;mshtml=;winedbg.exe=;winemenubuilder.exe=;wbemprox=",
            "LC_ALL": LOCALE,
            "PYTHONPATH": to_windows(HERE.parent / "support" / "offline"),
            "DISPLAY": "",
        }

    def run_python(self, *arguments: str, **environment: str) -> int:
        """Run the interpreter. Its output passes through a pipe, because Wine cannot use all kinds of files for it."""
        with subprocess.Popen(
            [*self.command, *arguments],
            env=self.environment | environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        ) as process:
            assert process.stdout is not None
            while piece := os.read(process.stdout.fileno(), 4096):
                sys.stdout.buffer.write(piece)
                sys.stdout.flush()
        return process.returncode

    def install(self, wheel: Path, tools: Path) -> None:
        """Install the interpreter and the test tools unless they are there, and the wheel."""
        downloads, stamp = self._folder / "downloads", self._folder / "installed"
        wanted = f"{PYTHON_VERSION}\n{tools.read_text()}{(HERE.parents[1] / 'pyproject.toml').read_text()}"
        if not stamp.exists() or stamp.read_text() != wanted:
            stamp.unlink(missing_ok=True)
            shutil.rmtree(self._python.parent, ignore_errors=True)
            conda = ["micromamba", "create", "--quiet", "--yes", "--channel", "conda-forge", "--platform", "win-64"]
            subprocess.run([*conda, "--prefix", str(self._python.parent), f"python={PYTHON_VERSION}"], check=True)
            download = [sys.executable, "-m", "pip", "download", "--quiet", "--dest", str(downloads)]
            download += ["--platform", "win_amd64", "--python-version", PYTHON_VERSION, "--only-binary", ":all:"]
            subprocess.run([*download, "--requirement", str(tools), str(wheel), *ONLY_ON_WINDOWS], check=True)
            self._run_module("ensurepip")
            self._pip("--find-links", to_windows(downloads), "--requirement", to_windows(tools), to_windows(wheel))
            stamp.write_text(wanted)
        else:
            self._pip("--force-reinstall", "--no-deps", "--no-compile", to_windows(wheel))

    def _pip(self, *arguments: str) -> None:
        self._run_module("pip", "install", "--quiet", "--no-index", "--no-warn-script-location", *arguments)

    def _run_module(self, *arguments: str) -> None:
        if self.run_python("-m", *arguments):
            raise SystemExit(f"make: `python -m {arguments[0]}` has failed in Wine")


@contextmanager
def start_wine(folder: Path) -> Iterator[Wine]:
    """Keep Wine's services running. Started by a program of a test, they would keep that program's pipes open."""
    loader, server = find_wine(folder / "debian")
    wine = Wine(folder, loader)
    Path(wine.environment["WINEPREFIX"]).mkdir(exist_ok=True)
    log = folder / "wine.log"
    try:
        with log.open("w") as output:
            start = partial(
                subprocess.call, env=wine.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
            start([server, "--persistent"])  # it may be running
            if start([loader, "wineboot"]):
                raise SystemExit(f"make: {loader} does not start:\n{log.read_text(errors='replace')}")
        yield wine
    finally:
        subprocess.run([server, "--kill"], env=wine.environment, check=False)


def build_pure_wheel(built: Path) -> Path:
    shutil.rmtree(built, ignore_errors=True)
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(built)]
    subprocess.run(build, cwd=HERE.parents[1], check=True)
    (wheel,) = built.iterdir()
    return wheel


def main(folder: str, *arguments: str) -> int:
    place = Path(folder).absolute()
    with start_wine(place) as wine:
        wine.install(build_pure_wheel(place / "built"), HERE / "requirements.txt")
        with tempfile.TemporaryDirectory() as data, create_node(Path(data)) as node:
            options = ["-c", to_windows(HERE / "windows.ini"), to_windows(HERE), *arguments]
            return wine.run_python("-m", "pytest", *options, **{NODE_VARIABLE: node.address})


if __name__ == "__main__":
    raise SystemExit(main(*sys.argv[1:]))
