"""Decides on the type of a value that a person has given as a text."""

import json
import math
import re
from collections.abc import Sequence
from decimal import Decimal
from typing import Any, Final

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.wording import Parameter
from nacos_core.formats.keys.names import split_logger
from nacos_core.formats.keys.objections import name_spelling, warn_of_key
from nacos_core.formats.keys.outline import Outline, Single, Uncertain, Value
from nacos_core.formats.keys.typed import FALSE_WORDS, TRUE_WORDS
from nacos_core.formats.tree import LENIENT_DEPTH_MAX
from nacos_core.results.keys import Spelling

_NUMBER_CHARACTERS_MAX: Final = 400
"""The parsers of Java take at most about 1,000."""
_WORDS: Final = (*TRUE_WORDS, *FALSE_WORDS)
_SWITCHES: Final = dict.fromkeys((*TRUE_WORDS, "y", "1"), True) | dict.fromkeys((*FALSE_WORDS, "n", "0"), False)
_SPELLINGS: Final[dict[str, Spelling]] = {"boolean": "boolean", "number": "number", "list": "json"}
_number = re.compile(
    r"(?P<sign>[-+]?)(?=\.?[0-9])(?P<whole>0|[1-9][0-9]*+(?>_[0-9]++)*+)?(?P<fraction>\.[0-9]*+)?"
    r"(?:(?P<e>[eE])(?P<exponent>[-+]?[0-9]{1,3}))?"
)
_is_plain_number = re.compile(r"(?!-0\Z)-?(?:0|[1-9][0-9]*+)(?:\.[0-9]++(?:[eE][-+]?[0-9]++)?|[eE]-[0-9]++)?").fullmatch
"""The spellings that are meant as numbers. ``+49170`` is a phone number, and ``12e345`` a commit."""
_has_placeholder = re.compile(r"\$\{[^{}]++\}").search
_is_mistyped_number = re.compile(r"-?[0-9][0-9.]*+[^\W\d_][0-9]*+|-?[0-9]++,[0-9]++").fullmatch


def spell_number(text: str) -> str | None:
    """Return a number as JSON and all versions of YAML read it, or None for another text.

    PyYAML takes an exponent only behind a point and with a sign. It reads ``1e-4`` as a text.
    """
    found = _number.fullmatch(text) if len(text) <= _NUMBER_CHARACTERS_MAX else None
    if found is None:
        return None
    spelled = found["sign"].strip("+") + (found["whole"] or "0").replace("_", "")
    if not found["fraction"] and not found["e"]:
        return spelled
    spelled += (found["fraction"] or ".").ljust(2, "0")
    if exponent := found["exponent"]:
        spelled += found["e"] + (exponent if exponent[0] in "+-" else f"+{exponent}")
    return spelled if math.isfinite(float(spelled)) else None


def _loses_digits(number: str) -> bool:
    """Return whether applications get other digits, as ``1.1`` for the version ``1.10``."""
    fraction = number.partition(".")[2]
    return (fraction.isdecimal() and len(fraction) > 1 and fraction.endswith("0")) or _is_rounded(number)


def _is_rounded(number: str) -> bool:
    return "." in number and Decimal(repr(float(number))) != Decimal(number)


