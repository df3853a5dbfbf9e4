"""Finds the key that a new name may be a mistake for."""

import re
from collections.abc import Collection
from typing import Any, Final

from nacos_core.common.suggestions import most_similar
from nacos_core.formats.keys.names import relax
from nacos_core.formats.keys.outline import Setting

_SIMILARITY_MIN: Final = 0.8
_COMPARED_COUNT_MAX: Final = 5000
_digits = re.compile(r"\d++")


def find_similar(name: str, settings: Collection[Setting[Any]]) -> str:
    """Return the key of a setting with a similar name, or an empty text."""
    if any(each.name == name for each in settings):  # the same key for other profiles
        return ""
    keys = {_unify(each.name).strip(): each.key for each in settings}
    similar = _find_similar(_unify(name), list(keys))
    return similar and keys[similar]


def _unify(name: str) -> str:
    """Return a name without its spelling. Readers of env files take ``DB__POOL`` for ``db.pool``."""
    return relax(name.replace("__", "."))


def _find_similar(name: str, others: list[str]) -> str:
    """Return a name that this one may be a mistake for: the same with other sections, or with one word misspelled."""
    if same := next((each for each in others if _is_same(name, each)), ""):
        return same
    words = name.split(".")
    for other in others[:_COMPARED_COUNT_MAX]:
        other_words = other.split(".")
        if len(other_words) != len(words):
            continue
        differing = [(own, each) for own, each in zip(words, other_words, strict=True) if own != each]
        if len(differing) == 1 and _is_misspelling(*differing[0]):
            return other
    return ""


def _is_same(name: str, other: str) -> bool:
    return name.replace(".", "") == other.replace(".", "") or _is_end_of(name, other) or _is_end_of(other, name)


def _is_end_of(short: str, long: str) -> bool:
    return "." in short and long.endswith(f".{short}")


def _is_misspelling(word: str, other: str) -> bool:
    if _digits.sub("", word) == _digits.sub("", other):  # such as shard1 and shard2
        return False
    is_one_slip = len(word) == len(other) > 3 and (
        sorted(word) == sorted(other) or _count_differences(word, other) == 1
    )
    return is_one_slip or bool(most_similar(word, [other], _SIMILARITY_MIN))


def _count_differences(word: str, other: str) -> int:
    return len([1 for own, each in zip(word, other, strict=True) if own != each])
