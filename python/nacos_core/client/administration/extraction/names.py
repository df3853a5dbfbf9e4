"""Proposes the names of values from the keys at which their texts stand."""

import re
from bisect import bisect_right
from collections import Counter
from collections.abc import Container, Iterable
from itertools import count
from typing import Final, cast

from nacos_core.formats.masking.leaf import Leaf
from nacos_core.formats.masking.leaves import read_leaves
from nacos_core.formats.masking.secret_names import Path
from nacos_core.formats.references import blank_references

_WORDS_COUNT_MAX: Final = 3
_NAME_CHARACTERS_MAX: Final = 100
"""It leaves room for a number."""
_FALLBACK: Final = "secret"

_is_word = re.compile(r"[A-Za-z_][\w-]{0,63}", re.ASCII).fullmatch
_key_before = re.compile(r"(?P<url>://[^\s/@:]*+:)\Z|(?<![\w.-])-*+(?P<key>[\w.-]++)[\"']?\s*+[=:>]\s*+[\"']?\Z")


class _Keys(Path, frozen=True):
    """A path that keeps its keys, where others keep only a hash."""

    keys: tuple[int | str, ...] = ()

    def child(self, key: str) -> _Keys:
        return self._add(key)

    def item(self, position: int | str) -> _Keys:
        return self._add(int(position))

    def _add(self, key: int | str) -> _Keys:
        return _Keys(hash((self.identity, key)), keys=(*self.keys, key))


def _keys_of(leaf: Leaf) -> tuple[int | str, ...]:
    return cast("_Keys", leaf.path).keys


class Settings:
    """The keys of a content."""

    def __init__(self, content: str, type: str) -> None:
        self._text = blank_references(content)
        leaves = read_leaves(self._text, type, _Keys()) or []
        self._leaves = sorted((it for it in leaves if it.kind not in ("comment", "key")), key=lambda it: it.start)
        self._names = {_keys_of(it)[:-1]: it.value for it in self._leaves if _keys_of(it)[-1:] == ("name",)}

    def find_leaf(self, at: int) -> Leaf | None:
        """Return the value that has a position of the content."""
        number = bisect_right(self._leaves, at, key=lambda each: each.start) - 1
        return self._leaves[number] if number >= 0 and at < self._leaves[number].end else None

    def describe(self, start: int, end: int) -> tuple[str, bool]:
        """Return the last keys that lead to a part of the content, and whether it is all of its value."""
        leaf = self.find_leaf(start)
        keys = [] if leaf is None else self._read_keys(leaf)
        is_whole = leaf is not None and (leaf.start, leaf.end) == (start, end)
        if found := _key_before.search(self._text, max(0 if leaf is None else leaf.start, start - 200), start):
            is_placeholder = self._text.endswith("${", 0, found.start())  # `${DB_PASSWORD:default}` has a whole name
            keys = [*(() if is_placeholder else keys), found["key"] or "password"]
        words = [word for key in keys for word in key.split(".") if _is_word(word)]
        return ".".join(words[-_WORDS_COUNT_MAX:]), is_whole or leaf is None

    def _read_keys(self, leaf: Leaf) -> list[str]:
        keys = _keys_of(leaf)
        if keys[-1:] == ("value",) and keys[:-1] in self._names:  # `name: DB_PASSWORD` with `value: ...`
            keys = (*keys[:-1], self._names[keys[:-1]])
        elif keys in self._names:  # `<property name="password">...`
            keys = (*keys, self._names[keys])
        return [each for each in keys if isinstance(each, str) and each != "property"]


def propose_name(settings: Iterable[str], taken: Container[str]) -> str:
    """Return a free name after the most frequent of these settings."""
    usable = (each for each, _ in Counter(settings).most_common() if each)
    name = next(usable, _FALLBACK)[-_NAME_CHARACTERS_MAX:].lstrip(".-")
    numbered = (name if number == 1 else f"{name}.{number}" for number in count(1))
    return next(each for each in numbered if each not in taken)
