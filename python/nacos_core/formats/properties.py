"""The properties format of Java, as Spring Boot reads it."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from nacos_core.formats.tree import Tolerance

_BLANK: Final = r"[ \t\f\r\n]"
"""For Java, any other blank of Unicode is a part of a name or a value."""
_CONTINUATION: Final = r"\\(?:\r\n|\r|\n|\Z)[ \t\f]*+"
_ESCAPED: Final = r"\\[^\r\n]"
_LINE: Final = (
    rf"(?:\Z|(?P<comments>[#!][^\r\n]*+(?>{_BLANK}++[#!][^\r\n]*+)*+)"
    rf"|(?P<name>(?>[^\\=: \t\f\r\n]++|{_ESCAPED}|{_CONTINUATION})*+)"
    rf"(?>[ \t\f]|{_CONTINUATION})*+(?P<separator>[=:]?)[ \t\f]*+"
    rf"(?P<value>(?>[^\\\r\n]++|{_ESCAPED}|{_CONTINUATION})*+))"
)
_next_line = re.compile(rf"{_BLANK}*+{_LINE}")
_next_lenient_line = re.compile(rf"[\s\ufeff]*+{_LINE}")
"""Files that were joined have byte order marks before their lines."""
_continuation = re.compile(rf"({_ESCAPED})|{_CONTINUATION}")
_line_end = re.compile(r"\r\n|\r|\n")
_item = re.compile(r"(?!\Z)[ \t\f]*((?>\\.|[^\\,])*+),?", re.DOTALL)
_escape = re.compile(r"\\(u[0-9a-fA-F]{4}|.)")
_CONTROLS: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


class Comments(NamedTuple):
    """The place of comments that follow each other, from the first sign to the end of the last line."""

    start: int
    end: int


class Entry(NamedTuple):
    """A property with its place, which may have several lines."""

    name: str
    """Without escapes."""
    written: str
    """The value in one line, with its escapes."""
    start: int
    name_end: int
    separator: str
    """``=`` or ``:``. It is empty if only blanks follow the name."""
    value_start: int
    end: int

    @property
    def value(self) -> str:
        """Return the value as Java reads it."""
        return _unescape(self.written)

    @property
    def trimmed(self) -> str:
        """Return the value without the blanks at its end that are not escaped."""
        trimmed = self.written.rstrip(" \t")
        ends_with_escape = (len(trimmed) - len(trimmed.rstrip("\\"))) % 2 == 1
        return _unescape(self.written[: len(trimmed) + 1] if ends_with_escape else trimmed)

    def expand(self) -> Iterator[Entry]:
        """Yield ``a[0]=x`` and ``a[1]=y`` for ``a[]=x,y``, and any other entry as it is. All keep its place."""
        if not self.name.endswith("[]"):
            yield self
            return
        for index, found in enumerate(_item.finditer(self.written or ",")):
            yield self._replace(name=f"{self.name[:-2]}[{index}]", written=found[1])


def scan(text: str, tolerance: Tolerance = Tolerance.NONE) -> Iterator[Entry | Comments]:
    """Yield the properties and the comments in their order. Java accepts every text."""
    pattern = _next_lenient_line if tolerance is Tolerance.ANY else _next_line
    for found in pattern.finditer(text):
        if found["comments"]:
            yield Comments(*found.span("comments"))
        elif found["name"] is not None:
            name, written = _unescape(_join_lines(found["name"])).strip(" \t\f"), _join_lines(found["value"])
            yield Entry(name, written, *found.span("name"), found["separator"], *found.span("value"))


def read_entries(text: str) -> list[list[Entry]]:
    """Return the properties in their order, for each of the documents that Spring separates with ``#---``."""
    documents: list[list[Entry]] = [[]]
    for each in scan(text):
        if isinstance(each, Comments):
            _separate(documents, text, each)
        elif each.name:
            documents[-1].append(each)
    return documents


def parse_properties(text: str) -> list[dict[str, str]]:
    """Return the values by name, for each document."""
    return [{each.name: each.value for each in document} for document in read_entries(text)]


def _separate(documents: list[list[Entry]], text: str, comments: Comments) -> None:
    """Begin a document at a ``#---``. Beside another comment it is a part of a drawing, and separates nothing."""
    is_indented = comments.start > 0 and text[comments.start - 1] not in "\r\n"
    lines = _line_end.split(text[comments.start - 1 if is_indented else comments.start : comments.end])
    previous_sign = ""
    for line in lines:
        if line.rstrip() in ("#---", "!---") and line[0] != previous_sign:
            if documents[-1]:
                documents.append([])
            continue
        previous_sign = line.lstrip()[:1]
        if previous_sign and len(documents) > 1 and not documents[-1]:
            documents.pop()


def _join_lines(written: str) -> str:
    return _continuation.sub(r"\1", written) if "\\" in written else written


def _unescape(text: str) -> str:
    def replace(found: re.Match[str]) -> str:
        return chr(int(found[1][1:], 16)) if len(found[1]) > 1 else _CONTROLS.get(found[1], found[1])

    if "\\" not in text:
        return text
    # Characters beyond 16 bits are escaped as two surrogates.
    return _escape.sub(replace, text).encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")
