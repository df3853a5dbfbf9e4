"""One API for the resources of all kinds, for the console and the command line, and the search of Nacos over them."""

import base64
from typing import Final

import msgspec
from msgspec.structs import replace

from nacos_core.common.names import namespace_of
from nacos_core.domain.ai import archives
from nacos_core.domain.ai.files import Files, Modes
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.errors import Denied
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.api.access import Edit, Target, check_permission, has_permission
from nacos_core.features.ai.api.parameters import (
    LABEL,
    QUERY,
    REQUIRED_VERSION,
    SEEN_LATEST,
    TAGS,
    VERSION,
    Paged,
    both,
    check_latest,
    matches,
    read_json,
    read_tags,
    read_words,
    words,
)
from nacos_core.features.ai.kind import Actor, Kind, check_word
from nacos_core.features.ai.kinds import KINDS
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.results.ai import AiContent, AiFile, AiResource, AiSummary, AiVersion, Status
from nacos_core.server.authorization import action_of
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.forecasts import Outdated
from nacos_core.server.numbers import integer, positive
from nacos_core.server.parameters import (
    ALWAYS,
    NAMESPACE_ID_INPUT,
    Input,
    Parameters,
    composed,
    flag,
    json_text,
    optional_flag,
    optional_text,
    text,
)
from nacos_core.server.response_styles import MissingParameter

AI_SEARCH_COUNT_MAX: Final = 100
"""Results of one search over all kinds."""

_TYPES: Final = "agent, agentspec, mcp, prompt or skill"
_STATUSES: Final[dict[str, Status]] = {"draft": "draft", "online": "online", "offline": "offline"}


class AiPage(msgspec.Struct, rename="camel"):
    """A page of resources."""

    total_count: int
    page_number: int
    pages_available: int
    page_items: list[AiSummary]


def _read_kind(call: Call, namespace: str, kind: str, name: str = "") -> Kind:
    check_permission(call.context, call.request, action_of(call.request), kind, namespace, name)
    if kind not in KINDS:
        raise Refused(Reason.INVALID, f"parameter `resourceType` must be {_TYPES}, got {kind[:20]!r}")
    return KINDS[kind]


def _read_target(call: Call, namespace: str | None, kind: str | None, name: str | None) -> Target:
    namespace, name = namespace_of(namespace), (name or "").strip()
    found = _read_kind(call, namespace, (kind or "").lower(), name)
    if not name:
        raise MissingParameter("name")
    return Target(
        call.context, call.request, action=action_of(call.request), kind=found, namespace=namespace, name=name
    )


def _read_targets(call: Call, namespace: str | None, kinds: str | None, name: str | None = None) -> list[Target]:
    """Return the requested kinds; by default those that the user may read."""
    namespace = namespace_of(namespace)
    allowed = [each for each in KINDS if has_permission(call.context, call.request, "r", each, namespace, "")]
    wanted = sorted({each.lower() for each in read_words(call, "resourceTypes", kinds)})
    found = [_read_kind(call, namespace, each) for each in wanted or allowed or KINDS]
    targets = [Target(call.context, call.request, "r", each, namespace) for each in found]
    for each in targets:
        each.name = (name or "").strip()
    return targets


_TYPE: Final = Input("resourceType", f"Kind of the resource: {_TYPES}.", required=ALWAYS)


class OneResource(Parameters):
    target: Target = composed(
        _read_target, NAMESPACE_ID_INPUT, _TYPE, Input("name", "Name of the resource.", required=ALWAYS)
    )


class ReadResource(OneResource):
    seen_latest: str = SEEN_LATEST
    update_time: int | None = integer("updateTime", "Change it only if it still has this `updateTime`.", default=None)

    def guard(self, edit: Edit) -> Edit:
        """Return an edit that is refused if the resource has changed since the caller read it."""

        def guarded(each: Resource, actor: Actor) -> Resource | None:
            if self.update_time not in (None, each.updated_ms):
                raise Outdated(f"nothing was changed, because {each.name} has changed since it was read")
            check_latest(each, self.seen_latest)
            return edit(each, actor)

        return guarded


