"""Chooses the pieces of a content that a question about some keys must read (see ``formats/pieces.py``)."""

import re
from collections.abc import Collection, Iterator
from functools import cached_property, lru_cache, partial
from typing import Any, Final, NamedTuple

from nacos_core.formats.keys.outline import Outline, Span, Uncertain
from nacos_core.formats.keys.reading import BOM, StoredContent, read_outline
from nacos_core.formats.keys.trees import EXPANDED_CHARACTERS_MAX
from nacos_core.formats.memo import Memo
from nacos_core.formats.pieces import Piece, cut

NAMES_BYTES_MAX: Final = 6 * 1024 * 1024
"""Memory for the names in the pieces that were read. The keys of the last pieces take another quarter."""
READ_BYTES: Final = 60
"""The memory for a character that was read by key."""

_sign = re.compile(r"[\W_]++")


class _Names(NamedTuple):
    """The keys of a piece."""

    stems: frozenset[str]
    has_condition: bool
    expanded_count: int


_names: Final = Memo[_Names | None](NAMES_BYTES_MAX)
_outlines: Final = Memo[Outline[Any]](NAMES_BYTES_MAX // 4)


def find_stem(key: str) -> str:
    """Return a text that is equal for all spellings of a key, and for all its profiles."""
    return _sign.sub("", key.partition("@")[0].casefold())


def _read_piece(piece: StoredContent) -> Outline[Any]:
    read = partial(read_outline, piece, piece.type, "a piece")
    return _outlines.find(piece, read, lambda _: READ_BYTES * len(piece.content))


def _read_names(piece: StoredContent) -> _Names | None:
    try:
        outline = _read_piece(piece)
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

    def find_new_values(self, earlier: Index) -> tuple[list[str], list[list[Span]]] | None:
        """Return the changed keys, and the places of their names in both versions, without another reading.

        Return None unless only values differ, in one piece whose keys depend on no other.
        """
        pairs = enumerate(zip(earlier._pieces, self._pieces, strict=False))
        changed = [at for at, (one, other) in pairs if one.text != other.text]
        is_alike = (len(self._pieces), self._is_template) == (len(earlier._pieces), earlier._is_template)
        if len(changed) != 1 or not (is_alike and earlier._is_apart(at := changed[0]) and self._is_apart(at)):
            return None
        old, new = (_read_piece(it._store(it._pieces[at])) for it in (earlier, self))
        if old.settings.keys() != new.settings.keys():
            return None
        keys = [key for key, each in new.settings.items() if each.values != old.settings[key].values]
        return keys, [list(each._place_names(at, keys)) if keys else [] for each in (earlier, self)]

    def _is_apart(self, at: int) -> bool:
        is_plain = bool(self._names) and not any(each.has_condition for each in self._names)
        return is_plain and not self._pieces[-1].document and self._repeated.isdisjoint(self._names[at].stems)

    def _place_names(self, at: int, keys: list[str] | None = None) -> Iterator[Span]:
        """Yield the places of some names in a piece, and of all names in the pieces that open its sections."""
        piece = self._pieces[at]
        outline, shift = _read_piece(self._store(piece)), piece.start - piece.head_count
        for key in outline.settings if keys is None else keys:
            spans = outline.list_name_spans(outline.settings[key])
            yield from ((start + shift, end + shift) for start, end in spans if end > piece.head_count)
        for opener in (each for each in piece.needs if each < at):
            yield from self._place_names(opener)

    def _store(self, piece: Piece) -> StoredContent:
        return StoredContent(piece.text, self._format, self._is_template)

    @cached_property
    def _names(self) -> list[_Names]:
        """For each piece. The list is empty if only a reading of the whole is certain."""
        found, expanded_count = list[_Names](), 0
        for each in self._pieces:
            own = self._store(each)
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
