"""Output of the same commands in a terminal and in scripts."""

import hashlib
import os
import pty
import re
import subprocess
from pathlib import Path

import pytest

from cli.process.test_client_commands import COMMAND, Tool
from support.node_thread import NodeThread
from support.patience import PATIENCE_S


def run_in_terminal(tool: Tool, *arguments: str, typed: bytes = b"", prompt: bytes = b"Ctrl-D") -> str:
    """Run a command in a terminal and return its output. Send `typed` after the `prompt`."""
    master, terminal = pty.openpty()
    process = subprocess.Popen(
        [*COMMAND, *arguments],
        cwd=tool.folder,
        env=tool.environment,
        stdin=terminal,
        stdout=terminal,
        stderr=terminal,
        start_new_session=True,
    )
    os.close(terminal)
    shown = b""
    try:
        while part := os.read(master, 4096):
            shown += part
            if typed and prompt in shown:
                os.write(master, typed)
                typed = b""
    except OSError:  # the command has closed the terminal
        pass
    os.close(master)
    assert process.wait(60) == 0, shown
    return shown.decode().replace("\r\n", "\n")


@pytest.mark.thorough
def test_terminals_get_sentences_and_scripts_get_values(start_thread, tmp_path: Path) -> None:
    tool = Tool(start_thread(), tmp_path)
    md5 = hashlib.md5(b"hello").hexdigest()
    assert tool.run_ok("config", "set", "a", "hello") == f"{md5}\n"
    target, result = run_in_terminal(tool, "config", "set", "a", "hello").splitlines()
    assert re.fullmatch(r"target: http://127.0.0.1:\d+, namespace public", target)
    assert result == f"a of group DEFAULT_GROUP is unchanged, md5 {md5}"
    assert tool.run_ok("config", "get", "a") == "hello"
    assert run_in_terminal(tool, "config", "get", "a") == "hello\n"
    assert "type the content" in run_in_terminal(tool, "config", "set", "a", typed=b"typed\n\x04")
    assert tool.run_ok("config", "get", "a") == "typed\n"


@pytest.mark.thorough
def test_terminal_asks_for_a_missing_password(tmp_path: Path) -> None:
    with NodeThread(tmp_path / "data", admin_password="typed in secret") as node:
        arguments = ("backup", "nacos.backup", "--username", "nacos", "--timeout", str(PATIENCE_S))
        prompt = b"Password of nacos: "
        shown = run_in_terminal(Tool(node, tmp_path), *arguments, typed=b"typed in secret\n", prompt=prompt)
    assert "nacos.backup: " in shown
    assert "typed in secret" not in shown


def test_corrections_and_mistakes_are_explained(start_thread, tmp_path: Path) -> None:
    tool = Tool(start_thread(), tmp_path)
    (tmp_path / "app.yml").write_bytes(b"\xef\xbb\xbfa: 1\r\n")
    published = tool.run("config", "set", "app.yml", "--file", "app.yml", "--type", "yml")
    assert (published.returncode, published.stdout.strip()) == (0, hashlib.md5(b"a: 1\r\n").hexdigest())
    assert published.stderr == "nacos-core config set: app.yml: its byte-order mark was dropped\n"
    assert tool.json("config", "get", "app.yml")["type"] == "yaml"
    refused = tool.run("config", "set", "a b", "1")
    assert refused.returncode == 1
    assert "'a b' contains ' '; allowed are letters, digits and - _ . :" in refused.stderr
    tool.run_ok("config", "export", "all.zip")
    imported = tool.run("config", "import", "all.zip", "--namespace", "dev", "--force")
    assert (imported.returncode, imported.stdout) == (0, "1 published\n")
    assert "namespace dev did not exist, and was created" in imported.stderr
    assert [each["namespace"] for each in tool.json("namespace", "list")] == ["public", "dev"]
    for arguments, why in (
        (["config", "list", "--namespace", "DEV"], "there is no namespace DEV; is dev meant?"),
        (["config", "history", "nothere"], "nothere of group DEFAULT_GROUP has no history"),
        (["naming", "list", "nothere"], "there is no service nothere in group DEFAULT_GROUP"),
        (["namespace", "remove", "dev"], "dev has 1 configurations"),
    ):
        refused = tool.run(*arguments)
        assert (refused.returncode, why in refused.stderr) == (1, True), refused.stderr


@pytest.mark.thorough
def test_import_lists_only_the_first_ten_skipped_configs(start_thread, tmp_path: Path) -> None:
    tool = Tool(start_thread(), tmp_path)
    for number in range(12):
        tool.run_ok("config", "set", f"app-{number:02}", "1")
    tool.run_ok("config", "export", "all.zip")
    lines = tool.run_ok("config", "import", "all.zip", "--policy", "skip").splitlines()
    assert lines[0] == "0 published"
    assert lines[1:11] == [f"skipped: app-{number:02} DEFAULT_GROUP" for number in range(10)]
    assert lines[11:] == ["skipped: 2 more, 12 in all (--json names them)"]
