"""Documents that describe an MCP server to clients: its specification, and its current endpoints."""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.ai.files import RESOURCES, SERVER, TOOLS, Files
from nacos_core.domain.ai.rules import Refused
from nacos_core.domain.naming.model import read_service
from nacos_core.features.ai.documents import (
    Document,
    Frontend,
    ServerRecord,
    ServiceRef,
    VersionDetail,
    read_fields,
    read_specification,
)
from nacos_core.features.ai.release import STDIO, address_of
from nacos_core.old_data.ai_documents import convert_server

if TYPE_CHECKING:
    from nacos_core._core import Hub

_INTERNAL_FIELDS = ("toolsDescriptionRef", "promptDescriptionRef", "resourceDescriptionRef")

_NULLS_OF_ENTRY: Final = dict.fromkeys(
    ("protocol", "frontProtocol", "description", "repository", "packages", "remoteServerConfig", "localServerConfig")
)
_NULLS_OF_DETAIL: Final = dict.fromkeys(("backendEndpoints", "frontendEndpoints", "toolSpec"))
_NULLS_OF_REMOTE: Final = dict.fromkeys(("serviceRef", "exportPath"))
_NULLS_OF_TOOL: Final = dict.fromkeys(("description", "inputSchema"))

_COMPLETED_TOOLS_COUNT_MAX: Final = 10_000
"""A longer list of tools is shown as it was stored: adding the nulls would delay other requests."""

_read_list = msgspec.json.Decoder(list[msgspec.Raw]).decode


def build_list_entry(server: ServerRecord) -> Document:
    """Return the entry of a server for lists."""
    own = {"version": server.latest, "versionDetail": server.find(server.latest)}
    return {**_NULLS_OF_ENTRY, **server.document(), **own}


def build_detail(hub: Hub, server: ServerRecord, version: str, files: Files, now_ms: int) -> Document:
    """Return a version with its tools, resources and endpoints."""
    stored = read_specification(files[SERVER])
    specification = stored if stored.protocol else convert_server(files[SERVER]) or stored
    own = {name: value for name, value in specification.fields.items() if name not in _INTERNAL_FIELDS}
    shown: dict[str, object] = {
        **own,
        "id": server.id,
        "namespaceId": server.namespace,
        "version": version,
        "versionDetail": server.find(version) or VersionDetail(version),
        "allVersions": server.versions,
    }
    parts = {"toolSpec": TOOLS, "resourceSpec": RESOURCES}
    shown |= {name: msgspec.Raw(files[path]) for name, path in parts.items() if path in files}
    if (specification.protocol or "").lower() != STDIO:
        remote = specification.remote
        found = _Endpoints(hub, server.namespace, now_ms)
        ref = stored.remote.service_ref or ServiceRef()
        backends = found.of_service(ref, ref.transport_protocol, remote.export_path)
        frontends = [found.of_frontend(each, backends) for each in remote.front_endpoint_config_list or ()]
        shown["backendEndpoints"] = backends if specification is stored else backends or frontends[0]
        shown["frontendEndpoints"] = [endpoint for each in frontends for endpoint in each]
    return shown


def add_nulls(detail: Document) -> dict[str, object]:
    """Return a version with null for absent fields. Nacos writes them over HTTP, and nacos-mcp-router needs them."""
    shown: dict[str, object] = {**_NULLS_OF_ENTRY, **_NULLS_OF_DETAIL, **detail}
    remote, tools = shown["remoteServerConfig"], shown["toolSpec"]
    if isinstance(remote, msgspec.Raw):
        shown["remoteServerConfig"] = {**_NULLS_OF_REMOTE, **read_fields(remote)}
    if isinstance(tools, msgspec.Raw):
        with suppress(KeyError, *DECODING_ERRORS):  # anything but a list of objects is shown as it was stored
            fields = read_fields(tools)
            if len(listed := _read_list(fields["tools"])) <= _COMPLETED_TOOLS_COUNT_MAX:
                shown["toolSpec"] = fields | {"tools": [{**_NULLS_OF_TOOL, **read_fields(each)} for each in listed]}
    return shown


class _Endpoints:
    """Finds endpoints in the server's namespace only. Clients of a server may lack permission for other namespaces."""

    def __init__(self, hub: Hub, namespace: str, now_ms: int) -> None:
        self._hub = hub
        self._namespace = namespace
        self._now_ms = now_ms

    def of_service(
        self, ref: ServiceRef, protocol: str | None, path: str | None, headers: object = None
    ) -> list[Document]:
        if not ref.service_name:
            return []
        key = (self._namespace, ref.group_name or DEFAULT_GROUP, ref.service_name)
        try:
            hosts = read_service(self._hub.naming.service_info(*key, "", True, self._now_ms)).hosts
        except ValueError:  # the name is not valid for a service
            return []
        # Keep a stable order: clients compare the document with the previous one.
        addresses = sorted((host.ip, host.port) for host in hosts if host.weight > 0)
        return [_endpoint(ip, port, protocol, path, headers) for ip, port in addresses]

    def of_frontend(self, frontend: Frontend, backends: list[Document]) -> list[Document]:
        data, protocol = frontend.endpoint_data, frontend.protocol
        match frontend.endpoint_type:
            case "REF":
                ref = data if isinstance(data, ServiceRef) else ServiceRef()
                return self.of_service(ref, protocol, frontend.path, frontend.headers)
            case "DIRECT":
                try:
                    host, port = address_of(data if isinstance(data, str) else "", protocol)
                except Refused:
                    return []
                return [_endpoint(host, port, protocol, frontend.path, frontend.headers)]
            case _:
                return backends


def _endpoint(address: str, port: int, protocol: str | None, path: str | None, headers: object) -> Document:
    fields = {"protocol": protocol, "address": address, "port": port, "path": path, "headers": headers}
    return {name: value for name, value in fields.items() if value is not None}
