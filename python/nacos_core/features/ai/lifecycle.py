"""Rules that all kinds share: drafts, online and offline, labels, owner and visibility.

Each function returns a changed copy of a resource, or raises ``Refused``. There are no pipelines, so a submitted draft
is online at once.
"""

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import Final

import msgspec
from msgspec.structs import replace

from nacos_core.common.diagnostics import refusal
from nacos_core.domain.ai.archives import is_executable
from nacos_core.domain.ai.files import Files, Modes
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.errors import Denied
from nacos_core.features.ai.kind import Actor, Kind, check_word, rank
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.results.ai import Status

AI_VERSIONS_COUNT_MAX: Final = 1000
"""Versions of one resource."""
AI_VERSION_BYTES_MAX: Final = 32 * 1024 * 1024
"""All files of one version."""
AI_FILES_COUNT_MAX: Final = 2000
AI_ENTRIES_COUNT_MAX: Final = 100
"""Labels, tags and grants of one resource, each."""
AI_TEXT_CHARACTERS_MAX: Final = 2048
"""A description, or the message of a version. A longer description inside the files is cut for lists."""

LATEST: Final = "latest"

_read_numbers = re.compile(r"([0-9]+\.[0-9]+\.|v)([0-9]+)").fullmatch


def may_read(resource: Resource, actor: Actor) -> bool:
    """Return whether a user who has the permission for a resource also sees it."""
    return resource.scope != "PRIVATE" or actor.reads_all or _is_owner(resource, actor) or actor.user in resource.grants


def may_write(kind: Kind, resource: Resource, actor: Actor) -> bool:
    """Return whether a user who has the permission for a resource may also change it."""
    is_shared = kind.is_shared and resource.scope != "PRIVATE"
    return is_shared or _governs(resource, actor) or resource.grants.get(actor.user) == "rw"


def check_write(kind: Kind, resource: Resource, actor: Actor) -> None:
    """Raise ``Denied`` unless ``may_write``."""
    if not may_write(kind, resource, actor):
        raise Denied(f"User '{actor.user}' may not change the {kind.title} {resource.name}: ask its owner for a grant.")


def get_version(kind: Kind, resource: Resource, version: str) -> ResourceVersion:
    """Return a version, whatever its status."""
    found = resource.find(version)
    if found is None:
        raise kind.refuse_version(resource, version)
    return found


def get_draft(kind: Kind, resource: Resource) -> ResourceVersion:
    """Return the draft."""
    if resource.draft is None:
        raise Refused(Reason.NOT_FOUND, f"No editing draft exists for {kind.title}: {resource.name}")
    return resource.draft


def select(kind: Kind, resource: Resource, version: str = "", label: str = "") -> ResourceVersion:
    """Return the version for an administrator: by name, else by label, else the latest, else the newest."""
    if label and not version and label not in resource.labels:
        raise Refused(kind.version_absent, f"{kind.title} label not found: {resource.name}@{label}")
    newest = resource.versions[-1].name if resource.versions else ""
    return get_version(kind, resource, kind.spell_version(version) or resource.labels.get(label or LATEST, newest))


def resolve(kind: Kind, resource: Resource, version: str = "", label: str = "") -> ResourceVersion:
    """Return the version for an application, which must be online. An unknown label gives the latest, as in Nacos."""
    if not resource.is_enabled:
        raise Refused(kind.absent, f"{kind.title} is disabled: {resource.name}")
    name = kind.spell_version(version) or resource.labels.get(label) or resource.labels.get(LATEST, LATEST)
    found = get_version(kind, resource, name)
    if found.status != "online":
        raise Refused(kind.version_absent, f"{kind.title} version not online: {resource.name}@{name}")
    return found


def next_version(resource: Resource) -> str:
    """Return the name after the highest version of the form ``1.2.3`` or ``v1``; ``0.0.1`` for the first."""
    numbered = [found for each in resource.versions if (found := _read_numbers(each.name))]
    highest = max(numbered, key=lambda each: rank(each[0]), default=None)
    return "0.0.1" if highest is None else f"{highest[1]}{int(highest[2]) + 1}"


