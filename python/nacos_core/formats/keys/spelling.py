"""Writes names and values so that every parser of a format reads them back as they were given."""

import json
import re
from typing import Final

from nacos_core.formats.keys.outline import Single, Value
from nacos_core.formats.tree import Node
from nacos_core.formats.yaml_types import type_of

_PROPERTY_ESCAPES: Final = {"\\": "\\\\", "\n": "\\n", "\r": "\\r", "\t": "\\t", "\f": "\\f"}
_needs_escape = re.compile("[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]")
"""The characters that JSON allows as they are, but YAML refuses or takes for line breaks."""
_is_bare = re.compile(
    r"(?:[^\W\d]|/)(?>[\w./=&+%@$~;()-]| (?=\w)|:(?=[\w/]))*+"  # a word, a path or a URL, but no syntax of YAML
    r"|[0-9]++[A-Za-z]++|[0-9]++(?>\.[0-9]++){2,}+"  # such as 30s and 10.0.0.1, which no parser takes for numbers
).fullmatch
_is_switch = re.compile(r"y|n|yes|no|on|off|true|false|null", re.IGNORECASE).fullmatch
"""Parsers for Go and Ruby know more spellings than Spring."""


def spell_json(value: Value) -> str:
    """Return a value in JSON, in one line. It is valid YAML too."""
    if isinstance(value, list):
        return f"[{', '.join(map(spell_json, value))}]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{quote(name)}: {spell_json(each)}" for name, each in value.items()) + "}"
    return quote(value.text) if value.type == "text" else value.text


def spell_yaml(value: Value, style: str = "") -> str:
    """Return a value in YAML, in one line. A text keeps the quotes of ``style`` if they can hold it."""
    if not isinstance(value, Single) or value.type != "text":
        return spell_json(value)
    text = value.text
    if style == "'" and text.isprintable():
        return "'" + text.replace("'", "''") + "'"
    is_text = type_of(Node("scalar", 0, 0, text)) == "str" and not _is_switch(text)
    return text if style != '"' and is_text and _is_bare(text) else quote(text)


def quote(text: str) -> str:
    """Return a text in double quotes, for JSON and YAML."""
    return _needs_escape.sub(lambda found: f"\\u{ord(found[0]):04x}", json.dumps(text, ensure_ascii=False))


def spell_property(text: str, *, is_name: bool, is_ascii: bool) -> str:
    """Return a name or a value of properties, in one line.

    Args:
        is_ascii: escape all other characters, because Java reads such files as Latin-1.
    """
    pieces = []
    for number, character in enumerate(text):
        is_at_border = number in (0, len(text) - 1)
        if character in _PROPERTY_ESCAPES:
            pieces.append(_PROPERTY_ESCAPES[character])
        elif character == " " and not is_name and is_at_border:
            pieces.append("\\u0020")  # unlike a backslash with a blank, it survives editors that trim lines
        elif (is_name and character in " =:#!") or (number == 0 and character in "=:"):
            pieces.append(f"\\{character}")
        elif not character.isprintable() or (is_ascii and not character.isascii()):
            pieces.append(_escape_units(character))
        else:
            pieces.append(character)
    return "".join(pieces)


def _escape_units(character: str) -> str:
    units = character.encode("utf-16-be").hex()
    return "".join(f"\\u{units[at : at + 4]}" for at in range(0, len(units), 4))
