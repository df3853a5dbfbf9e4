"""Cheap checks of the commands and snippets that no test runs, on the pages that most users read."""

import ast
import re
import shlex
import subprocess
import tomllib
from importlib import import_module
from pathlib import Path

import pytest
import yaml

from support.command_lines import list_commands, parse
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.tools import need

PATTERNS = (
    "start/*",
    "guides/*",
    "concepts/*",
    *(f"reference/{name}" for name in ("console", "deployment", "moving", "python")),
)
PAGES = [ROOT / "README.md", *(page for each in PATTERNS for page in sorted((ROOT / "docs").glob(f"{each}.md")))]
TEXT = "\n".join(page.read_text("utf-8") for page in PAGES)
BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
SPANS = re.findall(r"`([^`]+)`", BLOCK.sub("", TEXT))
OPTIONS_OF_WEB_SERVERS = {"--preload", "--py-call-uwsgi-fork-hooks"}


def list_blocks(language: str) -> list[str]:
    blocks = [block for name, block in BLOCK.findall(TEXT) if name == language]
    assert blocks
    return blocks


def test_commands_in_sentences_or_after_variables_are_valid() -> None:
    """test_readme.py parses the lines of blocks that begin with the command."""
    lines = SPANS + "".join(list_blocks("")).splitlines()
    pattern = r"(?:\w+=\S+ nacos-core |nacos-core (?=naming list \S)|(?=migrate ))(.+)"
    commands = [shlex.split(found[1], comments=True) for line in lines if (found := re.fullmatch(pattern, line))]
    assert {"migrate", "naming"} <= {command[0] for command in commands}
    assert all(map(parse, commands))


def test_options_in_sentences_exist() -> None:
    parameters = [each for _, command in list_commands() for each in command.params]
    known = {name for each in parameters for name in (*each.opts, *each.secondary_opts)} | {"--help"}
    named = {re.split("[ =]", span)[0] for span in SPANS if re.match(r"--\w", span)}
    assert named - known == OPTIONS_OF_WEB_SERVERS


def test_installed_extras_and_files_exist() -> None:
    extras = set(",".join(re.findall(r"pip install '[\w.-]+\[(.+?)\]'", TEXT)).split(","))
    assert extras <= set(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"])
    assert {(ROOT / name).is_file() for name in re.findall(r"^install -m \d+ (\S+)", TEXT, re.MULTILINE)} == {True}


def test_python_and_yaml_are_valid_and_imported_names_exist() -> None:
    for block in list_blocks("yaml"):
        assert list(yaml.safe_load_all(block))[-1].keys()
    for block in list_blocks("python"):
        ast.parse(block)
    imports = re.findall(r"^from (nacos_core\S*) import (.+)", TEXT, re.MULTILINE)
    assert {hasattr(import_module(module), name) for module, names in imports for name in names.split(", ")} == {True}


@pytest.mark.external
def test_systemd_accepts_the_unit_and_the_override(tmp_path: Path) -> None:
    need("systemd-analyze")
    unit = tmp_path / "nacos-core.service"
    shipped = (ROOT / "deploy" / "systemd" / unit.name).read_text()
    overrides = [block for block in list_blocks("ini") if not block.startswith("[pytest]")]
    unit.write_text(shipped.replace("/opt/nacos-core/bin/nacos-core", "/bin/true") + "".join(overrides))
    done = subprocess.run(["systemd-analyze", "verify", unit], capture_output=True, timeout=PATIENCE_S, check=True)
    assert unit.name not in done.stderr.decode()


@pytest.mark.external
def test_nginx_accepts_the_location(tmp_path: Path) -> None:
    need("nginx")
    (location,) = (block for block in list_blocks("nginx") if block.startswith("location"))
    folders = "".join(f"{kind}_temp_path .;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    http = f"http {{ access_log off; {folders} server {{ listen unix:socket; {location} }} }}"
    (tmp_path / "nginx.conf").write_text(f"pid nginx.pid; events {{}} {http}")
    command = ["nginx", "-t", "-p", str(tmp_path), "-c", "nginx.conf", "-e", "stderr"]
    assert subprocess.call(command, cwd=tmp_path, timeout=PATIENCE_S) == 0
