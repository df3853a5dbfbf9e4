"""Times and lists for the fields that the protocol sends as milliseconds and as texts. The manual shows only these."""

from abc import ABC, abstractmethod
from datetime import UTC, datetime, timedelta
from typing import Any, Final, Self, overload

_EPOCH: Final = datetime.fromtimestamp(0, UTC)


class Conversion[Value](ABC):
    """A field of a result in the type that arguments have."""

    def __init__(self, field: str) -> None:
        self.field = field

    @overload
    def __get__(self, result: None, kind: object = None) -> Self: ...

    @overload
    def __get__(self, result: object, kind: object = None) -> Value: ...

    def __get__(self, result: object, kind: object = None) -> Any:
        return self if result is None else self._convert(getattr(result, self.field))

    @abstractmethod
    def _convert(self, value: Any) -> Value: ...


class Time(Conversion[datetime]):
    """A time in UTC, for a field in milliseconds since 1970."""

    def _convert(self, value: int | str) -> datetime:
        return _read_time(value)


class OptionalTime(Conversion[datetime | None]):
    """The same, but None if the field is 0 or absent."""

    def _convert(self, value: int | None) -> datetime | None:
        return _read_time(value) if value else None


class Times(Conversion[dict[str, datetime]]):
    """The same for a time of each name."""

    def _convert(self, value: dict[str, int]) -> dict[str, datetime]:
        return {name: _read_time(each) for name, each in value.items()}


class Names(Conversion[list[str]]):
    """A list, for a field with commas."""

    def _convert(self, value: str | None) -> list[str]:
        return value.split(",") if value else []


def _read_time(value: int | str) -> datetime:
    if isinstance(value, str) and not value.isdecimal():  # Nacos 1 and 2 send ISO 8601
        return datetime.fromisoformat(value).astimezone(UTC)
    return _EPOCH + timedelta(milliseconds=int(value))
