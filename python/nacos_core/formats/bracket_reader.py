"""Reads JSON and TOML into a tree. Their values differ in little more than ``:`` and ``=``.

No library for these formats reports places. Where only values or a verdict are needed, ``documents`` uses libraries.
"""

import re
from typing import Final, NamedTuple

from nacos_core.formats.escapes import unescape
from nacos_core.formats.parse_errors import TOO_DEEP, Malformed
from nacos_core.formats.tree import Node, Spend, Tolerance, spend_nothing

DOTTED: Final = "dotted"
"""The tag of a key such as ``a.b``. It is a list of its names."""
TABLE: Final = "table"
TABLE_ITEM: Final = "table item"
"""The tags of the headers ``[a.b]`` and ``[[a.b]]``. They are keys of the root, and lists of their names."""

_TOKEN_STEPS_COUNT: Final = 4
_STRING: Final = r'"(?>[^"\\\x00-\x1f]++|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*+"'
_NUMBER: Final = r"-?(?:0|[1-9][0-9]*+)(?:\.[0-9]++)?(?:[eE][-+]?[0-9]++)?"
_ANY_STRING: Final = r"\"(?>[^\"\\\r\n]++|\\.)*+\"|'[^'\r\n]*+'"
_LONG_STRING: Final = r"\"\"\"(?>[^\"\\]++|\\[\s\S]|\"(?!\"\"(?!\")))*+\"\"\"|'''(?>[^']++|'(?!''(?!')))*+'''"
_ANY_LITERAL: Final = r"[+-]?(?:\d[\w.:+-]*+(?: \d\d:[\w.:+-]++)?|inf|nan)|true|false|null"
_dot = re.compile(r"[ \t]*+\.[ \t]*+")


class _Grammar(NamedTuple):
    """The tokens of one tolerance."""

    gap: re.Pattern[str]
    """White space and comments."""
    key: re.Pattern[str]
    scalar: re.Pattern[str]
    separators: str = ":"


_STRICT: Final = _Grammar(
    gap=re.compile(r"[ \t\r\n]*+"),
    key=re.compile(_STRING),
    scalar=re.compile(rf"{_STRING}|{_NUMBER}|true|false|null"),
)
_GRAMMARS: Final = {
    Tolerance.NONE: _STRICT,
    Tolerance.OTHER_PARSERS: _STRICT,
    Tolerance.SOURCE_FILES: _Grammar(
        gap=re.compile(r"(?>\s++|//[^\r\n]*+|/\*(?s:.*?)\*/)*+"),
        key=re.compile(rf"{_STRING}|{_NUMBER}"),  # a number stands for a reference of a template
        scalar=re.compile(rf"{_STRING}|{_NUMBER}|true|false|null|NaN|-?Infinity"),
    ),
    Tolerance.ANY: _Grammar(
        gap=re.compile(r"(?>[\s\ufeff]++|(?:#|//).*+|/\*(?s:.*?)\*/)*+"),
        key=re.compile(rf"{_ANY_STRING}|[\w$-]++"),
        scalar=re.compile(rf"{_LONG_STRING}|{_ANY_STRING}|{_ANY_LITERAL}"),
        separators=":=",
    ),
}


def read_json(text: str, tolerance: Tolerance, spend: Spend = spend_nothing) -> Node:
    """Return the root. Raise ``Malformed`` if the text is beyond the tolerance."""
    reader = _Reader(text, tolerance, spend)
    root = reader.read_value(0)
    reader.expect_end()
    return root


def read_toml(text: str, spend: Spend = spend_nothing) -> Node:
    """Return the root, with ``Tolerance.ANY``, so this does not prove the text valid. Raise ``Malformed``."""
    reader = _Reader(text, Tolerance.ANY, spend)
    children = reader.read_assignments()
    while reader.peek():
        header = reader.read_header()
        assignments = reader.read_assignments()
        children += (header, Node("mapping", header.end, reader.at, children=assignments))
    return Node("mapping", 0, len(text), children=children)