class Given:
    """The text that an edit gives for a key or an item. All methods raise ``Uncertain``."""

    def __init__(self, outline: Outline[Any], key: str, text: str, spelling: Spelling) -> None:
        self._outline, self._key, self._text, self._spelling = outline, key, text, spelling
        self.warnings: list[Diagnostic] = []

    def read(self, old: Value | None) -> Value:
        """Return the value for a key that has this one now; None stands for a new key."""
        if isinstance(old, list) and self._spelling != "json":
            return self._outline.adapt(self._complete(self._read_list(), old))
        value = self._read_named()
        if value is None:
            value = self._read_like(old if isinstance(old, Single) else None)
        if isinstance(value, dict) and (value or old != {}):
            raise Uncertain(f"{self._key}: a value cannot add a section: set each of its keys")
        return self._outline.adapt(self._complete(value, old) if isinstance(old, list) else value)

    def read_item(self, others: Sequence[Value]) -> Value:
        """Return the value for an item beside these."""
        kinds = {each.type if isinstance(each, Single) else "json" for each in others}
        if (named := self._read_named()) is not None:
            value = named
        elif "json" in kinds and self._text.lstrip().startswith(("{", "[")):
            value = read_json(self._key, self._text)
        elif kinds == {"json"}:
            raise Uncertain(f"the items of {self._key} are objects or lists: give this one as JSON")
        else:
            value = self._read_beside(others[-1] if len(kinds) == 1 else None)
        return value if self._outline.has_json_lists else self._outline.adapt(self._complete(value, others))

    def _complete(self, value: Value, others: Sequence[Value]) -> Value:
        """Return an item, or a list of items, as it is written beside these."""
        if isinstance(value, list):
            return [self._complete(each, others) if isinstance(each, Single) else each for each in value]
        if isinstance(value, Single) and value.type == "text" and others and isinstance(others[0], Single):
            return Single("text", self._outline.complete(value.text, others[0]), value.tag)
        return value

    def _read_beside(self, other: Value | None) -> Value:
        if not isinstance(other, Single):
            return self._read_like(None)
        if other.type == "text":
            return Single("text", self._text)
        value = self._read_like(other)
        if other.type not in (value.type, "null"):
            self.warnings.append(
                warn_of_type(self._key, other.type, value.type, self._spelling, self._text, "an item of ")
            )
        return value

    def _read_named(self) -> Value | None:
        """Return the value if the spelling names its type."""
        match self._spelling:
            case "text":
                return Single("text", self._text)
            case "json":
                return read_json(self._key, self._text)
            case "boolean" if (is_on := _SWITCHES.get(self._text.lower())) is not None:
                return Single("boolean", json.dumps(is_on))
            case "number" if number := spell_number(self._text):
                return Single("number", number)
            case "boolean" | "number":
                raise Uncertain(f"the value of {self._key} is not a {self._spelling}")
            case _:
                return None

    def _read_list(self) -> Value:
        if self._spelling not in ("auto", "kept") or not self._text.lstrip().startswith("["):
            how = 'give all its items as JSON, such as ["a", "b"], or add or remove one item'
            raise Uncertain(f"{self._key} is a list: {how}")
        return read_json(self._key, self._text)

    def _read_like(self, old: Single | None) -> Single:
        text = self._text
        if old is None or old.type == "null":
            return old if old is not None and text in (old.text, self._name_null()) else self._guess()
        if old.type == "text":
            return self._follow_text(old)
        if text == old.text:  # also 0755, which a new value could not be
            return old
        if old.type == "boolean" and (is_on := _SWITCHES.get(text.lower())) is not None:
            return Single("boolean", self._outline.spell_boolean(is_on, text, old.text))
        if old.type == "number" and (number := self._follow_number(old)):
            return Single("number", number)
        return Single("text", text)

    def _name_null(self) -> str | None:
        """Return the word that stands for null, unless the value is meant as a text."""
        return "null" if self._spelling == "auto" and self._outline.has_types else None

    def _follow_number(self, old: Single) -> str | None:
        if self._outline.has_same_radix(self._text, old.text):
            return self._text
        number = spell_number(self._text)
        if number and _loses_digits(number):
            why = "applications that read it as a float get other digits, as 1.1 for 1.10"
            text = f"the value of {self._key} is a number, so {why}"
            remedy = t"a decimal type keeps them, and so does {name_spelling('text')}"
            self.warnings.append(
                warn_of_key("loses-digits", self._key, text, remedy, is_objection=self._needs_digits(number))
            )
        return number

    def _needs_digits(self, number: str) -> bool:
        """The price ``19.90`` is the same without its zero, and the version ``1.10`` is not."""
        return _is_rounded(number) or "version" in self._key.rpartition(".")[2].lower()

    def _follow_text(self, old: Single) -> Single:
        text = self._text
        if self._spelling == "auto" and text != old.text and _lacks_only_line_breaks(text, old.text):
            warning = f"{self._key} keeps the line break at its end, which shells drop"
            self.warnings.append(
                warn_of_key("line-break-kept", self._key, warning, t"{name_spelling('text')} removes it")
            )
            return old
        if self._spelling == "auto" and old.text and not text:
            warning = f"{self._key} would become empty"
            remedy = t"check that the variable of your shell is set, or add {name_spelling('text')}"
            self.warnings.append(warn_of_key("empties", self._key, warning, remedy, is_objection=True))
        if not self._outline.has_types:
            self._compare_looks(old.text)
        elif self._spelling == "auto":
            self._doubt_text(old.text)
        return old if text == old.text else Single("text", text)

    def _doubt_text(self, old: str) -> None:
        """Warn of a text that an earlier mistake may have made of a switch or a number."""
        word = self._text.lower()
        if self._text == old:
            if word in FALSE_WORDS and self._may_be_switch():  # Python takes each such text for true
                self._warn_of_text("boolean", needs_consent=False)
        elif word in ("true", "false") or (word in _WORDS and old.lower() in _WORDS and self._may_be_switch()):
            # A switch that was a text or a placeholder before has its type on purpose.
            self._warn_of_text("boolean", needs_consent=not (old.lower() in _WORDS or _has_placeholder(old)))
        elif _is_mistyped_number(old) and _is_plain_number(word):
            self._warn_of_text("number")

    def _compare_looks(self, old: str) -> None:
        """Warn if an application that converts the old text would fail at the new one."""
        if "${" in self._text or not self._text:
            return
        if old.strip().lower() in ("true", "false") and self._text.strip().lower() not in (*_WORDS, "0", "1"):
            before = "boolean"
        elif _is_plain_number(old.strip()) and not spell_number(self._text.strip()):
            before = "number"
        else:
            return
        text = f"{self._key} has a {before}, and its new value is none"
        self.warnings.append(
            warn_of_key("unlike-before", self._key, text, "correct the value", is_objection=True, before=before)
        )

    def _guess(self) -> Single:
        text, word = self._text, self._text.lower()
        if self._spelling == "auto" and _is_json_list(text):
            self._warn_of_text("list")
        if self._spelling != "auto" or not self._outline.has_types:
            return Single("text", text)
        if word in ("true", "false"):
            return Single("boolean", word)
        if number := _is_plain_number(text) and spell_number(text):
            if not _loses_digits(number) and ("." in number or -(2**63) <= int(number) < 2**63):
                return Single("number", number)
            self._warn_of_text("number", needs_consent="." not in number or self._needs_digits(number))
        elif word in _WORDS and self._may_be_switch():  # `no` is also Norway, and `off` a mode
            self._warn_of_text("boolean")
        return Single("text", text)

    def _may_be_switch(self) -> bool:
        return not split_logger(self._key)[1]  # `off` is a level

    def _warn_of_text(self, resembles: str, *, needs_consent: bool = True) -> None:
        text = f"the value of {self._key} is a text, although it looks like a {resembles}"
        remedy = t"{name_spelling(_SPELLINGS[resembles])} makes it one"
        self.warnings.append(
            warn_of_key("stays-text", self._key, text, remedy, is_objection=needs_consent, resembles=resembles)
        )