def add_version(
    kind: Kind,
    resource: Resource,
    actor: Actor,
    files: Files,
    version: str = "",
    *,
    message: str = "",
    status: Status = "draft",
    is_latest: bool = True,
    modes: Modes | None = None,
) -> Resource:
    """Add a version, by default that of its files or the next. It is the last of ``versions``."""
    version = version or kind.read_version(files) or next_version(resource)
    kind.check_version(version)
    if status == "draft" and resource.draft is not None:
        text = f"{kind.title} {resource.name} has the draft {resource.draft.name}: publish or delete it first"
        raise Refused(Reason.EXISTS, refusal("draft-exists", text, version=resource.draft.name))
    if resource.find(version) is not None:
        raise refuse_existing(kind, resource, version)
    if len(resource.versions) >= AI_VERSIONS_COUNT_MAX:
        text = f"has {len(resource.versions)} versions, the maximum: delete one first"
        raise Refused(Reason.INVALID, f"{kind.title} `{resource.name}` {text}")
    resource = replace(
        resource, versions=(*resource.versions, ResourceVersion(version, status, created_ms=actor.now_ms))
    )
    resource = settle(kind, resource, version if status == "online" and is_latest else "")
    return change_version(kind, resource, actor, files, version, message=message, modes=modes)


def refuse_existing(kind: Kind, resource: Resource, version: str) -> Refused:
    """Return the error for a new version whose name is taken."""
    text = f"{kind.title} version already exists: {resource.name}@{version}"
    return Refused(kind.version_exists, refusal("version-exists", text, version=version))


def change_version(
    kind: Kind,
    resource: Resource,
    actor: Actor,
    files: Files,
    version: str,
    *,
    message: str = "",
    modes: Modes | None = None,
) -> Resource:
    """Replace the files of a version, whatever its status. Without a message or modes, the present ones stay."""
    before = get_version(kind, resource, version)
    _check_text("message", message)
    size = sum(map(len, files.values()))
    if size > AI_VERSION_BYTES_MAX or len(files) > AI_FILES_COUNT_MAX:
        text = f"at most {AI_FILES_COUNT_MAX} files with {AI_VERSION_BYTES_MAX} bytes, got {len(files)} with {size}"
        raise Refused(Reason.INVALID, f"a version may have {text}")
    content = kind.prepare(resource, version, files)
    attributes, modes = dict(content.attributes), before.modes if modes is None else modes
    if content.description is not None:
        attributes["description"] = content.description[:AI_TEXT_CHARACTERS_MAX]
    found = ((path, each) for path, each in sorted(content.files.items()) if path in modes and kind.has_modes)
    if unusual := {path: modes[path] for path, each in found if modes[path] != is_executable({}, path, each)}:
        attributes["modes"] = msgspec.json.encode(unusual).decode()
    digest = _digest(version + attributes.get("modes", ""), content.files)
    after = replace(before, author=actor.user, message=message or before.message, updated_ms=actor.now_ms)
    return settle(kind, _with(resource, replace(after, md5=digest, attributes=attributes, files=content.files)))


def change_draft(
    kind: Kind, resource: Resource, actor: Actor, files: Files, version: str = "", *, message: str = ""
) -> Resource:
    """Replace the files of the draft. ``version``, if given, must be its name."""
    draft = get_version(kind, resource, version) if version else get_draft(kind, resource)
    if draft.status != "draft":
        raise Refused(Reason.INVALID, f"Current editing version is not draft: {version}")
    return change_version(kind, resource, actor, files, draft.name, message=message)


def remove_version(kind: Kind, resource: Resource, version: str) -> Resource:
    """Remove a version with its labels. The resource stays, even without versions."""
    gone = get_version(kind, resource, version)
    return settle(kind, replace(resource, versions=tuple(each for each in resource.versions if each is not gone)))


def remove(kind: Kind, resource: Resource, version: str = "") -> Resource | None:
    """Remove a version, or all. Return None if none is left."""
    rest = remove_version(kind, resource, version) if version else None
    return rest if rest is not None and rest.versions else None


def remove_draft(kind: Kind, resource: Resource) -> Resource:
    """Remove the draft, if there is one."""
    return resource if resource.draft is None else remove_version(kind, resource, resource.draft.name)


def publish(kind: Kind, resource: Resource, version: str, *, is_latest: bool = True) -> Resource:
    """Put a version online, whatever its status."""
    resource = _with(resource, replace(get_version(kind, resource, version), status="online"))
    return settle(kind, resource, version if is_latest else "")


def take_offline(kind: Kind, resource: Resource, version: str) -> Resource:
    """Keep a published version, but give it to no application."""
    found = get_version(kind, resource, version)
    if found.status == "draft":
        raise Refused(Reason.INVALID, f"A draft cannot go offline: {version}")
    return settle(kind, _with(resource, replace(found, status="offline")))


