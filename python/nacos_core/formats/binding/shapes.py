"""The structure that a class or a schema asks for."""

import dataclasses
import re
from collections.abc import Iterable
from functools import cached_property
from typing import (
    Final,
    Literal,
    NamedTuple,
)

from nacos_core.formats.binding.model import relax, split_name


@dataclasses.dataclass(eq=False)
class Free:
    """Any value."""


@dataclasses.dataclass(eq=False)
class Single:
    """A value without parts."""

    kind: type
    choices: tuple[object, ...] = ()
    """Of a ``Literal``."""


@dataclasses.dataclass(eq=False)
class Items:
    """A list, a set or a tuple."""

    shapes: list[Shape]
    """By position. The last one also serves all further items."""


@dataclasses.dataclass(eq=False)
class Entries:
    """A mapping."""

    key: Shape
    value: Shape


class Spelling(NamedTuple):
    """The steps of a declared name."""

    written: list[str]
    relaxed: list[str]
    kebab: list[str]
    """The form that Spring prefers."""

    @classmethod
    def of(cls, name: str) -> Spelling:
        """Return the steps of a name that may have dots."""
        steps = [each.name for each in split_name(name)]
        kebab = [re.sub(r"(?<=[a-z0-9])(?=[A-Z])|_", "-", each).lower() for each in steps]
        return cls(steps, list(map(relax, steps)), kebab)


@dataclasses.dataclass(eq=False)
class Field:
    """A field of a class."""

    names: list[str]
    """The class gets the value under the first one."""
    shape: Shape

    @cached_property
    def spellings(self) -> list[Spelling]:
        """Return the steps of each name."""
        return list(map(Spelling.of, self.names))


@dataclasses.dataclass(eq=False)
class Record:
    """A class with fields."""

    fields: list[Field]
    others: Literal["dropped", "shown", "kept"] = "dropped"
    """The fate of other names. ``shown``: the class gets them, to refuse them or for its validators."""
    other_values: Shape = dataclasses.field(default_factory=Free)
    """Of the other names that are kept."""


@dataclasses.dataclass(eq=False)
class Choice:
    """A union."""

    shapes: list[Shape]
    is_nullable: bool = False


@dataclasses.dataclass(eq=False)
class Parsed:
    """A field with a parser of its own, which expects a single value as it is written."""

    shape: Shape


type Shape = Free | Single | Items | Entries | Record | Choice | Parsed
FREE: Final = Free()


def unite(shapes: Iterable[Shape], is_nullable: bool = False) -> Choice:
    """Return a union without unions in it."""
    united = Choice([], is_nullable)
    for each in shapes:
        inner = each if isinstance(each, Choice) else Choice([each])
        united.shapes += inner.shapes
        united.is_nullable |= inner.is_nullable
    return united
