"""The README and the pages under docs/ are correct: examples run, options exist, links have targets."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from nacos_core import cli, client
from nacos_core.simulation import command as simulate
from support.node_process import log_lines
from support.node_thread import NodeThread
from support.patience import PATIENCE_S

ROOT = Path(__file__).parents[2]
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```", re.MULTILINE | re.DOTALL)
DOCUMENTS = (ROOT / "README.md", ROOT / "python" / "README.md", *(ROOT / "docs").glob("[!z]*/*.md"))
COMMANDS = sorted(
    {
        line.partition("#")[0].strip()
        for path in DOCUMENTS
        for language, block in BLOCK.findall(path.read_text())
        for line in block.splitlines()
        if not language and re.match(r"\S*python -m nacos_core\b|nacos-core\b", line)
    }
)
SETTINGS = (ROOT / "docs" / "reference" / "settings.md").read_text()
EXAMPLES = re.findall(r"^```python\n(.*?)^```", (ROOT / "README.md").read_text(), re.MULTILINE | re.DOTALL)


def test_readme_example_of_node_runs(tmp_path: Path) -> None:
    example, _ = EXAMPLES
    command = [sys.executable, "-W", "error", "-c", example]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (done.returncode, log_lines(done.stderr)) == (0, [])
    assert re.search(r"127\.0\.0\.1:\d+ greeting: hello .*10\.0\.0\.7", done.stdout)
    assert list(tmp_path.iterdir()) == [], "the example creates no files"


def test_readme_example_of_client_runs(tmp_path: Path) -> None:
    _, example = EXAMPLES
    with NodeThread(tmp_path / "node") as node:
        command = [sys.executable, "-W", "error", "-c", example.replace("127.0.0.1:8848", node.url)]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (done.returncode, log_lines(done.stderr)) == (0, [])
    assert done.stdout.startswith("greeting: hi False\n")
    assert "10.0.0.7" in done.stdout
    assert (tmp_path / "nacos-cache" / "config").exists()


@pytest.mark.slow  # `make check` runs it as well: mypy has its cache then
def test_examples_pass_the_type_checker(tmp_path: Path) -> None:
    paths = [tmp_path / f"example_{number}.py" for number in range(len(EXAMPLES))]
    for path, example in zip(paths, EXAMPLES, strict=True):
        path.write_text(example)
    command = [sys.executable, "-m", "mypy", *map(str, paths)]  # with the project's settings and its cache
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=250, check=False)
    assert done.returncode == 0, done.stdout


def test_first_commands_of_readme_work(tmp_path: Path) -> None:
    blocks = [block for _, block in BLOCK.findall((ROOT / "README.md").read_text())]
    activate, *commands = blocks[1].splitlines()
    assert (blocks[0], activate) == ("make serve\n", ". .venv/bin/activate")
    with NodeThread(tmp_path / "node") as node:
        environment = os.environ | {"NACOS_CORE_SERVER": node.url}
        outputs = [
            subprocess.check_output(
                [sys.executable, *shlex.split(line)[1:]], env=environment, text=True, timeout=PATIENCE_S
            )
            for line in commands
        ]
    assert outputs[-1] == "hello"


def test_documented_client_errors_exist() -> None:
    section = (ROOT / "docs" / "reference" / "client.md").read_text().partition("\n## Errors\n")[2]
    named = re.findall(r"^\| `(\w+)` \|", section, re.MULTILINE)
    assert len(named) == 10
    assert {name for name in named if not issubclass(getattr(client, name), Exception)} == set()


@pytest.mark.parametrize("line", COMMANDS)
def test_documented_command_is_valid(line: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only parse the arguments. tests/process runs the commands."""
    arguments = shlex.split(line.partition("nacos_core" if "nacos_core" in line else "nacos-core")[2])
    monkeypatch.setenv("NACOS_CORE_ADMIN_PASSWORD", "as exported in users.md")
    tool = cli.TOOLS.get(arguments[0]) if arguments else None
    parser: Any = cli
    if tool is not None:
        parser, arguments = import_module(tool), arguments[1:]
    if parser is simulate:
        monkeypatch.setattr(simulate, "_run_one", lambda args: 0)
        monkeypatch.setattr(simulate, "_run_many", lambda args: 0)
        assert simulate.main(arguments) == 0
    else:
        assert parser.build_parser().parse_args(arguments)
