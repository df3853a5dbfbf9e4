"""Codes for the refusals that people meet in forms, so that the console can word them (console/src/api/reasons.ts)."""

from urllib.parse import urlencode

from nacos_core.common.diagnostics import refusal
from nacos_core.errors import WordedError


def with_reason[Error: WordedError](error: Error, code: str, **arguments: str | int) -> Error:
    """Give an error a code and the names in its text, and return it. They must quote no secret."""
    error.diagnostic = refusal(code, error, **arguments)
    return error


def read_reason(error: Exception) -> str:
    """Return the code and the arguments of an error as a query; empty if it has none."""
    found = error.diagnostic if isinstance(error, WordedError) else None
    return urlencode({"code": found.code, **found.arguments}) if found and found.code != "other" else ""


def keep_reason[Error: WordedError](cause: WordedError, error: Error) -> Error:
    """Give an error the reason of the one that it replaces, and return it."""
    error.diagnostic = cause.diagnostic
    return error
