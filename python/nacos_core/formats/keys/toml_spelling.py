"""Writes the names and values of TOML."""

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Final, TypeAlias

from nacos_core.formats.documents import load_toml
from nacos_core.formats.keys.outline import Single, Uncertain, Value
from nacos_core.formats.keys.spelling import quote
from nacos_core.formats.parse_errors import Malformed

Way: TypeAlias = tuple[str | int, ...]
"""The names and indexes that lead to a value."""

_is_bare = re.compile(r"[A-Za-z0-9_-]++").fullmatch
_is_unambiguous = re.compile(r"""[^\s.\[\]"']++""").fullmatch
_is_one_date = re.compile(r"[0-9][0-9:.+TtZz -]++").fullmatch
_level = re.compile(r"""("(?>[^"\\]++|\\.)*+"|'[^']*+'|[^\s.\[\]"']++)(?:\.(?!\Z)|\Z)""")
_SHORT_TIME: Final = r"(?<![0-9:+-])[0-9]{2}:[0-9]{2}(?!:)"
_token = re.compile(
    r'(?P<basic>"""(?>[^"\\]++|\\.|"(?!""(?!")))*+"""|"(?>[^"\\]++|\\.)*+")'
    r"|'''(?>[^']++|'(?!''(?!')))*+'''|'[^']*+'|#[^\n]*+"
    rf"|(?P<newer>{_SHORT_TIME}|,[ \t]*+\}})|[\[\]{{}}\n]",
    re.DOTALL,
)
_has_newer_escape = re.compile(r"(?>[^\\]++|\\[^ex])*+\\[ex]").match


def needs_toml_1_1(text: str) -> bool:
    """Return whether readers of TOML 1.0, such as ``tomllib`` before Python 3.15, refuse this valid content."""
    brackets: list[str] = []
    for token in _token.finditer(text):
        if token["newer"] or _has_newer_escape(token["basic"] or "") or (token[0] == "\n" and brackets[-1:] == ["{"]):
            return True
        if token[0] in ("[", "{"):
            brackets.append(token[0])
        elif token[0] in ("]", "}"):
            brackets.pop()
    return False


def add_seconds(date: str) -> str:
    """Return a date or a time as TOML 1.0 spells it."""
    return re.sub(_SHORT_TIME, r"\g<0>:00", date)


def describe_way(way: Way, *, is_item: bool = False) -> str:
    """Return the key for people. As in TOML, a name with a dot has quotes: readers tell ``a."b.c"`` from ``a.b.c``."""
    text = "".join(f"[{each}]" if isinstance(each, int) else f".{_describe_name(each)}" for each in way)
    return text if is_item else text.removeprefix(".")


def _describe_name(name: str) -> str:
    if name.isprintable() and _is_unambiguous(name):
        return name
    return json.dumps(name, ensure_ascii=not name.isprintable()).replace("[", r"\u005b")  # that would begin an index


def split_name(name: str) -> tuple[str, ...]:
    """Return the names that a key joins. Raise ``Uncertain``."""
    names, at = list[str](), 0
    with suppress(Malformed):
        while found := _level.match(name, at):
            names.append(load_toml(f"name = {found[1]}")["name"] if found[1][0] in "\"'" else found[1])
            at = found.end()
    if not names or at < len(name):
        raise Uncertain(f'{name} is no name for a key of TOML: join names by dots, as in loggers."uvicorn.error".level')
    return tuple(names)


def spell_names(names: Sequence[str]) -> str:
    """Return a dotted key."""
    return ".".join(each if _is_bare(each) else quote(each) for each in names)


def spell_value(value: Value, style: str = "") -> str:
    """Return a value. A text keeps the quotes of ``style`` if they can hold it. Raise ``Uncertain``."""
    if isinstance(value, list):
        return f"[{', '.join(map(spell_value, value))}]"
    if isinstance(value, dict):
        return f"{{ {', '.join(_spell_pairs(value))} }}" if value else "{}"
    if value.type == "null":
        raise Uncertain("TOML has no null: remove the key instead")
    return _spell_text(value.text, style) if value.type == "text" and not value.tag else value.text


def _spell_text(text: str, style: str) -> str:
    if len(style) == 3 and "\n" in text:
        return '"""\n' + "\n".join(quote(line)[1:-1] for line in text.split("\n")) + '"""'
    return f"'{text}'" if style == "'" and text.isprintable() and "'" not in text else quote(text)


def _spell_pairs(table: dict[str, Value]) -> list[str]:
    return [f"{spell_names([name])} = {spell_value(each)}" for name, each in table.items()]


def spell_tables(names: Sequence[str], items: Sequence[Value]) -> str | None:
    """Return items under headers such as ``[[servers]]``, or None unless all of them are tables."""
    tables = [each for each in items if isinstance(each, dict)]
    if not tables or len(tables) < len(items):
        return None
    return "\n\n".join("\n".join([f"[[{spell_names(names)}]]", *_spell_pairs(each)]) for each in tables)


def keep_date(key: str, old: Single, value: Value) -> Value:
    """Return the value for the place of another. After a date, readers expect a date of that kind, and no text."""
    if not old.tag or not isinstance(value, Single) or value.type != "text":
        return value
    if find_date_kind(value.text) != old.tag:
        raise Uncertain(f"{key} is a {old.tag}: give one in the same form, or edit the text to change its type")
    return Single("text", add_seconds(value.text), old.tag)


def find_date_kind(text: str) -> str:
    """Return ``date``, ``time`` or ``datetime``; for any other value an empty text."""
    with suppress(Malformed):
        if _is_one_date(text) and text == text.strip():
            read = load_toml(f"value = {text}")["value"]
            return "" if isinstance(read, int | float) else type(read).__name__
    return ""
