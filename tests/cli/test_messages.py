"""Errors of commands have a line for each mistake, and the text of a server cannot add one."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from nacos_core.cli.backup.restore_work import print_config
from nacos_core.cli.config import command as config
from nacos_core.cli.shared.failures import run_reporting_errors
from nacos_core.cli.shared.printer import Printer
from nacos_core.client.errors import ServerRefused
from support.ports import closed_address


def test_content_of_a_backup_cannot_control_the_terminal(capsys, monkeypatch):
    monkeypatch.setattr(Printer, "is_for_person", True)
    backup = Mock(config=lambda *_: Mock(text="a\x1b[2J", content=b"a\x1b[2J", values=False))
    print_config(Printer("restore"), backup, "a/b/c")
    assert capsys.readouterr().out == r"a\x1b[2J"


def test_each_mistake_of_a_folder_has_its_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "configs").mkdir()
    for name in ("a b", "c\x1b[2J\nd"):
        (tmp_path / "configs" / name).write_text("text")
    assert config.main(["export", "--folder", str(tmp_path), "--server", closed_address()]) == 2
    head, *mistakes = capsys.readouterr().err.splitlines()
    assert ("2 mistakes" in head, [each[:2] for each in mistakes]) == (True, ["  ", "  "])
    assert r"c\x1b[2J\nd" in mistakes[1]


def test_text_of_a_server_stays_on_one_line(capsys: pytest.CaptureFixture[str]) -> None:
    def work() -> int:
        raise ServerRefused("no\n  done\x1b[2J")

    assert run_reporting_errors(Printer("config set"), work, {}) == 1
    assert capsys.readouterr().err == "nacos-core config set: no\\n  done\\x1b[2J\n"
