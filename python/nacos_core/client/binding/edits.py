"""Compares new properties with those in use, for edits that do not have the effect that their author expects."""

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Final

from nacos_core.formats.binding.model import Property, is_similar, relax

type Path = tuple[str, ...]

_COMPARED_COUNT_MAX: Final = 100
"""Lost properties, and new ones that no field reads."""


def find_misspelled(
    old_read: Iterable[Property], old_unread: Iterable[Property], read: Iterable[Property], unread: Iterable[Property]
) -> tuple[Property, Property] | None:
    """Return a property that a field has lost, and a similar new one that no field reads."""
    kept, known = set(map(_to_path, read)), {each.name for each in old_unread}
    lost = {path: each for each in old_read if (path := _to_path(each)) not in kept and not each.value.is_empty}
    appeared = {_to_path(each): each for each in unread if each.name not in known}
    for new in islice(appeared, _COMPARED_COUNT_MAX):
        for old in islice(lost, _COMPARED_COUNT_MAX):
            if _is_slip(old, new):
                return lost[old], appeared[new]
    return None


def find_hidden(old: Iterable[Property], new: Iterable[Property], later: Iterable[Property]) -> list[Property]:
    """Return the changed properties of a layer that have no effect, because a later layer gives them another value."""
    before, hiding = ({_to_path(each): each.value.text for each in side} for side in (old, later))
    lists = {_name_list(path) for path in hiding if any(map(str.isdigit, path))}  # a list is replaced as a whole

    def is_hidden(path: Path, text: str) -> bool:
        return before.get(path) != text and (hiding[path] != text if path in hiding else _name_list(path) in lists)

    return [each for each in new if is_hidden(_to_path(each), each.value.text)]


def _to_path(property: Property) -> Path:
    return tuple(relax(each.name[:100]) for each in property.steps)


def _name_list(path: Path) -> Path:
    return next((path[:at] for at, each in enumerate(path) if each.isdigit()), path)


def _is_slip(old: Path, new: Path) -> bool:
    """Return whether a name is misspelled, has another separator, or is indented by another level."""
    if "".join(old) == "".join(new):
        return True
    if len(old) == len(new):
        return all(a == b or (not a.isdigit() and is_similar(a, b)) for a, b in zip(old, new, strict=True))
    short, long = sorted((old, new), key=len)
    return _lacks_one_level(short, long)


def _lacks_one_level(short: Sequence[str], long: Path) -> bool:
    return len(short) + 1 == len(long) and any(short == (*long[:at], *long[at + 1 :]) for at in range(len(short)))
