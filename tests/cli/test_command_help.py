"""The help texts and error messages of the command line."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from nacos_core import cli, testing
from nacos_core.cli.catalog import SUMMARIES, TOOLS
from nacos_core.cli.shared.printer import Printer


def usage_error(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> str:
    with pytest.raises(SystemExit) as left:
        cli.main(arguments)
    assert left.value.code == 2
    output = capsys.readouterr()
    assert output.out == ""
    assert output.err.count("\n") == 2, "the error, and a reference to the help"
    return output.err.splitlines()[0]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["confg"], "nacos-core: unknown command 'confg'; did you mean nacos-core config?"),
        (["config", "gte"], "nacos-core config: unknown command 'gte'; did you mean nacos-core config get?"),
        (
            ["watch", "a"],
            "nacos-core: unknown command 'watch'; did you mean nacos-core config watch or nacos-core naming watch?",
        ),
        (["services"], "nacos-core: unknown command 'services'; did you mean nacos-core naming?"),
        (
            ["config", "set", "a", "-namespace", "b"],
            "nacos-core config set: unknown option -namespace; did you mean --namespace?",
        ),
        (["version"], "nacos-core: unknown command 'version'; did you mean nacos-core --version?"),
        (["approve"], "nacos-core: unknown command 'approve'; did you mean nacos-core changes approve?"),
        (["xyzzy"], "nacos-core: unknown command 'xyzzy'"),
        (
            ["config", "get", "a", "--sever", "b"],
            "nacos-core config get: unknown option --sever; did you mean --server?",
        ),
        (["config", "get", "a", "b"], "nacos-core config get: too many arguments: b"),
        (
            ["naming", "--healthy", "list"],
            "nacos-core naming: options follow the command: nacos-core naming list --healthy",
        ),
    ],
)
def test_wrong_word_gets_suggestion(arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert usage_error(arguments, capsys) == message


def test_help_lists_commands_with_summaries(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        cli.main(["--help"])
    lines = [line.split(maxsplit=1) for line in capsys.readouterr().out.splitlines()]
    assert {line[0]: line[1] for line in lines if len(line) == 2 and line[0] in SUMMARIES} == SUMMARIES
    assert SUMMARIES.keys() == TOOLS.keys() | {"serve"}


def complete(script: str, *words: str) -> set[str]:
    """Return the completions that bash offers for the last word."""
    typed = " ".join(f"'{word}'" for word in words)
    program = f"{script}\nCOMP_WORDS=({typed}); COMP_CWORD={len(words) - 1}; "
    program += '_nacos_core_completion nacos-core; printf "%s\\n" "${COMPREPLY[@]}"'
    environment = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    done = subprocess.run(
        ["bash", "-c", program], env=environment, capture_output=True, text=True, check=True, timeout=60
    )
    assert done.stderr == ""
    return set(done.stdout.split())


@pytest.mark.thorough
def test_bash_completes_commands_options_and_values(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["completion", "bash"]) == 0
    script = capsys.readouterr().out
    assert complete(script, "nacos-core", "") >= SUMMARIES.keys()
    assert complete(script, "nacos-core", "conf") == {"config"}
    assert complete(script, "nacos-core", "config", "s") == {"set"}
    assert complete(script, "nacos-core", "config", "get", "a", "--ser") == {"--server"}
    assert complete(script, "nacos-core", "config", "set", "a", "--type", "ya") == {"yaml"}
    assert complete(script, "nacos-core", "--dn") == {"--dns-port"}
    assert complete(script, "nacos-core", "changes", "w") == {"wait", "withdraw"}
    assert complete(script, "nacos-core", "value", "set", "a", "--st") == {"--steps"}
    assert complete(script, "nacos-core", "config", "app") == {"apply"}


def test_control_characters_are_escaped_in_output(capsys: pytest.CaptureFixture[str]) -> None:
    forged = "a\n10.0.0.9:80  \x1b[2J\x9b1m\u202e"
    out = Printer("naming list")
    out.table(("METADATA",), [(forged,)])
    out.text(forged)
    out.note(forged)
    output = capsys.readouterr()
    shown = r"a\n10.0.0.9:80  \x1b[2J\x9b1m\u202e"
    assert output.out.splitlines() == ["METADATA", shown, shown]
    assert output.err == f"nacos-core naming list: {shown}\n"
    Printer("", is_json=True).result({"a": forged})
    written = capsys.readouterr().out
    assert not set("\x1b\x9b\u202e") & set(written)
    assert json.loads(written) == {"a": forged}


@pytest.mark.thorough
def test_bash_completes_the_names_on_the_server(capsys: pytest.CaptureFixture[str], monkeypatch) -> None:
    def offer(line: str) -> list[str]:
        monkeypatch.setenv("COMP_WORDS", f"nacos-core {line}")
        monkeypatch.setenv("COMP_CWORD", str(line.count(" ") + 1))
        assert cli.main([]) == 0
        return capsys.readouterr().out.replace("plain,", "").split()

    monkeypatch.setenv("_NACOS_CORE_COMPLETE", "bash_complete")
    monkeypatch.setattr("nacos_core.cli.shared.remote._COMPLETION_SECONDS", 60)
    with testing.server() as server:
        monkeypatch.setenv("NACOS_CORE_SERVER", server.url)
        server.config.publish("orders.yaml", "1", namespace="dev")
        for name in ("orders", "o$(reboot)"):
            server.naming.register(name, "10.0.0.1", 80, group="shop")
        assert (offer("config get o"), offer("config get --namespace dev o")) == ([], ["orders.yaml"])
        assert offer("naming callers --group shop o") == ["orders"]
        assert offer("changes undo ch") == ["change-1"]
        assert offer("config get a --namespace p") == ["public"]
    assert offer("changes undo ch") == []
    assert offer("config gray start a --perc") == ["--percent"]
    assert offer("migrate http://a --dry") == ["--dry-run"]


def test_columns_count_the_width_of_chinese(capsys: pytest.CaptureFixture[str]) -> None:
    Printer("").table(("NAME", "ID"), [("\u5f00\u53d1\u533a", 1)])
    assert capsys.readouterr().out == "NAME    ID\n\u5f00\u53d1\u533a  1\n"
