"""The words, names and values of a statement.

MySQL escapes characters in texts with a backslash. PostgreSQL does so only in texts that start with E, and in the rows
after ``COPY``.
"""

import re
from collections.abc import Collection, Iterator
from functools import cache
from typing import Final, NamedTuple, NoReturn

from nacos_core.migration.sql.statements import MYSQL, POSTGRESQL, Dialect, quoted_pattern
from nacos_core.migration.sql.values import Exact, NotUnderstood, Unknown, Value, from_bytes, from_hex

_NO_DIALECT: Final = Unknown(f"the file does not show which database wrote it: add --dialect {MYSQL} or {POSTGRESQL}")
_MYSQL_ESCAPES: Final = {"0": "\0", "n": "\n", "r": "\r", "t": "\t", "b": "\b", "Z": "\x1a", "%": "\\%", "_": "\\_"}
_POSTGRESQL_ESCAPES: Final = {b"b": b"\b", b"f": b"\f", b"n": b"\n", b"r": b"\r", b"t": b"\t", b"v": b"\v"}
_backslash = re.compile(r"\\(.)", re.DOTALL)
_text_escape = re.compile(rb"''|\\([0-7]{1,3}|x[0-9a-fA-F]{1,2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|.)", re.DOTALL)
_copy_escape = re.compile(rb"\\([0-7]{1,3}|x[0-9a-fA-F]{1,2}|.)", re.DOTALL)


class Token(NamedTuple):
    """A part of a statement."""

    kind: str
    """word, name (in quotes), double (a name or a text in double quotes), value, variable, sign or end."""
    key: str
    """A word in capitals, or a sign. Empty for other kinds."""
    value: Value
    at: int


@cache
def _pattern(dialect: str, has_backslashes: bool) -> re.Pattern[str]:
    is_postgresql = dialect == POSTGRESQL
    comments = r"(?<![\w)])--[^\n]*|--(?!\d)[^\n]*|/\*M?!(?!9{5})\d*|/\*(?s:.*?)\*/|\*/"
    kinds = {
        "text": quoted_pattern("'", has_backslashes=has_backslashes),
        "double": quoted_pattern('"', has_backslashes=has_backslashes and not is_postgresql),
        "name": quoted_pattern("`", has_backslashes=False) + ("" if dialect else r"|\[\w+\]"),
        "escaped": "[eE]" + quoted_pattern("'", has_backslashes=True),
        "hex": r"[xX]'[0-9a-fA-F]*'|0x[0-9a-fA-F]+",
        "dollar": "(?!)" if dialect == MYSQL else r"(?P<tag>\$(?:[^\W\d]\w*)?\$)(?s:.*?)(?P=tag)",
        "number": r"[0-9]{1,30}(?:\.[0-9]+)?(?!\w)",
        "word": r"\w[\w$]*",
        "variable": r"@@?[\w.$]+|@`[^`]+`",
        "end": r"\Z",
        "sign": r"::|:=|<=>|<>|!=|<=|>=|\|\||.",
    }
    skipped = rf"(?>\s+|{comments})*+" if is_postgresql else rf"(?>\s+|{comments}|#[^\n]*)*+"
    return re.compile(skipped + "(?:" + "|".join(f"(?P<{kind}>{each})" for kind, each in kinds.items()) + ")")


@cache
def _plain_value(has_backslashes: bool) -> re.Pattern[str]:
    text = quoted_pattern("'", has_backslashes=has_backslashes)
    return re.compile(rf"\s*(?:({text})|([0-9]{{1,30}})|NULL)\s*(?:(,)|\))")


def _read_tokens(text: str, dialect: Dialect, start: int = 0) -> Iterator[Token]:
    for found in _pattern(dialect.name, dialect.has_backslashes).finditer(text, start):
        kind = found.lastgroup or ""
        part, at = found[kind], found.start(kind)
        match kind:
            case "sign" | "word" | "end":
                yield Token(kind, part.upper(), part, at)
            case "text":
                yield Token("value", "", _read_text(part, dialect), at)
            case "number":
                yield Token("value", "", part if "." in part else int(part), at)
            case "double" if dialect.name != POSTGRESQL:
                yield Token(kind, "", _read_text(part, dialect), at)
            case "name" | "double":
                yield Token("name", "", part[1:-1].replace(part[-1] * 2, part[-1]), at)
            case "escaped":
                yield Token("value", "", _unescape_postgresql(_text_escape, part[2:-1]), at)
            case "hex":
                yield Token("value", "", from_hex(part[2:].rstrip("'")), at)
            case "dollar":
                yield Token("value", "", Exact(part[len(found["tag"]) : -len(found["tag"])]), at)
            case _:
                yield Token(kind, "", part.replace("`", "").lower(), at)


