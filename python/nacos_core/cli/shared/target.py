"""Spells parameters and actions for the user of a command, and repeats its target in the commands that it suggests.

Each cluster counts its changes from 1, so a command that is pasted without its target may hit another change. Servers
and the client library do not know how the user has named the target, so they name only the action.
"""

import re
from collections.abc import Mapping
from importlib import import_module
from typing import Final, NamedTuple

import click
from msgspec.structs import replace

from nacos_core.cli.catalog import TOOLS
from nacos_core.common.wording import Action, Parameter, Reader, spell_command, spell_option
from nacos_core.system.platforms import PLATFORM

_PLAIN_WORD: Final = re.compile(r"[\w.:/-]+")
_LOCAL_TOOLS: Final = ("context", "dev", "restore")
"""They ask no server, and some of them cannot be imported without the core."""
_PLACE: Final = ("namespace", "group")


class Target(NamedTuple):
    """The options that lead another command to the same place, by their names as parameters."""

    options: Mapping[str, str] = {}
    inherited: Mapping[str, str] = {}
    """Those that variables have set. A script keeps its variables, so it does not need them."""

    def choose_reader(self, *, is_for_person: bool) -> CommandReader:
        """Return the reader of a terminal, or of a pipe."""
        return CommandReader({**self.inherited, **self.options} if is_for_person else self.options)


class CommandReader(Reader):
    """The user of a command. A suggested command gets those options of the target that it takes."""

    def __init__(self, target: Mapping[str, str]) -> None:
        self._target = target

    def spell_parameter(self, parameter: Parameter) -> str:
        """Return an option."""
        return spell_option(parameter, quote)

    def spell_action(self, action: Action) -> str:
        """Return a command."""
        words, given, target = action.command.split(), {each.name for each in action.parameters}, self._target
        if not target or words[0] not in TOOLS or words[0] in _LOCAL_TOOLS or {"context", "server"} & given:
            return spell_command(action, quote)
        if action == Action("login") and "server" in target and "context" not in target:
            action = replace(action, arguments=(target["server"],))
        missing = _list_options(_find_command(words)) - given
        added = (Parameter(name, value) for name, value in target.items() if name in missing)
        return spell_command(replace(action, parameters=(*action.parameters, *added)), quote)


def quote(word: str) -> str:
    """Return a text as one word of the shell."""
    return word if _PLAIN_WORD.fullmatch(word) else PLATFORM.quote(word)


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
    names = {name[2:].replace("-", "_") for each in command.params for name in each.opts if name[:2] == "--"}
    has_namespace = any(each.name == "namespace" for each in command.params)
    if has_namespace and getattr(command.callback, "has_one_namespace", False):
        return names
    return names.difference(_PLACE)
