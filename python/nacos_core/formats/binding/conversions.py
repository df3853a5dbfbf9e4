"""Converts a single value to the type of its field.

A value that does not fit is passed on as it is: the library of the class then accepts it, or explains the refusal.
"""

import re
from collections.abc import Callable
from contextlib import suppress
from datetime import time, timedelta
from decimal import Decimal
from enum import Enum, Flag
from pathlib import PurePath
from typing import Final

from nacos_core.formats.binding.model import Scalar, relax
from nacos_core.formats.binding.notes import Note
from nacos_core.formats.binding.shapes import Single

_BOOLEANS: Final = dict.fromkeys(("true", "on", "yes", "1"), True) | dict.fromkeys(("false", "off", "no", "0"), False)
_INTEGER: Final = re.compile(r"([+-]?)(?:(?:0[xX]|#)([0-9a-fA-F]{1,100})|([0-9]{1,100}))")
_FLOAT: Final = re.compile(r"([+-]?(?:[0-9]++\.?[0-9]*+|\.[0-9]++)(?:[eE][+-]?[0-9]++)?)[dDfF]?")
_DECIMAL: Final = re.compile(r"[+-]?(?:[0-9]{1,1000}+\.?[0-9]{0,1000}+|\.[0-9]{1,1000}+)(?:[eE][+-]?[0-9]{1,3})?")
_AMOUNT: Final = re.compile(r"([+-]?[0-9]{1,19}) ?([a-zA-Z]{1,2})")
_BYTES: Final = {unit: 1024**power for power, unit in enumerate(("B", "KB", "MB", "GB", "TB"))}
_NANOSECONDS: Final = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
_NANOSECONDS["d"] = 24 * _NANOSECONDS["h"]


