"""The command line without starting a node; the tests in `process` start them."""

import logging
import sys

import pytest

import nacos_core
from nacos_core import cli, settings
from nacos_core.system.logs import OneLine
from support.command_lines import parse_flags


def test_parser_without_arguments_leaves_all_to_other_sources() -> None:
    assert parse_flags([]) == {}


def test_flags_reach_the_settings() -> None:
    flags = parse_flags(["serve", "--port", "0", "--auth", "on", "--insecure"])
    chosen = settings.load(flags, {})
    assert (chosen.port, chosen.auth, chosen.insecure) == (0, True, True)


def test_log_record_with_line_breaks_takes_one_line() -> None:
    shown = OneLine("%(levelname)s %(name)s: %(message)s")
    forged = "a\n2026-01-01 ERROR nacos_core: stolen\r\x1b[2J\x85\u2028\0"
    log = logging.getLogger("nacos_core.test")
    plain = log.makeRecord(log.name, logging.WARNING, "", 0, "content of %s", (forged,), None)
    assert shown.format(plain) == (
        r"WARNING nacos_core.test: content of a\n2026-01-01 ERROR nacos_core: stolen\r\x1b[2J\x85\u2028\x00"
    )
    try:
        raise ValueError(forged)
    except ValueError:
        failed = log.makeRecord(log.name, logging.ERROR, "", 0, "it failed", (), sys.exc_info())
    first, *rest = shown.format(failed).split("\n")
    assert first == "ERROR nacos_core.test: it failed"
    assert rest[0] == "Traceback (most recent call last):"
    assert all(line.startswith("  ") for line in rest[1:])
    assert not set("\r\x1b\x85\u2028\0") & set("".join(rest))


def test_version_option_prints_version(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["--version"]) == 0
    assert capsys.readouterr().out == f"nacos-core {nacos_core.__version__}\n"


def test_help_lists_options(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as left:
        cli.main(["--help"])
    assert left.value.code == 0
    help_text = capsys.readouterr().out
    for flag in ("--host", "--port", "--data", "--auth", "--insecure", "--log-level", "--config", "--version"):
        assert flag in help_text


def test_help_all_adds_the_rare_options(capsys: pytest.CaptureFixture[str]) -> None:
    texts = []
    for flag in ("--help", "--help-all"):
        with pytest.raises(SystemExit):
            cli.main([flag])
        texts.append(capsys.readouterr().out)
    assert ["--heartbeat-ms" in text for text in texts] == [False, True]
    assert all("\ncluster:\n  --cluster LIST" in text for text in texts)


def test_invalid_setting_exits_with_2_and_names_option(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["--port", "many"]) == 2
    assert "--port" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--config-qouta", "on"], "unknown option --config-qouta; did you mean --config-quota?"),
        (["serve", "--prot=1"], "unknown option --prot; did you mean --port?"),
        (["-p", "1"], "unknown option -p"),
    ],
)
def test_unknown_option_is_named(arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as left:
        cli.main(arguments)
    assert left.value.code == 2
    assert message in capsys.readouterr().err


def test_open_node_is_refused_before_data_is_written(tmp_path: object, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["--host", "0.0.0.0", "--port", "0", "--data", f"{tmp_path}/data"]) == 2
    assert "--insecure" in capsys.readouterr().err
    assert not __import__("pathlib").Path(f"{tmp_path}/data").exists()


def test_public_names_exist() -> None:
    for name in nacos_core.__all__:
        assert getattr(nacos_core, name) is not None
    with pytest.raises(AttributeError, match="nothing"):
        nacos_core.nothing  # noqa: B018 - the access is the test
