"""Cuts a content into pieces that can be read alone, so that a version costs only what is new in it.

**A text is read once.** Versions share most of their pieces. Each process remembers what its ordinary readers have
found in a piece, by the text of that piece, in a ``Memo``:

- ``validation/yaml_rules``: that it is valid;
- ``masking/secret_values``: its secrets, and what ties it to other pieces. Also the secrets of whole contents;
- ``keys/focus``: the names of its keys. ``keys/key_process`` also keeps the contents that it has read.

Each of them names its budget. No result depends on what is remembered, or on where the cuts are.

A cut is only a guess, made by lines. One within quotes or brackets leaves a piece that does not parse. The reader then
reads the whole content, as it does for each error, and for each layout that is not cut here.
``tests/formats/test_pieces.py`` compares both ways.
"""

import re
from collections.abc import Sequence
from functools import cache, lru_cache
from itertools import pairwise
from typing import Final, NamedTuple
from zlib import crc32

CUT_CHARACTERS_MAX: Final = 256 * 1024
"""Longer contents are read as a whole."""
PIECE_CHARACTERS: Final = 192
"""A piece ends at one of the next keys once it has this length."""
_SECTION_PIECES_COUNT: Final = 4
"""A section that has room for more pieces is cut too."""
_GROWTH_MAX: Final = 2
"""The pieces with their heads, as a multiple of the content."""
_DEPTH_MAX: Final = 8
_DOCUMENTS_COUNT_MAX: Final = 16
_EMPTY_DOCUMENT: Final = "---\n{}\n"
_ODD: Final = ("\x85", "\u2028", "\u2029", "\ufeff", "\ue000", "\\/", "\\\t")
"""Other line breaks, and texts for which a reader changes its parser or its input."""
_NO_TEXTS: Final = frozenset({"yes", "no", "true", "false", "on", "off", "null"})
"""Keys that may be equal although they are spelled differently."""
_NAME: Final = r"[A-Za-z_][\w.\[\]-]{0,99}+"

_anchor, _alias = (re.compile(rf"{sign}(?<![^\s\[{{,:?-]{sign})[^\s*&/.]") for sign in ("&", r"\*"))
_document_start = re.compile(r"\n--- *+(?=\r?\n)")
_first_line = re.compile(r"\n( *+)(?!#|\r?\n|\Z)")
_header = re.compile(rf" *+{_NAME}:(?: ++(?:#[^\n]*+)?)?\r?(?=\n)")
_property = re.compile(rf"\n(?<!\\\n)(?<!\\\r\n)({_NAME}) *+=")


class Piece(NamedTuple):
    """Some keys that follow each other, with the comments behind them."""

    text: str
    """A content of its own, in which the keys have the same paths."""
    head_count: int
    """The characters before its own ones, which open its document and its sections."""
    start: int
    end: int
    """The place of its own characters in the whole content."""
    opener: int = 0
    """The number of the piece that really opens its document or its innermost section. It may be its own."""
    document: int = 0


@lru_cache(2)  # the keys and the secrets of a version need the same pieces
def _cut(text: str, format: str) -> Sequence[Piece]:
    if any(each in text for each in _ODD) or ("\r" in text and text.count("\r") != text.count("\r\n")):
        return ()
    pieces = _cut_properties(text) if format == "properties" else _YamlCutter(text).cut()
    return pieces if len(pieces) > 1 and sum(len(each.text) for each in pieces) <= _GROWTH_MAX * len(text) else ()


def cut(text: str, format: str) -> Sequence[Piece]:
    """Return the pieces, which cover the text. Return none if it must be read as a whole."""
    return _cut(text, format) if may_cut(text, format) else ()


def may_cut(text: str, format: str) -> bool:
    """Return whether a text has a format and a length that are cut."""
    is_long = len(text) > _SECTION_PIECES_COUNT * PIECE_CHARACTERS
    return format in ("yaml", "properties") and is_long and len(text) <= CUT_CHARACTERS_MAX


def _is_cut(name: str, characters_count: int) -> bool:
    """Let names decide, so that the cuts behind a change soon are the former ones again."""
    return characters_count >= PIECE_CHARACTERS and crc32(name.encode(errors="replace")) % 3 == 0


