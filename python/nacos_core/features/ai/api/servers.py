"""Endpoints of the registry of MCP servers (docs/protocol/http.md sections 6.2 and 6.3)."""

from collections.abc import AsyncGenerator
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.features.ai.api.changes import build_author, change_server
from nacos_core.features.ai.release import Release, read_release
from nacos_core.features.ai.rules import McpRefused, Reason, check_name
from nacos_core.features.ai.servers import McpServers
from nacos_core.features.ai.view import add_nulls
from nacos_core.features.config.rules import check_key
from nacos_core.names import namespace_of
from nacos_core.server.authorization import action_of, check_whole
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.numbers import PAGE_NO, PAGE_SIZE
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Input, Parameters, composed, flag, text
from nacos_core.server.responses import VALIDATION, Page, cut_page, success, to_json
from nacos_core.server.writers import MissingParameter, RequestError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from nacos_core.features.ai.index import Entry
    from nacos_core.features.config.commands import Transaction

MCP_PAGE_SIZE_MAX: Final = 1000
"""Larger page sizes are reduced to this, also for the number of pages."""
MCP_LOOK_COUNT: Final = 1000
"""Names that a search compares before other tasks run."""


class ServerName(msgspec.Struct, frozen=True):
    """The server that a request is about. Empty texts were not sent."""

    namespace: str
    id: str
    name: str


def _read_name(call: Call, namespace: str | None, server_id: str | None, name: str | None) -> ServerName:
    namespace, name = namespace_of(namespace), (name or "").strip()
    check_key(namespace, "", "")
    check_name(name)
    # A server is stored in configurations, and refers to any service of its namespace.
    check_whole(call.context, call.request, action_of(call.request), namespace)
    server_id = (server_id or "").strip()
    # An id stands for the name that its server has now.
    return ServerName(namespace, server_id, call.context.own(McpServers).index.name_of(namespace, server_id) or name)


def _read_required_name(call: Call, namespace: str | None, server_id: str | None, name: str | None) -> ServerName:
    server = _read_name(call, namespace, server_id, name)
    if not server.id and not server.name:
        text = "Required parameter 'mcpId' or 'mcpName' type String at lease one is not present"
        raise McpRefused(Reason.MISSING, text)
    return server


_INPUTS: Final = (
    NAMESPACE_ID_INPUT,
    Input("mcpId", "Id of the MCP server. Without it, the name counts."),
    Input("mcpName", "Name of the MCP server; in a search a part of it."),
)
_SERVER: Final[ServerName] = composed(_read_required_name, *_INPUTS)
_VERSION: Final = text("version", "Version of the MCP server.", strip=True)


class OneVersion(Parameters):
    server: ServerName = _SERVER
    version: str = _VERSION


@endpoint(
    GET("/nacos/v3/admin/ai/mcp", "/nacos/v3/console/ai/mcp"),
    access="permission",
    response=dict[str, object],
    statuses=(404, 500),
)
def get_server(call: Call, asked: OneVersion) -> dict[str, object]:
    """Return a version of an MCP server with its tools and current endpoints, by default the latest."""
    server = asked.server
    now_ms = call.context.wall_clock()
    return add_nulls(
        call.context.own(McpServers).detail(server.namespace, server.id, server.name, asked.version, now_ms=now_ms)
    )


def _read_release(
    call: Call,
    namespace: str | None,
    server_id: str | None,
    name: str | None,
    specification: str | None,
    tools: str | None,
    endpoint: str | None,
) -> tuple[ServerName, Release]:
    """Return the server and its version. The name in the specification counts; the parameter is the default for it."""
    server = _read_name(call, namespace, server_id, name)
    if not specification:
        raise MissingParameter("serverSpecification")
    documents = [text.encode() for text in (specification, tools or "", endpoint or "")]
    release = read_release(server.namespace, *documents, name=server.name)
    if release.remote is not None and release.endpoint is None:
        text = "request parameter `endpointSpecification` is required if mcp server type not `local`."
        raise McpRefused(Reason.MISSING, text)
    if not namespace and namespace_of(release.namespace) != server.namespace:
        text = f"the specification is of another namespace than {server.namespace}, and the request names none"
        raise McpRefused(Reason.INVALID, f"{text}: add namespaceId={release.namespace}")
    return server, release


class ReleasedVersion(Parameters):
    release: tuple[ServerName, Release] = composed(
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
    )


