"""Reads env files with the parser of python-dotenv."""

from io import StringIO

from dotenv.parser import parse_stream

from nacos_core.formats.parse_errors import Malformed


def read_assignments(text: str, *, takes_bare_names: bool) -> list[tuple[str, str | None]]:
    """Return the names and values in their order, without interpolation. A name without ``=`` has no value.

    Raises:
        Malformed: a line cannot be read. python-dotenv would skip it, so that a default applies unnoticed.
    """
    found = []
    for each in parse_stream(StringIO(text)):
        if each.key is not None and (each.value is not None or takes_bare_names):
            found.append((each.key, each.value))
        elif each.error or each.key is not None:
            written = each.original.string
            blank_count = written.count("\n") - written.lstrip().count("\n")
            raise Malformed(f"line {each.original.line + blank_count} is not NAME=VALUE")
    return found
