"""Compares texts regardless of their spelling in a file: escapes, indentation and line breaks do not count."""

import html
import re
from array import array
from bisect import bisect_right
from collections.abc import Callable, Collection, Iterator
from functools import cached_property
from typing import Final, TypeAlias
from urllib.parse import unquote

from nacos_core.formats.escapes import BACKSLASH_ESCAPE, read_escape
from nacos_core.formats.masking.effort import spend

Span: TypeAlias = tuple[int, int]
"""Start and end of a part of a text."""

KNOWN_CHARACTERS_MIN: Final = 6
WORD_CHARACTERS_MIN: Final = 12
"""A shorter word or number, such as ``postgres``, also occurs by chance. Its masks would then give it away."""
_FEW_COUNT: Final = 100
_SEARCHED_CHARACTERS_MAX: Final = 1024**3
"""The number of searched texts times the length of the content. Beyond it, the content is hidden as a whole."""

_PERCENT_ESCAPE: Final = r"%[c-fC-F][0-9a-fA-F](?:%[89abAB][0-9a-fA-F]){1,3}|%[0-9a-fA-F]{2}"

_ESCAPES: Final[dict[str, tuple[re.Pattern[str], Callable[[str], str]]]] = {
    "": (re.compile(r"\s+"), str),
    "\\": (re.compile(rf"\s+|{BACKSLASH_ESCAPE}"), read_escape),
    "''": (re.compile(r"\s+|''"), lambda _: "'"),
    "&": (re.compile(r"\s+|&#?\w{1,8};"), html.unescape),
    "%": (re.compile(rf"\s+|{_PERCENT_ESCAPE}"), unquote),
}
"""The kinds of escapes, by the text that they begin with."""


class Reading:
    """A source without its white space and one kind of escapes."""

    def __init__(self, source: str, kind: str = "") -> None:
        self._steps_count = 2 * len(source.split()) + (3 * source.count(kind) if kind else 0)
        spend(len(source) // 16 + self._steps_count // 2)
        self._source = source
        self._pattern, self._decode = _ESCAPES[kind]
        self.text = self._pattern.sub(self._replace, source) if kind else _squeeze(source)

    def to_source(self, start: int, end: int) -> Span:
        """Return the part of the source that spells a part of the text, which must not be empty."""
        return self._spell(start)[0], self._spell(end - 1)[1]

    def from_source(self, at: int) -> int:
        """Return the length of the text that the source spells before a position."""
        starts, source_starts, _ = self._pieces
        number = bisect_right(source_starts, at) - 1
        return min(starts[number] + at - source_starts[number], starts[number + 1])

    def _replace(self, found: re.Match[str]) -> str:
        return "" if found[0].isspace() else _squeeze(self._decode(found[0]))

    def _spell(self, at: int) -> Span:
        starts, source_starts, source_ends = self._pieces
        number = bisect_right(starts, at) - 1
        if number % 2:
            return source_starts[number], source_ends[number]
        start = source_starts[number] + at - starts[number]
        return start, start + 1

    @cached_property
    def _pieces(self) -> tuple[array[int], array[int], array[int]]:
        """The start of each piece in the text, and its place in the source. Literal and replaced pieces alternate."""
        spend(self._steps_count)
        starts, source_starts, source_ends = array("q", [0]), array("q", [0]), array("q")
        for found in self._pattern.finditer(self._source):
            start = starts[-1] + found.start() - source_starts[-1]
            starts.extend((start, start + len(self._replace(found))))
            source_starts.extend(found.span())
            source_ends.extend(found.span())
        starts.append(len(self.text))
        return starts, source_starts, source_ends


def read_all(source: str) -> Iterator[Reading]:
    """Yield a reading for each kind of escapes that a source may have."""
    return (Reading(source, kind) for kind in _ESCAPES if kind in source)


def find_known(content: str, known: Collection[str]) -> list[Span]:
    """Return the places of the known texts in any spelling, except of those that may occur by chance."""
    texts = [text for text in set(map(_squeeze, known)) if _is_distinctive(text)]
    if not texts:
        return []
    spans: list[Span] = []
    searched_count = 0
    for reading in read_all(content):
        for text in _find_candidates(reading.text, texts):
            end = 0
            while (start := reading.text.find(text, end)) >= 0:
                end = start + len(text)
                spend(6)
                spans.append(reading.to_source(start, end))
            searched_count += len(reading.text)
            spend(len(reading.text) // 1024)
            if len(spans) > len(content) or searched_count > _SEARCHED_CHARACTERS_MAX:
                return [(0, len(content))]
    return spans


def _find_candidates(content: str, texts: list[str]) -> list[str]:
    """Return the texts whose beginning and end occur in the content. For many, this is faster than a search of each."""
    if len(texts) <= _FEW_COUNT:
        return texts
    spend(len(content) // 6)
    size = KNOWN_CHARACTERS_MIN
    ends = {text[:size] for text in texts} | {text[-size:] for text in texts}
    present = {part for at in range(len(content)) if (part := content[at : at + size]) in ends}
    return [text for text in texts if text[:size] in present and text[-size:] in present]


def _is_distinctive(text: str) -> bool:
    if len(text) >= WORD_CHARACTERS_MIN:
        return True
    return len(text) >= KNOWN_CHARACTERS_MIN and not text.isalpha() and any(map(str.isalpha, text))


def _squeeze(text: str) -> str:
    return "".join(text.split())
