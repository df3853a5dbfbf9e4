"""Values, operators and functions of SQL. A result is either exactly that of the database, or ``Unknown``."""

import base64
import binascii
import hashlib
import operator
import re
import unicodedata
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple, TypeAlias


class NotUnderstood(Exception):
    """The effect of a statement cannot be determined. The message says why."""


class Unknown(NamedTuple):
    """A value that only the database can tell, such as that of ``NOW()``. It matters only if something needs it."""

    reason: str


class Exact(str):
    """A text with a binary collation: comparisons with it are case-sensitive."""

    __slots__ = ()


Value: TypeAlias = str | int | Unknown | None

_COLLATION: Final = Unknown("the result of a comparison depends on the collation of the database")
_is_integer = re.compile(r"-?[0-9]{1,30}").fullmatch
_like_parts = re.compile(r"\\.|%+|.", re.DOTALL).findall


def require_known(value: Value) -> str | int | None:
    """Return a value, or raise ``NotUnderstood`` if it is unknown."""
    if isinstance(value, Unknown):
        raise NotUnderstood(value.reason)
    return value


def to_integer(value: Value) -> int | Unknown | None:
    """Return the value as a number."""
    if not isinstance(value, str):
        return value
    return int(value) if _is_integer(value.strip()) else Unknown(f"{value[:20]!r} is used as a number")


def to_truth(value: Value) -> bool | Unknown | None:
    """Return the value as a condition."""
    number = to_integer(value)
    return bool(number) if isinstance(number, int) else number


def from_bytes(data: bytes) -> Value:
    """Return the text in a binary value."""
    try:
        return Exact(data.decode())
    except UnicodeDecodeError:
        return Unknown("a binary value is not UTF-8")


def fold(value: object) -> str | None:
    """Return a text that is the same for all values that any collation takes for equal."""
    return None if value is None else _without_case(str(value)).rstrip(" ")


def _without_case(text: str) -> str:
    if text.isascii():
        return text.lower()
    return "".join(each for each in unicodedata.normalize("NFD", text) if not unicodedata.combining(each)).casefold()


def equal(first: Value, second: Value) -> bool | Unknown | None:
    """Return ``first = second``."""
    if first is None or second is None:
        return None
    if not (isinstance(first, str) and isinstance(second, str)):
        first, second = to_integer(first), to_integer(second)
        return next((each for each in (first, second) if isinstance(each, Unknown)), first == second)
    if first == second:
        return True
    if _is_exact(first, second):
        return _COLLATION if first.rstrip(" ") == second.rstrip(" ") else False
    if fold(first) != fold(second):
        return False
    return True if (first + second).isascii() and len(first) == len(second) else _COLLATION


def _is_exact(*values: object) -> bool:
    return any(isinstance(each, Exact) for each in values)


def all_of(values: Sequence[Value]) -> Value:
    """Return the values joined with AND."""
    return _decide([to_truth(each) for each in values], False)


def any_of(values: Sequence[Value]) -> Value:
    """Return the values joined with OR."""
    return _decide([to_truth(each) for each in values], True)


def _decide(truths: list[bool | Unknown | None], decisive: bool) -> Value:
    if decisive in truths:
        return decisive
    return next((each for each in truths if isinstance(each, Unknown)), None if None in truths else not decisive)


def _search(find: Callable[[str, str], int], text: str, part: str) -> Value:
    """Return the result of a search that follows the collation."""
    if _is_exact(text, part):
        return find(text, part)
    ascii_only = find(*(re.sub("[A-Z]+", lambda found: found[0].lower(), each) for each in (text, part)))
    return ascii_only if ascii_only == find(_without_case(text), _without_case(part)) else _COLLATION


def _matches(text: str, pattern: str) -> int:
    """Return whether a text is LIKE a pattern. Each piece between two ``%`` is searched once."""
    pieces = [""]
    for part in _like_parts(pattern):
        if part[0] == "%":
            pieces.append("")
        else:
            pieces[-1] += "." if part == "_" else re.escape(part[-1])
    middle = "".join(f"(?>.*?{piece})" for piece in pieces[1:-1])
    whole = pieces[0] if len(pieces) == 1 else f"{pieces[0]}{middle}.*{pieces[-1]}"
    return re.fullmatch(whole, text, re.DOTALL) is not None


def _position(text: str, part: str, start: int = 1) -> Value:
    return 0 if start < 1 else _search(lambda whole, piece: whole.find(piece, start - 1) + 1, text, part)


def _substring(text: str, start: int, count: int | None = None) -> Value:
    if start < 1 or (count or 0) < 0:
        return Unknown("databases differ in the parts of a text for negative positions")
    return text[start - 1 :][:count]


def _change_case(change: Callable[[str], str], text: str) -> Value:
    has_other_letters = any(not each.isascii() and change(each) != each for each in text)
    return _COLLATION if has_other_letters else change(text)


