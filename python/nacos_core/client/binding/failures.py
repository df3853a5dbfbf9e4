"""Describes the exceptions of a program's validators and callbacks. Their texts may quote a value."""

import traceback


class Withheld(Exception):
    """Stands for an exception in logs and tracebacks. It has the same frames, and the original as ``__context__``."""

    def __init__(self, error: BaseException, text: str = "") -> None:
        super().__init__(text or describe_failure(error))
        self.__traceback__, self.__context__, self.__suppress_context__ = error.__traceback__, error, True


def describe_failure(error: BaseException) -> str:
    """Return the class of an exception, and its text if that is a literal of the function that has raised it."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    text = error.args[0] if len(error.args) == 1 else None
    is_literal = type(text) is str and text and frames and text in frames[-1].f_code.co_consts
    return f"{type(error).__name__}: {text}" if is_literal else type(error).__name__
