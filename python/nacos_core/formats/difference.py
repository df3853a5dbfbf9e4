"""Differences between two contents in the unified format. The work is bounded, whatever the lines are.

Masking only guesses which values are passwords. So a difference shows nothing that has not changed, unless a person
has asked to reveal it.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from difflib import Match, SequenceMatcher
from typing import Final

DIFF_LINES_MAX: Final = 10_000
"""Maximum number of lines to compare, without the common lines at both ends. Each pair of lines takes one bit."""

_CONTEXT_LINES: Final = 3
_NO_LINE_END: Final = "\n\\ No newline at end of file\n"
_OMITTED: Final = "..."

_LINE: Final = re.compile(
    r"""^[ \t]*+(?P<setting>(?:[\w."'<@\[\] -]{1,80}+[:=>][ \t]*+(?!=))?(?P<value>.*[^\s,]))""", re.M
)
_SETTING_IN_LINE: Final = re.compile(
    r"""(?P<setting>
    (?:(?P<json_key>"[^"\n]{0,80}+"\s*+:\s*+)|(?<![\w.-])[\w.-]++[ \t]*+[:=][ \t]*+|<[\w.:-]++>)?(?P<value>
        (?<!\\)"(?:[^"\\\n]|\\.)*+"
        | (?:(?<=[:=])|(?<=[:=][ ]))(?:'[^'\n]*+'|[^\s,{}\[\]"':=]++(?=[ ]?\}|,\s*+["']?[\w.-]++["']?[ ]?[:=]))
        | (?<=\w>)[^<>\n]++(?=</)
        | (?(json_key)[^\s,{}\[\]"]*+|(?!))  # even an empty one, or its key would count as a value
    ))""",
    re.VERBOSE,
)
"""A value in a line that may have several: in JSON, in a flow of YAML, in a table of TOML, or in XML."""
_is_harmless = re.compile(r"""["']?(?:.{0,4}|false|\*{6})["']?|[\w."' -]+:[ {\[]*|</?[\w.:-]+>""").fullmatch


def content_name(data_id: str, event_id: object, operation: str) -> str:
    """Return a name for the content of a history event.

    Events show the content before the change. Only an event that created the configuration (I) shows the new content.
    """
    return f"{data_id} {'after' if operation.strip() == 'I' else 'before'} event {event_id}"


def unified(old: str, new: str, old_name: str, new_name: str, *, reveals: bool = False) -> str:
    """Return the changed lines as ``diff -U0`` prints them; empty if the contents are equal.

    Values that only share a changed line, or whose line only gets another end or indentation, become ``...``.

    Common lines at the beginning and the end are skipped first. If more than ``DIFF_LINES_MAX`` lines remain on
    either side, they are not compared: all old lines are shown as removed and all new ones as added.

    Args:
        reveals: omit nothing, and add the context of ``diff -u``, so that ``patch`` takes the result.
    """
    if old == new:
        return ""
    start, end = _find_common_ends(old, new)
    before, after = (_last_lines(start), _first_lines(end)) if reveals else ("", "")
    removed, added = (each[len(start) : len(each) - len(end)] for each in (old, new))
    write = _write_replacement if max(_count_lines(removed), _count_lines(added)) > DIFF_LINES_MAX else _write_hunks
    hunks = write(_count_lines(start) - _count_lines(before), before, removed, added, after, reveals=reveals)
    return "".join((f"--- {old_name}\n+++ {new_name}\n", *hunks))


def _find_common_ends(old: str, new: str) -> tuple[str, str]:
    """Return the common lines at the beginning and at the end. They do not overlap."""
    start = old[: old.rfind("\n", 0, _count_common(old, new)) + 1]
    old, new = old[len(start) :], new[len(start) :]
    end = old[len(old) - _count_common(old[::-1], new[::-1]) :]
    begins_line = all(each == end or each[-len(end) - 1] == "\n" for each in (old, new))
    return start, end if begins_line else end.partition("\n")[2]


def _count_common(old: str, new: str) -> int:
    """Return the length of the common beginning, by bisection."""
    low, high = 0, min(len(old), len(new))
    while low < high:
        middle = (low + high + 1) // 2
        low, high = (middle, high) if old[low:middle] == new[low:middle] else (low, middle - 1)
    return low


def _first_lines(text: str) -> str:
    *lines, rest = text.split("\n", _CONTEXT_LINES)
    return text.removesuffix(rest) if len(lines) == _CONTEXT_LINES else text


def _last_lines(text: str) -> str:
    return "\n".join(text.rsplit("\n", _CONTEXT_LINES + 1)[-_CONTEXT_LINES - 1 :])


def _count_lines(text: str) -> int:
    return text.count("\n") + (text[-1:] not in ("", "\n"))


def _lines(text: str) -> list[str]:
    """Split into lines that keep their end. Only LF ends a line."""
    lines = text.split("\n")
    ended = [f"{line}\n" for line in lines[:-1]]
    return [*ended, lines[-1]] if lines[-1] else ended


def _write_replacement(
    first: int, before: str, removed: str, added: str, after: str, *, reveals: bool
) -> Iterator[str]:
    """Yield one hunk. It never splits the texts, because millions of short lines would exhaust the memory."""
    end = first + _count_lines(before) + _count_lines(after)
    yield f"@@ -{_range(first, end + _count_lines(removed))} +{_range(first, end + _count_lines(added))} @@\n"
    changed = (removed, added) if reveals else _omit_unchanged(removed, added)
    yield from map(_mark, " -+ ", (before, *changed, after), strict=True)


def _write_hunks(first: int, before: str, removed: str, added: str, after: str, *, reveals: bool) -> Iterator[str]:
    old, new = (_lines(before + each + after) for each in (removed, added))
    steps = _Steps(old, new, _count_lines(before), _count_lines(after))
    for group in steps.get_grouped_opcodes(_CONTEXT_LINES if reveals else 0):
        (_, old_first, _, new_first, _), (_, _, old_end, _, new_end) = group[0], group[-1]
        yield f"@@ -{_range(first + old_first, first + old_end)} +{_range(first + new_first, first + new_end)} @@\n"
        for kind, old_from, old_to, new_from, new_to in group:
            texts = "".join(old[old_from:old_to]), "".join(new[new_from:new_to])
            if kind == "equal":
                yield _mark(" ", texts[0])
            else:
                yield from map(_mark, "-+", texts if reveals else _omit_unchanged(*texts), strict=True)


def _omit_unchanged(removed: str, added: str) -> tuple[str, str]:
    """Omit the values of the settings that both sides of a hunk have, in the same order."""
    for pattern in (_LINE, _SETTING_IN_LINE) if removed and added else ():
        old, new = ([it for it in pattern.finditer(each) if not _is_harmless(it["value"])] for each in (removed, added))
        old_settings, new_settings = ([it["setting"] for it in each] for each in (old, new))
        if max(len(old), len(new)) > DIFF_LINES_MAX:
            both = set(old_settings).intersection(new_settings)
            old, new = ([it for it in each if it["setting"] in both] for each in (old, new))
        else:
            common = list(find_common_lines(old_settings, new_settings))
            old, new = [old[at] for at, _ in common], [new[at] for _, at in common]
        removed, added = _omit(removed, old), _omit(added, new)
    return removed, added


def _omit(text: str, settings: list[re.Match[str]]) -> str:
    edges = [0, *(edge for each in settings for edge in each.span("value")), len(text)]
    return _OMITTED.join(text[start:end] for start, end in zip(edges[::2], edges[1::2], strict=True))


def _mark(mark: str, text: str) -> str:
    """Put a mark before each line."""
    if not text:
        return ""
    return mark + text.removesuffix("\n").replace("\n", f"\n{mark}") + ("\n" if text[-1] == "\n" else _NO_LINE_END)


def _range(first: int, end: int) -> str:
    count = end - first
    return f"{first + 1}" if count == 1 else f"{first + 1 if count else first},{count}"


class _Steps(SequenceMatcher[str]):
    """Groups steps with the rules of ``difflib``. Its own search for common lines is cubic for repeated ones."""

    def __init__(self, old: list[str], new: list[str], before_count: int, after_count: int) -> None:
        super().__init__(None, "", "")
        old_end, new_end = len(old) - after_count, len(new) - after_count
        common = find_common_lines(old[before_count:old_end], new[before_count:new_end])
        blocks = [Match(0, 0, before_count)]
        for old_at, new_at in ((before_count + a, before_count + b) for a, b in common):
            last = blocks[-1]
            if (old_at, new_at) == (last.a + last.size, last.b + last.size):
                blocks[-1] = Match(last.a, last.b, last.size + 1)
            else:
                blocks.append(Match(old_at, new_at, 1))
        self._blocks = [*blocks, Match(old_end, new_end, after_count)]

    def get_matching_blocks(self) -> list[Match]:
        return self._blocks


def find_common_lines(old: list[str], new: list[str]) -> Iterator[tuple[int, int]]:
    """Yield the positions of a longest common subsequence, with a few operations on integers for each line.

    This is the bit-parallel algorithm of Hyyrö (2004), run from the ends. In ``rows[n]``, bit ``k`` is 0 if the last
    ``k + 1`` new lines have more in common with the last ``n`` old lines than the last ``k`` new lines have.
    """
    places: dict[str, int] = defaultdict(int)
    for place, line in enumerate(reversed(new)):
        places[line] |= 1 << place
    ones = (1 << len(new)) - 1
    rows = [ones]
    for line in reversed(old):
        matches = rows[-1] & places.get(line, 0)
        rows.append(((rows[-1] + matches) | (rows[-1] - matches)) & ones)
    old_at = new_at = 0
    while old_at < len(old) and new_at < len(new):
        if old[old_at] == new[new_at]:
            yield old_at, new_at
            old_at, new_at = old_at + 1, new_at + 1
        elif rows[len(old) - old_at] >> (len(new) - new_at - 1) & 1:
            new_at += 1
        else:
            old_at += 1
