"""Checks a JSON document against the types that clients expect, and keeps the fields that it does not know.

One field of a wrong type makes a typed client refuse a whole answer. A new document with such a field is refused with
the path of that field. A stored document loses only that field.
"""

import re
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, Final, NamedTuple

from nacos_core.domain.ai.rules import Reason, Refused

type Object = dict[str, Any]
type Shape = type | frozenset[str] | list[Shape] | Mapping[str, Shape] | Entries | Required | Default | Then
"""``str``, ``bool`` or ``dict``; the allowed texts; a list with the shape of its items; the fields of an object."""

_TYPE_NAMES: Final = {str: "a text", bool: "true or false", dict: "an object", list: "an array"}


class Entries(NamedTuple):
    """An object with any keys."""

    values: Shape


class Required(NamedTuple):
    """A field that must be present, and not an empty text."""

    shape: Shape


class Default(NamedTuple):
    """A field that gets a value if it is absent."""

    shape: Shape
    value: object


class Then(NamedTuple):
    """An object whose fields are checked, and that a function then converts. It also gets the path."""

    fields: Mapping[str, Shape]
    convert: Callable[[Object, str], Object]


def refuse(path: str, text: str) -> Refused:
    """Build the error for a field."""
    return Refused(Reason.INVALID, f"`{path[:200]}` {text}")


@cache
def to_snake_case(name: str) -> str:
    """Return ``is_secret`` for ``isSecret``."""
    return re.sub(r"[A-Z]", lambda found: f"_{found[0].lower()}", name)


def conform(value: Any, shape: Shape, path: str, *, drops: bool = False) -> Any:
    """Return a copy of a value with the defaults of its shape. Known fields in snake_case get their usual names.

    Args:
        drops: leave out the fields and items that do not fit, instead of raising ``Refused``.
    """
    match shape:
        case Required(inner) | Default(inner):
            return conform(value, inner, path, drops=drops)
        case Then(fields, convert):
            return convert(conform(value, fields, path, drops=drops), path)
        case Entries(inner):
            items = _expect(value, dict, path).items()
            parts = ((key, _conform_part(each, inner, f"{path}.{key}", drops)) for key, each in items)
            return {key: each for key, each in parts if each is not None}
        case list([inner]):
            places = enumerate(_expect(value, list, path))
            found = (_conform_part(each, inner, f"{path}[{place}]", drops) for place, each in places)
            return [each for each in found if each is not None]
        case frozenset():
            if _expect(value, str, path) not in shape:
                raise refuse(path, f"must be one of {', '.join(sorted(shape))}, got {value[:40]!r}")
            return value
        case Mapping():
            return _conform_fields(_expect(value, dict, path), shape, path, drops)
    if shape is bool and isinstance(value, str) and value.lower() in ("true", "false"):  # as in official samples
        return value.lower() == "true"
    return _expect(value, shape, path)


def _conform_fields(given: Object, fields: Mapping[str, Shape], path: str, drops: bool) -> Object:
    found = {name: each for name, each in given.items() if each is not None}
    for name, shape in fields.items():
        value = found.get(name)
        if (other := to_snake_case(name)) != name and other in found:
            value = found.setdefault(name, found.pop(other))
        if value is not None:
            value = _conform_part(value, shape, f"{path}.{name}", drops)
        if isinstance(shape, Required) and value in (None, ""):
            raise Refused(Reason.MISSING, f"`{path[:200]}.{name}` is required")
        if isinstance(shape, Default) and value is None:
            value = conform(shape.value, shape.shape, path)
        if value is None:
            found.pop(name, None)
        else:
            found[name] = value
    return found


def _conform_part(value: Any, shape: Shape, path: str, drops: bool) -> Any:
    try:
        return conform(value, shape, path, drops=drops)
    except Refused:
        if drops:
            return None
        raise


def _expect(value: Any, expected: Any, path: str) -> Any:
    if not isinstance(value, expected):
        actual = _TYPE_NAMES.get(type(value), "null" if value is None else "a number")
        raise refuse(path, f"must be {_TYPE_NAMES[expected]}, but is {actual}")
    return value
