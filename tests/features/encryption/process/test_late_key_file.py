"""A rotation whose key file reaches the node late, as a Secret of Kubernetes does."""

import json
import subprocess
from pathlib import Path

import pytest

from support.forks import run_command
from support.node_process import StartNode, clean_environment
from support.patience import PATIENCE_S


def key(*arguments: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return run_command(["key", *map(str, arguments)], Path.cwd(), clean_environment(), stdin)


@pytest.mark.thorough
def test_status_waits_for_the_expected_key(start_node: StartNode, tmp_path: Path) -> None:
    mounted, copy = tmp_path / "mounted.key", tmp_path / "copy.key"
    first = key("new", "-").stdout
    mounted.write_text(first)
    server = ("--server", start_node("--data-key-file", str(mounted)).address, "--timeout", PATIENCE_S)
    assert "name it with --expect" in key("status", "--wait", PATIENCE_S, *server).stderr
    old_id = first.splitlines()[1].split()[-1]
    both = key("rotate", "-", stdin=first).stdout
    copy.write_text(both)
    new_id = both.splitlines()[1].split()[-1]
    for options in ((), ("--wait", 0)):
        unaware = key("status", *options, *server)
        assert f"Checked only the key files that the members have now: all data has the key {old_id}." in unaware.stdout
        assert "name it with --expect" in unaware.stderr
    assert json.loads(key("status", "--wait", 0, "--json", *server).stdout)["expectedKey"] is None
    for expected in ("-", copy, new_id):
        early = key("status", "--expect", expected, "--wait", 0, *server, stdin=both)
        assert (early.returncode, f"does not use the key {new_id} yet" in early.stdout) == (1, True)
    early = key("retire", "-", *server, stdin=both)
    assert (early.returncode, early.stdout) == (1, "")
    copy.rename(mounted)
    done = key("status", "--expect", new_id, "--wait", PATIENCE_S, *server)
    assert (done.returncode, done.stderr) == (0, "")
    assert f"All members use the expected key {new_id}." in done.stdout
    assert key("retire", "-", *server, stdin=both).stdout.splitlines() == both.splitlines()[:2]


def test_rotation_of_no_input_prints_no_key() -> None:
    """A Secret with only the new key would make the data unreadable."""
    done = key("rotate", "-")
    assert (done.returncode, done.stdout) == (2, "")
