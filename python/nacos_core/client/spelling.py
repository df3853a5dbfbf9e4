"""Messages name the options of a command, or the arguments of a method, whichever their reader has used."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

_IS_COMMAND: Final = ContextVar("is_command", default=False)


@contextmanager
def as_command() -> Iterator[None]:
    """Let the calls inside the block word their messages for the user of a command."""
    token = _IS_COMMAND.set(True)
    try:
        yield
    finally:
        _IS_COMMAND.reset(token)


def option(in_command: str, in_python: str) -> str:
    """Return one of two spellings, such as ``--dry-run`` and ``dry_run``."""
    return in_command if _IS_COMMAND.get() else in_python
