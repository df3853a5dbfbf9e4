"""``client.ai``."""

import os
from collections.abc import Awaitable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final, Literal, TypeAlias, Unpack

import msgspec

from nacos_core.client.administration.ai_versions import check_prompt_name, list_warnings, read_version, save_files
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import Remote, encode
from nacos_core.client.administration.terms import Change, Terms, submittable
from nacos_core.client.answers import decode
from nacos_core.client.errors import ClientError, NotFound
from nacos_core.client.paging import RESOURCES
from nacos_core.client.resources import PAGE_COUNT, PATH, RemoteResource
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.items import Items
from nacos_core.common.wording import Message, Parameter, action, join
from nacos_core.errors import InvalidParameter, SettingsError
from nacos_core.results.ai import MAIN_FILES, AiContent, AiResource, AiSummary, Kind, SentVersion, Status

Grant: TypeAlias = Literal["r", "rw", "none"]

_LACK: Final = "this server has no AI registry: it is Nacos, or runs with --ai off"


class AiRegistry:
    """The MCP servers, agent cards, prompts, skills and agent specs of a namespace. Direct changes have no id."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote.lacking(_LACK)

    def list(self, kind: Kind | None = None, *, name: str = "") -> Items[AiSummary]:
        """Iterate over the resources, or over those whose names contain ``name``."""
        filters = {"namespaceId": self._remote.namespace, "resourceType": kind or "", "name": name}
        return self._remote.pages(f"{PATH}/list", RESOURCES, partial(decode, type=AiSummary), PAGE_COUNT, **filters)

    async def get(self, kind: Kind, name: str) -> AiResource:
        """Return the settings and the versions of a resource."""
        return decode(await self._remote.explain(self._open(kind, name, {}).request("GET")), AiResource)

    async def read(self, kind: Kind, name: str, *, version: str | None = None, label: str | None = None) -> AiContent:
        """Return a version with its files: by default the latest, or the newest if none is online."""
        request = self._open(kind, name, {}).request("GET", "/version", version=version, label=label)
        return decode(await self._remote.explain(request), AiContent)

    async def save(
        self,
        kind: Kind,
        name: str,
        folder: str | os.PathLike[str],
        *,
        version: str | None = None,
        label: str | None = None,
        file: str | None = None,
    ) -> AiContent:
        """Write the files of a version, or one of them, into a new or empty folder. Return what was written."""
        found = await self.read(kind, name, version=version, label=label)
        if (wanted := file or MAIN_FILES[kind]) not in (paths := [each.path for each in found.files]):
            raise NotFound(f"{name} {found.version} has no file {wanted}, but {', '.join(paths)}")
        found.files = [each for each in found.files if not file or each.path == file]
        save_files(found.files, Path(folder))
        return found

    async def diff(self, kind: Kind, name: str, old: str, new: str | None = None, *, reveal: bool = False) -> str:
        """Compare two versions, or one with the latest.

        The result has only the changed lines, with masks for passwords. With ``reveal``, it is that of ``diff -u``.
        """
        from nacos_core.formats.masking.hiding import hidden_difference  # it takes long to import

        versions = [await self.read(kind, name, version=each) for each in (old, new)]
        before, after = sides = [{file.path: file.data for file in each.files} for each in versions]
        parts = []
        for path in sorted(each for each in before | after if before.get(each) != after.get(each)):
            old_name, new_name = (
                f"{each.version}/{path}" if path in files else "/dev/null"
                for each, files in zip(versions, sides, strict=True)
            )
            try:
                old_text, new_text = (_text_of(kind, each.get(path, b"")) for each in sides)
                shown = hidden_difference(old_text, new_text, "", "", old_name, new_name, reveals=reveal)
                parts.append(shown or f"Files {old_name} and {new_name} differ\n")
            except UnicodeDecodeError:
                parts.append(f"Binary files {old_name} and {new_name} differ\n")
        return "".join(parts)

    @submittable
    async def publish(
        self,
        kind: Kind,
        path: str | os.PathLike[str],
        *,
        name: str | None = None,
        version: str | None = None,
        status: Status = "online",
        overwrite: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[SentVersion]:
        """Add a version from a file, a folder or a zip archive. Files that may hold secrets are skipped.

        Args:
            name, version: by default those in the files. A prompt has the name of ``path``, and the next version.
            overwrite: replace the present draft.
        """
        is_named_by_file = kind == "prompt" and not name
        selection, name, version = read_version(kind, Path(path), name, version)
        warnings: list[Message] = []
        if is_named_by_file and await self._find(kind, name):
            warnings.append(check_prompt_name(Path(path), name))
        options = {
            "version": version,
            "status": status,
            "message": terms.get("message") or None,
            "overwrite": overwrite,
        }
        version = await self._remote.explain(
            self._open(kind, name, terms, has_message=True).add(selection.files, modes=selection.modes, **options)
        )

        warnings += list_warnings(kind, selection.files)
        if (found := await self._find(kind, name)) and found.scope == "PRIVATE" and found.owner:
            namespace = self._remote.namespace
            place = None if namespace == "public" else namespace
            share = action("ai set", kind, name, namespace=place, scope="public")
            warnings.append(
                t"it is private, so only {found.owner}, administrators and users with a grant see it:"
                t" share it with {share} or {action('ai grant', kind, name, rest='USER r', namespace=place)}"
            )
        warn(*warnings)
        sizes = {each: len(content) for each, content in sorted(selection.files.items())}
        return Change(
            "",
            "done",
            SentVersion(name, version, sizes, selection.skipped, list(map(self._remote.reader.render, warnings))),
        )

    async def set_status(
        self, kind: Kind, name: str, version: str, status: Literal["online", "offline"], **terms: Unpack[Terms]
    ) -> Change[None]:
        """Give a version to applications as the latest, or keep it from them."""
        return await self._write(
            self._open(kind, name, terms).request("PUT", "/version", version=version, status=status)
        )

    async def set_label(
        self, kind: Kind, name: str, label: str, version: str | None, **terms: Unpack[Terms]
    ) -> Change[None]:
        """Point a label at a version. None removes the label."""
        labels = (await self.get(kind, name)).labels
        if version is None and (label == "latest" or label not in labels):
            raise InvalidParameter(f"{name} has no label {label} that can be removed")
        kept = {each: target for each, target in labels.items() if each not in ("latest", label)}
        labels = kept if version is None else kept | {label: version}
        return await self._write(self._open(kind, name, terms).request("PUT", labels=labels))

    async def update(
        self,
        kind: Kind,
        name: str,
        *,
        description: str | None = None,
        tags: Sequence[str] | None = None,
        scope: Literal["public", "private"] | None = None,
        owner: str | None = None,
        enabled: bool | None = None,
        **terms: Unpack[Terms],
    ) -> Change[None]:
        """Change the settings of a resource. None keeps one as it is."""
        settings = encode(description=description, tags=tags, scope=scope, owner=owner, enabled=enabled)
        if not settings:
            named = join(", ", map(Parameter, ("description", "tags", "scope", "owner", "enabled")))
            raise SettingsError(t"give one of {named}")
        return await self._write(self._open(kind, name, terms).request("PUT", **settings))

    async def grant(self, kind: Kind, name: str, user: str, action: Grant, **terms: Unpack[Terms]) -> Change[None]:
        """Let a user see or change a private resource, or take that back."""
        return await self._write(self._open(kind, name, terms).grant(user, "" if action == "none" else action))

    async def remove(self, kind: Kind, name: str, *, version: str | None, **terms: Unpack[Terms]) -> Change[None]:
        """Delete a version, or with None the whole resource. This cannot be undone."""
        if version is not None and not version.strip():  # such as an unset variable in a script
            every = Parameter("version", None, "--all")
            raise SettingsError(t"{Parameter('version')} is empty: give {every} to delete all versions")
        return await self._write(self._open(kind, name, terms).request("DELETE", version=version))

    def _open(self, kind: Kind, name: str, terms: Terms, *, has_message: bool = False) -> RemoteResource:
        return RemoteResource(self._remote.on(terms, has_message=has_message).admin, self._remote.namespace, kind, name)

    @submittable
    async def _write(self, request: Awaitable[object]) -> Change[None]:
        await self._remote.explain(request)
        return Change("", "done")

    async def _find(self, kind: Kind, name: str) -> AiResource | None:
        """Return a resource; None if it is absent, or cannot be read. A warning must not fail a publication."""
        with suppress(ClientError):
            return await self.get(kind, name)
        return None


def _text_of(kind: str, content: bytes) -> str:
    """Return a text to compare. The server stores the documents of MCP servers and agents in one line."""
    return (msgspec.json.format(content) + b"\n" if content and kind in ("mcp", "agent") else content).decode()


class BlockingAiRegistry(FoundPart[AiRegistry]):
    """The methods of ``AiRegistry`` for any thread."""

    list = blocking_items(AiRegistry.list)
    get = blocking(AiRegistry.get)
    read = blocking(AiRegistry.read)
    save = blocking(AiRegistry.save)
    diff = blocking(AiRegistry.diff)
    publish = blocking(AiRegistry.publish)
    set_status = blocking(AiRegistry.set_status)
    set_label = blocking(AiRegistry.set_label)
    update = blocking(AiRegistry.update)
    grant = blocking(AiRegistry.grant)
    remove = blocking(AiRegistry.remove)
