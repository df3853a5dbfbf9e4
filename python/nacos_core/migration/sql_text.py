"""Reads the rows of tables from a dump: plain SQL of mysqldump, pg_dump and graphical tools, also compressed.

MySQL escapes characters in strings with a backslash. PostgreSQL does so only in strings that start with E, and writes
most tables as tab-separated lines after ``COPY ... FROM stdin``.
"""

import codecs
import gzip
import re
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import IO, Final, NamedTuple, TypeAlias

from nacos_core.errors import SettingsError

Value: TypeAlias = str | None

MYSQL: Final = "mysql"
POSTGRESQL: Final = "postgresql"
_HEAD_CHARACTERS: Final = 100_000
_CHUNK_CHARACTERS: Final = 1 << 20
STATEMENT_CHARACTERS_MAX: Final = 512 << 20
"""mysqldump writes statements of up to ``max_allowed_packet``, which is at most 1 GiB and rarely over 64 MiB."""
_GZIP: Final = b"\x1f\x8b"
_CUSTOM: Final = b"PGDMP"
_ENCODINGS: Final = ((codecs.BOM_UTF8, "utf-8-sig"), (codecs.BOM_UTF16_LE, "utf-16"), (codecs.BOM_UTF16_BE, "utf-16"))

_special = re.compile(r"""['"`;]|--|/\*|\#|\$\w*\$""")
_strings = {
    True: re.compile(r"'(?:[^'\\]++|\\.|'')*+'", re.DOTALL),
    False: re.compile(r"'(?:[^']++|'')*+'"),
}
"""Strings with backslashes as escapes, and without."""
_psql_command = re.compile(r"\s*\\[^\n]*(?:\n|\Z)")
"""Such as ``\\connect`` and ``\\restrict``, which have no semicolon."""
_COMMENTS: Final = ("--", "#", "/*")
_names = {'"': re.compile(r'"(?:[^"]++|"")*+"'), "`": re.compile(r"`(?:[^`]++|``)*+`")}
_NAME: Final = r"""(?:`[^`]+`|"[^"]+"|\[[^\]]+\]|\w+)"""
_insert = re.compile(
    rf"\s*(?:INSERT|REPLACE)\s+(?:IGNORE\s+)?INTO\s+(?:{_NAME}\.)*({_NAME})\s*(\([^()]*\))?\s*"
    r"(?:OVERRIDING\s+\w+\s+VALUE\s+)?(VALUES?\s*)?",
    re.IGNORECASE,
)
_create = re.compile(rf"\s*CREATE\s+TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?(?:{_NAME}\.)*({_NAME})\s*\(", re.IGNORECASE)
_copy = re.compile(rf"\s*COPY\s+(?:{_NAME}\.)*({_NAME})\s*(\([^()]*\))?\s+FROM\s+stdin", re.IGNORECASE)
_column = re.compile(rf"\s*({_NAME})\s+\w")
_NO_COLUMNS: Final = frozenset(("constraint", "primary", "unique", "key", "index", "foreign", "check", "fulltext"))
_value = re.compile(
    r"""\s*(?:(?P<prefix>_\w+\s*|[eEnNxXbB])?(?P<text>')|(?P<hex>0x[0-9a-fA-F]*)|(?P<plain>[^\s,()'"`;]+))""",
    re.VERBOSE,
)
_cast = re.compile(r"\s*::\s*[\w ]+(?:\(\d+\))?")
_next_row = re.compile(r"\s*,?\s*\(")
_between = re.compile(r"\s*([,)])")
_backslash = re.compile(r"\\(.)", re.DOTALL)
_MYSQL_ESCAPES: Final = {"0": "\0", "n": "\n", "r": "\r", "t": "\t", "b": "\b", "Z": "\x1a", "%": "\\%", "_": "\\_"}
_copy_escape = re.compile(r"\\([0-7]{1,3}|x[0-9a-fA-F]{1,2}|.)")
_COPY_ESCAPES: Final = {"b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}


class Row(NamedTuple):
    """A row of a table, with the names of its columns."""

    table: str
    columns: tuple[str, ...]
    values: list[Value]


def read_rows(path: Path, tables: Collection[str], dialect: str = "") -> Iterator[Row]:
    """Yield the rows of these tables. Only one statement is in memory at a time.

    Args:
        dialect: ``MYSQL`` or ``POSTGRESQL``. If it is empty, the dump must show it.

    Raises:
        SettingsError: the file is not a readable dump. The message says what to do.
    """
    try:
        with _open(path) as file:
            yield from _Dump(path, file, tables, dialect).rows()
    except UnicodeDecodeError as error:
        reason = f"byte {error.object[error.start]:#x} is not {error.encoding}"
        text = f"{path}: {reason}. Write the dump in UTF-8 (mysqldump --default-character-set=utf8mb4)"
        raise SettingsError(text) from None
    except (OSError, EOFError) as error:
        raise SettingsError(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from None


def _open(path: Path) -> IO[str]:
    with path.open("rb") as raw:
        head = raw.read(8)
    is_packed = head.startswith(_GZIP)
    if is_packed:
        with gzip.open(path) as packed:
            head = packed.read(8)
    if head.startswith(_CUSTOM):
        text = f"{path} has the custom format of pg_dump: convert it with `pg_restore --file dump.sql {path}`"
        raise SettingsError(text)
    encoding = next((name for mark, name in _ENCODINGS if head.startswith(mark)), "")
    if not encoding and b"\0" in head:
        raise SettingsError(f"{path} is UTF-16 without a byte-order mark, or no text: save it as UTF-8")
    encoding = encoding or "utf-8"
    # Line ends stay as they are: contents may contain them.
    if is_packed:
        return gzip.open(path, "rt", encoding=encoding, newline="")
    return path.open(encoding=encoding, newline="")


class _Dump:
    def __init__(self, path: Path, file: IO[str], tables: Collection[str], dialect: str) -> None:
        self._path, self._file, self._tables = path, file, tables
        self._text = file.read(_CHUNK_CHARACTERS)
        self._at = 0
        self._is_at_end = False
        self._dialect = dialect or _guess_dialect(self._text[:_HEAD_CHARACTERS])
        self._has_backslashes = self._dialect != POSTGRESQL
        self._columns: dict[str, tuple[str, ...]] = {}
        self._seen: set[str] = set()

    def rows(self) -> Iterator[Row]:
        if self._text.count("\r") > 1 and "\n" not in self._text and "--" in self._text:
            raise SettingsError(f"{self._path} has CR as line ends, so its comments never end: save it with LF or CRLF")
        while (statement := self._next_statement()) is not None:
            if copy := _copy.match(statement):
                yield from self._copied(_plain(copy[1]), copy[2])
            elif insert := _insert.match(statement):
                table = _plain(insert[1])
                if table in self._tables:
                    if insert[3] is None:
                        raise SettingsError(f"{self._path}: cannot read an INSERT into {table} without VALUES")
                    self._seen.add(table)
                    columns = self._columns_of(table, insert[2])
                    for values in self._values(statement, insert.end()):
                        yield self._row(table, columns, values)
            elif create := _create.match(statement):
                self._learn(_plain(create[1]), statement[create.end() :])
        if not self._seen and not self._columns.keys() & set(self._tables):
            raise SettingsError(f"{self._path} has no table of Nacos, such as config_info")

    def _row(self, table: str, columns: tuple[str, ...], values: list[Value]) -> Row:
        if len(values) != len(columns):
            raise SettingsError(f"{self._path}: a row of {table} has {len(values)} values for {len(columns)} columns")
        return Row(table, columns, values)

    def _columns_of(self, table: str, listed: str | None) -> tuple[str, ...]:
        if listed:
            return tuple(_plain(name) for name in listed.strip("()").split(","))
        if table not in self._columns:
            text = f"{self._path} does not name the columns of {table}: dump it with CREATE TABLE or --complete-insert"
            raise SettingsError(text)
        return self._columns[table]

    def _learn(self, table: str, definition: str) -> None:
        """Remember the columns of a table."""
        if table not in self._tables:
            return
        if table in self._seen:
            raise SettingsError(f"{self._path} has several tables {table}: write a dump of one database")
        definition = _strings[self._has_backslashes].sub("''", definition)
        depth, part, parts = 1, "", []
        for character in definition:
            depth += (character == "(") - (character == ")")
            if depth == 0 or (character == "," and depth == 1):
                parts.append(part)
                part = ""
                if depth == 0:
                    break
            else:
                part += character
        names = [found[1] for each in parts if (found := _column.match(each))]
        self._columns[table] = tuple(
            _plain(name)
            for name in names
            if name.lower() not in _NO_COLUMNS  # quoted names are columns
        )

    # --- statements

    def _next_statement(self) -> str | None:
        """Return the next statement without comments before it; None at the end."""
        at = self._at
        while True:
            if at == self._at and (command := _psql_command.match(self._text, at)):
                if command.end() == len(self._text) and self._read_more():
                    at = self._at
                    continue
                at = self._at = command.end()
            found = _special.search(self._text, at)
            start = max(at, len(self._text) - 1) if found is None else found.start()
            end = None if found is None else self._end_of(found)
            if found is None or end is None:
                moved = self._at
                if self._read_more():
                    at = start - moved
                    continue
                if found is not None:
                    raise SettingsError(f"{self._path} ends within a text: the dump is not complete")
                if self._text[self._at :].strip():
                    raise SettingsError(f"{self._path} ends within a statement: the dump is not complete")
                return None
            if found[0] == ";":
                statement = self._text[self._at : start]
                self._at = end
                return statement
            if found[0] in _COMMENTS and not self._text[self._at : start].strip():
                self._at = end
            at = end

    def _end_of(self, found: re.Match[str]) -> int | None:
        """Return the end of the text or comment that starts here; None if more of the file is needed."""
        mark, start, end = found[0], found.start(), found.end()
        if end == len(self._text) and not self._is_at_end:
            return None  # the mark may be longer
        if mark == ";" or (mark == "#" and not self._has_backslashes) or (mark[0] == "$" and self._has_backslashes):
            return end
        if mark in _names:
            name = _names[mark].match(self._text, start)
            return None if name is None else name.end()
        if mark == "'":
            has_backslashes = self._has_backslashes or self._text[max(0, start - 1) : start] in ("E", "e")
            text = _strings[has_backslashes].match(self._text, start)
            # A quote at the end may be the first half of a doubled one.
            return None if text is None or (text.end() == len(self._text) and not self._is_at_end) else text.end()
        last = {"--": "\n", "#": "\n", "/*": "*/"}.get(mark, mark)
        at = self._text.find(last, end)
        if at < 0:
            return len(self._text) if last == "\n" and self._is_at_end else None
        return at + len(last)

    def _read_more(self) -> bool:
        """Drop the text before the current statement and read more. Return False at the end of the file."""
        if self._is_at_end:
            return False
        rest = self._text[self._at :]
        if len(rest) > STATEMENT_CHARACTERS_MAX:
            raise SettingsError(f"{self._path} has a statement of over {STATEMENT_CHARACTERS_MAX} characters")
        more = self._file.read(max(_CHUNK_CHARACTERS, len(rest)))
        self._is_at_end = not more
        self._text, self._at = rest + more, 0
        return True

    # --- values

    def _values(self, statement: str, at: int) -> Iterator[list[Value]]:
        """Yield the rows of an INSERT."""
        while found := _next_row.match(statement, at):
            at = found.end()
            row: list[Value] = []
            while True:
                value, at = self._read_value(statement, at)
                row.append(value)
                cast = _cast.match(statement, at)
                between = _between.match(statement, cast.end() if cast else at)
                if between is None:
                    raise SettingsError(f"{self._path}: cannot read a value near {statement[at : at + 40]!r}")
                at = between.end()
                if between[1] == ")":
                    break
            yield row

    def _read_value(self, statement: str, at: int) -> tuple[Value, int]:
        found = _value.match(statement, at)
        if found is None:
            raise SettingsError(f"{self._path}: cannot read a value near {statement[at : at + 40]!r}")
        if found["hex"]:
            return _from_hex(found["hex"][2:]), found.end()
        if found["plain"]:
            plain = found["plain"]
            return None if plain.upper() == "NULL" else plain, found.end()
        prefix = (found["prefix"] or "").strip().lower()
        has_backslashes = self._has_backslashes or prefix == "e"
        text = _strings[has_backslashes].match(statement, found.start("text"))
        assert text is not None, "the end of the statement was found after its strings"
        content = text[0][1:-1].replace("''", "'")
        if prefix == "x":
            return _from_hex(content), text.end()
        if has_backslashes and "\\" in content:
            if not self._dialect and not prefix:
                raise SettingsError(
                    f"{self._path} does not show which database wrote it: add --dialect {MYSQL} or {POSTGRESQL}"
                )
            content = _copy_escape.sub(_unescape_copied, content) if prefix == "e" else _unescape_mysql(content)
        return content, text.end()

    def _copied(self, table: str, listed: str | None) -> Iterator[Row]:
        """Yield the lines after a COPY."""
        is_wanted = table in self._tables
        columns = self._columns_of(table, listed) if is_wanted else ()
        if is_wanted:
            self._seen.add(table)
        self._next_line()  # the rest of the line of the statement
        while (line := self._next_line()) != "\\.":
            if line is None:
                raise SettingsError(f"{self._path} ends within the table {table}: the dump is not complete")
            if line.rstrip() == "\\.":
                raise SettingsError(f"{self._path}: lines of {table} end with added spaces: use the unedited dump")
            if is_wanted:
                yield self._row(table, columns, [_read_copied(value) for value in line.split("\t")])

    def _next_line(self) -> str | None:
        while (end := self._text.find("\n", self._at)) < 0:
            if not self._read_more():
                return None
        line = self._text[self._at : end].removesuffix("\r")
        self._at = end + 1
        return line


def _guess_dialect(head: str) -> str:
    """Return the dialect, or an empty text if both are possible."""
    if re.search(
        r"PostgreSQL database dump|standard_conforming_strings|^COPY .+ FROM stdin|INTO \"?public\"?\.", head, re.M
    ):
        return POSTGRESQL
    return MYSQL if re.search(r"MySQL dump|MariaDB dump|(?:INTO|TABLE|EXISTS) `", head) else ""


def _plain(name: str) -> str:
    return name.strip().strip('`"[]').lower()


def _from_hex(digits: str) -> str:
    return bytes.fromhex(digits).decode()


def _unescape_mysql(text: str) -> str:
    parts = _backslash.split(text)  # faster than a function call for each escape
    parts[1::2] = map(_MYSQL_ESCAPES.get, parts[1::2], parts[1::2])
    return "".join(parts)


def _read_copied(value: str) -> Value:
    if value == "\\N":
        return None
    return _copy_escape.sub(_unescape_copied, value) if "\\" in value else value


def _unescape_copied(found: re.Match[str]) -> str:
    code = found[1]
    if code in _COPY_ESCAPES:
        return _COPY_ESCAPES[code]
    if code[0] in "01234567":
        return chr(int(code, 8))
    return chr(int(code[1:], 16)) if len(code) > 1 else code
