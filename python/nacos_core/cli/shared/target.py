"""Repeats the target of a command in the commands that its messages suggest.

Each cluster counts its changes from 1, so a command that is pasted without its target may hit another change. Servers
and the client library do not know how the user has named the target. They write `nacos-core ...` in backticks, and the
printer completes it.
"""

from collections.abc import Mapping
from importlib import import_module
from typing import Final, NamedTuple

import click

from nacos_core.cli.catalog import TOOLS
from nacos_core.common.patterns import compile_later
from nacos_core.system.platforms import PLATFORM

_COMMAND: Final = compile_later(r"(?<=`)nacos-core [^`]+(?=`)|(?:^|(?<=^  )|(?<=^undo: ))nacos-core .+")
"""A command in backticks, or on a line of its own."""
_PLAIN_WORD: Final = compile_later(r"[\w.:/-]+")
_LOCAL_TOOLS: Final = ("context", "dev", "restore")
"""They ask no server, and some of them cannot be imported without the core."""
_PLACE: Final = ("--namespace", "--group")


class Target(NamedTuple):
    """The options that lead another command to the same place, each with its value."""

    options: Mapping[str, str] = {}
    inherited: Mapping[str, str] = {}
    """Those that variables have set. A script keeps its variables, so it does not need them."""

    def complete(self, text: str, *, is_for_person: bool) -> str:
        """Return a text whose commands have those of the options that they take."""
        options = {**self.inherited, **self.options} if is_for_person else self.options
        if not options or "nacos-core " not in text:
            return text
        return _COMMAND.sub(lambda found: _add_options(found[0], options), text)


def quote(word: str) -> str:
    """Return a text as one word of the shell."""
    return word if _PLAIN_WORD.fullmatch(word) else PLATFORM.quote(word)


def _add_options(line: str, options: Mapping[str, str]) -> str:
    head, separator, arguments = line.partition(" -- ")
    words = head.split()[1:]
    if not words or words[0] not in TOOLS or words[0] in _LOCAL_TOOLS or {"--context", "--server"} & set(words):
        return line
    if words == ["login"] and "--server" in options and "--context" not in options:
        head += f" {quote(options['--server'])}"
    missing = _list_options(_find_command(words)) - set(words)
    added = "".join(f" {name} {quote(value)}" for name, value in options.items() if name in missing)
    return head + added + separator + arguments


def _find_command(words: list[str]) -> click.Command:
    command: click.Command = import_module(TOOLS[words[0]]).main
    for word in words[1:]:
        if not isinstance(command, click.Group) or word not in command.commands:
            break
        command = command.commands[word]
    return command


def _list_options(command: click.Command) -> set[str]:
    """Return the options of a command. If it covers all namespaces, a namespace would narrow it, and is left out."""
    if isinstance(command, click.Group):
        return set.intersection(*map(_list_options, command.commands.values()))
    names = {name for each in command.params for name in each.opts}
    has_namespace = any(each.name == "namespace" for each in command.params)
    if has_namespace and getattr(command.callback, "has_one_namespace", False):
        return names
    return names.difference(_PLACE)
