"""Skipped tests are listed at the end of a run, and fail it with CI=true."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import TESTS
from support.patience import PATIENCE_S

FILES = {
    "test_some.py": """
import sys, pytest
from support.tools import need

@pytest.fixture(scope="module")
def tool(): need(sys.executable, "absent-tool", "other-tool")

def test_one(tool): pass
def test_two(tool): pass
def test_in_body(): need("absent-tool", "other-tool")
@pytest.mark.skipif(True, reason="needs another system")
def test_marked(): pass
def test_with_tool(): need(sys.executable)
@pytest.mark.xfail
def test_expected_failure(): assert False
""",
    "test_import.py": "import pytest; pytest.importorskip('absent_module', reason='needs a module')",
    "test_module.py": "from support.tools import need; need('absent-tool', 'other-tool')",
}
WORKERS = pytest.mark.parametrize("options", [(), ("-p", "xdist.plugin", "-n", "2")], ids=["alone", "xdist"])


def run(folder: Path, options: tuple[str, ...], ci: str) -> subprocess.CompletedProcess[str]:
    for name, text in FILES.items():
        (folder / name).write_text(text)
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    kept["PYTEST_DEBUG_TEMPROOT"] = os.environ["PYTEST_DEBUG_TEMPROOT"]
    path = os.pathsep.join([str(TESTS), kept["PYTHONPATH"]])
    return subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "support.skips", "--continue-on-collection-errors", *options],
        cwd=folder,
        env=kept | {"CI": ci, "PYTHONPATH": path, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )


def test_this_run_uses_the_plugin(pytestconfig: pytest.Config) -> None:
    assert pytestconfig.pluginmanager.has_plugin("support.skips")


@pytest.mark.sweep(1)
@pytest.mark.thorough
@WORKERS
def test_run_ends_with_the_skipped_groups(tmp_path: Path, options: tuple[str, ...]) -> None:
    done = run(tmp_path, options, ci="")
    assert done.returncode == 0, done.stdout
    assert done.stdout.partition("NOT TESTED")[2].splitlines()[1:-1] == [
        "needs a module",
        "    test_import.py: all tests",
        "needs absent-tool, other-tool on PATH",
        "    test_module.py: all tests",
        "    test_some.py: 3 tests",
        "needs another system",
        "    test_some.py: 1 test",
    ]


@pytest.mark.sweep(1)
@pytest.mark.thorough
@WORKERS
def test_every_skip_fails_in_ci(tmp_path: Path, options: tuple[str, ...]) -> None:
    done = run(tmp_path, options, ci="true")
    assert done.returncode == 1, done.stdout
    assert done.stdout.splitlines()[-1].startswith("1 failed, 1 passed, 1 xfailed, 5 errors in ")
    for reason in ("needs a module", "needs absent-tool, other-tool on PATH", "needs another system"):
        assert f"with CI=true no test may be skipped: {reason}" in done.stdout
