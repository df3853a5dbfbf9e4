"""Chooses the pieces of a content that a question about some keys must read (see ``formats/pieces.py``)."""

import re
from collections.abc import Collection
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


def _ends_with_comment(piece: Piece) -> bool:
    return piece.text.removesuffix("\n").rpartition("\n")[2].lstrip().startswith(("#", "!"))


def _weigh(piece: Piece, names: _Names | None) -> int:
    return 2 * len(piece.text) + sum(100 + len(each) for each in (names.stems if names else ()))


@lru_cache(2)
def find_index(stored: StoredContent, format: str) -> Index:
    """Return the index of a content. The new version of one change is the old version of the next."""
    return Index(stored, format)


class Index:
    """The keys in each piece of a content."""

    def __init__(self, stored: StoredContent, format: str) -> None:
        self._format, self._is_template = format, stored.is_template
        self._pieces = cut(stored.content.removeprefix(BOM), format)

    @property
    def has_pieces(self) -> bool:
        """Whether its pieces can be read alone."""
        return bool(self._names)

    def list_skipped(self, stems: Collection[str]) -> tuple[Span, ...]:
        """Return the places without which the keys with these stems are read in the same way."""
        if not self._names:
            return ()
        pending = {at for at, each in enumerate(self._names) if each.has_condition or not each.stems.isdisjoint(stems)}
        # The piece before may have the comment above a key. In properties, it may also separate two parts of a list.
        is_parted = self._format == "properties" and len(pending) > 1
        pending |= {at - 1 for at in pending if at and (is_parted or _ends_with_comment(self._pieces[at - 1]))}
        needed: set[int] = set()
        pending = pending or {0}  # JSON needs its root
        while pending:
            needed |= pending
            pending = {each for at in pending for each in self._pieces[at].needs} - needed
        edges = [0, *(edge for at in sorted(needed) for edge in (self._pieces[at].start, self._pieces[at].end))]
        spans = zip(edges[::2], [*edges[1::2], self._pieces[-1].end], strict=True)
        return tuple((start, end) for start, end in spans if start < end)

    def find_changed(self, other: Index) -> set[str] | None:
        """Return the stems of all keys that may differ in another version; None if most keys may."""
        own, others = ({it.text: at for at, it in enumerate(each._pieces)} for each in (self, other))
        texts = own.keys() ^ others.keys()
        if len(texts) > len(own.keys() & others.keys()) or not (self._names and other._names):
            return None
        changed = [self._names[own[each]] if each in own else other._names[others[each]] for each in texts]
        if any(each.has_condition for each in changed):
            return None
        return set().union(self._repeated, other._repeated, *(each.stems for each in changed))

    @cached_property
    def _names(self) -> list[_Names]:
        """For each piece. The list is empty if only a reading of the whole is certain."""
        found, expanded_count = list[_Names](), 0
        for each in self._pieces:
            own = StoredContent(each.text, self._format, self._is_template)
            names = _names.find(own, partial(_read_names, own), partial(_weigh, each))
            if names is None or (expanded_count := expanded_count + names.expanded_count) > EXPANDED_CHARACTERS_MAX:
                return []
            found.append(names)
        return found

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