def _decode(decode: Callable[[str], bytes], text: str) -> Value:
    try:
        return from_bytes(decode(text))
    except ValueError, binascii.Error:
        return None


def from_hex(digits: str) -> Value:
    """Return the text in hexadecimal digits."""
    return _decode(bytes.fromhex, "0" * (len(digits) % 2) + digits)


_STRICT: Final[dict[str, tuple[str, Callable[..., Value]]]] = {
    "+": ("nn", operator.add),
    "-": ("nn", operator.sub),
    "*": ("nn", operator.mul),
    "<": ("nn", operator.lt),
    ">": ("nn", operator.gt),
    "<=": ("nn", operator.le),
    ">=": ("nn", operator.ge),
    "NOT": ("n", operator.not_),
    "||": ("tt", operator.add),
    "BINARY": ("t", Exact),
    "CONVERT": ("t", lambda text: "".join(text)),
    "LIKE": ("tt", lambda text, pattern: _search(_matches, text, pattern)),
    "REPLACE": ("ttt", lambda text, old, new: text.replace(old, new) if old else text),
    "MD5": ("t", lambda text: hashlib.md5(text.encode(errors="surrogateescape"), usedforsecurity=False).hexdigest()),
    "INSTR": ("tt", _position),
    "STRPOS": ("tt", _position),
    "LOCATE": ("ttn", lambda part, text, start=1: _position(text, part, start)),
    "SUBSTRING": ("tnn", _substring),
    "SUBSTR": ("tnn", _substring),
    "LEFT": ("tn", lambda text, count: _substring(text, 1, count)),
    "CHAR_LENGTH": ("t", len),
    "TRIM": ("t", lambda text: text.strip(" ")),
    "LTRIM": ("t", lambda text: text.lstrip(" ")),
    "RTRIM": ("t", lambda text: text.rstrip(" ")),
    "LOWER": ("t", lambda text: _change_case(str.lower, text)),
    "UPPER": ("t", lambda text: _change_case(str.upper, text)),
    "UNHEX": ("t", from_hex),
    "FROM_BASE64": (
        "t",
        lambda text: _decode(lambda each: base64.b64decode("".join(each.split()), validate=True), text),
    ),
    "CHAR": ("nnnn", lambda *codes: _decode(lambda _: bytes(codes), "") or Unknown("CHAR() is over 255")),
    "CHR": ("n", lambda code: chr(code) if 0 < code < 128 else Unknown("CHR() is over 127")),
}
"""Functions whose result is NULL for a NULL. The letters are the kinds of the arguments: text or number."""


def call(name: str, arguments: Sequence[Value], *, is_postgresql: bool) -> Value:
    """Return the result of a function or an operator."""
    result = _call(name, arguments, is_postgresql=is_postgresql)
    keeps_collation = name != "CONVERT" and (is_postgresql or _is_exact(*arguments))
    return Exact(result) if type(result) is str and keeps_collation else result


def _call(name: str, arguments: Sequence[Value], *, is_postgresql: bool) -> Value:
    match name, arguments:
        case "AND", _:
            return all_of(arguments)
        case "OR", _:
            return any_of(arguments)
        case "=", (first, second):
            return equal(first, second)
        case "IN", (first, *others):
            return any_of([equal(first, each) for each in others])
        case "IS NULL", (first,):
            return first if isinstance(first, Unknown) else first is None
        case "COALESCE" | "IFNULL", _:
            return next((each for each in arguments if each is not None), None)
        case "IF", (condition, first, second):
            truth = to_truth(condition)
            return truth if isinstance(truth, Unknown) else first if truth else second
        case "NULLIF", (first, second):
            return _call("IF", (equal(first, second), None, first), is_postgresql=is_postgresql)
    if unknown := next((each for each in arguments if isinstance(each, Unknown)), None):
        return unknown
    texts = [_to_text(each) for each in arguments if each is not None]
    if name == "CONCAT":
        return "".join(texts) if is_postgresql or None not in arguments else None
    if name == "CONCAT_WS" and arguments:
        return None if arguments[0] is None else texts[0].join(texts[1:])
    kinds, function = _STRICT.get(name, ("", None))
    if function is None or len(arguments) > len(kinds):
        return Unknown(f"only the database knows the result of {name}()")
    if None in arguments:
        return None
    given: list[Any] = [text if kind == "t" else to_integer(text) for kind, text in zip(kinds, texts, strict=False)]
    try:
        return next((each for each in given if isinstance(each, Unknown)), None) or function(*given)
    except TypeError:
        return Unknown(f"{name}() has too few arguments")


def _to_text(value: Value) -> str:
    return str(int(value)) if isinstance(value, int) else value if isinstance(value, str) else ""
