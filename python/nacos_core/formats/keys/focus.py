"""Chooses the pieces of a content that a question about some keys must read (see ``formats/pieces.py``)."""

import re
from collections.abc import Collection, Sequence
from functools import cached_property, lru_cache, partial
from typing import Final, NamedTuple

from nacos_core.formats.keys.outline import Span, Uncertain
from nacos_core.formats.keys.reading import BOM, StoredContent, read_outline
from nacos_core.formats.keys.trees import EXPANDED_CHARACTERS_MAX
from nacos_core.formats.memo import Memo
from nacos_core.formats.pieces import Piece, cut

NAMES_BYTES_MAX: Final = 6 * 1024 * 1024
"""Memory for the names in the pieces that were read."""

_sign = re.compile(r"[\W_]++")


class _Names(NamedTuple):
    """The keys of a piece."""

    stems: frozenset[str]
    has_condition: bool
    expanded_count: int


_names: Final = Memo[_Names | None](NAMES_BYTES_MAX)


def find_stem(key: str) -> str:
    """Return a text that is equal for all spellings of a key, and for all its profiles."""
    return _sign.sub("", key.partition("@")[0].casefold())


def _read_names(piece: StoredContent) -> _Names | None:
    try:
        outline = read_outline(piece, piece.type, "a piece")
    except Uncertain:
        return None
    stems = frozenset(find_stem(each.name) for each in outline.settings.values())
    return _Names(stems, any(outline.conditions), outline.expanded_count)


def _weigh(piece: Piece, names: _Names | None) -> int:
    return 2 * len(piece.text) + sum(100 + len(each) for each in (names.stems if names else ()))


@lru_cache(2)
def find_index(stored: StoredContent, format: str) -> Index:
    """Return the index of a content. The new version of one change is the old version of the next."""
    return Index(stored, format)


class Index:
    """The keys in each piece of a content. It has no pieces if only a reading of the whole is certain."""

    def __init__(self, stored: StoredContent, format: str) -> None:
        self._pieces: Sequence[Piece] = ()
        self._names: list[_Names] = []
        pieces, expanded_count = cut(stored.content.removeprefix(BOM), format), 0
        for each in pieces:
            own = StoredContent(each.text, format, stored.is_template)
            names = _names.find(own, partial(_read_names, own), partial(_weigh, each))
            if names is None or (expanded_count := expanded_count + names.expanded_count) > EXPANDED_CHARACTERS_MAX:
                self._names.clear()
                return
            self._names.append(names)
        self._pieces = pieces

    def list_skipped(self, stems: Collection[str]) -> tuple[Span, ...]:
        """Return the places without which the keys with these stems are read in the same way."""
        needed = {at for at, each in enumerate(self._names) if each.has_condition or not each.stems.isdisjoint(stems)}
        needed |= {at - 1 for at in needed if at}  # it has the comment above a key
        skipped: list[Span] = []
        for at, piece in reversed(list(enumerate(self._pieces))):
            if at in needed:
                needed.add(piece.opener)
            elif skipped and skipped[-1][0] == piece.end:
                skipped[-1] = piece.start, skipped[-1][1]
            else:
                skipped.append((piece.start, piece.end))
        return tuple(reversed(skipped))

    def find_changed(self, other: Index) -> set[str] | None:
        """Return the stems of all keys that may differ in another version; None if any key may."""
        own, others = ({it.text: names for it, names in zip(e._pieces, e._names, strict=True)} for e in (self, other))
        changed = [own.get(text) or others[text] for text in own.keys() ^ others.keys()]
        if not (own and others) or any(each.has_condition for each in changed):
            return None
        return set().union(self._repeated, other._repeated, *(each.stems for each in changed))

    @cached_property
    def _repeated(self) -> set[str]:
        """The stems in several pieces of one document. The order of the pieces decides their values."""
        seen: dict[int, set[str]] = {}
        repeated: set[str] = set()
        for piece, names in zip(self._pieces, self._names, strict=True):
            earlier = seen.setdefault(piece.document, set())
            repeated |= earlier & names.stems
            earlier |= names.stems
        return repeated
