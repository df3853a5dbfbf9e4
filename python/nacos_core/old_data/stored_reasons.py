"""Reads the stored reasons of rollouts.

A reason from before ``Rules.stores_reason_codes`` is only an English text, so its codes are found by matching.
Nothing else matches English.
"""

import re
from functools import cache
from string import Formatter
from typing import Final

from nacos_core.features.changes.rollouts.reasons import PHRASES, VERBATIM
from nacos_core.features.changes.store.reasons import NO_REASON, Phrase, Reason, StoredReason
from nacos_core.results.rollouts import ReasonPart

_NAMING_CODES: Final = ("concerns", "concerns-many")
_NAMING_TEXT: Final = "; this concerns "

_NUMBER_PATTERN: Final = "[0-9]{1,12}"
_ARGUMENT_PATTERNS: Final = {
    "names": "[^;]+",
    "name": r"[^\s;]+",
    "user": "^.+",
    "member": ".+?",
    "host": r"\S+",
    "option": r"--[\w-]+",
    "detail": ".*?",
    "plural": "(?:es)?",
}
"""All other arguments are numbers."""


def read_reason(stored: StoredReason) -> Reason:
    """Return a stored reason with its codes."""
    if not stored:
        return NO_REASON
    return stored if isinstance(stored, Reason) else match_english(stored)


def hide_names(stored: StoredReason) -> StoredReason:
    """Cut a reason where ``cohorts.add_names`` has extended it, for a user who may view only a part of the change."""
    if isinstance(stored, str):
        return stored.partition(_NAMING_TEXT)[0]
    for place, each in enumerate(stored.phrases):
        if each.code in _NAMING_CODES:
            return Reason(stored.phrases[: place - 1])  # also without the semicolon before the names
    return stored


def list_parts(stored: StoredReason) -> list[ReasonPart]:
    """Return a reason as the API shows it. Adjacent verbatim phrases are one part."""
    parts: list[ReasonPart] = []
    for each in read_reason(stored).phrases:
        if each.code != VERBATIM:
            parts.append(ReasonPart(each.code, each.text, arguments=dict(each.arguments)))
        else:
            text = (parts.pop().text if parts and parts[-1].code == VERBATIM else "") + each.text
            parts.append(ReasonPart(VERBATIM, text, arguments={"text": text}))
    return parts


def match_english(text: str) -> Reason:
    """Find the phrases in a text. The words between them become verbatim phrases."""
    phrases, end = [], 0
    for found in _compile_all().finditer(text):
        if found.start() > end:
            phrases.append(Phrase(VERBATIM, text[end : found.start()]))
        phrases.append(_read_match(found))
        end = found.end()
    if end < len(text):
        phrases.append(Phrase(VERBATIM, text[end:]))
    return Reason(tuple(phrases))


def _read_match(found: re.Match[str]) -> Phrase:
    code = list(PHRASES)[int((found.lastgroup or "").removeprefix("_"))]
    arguments = []
    for group, value in found.groupdict().items():
        name = group.partition("_")[0]
        if value and name not in ("", "plural"):
            arguments.append((name, value))
    return Phrase(code, found[0], tuple(arguments))


@cache
def _compile_all() -> re.Pattern[str]:
    """Return one pattern, in which the phrase with the number 7 is the group ``_7``, and its count ``count_7``."""
    patterns = []
    for number, phrase in enumerate(PHRASES.values()):
        pattern = ""
        for text, name, _, _ in Formatter().parse(phrase):
            pattern += re.escape(text)
            if name:
                pattern += f"(?P<{name}_{number}>{_ARGUMENT_PATTERNS.get(name, _NUMBER_PATTERN)})"
        patterns.append(f"(?P<_{number}>{pattern})")
    return re.compile("|".join(patterns))
