"""Describes the exceptions of a program's validators and callbacks. Their texts may quote a value."""

import traceback
from types import TracebackType
from typing import Final

_HOLD_VALUES: Final = ("nacos_core", "pydantic")
"""The local variables of these packages have contents and the original exception. Sentry would send them."""


class Withheld(Exception):
    """Stands for an exception in logs. It has the frames of the program, and the original as ``__context__``."""

    def __init__(self, error: BaseException, text: str = "") -> None:
        super().__init__(text or describe_failure(error))
        self.__context__, self.__suppress_context__ = error, True
        for frame, line in reversed(list(traceback.walk_tb(error.__traceback__))):
            if frame.f_globals.get("__name__", "").partition(".")[0] not in _HOLD_VALUES:
                self.__traceback__ = TracebackType(self.__traceback__, frame, -1, line)


def describe_failure(error: BaseException) -> str:
    """Return the class of an exception, and its text if that is a literal of the function that has raised it."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    text = error.args[0] if len(error.args) == 1 else None
    is_literal = type(text) is str and text and frames and text in frames[-1].f_code.co_consts
    return f"{type(error).__name__}: {text}" if is_literal else type(error).__name__
