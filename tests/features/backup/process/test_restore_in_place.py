"""Backups through pipes, and data folders that are replaced in place, as in a container."""

import errno
import json
import os
import pty
import subprocess
import sys
from pathlib import Path
from typing import IO

import pytest

from nacos_core import cli
from nacos_core.cli.backup import in_place
from nacos_core.system.identity import load_identity
from nacos_core.system.storage import Folder
from support.cluster_process import is_published, publish, read
from support.forks import run_command
from support.node_process import NodeProcess, StartNode, clean_environment
from support.patience import PATIENCE_S


def run(*arguments: object, stdin: bytes = b"") -> subprocess.CompletedProcess[str]:
    return run_command([*map(str, arguments)], Path.cwd(), clean_environment(), stdin)


def back_up(node: NodeProcess, output: int | IO[bytes] = subprocess.PIPE) -> subprocess.CompletedProcess[bytes]:
    command = [sys.executable, "-m", "nacos_core", "backup", "-", "--server", node.address]
    options = {"env": clean_environment(), "timeout": PATIENCE_S}
    return subprocess.run(command, stdout=output, stderr=subprocess.PIPE, check=False, **options)  # type: ignore[call-overload]


def files(folder: Path) -> dict[Path, bytes]:
    """The lock only names the last process that has read the log."""
    found = (each for each in folder.rglob("*") if each.is_file())
    return {each.relative_to(folder): b"" if each.name == "lock" else each.read_bytes() for each in found}


@pytest.fixture
def node(start_node: StartNode) -> NodeProcess:
    started = start_node()
    assert is_published(publish(started, "a", "first"))
    return started


@pytest.mark.thorough
def test_restore_in_place_keeps_every_old_file(node: NodeProcess) -> None:
    saved = back_up(node)
    assert f"backup: {len(saved.stdout)} bytes".encode() in saved.stderr
    assert is_published(publish(node, "a", "second"))
    node.stop()
    before = files(node.data)
    (node.data / "backups").mkdir()
    (node.data / "backups" / "mine").write_text("mine")
    done = run("restore", "-", "--data", node.data, "--replace", "--json", stdin=saved.stdout)
    assert files(Path(json.loads(done.stdout)["old"])) == before
    assert (node.data / "backups" / "mine").read_text() == "mine"
    node.start()
    assert read(node, "a") == "first"


def test_recovery_in_place_can_be_repeated_from_the_old_files(node: NodeProcess) -> None:
    node.stop()
    done = run("cluster", "recover", node.data, "--data", node.data, "--replace", "--json")
    old = json.loads(done.stdout)["old"]
    assert run("cluster", "recover", old, "--data", node.data, "--replace").returncode == 0
    assert len(list(node.data.glob("old-*"))) == 2
    node.start()
    assert read(node, "a") == "first"


def test_member_that_returned_with_a_new_volume_is_no_survivor(tmp_path: Path) -> None:
    storage = Folder(tmp_path)
    load_identity(storage, os.urandom, is_log_empty=True)
    storage.open_log()[0].close()
    refused = run("cluster", "recover", tmp_path, "--data", tmp_path, "--replace")
    assert (refused.returncode, "has never received data" in refused.stderr) == (1, True)


@pytest.mark.thorough
def test_set_aside_leaves_no_file_of_the_node(node: NodeProcess) -> None:
    node.stop()
    before = files(node.data)
    assert run("cluster", "set-aside", node.data).returncode == 0
    assert "had no files" in run("cluster", "set-aside", node.data).stdout
    (old,) = node.data.iterdir()
    assert files(old) == before
    assert run("cluster", "set-aside", node.data / "absent").returncode == 1


@pytest.mark.thorough
def test_refused_replacement_changes_nothing(node: NodeProcess) -> None:
    backup = back_up(node).stdout
    restore = ("restore", "-", "--data", node.data, "--replace")
    for arguments in (restore, ("cluster", "set-aside", node.data)):
        refused = run(*arguments, stdin=backup)
        assert (refused.returncode, "a node is running" in refused.stderr) == (1, True)
    node.stop()
    before = files(node.data)
    for given, reason in ((backup[:-1], "damaged or incomplete"), (b"", "only with -i")):
        refused = run(*restore, stdin=given)
        assert (refused.returncode, reason in refused.stderr) == (1, True)
    assert "is not empty" in run(*restore[:-1], stdin=backup).stderr
    assert files(node.data) == before


def test_interrupted_replacement_loses_no_file(node: NodeProcess, monkeypatch: pytest.MonkeyPatch) -> None:
    node.stop()
    before = files(node.data)

    def fail(_: Path) -> None:
        raise OSError(errno.EIO, "I/O error")

    monkeypatch.setattr(in_place, "make_durable", fail)
    assert cli.main(["cluster", "set-aside", str(node.data)]) == 1
    assert sorted(files(node.data).values()) == sorted(before.values())
    assert (node.data / "node.json").exists(), "a node refuses this folder instead of starting empty"


@pytest.mark.thorough
def test_backup_that_reaches_no_file_fails(node: NodeProcess) -> None:
    reader, closed_pipe = os.pipe()
    os.close(reader)
    screen, terminal = pty.openpty()
    try:
        for output, code, reason in ((closed_pipe, 1, b"output is incomplete"), (terminal, 2, b"is a terminal")):
            done = back_up(node, output)
            assert (done.returncode, reason in done.stderr) == (code, True)
    finally:
        for descriptor in (closed_pipe, screen, terminal):
            os.close(descriptor)
