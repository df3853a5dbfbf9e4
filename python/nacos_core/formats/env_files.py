"""Reads env files with the parser of python-dotenv."""

from collections.abc import Iterator
from io import StringIO
from typing import NamedTuple

from dotenv.parser import parse_stream

from nacos_core.formats.parse_errors import Malformed


class Assignment(NamedTuple):
    """A variable, without interpolation."""

    name: str
    value: str | None
    """None for a name without ``=``."""
    start: int
    """The position of its name, or of the ``export`` before it."""


def scan_assignments(text: str, *, takes_bare_names: bool) -> Iterator[Assignment]:
    """Yield the variables in their order.

    Raises:
        Malformed: a line cannot be read. python-dotenv would skip it, so that a default applies unnoticed.
    """
    at = 0
    for each in parse_stream(StringIO(text)):
        written = each.original.string
        blank = written[: len(written) - len(written.lstrip())]
        if each.key is not None and (each.value is not None or takes_bare_names):
            yield Assignment(each.key, each.value, at + len(blank))
        elif each.error or each.key is not None:
            line = each.original.line + blank.count("\n")
            raise Malformed(f"line {line} is not NAME=VALUE", line)
        at += len(written)


def read_assignments(text: str, *, takes_bare_names: bool) -> list[tuple[str, str | None]]:
    """Return the names and values of ``scan_assignments``."""
    return [(each.name, each.value) for each in scan_assignments(text, takes_bare_names=takes_bare_names)]
