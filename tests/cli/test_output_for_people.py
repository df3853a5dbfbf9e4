"""Tables and colours in a terminal, and the examples of the help."""

import io
import re
import shlex
from contextlib import redirect_stdout
from importlib import import_module

import click
import pytest
from rich.cells import cell_len

from nacos_core import cli
from nacos_core.cli.catalog import SUMMARIES, TOOLS
from nacos_core.cli.examples import find_examples
from nacos_core.cli.shared.printer import Printer


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def show(monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("TERM", "xterm")

    def show(work, no_color="1"):
        monkeypatch.setenv("NO_COLOR", no_color) if no_color else monkeypatch.delenv("NO_COLOR", raising=False)
        with redirect_stdout(Terminal()) as screen:
            work(Printer(""))
        return screen.getvalue()

    return show


def test_a_wide_table_fits_and_loses_nothing(show):
    row = ("change-812", "\u8ba2\u5355" * 9, "q" * 90, "x " * 40, "z" * 30)
    shown = show(lambda out: out.table(("ID", "WHO", "WHAT", "CLIENTS", "WHY"), [row]))
    assert max(map(cell_len, shown.splitlines())) <= 80
    assert [shown.count(each) for each in ("change-812", "\u8ba2", "q", "x", "z")] == [1, 9, 90, 40, 30]


def test_texts_of_users_are_neither_markup_nor_escapes(show):
    text = "[red]:smile:[/x]\x1b[2J"
    shown = show(
        lambda out: (out.table(["A"], [[text]]), out.heading(text), out.patch([f"+{text}"]), out.content(0, text))
    )
    assert (shown.count(r"[red]:smile:[/x]\x1b[2J"), "\x1b" in shown) == (4, False)
    assert show(lambda out: out.patch(["+a"]), no_color="") == "\x1b[32m+a\x1b[0m\n"


def list_commands(path, command):
    if isinstance(command, click.Group):
        for name, each in command.commands.items():
            yield from list_commands(f"{path} {name}", each)
    elif not command.hidden:
        yield path, command


@pytest.mark.parametrize("name", sorted(SUMMARIES.keys() & TOOLS.keys()))
def test_each_help_begins_with_examples_that_parse(name, capsys):
    for path, command in list_commands(f"nacos-core {name}", import_module(TOOLS[name]).main):
        with pytest.raises(SystemExit):
            cli.main(["help", *path.split()[1:]])
        assert re.match(rf"Usage: (.+\n)+\nexamples:\n  {path}", capsys.readouterr().out)
        for each in find_examples(path):
            command.make_context(path, shlex.split(each.removeprefix(path)))
