"""Test the node for Windows in Wine 10: ``make test-windows-node``."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from support.node_process import NodeProcess
from windows.wine import Wine, start_wine, to_windows
from windows_node.cross import build_wheel

HERE = Path(__file__).parent
TESTS = HERE.parent
WINE_VARIABLE = "NACOS_TEST_WINE"
"""For the tests on Linux: the command of Python in Wine and its environment, as JSON."""

_OF_CHECKOUT = ["-c", to_windows(TESTS.parent / "pyproject.toml"), "-p", "windows_node.needs_unix"]
_OF_CHECKOUT += ["-o", "addopts=--import-mode=importlib --strict-markers -p no:cacheprovider"]
_OF_CHECKOUT += ["-m", "not (slow or external or upgrade)"]
IN_WINE = {
    "installed": ["-c", to_windows(TESTS / "installed" / "installed.ini"), to_windows(TESTS / "installed")],
    "fixtures": [*_OF_CHECKOUT, to_windows(TESTS / "testing")],
    "wire": [*_OF_CHECKOUT, *sorted({to_windows(test.parent) for test in TESTS.rglob("wire/test_*.py")})],
}
"""The arguments of pytest for each part that runs in Wine. The others use a node in Wine from Linux."""


def run_part(wine: Wine, part: str, arguments: list[str]) -> int:
    if part in IN_WINE:
        return wine.run_python("-m", "pytest", *IN_WINE[part], *arguments, NACOS_TEST_SWEEPS="part")
    pytest = [sys.executable, "-m", "pytest", *arguments]
    if part == "linux":
        described = json.dumps([wine.command, wine.environment])
        return subprocess.call([*pytest, HERE], env=os.environ | {WINE_VARIABLE: described})
    command = [*wine.command, "-m", "nacos_core"]
    with (
        tempfile.TemporaryDirectory() as data,
        NodeProcess(Path(data), "--threads", "4", command=command, environment=wine.environment) as node,
    ):
        environment = os.environ | {"NACOS_TEST_SERVER": node.address, "CI": "true"}  # a missing tool is a failure
        return subprocess.call([*pytest, f"{TESTS}/sdk/test_java.py::TestJava3"], env=environment)


def main() -> int:
    parts = [*IN_WINE, "linux", "java"]
    parser = argparse.ArgumentParser(description=__doc__, epilog="Further options are for pytest.", allow_abbrev=False)
    parser.add_argument("folder", type=Path, help="keeps the compiler, Wine and the interpreter")
    parser.add_argument("--wheel", type=Path, help="test this wheel instead of the working tree")
    parser.add_argument("--part", choices=parts, action="append", help="run only this part")
    options, for_pytest = parser.parse_known_args()
    folder = options.folder.absolute()
    wheel = options.wheel or build_wheel(folder)
    with start_wine(folder) as wine:
        wine.install(wheel, HERE / "requirements.txt")
        shutil.copy(HERE / "trio_in_wine.py", wine.packages)
        (wine.packages / "trio_in_wine.pth").write_text("import trio_in_wine\n")
        failed = [part for part in options.part or parts if run_part(wine, part, for_pytest)]
    print(f"make: these parts have failed: {', '.join(failed)}" if failed else "All parts have passed.")
    return int(bool(failed))


if __name__ == "__main__":
    raise SystemExit(main())
