"""Hides the secrets in the free texts of every answer, whichever handler has built it (docs/reference/masking.md).

People write passwords into the reasons of their changes, and lists, histories and the audit log repeat those. The names
of the fields decide, so a new type of answer needs no declaration.
"""

from collections.abc import Callable, Collection
from functools import cache
from typing import Final

import msgspec
from msgspec import inspect

from nacos_core.formats.masking.prose import hide_prose

_FREE_TEXTS: Final = frozenset({"message", "comment", "reason", "detail"})
_NAMESPACES: Final = ("namespace", "namespace_id", "namespaces")

type FindKnown = Callable[[str], Collection[str]]
"""Returns the texts of the named secrets of a namespace."""


def hide_free_texts[T](answer: T, find_known: FindKnown, namespaces: Collection[str]) -> T:
    """Return an answer with masks in its free texts. Its parts may be shared, so changed ones are copies.

    Args:
        namespaces: those of the request. A part with namespaces of its own replaces them.
    """
    if isinstance(answer, list) and answer and isinstance(answer[0], msgspec.Struct) and _list_fields(type(answer[0])):
        return [hide_free_texts(each, find_known, namespaces) for each in answer]  # type: ignore[return-value]
    if not isinstance(answer, msgspec.Struct) or not (names := _list_fields(type(answer))):
        return answer
    own = next(filter(None, (getattr(answer, each, None) for each in _NAMESPACES)), None)
    if isinstance(own, str) or (isinstance(own, list | tuple) and isinstance(own[0], str)):
        namespaces = [own] if isinstance(own, str) else own
    changed: dict[str, object] = {}
    for name in names:
        value = getattr(answer, name)
        if not isinstance(value, str):
            changed[name] = hide_free_texts(value, find_known, namespaces)
        elif value and name in _FREE_TEXTS:
            changed[name] = hide_prose(value, frozenset().union(*map(find_known, namespaces)))
    return msgspec.structs.replace(answer, **changed)


@cache
def _list_fields(kind: type[msgspec.Struct]) -> tuple[str, ...]:
    """Return the fields that are free texts, or may contain some."""
    described = inspect.type_info(kind)
    assert isinstance(described, inspect.StructType), "it is a struct"
    return tuple(each.name for each in described.fields if each.name in _FREE_TEXTS or _may_contain(each.type, set()))


def _may_contain(kind: inspect.Type, seen: set[type]) -> bool:
    match kind:
        case inspect.StructType(cls=struct, fields=fields) if struct not in seen:
            seen.add(struct)
            return any(each.name in _FREE_TEXTS or _may_contain(each.type, seen) for each in fields)
        case inspect.ListType(item_type=inner) | inspect.Metadata(type=inner):
            return _may_contain(inner, seen)
        case inspect.UnionType(types=types):
            return any(_may_contain(each, seen) for each in types)
    return isinstance(kind, inspect.AnyType | inspect.CustomType)
