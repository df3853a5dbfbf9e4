"""Finds the secrets in a content: by its structure if it parses, and otherwise by patterns (reference/masking.md)."""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator
from typing import Final

import msgspec

from nacos_core.formats.masking.effort import TooMuchWork, limited, spend
from nacos_core.formats.masking.known_texts import Reading, Span, find_known, read_all
from nacos_core.formats.masking.leaf import Leaf
from nacos_core.formats.masking.leaves import read_leaves
from nacos_core.formats.masking.roles import PLACEHOLDER, assign_roles
from nacos_core.formats.masking.secret_names import ROOT, Path, Role, is_secret, is_secret_name
from nacos_core.formats.masking.secret_patterns import has_hint, scan_text
from nacos_core.formats.references import REFERENCE, blank_references

UNREAD: Final = "unread"
"""The kind of a secret that is the whole content, because its search would take too long."""
_DEPTH_MAX: Final = 4
"""A document that is nested in more values or comments counts as a secret, because each level reads it again."""
_TRAILER_DISTANCE_CHARACTERS: Final = 80
"""A comment that is further away is not checked for standing in the line of a value."""

_is_former_secret = re.compile(r"\A\s*+[!-~]++\Z|(?<![!-~])(?!http)(?=[!-~]{5})[!-/:-~]*+\d").search
_is_frame = re.compile(
    r"(?>Bearer|Basic|\$\{[\w.\[\]-]++:-?|\\?[\"']|[\s{};])*+(?:(?<=\s)#(?> [A-Za-z,.!]++){2,}+)?"
).fullmatch
"""The text around a reference that is no part of a secret: quotes, a placeholder, a comment in words."""
_lone_word = re.compile(r"\s*+((?=[!-/:-~]*+\d)[!-9;-<>-~]++)\s*+")
_line = re.compile(r"(?<![^\r\n])([ \t]*+)([^\w\r\n]*+)(\w[\w.-]*+)")


class Secret(msgspec.Struct, gc=False):
    """A part of a content that is hidden."""

    start: int
    end: int
    place: int
    """The identity of its path. It does not depend on the layout of the content."""
    value: str
    """Without escapes."""
    kind: str = "text"
    """That of its leaf, or ``known`` if only its text gives it away."""
    is_in_comment: bool = False


def find_secrets(content: str, type: str) -> list[Span]:
    """Return the places of all secrets in order. They do not overlap. Quotes around a secret are outside of it."""
    return [(each.start, each.end) for each in read_secrets(content, type)]


def read_secrets(content: str, type: str, known: Collection[str] = ()) -> list[Secret]:
    """Return the same secrets with their paths and values, and also the places of the known texts.

    A content whose search takes too many steps is one secret of the kind ``UNREAD``.
    """
    try:
        with limited():
            return _read_secrets(content, type, known)
    except TooMuchWork:
        return [Secret(0, len(content), 0, content, UNREAD)]


def _read_secrets(content: str, type: str, known: Collection[str]) -> list[Secret]:
    spend(4 * content.count("${{"))
    text = blank_references(content)
    leaves = read_leaves(text, type)
    secrets = _scan(text, type, leaves, ROOT, 0)
    if text != content:
        secrets = list(_without_references(content, _merge(content, secrets)))
    if spans := sorted(find_known(content, known)):
        secrets += _place_known(content, leaves, spans)
    return _merge(content, secrets)


def _scan(text: str, type: str, leaves: list[Leaf] | None, root: Path, depth: int) -> list[Secret]:
    if leaves is None:
        return list(_place_in_lines(text, root, scan_text(text, type)))
    secrets: list[Secret] = []
    trailed_at = -1
    """The end of the last value of a secret's key. A comment in the same line often has its former value."""
    for each in assign_roles(leaves):
        leaf, role, place, first = each.leaf, each.role, each.place, len(secrets)
        if leaf.kind == "comment" and trailed_at >= 0 and leaf.start - trailed_at < _TRAILER_DISTANCE_CHARACTERS:
            secrets += _scan_trailer(text, trailed_at, leaf)
        if leaf.value and (found := _scan_leaf(leaf, role, place, type, depth)):
            secrets += _map_to_source(text, leaf, place, found)
        if leaf.kind == "comment":
            for secret in secrets[first:]:
                secret.is_in_comment = True
        trailed_at = leaf.end if role is Role.SECRET and (not leaf.value or is_secret(role, leaf.value)) else -1
    return secrets


def _scan_leaf(leaf: Leaf, role: Role, place: int, type: str, depth: int) -> list[Secret]:
    """Return the secrets of a leaf, with their places in its value."""
    if leaf.kind == "comment":
        return _scan_comment(leaf, place, type, depth)
    value, start = leaf.value, 0
    for _ in range(_DEPTH_MAX):  # only the default of `${NAME:default}` is a value
        found = PLACEHOLDER.fullmatch(value)
        if found is None or found[2] is None or "}" in found[2].partition("{")[0]:
            break
        if role in (Role.ORDINARY, Role.PUBLIC) and is_secret_name(found[1]):
            role = ROOT.child(found[1]).role
        value, start = found[2], start + found.start(2)
    if is_secret(role, value):
        return [Secret(start, start + len(value), place, value, leaf.kind)]
    if not has_hint(value):
        return []
    if "\n" in value.strip() or value.lstrip().startswith(("{", "[", "<")):
        inner = _scan_document(value, "", Path(place, place), depth)
    else:
        spans = scan_text(value, "", finds_random=role is not Role.PUBLIC)
        inner = [Secret(first, end, place, value[first:end]) for first, end in spans]
    kind = "bare" if leaf.kind == "bare" else "text"
    return [Secret(start + each.start, start + each.end, each.place, each.value, kind) for each in inner]