def skip_gap(text: str, at: int) -> int:
    """Return the position behind the white space and the comments at a position, with ``Tolerance.ANY``."""
    return _skip(_GRAMMARS[Tolerance.ANY].gap, text, at)


def _skip(gap: re.Pattern[str], text: str, at: int) -> int:
    found = gap.match(text, at)
    assert found, "the pattern matches every text"
    return found.end()


class _Reader:
    """A recursive descent, in linear time."""

    def __init__(self, text: str, tolerance: Tolerance, spend: Spend) -> None:
        self.at = 0
        self._text, self._tolerance, self._spend = text, tolerance, spend
        self._grammar = _GRAMMARS[tolerance]

    def peek(self) -> str:
        """Skip white space and comments, and return the next character; an empty text at the end."""
        self._spend(2)
        self.at = _skip(self._grammar.gap, self._text, self.at)
        return self._text[self.at : self.at + 1]

    def expect_end(self) -> None:
        if self.peek():
            raise self._refuse("expected the end")

    def read_value(self, depth: int) -> Node:
        first = self.peek()
        if depth > self._tolerance.depth_max:
            raise self._refuse(TOO_DEEP)
        if first in ("{", "["):
            return self._read_collection(first, depth)
        return self._read_token(self._grammar.scalar, "a value")

    def read_assignments(self) -> list[Node]:
        """Return the keys and values of TOML up to the next header."""
        children: list[Node] = []
        while self.peek() not in ("", "["):
            children += self._read_pair("=", 0)
        return children

    def read_header(self) -> Node:
        start = self.at
        self._expect("[")
        is_item = self._take("[")
        names = self._read_names()
        self._expect("]")
        if is_item:
            self._expect("]")
        return Node("list", start, self.at, tag=TABLE_ITEM if is_item else TABLE, children=names)

    def _read_collection(self, opening: str, depth: int) -> Node:
        start, closing = self.at, "}" if opening == "{" else "]"
        children: list[Node] = []
        self.at += 1
        while not self._take(closing):
            if children:
                self._expect(",")
                if self._tolerance >= Tolerance.SOURCE_FILES and self._take(closing):
                    break
            if opening == "{":
                children += self._read_pair(self._grammar.separators, depth + 1)
            else:
                children.append(self.read_value(depth + 1))
        return Node("mapping" if opening == "{" else "list", start, self.at, style=opening, children=children)

    def _read_pair(self, separators: str, depth: int) -> tuple[Node, Node]:
        names = self._read_names()
        key = names[0] if len(names) == 1 else Node("list", names[0].start, self.at, tag=DOTTED, children=names)
        self._expect(separators)
        return key, self.read_value(depth)

    def _read_names(self) -> list[Node]:
        self.peek()
        names = [self._read_token(self._grammar.key, "a key")]
        while self._tolerance is Tolerance.ANY and (dot := _dot.match(self._text, self.at)):
            self.at = dot.end()
            names.append(self._read_token(self._grammar.key, "a key"))
        return names

    def _read_token(self, pattern: re.Pattern[str], name: str) -> Node:
        found = pattern.match(self._text, self.at)
        if found is None:
            raise self._refuse(f"expected {name}")
        written, start, self.at = found[0], found.start(), found.end()
        self._spend(_TOKEN_STEPS_COUNT + written.count("\\"))
        if written[0] not in "\"'":
            return Node("scalar", start, self.at, written)
        quotes = written[:3] if written.startswith(('"""', "'''")) else written[0]
        inside = written[len(quotes) : -len(quotes)]
        return Node("scalar", start, self.at, unescape(inside) if quotes[0] == '"' else inside, quotes)

    def _take(self, marks: str) -> bool:
        """Skip the next character if it is one of the marks."""
        first = self.peek()
        if not first or first not in marks:
            return False
        self.at += 1
        return True

    def _expect(self, marks: str) -> None:
        if not self._take(marks):
            raise self._refuse(f"expected {marks[0]}")

    def _refuse(self, problem: str) -> Malformed:
        return Malformed.within(self._text, self.at, problem)
