"""All output of the commands. Results go to stdout as text or JSON, and everything else to stderr."""

import json
import logging
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.cli.shared.target import Target
from nacos_core.common.diagnostics import OLD_DATA, Diagnostic, reword
from nacos_core.common.printable import escape_json, to_line, to_lines
from nacos_core.common.wording import Action, Message, Reader
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from rich.progress import Progress

    from nacos_core.common.objections import Objection


_PATCH_STYLES: Final = {"+": "green", "-": "red", "@": "cyan"}
_OUTAGES: Final = "nacos_core.client.outages"
_LOGGERS: Final = (_OUTAGES, "nacos_core.client.administration")


class Printer:
    """The output of one command. It escapes control characters, except in contents for a pipe.

    Only a terminal loads ``terminal``, because rich takes long to import.
    """

    def __init__(self, command: str, *, is_json: bool = False) -> None:
        self.command = command
        self.is_json = is_json
        self.is_stream = False
        """The command prints several results, so each JSON value takes one line."""
        self.never_asks = False
        self.target = Target()
        """The commands that it suggests repeat this target."""
        self.has_old_data = False
        """The client has warned of an answer that no leader has confirmed."""
        self.warnings: set[str] = set()
        """Those of the client that it has printed."""
        self.confirmed: list[Objection] = []
        """A write does not repeat the questions of its dry run."""
        self.overridden: list[Objection] = []
        """The objections that a `--force` without codes has confirmed. The JSON of the result names them."""
        self._bar: Progress | None = None
        self._has_printed = False

    @property
    def is_for_person(self) -> bool:
        """Whether the results go to a terminal as text. Scripts depend on the other forms."""
        return not self.is_json and sys.stdout.isatty()

    @property
    def reader(self) -> Reader:
        """The reader of its notes."""
        return self.target.choose_reader(is_for_person=sys.stderr.isatty())

    def spell(self, action: Action) -> str:
        """Return an action as a line of the results, to be pasted into a shell."""
        return self.target.choose_reader(is_for_person=self.is_for_person).spell_action(action)

    def reword[Kind: Diagnostic](self, diagnostics: Iterable[Kind]) -> list[Kind]:
        """Return diagnostics of the client as its JSON shows them."""
        return [reword(each, self.reader) for each in diagnostics]

    def result(self, value: object, *lines: Message) -> None:
        """Print a value as JSON, or these lines."""
        if self.is_json:
            if self.overridden and isinstance(value, dict | msgspec.Struct):
                value = self.merge(value, overridden=self.reword(self.overridden))
            text = json.dumps(msgspec.to_builtins(value), ensure_ascii=False, indent=None if self.is_stream else 2)
            print(escape_json(text), flush=True)
        self.text(*lines)

    @staticmethod
    def merge(*objects: object, **fields: object) -> dict[str, object]:
        """Return one JSON object with the fields of several."""
        return {name: value for each in objects for name, value in msgspec.to_builtins(each).items()} | fields

    def text(self, *lines: Message, style: str = "") -> None:
        """Print lines that JSON does not have."""
        reader = self.target.choose_reader(is_for_person=self.is_for_person)
        self._print([(to_line(reader.render(each)), style) for each in lines])

    def heading(self, title: Message, colour: str = "") -> None:
        """Begin a part of the text."""
        self.text(*[""] * self._has_printed, title, style=f"bold {colour}")

    def _print(self, lines: Sequence[tuple[str, str]]) -> None:
        self._has_printed |= bool(lines)
        if self.is_for_person and any(style for _, style in lines):
            from nacos_core.cli.shared import terminal

            terminal.print_lines(lines)
        else:
            self.raw("".join(f"{text}\n" for text, _ in lines))

    def raw(self, text: str) -> None:
        """Print a text that JSON does not have. A pipe gets it unchanged."""
        if self.is_for_person:
            text = "\t".join(map(to_lines, text.replace("\r\n", "\n").split("\t")))
        if not self.is_json:
            print(text, end="", flush=True)

    def content(self, value: object, content: str) -> None:
        """Print a value as JSON, or a content unchanged. In a terminal, the prompt then starts on its own line."""
        self.result(value)
        needs_end = sys.stdout.isatty() and content and not content.endswith("\n")
        self.raw(f"{content}\n" if needs_end else content)

    def patch(self, lines: Iterable[str]) -> None:
        """Print the lines of a difference with their tabs."""
        self._print([("\t".join(map(to_line, it.split("\t"))), _PATCH_STYLES.get(it[:1], "")) for it in lines])

    def items[Item](
        self, items: Iterable[Item], heads: Sequence[str], row: Callable[[Item], Sequence[object]]
    ) -> list[Item]:
        """Print a list as JSON or as a table, and return it."""
        found = list(items)
        self.result(found)
        self.table(heads, map(row, found))
        return found

    def table(self, heads: Sequence[str], rows: Iterable[Sequence[object]]) -> None:
        """Print aligned columns that JSON does not have. None is an empty cell."""
        whole = [heads, *([to_line("" if cell is None else str(cell)) for cell in row] for row in rows)]
        if self.is_for_person:
            from nacos_core.cli.shared import terminal

            terminal.print_table(list(zip(*whole, strict=True)))
            return
        widths = [max(map(_width_of, column)) for column in zip(*whole, strict=True)]
        for row in whole:
            cells = (text + " " * (width - _width_of(text)) for text, width in zip(row, widths, strict=True))
            self.text("  ".join(cells).rstrip())

    def note(self, text: Message, *details: Message) -> None:
        """Print a line about the command to stderr, and an indented line for each detail."""
        self._end_bar()
        lines = map(self.reader.render, (text, *details))
        try:
            print(f"nacos-core {self.command}: " + "\n  ".join(map(to_line, lines)), file=sys.stderr, flush=True)
        except OSError:  # a closed terminal must not end `run` or `sync`
            sys.stderr = open(os.devnull, "w", encoding="utf-8")  # noqa: SIM115 - for the rest of the process

    def hint(self, text: Message) -> None:
        """Print a line to stderr if that is a terminal. A script may take any text there for a failure."""
        if sys.stderr.isatty():
            self._end_bar()
            print(to_line(self.reader.render(text)), file=sys.stderr, flush=True)

    @contextmanager
    def noting_interrupt(self, describe: Callable[[], Message]) -> Iterator[None]:
        """Say what the server goes on with if Ctrl-C ends the block. People press it to stop a mistake."""
        try:
            yield
        except KeyboardInterrupt:
            self.hint("")  # the terminal has echoed ^C
            self.note(describe())
            raise

    def warn_of_white_space(self, secret: str) -> None:
        """Warn of white space around a secret of one line. Nobody can see that later."""
        if secret != secret.strip() and "\n" not in secret.strip():
            self.note("the secret begins or ends with white space, which is stored as a part of it")

    @staticmethod
    def can_ask() -> bool:
        """Return whether a person can answer a question."""
        return sys.stdin is not None and sys.stdin.isatty()

    @staticmethod
    def prompt(question: str) -> str:
        """Ask in the terminal, and return the answer."""
        print(f"{question} ", end="", file=sys.stderr, flush=True)
        try:
            return sys.stdin.readline().strip()
        except KeyboardInterrupt:
            print(file=sys.stderr)  # the shell's prompt then starts on its own line
            raise

    def ask(self, question: str) -> bool:
        """Ask in the terminal, and return whether the answer is yes."""
        return self.prompt(f"{question} [y/N]").lower() in ("y", "yes")

    @staticmethod
    async def confirm(question: str) -> bool:
        """Ask from a callback of the client. No signal would end a plain read in its thread."""
        print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
        return (await PLATFORM.read_line()).strip().lower() in ("y", "yes")

    @contextmanager
    def noting_warnings(self) -> Iterator[None]:
        """Print the warnings of the client, and when a watch loses or finds its server."""
        printer, noted = self, self.warnings

        class Handler(logging.Handler):
            def emit(self, record: logging.LogRecord) -> None:
                diagnostic: Diagnostic | None = getattr(record, "diagnostic", None)
                text = printer.reader.render(diagnostic or record.getMessage())
                if text not in noted:
                    printer.note(text)
                    printer.overridden += filter(None, [getattr(record, "objection", None)])
                printer.has_old_data |= diagnostic is not None and diagnostic.code == OLD_DATA
                if record.name != _OUTAGES:  # a write repeats the warnings of the dry run before its question
                    noted.add(text)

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
                self._draw(label, f"{done / 1_000_000:.1f} MB")
            elif whole > above:
                self._draw(label, f"{100 * done // whole} %", done, whole)

        if not above:
            self._draw(label, "")
        try:
            yield show
        finally:
            self._end_bar()

    def _draw(self, label: str, amount: str, done: int = 0, whole: int | None = None) -> None:
        if sys.stderr.isatty():
            from nacos_core.cli.shared import terminal

            bar = self._bar = self._bar or terminal.open_bar(label)
            (task,) = bar.tasks
            bar.update(task.id, completed=done, total=whole, amount=amount, refresh=amount != task.fields["amount"])
            bar.start()

    def _end_bar(self) -> None:
        bar, self._bar = self._bar, None
        if bar:
            bar.stop()


def _width_of(text: str) -> int:
    if text.isascii():
        return len(text)
    from rich.cells import cell_len

    return cell_len(text)
