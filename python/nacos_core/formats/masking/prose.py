"""Finds the secrets in sentences: the reasons that people give, and comments (docs/reference/masking.md).

A sentence often mentions a token or a password. So only a single word after such a name counts, besides the
shapes that give a secret away anywhere.
"""

import re
from collections.abc import Callable, Collection, Iterator
from functools import lru_cache, partial
from typing import Final

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.known_texts import Span, find_known
from nacos_core.formats.masking.secret_names import Role, find_random, find_role, is_secret, is_secret_name, is_topic
from nacos_core.formats.masking.secret_patterns import has_hint, scan_shapes

MASK: Final = "******"
"""Stands for a secret of any length. In the new one of two versions: the old one has the same value at this path."""
_SETS_COUNT: Final = 8
_TEXTS_COUNT: Final = 512
_LEAD_CHARACTERS: Final = 400
"""How far before a secret the start of its comment is sought."""

_named = re.compile(
    r"(?<![\w.-])(?P<name>(?:(?i:api|access|secret|private) )?[\w.-]++)[\"']?"
    r" *+(?P<sign>[:=\uff1a]) *+"
    r"(?=(?:\"(?P<double>[^\"\n]++)\"|'(?P<single>[^'\n]++)'|(?P<word>[!-~]++)(?![^\W\d_]))(?P<rest> ++\w)?)"
)
_is_digest = re.compile(r"[\da-fA-F_/-]++|\w*+[-_/][\da-f]++").fullmatch
"""People name commits and images by them."""
_is_word = re.compile(r"[A-Z]?[a-z-]++[.,;:!?)]*+").fullmatch
_is_pointer = re.compile(
    r"(?i:see|ask|contact|from|stored|provided|generated|issued|injected)(?> [A-Z]?[a-z]++,?)++\.?\s*+"
).fullmatch
"""It says where the password is. Other words after ``password:`` may be a passphrase."""
_is_mixed = re.compile(r"(?=[!-~]*?\d)(?=[!-~]*?[A-Za-z])[!-~]{7,}+").fullmatch
_is_token = re.compile(r"[!-~]++").fullmatch
_comment_sign = re.compile(r"(?:(?:^\s*+|\s)[#;!]|(?:^\s*+)?(?://|/\*|<!--))[#\s*-]*+")
_setting = re.compile(r"(?:export |set |ENV )?(?P<key>[\w.\[\]/$@-]++)(?:\s*+(?P<sign>[:=]++)\s*+|\s++)", re.ASCII)
_default = re.compile(r"(?P<key>[\w.-]++) ?[(\uff08](?i:default|\u9ed8\u8ba4\w?)(?P<sign>[:\uff1a]) *+")
_has_markup = re.compile(r"[<>{\[\"]|\*/|(?<!\w)'").search


def hide_prose(text: str, known: Collection[str] = ()) -> str:
    """Return a text for people with ``MASK`` instead of each secret. ``known`` has the texts of named secrets."""
    return _prepare(frozenset(known))(text) if text else text


@lru_cache(_SETS_COUNT)
def _prepare(known: frozenset[str]) -> Callable[[str], str]:
    """Return a function that remembers its results, because lists repeat their reasons and are asked for often."""
    return lru_cache(_TEXTS_COUNT)(partial(_hide, known))


def _hide(known: frozenset[str], text: str) -> str:
    parts, at = list[str](), 0
    for start, end in sorted([*find_in_prose(text), *find_known(text, known)]):
        if start >= at:
            parts += (text[at:start], MASK)
        at = max(at, end)
    return "".join((*parts, text[at:]))


def find_in_prose(text: str) -> Iterator[Span]:
    """Yield the places of the secrets. They may overlap."""
    if not has_hint(text):
        return
    yield from (each for each in scan_shapes(text) if is_secret(Role.SECRET, text[slice(*each)]))
    yield from (each for each in find_random(text) if not _is_digest(text, *each))
    for found in _named.finditer(text):
        spend(5)
        group = next(each for each in ("double", "single", "word") if found[each])
        value = found[group]
        if find_role(found["name"]) is not Role.SECRET or not is_secret(Role.SECRET, value.rstrip(".,;)")):
            continue
        if group == "word" and found["sign"] != "=" and _is_word(value):
            is_meant = not found["rest"] and not is_topic(found["name"])
        else:
            is_meant = is_secret(Role.DOUBTFUL, value) or not is_topic(found["name"])
        if is_meant:
            yield found.span(group)


def find_sentence(text: str, secret: Span, *, is_in_comment: bool) -> int | None:
    """Return the start of the comment, if it is a sentence whose end was taken for a secret. Otherwise return None.

    Args:
        is_in_comment: a parser says so. Otherwise only a line that begins with the sign of a comment is one.
    """
    value, line = text[slice(*secret)], text[max(secret[0] - _LEAD_CHARACTERS, 0) : secret[0]].rpartition("\n")[2]
    sign = [None, *_comment_sign.finditer(line)][-1] if is_in_comment else _comment_sign.match(line)
    if not (sign or is_in_comment) or _is_mixed(value):
        return None
    spend(20)
    lead = line[sign.end() :] if sign else line.lstrip()
    if not lead.strip() or _has_markup(lead):
        return None
    setting = _setting.fullmatch(lead) or _default.fullmatch(lead)
    is_named = setting and setting["sign"] and is_secret_name(setting["key"])
    if (setting and _is_token(value)) or (is_named and ("=" in lead or not _is_pointer(value))):
        return None
    return secret[0] - len(lead)
