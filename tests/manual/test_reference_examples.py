"""The first examples of the pages on the client and on embedded nodes run, and pass the type checker."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.node_process import log_lines
from support.node_thread import NodeThread
from support.paths import ROOT
from support.patience import PATIENCE_S


def read_example(page: str) -> str:
    text = (ROOT / "docs" / "reference" / page).read_text("utf-8")
    return re.findall(r"^```python\n(.*?)^```", text, re.MULTILINE | re.DOTALL)[0]


def run(example: str, folder: Path) -> str:
    command = [sys.executable, "-W", "error", "-c", example]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (done.returncode, log_lines(done.stderr)) == (0, [])
    return done.stdout


@pytest.mark.thorough
def test_example_of_node_runs(tmp_path: Path) -> None:
    assert re.search(r"127\.0\.0\.1:\d+ greeting: hello .*10\.0\.0\.7", run(read_example("embedding.md"), tmp_path))
    assert list(tmp_path.iterdir()) == [], "the example creates no files"


def test_example_of_client_runs(tmp_path: Path) -> None:
    with NodeThread(tmp_path / "node") as node:
        output = run(read_example("client.md").replace("127.0.0.1:8848", node.url), tmp_path)
    assert output.startswith("greeting: hi False\n")
    assert "10.0.0.7" in output
    assert list(tmp_path.glob("nacos-cache/*/config"))


@pytest.mark.slow
def test_examples_pass_the_type_checker(tmp_path: Path) -> None:
    paths = [tmp_path / "example_client.py", tmp_path / "example_embedding.py"]
    for path in paths:
        path.write_text(read_example(f"{path.stem.removeprefix('example_')}.md"))
    command = [sys.executable, "-m", "mypy", *map(str, paths)]  # with the project's settings and its cache
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=250, check=False)
    assert done.returncode == 0, done.stdout
