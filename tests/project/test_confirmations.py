"""The marker `confirms` hides no objection that a test does not need, and each code has a test of its own."""

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import get_args

import pytest

from nacos_core.common.objections import ObjectionCode
from support.patience import PATIENCE_S

TESTS = Path(__file__).parents[1]
MARKER = "pytest.mark.confirms"
WRITE = """
from nacos_core.common.objections import Objection
from nacos_core.server import objections

def write():
    objections.require_confirmed([Objection("empties", "it becomes empty")], frozenset())
"""


@pytest.mark.parametrize(
    ("test", "code", "printed"),
    [
        (f"@{MARKER}('empties')\ndef test_a(): write()", 0, "1 passed"),
        (f"@{MARKER}('empties', 'cuts-off')\ndef test_a(): write()", 1, "no write has met cuts-off"),
        (f"pytestmark = {MARKER}('empties')\ndef test_a(): write()", 4, "on the tests that need it"),
        (f"@{MARKER}('empties')\nclass TestA:\n    def test_a(self): write()", 4, "on the tests that need it"),
    ],
    ids=["used", "unused", "module", "class"],
)
@pytest.mark.sweep(2)
def test_marker_is_refused_where_it_is_not_needed(tmp_path, test, code, printed):
    (tmp_path / "test_marked.py").write_text(f"import pytest\n{WRITE}\n{test}\n")
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    path = os.pathsep.join([str(TESTS), kept["PYTHONPATH"]])
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "support.confirmations", "-p", "no:cacheprovider"],
        cwd=tmp_path,
        env=kept | {"PYTHONPATH": path, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    assert (done.returncode, printed in done.stdout + done.stderr) == (code, True), done


def test_each_code_is_named_by_a_test_outside_of_the_marker():
    files = (each for each in TESTS.rglob("*.py") if each != Path(__file__) and "support" not in each.parts)
    sources = re.sub(r"confirms\(.*?\)", "", "".join(each.read_text("utf-8") for each in files))
    assert [each for each in get_args(ObjectionCode.__value__) if not re.search(f'["=]{each}"', sources)] == []
