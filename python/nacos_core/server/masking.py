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

type _FindKnown = Callable[[tuple[str, ...]], frozenset[str]]


class Masks:
    """The masking of one node.

    Args:
        find_known: returns the texts of the named secrets of a namespace.
    """

    def __init__(self, find_known: Callable[[str], Collection[str]]) -> None:
        self._find_known = find_known

    def hide(self, answer: object, namespace: str) -> object:
        """Return an answer with masks. Each part gets those of its own namespaces, or else those of ``namespace``."""
        find_known = cache(lambda namespaces: frozenset().union(*map(self._find_known, namespaces)))
        return _hide(answer, (namespace,), find_known)


def _hide(answer: object, namespaces: tuple[str, ...], find_known: _FindKnown) -> object:
    """Parts of an answer may be shared, so this returns copies."""
    if not has_free_texts(answer):
        return answer
    if isinstance(answer, list):
        return [_hide(each, namespaces, find_known) for each in answer]
    assert isinstance(answer, msgspec.Struct), "only they have fields"
    match next(filter(None, (getattr(answer, each, None) for each in _NAMESPACES)), None):
        case str() as own:
            namespaces = (own,)
        case [str(), *_] as several:
            namespaces = tuple(several)
    changed: dict[str, object] = {}
    for name in _list_fields(type(answer)):
        if not isinstance(value := getattr(answer, name), str):
            changed[name] = _hide(value, namespaces, find_known)
        elif value and name in _FREE_TEXTS:
            changed[name] = hide_prose(value, find_known(namespaces))
    return msgspec.structs.replace(answer, **changed)


def has_free_texts(answer: object) -> bool:
    """Return whether the type of an answer, or of its items, can contain any."""
    first = answer[0] if isinstance(answer, list) and answer else answer
    return isinstance(first, msgspec.Struct) and bool(_list_fields(type(first)))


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
