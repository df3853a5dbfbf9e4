"""The spellings that people know from other programs."""

from collections.abc import Collection
from typing import Final

_ALIASES: Final = {"delete": "remove", "rm": "remove", "ls": "list", "create": "add"}
_OF_LOGIN: Final = ("--username", "--password", "--ca-file", "--cert-file", "--key-file")
_LEADING: Final = ("--server", "--context", "--timeout", "--namespace", "-n", "--group", *_OF_LOGIN)
"""The options with a value that may stand before their command."""


def put_command_first(words: list[str], commands: Collection[str]) -> list[str]:
    """Turn ``-n shop delete a`` into ``remove -n shop a``, and ``help set`` into ``set --help``."""
    if words[:1] == ["help"]:
        words = [*words[1:], "--help"]
    at = 0
    while at < len(words):
        word = words[at]
        if (name := _ALIASES.get(word, word)) in commands:
            return [name, *words[:at], *words[at + 1 :]]
        if word != "--json" and word.partition("=")[0] not in _LEADING:
            break
        at += 2 if word in _LEADING else 1
    return words
