"""Finds the slips after which a content still parses, but applications no longer find its keys."""

import re
from typing import Final

from nacos_core.formats import spaces
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.validation import yaml_rules

_SIGNS_OF_KEYS: Final = {
    "json": re.compile(r"\A[\s\ufeff]*[{\[/]"),
    "yaml": re.compile(r"^[^#\n]*?(?::(?:\s|\Z)|- |[{\[])", re.MULTILINE),
}
_has_text = re.compile(r"^[ \t\ufeff]*+(?!---)[^\s#]", re.MULTILINE).search
"""A file of comments is the way to empty a configuration, because servers refuse a blank one."""
_ODD_COUNT_MAX: Final = 100
_JOINED: Final = re.compile(r"^[ \t]*+(?!jdbc:|r2dbc:|classpath)([A-Za-z_][\w.-]*+[:=])[^\s/=]", re.MULTILINE)
"""A line that begins like ``url:jdbc`` or ``pool=5``, and not like an address or the end of Base64."""


def find_slip(format: str, old: str, new: str) -> str:
    """Return what is wrong with a valid content that replaces ``old``, without quoting it; else an empty text."""
    if format == "yaml" and (line := _find_joined_line(old, new)):
        return f"line {line} is read as a text, because YAML needs a colon and a space after a key"
    if odd := _list_odd_lines(format, new):
        known = _list_odd_lines(format, old)
        if line := min((number for text, number in odd.items() if text not in known), default=0):
            return f"line {line} has a no-break or wide space, which becomes a part of a key or value"
    sign = _SIGNS_OF_KEYS.get(format)
    has_lost_keys = sign and sign.search(old) and not sign.search(new)
    return "it has no keys any more" if has_lost_keys and _has_text(new) else ""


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
