"""The properties format of Java."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

_PROPERTY: Final = re.compile(r"((?:\\.|[^\\=: \t\f])*+)[ \t\f]*[=:]?[ \t\f]*(.*)", re.DOTALL)
_ITEM: Final = re.compile(r"(?!\Z)[ \t\f]*((?:\\.|[^\\,])*+),?", re.DOTALL)
_ESCAPE: Final = re.compile(r"\\(u[0-9a-fA-F]{4}|.)")
_CONTROLS: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}

_MALFORMED: Final = re.compile(rb"(?<!\\)(?:\\\\)*+\\u(?![0-9a-fA-F]{4})")
_LINE_END: Final = rb"(?:\r\n|\r|\n|\Z)"
_CONTINUATIONS: Final = rb"(?:\\%b[ \t\f]*+)*+" % _LINE_END
_CHARACTER: Final = rb"(?:%b(?:\\u[0-9a-fA-F]{4}|\\.|[^\\\r\n])?+)" % _CONTINUATIONS
"""One character or escape. It is empty at the end of a line."""
_PLAIN_LINES: Final = re.compile(rb"(?:[^#!\\\r\n]*+\r?\n)++")
_REST: Final = re.compile(rb"[^\r\n]*%b" % _LINE_END)
_ENTRY: Final = re.compile(rb"(?P<read>(?:[^\\\r\n]++|\\%b|\\.)*+)%b" % (_LINE_END, _LINE_END))
_COMMENT: Final = re.compile(
    rb"(?P<read>(?P<indent>[ \t\f]+)?%b\\?(?P<sign>[#!])" % _CONTINUATIONS
    + rb"(?(indent)%b|(?:%b\\?-){0,2}%b{2}))" % (_CHARACTER, _CONTINUATIONS, _CHARACTER)
    + _REST.pattern
)
"""A comment. Spring reads one character after an indented sign; otherwise up to two hyphens and two characters."""
_SEPARATOR: Final = re.compile(rb"[#!]---[ \t\f]*%b" % _LINE_END)


class Entry(NamedTuple):
    """A property of a file."""

    name: str
    written: str
    """The value with its escapes."""

    @property
    def value(self) -> str:
        """Return the value as Java reads it."""
        return _unescape(self.written)

    @property
    def trimmed(self) -> str:
        """Return the value without the blanks at its end that are not escaped."""
        trimmed = self.written.rstrip(" \t")
        return _unescape(self.written[: len(trimmed) + 1] if _ends_with_escape(trimmed) else trimmed)

    def expand(self) -> Iterator["Entry"]:
        """Yield ``a[0]=x`` and ``a[1]=y`` for ``a[]=x,y``, and any other entry as it is."""
        if not self.name.endswith("[]"):
            yield self
            return
        for index, found in enumerate(_ITEM.finditer(self.written or ",")):
            yield Entry(f"{self.name[:-2]}[{index}]", found[1])


def parse_properties(lines: list[str]) -> list[dict[str, str]]:
    """Return the values by name, for each of the documents that Spring separates with ``#---``."""
    return [{each.name: each.value for each in document} for document in read_entries(lines)]


def read_entries(lines: list[str]) -> list[list[Entry]]:
    """Return the properties of each document in their order. A ``#---`` beside a comment separates nothing."""
    documents: list[list[Entry]] = [[]]
    rest, previous_sign = iter(lines), ""
    for first in rest:
        line = first.lstrip()
        if first.rstrip() in ("#---", "!---") and first[0] != previous_sign:
            if documents[-1]:
                documents.append([])
        elif line.startswith(("#", "!")):
            previous_sign = line[0]
            if len(documents) > 1 and not documents[-1]:
                documents.pop()
        else:
            previous_sign = ""
            parts = []
            while _ends_with_escape(line):
                parts.append(line[:-1])
                line = next(rest, "").lstrip()
            found = _PROPERTY.fullmatch("".join([*parts, line]))
            assert found is not None, "the pattern matches every text"
            if name := _unescape(found[1]).strip(" \t\f"):
                documents[-1].append(Entry(name, found[2]))
    return documents


def _ends_with_escape(text: str) -> bool:
    return (len(text) - len(text.rstrip("\\"))) % 2 == 1


def _unescape(text: str) -> str:
    def replace(found: re.Match[str]) -> str:
        return chr(int(found[1][1:], 16)) if len(found[1]) > 1 else _CONTROLS.get(found[1], found[1])

    # Characters beyond 16 bits are escaped as two surrogates.
    return _ESCAPE.sub(replace, text).encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")


def find_malformed_escape(data: bytes) -> int | None:
    r"""Return the offset of the first ``\u`` for which Spring Boot refuses a file, or None.

    Spring also reads the escapes in the first characters of a comment, while it looks for the separator ``#---``. It
    does not look if the line before is a comment with the same sign.
    """
    if not _MALFORMED.search(data):
        return None
    offset, previous_sign = 0, b""
    while offset < len(data):
        if plain := _PLAIN_LINES.match(data, offset):  # in one step, because a file may have millions
            offset, previous_sign = plain.end(), b""
        comment = _COMMENT.match(data, offset)
        is_continued = comment is not None and comment["sign"] == previous_sign
        line = _REST.match(data, offset) if is_continued else comment or _ENTRY.match(data, offset)
        assert line is not None, "the patterns match every text"
        if not is_continued:
            if found := _MALFORMED.search(data, offset, line.end("read")):
                return found.end() - len(rb"\u")
            if not _SEPARATOR.fullmatch(line[0]):
                previous_sign = comment["sign"] if comment else b""
        offset = line.end()
    return None
