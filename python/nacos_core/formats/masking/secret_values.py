"""Finds the secrets in a content: by its structure if it parses, and otherwise by patterns (reference/masking.md)."""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator
from functools import partial
from typing import Final, NamedTuple

import msgspec

from nacos_core.formats.masking import effort
from nacos_core.formats.masking.effort import TooMuchWork, limited, spend
from nacos_core.formats.masking.known_texts import Reading, Span, find_known, read_all
from nacos_core.formats.masking.leaf import Leaf
from nacos_core.formats.masking.leaves import read_leaves, read_piece_leaves
from nacos_core.formats.masking.prose import find_in_prose, find_sentence
from nacos_core.formats.masking.roles import PLACEHOLDER, Judged, Ties, are_tied, assign_roles, find_ties
from nacos_core.formats.masking.secret_names import ROOT, Path, Role, is_secret, is_secret_name
from nacos_core.formats.masking.secret_patterns import has_hint, scan_text
from nacos_core.formats.memo import Memo
from nacos_core.formats.pieces import cut
from nacos_core.formats.references import REFERENCE, blank_references

UNREAD: Final = "unread"
"""The kind of a secret that is the whole content, because its search would take too long."""
REMEMBERED_BYTES_MAX: Final = 12 * 1024 * 1024
"""Memory for the secrets of the last contents and of their pieces (see ``formats/pieces.py``)."""
_DEPTH_MAX: Final = 4
"""A document that is nested in more values or comments counts as a secret, because each level reads it again."""
_TRAILER_DISTANCE_CHARACTERS: Final = 80
"""A comment that is further away is not checked for standing in the line of a value."""

_is_former_secret = re.compile(r"\A\s*+[!-~]++\Z|(?<![!-~])(?!http)(?=[!-~]{5})[!-/:-~]*+\d").search
_is_remark = re.compile(
    r"(?i)\s*+(?:db|dev|prod|production|staging|local|primary|replica|main|database|required|optional|todo|fixme|"
    r"rotated|old|new|shared|read-?only|vault|\d{4}-\d\d-\d\d)"
).fullmatch
"""Words that people write beside a password, and that nobody has as one."""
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


class _Searched(NamedTuple):
    """The result for one piece of a content."""

    secrets: list[Secret]
    ties: Ties | None
    """None if only a search of the whole content is certain."""
    steps_count: int


_contents: Final = Memo[list[Secret]](REMEMBERED_BYTES_MAX // 3)
_pieces: Final = Memo[_Searched](REMEMBERED_BYTES_MAX * 2 // 3)


def find_secrets(content: str, type: str) -> list[Span]:
    """Return the places of all secrets in order. They do not overlap. Quotes around a secret are outside of it."""
    return [(each.start, each.end) for each in read_secrets(content, type)]


def read_secrets(content: str, type: str, known: Collection[str] = ()) -> list[Secret]:
    """Return the same secrets with their paths and values, and also the places of the known texts.

    A content whose search takes too many steps is one secret of the kind ``UNREAD``. Callers share the result.
    """
    key = content, type, frozenset(known)
    return _contents.find(key, partial(_search, *key), partial(_weigh, content, *known))


def _weigh(*found: str | list[Secret]) -> int:
    """Estimate the bytes of texts and of secrets, whose values repeat a part of those."""
    return sum(len(each) * (3 if isinstance(each, str) else 200) for each in found)


def _search(content: str, type: str, known: Collection[str]) -> list[Secret]:
    try:
        with limited(effort.STEPS_COUNT_MAX):
            return _read_secrets(content, type, known)
    except TooMuchWork:
        return [Secret(0, len(content), 0, content, UNREAD)]


def _read_secrets(content: str, type: str, known: Collection[str]) -> list[Secret]:
    spend(4 * content.count("${{"))
    text, spans = blank_references(content), sorted(find_known(content, known))
    secrets = None if spans else _join_pieces(text, type)
    leaves = None
    if secrets is None:
        leaves = read_leaves(text, type)
        secrets = _scan(text, type, leaves, ROOT, 0)
    secrets = list(_without_explanations(text, secrets))
    if text != content:
        secrets = list(_without_references(content, _merge(content, secrets)))
    if spans:
        secrets += _place_known(content, leaves, spans)
    return _merge(content, secrets)


def _join_pieces(text: str, type: str) -> list[Secret] | None:
    """Return the secrets of all pieces, or None unless they are those of the whole. Use at most half of the steps."""
    secrets, ties, steps_count = list[Secret](), list[Ties](), 0
    for piece in cut(text, type):
        search = partial(_search_piece, piece.text, type, effort.STEPS_COUNT_MAX // 2 - steps_count)
        try:
            found = _pieces.find((piece.text, type), search, partial(_weigh_piece, piece.text))
        except TooMuchWork:
            return None
        steps_count += found.steps_count
        if found.ties is None or steps_count > effort.STEPS_COUNT_MAX // 2:
            return None
        ties.append(found.ties)
        shift = piece.start - piece.head_count
        for each in found.secrets:
            if each.start >= piece.head_count:
                secrets.append(msgspec.structs.replace(each, start=each.start + shift, end=each.end + shift))
    if not ties or are_tied(ties):
        return None
    spend(steps_count)
    return secrets


def _search_piece(text: str, type: str, steps_count: int) -> _Searched:
    with limited(steps_count) as budget:
        leaves = read_piece_leaves(text, type)
        judged = assign_roles(leaves or [])
        secrets, ties = _scan_leaves(text, type, judged, 0), None if leaves is None else find_ties(judged)
    return _Searched(secrets, ties, steps_count - budget.steps_count)


def _weigh_piece(text: str, found: _Searched) -> int:
    return _weigh(text, found.secrets) + 100 * sum(map(len, found.ties or ()))


def _scan(text: str, type: str, leaves: list[Leaf] | None, root: Path, depth: int) -> list[Secret]:
    if leaves is None:
        return list(_place_in_lines(text, root, scan_text(text, type)))
    return _scan_leaves(text, type, assign_roles(leaves), depth)


def _scan_leaves(text: str, type: str, judged: list[Judged], depth: int) -> list[Secret]:
    secrets: list[Secret] = []
    trailed_at = -1
    """The end of the last value of a secret's key. A comment in the same line often has its former value."""
    for each in judged:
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
    if "\n" not in text[value_end : comment.start] and _is_former_secret(line) and not _is_remark(line):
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


def _without_explanations(text: str, secrets: list[Secret]) -> Iterator[Secret]:
    """Read a comment such as ``# token lifetime, unit: seconds`` as a sentence, and not as a key with its value."""
    for each in secrets:
        start = find_sentence(text, (each.start, each.end), is_in_comment=each.is_in_comment)
        if start is None:
            yield each
            continue
        rest = text[each.end : each.end + _TRAILER_DISTANCE_CHARACTERS].partition("\n")[0]  # such as a host
        for span in find_in_prose(text[start : each.end] + rest):
            first, end = (start + at for at in span)
            if first == each.start:  # the parser knows its end better
                yield each
            elif first < each.end:
                yield Secret(first, end, each.place, text[first:end], is_in_comment=each.is_in_comment)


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
            before, sign, remark = content[first:end].partition(" #")
            if not _is_frame(content, first, first + len(before) if sign and _is_remark(remark) else end):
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
