"""The checks of edits that need no content. A node makes them itself, and so imports no reader of keys."""

from collections import Counter
from collections.abc import Sequence
from typing import Final

from nacos_core.formats.keys.names import is_condition
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.results.keys import KeyEdit

EDITS_COUNT_MAX: Final = 100
"""Keys of one change. The content is read again for each key that is added or removed."""
KEY_CHARACTERS_MAX: Final = 512


def check_edits(edits: Sequence[KeyEdit]) -> None:
    """Raise ``Uncertain`` for edits that suit no content. This reads nothing, so it is quick."""
    if not 0 < len(edits) <= EDITS_COUNT_MAX:
        raise Uncertain(f"a change has 1 to {EDITS_COUNT_MAX} keys, not {len(edits)}")
    for key, count in Counter(each.key for each in edits).items():
        if not 0 < len(key) <= KEY_CHARACTERS_MAX or not key.isprintable():
            raise Uncertain(f"a key has 1 to {KEY_CHARACTERS_MAX} printable characters")
        if is_condition(key.partition("@")[0]):
            raise Uncertain(f"{key} selects the profiles for all keys of its document: edit the text instead")
        if count > 1:
            raise Uncertain(f"the change names {key} more than once")