def _cut_properties(text: str) -> list[Piece]:
    lines = f"\n{text}"  # a match that begins with a line break has the position of that line in the text
    first = _first_line.search(lines)
    if first is None or not _property.match(lines, first.start()) or "#---" in text or "!---" in text:
        return []  # it may have another format, or several documents
    starts = [0]
    for found in _property.finditer(lines, first.start() + 1):
        if _is_cut(found[1], found.start() - starts[-1]):
            starts.append(found.start())
    return [Piece(text[start:end], 0, start, end, at) for at, (start, end) in enumerate(pairwise([*starts, len(text)]))]


@cache
def _compile_lines(indent: int) -> re.Pattern[str]:
    """Return a pattern for the lines that are no comments and have at most this indentation."""
    return re.compile(rf"\n(?! {{{indent}}} | *+(?:#|\r?\n|\Z))(?: {{{indent}}}(?:({_NAME}):|(-))(?![^ \r\n]))?")


class _YamlCutter:
    """Cuts mappings in block style whose keys are plain and differ. So valid pieces make a valid content."""

    def __init__(self, text: str) -> None:
        self._text, self._lines = text, f"\n{text}"
        self._pieces: list[Piece] = []
        self._start, self._head, self._opener, self._document = 0, "", 0, 0
        """These describe the piece that has not ended yet."""

    def cut(self) -> list[Piece]:
        text, lines = self._text, self._lines
        if _anchor.search(text) and _alias.search(text):  # their expansion is limited for the whole content
            return []
        marks = [each.span() for each in _document_start.finditer(lines)]
        if not marks or ((first := _first_line.search(lines)) and first.start() < marks[0][0]):
            marks.insert(0, (0, 0))
        if len(marks) > _DOCUMENTS_COUNT_MAX:
            return []
        for number, ((start, inside), (end, _)) in enumerate(pairwise([*marks, (len(text), 0)])):
            keys = self._list_keys(inside, end, 0)
            if not keys:
                return []
            if number:  # masking takes the comments before a document for a part of it
                self._end_piece(start, _EMPTY_DOCUMENT * number, len(self._pieces) + 1, _EMPTY_DOCUMENT)
            self._document = number
            self._cut_mapping(keys, end, _EMPTY_DOCUMENT * number + "---\n" if number else "", 0)
        self._end_piece(len(text), "", 0)
        return self._pieces

    def _list_keys(self, start: int, end: int, indent: int) -> list[tuple[str, int]]:
        """Return the names and positions of the keys of a mapping; none if it has other lines."""
        found = list(_compile_lines(indent).finditer(self._lines, start, end + 1))
        keys = [(each[1], each.start()) for each in found if not each[2]]
        names = {name for name, _ in keys}
        first = _first_line.search(self._lines, start, end + 1)
        if not keys or None in names or len(names) < len(keys) or first is None or first.start() != keys[0][1]:
            return []
        return keys if _NO_TEXTS.isdisjoint(map(str.lower, names)) else []

    def _cut_mapping(self, keys: list[tuple[str, int]], end: int, head: str, depth: int) -> None:
        opener, follows_section = len(self._pieces), False
        for (name, start), (_, stop) in pairwise([*keys, ("", end)]):
            is_long = stop - start > _SECTION_PIECES_COUNT * PIECE_CHARACTERS
            if start != keys[0][1] and (is_long or follows_section or _is_cut(name, start - self._start)):
                self._end_piece(start, head, opener)
            follows_section = is_long
            header = _header.match(self._text, start, stop) if is_long and depth < _DEPTH_MAX else None
            first = header and _first_line.search(self._lines, header.end() + 1, stop + 1)
            if header and first and len(first[1]) < _DEPTH_MAX**2:
                inner = self._list_keys(first.start(), stop, len(first[1]))
                if inner:
                    self._cut_mapping(inner, stop, f"{head}{header[0].partition(':')[0]}:\n", depth + 1)

    def _end_piece(self, end: int, next_head: str, next_opener: int, tail: str = "") -> None:
        text = self._head + self._text[self._start : end] + tail
        self._pieces.append(Piece(text, len(self._head), self._start, end, self._opener, self._document))
        self._start, self._head, self._opener = end, next_head, next_opener
