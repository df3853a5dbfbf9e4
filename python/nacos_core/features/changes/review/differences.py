"""Shows the edits of a request to its reviewer."""

import hashlib
from collections.abc import Collection
from contextlib import suppress
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai import rules
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.resources import read_files
from nacos_core.features.config.versions import DATA_KEY, Version
from nacos_core.formats.difference import unified
from nacos_core.formats.masking import hiding
from nacos_core.results.reviews import ChangedField, ReviewedChange

_MCP_GROUPS: Final = (rules.VERSIONS_GROUP, rules.SPECIFICATIONS_GROUP, rules.TOOLS_GROUP, rules.RESOURCES_GROUP)


def measure(edit: Edit) -> int:
    """Return the number of bytes that ``show`` has to compare."""
    return sum(len(each.content) + len(each.fields.get("schema", "")) for each in (edit.before, edit.after) if each)


def show(edit: Edit, reveals: bool, known: Collection[str] = ()) -> ReviewedChange:
    """Return the difference of an edit. Secrets are hidden unless ``reveals``, and so are the texts ``known``."""
    old, new = (each or Version(b"", {}) for each in (edit.before, edit.after))
    if edit.resource_kind:
        difference = _compare_resources(edit, reveals, known)
    elif edit.is_of_value:
        difference = _compare_values(edit, reveals, known)
    else:
        difference = _compare_contents(*edit.key[1:], old, new, reveals, known)
    return ReviewedChange(
        *edit.key,
        action=edit.action,
        gray_name=edit.release,
        existed=edit.before is not None or edit.action == "value.fill",
        remains=edit.after is not None or edit.action == "value.fill",
        fields=_compare_fields(old, new, reveals) if edit.after or edit.resource_kind else [],
        difference=difference,
        kind=edit.resource_kind,
    )


def _compare_fields(old: Version, new: Version, reveals: bool) -> list[ChangedField]:
    fields = []
    for name in sorted((old.fields.keys() | new.fields.keys()) - {"revision"}):
        before, after = old.fields.get(name, ""), new.fields.get(name, "")
        if before == after:
            continue
        if name == DATA_KEY and not reveals:
            before, after = before and hiding.MASK, after and hiding.MASK
        elif name == "schema" and not reveals:  # it can have defaults and constants
            before, after = hiding.hide_pair(before, after, "json", "schema")
        fields.append(ChangedField(name, before, after))
    return fields


def _compare_contents(
    group: str, data_id: str, old: Version, new: Version, reveals: bool, known: Collection[str]
) -> str:
    contents = _indent(old.content, new.content) if group in _MCP_GROUPS else (old.content, new.content)
    before, after = (each.decode(errors="replace") for each in contents)
    old_type, names = old.fields.get("type", ""), (f"{data_id} before", f"{data_id} after")
    type = new.fields.get("type", old_type)
    return hiding.hidden_difference(before, after, type, data_id, *names, old_type, known, reveals=reveals)


def _compare_values(edit: Edit, reveals: bool, known: Collection[str]) -> str:
    """Return the difference of a value. A secret is always a mask, which says nothing about its text."""
    name = edit.key[2]
    is_secret = any("secret" in each.fields for each in (edit.before, edit.after) if each)
    before, after = (None if each is None else each.content.decode() for each in (edit.before, edit.after))
    if is_secret or not reveals:
        is_changed = is_secret or before != after
        before, after = (
            None if text is None else hiding.MASK if is_secret else hiding.hide_value(name, text, known)
            for text in (before, after)
        )
        if is_changed and before == after:
            after = f"{after} (changed)"
    lines = ("" if text is None else f"{text}\n" for text in (before, after))
    return unified(next(lines), next(lines), f"{name} before", f"{name} after", reveals=reveals)


def _compare_resources(edit: Edit, reveals: bool, known: Collection[str]) -> str:
    new_files = read_files(edit.after)
    old_files = read_files(edit.before) or [(name, None) for name, _ in new_files]
    parts = []
    for (old_name, old), (new_name, new) in zip(old_files, new_files, strict=True):
        contents = (old or b"", new or b"")
        contents = _indent(*contents) if edit.resource_kind in ("mcp", "agent") else contents
        before, after = (_read_text(each, reveals) for each in contents)
        names = ("/dev/null" if old is None else old_name, "/dev/null" if new is None else new_name)
        difference = hiding.hidden_difference(before, after, "", "", *names, known=known, reveals=reveals)
        parts.append(difference or "--- {}\n+++ {}\n".format(*names))  # an empty file has no lines
    return "".join(parts)


def _indent(old: bytes, new: bytes) -> tuple[bytes, bytes]:
    """Indent two documents of an MCP server or an agent, which are stored in one line, unless they become equal."""
    with suppress(*DECODING_ERRORS):
        before, after = (each and msgspec.json.format(each) + b"\n" for each in (old, new))
        if before != after:
            return before, after
    return old, new


def _read_text(content: bytes, reveals: bool) -> str:
    """Return a text, or describe a binary file. Its size and digest can confirm a guess, and digests get hidden."""
    try:
        return content.decode()
    except UnicodeDecodeError:
        size = f" of {len(content)} bytes" if reveals else ""
        return f"binary file{size} with SHA-256 {hashlib.sha256(content).hexdigest()}\n"