def _scan_comment(comment: Leaf, place: int, type: str, depth: int) -> list[Secret]:
    """Read a comment like a part of the section that it stands in."""
    text, is_in_section = comment.value, comment.path.section_role is not Role.ORDINARY
    if is_in_section and (word := _lone_word.fullmatch(text)):
        return [Secret(*word.span(1), place, word[1])]
    if not (is_in_section or has_hint(text)):
        return []
    root = msgspec.structs.replace(comment.path, identity=place, parent=None)
    return _scan_document(text, "yaml" if type == "yaml" else "", root, depth)


def _scan_document(text: str, type: str, root: Path, depth: int) -> list[Secret]:
    if depth >= _DEPTH_MAX:
        return [Secret(0, len(text), root.identity, text)]
    return _merge(text, _scan(text, type, read_leaves(text, type, root), root, depth + 1))


def _scan_trailer(text: str, value_end: int, comment: Leaf) -> Iterator[Secret]:
    line = comment.value.partition("\n")[0].rstrip()
    if "\n" not in text[value_end : comment.start] and _is_former_secret(line):
        start = comment.start + len(line) - len(line.lstrip())
        yield Secret(start, comment.start + len(line), hash((comment.path.identity, "#")), line.lstrip())


def _map_to_source(text: str, leaf: Leaf, place: int, secrets: list[Secret]) -> list[Secret]:
    """Turn places in the value of a leaf into places in the text. If its spelling is unclear, hide all of it."""
    spend(10 * len(secrets))
    source, replace = text[leaf.start : leaf.end], msgspec.structs.replace
    if source == leaf.value or leaf.kind == "comment":
        return [replace(each, start=leaf.start + each.start, end=leaf.start + each.end) for each in secrets]
    whole = [Secret(leaf.start, leaf.end, place, leaf.value, leaf.kind)]
    if secrets[0].end - secrets[0].start == len(leaf.value):
        return whole
    value = Reading(leaf.value)
    reading = next((each for each in read_all(source) if each.text == value.text), None)
    if reading is None:
        return whole
    mapped = []
    for each in secrets:
        if (start := value.from_source(each.start)) < (end := value.from_source(each.end)):
            start, end = reading.to_source(start, end)
            mapped.append(replace(each, start=leaf.start + start, end=leaf.start + end))
    return mapped


def _place_in_lines(text: str, root: Path, spans: Iterable[Span], kind: str = "text") -> Iterator[Secret]:
    """Give each span a path in a text that does not parse: the first words of its line and of those it is nested in."""
    lines, parents = _line.finditer(text), [(-2, root)]
    line = None
    for start, end in sorted(spans):
        spend(4)
        while (line := line or next(lines, None)) and line.end() <= start:
            indent = -1 if line[2] == "[" else len(line[1])
            while parents[-1][0] >= indent:
                parents.pop()
            parent = parents[-1][1].item("#") if "#" in line[2] else parents[-1][1]
            parents.append((indent, parent.child(line[3])))
            line = None
        yield Secret(start, end, parents[-1][1].identity, text[start:end], kind)


def _place_known(content: str, leaves: list[Leaf] | None, spans: list[Span]) -> Iterator[Secret]:
    if not leaves:
        yield from _place_in_lines(content, ROOT, spans, "known")
        return
    places = sorted((each.leaf.start, each.place) for each in assign_roles(leaves))
    for start, end in spans:
        place = places[max(bisect_right(places, start, key=lambda each: each[0]) - 1, 0)][1]
        yield Secret(start, end, place, content[start:end], "known")


def _without_references(content: str, secrets: list[Secret]) -> Iterator[Secret]:
    """Yield the parts of the secrets around the references."""
    references = [found.span() for found in REFERENCE.finditer(content)]
    for each in secrets:
        number = bisect_right(references, each.start, key=lambda span: span[1])
        start, parts = each.start, []
        while number < len(references) and references[number][0] < each.end:
            parts.append((start, references[number][0]))
            start, number = references[number][1], number + 1
        if not parts:
            yield each
            continue
        for first, end in (*parts, (start, each.end)):
            if not _is_frame(content, first, end):
                yield Secret(first, end, each.place, content[first:end])


def _merge(content: str, secrets: list[Secret]) -> list[Secret]:
    """Return the secrets in order, with those that touch each other joined."""
    merged: list[Secret] = []
    for each in sorted(secrets, key=lambda each: (each.start, -each.end, each.kind == "known")):
        if not merged or each.start > merged[-1].end:
            if each.start < each.end:
                merged.append(each)
        elif each.end > merged[-1].end:
            merged[-1].end, merged[-1].value = each.end, ""
    for each in merged:
        each.value = each.value or content[each.start : each.end]
    return merged
