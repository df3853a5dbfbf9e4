"""Shortens two long values to the parts in which they differ."""

import re
from typing import Final

from nacos_core.formats.difference import DIFF_LINES_MAX, find_common_lines
from nacos_core.formats.masking.hiding import MASK

SHOWN_CHARACTERS_MAX: Final = 200
_CONTEXT_CHARACTERS: Final = 30
_GAP: Final = "..."
_word = re.compile(rf"""{re.escape(MASK)}|\w{{1,{_CONTEXT_CHARACTERS}}}|[^\w\s"']""")
"""Quotes and white space are no words, so a difference in them does not use up the room for the real one."""


def shorten(text: str) -> str:
    """Return the beginning of a value that has no counterpart."""
    return text if len(text) <= SHOWN_CHARACTERS_MAX else text[:SHOWN_CHARACTERS_MAX] + _GAP


def shorten_pair(one: str, other: str) -> tuple[str, str]:
    """Return both values whole if they are short. Otherwise return the parts that differ, with some context."""
    if max(len(one), len(other)) <= SHOWN_CHARACTERS_MAX:
        return one, other
    words, other_words = list(_word.finditer(one)), list(_word.finditer(other))
    changes = _find_changes([each[0] for each in words], [each[0] for each in other_words])
    spans = [_locate(words, own, one) for own, _ in changes] or _find_change_of_layout(one, other)
    other_spans = [_locate(other_words, own, other) for _, own in changes] or _find_change_of_layout(other, one)
    return _cut(one, spans), _cut(other, other_spans)


def _find_changes(old: list[str], new: list[str]) -> list[tuple[range, range]]:
    """Return the stretches of words that differ. The search has a limit, so it begins at the first of them."""
    first = _count_common(old, new)
    last = _count_common(old[first:][::-1], new[first:][::-1])
    old, new = old[first : len(old) - last][:DIFF_LINES_MAX], new[first : len(new) - last][:DIFF_LINES_MAX]
    changes, old_at, new_at = [], 0, 0
    for old_common, new_common in (*find_common_lines(old, new), (len(old), len(new))):
        if (old_common, new_common) != (old_at, new_at):
            changes.append((range(first + old_at, first + old_common), range(first + new_at, first + new_common)))
        old_at, new_at = old_common + 1, new_common + 1
    return changes


def _count_common(one: list[str] | str, other: list[str] | str) -> int:
    pairs = enumerate(zip(one, other, strict=False))
    return next((number for number, (a, b) in pairs if a != b), min(len(one), len(other)))


def _locate(words: list[re.Match[str]], numbers: range, text: str) -> tuple[int, int]:
    """Return the place of some words. For none, return the position at which the other value has more."""
    start = words[numbers.start].start() if numbers.start < len(words) else len(text)
    return start, words[numbers[-1]].end() if numbers else start


def _find_change_of_layout(text: str, other: str) -> list[tuple[int, int]]:
    """Values with the same words differ in quotes or white space, or else only behind a mask."""
    if text != other:
        at = _count_common(text, other)
        return [(at, at)]
    return [] if MASK in text else [(0, SHOWN_CHARACTERS_MAX)]


def _cut(text: str, spans: list[tuple[int, int]]) -> str:
    if len(text) <= SHOWN_CHARACTERS_MAX:
        return text
    # A secret may differ too. Only the first is added, so that many of them do not crowd out a certain difference.
    mask = text.find(MASK)
    shown, at = "", 0
    for start, end in sorted([*spans, (mask, mask + len(MASK))] if mask >= 0 else spans):
        start, end = max(start - _CONTEXT_CHARACTERS, at), min(end + _CONTEXT_CHARACTERS, len(text))
        shown += (_GAP if start > at else "") + text[start:end]
        at = max(at, end)
        if len(shown) > SHOWN_CHARACTERS_MAX:
            return shorten(shown)
    return shown + _GAP if at < len(text) else shown
