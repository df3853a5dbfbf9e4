"""Contents and differences with their secrets hidden (docs/secrets.md).

The functions take linear time, but seconds for the longest contents: servers call them in a worker thread.
"""

from collections import defaultdict, deque
from collections.abc import Iterator
from itertools import chain
from typing import Final, TypeAlias

from nacos_core.features.config.secret_values import find_secrets, is_json

MASK: Final = "******"
"""Stands for a secret of any length."""
CHANGED_MASK: Final = "****** (changed)"
"""Stands for a secret that differs from the one in the old content."""
HIDING_CHARACTERS_MAX: Final = 1024 * 1024
"""Longer contents are hidden as a whole."""

_LABEL_CHARACTERS: Final = 64
_Label: TypeAlias = tuple[int, str]
"""A hash of the lines that a secret is nested in, and the text before it."""


def hide(content: str, type: str, data_id: str) -> str:
    """Return the content with ``MASK`` instead of each secret."""
    return MASK.join(_split(content, type, data_id)[0])


def hide_pair(old: str, new: str, type: str, data_id: str, old_type: str = "") -> tuple[str, str]:
    """Hide the secrets of two versions. The results differ if the versions do: see ``CHANGED_MASK``.

    Args:
        old_type: the type of the old version, if it is another one.
    """
    old_texts, old_secrets = _split(old, old_type or type, data_id)
    new_texts, new_secrets = _split(new, type, data_id)
    by_label: dict[_Label, deque[str]] = defaultdict(deque)
    for label, secret in zip(_labels(old_texts), old_secrets, strict=True):
        by_label[label].append(secret)
    labels = list(_labels(new_texts))
    before = [by_label[label].popleft() if by_label.get(label) else None for label in labels]
    moved: dict[str, deque[str]] = defaultdict(deque)  # secrets whose surrounding lines have changed
    for (_, name), secrets in by_label.items():
        moved[name] += secrets
    parts = [new_texts[0]]
    for (_, name), was, secret, text in zip(labels, before, new_secrets, new_texts[1:], strict=True):
        if was is None and moved.get(name):
            was = moved[name].popleft()
        parts += (MASK if was in (None, secret) else CHANGED_MASK, text)
    return MASK.join(old_texts), "".join(parts)


def hidden_difference(
    old: str, new: str, type: str, data_id: str, old_name: str, new_name: str, old_type: str = ""
) -> str:
    """Return the differences as ``diff -u`` prints them, without secrets; empty if the contents are equal."""
    from nacos_core.features.config.difference import unified

    return "" if old == new else unified(*hide_pair(old, new, type, data_id, old_type), old_name, new_name)


def locate(content: str, type: str, data_id: str) -> list[tuple[int, int]]:
    """Return start and end of each secret in UTF-16 units, as JavaScript counts."""
    units, at, count = [], 0, 0
    for place in chain.from_iterable(_find(content, type, data_id)):
        count += len(content[at:place].encode("utf-16-le")) // 2
        at = place
        units.append(count)
    return list(zip(units[::2], units[1::2], strict=True))


def writes_mask(old: str, new: str, type: str, data_id: str) -> bool:
    """Return whether a new content has more masks as secrets than the old one, as after a copy from a hidden view."""

    def count(content: str) -> int:
        secrets = [content] if content.strip() in (MASK, CHANGED_MASK) else _split(content, type, data_id)[1]
        return sum(each.startswith(MASK) and not each.startswith(f"{MASK}*") for each in secrets)

    return MASK in new and count(new) > count(old)


def _find(content: str, type: str, data_id: str) -> list[tuple[int, int]]:
    if content and (data_id.startswith("cipher-") or len(content) > HIDING_CHARACTERS_MAX):
        return [(0, len(content))]
    return find_secrets(content, type)


def _split(content: str, type: str, data_id: str) -> tuple[list[str], list[str]]:
    """Return the texts around the secrets, and the secrets between them."""
    texts, secrets, at, quote = [], [], 0, ""
    spans = _find(content, type, data_id)
    keeps_json = bool(spans) and is_json(content)
    for start, end in spans:
        text = quote + content[at:start]
        before = text.rstrip()
        quote = '"' if keeps_json and before.endswith(":") and before[:-1].rstrip().endswith('"') else ""
        if content[start:end] in ('""', "''"):
            quote = content[start]
        texts.append(text + quote + (" " if content[start] in "\r\n" and text.endswith(":") else ""))
        secrets.append(content[start:end])
        at = end
    return [*texts, quote + content[at:]], secrets


def _labels(texts: list[str]) -> Iterator[_Label]:
    parents = [(-2, 0)]
    for number, text in enumerate(texts[:-1]):
        *lines, last = text.split("\n")
        first = 1 if number else 0
        for line in (*lines, last)[first:]:
            if name := line.lstrip():
                indent = -1 if name.startswith("[") and name.rstrip().endswith("]") else len(line) - len(name)
                while parents[-1][0] >= indent:
                    parents.pop()
                parents.append((indent, hash((parents[-1][1], name))))
        yield parents[-1][1], last[-_LABEL_CHARACTERS:].strip()
