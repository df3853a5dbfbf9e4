"""Cuts a content into pieces that can be read alone, so that a version costs only what is new in it.

**A text is read once.** Versions share most of their pieces. Each process remembers what its ordinary readers have
found in a piece, by the text of that piece, in a ``Memo``:

- ``validation/yaml_rules``: that it is valid;
- ``masking/secret_values``: its secrets, and what ties it to other pieces. Also the secrets of whole contents;
- ``keys/focus``: the names of its keys, and for the last pieces their values. ``keys/key_process`` also keeps the
  contents that it has read.

Each of them names its budget. No result depends on what is remembered, or on where the cuts are.

A cut is only a guess, made by lines. One within quotes or brackets leaves a piece that does not parse. The reader then
reads the whole content, as it does for each error, and for each layout that is not cut here.
``tests/formats/test_pieces.py`` compares both ways.
"""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from functools import cache, lru_cache
from itertools import groupby, pairwise
from typing import Final, NamedTuple
from zlib import crc32

import msgspec

CUT_CHARACTERS_MAX: Final = 256 * 1024
"""Longer contents are read as a whole."""
PIECE_CHARACTERS: Final = 128
"""A piece ends at one of the next keys once it has this length."""
_PIECES_COUNT_MIN: Final = 16
"""A content that has no room for more is read as a whole. Its first reading would cost half as much again."""
_SECTION_PIECES_COUNT: Final = 6
"""A section that has room for more pieces is cut too."""
_GROWTH_MAX: Final = 2
"""The pieces with their heads, as a multiple of the content."""
_DEPTH_MAX: Final = 8
_INDENT_MAX: Final = 64
_DOCUMENTS_COUNT_MAX: Final = 16
_EMPTY_DOCUMENT: Final = "---\n{}\n"
_ODD: Final = ("\x85", "\u2028", "\u2029", "\ufeff", "\ue000", "\\/", "\\\t")
"""Other line breaks, and texts for which a reader changes its parser or its input."""
_ODD_IN_LINES: Final = ("#---", "!---", "\\'", '\\"')
"""Documents of properties, and quotes whose end in an env file depends on later lines."""
_NO_TEXTS: Final = frozenset({"yes", "no", "true", "false", "on", "off", "null"})
"""Keys that may be equal although they are spelled differently."""
_NAME: Final = r"[A-Za-z_][\w.\[\]-]{0,99}+"

_anchor, _alias = (re.compile(rf"{sign}(?<![^\s\[{{,:?-]{sign})[^\s*&/.]") for sign in ("&", r"\*"))
_document_start = re.compile(r"\n--- *+(?=\r?\n)")
_first_line = re.compile(r"\n( *+)(?!#|\r?\n|\Z)")
_header = re.compile(rf" *+{_NAME}:(?: ++(?:#[^\n]*+)?)?\r?(?=\n)")
_assignment = re.compile(rf"\n(?<!\\\n)(?<!\\\r\n)({_NAME}) *+=")
_table = re.compile(r"\n[ \t]*+\[(?:\[?+([A-Za-z_][\w-]*+)[.\]])?")
_toml_line = re.compile(r"\n(?![ \t]*+(?:#|\r?\n|\Z))(?:([\w-]++) *+[.=])?")
_json_key = re.compile(r'\s*+,?\s*+"(?!\[)([^"\\]{0,100}+)"\s*+:\s*+')
_split_object = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode

type _Keys = list[tuple[str, int]]
"""The names and positions of the keys of a mapping."""


class Piece(NamedTuple):
    """Some keys that follow each other, with the comments behind them."""

    text: str
    """A content of its own, in which the keys have the same paths."""
    head_count: int
    """The characters before its own ones, which open its document and its sections."""
    start: int
    end: int
    """The place of its own characters in the whole content."""
    needs: tuple[int, ...] = ()
    """The numbers of the pieces that really open or close its document and its sections."""
    document: int = 0


