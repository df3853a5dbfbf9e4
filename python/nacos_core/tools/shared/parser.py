"""An argument parser that reports an error in two lines and suggests the correct word."""

import argparse
import re
from collections.abc import Sequence
from importlib import import_module
from typing import Any, Final, NoReturn

from nacos_core.common.optional_core import HAS_CORE
from nacos_core.common.suggestions import guess_of
from nacos_core.errors import SettingsError
from nacos_core.tools import SUMMARIES, TOOLS

_QUOTED: Final = re.compile(r""":? ['"].*['"]""", re.DOTALL)


class Parser(argparse.ArgumentParser):
    """Parser of a command. Its subcommands use the same class."""

    quotes_arguments = True
    """False if a misplaced argument may be a secret, which no error may repeat."""

    def error(self, message: str) -> NoReturn:
        """Print the error and a reference to ``--help``, and exit with code 2."""
        if not self.quotes_arguments:
            message = _QUOTED.sub("", message)
        self.exit(2, f"{self.prog}: {message}\n`{self.prog} --help` lists the arguments.\n")

    def parse_args(self, args: Sequence[str], namespace: Any = None) -> Any:  # type: ignore[override]
        """Parse all arguments, or exit with an error. The default ``complete``, if set, gets the result to amend it."""
        commands = self.subcommands()
        if args and commands and args[0] not in commands and args[0] not in ("-h", "--help"):
            if args[0].startswith("-"):
                command = next((word for word in args if word in commands), "COMMAND")
                self.error(f"options follow the command: {self.prog} {command} {args[0]}")
            guess = guess_of(args[0], [f"{self.prog} {name}" for name in self.listed_commands()])
            self.error(f"unknown command {args[0]!r}{guess}")
        chosen, rest = self.parse_known_args(args, namespace)
        parser = commands.get(getattr(chosen, "command", ""), self)
        if rest:
            unknown = next((text for text in rest if text.startswith("-")), None)
            if unknown is None or not (parser.quotes_arguments or unknown.startswith("--")):
                parser.error(f"too many arguments: {' '.join(rest) if parser.quotes_arguments else len(rest)}")
            name = unknown.partition("=")[0]
            parser.error(f"unknown option {name}{guess_of(name, parser.options())}")
        if complete := getattr(chosen, "complete", None):
            try:
                complete(chosen)
            except SettingsError as error:
                parser.error(str(error))
        return chosen

    def _match_arguments_partial(self, actions: Sequence[argparse.Action], arg_strings_pattern: str) -> list[int]:
        """Let an optional argument follow options, as in ``set NAME --values CONTENT``. Python 3.13 does so itself."""
        counts = super()._match_arguments_partial(actions, arg_strings_pattern)
        if arg_strings_pattern[sum(counts) :].startswith("O"):
            while counts and not counts[-1]:
                counts.pop()
        return counts

    def subcommands(self) -> "dict[str, Parser]":
        """Return the parsers of the subcommands by name."""
        found = (action.choices for action in self._actions if isinstance(action, argparse._SubParsersAction))
        return dict(next(found, {}))

    def listed_commands(self) -> list[str]:
        """Return the subcommands that ``--help`` lists. Older names have no help."""
        groups = (action for action in self._actions if isinstance(action, argparse._SubParsersAction))
        return [each.dest for group in groups for each in group._choices_actions]

    def options(self) -> list[str]:
        """Return the options as typed on the command line."""
        return [option for action in self._actions for option in action.option_strings]


def load_parsers() -> dict[str, Parser]:
    """Return the parsers of the commands for users, by name. The options of ``dev`` are those of a node."""
    omitted = ("serve", "simulate") if HAS_CORE else ("serve", "simulate", "dev")
    return {name: import_module(TOOLS[name]).build_parser() for name in sorted(SUMMARIES) if name not in omitted}


def guess_command(words: Sequence[str]) -> str:
    """Return a question that suggests a command similar to ``words``; empty if there is none."""
    options = {"help": "--help", "version": "--version", "start": "serve", "run": "serve"}
    if words[0] in options:
        return f"; did you mean nacos-core {options[words[0]]}?"
    below = [f"nacos-core {name} {each}" for name, it in load_parsers().items() for each in it.listed_commands()]
    exact = [text for text in below if text.endswith(f" {words[0]}")]
    if exact:
        return f"; did you mean {' or '.join(exact)}?"
    return guess_of(words[0], [f"nacos-core {name}" for name in SUMMARIES]) or guess_of(words[0], below)
