"""The properties that Spring Boot 3.5 refuses. Any other text is valid, so this searches instead of reading keys."""

import re
from typing import Final

_MALFORMED: Final = re.compile(rb"(?<!\\)(?>\\\\)*+\\u(?![0-9a-fA-F]{4})")
_LINE_END: Final = rb"(?:\r\n|\r|\n|\Z)"
_CONTINUATIONS: Final = rb"(?>\\%b[ \t\f]*+)*+" % _LINE_END
_CHARACTER: Final = rb"(?:%b(?>\\u[0-9a-fA-F]{4}|\\.|[^\\\r\n])?+)" % _CONTINUATIONS
"""One character or escape. It is empty at the end of a line."""
_PLAIN_LINES: Final = re.compile(rb"(?>[^#!\\\r\n]*+\r?\n)++")
_REST: Final = re.compile(rb"[^\r\n]*%b" % _LINE_END)
_ENTRY: Final = re.compile(rb"(?P<read>(?>[^\\\r\n]++|\\%b|\\.)*+)%b" % (_LINE_END, _LINE_END))
_COMMENT: Final = re.compile(
    rb"(?P<read>(?P<indent>[ \t\f]+)?%b\\?(?P<sign>[#!])" % _CONTINUATIONS
    + rb"(?(indent)%b|(?:%b\\?-){0,2}%b{2}))" % (_CHARACTER, _CONTINUATIONS, _CHARACTER)
    + _REST.pattern
)
"""A comment. Spring reads one character after an indented sign; otherwise up to two hyphens and two characters."""
_SEPARATOR: Final = re.compile(rb"[#!]---[ \t\f]*%b" % _LINE_END)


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
