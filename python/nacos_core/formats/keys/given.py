"""Decides on the type of a value that a person has given as a text."""

import json
import re
from typing import Any, Final

from nacos_core.formats.keys.outline import Setting, Single, Uncertain, Value
from nacos_core.results.keys import KeyEdit

_AS_JSON: Final = "--as json (the spelling json)"
_BOOLEANS: Final = ("true", "false")
_is_number = re.compile(r"(?!-0\Z)-?(?:0|[1-9][0-9]{0,17})(?:\.[0-9]{1,17})?").fullmatch
"""The numbers that JSON and all versions of YAML read alike."""
_is_lossless = re.compile(r"-?[0-9]++|-?[0-9]{1,7}\.[0-9]{0,2}[1-9]|-?[0-9]{1,7}\.0").fullmatch
"""The numbers that applications turn into the same text again. The version ``1.10`` would become ``1.1``."""


def read_given(edit: KeyEdit, text: str, old: Setting[Any] | None) -> Value:
    """Return the value of an edit, whose text is not None. Raise ``Uncertain``."""
    if edit.spelling == "json":
        return _read_json(edit.key, text)
    if old is not None and old.type == "list":
        raise Uncertain(f'{edit.key} is a list: give all its items as JSON, such as ["a", "b"], with {_AS_JSON}')
    if edit.spelling == "text":
        return Single("text", text)
    single = old.single if old is not None else None
    if single is None or single.type in ("null", "section"):
        return _guess(text) if edit.spelling == "auto" else Single("text", text)
    if text == single.text:  # also 0755 or yes, which a new value could not be
        return single
    fits = (single.type == "number" and _is_number(text)) or (single.type == "boolean" and text in _BOOLEANS)
    return Single(single.type if fits else "text", text)


def _guess(text: str) -> Single:
    if text in _BOOLEANS:
        return Single("boolean", text)
    return Single("number" if _is_number(text) and _is_lossless(text) else "text", text)


def _read_json(key: str, text: str) -> Value:
    def read_number(written: str) -> Single:
        if not _is_number(written):
            raise Uncertain(f"{key}: write numbers without an exponent and with at most 18 digits, or as texts")
        return Single("number", written)

    try:
        read = json.loads(text, parse_int=read_number, parse_float=read_number, parse_constant=read_number)
        if isinstance(read, dict):
            raise Uncertain(f"{key}: a value cannot add a section: set each of its keys")
        return _convert(read)
    except json.JSONDecodeError as error:
        raise Uncertain(f"the value of {key} is not JSON: {error}") from None
    except RecursionError:
        raise Uncertain(f"the value of {key} is nested too deeply") from None


def _convert(read: object) -> Value:
    match read:
        case Single():
            return read
        case list():
            return [_convert(each) for each in read]
        case dict():
            return {name: _convert(each) for name, each in read.items()}
        case str():
            return Single("text", read)
        case _:
            return Single("null" if read is None else "boolean", json.dumps(read))
