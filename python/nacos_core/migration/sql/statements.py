"""Splits a script into statements, as the clients ``mysql`` and ``psql`` do. Only one is in memory at a time."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, NamedTuple

MYSQL: Final = "mysql"
POSTGRESQL: Final = "postgresql"
STATEMENT_CHARACTERS_MAX: Final = 512 << 20
"""mysqldump writes statements of up to ``max_allowed_packet``, which is at most 1 GiB and rarely over 64 MiB."""
_HEAD_CHARACTERS: Final = 100_000
_LOOK_AHEAD_CHARACTERS: Final = 256
"""Longer than any mark that starts a text or a comment, and than any delimiter."""

_MARKS: Final = r"""['"`#]|--|/\*(?!M?!(?!9{5}))|(?<![\w$])\$(?:[^\W\d]\w*)?\$"""
"""MySQL runs the content of ``/*!40101 ... */``, unless no server has the version in it."""
_COMMENT_ENDS: Final = {"--": "\n", "#": "\n", "/*": "*/"}
_spaces = re.compile(r"[\s\ufeff]*")  # joined files have byte-order marks in the middle
_client_command = re.compile(r"\\|(?:DELIMITER|SOURCE)[ \t]|USE[ \t]+[\w`-]+[ \t]*\r?\n", re.IGNORECASE)
"""Commands that end with their line."""
_harmless_end = re.compile(r"COMMIT|UNLOCK\s+TABLES|FLUSH\s+PRIVILEGES|SET\s+\w+\s*=\s*1|/\*!\d+ SET .*\*/", re.I)
_shows_postgresql = re.compile(
    r"""PostgreSQL\ database\ dump | Source\ Server\ Type\ *:\ PostgreSQL | standard_conforming_strings
    | ^COPY\ .+\ FROM\ stdin | (?:INTO|TABLE|EXISTS)\ "?public"?\.""",
    re.MULTILINE | re.VERBOSE,
).search
_shows_mysql = re.compile(
    r"""(?:MySQL|MariaDB)\ dump | (?:INTO|TABLE|EXISTS)\ ` | \)\ *ENGINE\ *= | ON\ DUPLICATE\ KEY\ UPDATE
    | ^(?:USE\ \S+;|SET\ @|SET\ NAMES\ \w|INSERT\ IGNORE\ |REPLACE\ INTO\ |DELIMITER\ )""",
    re.MULTILINE | re.VERBOSE | re.IGNORECASE,
).search


class Unreadable(Exception):
    """The script cannot be split into statements. The message follows the name of the file."""


@dataclass
class Dialect:
    """The database that a script is for."""

    name: str = ""
    """``MYSQL``, ``POSTGRESQL``, or empty while the script does not show it."""
    has_backslashes: bool = True
    """A backslash in a text is an escape. A script can change that."""


class Statement(NamedTuple):
    """A statement without its delimiter, or a command of the client such as ``\\connect``."""

    text: str
    line: int


def quoted_pattern(quote: str, *, has_backslashes: bool) -> str:
    """Return the regular expression for a text or a name in quotes."""
    inner = rf"[^{quote}\\]++|\\(?s:.)" if has_backslashes else f"[^{quote}]++"
    return f"{quote}(?>{inner}|{quote}{quote})*+{quote}"


_QUOTED: Final = {
    (quote, has): re.compile(quoted_pattern(quote, has_backslashes=has)) for quote in "'\"`" for has in (True, False)
}


class Splitter:
    """The statements of a file."""

    def __init__(self, chunks: Iterator[str], dialect: str, chunk_characters: int) -> None:
        self._chunks, self._chunk_characters = chunks, chunk_characters
        self._text = self._read(chunk_characters)
        self._at = 0
        """Start of the current statement."""
        self._line = 1
        self._is_at_end = False
        self._set_delimiter(";")
        self.head: Final = self._text[:_HEAD_CHARACTERS]
        dialect = dialect or (POSTGRESQL if _shows_postgresql(self.head) else MYSQL if _shows_mysql(self.head) else "")
        self.dialect: Final = Dialect(dialect, has_backslashes=dialect != POSTGRESQL)
        self.last_comment = ""
        """The last comment with words after the last statement."""
        if self.head.count("\r") > 1 and "\n" not in self.head and "--" in self.head:
            raise Unreadable("has CR as line ends, so its comments never end: save it with LF or CRLF")

    def _set_delimiter(self, delimiter: str) -> None:
        self._delimiter = delimiter
        self._find_mark = re.compile(f"{re.escape(delimiter)}|{_MARKS}").search

    def __iter__(self) -> Iterator[Statement]:
        """Yield the statements.

        Raises:
            Unreadable: the file ends within one.
        """
        while self._skip_comments():
            line = self._line
            text = self._next_line() if _client_command.match(self._text, self._at) else self._next_statement()
            if text[:9].upper() == "DELIMITER":
                self._set_delimiter((text[9:].split() or [";"])[0].strip("'\""))
            elif text:
                if not text.startswith("\\"):
                    self.last_comment = ""
                yield Statement(text, line)

    def copied_lines(self) -> Iterator[str]:
        """Yield the lines after ``COPY ... FROM stdin``."""
        start = self._line
        self._next_line()  # the rest of the line of the statement
        while (line := self._next_line()) != "\\.":
            if self._is_at_end and self._at == len(self._text):
                raise Unreadable(f"ends within the rows after line {start}: the dump is not complete")
            if line.rstrip() == "\\.":
                raise Unreadable(f"has added spaces at the ends of the rows after line {start}: use the unedited dump")
            yield line

    def _skip_comments(self) -> bool:
        """Go to the start of the next statement. Return False at the end of the file."""
        while True:
            spaces = _spaces.match(self._text, self._at)
            assert spaces is not None
            self._advance(spaces.end())
            if self._is_near_end(self._at) and self._read_more():
                continue
            found = self._find_mark(self._text, self._at, self._at + _LOOK_AHEAD_CHARACTERS)
            if found is None or found.start() != self._at or found[0] not in _COMMENT_ENDS:
                return self._at < len(self._text)
            if (end := self._end_of(found)) is not None:
                comment = self._text[self._at : end].strip("-# \t\r\n")
                self.last_comment = comment or self.last_comment
                self._advance(end)
            elif not self._read_more():
                raise Unreadable(f"ends within the comment of line {self._line}: the dump is not complete")

    def _next_statement(self) -> str:
        at = self._at
        while True:
            found = self._find_mark(self._text, at)
            end = None if found is None else self._end_of(found)
            if found is None or end is None:
                start = max(at, len(self._text) - _LOOK_AHEAD_CHARACTERS) if found is None else found.start()
                at = start - self._at
                if not self._read_more():
                    return self._last_statement(is_in_text=found is not None)
            elif found[0] == self._delimiter:
                statement = self._text[self._at : found.start()]
                self._advance(end)
                return statement
            else:
                at = end

    def _last_statement(self, *, is_in_text: bool) -> str:
        """Return the text after the last delimiter, unless it may be the beginning of a longer statement."""
        rest = self._text[self._at :].strip()
        if _harmless_end.fullmatch(rest):
            self._advance(len(self._text))
            return rest
        place = f"ends within the statement of line {self._line}: the dump is not complete"
        if not is_in_text:
            raise Unreadable(f"{place}, or lacks the last {self._delimiter}")
        raise Unreadable(place if self.dialect.name else f"{place}, or needs --dialect {POSTGRESQL}")

    def _end_of(self, found: re.Match[str]) -> int | None:
        """Return the end of the text or comment that starts here; None if more of the file is needed."""
        mark, start, end, dialect = found[0], found.start(), found.end(), self.dialect
        if self._is_near_end(start):
            return None  # the mark may be longer
        if mark == self._delimiter or (mark[0], dialect.name) in (("#", POSTGRESQL), ("$", MYSQL)):
            return end
        if mark in ("'", '"', "`"):
            if mark == "`" and not dialect.name:
                dialect.name = MYSQL
            if mark == "'":
                before = self._text[max(0, start - 2) : start].lower()
                has_backslashes = dialect.has_backslashes or (before[-1:] == "e" and not before[:-1].isalnum())
            else:
                has_backslashes = mark == '"' and dialect.has_backslashes and dialect.name != POSTGRESQL
            text = _QUOTED[mark, has_backslashes].match(self._text, start)
            # A quote at the end may be the first half of a doubled one.
            return None if text is None or self._is_near_end(text.end()) else text.end()
        last = _COMMENT_ENDS.get(mark, mark)
        at = self._text.find(last, end)
        if at < 0:
            return len(self._text) if last == "\n" and self._is_at_end else None
        return at + len(last)

    def _next_line(self) -> str:
        while (end := self._text.find("\n", self._at)) < 0:
            if not self._read_more():
                end = len(self._text)
                break
        line = self._text[self._at : end].removesuffix("\r")
        self._advance(min(end + 1, len(self._text)))
        return line

    def _is_near_end(self, at: int) -> bool:
        return not self._is_at_end and at + _LOOK_AHEAD_CHARACTERS > len(self._text)

    def _advance(self, to: int) -> None:
        self._line += self._text.count("\n", self._at, to)
        self._at = to

    def _read(self, count_min: int) -> str:
        """Return at least ``count_min`` characters, or the rest of the file."""
        parts = []
        while count_min > 0 and (chunk := next(self._chunks, "")):
            parts.append(chunk)
            count_min -= len(chunk)
        return "".join(parts)

    def _read_more(self) -> bool:
        """Drop the text before the current statement and read more. Return False at the end of the file."""
        if self._is_at_end:
            return False
        rest = self._text[self._at :]
        if len(rest) > STATEMENT_CHARACTERS_MAX:
            raise Unreadable(f"has a statement of over {STATEMENT_CHARACTERS_MAX} characters in line {self._line}")
        more = self._read(max(self._chunk_characters, len(rest)))
        self._is_at_end = not more
        self._text, self._at = rest + more, 0
        return True
