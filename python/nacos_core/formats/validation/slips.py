"""Finds the slips after which a content still parses, but applications no longer find its keys."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

import msgspec

from nacos_core.formats import spaces
from nacos_core.formats.documents import decode_json
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.properties import read_entries
from nacos_core.formats.validation import yaml_rules

_SIGNS_OF_KEYS: Final = {
    "json": re.compile(r"\A[\s\ufeff]*[{\[/]"),
    "properties": re.compile(r"^[ \t\ufeff]*+(?![#!])(?>[^\s=:\\]|\\.)++[ \t]*+[=:]", re.MULTILINE),
    "yaml": re.compile(r"^[^#\n]*?(?::(?:\s|\Z)|- |[{\[])", re.MULTILINE),
}
_has_text = re.compile(r"^[ \t\ufeff]*+(?!---)[^\s#]", re.MULTILINE).search
"""A file of comments is the way to empty a configuration, because servers refuse a blank one."""
_is_markup = re.compile(r"\s*+<[!?A-Za-z]").match
_status_line = re.compile(r"\s*+([45]\d\d): [^\n]*+\s*+").fullmatch
_ERROR_FIELDS: Final = frozenset(("message", "msg", "error", "errors", "detail"))
_ERROR_CHARACTERS_MAX: Final = 4096
_outer_key = re.compile(r"""^["']?([^\s=:"']++)""", re.MULTILINE)
_ODD_COUNT_MAX: Final = 100
_JOINED: Final = re.compile(r"^[ \t]*+(?!jdbc:|r2dbc:|classpath)([A-Za-z_][\w.-]*+[:=])[^\s/=]", re.MULTILINE)
"""A line that begins like ``url:jdbc`` or ``pool=5``, and not like an address or the end of Base64."""


def find_slip(format: str, old: str, new: str) -> str:
    """Return all that is wrong with a valid content that replaces ``old``, without quoting it; else an empty text."""
    return ", and ".join(_list_slips(format, old, new))


def _list_slips(format: str, old: str, new: str) -> Iterator[str]:
    if format == "yaml" and (line := _find_joined_line(old, new)):
        yield f"line {line} is read as a text, because YAML needs a colon and a space after a key"
    if odd := _list_odd_lines(format, new):
        known = _list_odd_lines(format, old)
        if line := min((number for text, number in odd.items() if text not in known), default=0):
            yield f"line {line} has a no-break or wide space, which becomes a part of a key or value"
    if (sign := _SIGNS_OF_KEYS.get(format)) and sign.search(old):
        old, new = old.removeprefix("\ufeff"), new.removeprefix("\ufeff")
        if (_is_markup(new) and not _is_markup(old)) or not (sign.search(new) or _is_meant(format, old, new)):
            yield "it has no keys any more"
        elif (fields := _list_error_fields(new)) and old.strip() != "{}" and fields.isdisjoint(_list_outer_keys(old)):
            yield "it has an error message in the place of all present keys"


def _is_meant(format: str, old: str, new: str) -> bool:
    """Return whether a content without the signs of keys has only comments, or properties such as ``pool 5``."""
    if format != "properties":
        return not _has_text(new)
    names, known = ({each.name for entries in read_entries(text) for each in entries} for text in (new, old))
    return not names or not names.isdisjoint(known)


def _list_error_fields(text: str) -> set[str]:
    """Return the keys of a text that has the form of an HTTP error, which `curl` saves like a file; else none."""
    if len(text) > _ERROR_CHARACTERS_MAX:
        return set()
    if status := _status_line(text):
        return {status[1]}
    fields = _read_object(text) or set()
    return set() if fields.isdisjoint(_ERROR_FIELDS) else fields


def _list_outer_keys(text: str) -> set[str]:
    return _read_object(text) or set(_outer_key.findall(text))


def _read_object(text: str) -> set[str] | None:
    """Return the keys of a JSON object; None for any other text."""
    with suppress(Malformed, RecursionError):
        fields: dict[str, Any] = decode_json(text.encode(), dict[str, msgspec.Raw])
        return set(fields)
    return None


def _list_odd_lines(format: str, text: str) -> dict[str, int]:
    """Return the first lines whose meaning a no-break or wide space changes, with their numbers."""
    if format not in ("yaml", "properties") or not spaces.has_odd_space(text):
        return {}
    text = text.removeprefix("\ufeff")
    try:
        found = (
            spaces.find_in_yaml(text, yaml_rules.read(text)) if format == "yaml" else spaces.find_in_properties(text)
        )
        starts = sorted(found)[:_ODD_COUNT_MAX]
    except Malformed:  # the old content may be invalid
        return {}
    return {text[at : at + 200].partition("\n")[0]: text.count("\n", 0, at) + 1 for at in reversed(starts)}


def _find_joined_line(old: str, new: str) -> int:
    """Return the first new line at which a text without quotes begins like a key; 0 if there is none."""
    new = new.removeprefix("\ufeff")
    joined = list(_JOINED.finditer(new))
    known = {each[1] for each in _JOINED.finditer(old)} if joined else ()
    starts = {each.start(1) for each in joined if each[1] not in known}
    found, pending = [], yaml_rules.read(new) if starts else []
    while pending:
        node = pending.pop()
        if node.target is None and node.kind != "scalar":
            is_mapping = node.kind == "mapping"  # lists often have a `host:port` on each line
            pending += node.children[1::2] if is_mapping else [it for it in node.children if it.kind != "scalar"]
        elif node.start in starts and not node.style:
            found.append(node.start)
    return new.count("\n", 0, min(found)) + 1 if found else 0