@endpoint(
    POST("/nacos/v3/admin/ai/mcp", "/nacos/v3/console/ai/mcp"),
    access="permission",
    response=str,
    statuses=(404, 409, 500),
)
def create_server(call: Call, asked: ReleasedVersion) -> Deferred:
    """Create an MCP server with its first version, and return its id."""
    server, release = asked.release
    author = build_author(call.context, call.request)
    return _change(call, lambda: call.context.own(McpServers).create(server.namespace, release, author))


class UpdatedVersion(ReleasedVersion):
    is_latest: bool = flag("latest", "Make this version the latest (default: true).", default=True)


@endpoint(
    PUT("/nacos/v3/admin/ai/mcp", "/nacos/v3/console/ai/mcp"),
    access="permission",
    response=str,
    statuses=(404, 409, 500),
)
def update_server(call: Call, asked: UpdatedVersion) -> Deferred:
    """Change a version of an MCP server, or add one. Omitted fields of a version stay, and null removes a field."""
    server, release = asked.release
    if server.id and release.id and server.id != release.id:
        raise McpRefused(Reason.INVALID, f"`mcpId` is {server.id}, but `serverSpecification.id` is {release.id}")
    release = msgspec.structs.replace(release, id=release.id or server.id)
    author = build_author(call.context, call.request)
    mcp, is_latest = call.context.own(McpServers), asked.is_latest
    return _change(call, lambda: mcp.update(server.namespace, release, author, is_latest=is_latest), data="ok")


@endpoint(
    DELETE("/nacos/v3/admin/ai/mcp", "/nacos/v3/console/ai/mcp"),
    access="permission",
    response=str,
    statuses=(404, 500),
)
def delete_server(call: Call, asked: OneVersion) -> Deferred:
    """Delete a version of an MCP server, or without a version the whole server."""
    server, author = asked.server, build_author(call.context, call.request)

    def build() -> "tuple[str, Transaction]":
        command = call.context.own(McpServers).delete(server.namespace, server.id, server.name, asked.version, author)
        return server.id, command

    return _change(call, build, data="ok")


def _change(call: Call, build: "Callable[[], tuple[str, Transaction]]", *, data: str = "") -> Deferred:
    def finish(result: str | Exception) -> None:
        if isinstance(result, Exception):
            call.fail(result)
        else:
            call.answer(data or result)

    change_server(call.context, call.request, build, finish)
    return DEFERRED


def _read_mode(call: Call, text: str | None) -> str:
    mode = (text or "accurate").lower()
    if mode not in ("accurate", "blur"):
        raise RequestError(400, VALIDATION, "Request parameter `search` should be `accurate` or `blur`.")
    return mode


class ListedServers(Parameters):
    server: ServerName = composed(_read_name, *_INPUTS)
    mode: str = composed(_read_mode, Input("search", "accurate (default): the whole name; blur: a part of it."))
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE


@endpoint(GET("/nacos/v3/admin/ai/mcp/list", "/nacos/v3/console/ai/mcp/list"), access="permission", response=Page)
async def list_servers(call: Call, asked: ListedServers) -> Deferred:
    """Return a page of the MCP servers of a namespace, by name."""
    found = await _search(call, asked.server, is_exact=asked.mode == "accurate")
    size = min(asked.page_size, MCP_PAGE_SIZE_MAX)
    page = cut_page(found, asked.page_no, size)
    chosen, page.page_items = found[(asked.page_no - 1) * size : asked.page_no * size], []
    before, _, after = success(page).partition(b"[]")
    return await call.stream_list(_entries(call, asked.server.namespace, chosen), (before, after))


async def _search(call: Call, server: ServerName, *, is_exact: bool) -> "Sequence[Entry]":
    index = call.context.own(McpServers).index
    if server.name and is_exact:
        server_id = index.find(server.namespace, server.name)
        return [] if server_id is None else [(server.name, server_id)]
    entries = index.entries(server.namespace)
    if not server.name:
        return entries
    found: list[Entry] = []
    starts = iter(range(0, len(entries), MCP_LOOK_COUNT))

    def scan() -> bool:
        start = next(starts, None)
        if start is None:
            return True
        found.extend(each for each in entries[start : start + MCP_LOOK_COUNT] if server.name in each[0])
        return False

    await call.context.background.run_in_slices(scan)
    return found


async def _entries(call: Call, namespace: str, chosen: "Sequence[Entry]") -> AsyncGenerator[bytes, None]:
    for _, server_id in chosen:
        shown = call.context.own(McpServers).entry(namespace, server_id)
        if shown is not None:
            yield to_json([shown])
