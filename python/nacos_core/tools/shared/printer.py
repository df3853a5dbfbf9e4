"""All output of the commands. Results go to stdout as text or JSON, and everything else to stderr."""

import json
import logging
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Final, TypeVar
from unicodedata import combining, east_asian_width

import msgspec

from nacos_core.common.printable import escape_json, to_line
from nacos_core.system.platforms import PLATFORM

Item = TypeVar("Item")

_BAR_WIDTH: Final = 30
_LOGGERS: Final = ("nacos_core.client.outages", "nacos_core.client.administration")


class Printer:
    """The output of one command. It escapes control characters, except in contents."""

    def __init__(self, command: str, *, is_json: bool = False) -> None:
        self.command = command
        self.is_json = is_json
        self.is_stream = False
        """The command prints several results, so each JSON value takes one line."""
        self._bar = ""

    def result(self, value: object, *lines: str) -> None:
        """Print a value as JSON, or these lines."""
        if self.is_json:
            text = json.dumps(msgspec.to_builtins(value), ensure_ascii=False, indent=None if self.is_stream else 2)
            print(escape_json(text), flush=True)
        self.text(*lines)

    @staticmethod
    def merge(*objects: object, **fields: object) -> dict[str, object]:
        """Return one JSON object with the fields of several."""
        return {name: value for each in objects for name, value in msgspec.to_builtins(each).items()} | fields

    def text(self, *lines: str) -> None:
        """Print lines that JSON does not have."""
        for line in lines:
            self.raw(f"{to_line(line)}\n")

    def raw(self, text: str) -> None:
        """Print a text unchanged, unless the output is JSON."""
        if not self.is_json:
            print(text, end="", flush=True)

    def content(self, value: object, content: str) -> None:
        """Print a value as JSON, or a content unchanged. In a terminal, the prompt then starts on its own line."""
        self.result(value)
        needs_end = sys.stdout.isatty() and content and not content.endswith("\n")
        self.raw(f"{content}\n" if needs_end else content)

    def patch(self, lines: Iterable[str]) -> None:
        """Print the lines of a difference with their tabs."""
        self.raw("".join("\t".join(map(to_line, line.split("\t"))) + "\n" for line in lines))

    def items(self, items: Iterable[Item], heads: Sequence[str], row: Callable[[Item], Sequence[object]]) -> list[Item]:
        """Print a list as JSON or as a table, and return it."""
        found = list(items)
        self.result(found)
        self.table(heads, map(row, found))
        return found

    def table(self, heads: Sequence[str], rows: Iterable[Sequence[object]]) -> None:
        """Print aligned columns that JSON does not have. None is an empty cell."""
        whole = [heads, *([to_line("" if cell is None else str(cell)) for cell in row] for row in rows)]
        widths = [max(map(_width_of, column)) for column in zip(*whole, strict=True)]
        for row in whole:
            cells = (text + " " * (width - _width_of(text)) for text, width in zip(row, widths, strict=True))
            self.text("  ".join(cells).rstrip())

    def note(self, text: str, *details: str) -> None:
        """Print a line about the command to stderr, and an indented line for each detail."""
        self._end_bar()
        print("\n  ".join(map(to_line, (f"nacos-core {self.command}: {text}", *details))), file=sys.stderr, flush=True)

    def warn_of_white_space(self, secret: str) -> None:
        """Warn of white space around a secret of one line. Nobody can see that later."""
        if secret != secret.strip() and "\n" not in secret.strip():
            self.note("the secret begins or ends with white space, which is stored as a part of it")

    @staticmethod
    def can_ask() -> bool:
        """Return whether a person can answer a question."""
        return sys.stdin is not None and sys.stdin.isatty()

    @staticmethod
    def ask(question: str) -> bool:
        """Ask in the terminal, and return whether the answer is yes."""
        print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
        return sys.stdin.readline().strip().lower() in ("y", "yes")

    @staticmethod
    async def confirm(question: str) -> bool:
        """Ask from a callback of the client. No signal would end a plain read in its thread."""
        print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
        return (await PLATFORM.read_line()).strip().lower() in ("y", "yes")

    @contextmanager
    def noting_warnings(self) -> Iterator[None]:
        """Print the warnings of the client, and when a watch loses or finds its server."""
        note = self.note

        class Handler(logging.Handler):
            def emit(self, record: logging.LogRecord) -> None:
                note(record.getMessage())

        handler, levels = Handler(), {each: each.level for each in map(logging.getLogger, _LOGGERS)}
        for logger in levels:
            logger.setLevel(logging.INFO)
            logger.addHandler(handler)
        try:
            yield
        finally:
            for logger, level in levels.items():
                logger.removeHandler(handler)
                logger.setLevel(level)

    @contextmanager
    def progress(self, label: str, *, above: int = 0) -> Iterator[Callable[[int, int | None], None]]:
        """Show a bar in a terminal, unless the total is at most ``above``. Without a total, it counts bytes."""

        def show(done: int, whole: int | None) -> None:
            if not whole:
                self._draw(f"{label} {done / 1_000_000:.1f} MB")
            elif whole > above:
                self._draw(f"{label} [{'#' * (_BAR_WIDTH * done // whole):.<{_BAR_WIDTH}}] {100 * done // whole} %")

        if not above:
            self._draw(f"{label} ...")
        try:
            yield show
        finally:
            self._end_bar()

    def _draw(self, bar: str) -> None:
        if bar != self._bar and sys.stderr.isatty():
            self._bar = bar
            print(f"\r{bar}", end="", file=sys.stderr, flush=True)

    def _end_bar(self) -> None:
        if self._bar:
            self._bar = ""
            print(file=sys.stderr)


def _width_of(text: str) -> int:
    if text.isascii():
        return len(text)
    return sum(2 if east_asian_width(each) in "WF" else 1 for each in text if not combining(each))
