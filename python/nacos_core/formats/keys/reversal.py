"""Takes a change of keys back in a content whose other keys have changed since."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import pairwise

from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.difference import find_common_lines
from nacos_core.formats.keys.checks import check_result
from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.results.keys import KeyEdit


def revert_keys(data_id: str, before: KeyedContent, after: KeyedContent, present: KeyedContent) -> KeyedContent:
    """Return the present content, in which the keys that differ between ``before`` and ``after`` are as before.

    The old lines return if their places are still there, so that a removed key has its position and its comment again.

    Raises:
        Uncertain: the change concerns no key, or the old values do not fit into the present content.
    """
    keys = after.list_changed(before)
    if not keys:
        raise Uncertain("the change concerns no key")
    restored = [before.settings[key] for key in keys if key in before.settings]
    removed = [key for key in keys if key not in before.settings]
    with suppress(Uncertain):
        text = _restore_lines(*(each.stored.content.splitlines(keepends=True) for each in (before, after, present)))
        result = KeyedContent(present.stored._replace(content=text), present.format, present.known)
        check_result(present.outline, result.outline, restored, removed)
        if not any(result.twins.find(it.name, it.scope) for it in restored if it.key not in present.settings):
            return result
    result = edit_keys(present, [KeyEdit(key, None) for key in removed]).content if removed else present
    stored = Pair(data_id, before.stored, result.stored, present.known).copy([each.key for each in restored])
    return KeyedContent(stored, present.format, present.known)


def _restore_lines(before: list[str], after: list[str], present: list[str]) -> str:
    places, pieces, at = dict(_match(after, present)), list[str](), 0
    borders = [(-1, -1), *_match(after, before), (len(after), len(before))]
    for (new_above, old_above), (new_below, old_below) in pairwise(borders):
        new_lines, old_lines = range(new_above + 1, new_below), before[old_above + 1 : old_below]
        if new_lines or old_lines:
            start = _find_start(new_lines, places)
            pieces += [*present[at:start], *old_lines]
            at = start + len(new_lines)
    return "".join([*pieces, *present[at:]])


def _find_start(lines: range, places: dict[int, int]) -> int:
    """Return the present position of some lines, or of the gap that an empty range stands for."""
    if not lines and lines.start - 1 in places:
        return places[lines.start - 1] + 1
    start = places.get(lines.start)
    if start is None or any(places.get(line) != start + offset for offset, line in enumerate(lines)):
        raise Uncertain("a later change has touched the same lines")
    return start


def _match(old: Sequence[str], new: Sequence[str]) -> Iterator[tuple[int, int]]:
    """Yield the positions of the common lines. The search is quadratic, so it leaves out the common ends."""
    first = _count_equal(old, new)
    last = _count_equal(old[first:][::-1], new[first:][::-1])
    old_end, new_end = len(old) - last, len(new) - last
    yield from ((at, at) for at in range(first))
    for old_at, new_at in find_common_lines(list(old[first:old_end]), list(new[first:new_end])):
        yield first + old_at, first + new_at
    yield from ((old_end + at, new_end + at) for at in range(last))


def _count_equal(old: Sequence[str], new: Sequence[str]) -> int:
    differing = (at for at, (one, other) in enumerate(zip(old, new, strict=False)) if one != other)
    return next(differing, min(len(old), len(new)))
