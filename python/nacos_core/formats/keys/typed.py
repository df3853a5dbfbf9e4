"""The values that applications get from the texts of a content."""

import json
import math
import re
from collections.abc import Iterator
from typing import Final

from nacos_core.formats.keys.names import join
from nacos_core.formats.keys.outline import Single, Value

TRUE_WORDS: Final = ("true", "yes", "on")
FALSE_WORDS: Final = ("false", "no", "off")
_is_json_number = re.compile(r"-?(?:0|[1-9][0-9]*+)(?:\.[0-9]++)?(?:[eE][-+]?[0-9]++)?").fullmatch


def to_typed(value: Value) -> object:
    """Return a value as Python has it. A number that no application could read stays a text."""
    if isinstance(value, list):
        return [to_typed(each) for each in value]
    if isinstance(value, dict):
        return {name: to_typed(each) for name, each in value.items()}
    if value.type == "number":
        try:
            return _read_number(value.text)
        except ValueError, OverflowError:
            return value.text
    others: dict[str, object] = {"boolean": value.text.lower() in TRUE_WORDS, "null": None, "list": [], "section": {}}
    return others.get(value.type, value.text)


def _read_number(written: str) -> int | float:
    """Read all spellings of YAML 1.1, which include those of JSON."""
    text = written.replace("_", "").lower()
    sign, text = -1 if text.startswith("-") else 1, text.lstrip("+-")
    if ":" in text:
        places = enumerate(reversed(text.split(":")))
        number: int | float = sum((float(each) if "." in each else int(each)) * 60**at for at, each in places)
    elif text.startswith(("0x", "0b", "0o")):
        number = int(text, 0)
    elif text.isdecimal():
        number = int(text, 8 if text.startswith("0") else 10)
    else:
        number = float(text.removeprefix(".") if text in (".inf", ".nan") else text)
    return sign * number


def to_json(value: Value) -> str:
    """Return a value as JSON in one line. A number keeps its digits, and an infinite one becomes a text."""
    if isinstance(value, list):
        return f"[{', '.join(map(to_json, value))}]"
    if isinstance(value, dict):
        pairs = (f"{json.dumps(name, ensure_ascii=False)}: {to_json(each)}" for name, each in value.items())
        return "{" + ", ".join(pairs) + "}"
    if value.type == "number" and _is_json_number(value.text):
        return value.text
    return json.dumps(_to_finite(value), ensure_ascii=False)


def find_meaning(value: Value) -> str:
    """Return a text that is equal for values that applications read alike, such as ``yes`` and ``true``."""
    return json.dumps(dict(_flatten("", value)), sort_keys=True)


def _flatten(name: str, value: Value) -> Iterator[tuple[str, object]]:
    if isinstance(value, Single):
        yield name, _to_finite(value)
    elif not value:
        yield name, value
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _flatten(f"{name}[{index}]", item)
    else:
        for key, item in value.items():
            yield from _flatten(join(name or "$", key), item)


def _to_finite(single: Single) -> object:
    typed = to_typed(single)
    return single.text if isinstance(typed, float) and not math.isfinite(typed) else typed


def is_portable(typed: object) -> bool:
    """Return whether JSON and MessagePack can hold all numbers of a result of ``to_typed``."""
    if isinstance(typed, list | dict):
        return all(map(is_portable, typed.values() if isinstance(typed, dict) else typed))
    if isinstance(typed, float):
        return math.isfinite(typed)
    return not isinstance(typed, int) or -(2**63) <= typed < 2**64
