"""The routes of Nacos for skills and agent specs, apart from uploads."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

import trio

from nacos_core.common.names import namespace_of
from nacos_core.domain.ai import archives
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.packages import normalize_version, read_front_matter
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.lifecycle import declare_lifecycle
from nacos_core.features.ai.api.parameters import (
    IS_EXACT,
    LABEL,
    MESSAGE,
    VERSION,
    Paged,
    Searched,
    any_of,
    both,
    named,
    read_json,
    read_tags,
)
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.package_cards import Card, write_files
from nacos_core.features.ai.packages import AGENT_SPEC, SKILL, PackageKind
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.server import responses
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import GET, POST, PUT, Endpoint, endpoint
from nacos_core.server.parameters import NAMESPACE_ID_INPUT, Input, Parameters, composed, text
from nacos_core.server.responses import Headers, Page, Reply

SMALL_PACKAGE_BYTES: Final = 64 * 1024
"""Larger packages are packed in a worker thread, one at a time. Each file counts as 1 KiB more."""
KEPT_PACKAGES_BYTES_MAX: Final = 32 * 1024 * 1024
KEPT_PACKAGES_COUNT_MAX: Final = 100
_TITLE_BYTES: Final = 4096
"""Lists show the front matter of a skill if it ends within this many bytes."""


class _Bodies:
    """The large answers that were built last. After a release, all applications ask for the same one."""

    def __init__(self) -> None:
        self.turn = trio.Lock()
        self.kept: dict[object, bytes] = {}

    async def build(self, call: Call, key: object, build: Callable[[], bytes]) -> bytes:
        """Return a kept body, or build it in a worker thread."""
        async with self.turn:
            if key not in self.kept:
                self.kept[key] = await call.context.background.run_in_thread(build)
            body = self.kept[key]
            while (
                sum(map(len, self.kept.values())) > KEPT_PACKAGES_BYTES_MAX or len(self.kept) > KEPT_PACKAGES_COUNT_MAX
            ):
                del self.kept[next(iter(self.kept))]
            return body


def _send(call: Call, files: Files, headers: Headers, key: object, build: Callable[[], bytes]) -> Reply | Deferred:
    """Answer with ``build()``. Equal keys must give equal bodies."""
    if sum(len(each) + 1024 for each in files.values()) <= SMALL_PACKAGE_BYTES:
        return Reply(200, headers, build())
    if _Bodies not in call.context.objects:
        call.context.objects[_Bodies] = _Bodies()
    bodies = call.context.own(_Bodies)
    if key in bodies.kept:
        return Reply(200, headers, bodies.kept[key])

    async def work() -> Reply:
        return Reply(200, headers, await bodies.build(call, key, build))

    return call.start(work)


def _send_archive(
    call: Call, target: Target, resource: Resource, version: ResourceVersion, more: Headers
) -> Reply | Deferred:
    files = target.files(resource, version)
    own = ("Content-Type", "application/zip"), ("Content-Disposition", f"attachment;filename={resource.name}.zip")
    pack = partial(archives.pack, files, f"{resource.name}/", version.modes)
    return _send(call, files, (*responses.BASE, *own, *more), (resource.key, version.md5), pack)


def _send_card(
    call: Call,
    target: Target,
    resource: Resource,
    version: ResourceVersion,
    more: Headers,
    *,
    with_contents: bool = True,
) -> Reply | Deferred:
    kind, files = SKILL if resource.kind == SKILL.name else AGENT_SPEC, target.files(resource, version)
    card: dict[str, object] = {"namespaceId": resource.namespace, "name": resource.name}
    card["description"] = version.attributes.get("description") or resource.description
    if kind is AGENT_SPEC:
        card["bizTags"] = _show_tags(resource)

    def build() -> bytes:
        return responses.success(card | write_files(kind, files, with_contents=with_contents))

    key = (resource.key, version.md5, with_contents, *card.values())
    return _send(call, files, (*responses.JSON, *more), key, build)


def _show_tags(resource: Resource) -> str | None:
    return responses.to_json(resource.tags).decode() if resource.tags else None


def _show_briefly(resource: Resource) -> dict[str, object]:
    names = {"namespaceId": resource.namespace, "name": resource.name}
    return {**names, "description": lifecycle.description_of(resource), "updateTime": resource.updated_ms}


def _summarize(target: Target, resource: Resource) -> dict[str, object]:
    return _show_briefly(resource) | {
        "owner": resource.owner,
        "enable": resource.is_enabled,
        "bizTags": _show_tags(resource),
        "from": "local",
        "scope": resource.scope,
        "labels": resource.labels,
        "editingVersion": resource.draft and resource.draft.name,
        "reviewingVersion": None,
        "onlineCnt": len(resource.online),
        "downloadCount": 0,
        "writable": target.is_writable(resource),
    }


def _show_front_matter(target: Target, resource: Resource) -> dict[str, object]:
    if target.kind is not SKILL or not resource.versions:
        return {}
    head = target.files(resource, lifecycle.select(SKILL, resource))[SKILL.main][:_TITLE_BYTES]
    with suppress(Refused):
        return {"frontMatter": read_front_matter(head.decode(errors="ignore")), "frontMatterTruncated": False}
    return {"frontMatter": {}, "frontMatterTruncated": True}


def _show_version(target: Target, version: ResourceVersion) -> dict[str, object]:
    return {
        "version": version.name,
        "status": version.status,
        "author": version.author or "-",
        "commitMsg" if target.kind is SKILL else "description": version.message,
        "createTime": version.created_ms,
        "updateTime": version.updated_ms,
        "publishPipelineInfo": None,
        "downloadCount": 0,
    }


def _describe(kind: PackageKind, resource: Resource, card: Card | None) -> Resource:
    """Take description and tags from the card of an agent spec. A skill has its description in its files."""
    if card is None or kind is SKILL:
        return resource
    return lifecycle.describe(resource, card.description or None, read_tags(card.biz_tags or "") or None)


def _declare(kind: PackageKind, path: str, prefix: str) -> list[Endpoint]:
    """Return the endpoints of a kind. ``prefix`` starts the names of its parameters."""
    name_parameter, card_parameter = f"{prefix}Name", f"{prefix}Card"

    def read_card(call: Call, namespace: str | None, name: str | None, text: str | None) -> tuple[Target, Card | None]:
        name, card = (name or "").strip(), None
        try:
            card = read_json(card_parameter, text, Card) if text else None
        finally:  # a missing permission comes before an invalid card
            own = (card.name or "").strip() if card else ""
            target = Target(
                call.context, call.request, action="w", kind=kind, namespace=namespace_of(namespace), name=name or own
            )
        if not target.name:
            raise Refused(
                Reason.MISSING, f"Required parameter `{name_parameter}` or `{card_parameter}.name` not present"
            )
        if own not in ("", target.name):
            raise Refused(Reason.INVALID, f"{card_parameter} name must match {name_parameter} parameter")
        if card is not None:
            card.name = target.name
        return target, card

    class One(Parameters):
        target: Target = named(kind, name_parameter)
        version: str = VERSION

    class Listed(Paged):
        target: Target = any_of(kind, name_parameter)
        is_exact: bool = IS_EXACT
        owner: str = text("owner", "Only those of this user.")
        scope: str = text("scope", "Only PUBLIC or PRIVATE ones.")
        tag: str = text("bizTag", "Only those with this tag.")

    class Drafted(Parameters):
        subject: tuple[Target, Card | None] = composed(
            read_card,
            NAMESPACE_ID_INPUT,
            Input(name_parameter, f"Name of the {kind.title} (default: that in the card)."),
            Input(card_parameter, "The name, the main file and the other files.", "json"),
        )
        message: str = MESSAGE

    class NewDraft(Drafted):
        base: str = text("basedOnVersion", "Without a card: the version to copy (default: the latest).", strip=True)
        version: str = text("targetVersion", "Name of the draft, such as 1.2.3 or v1 (default: the next).", strip=True)

    class Queried(Parameters):
        target: Target = named(kind, "name")
        version: str = VERSION
        label: str = LABEL
        md5: str = text("md5", "Digest of the version that the client has. If it is current, the status is 304.")

    class Found(Searched):
        target: Target = any_of(kind)

    @endpoint(GET(*both(path)), access="permission", statuses=(404,))
    def show(call: Call, asked: One) -> object:
        """Return a skill or an agent spec with its versions, the newest first."""
        target, found = asked.target, asked.target.get()
        versions = [_show_version(target, each) for each in reversed(found.versions)]
        return _summarize(target, found) | _show_front_matter(target, found) | {"versions": versions}

    @endpoint(GET(*both(f"{path}/list")), access="permission", response=Page)
    async def find(call: Call, asked: Listed) -> Page:
        """List the skills or agent specs that the user sees, by name."""
        target, scope = asked.target, asked.scope.upper()
        if scope not in ("", "PUBLIC", "PRIVATE"):
            raise Refused(Reason.INVALID, f"the scope must be PUBLIC or PRIVATE, got {asked.scope[:20]!r}")

        def accept(each: Resource) -> bool:
            return asked.owner in ("", each.owner) and scope in ("", each.scope) and asked.tag in ("", *each.tags)

        pairs: list[tuple[dict[str, object], Resource]] = []

        def add(each: Resource) -> object:
            pairs.append((_summarize(target, each), each))
            return pairs[-1][0]

        def complete(pair: tuple[dict[str, object], Resource]) -> None:
            if (current := target.find(pair[1].name)) is not None:
                pair[0].update(_show_front_matter(target, current))

        page = asked.cut(await target.search(asked.is_exact, accept), add)
        await call.context.background.for_each(pairs, complete)
        return page

    def select(asked: One) -> tuple[Target, Resource, ResourceVersion, Headers]:
        found = asked.target.get()
        return asked.target, found, lifecycle.select(kind, found, asked.version), ()

    @endpoint(GET(*both(f"{path}/version")), access="permission", statuses=(404,))
    def show_version(call: Call, asked: One) -> object:
        """Return the files of a version, by default of the latest. Binary ones are in base64."""
        return _send_card(call, *select(asked))

    @endpoint(GET(*both(f"{path}/version/meta")), access="permission", statuses=(404,))
    def show_names(call: Call, asked: One) -> object:
        """Return the manifest of a version, and the names of its other files."""
        return _send_card(call, *select(asked), with_contents=False)

    @endpoint(GET(*both(f"{path}/version/download")), access="permission", content="archive", statuses=(404,))
    def download(call: Call, asked: One) -> object:
        """Return a version as a zip archive, whatever its status."""
        return _send_archive(call, *select(asked))

    @endpoint(POST(*both(f"{path}/draft")), access="permission", response=str, statuses=(404, 409))
    def add_draft(call: Call, asked: NewDraft) -> Deferred:
        """Create the draft from a card, or as a copy of a version. Return its name."""
        target, card = asked.subject
        if asked.version and not normalize_version(asked.version):
            raise Refused(Reason.INVALID, f"Invalid targetVersion format: {asked.version[:80]!r}, use 1.2.3 or v1")
        if card is not None and asked.base:
            raise Refused(Reason.INVALID, f"give {card_parameter} or basedOnVersion, not both")

        def edit(before: Resource, actor: Actor) -> Resource:
            if card is None and (asked.base or before.versions):
                base = lifecycle.select(kind, before, asked.base)
                files, modes = target.files(before, base), base.modes
            else:
                files, modes = (card or Card()).read(kind), before.latest.modes if before.latest else {}
            after = lifecycle.add_version(kind, before, actor, files, asked.version, message=asked.message, modes=modes)
            return _describe(kind, after, card)

        return target.answer_change(call, "draft", edit, lambda after: after.versions[-1].name, creates=not asked.base)

    @endpoint(PUT(*both(f"{path}/draft")), access="permission", response=str, statuses=(404,))
    def change_draft(call: Call, asked: Drafted) -> Deferred:
        """Replace the files of the draft. An agent spec that does not exist is created."""
        target, card = asked.subject
        if card is None:
            raise Refused(Reason.MISSING, f"Required parameter `{card_parameter}` not present")

        def edit(before: Resource, actor: Actor) -> Resource:
            change = lifecycle.change_draft if before.revision else lifecycle.add_version
            return _describe(kind, change(kind, before, actor, card.read(kind), message=asked.message), card)

        return target.answer_change(call, "edit draft", edit, creates=kind is AGENT_SPEC)

    @endpoint(
        GET(f"/nacos/v3/client/ai{path}"),
        access="permission",
        content="archive" if kind is SKILL else "data",
        statuses=(304, 404),
    )
    def query(call: Call, asked: Queried) -> object:
        """Return an online version to an application: a skill as a zip archive, an agent spec as JSON."""
        found = asked.target.get()
        version = lifecycle.resolve(kind, found, asked.version, asked.label)
        headers = ("ETag", f'"{version.md5}"'), (f"X-Nacos-{kind.title}-Md5", version.md5)
        if asked.md5 == version.md5:
            return Reply(304, headers, b"")
        more = (*headers, (f"X-Nacos-{kind.title}-Resolved-Version", version.name))
        return (_send_archive if kind is SKILL else _send_card)(call, asked.target, found, version, more)

    @endpoint(GET(f"/nacos/v3/client/ai{path}/search"), access="permission", response=Page)
    async def search(call: Call, asked: Found) -> Page:
        """Search the skills or agent specs that applications can get."""
        return asked.cut(await asked.target.search(accept=asked.accepts), _show_briefly)

    own = [show, find, show_version, download if kind is SKILL else show_names, add_draft, change_draft]
    return [*own, query, search, *declare_lifecycle(kind, path, name_parameter)]


class SkillVersion(Parameters):
    target: Target = named(SKILL, "skillName")
    version: str = VERSION
    label: str = LABEL


@endpoint(GET("/nacos/v3/client/ai/skills/info"), access="permission", statuses=(404,))
def describe_skill(call: Call, asked: SkillVersion) -> object:
    """Return which version of a skill an application would get, without its files."""
    found = asked.target.get()
    version = lifecycle.resolve(SKILL, found, asked.version, asked.label)
    is_shown = version.name == lifecycle.select(SKILL, found).name  # Nacos has no front matter of other versions
    front_matter = _show_front_matter(asked.target, found) if is_shown else {}
    state = {"version": version.name, "enable": found.is_enabled, "labels": found.labels}
    return _show_briefly(found) | state | {"frontMatter": None, "frontMatterTruncated": None} | front_matter


ENDPOINTS: Final = [*_declare(SKILL, "/skills", "skill"), *_declare(AGENT_SPEC, "/agentspecs", "agentSpec")]
