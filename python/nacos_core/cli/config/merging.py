"""Merges two edits of one text, line by line."""

import re
from difflib import SequenceMatcher
from typing import Final, NamedTuple

_OURS: Final = "<<<<<<< your text"
_THEIRS: Final = ">>>>>>> changed meanwhile"
_LINE: Final = re.compile(r"[^\n]*\n")


class _Edit(NamedTuple):
    """The lines that replace a range of the base."""

    start: int
    end: int
    lines: list[str]
    is_ours: bool

    @property
    def is_in_place(self) -> bool:
        return len(self.lines) == self.end - self.start

    def collides_with(self, later: _Edit) -> bool:
        """Neighbours collide if one adds or removes lines, because the other may then land in another section."""
        if later.start == self.end:
            return not (self.is_in_place and later.is_in_place)
        return later.start < self.end


def merge(base: str, ours: str, theirs: str) -> str:
    """Return a text with both edits. Where they collide, it has both versions between marks."""
    lines = _split(base)
    edits = _find_edits(lines, _split(ours), is_ours=True) + _find_edits(lines, _split(theirs), is_ours=False)
    merged: list[str] = []
    position = 0
    for group in _group_collisions(edits):
        start, end = group[0].start, max(each.end for each in group)
        merged += lines[position:start] + _resolve(lines, start, end, group)
        position = end
    text = "".join(merged + lines[position:])
    # The last line break is merged by itself, because many editors add one unasked.
    decisive = theirs if ours.endswith("\n") == base.endswith("\n") else ours
    return text if decisive.endswith("\n") else text.removesuffix("\n").removesuffix("\r")


def has_conflict(text: str) -> bool:
    """Return whether a text has a mark of ``merge``."""
    return any(line in (_OURS, _THEIRS) for line in text.splitlines())


def _split(text: str) -> list[str]:
    if text and not text.endswith("\n"):
        text += "\r\n" if "\r\n" in text else "\n"
    return _LINE.findall(text)


def _find_edits(base: list[str], edited: list[str], *, is_ours: bool) -> list[_Edit]:
    steps = SequenceMatcher(None, base, edited).get_opcodes()
    return [
        _Edit(start, end, edited[first:last], is_ours) for kind, start, end, first, last in steps if kind != "equal"
    ]


def _group_collisions(edits: list[_Edit]) -> list[list[_Edit]]:
    groups: list[list[_Edit]] = []
    for edit in sorted(edits):
        if groups and any(each.collides_with(edit) for each in groups[-1]):
            groups[-1].append(edit)
        else:
            groups.append([edit])
    return groups


def _resolve(base: list[str], start: int, end: int, group: list[_Edit]) -> list[str]:
    if len(group) == 1:
        return group[0].lines
    ours, theirs = base[start:end], base[start:end]
    for edit in reversed(group):
        side = ours if edit.is_ours else theirs
        side[edit.start - start : edit.end - start] = edit.lines
    return ours if ours == theirs else [f"{_OURS}\n", *ours, "=======\n", *theirs, f"{_THEIRS}\n"]
