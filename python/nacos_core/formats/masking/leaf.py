"""The unit in which masking searches a content."""

import re
from typing import Literal

import msgspec

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.secret_names import Path

_is_simple_key = re.compile(r"[\w.\-\[\]]{0,19}").fullmatch
_comment_mark = re.compile(r"(?<![^\r\n])[ \t]*+(?:[#!]++|//++)")


class Leaf(msgspec.Struct, gc=False):
    """A value, a comment or a key. Its place is without quotes and comment marks."""

    path: Path
    start: int
    end: int
    value: str
    """The text that the place spells."""
    kind: Literal["text", "number", "bare", "quoted", "comment", "key", "alias"] = "text"
    """A ``number`` is one of YAML, ``bare`` is any other value of JSON or TOML than a text. The quotes of a ``quoted``
    property are a part of its value."""
    target: range = range(0)
    """The positions of the leaves that an alias repeats."""


class Unreadable(Exception):
    """The content parses, but probably has another format, in which its values would end elsewhere."""


def require(condition: object) -> None:
    """Raise ``Unreadable`` unless the condition holds."""
    if not condition:
        raise Unreadable


def read_key(path: Path, start: int, end: int, key: str) -> list[Leaf]:
    """Return a leaf for a key that is odd enough to contain a secret, such as a URL."""
    return [] if _is_simple_key(key) else [Leaf(path, start, end, key, "key")]


def read_comment(text: str, path: Path, start: int, end: int) -> Leaf:
    """Return lines of comments with spaces instead of their marks, so that they can be read like a content."""
    spend(5 + text.count("\n", start, end) + text.count("\r", start, end))
    while start and text[start - 1] in " \t":  # the indentation of the first line counts like that of the others
        start -= 1
    return Leaf(path, start, end, _comment_mark.sub(lambda mark: " " * len(mark[0]), text[start:end]), "comment")
