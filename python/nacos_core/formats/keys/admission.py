"""The checks of edits that need no content. A node makes them itself, and so imports no reader of keys."""

from collections import Counter
from collections.abc import Sequence
from typing import Final
from unicodedata import category

from nacos_core.formats.keys.outline import Uncertain
from nacos_core.results.keys import ItemEdit, KeyEdit

EDITS_COUNT_MAX: Final = 100
"""Keys of one change. The content is read again for each key that is added or removed."""
KEY_CHARACTERS_MAX: Final = 512


def check_edits(edits: Sequence[KeyEdit], items: Sequence[ItemEdit] = ()) -> None:
    """Raise ``Uncertain`` for edits that suit no content. This reads nothing, so it is quick."""
    if not 0 < (count := len(edits) + len(items)) <= EDITS_COUNT_MAX:
        raise Uncertain(f"a change has 1 to {EDITS_COUNT_MAX} keys or items, not {count}")
    for key, count in Counter([*(each.key for each in edits), *{each.key for each in items}]).items():
        if not 0 < len(key) <= KEY_CHARACTERS_MAX or not _is_printable(key):
            raise Uncertain(f"a key has 1 to {KEY_CHARACTERS_MAX} printable characters")
        if count > 1:
            raise Uncertain(f"the change names {key} more than once")
    for each in items:
        _check_item(each)


def _is_printable(key: str) -> bool:
    """Unicode blanks count: in properties they are a part of a name, and such a key must be removable."""
    return all(each.isprintable() or category(each) == "Zs" for each in key)


def _check_item(edit: ItemEdit) -> None:
    if edit.action == "add" and edit.value is None:
        raise Uncertain(f"{edit.key}: a new item needs a value")
    if edit.action == "remove" and (edit.value is None) == (edit.index is None):
        raise Uncertain(f"{edit.key}: name the item to remove by either its value or its index")
    if not 0 <= (edit.index or 0) < 2**31:
        raise Uncertain(f"{edit.key}: items are counted from 0, so there is no index {edit.index}")
