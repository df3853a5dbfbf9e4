"""``python -m nacos_core config``, ``naming`` and ``cluster`` without a server. The tests in `process` have one."""

import importlib
import re
from pathlib import Path

import pytest

from nacos_core.cli.catalog import TOOLS
from nacos_core.cli.shared import exit_codes
from support.silent_server import disconnecting_server


def run(*arguments: str) -> int:
    try:
        code = importlib.import_module(TOOLS[arguments[0]]).main(list(arguments[1:]))
    except SystemExit as left:
        code = left.code
    assert isinstance(code, int)
    return code


@pytest.mark.parametrize(
    "arguments",
    [
        ["config"],
        ["config", "get"],
        ["config", "frob"],
        ["config", "get", "a", "--server", "ftp://x"],
        ["config", "list", "--server", ""],
        ["config", "get", "a", "--timeout", "never"],
        ["config", "get", "a", "--timeout", "-1"],
        ["config", "get", "a", "--username", "nacos"],
        ["config", "get", "a", "--ca-file", "ca.pem"],
        ["config", "list", "--ca-file", "/no/such/file", "--server", "https://127.0.0.1"],
        ["config", "list", "--username", "nacos"],
        ["config", "set", "a", "--file", "/no/such/file"],
        ["config", "set", "a", "--file", "/"],
        ["config", "set", "a", "x", "--type", "ymal"],
        ["config", "export", "/"],
        ["config", "import", "/"],
        ["config", "set", "a", "x", "--file", "y"],
        ["config", "get", "a", "--event", "last"],
        ["config", "diff", "a", "1", "last"],
        ["config", "rollback", "a", "last"],
        ["config", "set", "a", "x", "--schema", "/no/such/file"],
        ["config", "set", "a", "x", "--cas", "y", "--create-only"],
        ["config", "import", "/no/such/file"],
        ["config", "import", "x.zip", "--policy", "sometimes"],
        ["config", "export", "/no/such/folder/x.zip"],
        ["naming", "register", "s", "nonsense"],
        ["naming", "watch", "a*b"],
        ["naming", "register", "s", "1.2.3.4:99999"],
        ["naming", "register", "s", "1.2.3.4:80", "--metadata", "novalue"],
        ["naming", "register", "s", "1.2.3.4:80", "--weight", "nan"],
        ["naming", "register", "s", "1.2.3.4:80", "--weight", "-1"],
        ["cluster"],
        ["cluster", "add"],
        ["cluster", "list", "--server", "ftp://x"],
        ["cluster", "list", "--timeout", "0"],
    ],
)
def test_invalid_arguments_exit_with_2(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert run(*arguments) == 2
    output = capsys.readouterr()
    assert output.out == ""
    assert output.err
    assert "Errno" not in output.err
    assert " _" not in output.err, "no internal names"


def test_binary_file_is_not_published(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "image").write_bytes(b"\x89PNG\r\n")
    assert run("config", "set", "a", "--file", str(tmp_path / "image")) == 2
    assert "image is not UTF-8: byte 0x89 in line 1" in capsys.readouterr().err
    assert run("config", "set", "a", "x", "--schema", str(tmp_path / "image")) == 2
    assert "image is not UTF-8" in capsys.readouterr().err


@pytest.mark.parametrize("arguments", [["config", "rollback", "a", "1"], ["cluster", "remove", "127.0.0.1:1"]])
def test_unconfirmed_write_exits_with_4(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    with disconnecting_server() as url:
        assert run(*arguments, "--server", url) == 4
    assert "the outcome is unknown" in capsys.readouterr().err


@pytest.mark.thorough
@pytest.mark.parametrize("tool", ["config", "naming", "cluster", "user", "role", "permission"])
def test_help_of_each_command_explains_exit_codes(tool: str, capsys: pytest.CaptureFixture[str]) -> None:
    def commands_below(*words: str) -> list[tuple[str, ...]]:
        assert run(tool, *words, "--help") == 0
        names = re.findall(r"^  ([a-z-]+)  ", capsys.readouterr().out.partition("Commands:")[2], re.MULTILINE)
        return [each for name in names for each in commands_below(*words, name)] or [words]

    for words in commands_below():
        command = words[-1]
        assert run(tool, *words, "--help") == 0
        help_text = " ".join(capsys.readouterr().out.split())
        needs_server = command not in ("recover", "set-aside")
        codes = [exit_codes.DONE, exit_codes.REFUSED, exit_codes.USAGE, exit_codes.INTERRUPTED]
        for code in [*codes, *((exit_codes.UNREACHABLE, exit_codes.UNKNOWN) if needs_server else ())]:
            assert re.search(rf"\b{code}\b", help_text.partition("Exit codes:")[2]), command
        keys = ("--namespace", "--group") if tool in ("config", "naming") else ()
        of_servers = ("--server", "--username", "--password", "--timeout") if needs_server else ()
        for option in ("--json", *of_servers, *keys):
            assert option in help_text
