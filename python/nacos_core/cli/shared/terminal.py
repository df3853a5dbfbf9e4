"""Tables, colours and progress for a terminal. rich gets all text as ``Text``, so it reads none as markup."""

import os
import re
from collections.abc import Sequence
from datetime import datetime
from typing import Final

from rich import progress
from rich.cells import cell_len
from rich.console import Console
from rich.table import Table
from rich.text import Text

from nacos_core.system.clock import system_wall_clock

_GAP: Final = 2
_WIDTH_MIN: Final = 28
"""A column that wraps is hard to read below this width."""
_TIME_HEADS: Final = ("WHEN", "TIME", "STARTED", "LAST SEEN")
_TIME: Final = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")

Column = tuple[str, ...]
"""A head and its cells."""


def open_console(*, stderr: bool = False) -> Console:
    """Return a console that adds no style of its own, and none at all with ``NO_COLOR``."""
    is_plain = bool(os.environ.get("NO_COLOR"))
    return Console(stderr=stderr, markup=False, emoji=False, highlight=False, color_system=None if is_plain else "auto")


def print_lines(lines: Sequence[tuple[str, str]]) -> None:
    """Print texts with their styles. The terminal wraps them, so a copy has whole lines."""
    open_console().print(Text("\n").join(Text(*each) for each in lines), soft_wrap=True)


def print_table(columns: Sequence[Column]) -> None:
    """Print a table that fits. The columns without room continue below the last one, each with its name."""
    console = open_console()
    if _measure(columns) > console.width:
        columns = [_shorten(each) for each in columns if each[0] != "MD5" and any(each[1:])] or columns
    count = len(columns)
    while count > 1 and not _fits(columns, count, console.width):
        count -= 1

    table = Table(box=None, pad_edge=False, padding=(0, _GAP, 0, 0))
    for each in columns[:count]:
        table.add_column(Text(each[0]), overflow="fold")
    heads, *rows = zip(*columns, strict=True)
    for row in rows:
        cells = [Text(each) for each in row[:count]]
        rest = [
            Text.assemble((f"{head.lower()}: ", "dim"), it)
            for head, it in zip(heads[count:], row[count:], strict=True)
            if it
        ]
        table.add_row(*cells[:-1], Text("\n").join(filter(None, (cells[-1], *rest))))
    console.print(table)


def open_bar(label: str) -> progress.Progress:
    """Return a bar with one task, whose field ``amount`` stands beside it."""
    text, amount = (progress.TextColumn(each, markup=False) for each in ("{task.description}", "{task.fields[amount]}"))
    bar = progress.Progress(
        text,
        progress.BarColumn(),
        amount,
        console=open_console(stderr=True),
        auto_refresh=False,
        redirect_stdout=False,
        redirect_stderr=False,
    )
    bar.add_task(label, total=1, amount="")
    return bar


def _measure(columns: Sequence[Column], width_max: int = 2**31) -> int:
    return sum(min(width_max, max(map(cell_len, each))) + _GAP for each in columns) - _GAP


def _fits(columns: Sequence[Column], count: int, width: int) -> bool:
    if count == len(columns):
        return _measure(columns, _WIDTH_MIN) <= width
    return _measure(columns[: count - 1], _WIDTH_MIN) + _GAP + _WIDTH_MIN <= width


def _shorten(column: Column) -> Column:
    """Give a column of times the local zone, and omit the present day or year."""
    now = datetime.fromtimestamp(system_wall_clock() / 1000).astimezone()

    def shorten(text: str) -> str:
        time = datetime.fromisoformat(text).astimezone()
        return time.strftime(
            "%H:%M:%S" if time.date() == now.date() else "%b %d %H:%M" if time.year == now.year else "%F"
        )

    return tuple(shorten(it) if column[0] in _TIME_HEADS and _TIME.fullmatch(it) else it for it in column)