def _summarize(target: Target, each: Resource) -> AiSummary:
    return AiSummary(
        namespace=each.namespace,
        kind=each.kind,
        name=each.name,
        description=lifecycle.description_of(each),
        tags=list(each.tags),
        scope=each.scope,
        owner=each.owner,
        enabled=each.is_enabled,
        labels=each.labels,
        latest=each.labels.get(lifecycle.LATEST),
        draft=each.draft.name if each.draft else None,
        online_count=len(each.online),
        update_time=each.updated_ms,
        writable=target.is_writable(each),
    )


def _show_version(each: ResourceVersion) -> AiVersion:
    return AiVersion(
        version=each.name,
        status=each.status,
        user=each.author,
        message=each.message,
        create_time=each.created_ms,
        update_time=each.updated_ms,
    )


def _show(target: Target, resource: Resource) -> AiResource:
    summary = msgspec.structs.asdict(_summarize(target, resource))
    others = [each for each in resource.online if each is not resource.latest]
    return AiResource(
        **summary,
        grants=resource.grants,
        versions=list(map(_show_version, resource.versions)),
        next_latest=target.kind.choose_latest(others).name if others else None,
    )


class ListedResources(Paged):
    targets: list[Target] = composed(
        _read_targets,
        NAMESPACE_ID_INPUT,
        Input("resourceType", f"Only this kind: {_TYPES}."),
        Input("name", "A part of the name."),
    )


@endpoint(GET(*both("/resources/list")), access="permission", response=AiPage)
async def list_resources(call: Call, asked: ListedResources) -> AiPage:
    """Return a page of the resources that the user sees, by kind and name."""
    found = [(target, each) for target in asked.targets for each in await target.search()]
    return AiPage(**msgspec.structs.asdict(asked.cut(found, lambda each: _summarize(*each))))


@endpoint(GET(*both("/resources")), access="permission", response=AiResource, statuses=(404, 500))
def get_resource(call: Call, asked: OneResource) -> AiResource:
    """Return a resource with the list of its versions."""
    return _show(asked.target, asked.target.get())


class ChangedResource(ReadResource):
    description: str | None = optional_text(Input("description", "Empty: the one in its files counts."))
    tags: str | None = optional_text(Input("tags", "All tags: a JSON array, or a text with commas."))
    labels: str = text("labels", "All labels: a JSON object with their versions. `latest` stays unless it is given.")
    scope: str = text("scope", "PUBLIC or PRIVATE.")
    is_enabled: bool | None = optional_flag("enabled", "Whether applications get its online versions.")
    owner: str = text("owner", "Name of the new owner.", strip=True)
    grants: str = text("grants", "All grants: a JSON object with r or rw for each user.")


@endpoint(PUT(*both("/resources")), access="permission", response=AiResource, statuses=(404, 500), has_forecast=True)
def change_resource(call: Call, asked: ChangedResource) -> Deferred:
    """Change the settings of a resource that the request names. Only owners and administrators change who sees it."""

    def edit(each: Resource, actor: Actor) -> Resource:
        each = lifecycle.describe(each, asked.description, None if asked.tags is None else read_tags(asked.tags))
        if asked.labels:
            each = lifecycle.set_labels(asked.target.kind, each, read_json("labels", asked.labels, dict[str, str]))
        if asked.grants:  # before the owner, who may then no longer give them
            given = read_json("grants", asked.grants, dict[str, str])
            for user in sorted(each.grants.keys() - given.keys()):
                each = lifecycle.set_grant(each, actor, user, "")
            for user, action in given.items():
                each = lifecycle.set_grant(each, actor, user, _read_grant(action))
        if asked.scope and (asked.scope.upper() != each.scope or not each.owner):
            each = lifecycle.set_scope(each, actor, asked.scope)
        if asked.owner not in ("", each.owner):
            each = lifecycle.set_owner(each, actor, asked.owner)
        return each if asked.is_enabled is None else replace(each, is_enabled=asked.is_enabled)

    return asked.target.answer_change(call, "change", asked.guard(edit), lambda after: _show(asked.target, after))


class RemovedVersion(ReadResource):
    version: str = VERSION


@endpoint(DELETE(*both("/resources")), access="permission", response=str, statuses=(404, 500), has_forecast=True)
def delete_resource(call: Call, asked: RemovedVersion) -> Deferred:
    """Delete a version, or without a version the whole resource. The last version takes the resource with it."""
    edit = asked.guard(lambda each, _: lifecycle.remove(asked.target.kind, each, asked.version))
    return asked.target.answer_change(call, "delete", edit)