def set_labels(kind: Kind, resource: Resource, labels: Mapping[str, str]) -> Resource:
    """Replace all labels. ``latest`` stays unless it is given, and then it must name an online version."""
    _check_count("labels", len(labels))
    for label, version in labels.items():
        check_word("label", label)
        status = get_version(kind, resource, version).status
        if status == "draft" or (label == LATEST and status != "online"):
            raise Refused(Reason.INVALID, f"Label '{label}' cannot point to {status} version: {version}")
    return settle(kind, replace(resource, labels=dict(labels)), labels.get(LATEST) or resource.labels.get(LATEST, ""))


def describe(resource: Resource, description: str | None = None, tags: Iterable[str] | None = None) -> Resource:
    """Set the description and the tags. None keeps a value."""
    if description is not None:
        _check_text("description", description)
        resource = replace(resource, description=description)
    if tags is not None:
        resource = replace(resource, tags=tuple(dict.fromkeys(tags)))
        _check_count("tags", len(resource.tags))
        for each in resource.tags:
            check_word("tag", each)
    return resource


def description_of(resource: Resource) -> str:
    """Return the description for lists: its own, else that in the files of the latest or the newest version."""
    shown = resource.latest or (resource.versions[-1] if resource.versions else None)
    return resource.description or ("" if shown is None else shown.attributes.get("description", ""))


def set_scope(resource: Resource, actor: Actor, scope: str) -> Resource:
    """Set who sees a resource. A user who makes a resource without an owner private becomes its owner."""
    if scope.upper() not in ("PUBLIC", "PRIVATE"):
        raise Refused(Reason.INVALID, f"the scope must be PUBLIC or PRIVATE, got {scope[:20]!r}")
    _check_governs(resource, actor)
    if scope.upper() == "PUBLIC":
        return replace(resource, scope="PUBLIC")
    return replace(resource, scope="PRIVATE", owner=resource.owner or actor.user)


def set_owner(resource: Resource, actor: Actor, owner: str) -> Resource:
    """Hand a resource over to another user."""
    _check_governs(resource, actor)
    check_word("owner", owner)
    return replace(resource, owner=owner)


def set_grant(resource: Resource, actor: Actor, user: str, action: str) -> Resource:
    """Let a user read (``r``) or also change (``rw``) a resource. An empty action takes the grant back."""
    _check_governs(resource, actor)
    check_word("user name", user)
    grants = {name: each for name, each in resource.grants.items() if name != user} | ({user: action} if action else {})
    _check_count("grants", len(grants))
    return replace(resource, grants=grants)


def _governs(resource: Resource, actor: Actor) -> bool:
    is_free = not resource.owner and resource.scope != "PRIVATE"
    return actor.is_administrator or is_free or _is_owner(resource, actor)


def _is_owner(resource: Resource, actor: Actor) -> bool:
    return bool(actor.user) and actor.user == resource.owner


def _check_governs(resource: Resource, actor: Actor) -> None:
    if not _governs(resource, actor):
        raise Denied(f"Only the owner of {resource.name} or an administrator may change its owner, scope and grants.")


def _with(resource: Resource, version: ResourceVersion) -> Resource:
    versions = tuple(version if each.name == version.name else each for each in resource.versions)
    return replace(resource, versions=versions)


def settle(kind: Kind, resource: Resource, latest: str = "") -> Resource:
    """Drop the labels of removed versions, and let ``latest`` name an online version if there is one."""
    names, online = {each.name for each in resource.versions}, resource.online
    labels = {label: name for label, name in resource.labels.items() if name in names and label != LATEST}
    latest = latest or resource.labels.get(LATEST, "")
    if online:
        labels[LATEST] = latest if any(each.name == latest for each in online) else kind.choose_latest(online).name
    return replace(resource, labels=labels)


def _digest(version: str, files: Files) -> str:
    digest = hashlib.md5(version.encode(), usedforsecurity=False)
    for path, content in sorted(files.items()):
        digest.update(f"\0{path}\0{len(content)}\0".encode())
        digest.update(content)
    return digest.hexdigest()


def _check_text(meaning: str, text: str) -> None:
    if len(text) > AI_TEXT_CHARACTERS_MAX:
        limit = f"at most {AI_TEXT_CHARACTERS_MAX} are allowed"
        raise Refused(Reason.INVALID, f"the {meaning} has {len(text)} characters, {limit}")


def _check_count(meaning: str, count: int) -> None:
    if count > AI_ENTRIES_COUNT_MAX:
        raise Refused(Reason.INVALID, f"a resource may have {AI_ENTRIES_COUNT_MAX} {meaning}, got {count}")
