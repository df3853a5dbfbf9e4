"""The objections to one content. A node raises them for its own writers, and the client in the place of Nacos."""

import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, Key
from nacos_core.common.objections import Objection, Typed
from nacos_core.common.wording import Parameter, action
from nacos_core.domain.values.references import list_fillable
from nacos_core.formats.content_types import DEFAULT_TYPE, find_keyed_format, format_of

if TYPE_CHECKING:
    from nacos_core.domain.config.archive import Archive
    from nacos_core.results.config import Name

ENCRYPTED_PREFIX: Final = "cipher-"
"""Clients with an encryption plugin encrypt the configurations whose data id starts with it."""
LINE_BYTES_MAX: Final = 4096
"""Nobody types a longer line."""
CONFLICT_MARKS: Final = re.compile(r"^<{7} .*$\n(?:(?!<{7} ).*\n)*?>{7} ", re.MULTILINE)

_REFERENCES_COUNT_MAX: Final = 10
_RELATIVE_PATH: Final = re.compile(r"@?\.\.?[/\\]\S+|@[\w/~-]\S*\.[a-z]+")
"""The at sign is how curl names a file."""
_PATH: Final = re.compile(r"(?:[A-Z]:)?[\w./\\~-]+\.[a-z]+")
_SETTING: Final = re.compile(r"([\w.@\[\]-]+)\s*(?:=(?!=*\Z)|:\s)")
"""``KEY=VALUE`` or ``KEY: VALUE``. Base64 ends with the same sign as the first."""


def name_config(key: Key) -> str:
    """Return a name that tells the items of an apply apart. A common file is one item in each of its namespaces."""
    return key[2] if key[:2] == (DEFAULT_NAMESPACE, DEFAULT_GROUP) else "/".join(key)


def object_to_line(
    key: Key, type: str, new: str, old: str, typed: Typed, *, may_view: bool = True
) -> Iterator[Objection]:
    """Object to a content that a person has typed, and has probably meant as the name of a file or as one key.

    These are guesses. They would stop a script one night, so they never concern a file, stdin or a program.

    Args:
        old: the content that it replaces; empty if there is none.
        may_view: False keeps the keys and the length of that content from the writer.
    """
    line, data_id, item = new.strip(), key[2], "/".join(key)
    if "\n" in line or len(line) > LINE_BYTES_MAX:
        return
    has_keys = find_keyed_format(data_id, type) is not None
    if typed == "path" or _RELATIVE_PATH.fullmatch(line) or (has_keys and _PATH.fullmatch(line)):
        if not (may_view and (_RELATIVE_PATH.fullmatch(old.strip()) or _PATH.fullmatch(old.strip()))):
            text = f"clients would get the text {line} as {data_id}, and not a file"
            content = Parameter("content", option=f"--file {line.removeprefix('@')}")
            yield Objection.of("replaces-content", text, t"give the text of the file with {content}", item)
    elif _drops_settings(line, old, has_keys=has_keys, may_view=may_view):
        lines_count = sum(1 for each in old.splitlines() if each.strip())
        lost = f"all {lines_count} lines" if may_view and lines_count > 1 else "the whole content"
        remedy = t"{action('config key set', data_id, rest='KEY VALUE')} changes one key, and keeps the others"
        remedy = remedy if has_keys else t"give all settings with {Parameter('content', option='--file')}"
        yield Objection.of("replaces-content", f"this one line replaces {lost} of {data_id}", remedy, item)


def _drops_settings(line: str, old: str, *, has_keys: bool, may_view: bool) -> bool:
    if line.startswith(("{", "[", "<")):  # a whole document may fit into one line
        return line.startswith("{") and line.count('":') == 1 and old.count('":') > 1
    kept = [each.strip() for each in old.splitlines() if each.strip()]
    settings = list(filter(None, map(_SETTING.match, kept)))
    if len(kept) != 1:  # the official clients store settings as text, also under a name without an extension
        return bool(kept) and (has_keys or len(settings) * 2 > len(kept))
    setting = _SETTING.match(line)
    return bool(may_view and setting and (setting[1] != settings[0][1] if settings else old.count('":') > 1))


def object_to_references(key: Key, type: str, new: str, old: str) -> Iterator[Objection]:
    """Object to a content that is no template, but has a reference that the plain content ``old`` did not have."""
    format = format_of(key[2], type)
    if added := sorted(set(list_fillable(new, format)) - set(list_fillable(old, format))):
        reference = ", ".join(f"${{{{ {each[3:-2]} }}}}" for each in added[:_REFERENCES_COUNT_MAX])
        reference += ", ..." if len(added) > _REFERENCES_COUNT_MAX else ""
        text = f"{name_config(key)} is no template, so clients would get {reference} as it is written"
        fill, keep = Parameter("values", True), Parameter("values", False)
        remedy = t"{fill} fills it in, and {keep} keeps the text (in a folder: `values: true` or `false`)"
        yield Objection.of("unfilled-reference", text, remedy, "/".join(key), {"reference": reference})


def object_to_conflict(key: Key, new: str, old: str) -> Iterator[Objection]:
    """Object to the marks of a merge conflict that ``old`` did not have. In properties they are no error of syntax."""
    if CONFLICT_MARKS.search(new) and not CONFLICT_MARKS.search(old):
        text = f"{name_config(key)} has the marks of a merge conflict"
        yield Objection("conflict-marks", text, "keep the right lines between <<<<<<< and >>>>>>>", "/".join(key))


def object_to_plain_text(key: Key) -> Iterator[Objection]:
    """Object to a new configuration without an encrypted data key if its name promises an encryption."""
    if key[2].startswith(ENCRYPTED_PREFIX):
        text = f"the name {name_config(key)} promises an encryption, but its content would be stored as plain text"
        remedy = "publish it with a client that has the encryption plugin, or move its passwords into secrets"
        yield Objection("unencrypted", text, remedy, "/".join(key))


def object_to_syntax(key: Key, type: str, why: str) -> Objection:
    """Return the objection to a content that does not parse."""
    remedy = f"correct it, or give it the type {DEFAULT_TYPE} if its readers take another syntax"
    text = f"{name_config(key)} is not valid {type}: {why}"
    return Objection("invalid-syntax", text, remedy, "/".join(key), {"type": type, "why": why})


def object_to_namespace(namespace: str, why: str) -> Objection:
    """Return the objection to a write into a namespace that does not exist."""
    remedy = t"correct the id, or run {action('namespace add', namespace)}"
    return Objection.of("unknown-namespace", why, remedy, arguments={"namespace": namespace})


def object_to_omissions(archive: Archive, invalid: Iterable[Name] = ()) -> list[Objection]:
    """Return an objection for each file of an archive that an import would leave out, also for the invalid ones."""
    from nacos_core.domain.config.archive_names import is_system_file

    reasons = {f"{each.group}/{each.data_id}": each.why for each in archive.absent}
    reasons |= {f"{each.group}/{each.data_id}".lstrip("/"): each.message for each in invalid}
    for entry in archive.unrecognized:
        if not is_system_file(entry) and entry.rpartition(" ")[2] not in reasons:
            reasons[entry] = "it is no configuration, or .metadata.yml lacks it"
    remedy = "correct the archive"
    return [
        Objection("omits-files", f"the import would leave out {name} ({why})", remedy, arguments={"name": name})
        for name, why in reasons.items()
    ]