class ShownVersion(OneResource):
    version: str = VERSION
    label: str = LABEL


@endpoint(GET(*both("/resources/version")), access="permission", response=AiContent, statuses=(404, 500))
def get_files(call: Call, asked: ShownVersion) -> AiContent:
    """Return a version with its files: by default the latest, or the newest if none is online."""
    resource = asked.target.get()
    version = lifecycle.select(asked.target.kind, resource, asked.version, asked.label)
    kind, stored, modes = asked.target.kind, asked.target.files(resource, version), version.modes
    files = [_show_file(*each) for each in sorted(stored.items())]
    if kind.has_modes:
        for each in files:
            if (is_executable := archives.is_executable(modes, each.path, stored[each.path])) or each.path in modes:
                each.executable = is_executable
    warnings = kind.list_warnings(stored)
    return AiContent(**msgspec.structs.asdict(_show_version(version)), files=files, warnings=warnings or msgspec.UNSET)


def _show_file(path: str, content: bytes) -> AiFile:
    try:
        if b"\0" not in content:
            return AiFile(path, content.decode())
    except UnicodeDecodeError:
        pass
    return AiFile(path, base64.b64encode(content).decode(), "base64")


def _read_files(text: str) -> tuple[Files, Modes]:
    given = read_json("files", text, list[AiFile])
    try:
        files = {
            each.path: each.content.encode()
            if each.encoding == "text"
            else base64.b64decode(each.content, validate=True)
            for each in given
        }
    except ValueError as error:
        raise Refused(Reason.INVALID, f"parameter `files` has a content that is not base64: {error}") from None
    if len(files) < len(given):
        raise Refused(Reason.INVALID, "parameter `files` has a path twice")
    return files, {each.path: each.executable for each in given if each.executable is not msgspec.UNSET}


def _read_status(status: str, *allowed: Status) -> Status:
    if status not in allowed:
        raise Refused(Reason.INVALID, f"parameter `status` must be one of {', '.join(allowed)}, got {status[:20]!r}")
    return _STATUSES[status]


class NewVersion(ReadResource):
    version: str = text("version", "Its name (default: the one in its files, or the next).", strip=True)
    files: str = json_text(
        "files", "A JSON array of objects with `path`, `content`, `encoding` (text or base64) and `executable`."
    )
    base: str = text("basedOnVersion", "The version to copy, instead of `files`.", strip=True)
    status: str = text("status", "draft (default), online or offline.", default="draft")
    message: str = text("message", "Message about the changes in this version.")
    author: str = text("author", "For administrators who move versions from elsewhere.", strip=True)
    is_overwriting: bool = flag("overwrite", "Replace the present draft.")
    is_latest: bool = flag("latest", "Make an online version the latest (default: true).", default=True)


@endpoint(
    POST(*both("/resources/version")), access="permission", response=str, statuses=(404, 409, 500), has_forecast=True
)
def add_version(call: Call, asked: NewVersion) -> Deferred:
    """Add a version, and the resource if it is new. Return the name of the version."""
    target, kind, status = asked.target, asked.target.kind, _read_status(asked.status, "draft", "online", "offline")
    if bool(asked.files) == bool(asked.base):
        raise Refused(Reason.MISSING, "give either `files` or `basedOnVersion`")
    if asked.author and not target.actor.is_administrator:
        raise Denied("Only administrators may name another author.")
    if asked.author:
        check_word("author", asked.author)
    given = _read_files(asked.files) if asked.files else None

    def edit(each: Resource, actor: Actor) -> Resource:
        if given is None:
            base = lifecycle.get_version(kind, each, asked.base)
            files, modes, version = target.files(each, base), base.modes, asked.version
        else:
            files, modes = given
            version = asked.version or kind.read_version(files)
        if asked.is_overwriting and each.draft is not None:
            version, each = version or each.draft.name, lifecycle.remove_draft(kind, each)
        version, actor = version or lifecycle.next_version(each), replace(actor, user=asked.author or actor.user)
        return lifecycle.add_version(
            kind,
            each,
            actor,
            files,
            version,
            message=asked.message,
            status=status,
            is_latest=asked.is_latest,
            modes=modes,
        )

    return target.answer_change(
        call, "add", asked.guard(edit), lambda after: after.versions[-1].name, creates=given is not None
    )


