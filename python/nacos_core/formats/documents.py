"""Reads JSON and TOML into Python values. Libraries do that faster than ``bracket_reader``, but report no places."""

import json
import re
import sys
from codecs import BOM_UTF8
from collections.abc import Callable
from itertools import chain
from typing import Any, Final

import msgspec

from nacos_core.formats.parse_errors import TOO_DEEP, Malformed, check_toml_keys, explain_toml

_TOML_DEPTH_MAX: Final = 256
"""Below the limits of the parsers, which differ."""
_HAS_BOM: Final = "a byte-order mark cannot stand here"
_begins_list = re.compile(rb"(?>\s++|//[^\r\n]*+|/\*.*?\*/)*+\[", re.S).match
_json_part = re.compile(rb'(?>[^"/]++|"(?>[^"\\]++|\\.)*+"?)++|(//[^\r\n]*+|/\*.*?\*/)|/\*.*+', re.S)


def blank_rule_comments(content: bytes) -> bytes:
    """Return JSON with spaces instead of the comments of a list. All lines stay in their places.

    The rule files of Sentinel are lists, and its parser takes comments. Settings are objects, and most of their
    parsers take none.
    """
    if not (b"//" in content or b"/*" in content) or not _begins_list(content):
        return content
    return _json_part.sub(lambda found: re.sub(rb"[^\r\n]", b" ", found[1]) if found[1] else found[0], content)


def decode_json(content: bytes, type: Any = Any) -> Any:
    """Return the value of JSON. With the type ``msgspec.Raw``, check it without creating objects.

    Raises:
        Malformed: the content is no JSON.
    """
    try:
        return msgspec.json.decode(content, type=type)
    except msgspec.ValidationError:  # its text has the names that lead to the number
        raise Malformed("a number is out of range") from None
    except msgspec.DecodeError as error:  # its texts are constant, but count bytes
        if content.startswith(BOM_UTF8):
            raise Malformed.within("", 0, _HAS_BOM) from None
        problem, _, offset = str(error).removesuffix(")").partition(" (byte ")
        raise (explain_offset(content, int(offset), problem) if offset else Malformed(problem)) from None


def load_json(text: str, read_float: Callable[[str], object] = float) -> Any:
    """Return the value of JSON, with numbers of any size. Raise ``Malformed``."""

    def refuse(name: str) -> object:
        raise Malformed(f"{name} is no number")

    try:
        return json.loads(text, parse_constant=refuse, parse_float=read_float)
    except json.JSONDecodeError as error:
        raise Malformed(str(error), error.lineno, error.msg) from None


def load_toml(text: str, read_float: Callable[[str], object] = float) -> dict[str, Any]:
    """Return the value of TOML 1.1, on each version of Python. Raise ``Malformed``."""
    if sys.version_info >= (3, 15):
        import tomllib
    else:
        import tomli as tomllib

    check_toml_keys(text)
    try:
        table = tomllib.loads(text, parse_float=read_float)
    except ValueError as error:
        found = explain_toml(error, text)
        is_bom = text.startswith("\ufeff") and str(found).endswith("line 1, column 1")
        raise (Malformed.within("", 0, _HAS_BOM) if is_bom else found) from None
    except RecursionError:
        raise Malformed(TOO_DEEP) from None
    level: list[Any] = [table]
    for _ in range(_TOML_DEPTH_MAX):
        values = chain.from_iterable(each.values() if isinstance(each, dict) else each for each in level)
        if not (level := [each for each in values if isinstance(each, dict | list)]):
            return table
    raise Malformed(TOO_DEEP)


def explain_offset(content: bytes, offset: int, problem: str) -> Malformed:
    """Return the error for a problem at a byte."""
    before = content[:offset].decode(errors="ignore")
    return Malformed.within(before, len(before), problem)
