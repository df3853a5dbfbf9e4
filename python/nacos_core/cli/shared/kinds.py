"""The kinds of values that options have. Each function reads one, or raises ``click.BadParameter``."""

import math
import re
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import click

from nacos_core.common.durations import SECONDS_OF, read_duration

PATH: Final = click.Path(readable=False, path_type=Path)
FILE_NAME: Final = click.Path(readable=False)
PAST_HELP: Final = "an age such as 30m, 1h or 7d, or 2027-03-01T02:00+08:00"


def number(lowest: float, highest: float) -> Callable[[str], float]:
    """Return a parser for a number between ``lowest`` and ``highest``."""

    def parse(text: str) -> float:
        try:
            value = float(text)
        except ValueError:
            value = math.nan
        if not lowest <= value <= highest:
            raise click.BadParameter(f"{text!r} is not a number from {lowest:g} to {highest:g}")
        return value

    return parse


def seconds(lowest: float, highest: float = 86_400, *, unit: str = "s") -> Callable[[str], float]:
    """Return a parser for a time such as 90, 90s or 1m30s. The limits, a bare number and the result have ``unit``."""

    def parse(text: str) -> float:
        found = read_duration(str(text))
        try:
            return number(lowest, highest)(text if found is None else str(found / SECONDS_OF[unit]))
        except click.BadParameter:
            days = highest * SECONDS_OF[unit] / SECONDS_OF["d"]
            limit = f"{highest:.10g}" + (f" ({days:.10g} days)" if days > 1 else "")
            raise click.BadParameter(
                f"{text!r} is not a number from {lowest:g} to {limit}, or a time such as 30{unit}"
            ) from None

    return parse


def duration(text: str) -> int:
    """Read a time such as 90, 90s or 10m in whole seconds."""
    found = read_duration(f"{text}s" if text.isdecimal() else text)
    if found is None or found % 1:
        raise click.BadParameter(f"{text!r} is no time such as 90, 90s, 10m or 1h")
    return int(found)


def moment(text: str) -> datetime:
    """Read a time of ISO 8601. Without a zone it is local."""
    try:
        found = datetime.fromisoformat(text)
        found.timestamp()
    except ValueError, OverflowError, OSError:
        raise click.BadParameter(f"{text!r} is not a time such as 2027-03-01T02:00+08:00") from None
    return found


def past_moment(text: str) -> datetime:
    """Read an age or a time."""
    from nacos_core.system.clock import system_wall_clock

    if (age := read_duration(text)) is not None:
        return datetime.fromtimestamp(max(0, system_wall_clock() / 1000 - age), UTC)
    try:
        return moment(text)
    except click.BadParameter:
        examples = "an age such as 30m, 1h or 7d, nor a time such as 2027-03-01T02:00+08:00"
        raise click.BadParameter(f"{text!r} is neither {examples}") from None


def filled(text: str) -> str:
    """Refuse an empty text, as from an unset variable. It must not mean "no check" or "at once"."""
    if not text.strip():
        raise click.BadParameter("it is empty: give a value, or leave the option out")
    return text


def numeral(meaning: str) -> Callable[[str], str]:
    """Return a reader for the id of a change, or the number of an event."""

    def read(text: str) -> str:
        if not re.fullmatch(r"([a-z]+-)?\d+", text):
            raise click.BadParameter(f"{text!r} is not {meaning}")
        return text

    return read


def count(text: str | int) -> int:
    """Read a whole number from 1."""
    if not re.fullmatch(r"0*[1-9][0-9]{0,8}", str(text)):
        raise click.BadParameter(f"{text!r} is not a number from 1")
    return int(text)


def pair(text: str) -> tuple[str, str]:
    """Read ``NAME=VALUE``."""
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise click.BadParameter(f"{text!r} is not NAME=VALUE")
    return name, value
