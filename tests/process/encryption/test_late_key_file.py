"""A rotation whose key file reaches the node late, as a Secret of Kubernetes does."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from support.forks import run_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    import subprocess

    from support.node_process import StartNode


def key(*arguments: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return run_command(["key", *map(str, arguments)], Path.cwd(), clean_environment(), stdin)


def test_status_waits_for_the_expected_key(start_node: StartNode, tmp_path: Path) -> None:
    mounted, copy = tmp_path / "mounted.key", tmp_path / "copy.key"
    first = key("new", "-").stdout
    mounted.write_text(first)
    server = ("--server", start_node("--data-key-file", str(mounted)).address)
    assert "name it with --expect" in key("status", "--wait", PATIENCE_S, *server).stderr
    both = key("rotate", "-", stdin=first).stdout
    copy.write_text(both)
    new_id = both.splitlines()[1].split()[-1]
    for expected in ("-", copy, new_id):
        early = key("status", "--expect", expected, "--wait", 0, *server, stdin=both)
        assert (early.returncode, f"does not use the key {new_id} yet" in early.stdout) == (1, True)
    early = key("retire", "-", *server, stdin=both)
    assert (early.returncode, early.stdout) == (1, "")
    copy.rename(mounted)
    assert key("status", "--expect", new_id, "--wait", PATIENCE_S, *server).returncode == 0
    assert key("retire", "-", *server, stdin=both).stdout.splitlines() == both.splitlines()[:2]


def test_rotation_of_no_input_prints_no_key() -> None:
    """A Secret with only the new key would make the data unreadable."""
    done = key("rotate", "-")
    assert (done.returncode, done.stdout) == (2, "")
