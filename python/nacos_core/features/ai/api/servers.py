"""HTTP endpoints for MCP servers (protocol/http.md sections 6.2 and 6.3)."""

from typing import Final

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.ai.files import RESOURCES, SERVER, TOOLS
from nacos_core.domain.ai.rules import Reason, Refused, check_name
from nacos_core.features.ai import lifecycle, servers
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.lifecycle import declare_lifecycle
from nacos_core.features.ai.api.parameters import (
    REQUIRED_VERSION,
    SEEN_LATEST,
    VERSION,
    Paged,
    Searched,
    any_of,
    both,
    check_latest,
    named,
    search_mode,
    words,
)
from nacos_core.features.ai.documents import read_fields
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.release import Release, read_release, write_files
from nacos_core.features.ai.servers import MCP, id_of
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.features.ai.view import add_nulls
from nacos_core.server.authorization import Action, action_of
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context, Request
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.objections import is_own_writer
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Input, Parameters, composed, flag, text
from nacos_core.server.response_styles import MissingParameter
from nacos_core.server.responses import Page

_CLIENT: Final = "/nacos/v3/client/ai/mcp"


class Server(Target):
    """The MCP server that a request is about. If there is an id, it counts instead of the name."""

    def __init__(
        self, context: Context, request: Request, action: Action, namespace: str, name: str, id: str = ""
    ) -> None:
        check_name(name)
        self.id = id
        super().__init__(context, request, action, MCP, namespace, name)

    def load(self) -> Resource | None:
        return MCP.find_id(self.context.state, self.namespace, self.id) if self.id else super().load()

    def refuse_absent(self) -> Refused:
        return MCP.refuse_absent(self.namespace, self.id or self.name)

    def aim_at(self, release: Release) -> None:
        """Select the server of a new version: by the id of the release if a server has it, else by its name."""
        self.name = release.name
        self.id = release.id if MCP.is_taken(self.context.state, self.namespace, release.id) else ""

    def show(self, server: Resource, version: ResourceVersion) -> dict[str, object]:
        """Return a version with its tools, resources and current endpoints."""
        return dict(servers.read_detail(self.context.state, server, version, self.actor.now_ms))


def _read_name(call: Call, namespace: str | None, server_id: str | None, name: str | None) -> Server:
    server = Server(
        call.context,
        call.request,
        action=action_of(call.request),
        namespace=namespace_of(namespace),
        name=(name or "").strip(),
        id=(server_id or "").strip(),
    )
    if server.id and (found := server.find()) is not None:  # an id stands for the name that its server has now
        server.name = found.name
    return server


def _read_required_name(call: Call, namespace: str | None, server_id: str | None, name: str | None) -> Server:
    server = _read_name(call, namespace, server_id, name)
    if not server.id and not server.name:
        text = "Required parameter 'mcpId' or 'mcpName' type String at lease one is not present"
        raise Refused(Reason.MISSING, text)
    return server


_INPUTS: Final = (
    NAMESPACE_ID_INPUT,
    Input("mcpId", "Id of the MCP server. Without it, the name counts."),
    Input("mcpName", "Name of the MCP server; in a search a part of it."),
)


class OneVersion(Parameters):
    server: Server = composed(_read_required_name, *_INPUTS)
    version: str = VERSION


@endpoint(GET(*both("/mcp")), access="permission", response=dict[str, object], statuses=(404, 500))
def get_server(call: Call, asked: OneVersion) -> dict[str, object]:
    """Return a version of an MCP server with its tools and current endpoints, by default the latest."""
    server = asked.server.get()
    return add_nulls(asked.server.show(server, lifecycle.select(MCP, server, asked.version)))


@endpoint(GET(_CLIENT), access="permission", response=dict[str, object], statuses=(404, 500))
def query_server(call: Call, asked: OneVersion) -> dict[str, object]:
    """Return an online version of an MCP server, by default the latest."""
    server = asked.server.get()
    return add_nulls(asked.server.show(server, lifecycle.resolve(MCP, server, asked.version)))


def _read_release(
    call: Call,
    namespace: str | None,
    server_id: str | None,
    name: str | None,
    specification: str | None,
    *others: str | None,
) -> tuple[Server, Release]:
    """Return the server and its version. The name in the specification counts; the parameter is the default for it."""
    server = _read_name(call, namespace, server_id, name)
    if not specification:
        raise MissingParameter("serverSpecification")
    documents = [(each or "").encode() for each in (specification, *others)]
    version = call.request.parameters.get("version", "")
    release = read_release(server.namespace, *documents, name=server.name, version=version)
    if not namespace and namespace_of(release.namespace) != server.namespace:
        text = f"the specification is of another namespace than {server.namespace}, and the request names none"
        raise Refused(Reason.INVALID, f"{text}: add namespaceId={release.namespace}")
    return server, release


