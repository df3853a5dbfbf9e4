"""The first commands of the README work, and the commands that tests/manual does not run are valid."""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.command_lines import parse
from support.node_thread import NodeThread
from support.paths import ROOT
from support.patience import PATIENCE_S

BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
ARGUMENTS = r"""(?:'[^']*'|"[^"]*"|(?! 2>)[^\n#|&<>;])*"""
DOCUMENTS = (ROOT / "README.md", ROOT / "python" / "README.md", *(ROOT / "docs").glob("[!z]*/**/*.md"))


def list_commands(page: Path) -> Iterator[str]:
    """Return the commands in the blocks of a page, up to their first redirection, pipe or comment."""
    for language, block in BLOCK.findall(page.read_text("utf-8")):
        is_run = language == "console" and page.parent.name in ("start", "guides")
        if language in ("", "sh", "console") and not is_run:
            prompt = r"\$ " if language == "console" else ""
            pattern = rf"^ *{prompt}((?:\S*python -m nacos_core|nacos-core)(?!\S){ARGUMENTS})"
            yield from map(str.strip, re.findall(pattern, block.replace("\\\n", " "), re.MULTILINE))


COMMANDS = sorted({line for page in DOCUMENTS for line in list_commands(page)})


def test_first_commands_of_readme_work(tmp_path: Path) -> None:
    blocks = [block for _, block in BLOCK.findall((ROOT / "README.md").read_text())]
    activate, *commands = blocks[1].splitlines()
    assert (blocks[0], activate) == ("make serve\n", ". .venv/bin/activate")
    with NodeThread(tmp_path / "node") as node:
        environment = os.environ | {"NACOS_CORE_SERVER": node.url}
        outputs = [
            subprocess.check_output(
                [sys.executable, "-m", "nacos_core", *shlex.split(line)[1:]],
                env=environment,
                text=True,
                timeout=PATIENCE_S,
            )
            for line in commands
        ]
    assert outputs[-1] == "hello"


@pytest.mark.thorough
def test_program_of_readme_works(tmp_path: Path) -> None:
    program = dict(BLOCK.findall((ROOT / "README.md").read_text()))["python"]
    output = subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path, text=True, timeout=PATIENCE_S)
    assert output == "EUR\nUSD\n10.0.0.7\n"


@pytest.mark.parametrize("line", COMMANDS)
def test_documented_command_is_valid(line: str) -> None:
    """Only parse the arguments. tests/cli runs the commands."""
    arguments = shlex.split(line.partition("nacos_core" if "nacos_core" in line else "nacos-core")[2])
    assert parse(arguments)
