"""Parses command lines without running them."""

from collections.abc import Iterator, Sequence

import click

from nacos_core.cli.catalog import TOOLS
from nacos_core.cli.program import Program, build_serve


def parse_flags(arguments: Sequence[str]) -> dict[str, object]:
    """Return the options that `serve` passes to the settings."""
    found: dict[str, object] = {}
    build_serve(lambda flags: found.update(flags) or 0)(arguments)
    return found


def parse(words: Sequence[str]) -> dict[str, object]:
    """Return the options of any command, or raise the error of a wrong one."""
    command, rest = Program(), list(words)
    while isinstance(command, click.Group):
        name = rest.pop(0) if rest and not rest[0].startswith("-") else command._default
        command = command.get_command(click.Context(command), name)
        assert command, f"there is no command {name!r}"
    return command.make_context("nacos-core", rest).params


def list_commands() -> Iterator[tuple[str, click.Command]]:
    """Yield all commands and groups with their whole names."""
    program = Program()
    waiting = [("nacos-core", program.get_command(click.Context(program), name)) for name in ("serve", *TOOLS)]
    for above, command in waiting:
        yield (path := f"{above} {command.name}".strip()), command
        waiting += [(path, each) for each in getattr(command, "commands", {}).values()]
