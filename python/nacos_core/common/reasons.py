"""Codes for the refusals that people meet in forms, so that the console can word them (console/src/api/reasons.ts)."""

from typing import Final
from urllib.parse import urlencode

_ATTRIBUTE: Final = "coded_reason"


def with_reason[Error: Exception](error: Error, code: str, **arguments: str | int) -> Error:
    """Give an error a code and the names in its text, and return it. They must quote no secret."""
    setattr(error, _ATTRIBUTE, urlencode({"code": code, **arguments}))
    return error


def read_reason(error: Exception) -> str:
    """Return the code and the arguments of an error as a query; empty if it has none."""
    return getattr(error, _ATTRIBUTE, "")


def keep_reason[Error: Exception](cause: Exception, error: Error) -> Error:
    """Give an error the reason of the one that it replaces, and return it."""
    setattr(error, _ATTRIBUTE, read_reason(cause))
    return error
