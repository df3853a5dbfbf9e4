"""Masks the lines that take the place of a masked line in another version.

After a typo in its key or its separator, nothing but the other version shows that a line holds a password.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from nacos_core.formats.difference import DIFF_LINES_MAX, find_common_lines
from nacos_core.formats.masking.secret_names import Role, is_secret
from nacos_core.formats.references import REFERENCE

_setting = re.compile(
    r"""[\s{\[#-]*+(?:["']?(?P<key>[\w.\[\]-]++)["']?[ \t]*+[:=][ \t]*+|<(?P<tag>/?[\w.:-]++)>)?"""
).match
_has_word = re.compile(r"\w").search
_FRAME: Final = " \t\r\"',"


def mask_replacements(text: str, plain: str, other: str, mask: str, added_mask: str) -> str:
    """Return a masked version, with ``added_mask`` in each run of changed lines that has lost a mask.

    Args:
        plain: the same text with ``mask`` for every kind of mask.
        other: the other version, in that form.
    """
    lines, own, others = text.split("\n"), plain.split("\n"), other.split("\n")
    other_keys = set(map(_read_key, others)) - {""}
    for removed, added in _find_runs(others, own):
        if sum(it.count(mask) for it in others[removed]) > sum(it.count(mask) for it in own[added]):
            lines[added] = _mask_run(lines[added], others[removed], other_keys, mask, added_mask)
    return "\n".join(lines)


def _find_runs(old: list[str], new: list[str]) -> Iterator[tuple[slice, slice]]:
    """Yield the removed and the added lines of each change. Too many lines count as one change."""
    first = _count_common(old, new)
    last_count = _count_common(old[first:][::-1], new[first:][::-1])
    old, new = old[first : len(old) - last_count], new[first : len(new) - last_count]
    common = find_common_lines(old, new) if max(len(old), len(new)) <= DIFF_LINES_MAX else ()
    old_at = new_at = 0
    for old_end, new_end in (*common, (len(old), len(new))):
        if old_at < old_end and new_at < new_end:
            yield slice(first + old_at, first + old_end), slice(first + new_at, first + new_end)
        old_at, new_at = old_end + 1, new_end + 1


def _count_common(old: Sequence[str], new: Sequence[str]) -> int:
    pairs = enumerate(zip(old, new, strict=False))
    return next((at for at, (one, other) in pairs if one != other), min(len(old), len(new)))


def _read_key(line: str) -> str:
    found = _setting(line)
    return (found and (found["key"] or found["tag"])) or ""


def _mask_run(lines: list[str], others: list[str], other_keys: set[str], mask: str, added_mask: str) -> Iterator[str]:
    masked = {_read_key(each): each for each in others if mask in each}
    unchanged = {each.strip() for each in others}
    for line in lines:
        key, start, end = _read_key(line), 0, 0
        if line.strip() in unchanged:
            pass
        elif key in masked and (key or mask in line):  # only a part of the line may differ, as in JSON of one line
            if line.count(mask) < masked[key].count(mask) and not (key and _is_whole_value(masked[key], mask)):
                start, end = _find_changed_part(line, masked[key], mask)
        elif key not in other_keys and mask not in line and (found := _setting(line)):
            # Before a sign that ends the line, as in Base64, stands no key.
            is_padding = found["key"] and line.rstrip().endswith("=") and not line[found.end() :].strip("=\r")
            start, end = found.start("key") if is_padding else found.end(), len(line)
        part = line[start:end].strip(_FRAME)
        if _has_word(REFERENCE.sub("", part)) and is_secret(Role.SECRET, part):
            start = line.index(part, start)
            yield f"{line[:start]}{added_mask}{line[start + len(part) :]}"
        else:
            yield line


def _is_whole_value(line: str, mask: str) -> bool:
    """Return whether a line is only a key with a mask. Another value of that key has been judged by itself."""
    found = _setting(line)
    return found is not None and line[found.end() :].strip(_FRAME) == mask


def _find_changed_part(line: str, other: str, mask: str) -> tuple[int, int]:
    """Return the place between the common ends of two lines. These include no mask."""
    start = _count_common(line, other.partition(mask)[0])
    return start, len(line) - _count_common(line[start:][::-1], other.rpartition(mask)[2][::-1])
