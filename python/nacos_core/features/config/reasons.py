"""Hides named secrets in the reasons that clients report (docs/reference/delivery.md).

Reporters can read their reasons back, so a mask confirms a guess. Callers therefore give only secrets that the reporter
gets anyway. The work depends on the length of the reason, and hardly on the number of secrets.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain, repeat, takewhile
from typing import Final

from nacos_core.features.values.state import Value
from nacos_core.formats.masking.hiding import MASK
from nacos_core.formats.masking.known_texts import WORD_CHARACTERS_MIN, Span, read_all

_HEAD_CHARACTERS: Final = 4
"""Shorter secrets occur in most texts by chance, and are not hidden."""
_SEARCHED_CHARACTERS_MAX: Final = 4096


class ReasonMasks:
    """The present and earlier texts of some secrets, as far as a namespace has got them.

    Args:
        tried: texts that rollouts have given out. They count as earlier ones.
    """

    def __init__(self, secrets: Iterable[Value], tried: Iterable[Value], namespace: str) -> None:
        self._by_head: defaultdict[str, set[tuple[str, bool]]] = defaultdict(set)
        """Texts without white space, and whether each is a present one."""
        for secret, is_stored in chain(zip(secrets, repeat(True)), zip(tried, repeat(False))):
            for version in secret.versions:
                if version.text and namespace in (secret.namespace, *version.shared_with):
                    for text in _spell(version.text):
                        self._by_head[text[:_HEAD_CHARACTERS]].add((text, is_stored and version is secret.current))

    def hide(self, reason: str, characters_count: int) -> str:
        """Return the first characters of a reason with masks, also for a secret that reaches beyond them."""
        parts: list[str] = []
        at = 0
        for start, end in sorted(self._find(reason[:_SEARCHED_CHARACTERS_MAX], characters_count)):
            if start >= at:
                parts += (reason[at:start], MASK)
            at = max(at, end)
        rest = reason[at:characters_count]
        return "".join((*parts, rest, "…" if len(reason) > max(at, characters_count) else ""))

    def _find(self, reason: str, characters_count: int) -> Iterator[Span]:
        for reading in read_all(reason):
            for at in range(min(len(reading.text), characters_count)):
                for text, is_present in self._by_head.get(reading.text[at : at + _HEAD_CHARACTERS], ()):
                    if not (size := _match(reading.text, at, text, may_be_cut=is_present)):
                        continue
                    span = reading.to_source(at, at + size)
                    if span[0] < characters_count and not _is_in_word(reason, text, *span):
                        yield span


def _match(reason: str, at: int, text: str, *, may_be_cut: bool) -> int:
    """Return the length of a text at a position, or 0.

    Args:
        may_be_cut: its beginning counts too, because clients cut long reasons. For a text that the reporter does not
            know, this would confirm one character after another.
    """
    if reason.startswith(text, at):
        return len(text)
    if not may_be_cut or not reason.startswith(text[:WORD_CHARACTERS_MIN], at):
        return 0
    return sum(takewhile(bool, map(str.__eq__, text, reason[at:], strict=False)))


def _spell(text: str) -> set[str]:
    """Return a text, and its spellings in files: an error may quote such a line, and so escape it a second time."""
    spellings = (text, json.dumps(text)[1:-1], json.dumps(text, ensure_ascii=False)[1:-1], text.replace("'", "''"))
    return {squeezed for each in spellings if len(squeezed := "".join(each.split())) >= _HEAD_CHARACTERS}


def _is_in_word(reason: str, text: str, start: int, end: int) -> bool:
    """Return whether a short word is a part of a longer one. The rest of that one would give a masked word away."""
    is_short_word = len(text) < WORD_CHARACTERS_MIN and text.isalpha()
    return is_short_word and (reason[start - 1 : start].isalpha() or reason[end : end + 1].isalpha())
