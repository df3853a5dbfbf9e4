"""Gives the fields of results the names and types that arguments have.

The fields themselves keep those of the protocol, because answers use them. The manual shows only
the alias.
"""

from datetime import UTC, datetime, timedelta
from typing import Any, Final, Self, overload

_EPOCH: Final = datetime.fromtimestamp(0, UTC)


class Alias[Value]:
    """Another name of a field."""

    def __init__(self, field: str) -> None:
        self.field = field

    @overload
    def __get__(self, result: None, kind: object = None) -> Self: ...

    @overload
    def __get__(self, result: object, kind: object = None) -> Value: ...

    def __get__(self, result: object, kind: object = None) -> Any:
        return self if result is None else self._convert(getattr(result, self.field))

    def _convert(self, value: Any) -> Any:
        return value


class Time(Alias[datetime]):
    """A time in UTC, for a field in milliseconds since 1970."""

    def _convert(self, value: int | str) -> datetime:
        return _read_time(value)


class OptionalTime(Alias[datetime | None]):
    """The same, but None if the field is 0 or absent."""

    def _convert(self, value: int | None) -> datetime | None:
        return _read_time(value) if value else None


class Times(Alias[dict[str, datetime]]):
    """The same for a time of each name."""

    def _convert(self, value: dict[str, int]) -> dict[str, datetime]:
        return {name: _read_time(each) for name, each in value.items()}


class Names(Alias[list[str]]):
    """A list, for a field with commas."""

    def _convert(self, value: str | None) -> list[str]:
        return value.split(",") if value else []


def _read_time(value: int | str) -> datetime:
    if isinstance(value, str) and not value.isdecimal():  # Nacos 1 and 2 send ISO 8601
        return datetime.fromisoformat(value).astimezone(UTC)
    return _EPOCH + timedelta(milliseconds=int(value))
