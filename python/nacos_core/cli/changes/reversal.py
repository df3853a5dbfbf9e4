"""Turns the difference of a change into that of its undo."""

import re
from itertools import groupby
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.reviews import ReviewedChange

_HUNK: Final = re.compile(r"^@@ -(\S+) \+(\S+) @@")
_LINE_END: Final = re.compile(r"\n(?!\\)")
"""The remark about a missing line break stays with its line."""


def print_reversed(out: Printer, changes: list[ReviewedChange]) -> None:
    """Print what an undo does to each item."""
    for each in changes:
        verb = "restores" if each.existed else "removes"
        release = f"the gray release {each.gray_name} of " if each.gray_name else ""
        name = "/".join(filter(None, (each.namespace, each.group, each.data_id)))  # a value has no group
        out.heading(f"The undo {verb} {release}{name}:")
        out.text(*(f"{it.name}: {it.after or '(none)'} -> {it.before or '(none)'}" for it in each.fields))
        out.patch(reverse_patch(each.difference))


def reverse_patch(difference: str) -> list[str]:
    """Return the lines of the opposite difference, without the names of both sides."""
    lines = _LINE_END.split(difference)[:-1]
    if difference.startswith("--- "):
        del lines[:2]
    result: list[str] = []
    for is_changed, run in groupby(lines, lambda line: line.startswith(("+", "-"))):
        block = list(run)
        if is_changed:
            result += [f"-{line[1:]}" for line in block if line.startswith("+")]
            result += [f"+{line[1:]}" for line in block if line.startswith("-")]
        else:
            result += [_HUNK.sub(r"@@ -\2 +\1 @@", line) for line in block]
    return [part for line in result for part in line.split("\n")]
