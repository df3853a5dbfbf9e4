"""A command imports only what it uses, because imports take most of its time (benches/commands.py)."""

import subprocess
import sys

import pytest

import nacos_core.testing
from support.node_process import clean_environment
from support.patience import PATIENCE_S

HTTP = {"httpx2", "httpcore2", "http.client", "importlib.metadata"}
GRPC = {"h2", "importlib.metadata"}
HEAVY = {*HTTP, "trio", "httpx", "rich", "pygments", "h2", "yaml", "jinja2", "dotenv", "wcmatch", "sqlite3"}
HEAVY |= {f"nacos_core.{each}" for each in ("features", "server", "settings", "config_folders", "cli.changes.command")}
HEAVY |= {"nacos_core.formats.masking", "nacos_core.formats.validation", "nacos_core.cli.config.edit"}
HEAVY |= {"nacos_core._core"}
PROGRAM = """
import sys
preloaded = set(sys.modules)  # `make coverage` adds sqlite3
import gc
collections_count = sum(each["collections"] for each in gc.get_stats())
from nacos_core.__main__ import main
main()
assert sum(each["collections"] for each in gc.get_stats()) <= collections_count + 1, "imports leave no garbage"
print(*{name for name, module in sys.modules.items() if module} - preloaded, file=sys.stderr)
"""


@pytest.mark.parametrize(
    ("words", "needed"),
    [
        (["config", "set", "app.yaml", "a: 2"], {*GRPC, "nacos_core._core"}),
        (["config", "get", "app.yaml"], GRPC),
        (["status"], HTTP | GRPC),
    ],
    ids=["set", "get", "status"],
)
def test_command_in_a_pipe_imports_nothing_heavy(words: list[str], needed: set[str]) -> None:
    with nacos_core.testing.server() as server:
        server.config.publish("app.yaml", "a: 1")
        command = [sys.executable, "-c", PROGRAM, *words, "--server", server.url, "--timeout", str(PATIENCE_S)]
        done = subprocess.run(command, env=clean_environment(), capture_output=True, text=True, check=True)
    assert done.stdout, done.stderr
    assert set(done.stderr.split()) & HEAVY <= needed


def test_command_that_runs_long_collects_garbage_as_usual() -> None:
    program = """
import gc, sys
from nacos_core.__main__ import main
usual, sys.argv[1:] = gc.get_threshold(), ["--version"]
main()
kept = [[] for _ in range(300_000)]
assert gc.get_threshold() == usual and not gc.callbacks
"""
    subprocess.run([sys.executable, "-c", program], timeout=PATIENCE_S, check=True)


@pytest.mark.parametrize("collects", [True, False])
def test_library_leaves_the_collection_of_its_host_as_it_was(collects: bool) -> None:
    program = f"""
import gc
gc.{"enable" if collects else "disable"}()
import nacos_core
runs = []
gc.callbacks.append(lambda *_: runs.append(1))
nacos_core.connect
assert len(runs) <= 4 and gc.isenabled() == {collects} and not gc.get_freeze_count()
"""
    subprocess.run([sys.executable, "-c", program], timeout=PATIENCE_S, check=True)
