"""Finds spaces that only look like plain ones. Parsers take them for a part of a key or value."""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from nacos_core.common.patterns import compile_later
from nacos_core.formats.properties import read_entries
from nacos_core.formats.tree import Node

PROBLEM: Final = "a no-break or wide space cannot stand here: replace it with a plain space"
_NO_BREAK: Final = "\u00a0\u2007\u202f"
_ALL: Final = _NO_BREAK + "\u2002\u2003\u2009\u3000"
"""A Chinese text may begin or end with a wide space, but no key does."""
_ANY: Final = compile_later(f"[{_ALL}]")
_AROUND_KEY: Final = compile_later(rf"\A-?[{_ALL}]|[{_ALL}]\Z|:[{_ALL}]")
_AROUND_VALUE: Final = compile_later(rf"\A[{_NO_BREAK}]|[{_NO_BREAK}](?:\Z|#)")
_AS_STRUCTURE: Final = compile_later(rf"(?:-|[\w.-]++:)?[{_ALL}]")
"""At the beginning of a line, this was meant as an indentation, an item or a key."""


def has_odd_space(text: str) -> bool:
    """Return whether a text has such a space anywhere."""
    return not text.isascii() and _ANY.search(text) is not None


def add_hint(error: str, text: str) -> str:
    """Return the error of a parser. If such a space is in the line that it names, or the one before, say so."""
    found = re.search(r"\bline (\d+)(?:,? column|:)", error)
    if found and PROBLEM not in error and has_odd_space(text):
        number = int(found[1])
        for at, line in reversed(list(enumerate(text.split("\n", number)[:number], 1))[-2:]):
            if has_odd_space(line):
                return f"{error}; line {at} contains a no-break or wide space: replace it with a plain space"
    return error


def find_in_yaml(text: str, roots: Iterable[Node]) -> Iterator[int]:
    """Yield the positions of the keys and values without quotes whose meaning such a space changes."""
    pending = [(each, False) for each in roots] if has_odd_space(text) else []
    while pending:
        node, is_key = pending.pop()
        if node.target is not None:
            continue
        pending += [(each, node.kind == "mapping" and not at % 2) for at, each in enumerate(node.children)]
        if node.kind != "scalar" or node.style or not has_odd_space(node.text):
            continue
        first, *others = text[node.start : node.end].split("\n")
        begins_line = not text[max(0, node.start - 200) : node.start].rpartition("\n")[2].strip(" -")
        lines = [first] * begins_line + others
        is_structure = any(_AS_STRUCTURE.match(each.lstrip(" ")) for each in lines)
        if is_structure or (_AROUND_KEY if is_key else _AROUND_VALUE).search(node.text):
            yield node.start


def find_in_properties(text: str) -> Iterator[int]:
    """Yield the positions of the properties with such a space in the name or around the value. An escape is meant."""
    for document in read_entries(text) if has_odd_space(text) else ():
        for entry in document:
            if _ANY.search(text, entry.start, entry.name_end) or _AROUND_VALUE.search(entry.written.rstrip(" \t")):
                yield entry.start