class ChangedVersion(ReadResource):
    version: str = REQUIRED_VERSION
    status: str = text("status", "online or offline.", required=ALWAYS)
    is_latest: bool = flag("latest", "Make an online version the latest (default: true).", default=True)


@endpoint(PUT(*both("/resources/version")), access="permission", response=str, statuses=(404, 500), has_forecast=True)
def set_status(call: Call, asked: ChangedVersion) -> Deferred:
    """Put a draft or any other version online, or take a version offline."""
    kind, status = asked.target.kind, _read_status(asked.status, "online", "offline")

    def edit(each: Resource, actor: Actor) -> Resource:
        if status == "offline":
            return lifecycle.take_offline(kind, each, asked.version)
        return lifecycle.publish(kind, each, asked.version, is_latest=asked.is_latest)

    return asked.target.answer_change(call, status, asked.guard(edit))


class Grant(Parameters):
    target: Target = composed(
        _read_target, NAMESPACE_ID_INPUT, _TYPE, Input("resourceName", "Name of the resource.", required=ALWAYS)
    )
    user: str = text("username", "The user who gets or loses the grant.", strip=True, required=ALWAYS)
    action: str = text("action", "r: see the resource; w or rw: also change it. A removal ignores it.")


@endpoint(
    POST("/nacos/v3/auth/visibility"), DELETE("/nacos/v3/auth/visibility"), access="permission", statuses=(404, 500)
)
def change_grant(call: Call, asked: Grant) -> Deferred:
    """Let a user see or change a resource of the AI registry (POST), or take that back (DELETE)."""
    action = "" if call.request.method == "DELETE" else _read_grant(asked.action)
    return asked.target.answer_change(
        call, "grant", lambda each, actor: lifecycle.set_grant(each, actor, asked.user, action)
    )


def _read_grant(action: str) -> str:
    if action not in ("r", "w", "rw"):
        raise Refused(Reason.INVALID, f"the action of a grant must be r, w or rw, got {action[:20]!r}")
    return "r" if action == "r" else "rw"


class SearchedResources(Parameters):
    targets: list[Target] = composed(
        _read_targets, NAMESPACE_ID_INPUT, Input("resourceTypes", f"Only these kinds, with commas: {_TYPES}.")
    )
    query: list[str] = QUERY
    tags: list[str] = TAGS
    capabilities: list[str] = words("capabilitiesAny", "Capabilities, of which a result must have one.")
    cursor: str = text("cursor", "The `nextCursor` of the previous page.")
    limit: int = positive("limit", f"Results per page (default: 20, at most {AI_SEARCH_COUNT_MAX}).", default=20)


@endpoint(GET("/nacos/v3/client/ai/resources/search"), access="permission", response=dict[str, object])
async def search_resources(call: Call, asked: SearchedResources) -> dict[str, object]:
    """Return the latest versions of the resources that are online and match, by kind and name."""
    wanted, limit = {each.lower() for each in asked.capabilities}, min(asked.limit, AI_SEARCH_COUNT_MAX)
    items: list[dict[str, object]] = []

    def place(each: Resource) -> str:
        return f"{each.kind}/{each.name}".encode().hex()  # it sorts as the results do

    def note(each: Resource) -> bool:
        if len(items) <= limit and place(each) > asked.cursor and matches(each, asked.query, asked.tags):
            offered = KINDS[each.kind].list_capabilities(call.context.state, each)
            if not wanted or wanted & {name.lower() for name in offered}:
                items.append(_show_result(each, offered))
                return True
        return False

    found = [each for target in asked.targets for each in await target.search(accept=note)]
    return {"items": items[:limit]} | ({"nextCursor": place(found[limit - 1])} if len(found) > limit else {})


def _show_result(each: Resource, capabilities: list[str]) -> dict[str, object]:
    return {
        "namespaceId": each.namespace,
        "resourceType": each.kind,
        "resourceName": each.name,
        "resourceVersion": each.labels[lifecycle.LATEST],
        "displayName": each.name,
        "description": lifecycle.description_of(each),
        "tags": each.tags,
        "capabilities": capabilities,
        "representativeQueries": [],
        "metadata": {},
        "createTime": each.created_ms,
        "updateTime": each.updated_ms,
        "score": 1.0,
    }
