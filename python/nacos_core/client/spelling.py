"""Messages name the options of a command, or the arguments of a method, whichever their reader has used."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

_RUNNING_COMMANDS: Final[set[object]] = set()
"""A command owns its process. A context variable would not reach the thread of its client."""


@contextmanager
def as_command() -> Iterator[None]:
    """Word all messages for the user of a command while the block runs."""
    _RUNNING_COMMANDS.add(command := object())
    try:
        yield
    finally:
        _RUNNING_COMMANDS.remove(command)


def option(in_command: str, in_python: str) -> str:
    """Return one of two spellings, such as ``--dry-run`` and ``dry_run``."""
    return in_command if _RUNNING_COMMANDS else in_python