def _check_endpoint(release: Release) -> None:
    if release.remote is not None and release.endpoint is None:
        text = "request parameter `endpointSpecification` is required if mcp server type not `local`."
        raise Refused(Reason.MISSING, text)


class ReleasedVersion(Parameters):
    release: tuple[Server, Release] = composed(
        _read_release,
        *_INPUTS,
        Input(
            "serverSpecification",
            "The MCP server: a JSON object with `name`, `protocol`, `versionDetail` and more.",
            "json",
            required=ALWAYS,
        ),
        Input("toolSpecification", "Its tools: a JSON object with `tools`, `toolsMeta` and `securitySchemes`.", "json"),
        Input(
            "endpointSpecification",
            "Address of a remote MCP server: a JSON object with `type`, and `data` with `address` and `port` (DIRECT) "
            "or `groupName` and `serviceName` (REF).",
            "json",
        ),
        Input(
            "resourceSpecification", "Its resources: a JSON object with `resources` and `resourceTemplates`.", "json"
        ),
    )


@endpoint(POST(*both("/mcp")), access="permission", response=str, statuses=(404, 409, 500), has_forecast=True)
def create_server(call: Call, asked: ReleasedVersion) -> Deferred:
    """Create an MCP server with its first version, and return its id."""
    server, release = asked.release
    _check_endpoint(release)
    server.name, server.id = release.name, ""
    return server.answer_change(
        call, "create", lambda new, actor: servers.create(call.context.state, new, actor, release), id_of, creates=True
    )


class AddedVersion(ReleasedVersion):
    is_draft: bool = flag("createDraft", "Store it as a draft.")


@endpoint(POST(_CLIENT), access="permission", response=str, statuses=(404, 409, 500))
def release_server(call: Call, asked: AddedVersion) -> Deferred:
    """Release the first or a new version of an MCP server, and return its id."""
    server, release = asked.release
    server.aim_at(release)

    def edit(before: Resource, actor: Actor) -> Resource:
        return servers.add(call.context.state, before, actor, release, "draft" if asked.is_draft else "online")

    return server.answer_change(call, "release", edit, id_of, creates=True)


class UpdatedVersion(ReleasedVersion):
    is_latest: bool = flag("latest", "Make this version the latest (default: true).", default=True)
    seen_latest: str = SEEN_LATEST


@endpoint(PUT(*both("/mcp")), access="permission", response=str, statuses=(404, 409, 500), has_forecast=True)
def update_server(call: Call, asked: UpdatedVersion) -> Deferred:
    """Change a version of an MCP server, or add one. Omitted fields of a version stay, and null removes a field."""
    server, release = asked.release
    _check_endpoint(release)
    if server.id and release.id and server.id != release.id:
        raise Refused(Reason.INVALID, f"`mcpId` is {server.id}, but `serverSpecification.id` is {release.id}")
    server.name, server.id = release.name, release.id or server.id

    def edit(before: Resource, actor: Actor) -> Resource:
        if is_own_writer(call.request) and before.find(release.version) not in (None, before.draft):
            raise lifecycle.refuse_existing(MCP, before, release.version)  # only the tools of Nacos may change it
        check_latest(before, asked.seen_latest)
        return servers.update(call.context.state, before, actor, release, is_latest=asked.is_latest)

    return server.answer_change(call, "update", edit)


@endpoint(DELETE(*both("/mcp")), access="permission", response=str, statuses=(404, 500))
def delete_server(call: Call, asked: OneVersion) -> Deferred:
    """Delete a version of an MCP server, or without a version the whole server."""
    return asked.server.answer_change(call, "delete", lambda before, _: lifecycle.remove(MCP, before, asked.version))


class ListedServers(Paged):
    server: Server = composed(_read_name, *_INPUTS)
    is_exact: bool = search_mode("accurate")


@endpoint(GET(*both("/mcp/list")), access="permission", response=Page)
async def list_servers(call: Call, asked: ListedServers) -> Deferred:
    """Return a page of the MCP servers of a namespace, by name."""
    found = await asked.server.search(asked.is_exact)
    return await asked.stream(call, found, lambda each: servers.read_entry(call.context.state, each))


class SearchedServers(Searched):
    target: Target = any_of(MCP)
    protocols: list[str] = words("protocolsAny", "Protocols, of which a result must have one.")
    capabilities: list[str] = words("capabilitiesAny", "TOOL, PROMPT or RESOURCE, of which a result must have one.")


