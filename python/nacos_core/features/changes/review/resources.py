"""Finds out what a change of the AI registry means for clients, and which difference its reviewer gets."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core.domain.ai.files import Files
from nacos_core.features.ai import state as ai
from nacos_core.features.changes.review.edits import Edit, find_edits
from nacos_core.features.config.versions import Version

if TYPE_CHECKING:
    from nacos_core.features.ai.commands import ChangeResource
    from nacos_core.replication.state_machine import StateMachine

NamedFiles: TypeAlias = list[tuple[str, bytes | None]]
"""The content of a ``Version`` in the edit of a resource. The files of both sides form pairs. None: it is absent."""

_EXEMPTING_GROUPS: Final = {"prompt": "nacos-ai-prompt", "mcp": "mcp-server"}
"""These kinds are exempt with the group of their configurations, all others with the group of their permissions."""
_SHOWN_ATTRIBUTES: Final = ("modes", "address", "port")
"""The other attributes of a version repeat its files."""


class ResourceChange:
    """A resource before and after a command.

    Members use this class while they apply the log, so a change of its results needs a new cluster version.
    """

    def __init__(self, state: StateMachine, command: ChangeResource) -> None:
        self._state, self._command, self._resources = state, command, state[ai.Resources]
        self._key = command.key
        self._before = self._resources.get(self._key) or _find_plain_server(command)
        self._after = command.resource

    @property
    def is_outdated(self) -> bool:
        """Whether the resource has changed since the command was built. The command then has no effect."""
        return self._command.revision != (0 if self._before is None else self._before.revision)

    @property
    def exempting_group(self) -> str:
        """The group that a protection names to exempt this kind of resources."""
        return _EXEMPTING_GROUPS.get(self._command.kind, f"ai-{self._command.kind}")

    @property
    def is_of_public_prompt(self) -> bool:
        """Whether the resource is a prompt that all its readers get, before or after the change."""
        return any(map(_is_public_prompt, (self._before, self._after)))

    def concerns_clients(self) -> bool:
        """Return whether clients would notice the change. They get no draft, and nothing of a disabled resource."""
        return self._read_served(self._before) != self._read_served(self._after)

    def list_edits(self) -> list[Edit]:
        """Return the edit of the resource, then those of the configurations that store an MCP server.

        The copy of a prompt is left out: it only follows the resource.
        """
        stored = find_edits(self._state, [self._command]) if self._command.kind == "mcp" else []
        return [self._build_edit(), *stored]

    def _build_edit(self) -> Edit:
        """Return the difference: all settings, and the files that clients would get instead of the present ones."""
        old_files: NamedFiles = []
        new_files: NamedFiles = []
        for old, new in self._pair_versions():
            old_contents = {} if old is None else self._read_files(old)
            new_contents = self._read_files(new)
            for path in sorted(old_contents.keys() | new_contents.keys()):
                if old_contents.get(path) != new_contents.get(path):
                    old_files.append((f"{(old or new).name}/{path}", old_contents.get(path)))
                    new_files.append((f"{new.name}/{path}", new_contents.get(path)))
        return Edit(
            key=(self._command.namespace, f"ai-{self._command.kind}", self._command.name),
            action="ai.change",
            release="",
            before=self._build_side(self._before, old_files),
            after=self._build_side(self._after, new_files),
        )

    def _build_side(self, resource: ai.Resource | None, files: NamedFiles) -> Version | None:
        if resource is None:
            return None
        fields = _list_fields(resource, resource.versions)
        if self._before is not None:  # equal on both sides, so it is not shown; a later change outdates the request
            fields["revision"] = str(self._before.revision)
        return Version(msgspec.msgpack.encode(files), fields)

    def _pair_versions(self) -> Iterator[tuple[ai.ResourceVersion | None, ai.ResourceVersion]]:
        """Yield each version that clients would get, after the one that they get now under its name or label."""
        before, after = self._before, self._after
        if after is None or not after.is_enabled:
            return
        if before is None or not before.is_enabled or (before.is_private and not after.is_private):
            yield from ((None, each) for each in after.online)  # they may never have been reviewed
            return
        served = {each.name: each for each in before.online}
        for new in after.online:
            for name in _list_replaced_names(before, after, new.name):
                yield from self._pair(served.get(name), new, is_served=new.name in served)

    def _pair(
        self, old: ai.ResourceVersion | None, new: ai.ResourceVersion, *, is_served: bool
    ) -> Iterator[tuple[ai.ResourceVersion | None, ai.ResourceVersion]]:
        """Yield the sides to compare, unless the edits of configurations show them.

        Args:
            is_served: clients get the new version already.
        """
        if self._is_in_configurations(new):
            return
        if old is None or not self._is_in_configurations(old):
            yield old, new
        elif not is_served:  # the old files are not here, so the new ones are shown whole
            yield None, new

    def _is_in_configurations(self, version: ai.ResourceVersion) -> bool:
        """Return whether this is a version of a public MCP server. The edits of its configurations show its files."""
        return not self._read_files(version)

    def _read_files(self, version: ai.ResourceVersion) -> Files:
        return self._resources.files(self._key, version.name) if version.files is None else version.files

    def _read_served(self, resource: ai.Resource | None) -> object:
        if resource is None or not _is_served(resource):
            return None
        online = resource.online
        return _list_fields(resource, tuple(online)), [self._read_files(each) for each in online]

    def _read_public_latest(self, resource: ai.Resource | None) -> object:
        if resource is None or resource.latest is None or not _is_public_prompt(resource):
            return None
        return resource.latest.name, self._read_files(resource.latest)


def _list_replaced_names(before: ai.Resource, after: ai.Resource, name: str) -> list[str]:
    """Return the versions that clients get now where they would get the one with this name."""
    latest = before.labels.get("latest", "")
    replaced = {before.labels.get(label) or latest for label, labeled in after.labels.items() if labeled == name}
    if any(each.name == name for each in before.online):
        replaced.add(name)
    return sorted(replaced) or [latest]


def read_files(side: Version | None) -> NamedFiles:
    """Return the files of one side of the edit of a resource."""
    return [] if side is None else msgspec.msgpack.decode(side.content, type=NamedFiles)


def is_visible(edit: Edit, user: str) -> bool:
    """Return whether a user who has the permission for a resource sees it, before or after an edit."""
    return any(
        side.fields["scope"] != "PRIVATE" or side.fields.get("owner") == user or f"grant {user}" in side.fields
        for side in (edit.before, edit.after)
        if side is not None
    )


def _is_served(resource: ai.Resource) -> bool:
    return resource.is_enabled and bool(resource.online)


def _is_public_prompt(resource: ai.Resource | None) -> bool:
    return resource is not None and resource.kind == "prompt" and not resource.is_private and _is_served(resource)


def _find_plain_server(command: ChangeResource) -> ai.Resource | None:
    """Return a stand-in for an MCP server that so far exists only as configurations; None if there is no such server.

    It has the online versions of the command: the edits of the configurations show how those change.
    """
    after = command.resource
    if command.kind != "mcp" or after is None:
        return None
    exists = bool(after.online if command.transaction is None else command.transaction.md5)
    if not exists:
        return None
    labels = {} if after.latest is None else {"latest": after.latest.name}
    versions = tuple(msgspec.structs.replace(each, files=None) for each in after.online)
    return ai.Resource(command.namespace, command.kind, command.name, labels=labels, versions=versions)


def _list_fields(resource: ai.Resource, versions: tuple[ai.ResourceVersion, ...]) -> dict[str, str]:
    """Return the settings of a resource, and the status of some of its versions. No value is empty."""
    fields = {
        "name": resource.name,
        "scope": resource.scope,
        "owner": resource.owner,
        "enabled": str(resource.is_enabled).lower(),
        "description": resource.description,
        "tags": ", ".join(resource.tags),
        **{f"grant {user}": action for user, action in resource.grants.items()},
        **{f"label {label}": version for label, version in resource.labels.items()},
    }
    for each in versions:
        fields[f"version {each.name}"] = each.status
        fields |= {f"version {each.name} {name}": each.attributes.get(name, "") for name in _SHOWN_ATTRIBUTES}
    return {name: text for name, text in sorted(fields.items()) if text}