def warn_of_type(key: str, before: str, after: str, spelling: Spelling, given: str, subject: str = "") -> Diagnostic:
    """Return the warning that a value has another type than the one before it. A placeholder may have any type."""
    text = f"the type of {subject}{key} changes from {before} to {after}"
    if spelling not in ("auto", "kept") or (after == "text" and _has_placeholder(given)):
        return warn_of_key("type-changes", key, text, before=before, after=after)
    remedy = t"correct the value, or name its new type with {Parameter('spelling', option='--as')}"
    return warn_of_key("type-changes", key, text, remedy, is_objection=True, before=before, after=after)


def _lacks_only_line_breaks(text: str, old: str) -> bool:
    return old.startswith(text) and not old[len(text) :].strip("\r\n")


def _is_json_list(text: str) -> bool:
    try:
        return text.startswith("[") and isinstance(read_json("", text), list)
    except Uncertain:
        return False


def read_json(key: str, text: str) -> Value:
    """Return the value that a text has in JSON. Raise ``Uncertain``."""

    def read_number(written: str) -> Single:
        if (number := spell_number(written)) is None:
            raise Uncertain(f"{key}: write numbers that are finite and have at most {_NUMBER_CHARACTERS_MAX} digits")
        return Single("number", number)

    try:
        return _convert(json.loads(text, parse_int=read_number, parse_float=read_number, parse_constant=read_number))
    except json.JSONDecodeError as error:
        raise Uncertain(f"the value of {key} is not JSON: {error}") from None
    except RecursionError:
        raise Uncertain(f"the value of {key} is nested too deeply") from None


def _convert(read: object, depth: int = 0) -> Value:
    if depth > LENIENT_DEPTH_MAX:
        raise RecursionError
    match read:
        case Single():
            return read
        case list():
            return [_convert(each, depth + 1) for each in read]
        case dict():
            return {name: _convert(each, depth + 1) for name, each in read.items()}
        case str():
            return Single("text", read)
        case _:
            return Single("null" if read is None else "boolean", json.dumps(read))