def _read_text(quoted: str, dialect: Dialect) -> Value:
    quote, text = quoted[0], quoted[1:-1]
    if not dialect.has_backslashes or "\\" not in text:
        text = text.replace(quote * 2, quote)
        return Exact(text) if dialect.name == POSTGRESQL else text
    if dialect.name != MYSQL:
        return _unescape_postgresql(_text_escape, text) if dialect.name else _NO_DIALECT
    parts = _backslash.split(text)  # faster than a function call for each escape
    parts[1::2] = map(_MYSQL_ESCAPES.get, parts[1::2], parts[1::2], strict=True)
    if quote * 2 in text:
        parts[0::2] = [part.replace(quote * 2, quote) for part in parts[0::2]]
    return "".join(parts)


def read_copied(text: str) -> Value:
    """Return a value of a row after ``COPY``."""
    if text == "\\N":
        return None
    return _unescape_postgresql(_copy_escape, text) if "\\" in text else text


def _unescape_postgresql(escape: re.Pattern[bytes], text: str) -> Value:
    def replace(found: re.Match[bytes]) -> bytes:
        code = found[1] or b"'"
        if code[0] in b"01234567":
            return bytes([int(code, 8) & 0xFF])
        if len(code) == 1:
            return _POSTGRESQL_ESCAPES.get(code, code)
        number = int(code[1:], 16)
        if code.startswith(b"x"):
            return bytes([number])
        return chr(number).encode(errors="surrogatepass") if number < 0x110000 else b"\xff"

    return from_bytes(escape.sub(replace, text.encode(errors="surrogateescape")))


class Tokens:
    """A cursor in a statement. Tokens are read on demand, so a statement about another table costs little."""

    def __init__(self, text: str, dialect: Dialect) -> None:
        self.text, self.dialect = text, dialect
        self.at = 0
        """Number of the next token."""
        self._rest = _read_tokens(text, dialect)
        self._read: list[Token] = []

    def peek(self, ahead: int = 0) -> Token:
        """Return a token without taking it."""
        while len(self._read) <= self.at + ahead:
            self._read.append(next(self._rest, None) or Token("end", "", None, len(self.text)))
        return self._read[self.at + ahead]

    def next(self) -> Token:
        """Take a token."""
        token = self.peek()
        self.at += 1
        return token

    def take_plain_row(self) -> list[Value] | None:
        """Take a row of only texts, integers and NULL. Dumps consist of such rows, and this is faster than tokens."""
        if self.peek().key != "(":
            return None
        row: list[Value] = []
        at, match_value = self.peek().at + 1, _plain_value(self.dialect.has_backslashes).match
        while found := match_value(self.text, at):
            text, number, comma = found.groups()
            row.append(_read_text(text, self.dialect) if text else int(number) if number else None)
            at = found.end()
            if not comma:
                self._rest, self._read, self.at = _read_tokens(self.text, self.dialect, at), [], 0
                return row
        return None

    def take(self, *keys: str) -> bool:
        """Take these words or signs if they come next."""
        for ahead, key in enumerate(keys):
            if self.peek(ahead).key != key:
                return False
        self.at += len(keys)
        return True

    def take_any(self, *keys: str) -> set[str]:
        """Take words as long as they are among these, and return them."""
        found = set()
        while self.peek().key in keys:
            found.add(self.next().key)
        return found

    def expect(self, *keys: str) -> None:
        """Take these words or signs, or raise ``NotUnderstood``."""
        if not self.take(*keys):
            self.fail()

    def is_at_end(self) -> bool:
        """Return whether all tokens are taken."""
        return self.peek().kind == "end"

    def expect_end(self) -> None:
        """Raise ``NotUnderstood`` if tokens are left."""
        if not self.is_at_end():
            self.fail()

    def fail(self) -> NoReturn:
        """Raise ``NotUnderstood`` for the next token."""
        near = " ".join(self.text[self.peek().at :][:30].split())
        raise NotUnderstood(f"cannot read it from {near!r} on" if near else "it ends too early")

    def is_at_name(self) -> bool:
        """Return whether a name can come next."""
        return self.peek().kind in ("word", "name", "double")

    def name(self) -> str:
        """Take a name, and return it as it is written."""
        if not self.is_at_name():
            self.fail()
        return str(self.next().value)

    def path(self) -> list[str]:
        """Take a name with its qualifiers."""
        names = [self.name()]
        while self.take("."):
            names.append(self.name())
        return names

    def columns(self) -> list[str]:
        """Take a list of columns in parentheses. Lengths and directions of keys are skipped."""
        self.expect("(")
        names = []
        while not self.take(")"):
            names.append(self.path()[-1].lower())
            self.skip_to((",",))
            self.take(",")
        return names

    def skip_to(self, keys: Collection[str]) -> list[Token]:
        """Take tokens up to one of these, the closing parenthesis or the end. Return those outside of parentheses."""
        depth, outer = 0, []
        while (token := self.peek()).kind != "end" and (depth or (token.key != ")" and token.key not in keys)):
            if not depth:
                outer.append(token)
            depth += (token.key == "(") - (token.key == ")")
            self.at += 1
        return outer
