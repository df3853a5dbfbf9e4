"""Separates the options of a command line from its arguments, by stricter rules than click's.

``-1`` and ``- a`` are arguments. An option is never a value: ``-m $UNSET --dry-run`` must not write.
"""

import re
from collections import deque
from collections.abc import Sequence
from typing import Final

import click

from nacos_core.cli.shared.guesses import MEANT_OPTIONS, hint_at_dry_run, hint_at_surplus
from nacos_core.common.objections import explain_unknown_code
from nacos_core.common.suggestions import guess_of

_NUMBER: Final = re.compile(r"-\d+|-\d*\.\d+")


class Words:
    """The reader of the words of one command.

    Args:
        has_secrets: a misplaced argument may be a secret, which no error may repeat.
    """

    def __init__(self, context: click.Context, parameters: Sequence[click.Parameter], *, has_secrets: bool) -> None:
        self._context = context
        self._has_secrets = has_secrets
        self._arguments = [each for each in parameters if isinstance(each, click.Argument)]
        self._options: dict[str, click.Option] = {}
        """By each of their names."""
        for each in parameters:
            if isinstance(each, click.Option):
                self._options |= dict.fromkeys((*each.opts, *each.secondary_opts), each)

    def sort(self, words: Sequence[str], *, takes_program: bool) -> list[str]:
        """Return the options, then ``--``, then the arguments. Fail for a wrong usage.

        Args:
            takes_program: all words from the first argument on belong to another program.
        """
        rest = deque(words)
        options: list[str] = []
        arguments: list[str] = []
        while rest:
            word = rest.popleft()
            if word == "--":
                break
            if self._is_option(word):
                options += self._take_option(word, rest)
                continue
            arguments.append(word)
            if takes_program:
                break
        arguments += rest
        self._check_count(arguments)
        return [*options, "--", *arguments]

    def _is_option(self, word: str) -> bool:
        if word == "-" or not word.startswith("-") or _NUMBER.fullmatch(word):
            return False
        if " " not in word:
            return True
        name, _ = _split(word)
        return any(each.startswith(name) for each in self._options if each != "-n")

    def _take_option(self, word: str, rest: deque[str]) -> list[str]:
        """Return the name of an option, and its value if it takes one. That may be the first word of ``rest``."""
        typed = word.partition("=")[0]
        if word.startswith("-n") and f"-{typed}" in self._options:  # `-name` would mean the namespace `ame`
            self._context.fail(f"unknown option {typed}; did you mean -{typed}?")
        name, value = _split(word)
        if name not in self._options:
            self._context.fail(self._explain_unknown(name))
        if value is None and (bare := getattr(self._options[name], "bare", None)):
            if rest and not explain_unknown_code(rest[0].split(",")):  # it would be published as the content
                self._context.fail(f"{name} takes its codes after a =, as in {name}={rest[0]}")
            return [name, bare]
        if not self._options[name].is_flag:
            return [name, self._take_value(name, rest) if value is None else value]
        if value is not None:
            if name.startswith("--"):
                self._context.fail(f"{name} takes no value")
            rest.appendleft(f"-{value}")  # further short options, as in -ym
        return [name]

    def _take_value(self, name: str, rest: deque[str]) -> str:
        if rest and not self._is_option(rest[0]):
            return rest.popleft()
        alone: str | None = getattr(self._options[name], "alone", None)
        if alone is None:
            self._context.fail(f"{name} needs a value")
        return alone

    def _explain_unknown(self, name: str) -> str:
        if self._has_secrets and not name.startswith("--"):
            return "too many arguments: put -- before one that begins with -"
        if name == "--dry-run":  # a similar option, such as --prune, would write
            return f"unknown option {name}{hint_at_dry_run(self._context.command_path)}"
        if longer := [each for each in self._options if each.startswith(name)]:
            return f"unknown option {name}; did you mean {' or '.join(longer)}?"
        meant = MEANT_OPTIONS.get(name, "")
        return f"unknown option {name}{guess_of(meant if meant in self._options else name, list(self._options))}"

    def _check_count(self, arguments: list[str]) -> None:
        takes_any_count = any(each.nargs == -1 for each in self._arguments)
        surplus = arguments[len(self._arguments) :]
        if surplus and not takes_any_count:
            shown = len(surplus) if self._has_secrets else " ".join(surplus)
            self._context.fail(f"too many arguments: {shown}{hint_at_surplus(self._context.command_path)}")


def _split(word: str) -> tuple[str, str | None]:
    """Return the name of an option, and the value in the same word."""
    name, equals, value = word.partition("=")
    if word.startswith("--") or len(name) == 2:
        return name, value if equals else None
    return word[:2], word[2:]
