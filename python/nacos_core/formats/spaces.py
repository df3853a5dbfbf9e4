"""Finds spaces that only look like plain ones. Parsers take them for a part of a key or value."""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.properties import read_entries
from nacos_core.formats.tree import Node

_NAME: Final = "a no-break or wide space"
PROBLEM: Final = f"{_NAME} cannot stand here: replace it with a plain space"
_NO_BREAK: Final = "\u00a0\u2007\u202f"
_ALL: Final = _NO_BREAK + "\u2002\u2003\u2009\u3000"
"""A Chinese text may begin or end with a wide space, but no key does."""
_ANY: Final = re.compile(f"[{_ALL}]")
_AROUND_KEY: Final = re.compile(rf"\A-?[{_ALL}]|[{_ALL}]\Z|:[{_ALL}]")
_AROUND_VALUE: Final = re.compile(rf"\A[{_NO_BREAK}]|[{_NO_BREAK}](?:\Z|#)")
_AS_STRUCTURE: Final = re.compile(rf"(?:-|[\w.-]++:)?[{_ALL}]")
"""At the beginning of a line, this was meant as an indentation, an item or a key."""
_BETWEEN_TOKENS: Final = re.compile(
    rf"""(?:^[ \t-]*+|(?:"\s?:|["\]}}],|[{{\[]|^[ \t-]*+[\w.-]++ ?[:=]) *+)[{_ALL}]""", re.M
)


def has_odd_space(text: str) -> bool:
    """Return whether a text has such a space anywhere."""
    return not text.isascii() and _ANY.search(text) is not None


class OddSpace(Malformed):
    """A content parses, but such a space changes its meaning."""


def refuse(text: str, at: int) -> Malformed:
    """Return the error for such a space at a position of a text."""
    return OddSpace.within(text, at, PROBLEM)


def find_cause(error: BaseException, content: str | bytes) -> int:
    """Return the line of such a space that may have caused the error of a parser; 0 if there is none.

    It may if it is in the line that the parser names, or in the one before. Otherwise it must stand where no format
    has a use for it.
    """
    text = content if isinstance(content, str) else content.decode(errors="replace")
    if not has_odd_space(text):
        return 0
    named = error.line if isinstance(error, Malformed) else getattr(error, "lineno", 0)  # as ``json`` names it
    lines = list(enumerate(text.split("\n", named)[:named], 1))[-2:]
    number = next((at for at, line in reversed(lines) if has_odd_space(line)), 0)
    if offset := re.search(r"\(byte (\d+)\)", str(error)):  # of msgspec, which may have read one byte of it
        data, at = text.encode(errors="replace"), int(offset[1])
        if has_odd_space(data[max(at - 1, 0) : at + 3].decode(errors="ignore")):
            number = data.count(b"\n", 0, at) + 1
    if not number and (found := _BETWEEN_TOKENS.search(text)):
        number = text.count("\n", 0, found.end()) + 1
    return number


def add_hint(error: BaseException, content: str | bytes) -> str:
    """Return the error of a parser, and name such a space if it may be the cause."""
    number = 0 if isinstance(error, OddSpace) else find_cause(error, content)
    return f"{error}; line {number} contains {_NAME}: replace it with a plain space" if number else str(error)


def changes_plain_text(text: str, *, is_key: bool) -> bool:
    """Return whether such a space makes a key or a value without quotes differ from the one that a reader sees."""
    return has_odd_space(text) and (_AROUND_KEY if is_key else _AROUND_VALUE).search(text) is not None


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
        if is_structure or changes_plain_text(node.text, is_key=is_key):
            yield node.start


def find_in_properties(text: str) -> Iterator[int]:
    """Yield the positions of the properties with such a space in the name or around the value. An escape is meant."""
    for document in read_entries(text) if has_odd_space(text) else ():
        for entry in document:
            if _ANY.search(text, entry.start, entry.name_end) or _AROUND_VALUE.search(entry.written.rstrip(" \t")):
                yield entry.start