def cut(text: str, format: str) -> Sequence[Piece]:
    """Return the pieces, which cover the text. Return none if it must be read as a whole."""
    is_worth = format in _CUTTERS and _PIECES_COUNT_MIN * PIECE_CHARACTERS < len(text) <= CUT_CHARACTERS_MAX
    return _cut(text, format) if is_worth else ()


@lru_cache(4)  # the keys and the secrets of two versions need the same pieces
def _cut(text: str, format: str) -> Sequence[Piece]:
    pieces = _CUTTERS[format](text) if not any(each in text for each in _ODD) else []
    is_plain = "\r" not in text or text.count("\r") == text.count("\r\n")
    is_worth = len(pieces) > 1 and sum(len(each.text) for each in pieces) <= _GROWTH_MAX * len(text)
    return pieces if is_plain and is_worth else ()


def _is_long(start: int, end: int) -> bool:
    return end - start > _SECTION_PIECES_COUNT * PIECE_CHARACTERS


def _is_cut(name: str, characters_count: int) -> bool:
    """Let names decide, so that the cuts behind a change soon are the former ones again."""
    return characters_count >= PIECE_CHARACTERS and crc32(name.encode(errors="replace")) % 2 == 0


def _cut_at(text: str, keys: Iterable[tuple[str, int]]) -> list[Piece]:
    starts = [0]
    for name, start in keys:
        if _is_cut(name, start - starts[-1]):
            starts.append(start)
    return [Piece(text[start:end], 0, start, end) for start, end in pairwise([*starts, len(text)])]


def _cut_assignments(text: str) -> list[Piece]:
    lines = f"\n{text}"  # a match that begins with a line break has the position of that line in the text
    first = _first_line.search(lines)
    if first is None or not _assignment.match(lines, first.start()) or any(each in text for each in _ODD_IN_LINES):
        return []  # it may have another format
    return _cut_at(text, ((each[1], each.start()) for each in _assignment.finditer(lines, first.start() + 1)))


def _cut_toml(text: str) -> list[Piece]:
    """Cut between tables whose first names differ from all others. So valid pieces make a valid content."""
    lines = f"\n{text}"
    tables = [(each[1], each.start()) for each in _table.finditer(lines)]
    own = [(each[1], 0) for each in _toml_line.finditer(lines, 0, tables[0][1])] if tables else []
    groups = [next(each) for _, each in groupby(tables, lambda it: it[0])]
    names = {name for name, _ in groups}
    if None in names or len(names) < len(groups) or any(name is None or name in names for name, _ in own):
        return []
    return _cut_at(text, groups if own else groups[1:])


@cache
def _compile_lines(indent: int) -> re.Pattern[str]:
    """Return a pattern for the lines that are no comments and have at most this indentation."""
    return re.compile(rf"\n(?! {{{indent}}} | *+(?:#|\r?\n|\Z))(?: {{{indent}}}(?:({_NAME}):|(-))(?![^ \r\n]))?")


