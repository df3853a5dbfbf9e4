"""The fields of a class with their types, whichever library has declared it. Nothing here changes the class."""

import dataclasses
from annotationlib import Format
from typing import Any, NamedTuple, get_args, get_origin, get_type_hints

import msgspec


class Member(NamedTuple):
    """A field of a class that is no model of pydantic."""

    name: str
    key: str
    """Its name in a document."""
    hint: Any
    """A ``ForwardRef`` stands for each name that only type checkers know."""


def has_fields(kind: type) -> bool:
    """Return whether a class is filled from a mapping."""
    marks = ("__pydantic_validator__", "__struct_fields__", "__dataclass_fields__", "__attrs_attrs__", "__total__")
    return any(hasattr(kind, each) for each in marks)


def list_members(kind: Any) -> list[Member]:
    """Return the fields of a struct, a dataclass, a class of attrs, a ``TypedDict`` or a named tuple."""
    hints = get_type_hints(kind, include_extras=True, format=Format.FORWARDREF)
    if issubclass(kind, msgspec.Struct):
        names = zip(kind.__struct_fields__, kind.__struct_encode_fields__, strict=True)
        return [Member(name, key, hints[name]) for name, key in names]
    if dataclasses.is_dataclass(kind):
        variables = [name for name, each in hints.items() if isinstance(each, dataclasses.InitVar)]
        listed = [*(each.name for each in dataclasses.fields(kind)), *variables]
    else:
        listed = [each.name for each in getattr(kind, "__attrs_attrs__", ())] or list(hints)
    return [Member(name, name, hints.get(name, Any)) for name in listed]


def list_base_arguments(kind: type) -> list[tuple[object, Any]]:
    """Return the type variables of the generic bases of a class, each with its argument. Nearer bases come first."""
    bases = [each for owner in kind.__mro__ for each in vars(owner).get("__orig_bases__", ())]
    return [
        pair
        for base in bases
        for pair in zip(getattr(get_origin(base), "__parameters__", ()), get_args(base), strict=False)
    ]
