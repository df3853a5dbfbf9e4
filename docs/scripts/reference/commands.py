"""The text of cli.md, from the parsers of the commands. Their help differs with the terminal."""

import re
from collections import Counter
from collections.abc import Iterator
from importlib import import_module
from typing import NamedTuple

import click

from nacos_core.cli.catalog import SUMMARIES, TOOLS
from nacos_core.cli.shared.commands import Argument, Option
from nacos_core.cli.shared.exit_codes import MEANINGS

SHARED = {
    "Server options": "--context --server --json --username --password --ca-file --cert-file --key-file --timeout",
    "Namespace options": "--namespace --group --cache",
    "Write options": "--force --yes --message --wait",
    "Review options": "--review --override --draft --request --at",
    "Rollout options": "--steps --pause --tolerance --health-path --health-service --prometheus --query --check-url",
}
"""Options of many commands. A command repeats one only if its text differs from the most frequent one."""
EVERYWHERE = re.compile(
    r"NACOS_CORE_SERVER, _NAMESPACE.*?of user nacos\.|Exit codes: 0 success, 1 refused.*?pted\.|After waiting:.*?act\."
)
"""Sentences of many epilogs, which the page states once."""
TIMEOUT = re.compile(r"timeout of one request \((\d+)\)")
"""The help of an option that many commands share except for its default."""
LITERAL = re.compile(r"(`[^`]*`)|(\$\{\{.*?}}|\"\$\(.*?\)\"|(?<![\w-])--[a-z][a-z-]*|\bNACOS_CORE_\w+)|([*<|\[])")


class Command(NamedTuple):
    path: str
    parser: click.Command
    below: list[Command]


class Row(NamedTuple):
    flag: str
    """The long option; empty for an argument."""
    usage: str
    text: str


def read_command(path: str, parser: click.Command) -> Command:
    """Return a command with those below it."""
    named = parser.commands if isinstance(parser, click.Group) else {}
    below = [read_command(f"{path} {name}", it) for name, it in named.items()]
    return Command(path, parser, below)


def read_commands() -> list[Command]:
    """Return the commands in the order of the help."""
    modules = {name: import_module(TOOLS[name]) for name in SUMMARIES if name in TOOLS}
    return [read_command(name, module.main) for name, module in modules.items()]


def flatten(commands: list[Command]) -> Iterator[Command]:
    for each in commands:
        yield each
        yield from flatten(each.below)


def to_markdown(text: str) -> str:
    """Put options and variables in backticks, and escape the characters that Markdown would interpret."""

    def convert(found: re.Match[str]) -> str:
        return found[1] or (f"`{found[2]}`" if found[2] else {"<": "&lt;"}.get(found[3], f"\\{found[3]}"))

    return LITERAL.sub(convert, " ".join(text.split()))


def to_sentence(text: str) -> str:
    return to_markdown(text[:1].upper() + text[1:].removesuffix(".")) + "."


def list_rows(parser: click.Command) -> list[Row]:
    """Return the arguments that have a help, and then the options."""
    rows = [Row("", it.human_readable_name, it.text) for it in parser.params if isinstance(it, Argument) and it.text]
    options = (each for each in parser.params if isinstance(each, Option))
    return rows + [Row(it.opts[-1], *row) for it in options if (row := it.get_help_record(click.Context(parser)))]


def is_shared(row: Row, shared: dict[str, Row]) -> bool:
    return shared.get(row.flag) == row or TIMEOUT.fullmatch(row.text) is not None


def show_table(rows: list[Row]) -> Iterator[str]:
    if rows:
        yield from ("", "| Argument | Meaning |", "|---|---|")
    for row in rows:
        usage = row.usage.replace("|", " / ")  # a bar would end the cell
        yield f"| `{usage}` | {to_markdown(row.text)} |"


def show_shared(rows: list[Row], shared: dict[str, Row]) -> Iterator[str]:
    """Yield the sentence that names the shared options of a command: a whole group by its heading."""
    links = []
    for heading, text in SHARED.items():
        flags = text.split()
        names = [f"`{row.flag}`" for row in rows if row.flag in flags and is_shared(row, shared)]
        if names and set(flags) <= {row.flag for row in rows}:
            names = [heading.split()[0].lower()]
        links += [f"[{name}](#{heading.lower().replace(' ', '-')})" for name in names]
    own = (TIMEOUT.fullmatch(row.text) for row in rows if row != shared.get(row.flag))
    timeouts = [f" Timeout: {found[1]} s." for found in own if found]
    if links:
        yield from ("", f"Shared options: {', '.join(links)}.{''.join(timeouts)}")


def show_epilog(command: Command) -> Iterator[str]:
    if rest := EVERYWHERE.sub("", command.parser.epilog or "").strip():
        yield from ("", to_markdown(rest))


def show_command(command: Command, shared: dict[str, Row]) -> Iterator[str]:
    parser = command.parser
    yield from ("", f"{'###' if ' ' in command.path else '##'} {command.path}")
    yield from ("", to_sentence((parser.help or "").strip()))
    if command.below:
        return
    rows = list_rows(parser)
    needed = parser.collect_usage_pieces(click.Context(parser))[1:]
    yield from ("", "```text", " ".join(["nacos-core", command.path, *needed]), "```")
    yield from show_table([row for row in rows if not is_shared(row, shared)])
    yield from show_shared(rows, shared)
    yield from show_epilog(command)


def list_commands() -> Iterator[str]:
    commands = list(flatten(read_commands()))
    counts = Counter(row for each in commands for row in list_rows(each.parser))
    flags = " ".join(SHARED.values()).split()
    shared = {flag: next(row for row, _ in counts.most_common() if row.flag == flag) for flag in flags}

    yield from ("", "| Command | Purpose |", "|---|---|")
    for name, summary in SUMMARIES.items():
        yield f"| [`{name}`]({f'#{name}' if name in TOOLS else 'settings.md'}) | {summary} |"
    yield from ("", "## Exit codes", "", "| Code | Meaning |", "|---|---|")
    yield from (f"| {code} | {meaning} |" for code, meaning in MEANINGS.items())
    yield from ("", "## Shared options")
    for heading, own in SHARED.items():
        yield from ("", f"### {heading}", *show_table([shared[flag] for flag in own.split()]))
    for each in commands:
        yield from show_command(each, shared)