class _Cutter(ABC):
    """Collects the pieces of nested mappings."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._pieces: list[Piece] = []
        self._start, self._head, self._document = 0, "", 0
        self._needs: tuple[int, ...] = ()
        """These describe the piece that has not ended yet."""

    def _cut_mapping(self, keys: _Keys, end: int, head: str, depth: int, needs: tuple[int, ...]) -> None:
        follows_section = False
        for (name, start), (_, stop) in pairwise([*keys, ("", end)]):
            is_long = _is_long(start, stop)
            if start != keys[0][1] and (is_long or follows_section or _is_cut(name, start - self._start)):
                self._end_piece(start, self._close(depth), head, needs)
            if is_long and depth < _DEPTH_MAX:
                self._cut_section(start, stop, head, depth + 1)
            follows_section = is_long

    @abstractmethod
    def _cut_section(self, start: int, end: int, head: str, depth: int) -> None:
        """Cut the value of the key at ``start``, if that is a mapping."""

    def _close(self, depth: int) -> str:
        """Return the text that ends a piece within some sections."""
        return ""

    def _end_piece(self, end: int, tail: str, next_head: str = "", next_needs: tuple[int, ...] = ()) -> None:
        text = self._head + self._text[self._start : end] + tail
        self._pieces.append(Piece(text, len(self._head), self._start, end, self._needs, self._document))
        self._start, self._head, self._needs = end, next_head, next_needs


class _JsonCutter(_Cutter):
    """Cuts the objects of strict JSON whose keys are plain and differ. A piece may have a final comma."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._closers: dict[int, list[int]] = {}
        """The pieces that close objects, by the pieces that open them."""

    def cut(self) -> list[Piece]:
        self._cut_object(0, len(self._text), "{", 0)
        self._end_piece(len(self._text), "")
        return [it._replace(needs=(*it.needs, *self._closers.get(at, ()))) for at, it in enumerate(self._pieces)]

    def _cut_section(self, start: int, end: int, head: str, depth: int) -> None:
        if key := _json_key.match(self._text, start):
            self._cut_object(key.end(), len(self._text[:end].rstrip(" \t\r\n,")), f'{head}"{key[1]}":{{', depth)

    def _cut_object(self, start: int, end: int, head: str, depth: int) -> None:
        text, keys = self._text, list[tuple[str, int]]()
        try:
            values = _split_object(text[start:end])
        except msgspec.DecodeError, RecursionError, UnicodeError:
            return
        at = text.index("{", start) + 1
        for name, raw in values.items():
            key, value = _json_key.match(text, at), bytes(raw).decode()
            if key is None or key[1] != name or not text.startswith(value, key.end()):
                return
            keys.append((name, key.start(1) - 1))
            at = key.end() + len(value)
        if keys and text[at:end].strip() == "}":  # otherwise a key is repeated
            opener = len(self._pieces)
            self._cut_mapping(keys, at, head, depth, (opener,))
            self._closers.setdefault(opener, []).append(len(self._pieces))

    def _close(self, depth: int) -> str:
        return "}" * (depth + 1)


class _YamlCutter(_Cutter):
    """Cuts mappings in block style whose keys are plain and differ. So valid pieces make a valid content."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._lines = f"\n{text}"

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
                self._end_piece(start, _EMPTY_DOCUMENT, _EMPTY_DOCUMENT * number)
            self._document = number
            head, needs = (f"{_EMPTY_DOCUMENT * number}---\n", (len(self._pieces),)) if number else ("", ())
            self._cut_mapping(keys, end, head, 0, needs)
        self._end_piece(len(text), "")
        return self._pieces

    def _list_keys(self, start: int, end: int, indent: int) -> _Keys:
        """Return the keys of a mapping; none if it has other lines."""
        found = list(_compile_lines(indent).finditer(self._lines, start, end + 1))
        keys = [(each[1], each.start()) for each in found if not each[2]]
        names = {name for name, _ in keys}
        first = _first_line.search(self._lines, start, end + 1)
        if not keys or None in names or len(names) < len(keys) or first is None or first.start() != keys[0][1]:
            return []
        return keys if _NO_TEXTS.isdisjoint(map(str.lower, names)) else []

    def _cut_section(self, start: int, end: int, head: str, depth: int) -> None:
        header = _header.match(self._text, start, end)
        first = header and _first_line.search(self._lines, header.end() + 1, end + 1)
        if header and first and len(first[1]) <= _INDENT_MAX:
            keys = self._list_keys(first.start(), end, len(first[1]))
            self._cut_mapping(keys, end, f"{head}{header[0].partition(':')[0]}:\n", depth, (len(self._pieces),))


_CUTTERS: Final[dict[str, Callable[[str], list[Piece]]]] = {
    "yaml": lambda text: _YamlCutter(text).cut(),
    "json": lambda text: _JsonCutter(text).cut(),
    "toml": _cut_toml,
    "properties": _cut_assignments,
    "env": _cut_assignments,
}
