"""A command parses, calls the public client, and prints."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

import nacos_core

TOOLS = Path(nacos_core.__file__).parent / "cli"


def find_files(pattern: str) -> set[str]:
    return {path.relative_to(TOOLS).as_posix() for path in TOOLS.rglob("*.py") if re.search(pattern, path.read_text())}


def test_commands_have_no_routes_and_one_parser():
    assert find_files(r"/v[123]/|import argparse|import httpx") == set()
    assert find_files(r"client\.http\.(?!fallback)|administration\.remote|any_server") == {"migrate.py"}


def test_commands_use_no_private_part_of_the_client():
    assert find_files(r"client\._") == set()


@pytest.mark.parametrize("group", ["config", "naming", "changes", "value", "cluster"])
def test_help_imports_no_client(group):
    words = [sys.executable, "-X", "importtime", "-m", "nacos_core", group, "--help"]
    loaded = subprocess.run(words, capture_output=True, text=True, check=True).stderr.split()
    assert {"click", "anyio", "httpx", "httpx2", "h11", "h2", "trio", "yaml"} & set(loaded) == {"click"}