class Converter:
    """The conversions with or without ``spring=True``. Each takes a function that gets its warnings."""

    def __init__(self, is_spring: bool) -> None:
        self._is_spring = is_spring

    def keep(self, value: Scalar) -> object:
        """Return a value for a field without a type."""
        if isinstance(value.plain, list | dict):
            return type(value.plain)()  # the program may change it
        return value.spring if self._is_spring else value.plain

    def convert(self, value: Scalar, shape: Single, warn: Callable[[Note], None]) -> object:
        """Return a value for a field of one type."""
        kind, given = shape.kind, self.keep(value)
        if shape.choices:
            return _choose_literal(value, given, shape.choices)
        if issubclass(kind, Enum) and not issubclass(kind, Flag):
            return _choose_member(value, given, kind)
        if is_text(shape):
            return self._to_text(value, warn)
        if issubclass(kind, timedelta):
            return self._to_duration(value, given, warn)
        if is_exact(shape):
            return _to_decimal(value, given, kind)
        if kind is time:
            return _to_time(value, given)
        if kind.__name__ == "ByteSize":  # of pydantic
            return self._to_size(value, given, warn)
        return _to_primitive(value, given, kind) if kind in _PARSERS else given

    def convert_to_any(self, value: Scalar, shapes: list[Single], warn: Callable[[Note], None]) -> object:
        """Return a value for a union. It keeps its type if the union has that."""
        if len(shapes) == 1:
            return self.convert(value, shapes[0], warn)
        given, kinds = self.keep(value), {each.kind for each in shapes}
        if type(given) in kinds or any(_fits_number(given, each) for each in kinds):
            return given
        for shape in sorted(shapes, key=is_text):
            if shape.kind in (bool, int, float) and not isinstance(given, str):
                continue
            converted = self.convert(value, shape, warn)
            is_converted = isinstance(converted, shape.kind) or is_text(shape)
            is_seconds = shape.kind is timedelta and type(converted) in (int, float)
            if converted in shape.choices if shape.choices else is_converted or is_seconds:
                return converted
        return given

    def _to_text(self, value: Scalar, warn: Callable[[Note], None]) -> object:
        if value.is_empty:
            if value.plain is None and not self._is_spring:
                warn(Note.NULL_TEXT)
            return ""
        if isinstance(value.plain, bytes | set | list):  # with a tag of YAML
            return value.plain
        if value.spring_text != value.text:
            if not isinstance(value.spring, str):
                warn(Note.UNQUOTED)
            elif not self._is_spring:
                warn(Note.BLANKS)
        return value.spring_text if self._is_spring else value.text

    def _to_size(self, value: Scalar, given: object, warn: Callable[[Note], None]) -> object:
        """Convert for pydantic, which takes ``KB`` as 1000 bytes. ``B`` means the same to Spring."""
        size = _parse_size(value.text)
        if size is None:
            return given
        if self._is_spring:
            return size
        has_prefix = value.text.strip()[-2].isalpha()
        if has_prefix:
            warn(Note.DECIMAL_SIZE)
        return given

    def _to_duration(self, value: Scalar, given: object, warn: Callable[[Note], None]) -> object:
        text = value.spring_text.strip()
        is_bare = _FLOAT.fullmatch(text) is not None and text[-1].isdigit()
        if is_bare and not self._is_spring:
            if float(text):
                warn(Note.SECONDS)
            return given
        with suppress(OverflowError):
            if is_bare:
                return timedelta(milliseconds=float(text))
            if (found := _AMOUNT.fullmatch(text)) and (unit := _NANOSECONDS.get(found[2].lower())):
                return timedelta(microseconds=int(found[1]) * unit // 1000)
        if is_bare:
            return ""  # too large: the class must not take it as seconds
        return text.upper() if re.match(r"[+-]?[pP]", text) else given


def is_text(shape: Single) -> bool:
    """Return whether a type takes the text of a value."""
    is_textual = issubclass(shape.kind, str | PurePath) or shape.kind.__name__ == "SecretStr"
    return is_textual and not issubclass(shape.kind, Enum)


def is_exact(shape: Single) -> bool:
    """Return whether a type keeps all digits of a number, which a float does not."""
    return shape.kind.__name__ in ("Decimal", "Fraction")


def _to_decimal(value: Scalar, given: object, kind: type) -> object:
    """Return the number as it is written: ``19.90`` keeps its zero, and ``010`` is not octal."""
    digits = value.text.replace("_", "")
    if type(given) in (int, float) and _DECIMAL.fullmatch(digits):
        return kind(digits)
    return given


def _to_time(value: Scalar, given: object) -> object:
    return value.text if isinstance(given, int) and ":" in value.text else given  # 12:30 is a number in YAML


def _to_primitive(value: Scalar, given: object, kind: type) -> object:
    """Return a value for a ``bool``, an ``int`` or a ``float``."""
    if value.plain is None:
        return None  # so that the refusal says "null"
    if isinstance(value.spring, str):
        parsed = _PARSERS[kind](value.spring.strip())
        return given if parsed is None else parsed
    if isinstance(given, str) and isinstance(value.spring, float):  # 1e3 is a text for PyYAML
        given = value.spring
    if kind is int and type(given) is float and given.is_integer() and _DECIMAL.fullmatch(value.text):
        exact = Decimal(value.text)  # a float has only 53 bits
        return int(exact) if exact == int(exact) else value.text
    return given


def _fits_number(value: object, kind: type) -> bool:
    """Return whether a value is a number that the libraries convert to another type without a loss."""
    if type(value) is float and value.is_integer():
        return kind is int
    return type(value) is int and (kind is float or (kind is bool and value in (0, 1)))


def _parse_boolean(text: str) -> bool | None:
    return _BOOLEANS.get(text.lower())


def _parse_integer(text: str) -> int | None:
    if found := _INTEGER.fullmatch(text):
        return int(found[1] + found[2], 16) if found[2] else int(text)
    return _parse_size(text)


def _parse_float(text: str) -> float | None:
    return float(found[1]) if (found := _FLOAT.fullmatch(text)) else None


def _parse_size(text: str) -> int | None:
    found = _AMOUNT.fullmatch(text.strip())
    return int(found[1]) * _BYTES[found[2]] if found and found[2] in _BYTES else None


_PARSERS: Final[dict[type, Callable[[str], object]]] = {bool: _parse_boolean, int: _parse_integer, float: _parse_float}


def _choose_literal(value: Scalar, given: object, choices: tuple[object, ...]) -> object:
    if any(type(each) is type(given) and each == given for each in choices):
        return given
    return next((each for each in choices if str(each) == value.text.strip()), given)


def _choose_member(value: Scalar, given: object, kind: type[Enum]) -> object:
    """Find a member by its value, or else by any spelling of its name or value."""
    members = kind.__members__
    for member in members.values():
        if member.value == given or str(member.value) == value.text:
            return member
    with suppress(ValueError, TypeError):
        return kind(given)  # the class may have a method _missing_
    if value.text in members:
        return members[value.text]
    word = relax(value.text)
    words = {word, relax(value.spring_text), {"true": "on", "false": "off"}.get(relax(value.spring_text))}
    by_name = [each for name, each in members.items() if relax(name) in words]
    by_value = [each for each in members.values() if isinstance(each.value, str) and relax(each.value) == word]
    found = set(by_name or by_value)
    return found.pop() if len(found) == 1 else given
