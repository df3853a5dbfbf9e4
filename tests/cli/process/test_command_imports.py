"""A command imports only what it uses, because imports take most of its time (benches/commands.py)."""

import subprocess
import sys

import pytest

import nacos_core.testing
from support.node_process import clean_environment
from support.patience import PATIENCE_S

HTTP = {"httpx2", "httpcore2", "http.client", "trio"}
"""httpx2 imports the others wherever they are installed."""
HEAVY = {*HTTP, "httpx", "rich", "pygments", "h2", "yaml", "jinja2", "dotenv", "dulwich", "sqlite3"}
HEAVY |= {f"nacos_core.{each}" for each in ("features", "server", "settings", "config_folders", "cli.changes.command")}
HEAVY |= {"nacos_core.formats.masking", "nacos_core.formats.validation", "nacos_core.cli.config.edit"}
PROGRAM = """
import sys
preloaded = set(sys.modules)  # `make coverage` adds sqlite3
from nacos_core.cli import main
main()
print(*set(sys.modules) - preloaded, file=sys.stderr)
"""


@pytest.mark.parametrize(
    ("words", "needed"),
    [
        (["config", "set", "app.yaml", "a: 2"], {"h2"}),
        (["config", "get", "app.yaml"], {"h2"}),
        (["status"], {*HTTP, "h2"}),
    ],
    ids=["set", "get", "status"],
)
def test_command_in_a_pipe_imports_one_protocol_and_nothing_heavy(words: list[str], needed: set[str]) -> None:
    with nacos_core.testing.server() as server:
        server.config.publish("app.yaml", "a: 1")
        command = [sys.executable, "-c", PROGRAM, *words, "--server", server.url, "--timeout", str(PATIENCE_S)]
        done = subprocess.run(command, env=clean_environment(), capture_output=True, text=True, check=True)
    assert done.stdout, done.stderr
    assert set(done.stderr.split()) & HEAVY <= needed