@endpoint(GET(f"{_CLIENT}/search"), access="permission", response=Page)
async def search_servers(call: Call, asked: SearchedServers) -> Deferred:
    """Return a page of the MCP servers that are online and match, by name."""

    def accept(server: Resource) -> bool:
        if not asked.accepts(server):
            return False
        protocol = msgspec.json.encode(servers.read_entry(call.context.state, server)["protocol"]).decode().strip('"')
        offered = MCP.list_capabilities(call.context.state, server)
        is_offered = not asked.capabilities or any(each.upper() in offered for each in asked.capabilities)
        return is_offered and (not asked.protocols or protocol in asked.protocols)

    found = await asked.target.search(accept=accept)
    return await asked.stream(call, found, lambda each: servers.read_entry(call.context.state, each))


# --- the lifecycle


def _show_summary(server: Resource, version: ResourceVersion) -> dict[str, object]:
    return {
        "version": version.name,
        "status": version.status,
        "publishPipelineInfo": None,
        "author": version.author or "-",
        "description": version.message or version.attributes.get("description"),
        "latest": server.labels.get(lifecycle.LATEST) == version.name,
        "createTime": version.created_ms,
        "updateTime": version.updated_ms,
    }


def _show_version(target: Target, server: Resource, name: str) -> dict[str, object]:
    version = lifecycle.get_version(MCP, server, name)
    files = target.files(server, version)
    parts = {"toolSpecification": TOOLS, "resourceSpecification": RESOURCES}
    return _show_summary(server, version) | {
        "namespaceId": server.namespace,
        "mcpName": server.name,
        "serverSpecification": {**read_fields(files.get(SERVER, b"{}")), "id": id_of(server)},
        **{field: msgspec.Raw(files.get(path, b"null")) for field, path in parts.items()},
        "resourceStatus": "enable" if server.is_enabled else "disable",
        "owner": server.owner,
        "scope": server.scope,
        "labels": server.labels,
        "editingVersion": server.draft and server.draft.name,
        "reviewingVersion": None,
        "onlineCount": len(server.online),
        "writable": target.is_writable(server),
    }


class ListedVersions(Paged):
    target: Target = named(MCP, "mcpName")
    status: str = text("status", "Only versions with this status: draft, online or offline.")


@endpoint(GET(*both("/mcp/versions")), access="permission", response=Page, statuses=(404, 500))
def list_versions(call: Call, asked: ListedVersions) -> Page:
    """Return a page of the versions of an MCP server, the newest first."""
    server = asked.target.get()
    found = [each for each in reversed(server.versions) if asked.status.lower() in ("", each.status)]
    return asked.cut(found, lambda each: _show_summary(server, each))


class NamedVersion(Parameters):
    target: Target = named(MCP, "mcpName")
    version: str = REQUIRED_VERSION


@endpoint(GET(*both("/mcp/version")), access="permission", response=dict[str, object], statuses=(404, 500))
def get_version(call: Call, asked: NamedVersion) -> dict[str, object]:
    """Return a version of an MCP server with its documents and its status."""
    return _show_version(asked.target, asked.target.get(), asked.version)


class Draft(ReleasedVersion):
    version: str = REQUIRED_VERSION


@endpoint(POST(*both("/mcp/draft")), PUT(*both("/mcp/draft")), access="permission", statuses=(404, 409, 500))
def store_draft(call: Call, asked: Draft) -> Deferred:
    """Create (POST) or replace (PUT) the draft of an MCP server, and return it."""
    (server, release), is_new = asked.release, call.request.method == "POST"
    if (release.name, release.version) != (server.name, asked.version):
        raise Refused(Reason.INVALID, "`serverSpecification` must have the name `mcpName` and the version `version`")

    def edit(before: Resource, actor: Actor) -> Resource:
        if is_new:
            return servers.add(call.context.state, before, actor, release, "draft")
        return lifecycle.change_draft(MCP, before, actor, write_files(release, before.namespace), asked.version)

    return server.answer_change(
        call, "draft", edit, lambda after: _show_version(server, after, asked.version), creates=is_new
    )


class Switched(Parameters):
    target: Target = named(MCP, "mcpName")
    is_enabled: bool = flag("enabled", "Whether clients and gateways get the server.", required=ALWAYS)


@endpoint(PUT(*both("/mcp/status")), access="permission", response=str, statuses=(404, 500))
def switch_server(call: Call, asked: Switched) -> Deferred:
    """Enable or disable an MCP server with all its versions."""
    return asked.target.answer_change(
        call, "switch", lambda before, _: msgspec.structs.replace(before, is_enabled=asked.is_enabled)
    )


ENDPOINTS: Final = declare_lifecycle(MCP, "/mcp", "mcpName", _show_summary)
