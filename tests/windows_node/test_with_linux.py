"""Data moves between a node in Wine and a node on Linux. `make test-windows-node` runs these tests."""

import json
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path

import pytest

from support.cluster_process import ask, is_published, publish, read
from support.cluster_writers import Writers
from support.node_process import NodeProcess, clean_environment
from support.patience import PATIENCE_S, wait_until
from windows_node.run import WINE_VARIABLE

CONTENTS = {f"app-{number}.txt": f"问候 {number}\r\n\x1a\n" * 8**number for number in range(5)}
"""With bytes that the text mode of Windows would change."""

both_ways = pytest.mark.parametrize(("source", "target"), list(permutations(["windows", "linux"])), indirect=True)
with_and_without_key = pytest.mark.parametrize("is_encrypted", [False, True], ids=["plain", "encrypted"])


@dataclass
class System:
    command: list[str]
    environment: dict[str, str]

    @classmethod
    def named(cls, name: str) -> System:
        assert WINE_VARIABLE in os.environ, "run these tests with `make test-windows-node`"
        python, environment = json.loads(os.environ[WINE_VARIABLE]) if name == "windows" else ([sys.executable], {})
        return cls([*python, "-m", "nacos_core"], clean_environment() | environment)

    def create_node(self, folder: Path, *options: str) -> NodeProcess:
        return NodeProcess(folder, *options, command=self.command, environment=self.environment)

    def run(self, *arguments: object) -> None:
        command = [*self.command, *map(str, arguments)]
        # No pipe: the command may start Wine's desktop, which inherits its output and runs as long as any node.
        with tempfile.TemporaryFile() as output:
            done = subprocess.run(command, env=self.environment, input=b"", stdout=output, stderr=output, check=False)
            output.seek(0)
            assert done.returncode == 0, output.read()

    def create_key(self, folder: Path) -> list[str]:
        """Return the options that name a new key."""
        self.run("key", "new", folder / "data.key")
        return ["--data-key-file", str(folder / "data.key")]


@pytest.fixture
def source(request: pytest.FixtureRequest) -> System:
    return System.named(request.param)


@pytest.fixture
def target(request: pytest.FixtureRequest) -> System:
    return System.named(request.param)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "我的 数据").mkdir()
    return tmp_path / "我的 数据"


def publish_all(node: NodeProcess) -> None:
    assert all(is_published(publish(node, name, content, PATIENCE_S)) for name, content in CONTENTS.items())


def read_all(node: NodeProcess) -> dict[str, str | None]:
    return {name: read(node, name) for name in CONTENTS}


def take_snapshot(node: NodeProcess) -> None:
    before = set(node.data.glob("log/snapshot-*"))
    answer = ask(node, "POST", "/nacos/v3/admin/core/ops/raft", PATIENCE_S, command="doSnapshot")
    assert answer is not None
    assert answer.status == 200, answer
    wait_until(lambda: {each for each in node.data.glob("log/snapshot-*") if each.suffix != ".tmp"} - before)


@both_ways
@with_and_without_key
def test_data_folder_moves(source: System, target: System, is_encrypted: bool, folder: Path) -> None:
    """The folder has a snapshot and later entries, and returns to its first system with a further change."""
    options = source.create_key(folder) if is_encrypted else []
    with source.create_node(folder, *options) as node:
        publish_all(node)
        take_snapshot(node)
        assert is_published(publish(node, "later", "1", PATIENCE_S))
    with target.create_node(folder, *options) as node:
        assert (read_all(node), read(node, "later")) == (CONTENTS, "1")
        take_snapshot(node)
        assert is_published(publish(node, "later", "2", PATIENCE_S))
    with source.create_node(folder, *options) as node:
        assert (read_all(node), read(node, "later")) == (CONTENTS, "2")
    assert "Traceback" not in node.errors


@both_ways
@with_and_without_key
def test_backup_moves(source: System, target: System, is_encrypted: bool, folder: Path) -> None:
    options = source.create_key(folder) if is_encrypted else []
    with source.create_node(folder / "old", *options) as node:
        publish_all(node)
        source.run("backup", folder / "备份 1", "--server", node.address, "--timeout", PATIENCE_S)
    restored = target.create_node(folder / "new", *options)
    target.run("restore", folder / "备份 1", "--data", restored.data, *options)
    with restored:
        assert read_all(restored) == CONTENTS


def test_node_that_is_killed_while_it_writes_loses_nothing(folder: Path) -> None:
    with System.named("windows").create_node(folder) as node:
        with Writers([node]) as writers:
            for _ in range(3):
                writers.wait_acknowledged(100)
                take_snapshot(node)
                writers.wait_acknowledged(100)
                node.kill()
                node.start()
        assert writers.complaints([read(node, name) for name in writers.data_ids]) == []
    assert "Traceback" not in node.errors
