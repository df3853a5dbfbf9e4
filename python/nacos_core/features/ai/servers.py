"""MCP servers as a kind of resources.

The versions that every client may get are configurations, because gateways read them there. ``Resources`` holds only
what configurations cannot: drafts, offline and private versions, labels and owners. A server that needs none of these
is changed by a plain transaction, which members of 0.1.0 apply too.
"""

import calendar
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import count
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from nacos_core import limits
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.ai import rules, server_json
from nacos_core.domain.ai.files import ENDPOINT, RESOURCES, SERVER, TOOLS, Files
from nacos_core.domain.ai.rules import SPECIFICATIONS_GROUP, VERSIONS_GROUP, Reason, Refused, specification_data_id
from nacos_core.features.ai import documents, lifecycle, view
from nacos_core.features.ai.addresses import Addresses, Other
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.documents import (
    PARTS,
    Document,
    ServerRecord,
    ServiceRef,
    Specification,
    VersionDetail,
    read_fields,
    read_specification,
    to_json,
)
from nacos_core.features.ai.index import McpIndex, versions_data_id
from nacos_core.features.ai.kind import Actor, Content, Kind, format_date
from nacos_core.features.ai.release import (
    HTTP,
    STDIO,
    Endpoint,
    Release,
    default_endpoint,
    fill_omitted,
    read_release,
    read_version,
    write_files,
)
from nacos_core.features.ai.state import Resource, Resources, ResourceVersion
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.transactions import Transaction
from nacos_core.results.ai import Status

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_MARK: Final = "nacos.internal.config=mcp"

_read_date = re.compile(r"(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)").match


class McpKind(Kind):
    """MCP servers. Methods raise ``Unreadable`` for invalid configurations."""

    name, title = "mcp", "MCP server"
    default_scope = "PUBLIC"
    is_shared = True  # its users could change the configurations anyway
    absent, version_absent, version_exists = Reason.ABSENT, Reason.VERSION_ABSENT, Reason.VERSION_EXISTS

    def check_name(self, name: str) -> None:
        rules.check_name(name)

    def check_version(self, version: str) -> None:
        rules.check_version(version)

    def spell_version(self, version: str) -> str:
        return rules.spell_version(version)

    def refuse_absent(self, namespace: str, name: str) -> Refused:
        return Refused(self.absent, f"MCP server `{name}` not found in namespaceId: `{namespace}`")

    def refuse_version(self, resource: Resource, version: str) -> Refused:
        return Refused(self.version_absent, f"mcp server `{id_of(resource)}` for version `{version}` not found")

    def choose_latest(self, versions: list[ResourceVersion]) -> ResourceVersion:
        return versions[-1]

    def read_version(self, files: Files) -> str:
        with suppress(*DECODING_ERRORS):  # ``prepare`` reports the error
            return read_version(files.get(SERVER, b""))
        return ""

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        if SERVER not in files or files.keys() - {SERVER, ENDPOINT, *PARTS}:
            text = f"an MCP server has the file {SERVER}, and may have {TOOLS}, {RESOURCES} and {ENDPOINT}"
            raise Refused(Reason.INVALID, text)
        namespace, name = resource.namespace, resource.name
        own = {"name": name, "versionDetail": {"version": version}}
        specification = files[SERVER]
        with suppress(*DECODING_ERRORS):  # ``read_release`` reports it
            specification = to_json(read_fields(specification) | own)
        others = (files.get(each, b"") for each in (TOOLS, ENDPOINT, RESOURCES))
        release = read_release(namespace, specification, *others, is_merged=True)
        if release.endpoint is None:
            if release.fields.keys().isdisjoint({"protocol", "remoteServerConfig", "localServerConfig"}):
                text = "`protocol` (the format of Nacos), or `remotes` or `packages` (that of the MCP registry)"
                raise Refused(Reason.MISSING, f"{SERVER} needs {text}")
            release = replace(release, endpoint=_endpoint_of(read_specification(specification), version))
        written = write_files(release, namespace)
        address = written.pop(ENDPOINT, None) and release.endpoint and release.endpoint.address
        attributes = {"address": address[0], "port": str(address[1])} if address else {}
        return Content(written, _read_description(release.fields), attributes)

    def list_warnings(self, files: Files) -> list[str]:
        return server_json.list_warnings(files.get(SERVER, b""), has_endpoint=ENDPOINT in files)

    def new(self, state: StateMachine, namespace: str, name: str, actor: Actor) -> Resource:
        ids = (rules.derive_id(namespace, name, attempt) for attempt in count())
        server_id = next(each for each in ids if not self.is_taken(state, namespace, each))
        return replace(super().new(state, namespace, name, actor), attributes={"id": server_id})

    def find(self, state: StateMachine, namespace: str, name: str) -> Resource | None:
        row = super().find(state, namespace, name)
        ids = (row and id_of(row), state[McpIndex].find(namespace, name))
        found = (self.find_id(state, namespace, each) for each in ids if each)
        return next((each for each in found if each is not None and each.name == name), None)

    def find_id(self, state: StateMachine, namespace: str, server_id: str) -> Resource | None:
        """Return the server with this id, or None."""
        return _merge(state, namespace, server_id, state[Resources].get_by_id(namespace, server_id))

    def is_taken(self, state: StateMachine, namespace: str, server_id: str) -> bool:
        """Return whether a server has this id."""
        is_published = bool(state.hub.configs.md5(namespace, VERSIONS_GROUP, versions_data_id(server_id)))
        return is_published or state[Resources].get_by_id(namespace, server_id) is not None

    def names(self, state: StateMachine, namespace: str) -> Iterable[str]:
        return {*super().names(state, namespace), *(name for name, _ in state[McpIndex].entries(namespace))}

    def read_files(self, state: StateMachine, resource: Resource, version: ResourceVersion) -> Files:
        row = state[Resources].get_by_id(resource.namespace, id_of(resource)) if resource.revision else None
        own = version.files if row is None else super().read_files(state, row, version)
        return own or documents.find_files(state.hub, resource.namespace, id_of(resource), version.name)

    def list_capabilities(self, state: StateMachine, resource: Resource) -> list[str]:
        with suppress(*DECODING_ERRORS):
            return msgspec.json.decode(to_json(read_entry(state, resource).get("capabilities")), type=list[str])
        return []

    def build(
        self, state: StateMachine, before: Resource, after: Resource | None, action: str, actor: Actor
    ) -> ChangeResource | Transaction:
        if after is not None and after.name != before.name and self.find(state, after.namespace, after.name):
            text = f"mcp server `{id_of(after)}` cannot be renamed to `{after.name}`: another server has this name"
            raise Refused(Reason.EXISTS, text)
        change = _Change(state, before, after or replace(before, versions=()), actor)
        transaction, row = change.build_transaction(), after and change.build_row()
        if not before.revision and (after is None or not _needs_row(before, after)):
            return transaction
        if not before.revision and (other := state[Resources].get(before.key)) is not None:
            text = f"mcp server `{id_of(other)}` was renamed in its configuration and still holds `{before.name}`"
            raise Refused(Reason.EXISTS, f"{text}: change it once through this API")
        is_empty = not transaction.publications and not transaction.others
        stored = state[Resources].get_by_id(before.namespace, id_of(before)) or before  # it may have an older name
        return ChangeResource(
            *stored.key,
            revision=before.revision,
            resource=row,
            action=action,
            transaction=None if is_empty else transaction,
        )


MCP: Final = McpKind()


def id_of(server: Resource) -> str:
    """Return the UUID of a server."""
    return server.attributes["id"]


def read_detail(state: StateMachine, server: Resource, version: ResourceVersion, now_ms: int) -> Document:
    """Return a version with its tools, resources and endpoints."""
    detail = view.build_detail(state.hub, _record(server, {}), version.name, _get_files(state, server, version), now_ms)
    return detail if server.is_enabled else {**detail, "enabled": False}


def read_entry(state: StateMachine, server: Resource) -> Document:
    """Return the entry of a server for lists."""
    record = documents.find_server(state.hub, server.namespace, id_of(server)) if _published(server) else None
    if record is None:
        files = MCP.read_files(state, server, lifecycle.select(MCP, server)) if server.versions else {}
        fields = documents.select_list_fields(read_fields(files.get(SERVER, b"{}")))
        record = _record(server, fields if server.is_enabled else {**fields, "enabled": False})
    return view.build_list_entry(record)


def find_service(state: StateMachine, server: Resource, version: str) -> tuple[str, str]:
    """Return group and name of the service at which the endpoints of a version register, by default of the latest."""
    specification = read_specification(_get_files(state, server, lifecycle.select(MCP, server, version))[SERVER])
    ref = specification.remote.service_ref
    if specification.protocol == HTTP:  # clients connect to the gateway instead
        fronts = specification.remote.front_endpoint_config_list or ()
        refs = (each.endpoint_data for each in fronts if each.endpoint_type == "REF")
        ref = next((each for each in refs if isinstance(each, ServiceRef)), None)
    if ref is None or not ref.service_name:
        raise Refused(Reason.SERVICE_ABSENT, "The Mcp Server Ref endpoint service not found.")
    return ref.group_name or DEFAULT_GROUP, ref.service_name


def create(
    state: StateMachine, server: Resource, actor: Actor, release: Release, status: Status = "online"
) -> Resource:
    """Give a new server its first version, and the id that the release asks for."""
    if server.versions:
        raise Refused(Reason.EXISTS, f"mcp server `{release.name}` has existed, please update it rather than create.")
    if release.id and release.id != id_of(server):
        rules.check_id(release.id)
        if MCP.is_taken(state, server.namespace, release.id):
            raise Refused(Reason.EXISTS, "parameter `serverSpecification.id` conflict with exist mcp server id")
        server = replace(server, attributes={"id": release.id})
    return lifecycle.add_version(
        MCP, server, actor, write_files(release, server.namespace), release.version, status=status
    )


def add(state: StateMachine, server: Resource, actor: Actor, release: Release, status: Status = "online") -> Resource:
    """Add a version to a new or an existing server. Existing versions cannot be changed."""
    if not server.versions:
        return create(state, server, actor, release, status)
    if server.name != release.name:
        raise Refused(Reason.EXISTS, f"mcp server `{id_of(server)}` is called `{server.name}`, not `{release.name}`")
    if server.find(release.version) is not None:
        text = f"Mcp Server {server.name} and target version {release.version} already exist, do not do release"
        raise Refused(Reason.VERSION_EXISTS, text)
    files = write_files(release, server.namespace)
    return lifecycle.add_version(MCP, server, actor, files, release.version, status=status, is_latest=release.is_latest)


def update(state: StateMachine, server: Resource, actor: Actor, release: Release, *, is_latest: bool) -> Resource:
    """Add or change a version, and put it online. Omitted fields stay. The latest version may rename the server."""
    version = server.find(release.version)
    stored = {} if version is None else MCP.read_files(state, server, version)
    files = write_files(fill_omitted(release, stored) if stored else release, server.namespace)
    if is_latest or server.latest in (None, version):
        server = replace(server, name=release.name)
    if version is None:
        return lifecycle.add_version(MCP, server, actor, files, release.version, status="online", is_latest=is_latest)
    server = lifecycle.change_version(MCP, server, actor, files, version.name)
    return lifecycle.publish(MCP, server, version.name, is_latest=is_latest)


class _Change:
    """Moves the versions of a server into and out of the configurations."""

    def __init__(self, state: StateMachine, before: Resource, after: Resource, actor: Actor) -> None:
        self._state, self._before, self._after, self._actor = state, before, after, actor
        self._namespace, self._id = before.namespace, id_of(after)
        self._old, self._new = _published(before), _published(after)

    def build_row(self) -> Resource:
        """Return the server for ``Resources``, with the files of the versions that are no configurations."""

        def place(version: ResourceVersion) -> ResourceVersion:
            if version.name in self._new:
                return replace(version, files={})
            return replace(version, files=self._read(version)) if version.name in self._old else version

        return replace(self._after, versions=tuple(map(place, self._after.versions)))

    def build_transaction(self) -> Transaction:
        """Return the changes of configurations and services. The list of versions is published last."""
        configs, key = self._state.hub.configs, (self._namespace, VERSIONS_GROUP, versions_data_id(self._id))
        record, wanted = self._build_record(), dict[tuple[str, str], bytes | None]()
        for name in sorted(self._old - self._new):
            wanted |= self._documents(name, {}, record)
        for each in self._after.versions:
            if each.name in self._new and (each.files is not None or each.name not in self._old):
                wanted |= self._documents(each.name, self._read(each), record)
        if self._new or _is_open(self._before):  # the stored list may have no versions
            wanted[key[1:]] = to_json(record.document()) if self._new else None
        publications, others = list[PublishConfig](), list[Other]()
        for (group, data_id), content in wanted.items():
            stored = configs.get(self._namespace, group, data_id)
            if content is None and stored is not None:
                others.append(RemoveConfig(self._namespace, group, data_id, self._actor.user or None, self._actor.ip))
            elif content is not None and (stored is None or stored.content != content):
                publications.append(self._publish(group, data_id, content))
        return Transaction(
            *key, md5=configs.md5(*key), publications=publications, others=[*others, *self._change_addresses()]
        )

    def _read(self, version: ResourceVersion) -> Files:
        return MCP.read_files(self._state, self._before, version)

    def _specifications(self, versions: Iterable[ResourceVersion | None]) -> Iterator[Specification]:
        return (read_specification(files[SERVER]) for each in versions if each and (files := self._read(each)))

    def _build_record(self) -> ServerRecord:
        latest, fields = self._after.latest, None
        if latest is not None and latest.name in self._new:
            stored = documents.find_server(self._state.hub, self._namespace, self._id) if self._old else None
            fields = stored and stored.list_fields
            if stored is None or latest != self._before.latest:
                found = next(self._specifications([latest]), None)
                fields = documents.select_list_fields(found.fields) if found else fields
        return _record(self._after, fields or {})

    def _documents(self, version: str, files: Files, record: ServerRecord) -> dict[tuple[str, str], bytes | None]:
        """Return the configurations of a version by group and data id; None for those that it does not have."""
        own: dict[str, object] = {"id": self._id, "versionDetail": record.find(version)}
        own |= {field: data_id(self._id, version) for path, (_, field, data_id) in PARTS.items() if path in files}
        specification = to_json(read_fields(files[SERVER]) | own) if files else None
        parts = {(group, data_id(self._id, version)): files.get(path) for path, (group, _, data_id) in PARTS.items()}
        return {(SPECIFICATIONS_GROUP, specification_data_id(self._id, version)): specification, **parts}

    def _publish(self, group: str, data_id: str, content: bytes) -> PublishConfig:
        # Nacos finds servers by the tag with their name. A longer one than a tag may be would prevent exports.
        name, user, ip = self._after.name, self._actor.user or None, self._actor.ip
        tag = f"mcpServerName={name}"
        tags = f"{_MARK},{tag}" if group == VERSIONS_GROUP and len(tag) <= limits.CONFIG_TAG_CHARACTERS_MAX else _MARK
        key = (self._namespace, group, data_id)
        return PublishConfig(*key, content, "json", application=name, tags=tags, source_user=user, source_ip=ip)

    def _change_addresses(self) -> Iterator[Other]:
        old, new = ({each.name: each for each in server.versions} for server in (self._before, self._after))
        for name in old | new:
            version = new.get(name)
            if version is None or version.files is not None:
                now = next((_endpoint_of(each, name) for each in self._specifications([version])), None)
                if now is not None and version is not None and "address" in version.attributes:
                    now = replace(now, address=(version.attributes["address"], int(version.attributes["port"])))
                rest = self._specifications(each for each in new.values() if each is not version)
                before = next(self._specifications([old.get(name)]), None)
                yield from Addresses(self._state.hub).change(self._namespace, rest, before, now)


def _published(server: Resource) -> set[str]:
    """Return the versions that are configurations."""
    return {each.name for each in server.online} if _is_open(server) else set()


def _is_open(server: Resource) -> bool:
    return server.is_enabled and not server.is_private


def _needs_row(before: Resource, after: Resource) -> bool:
    """Return whether a change sets something that configurations cannot hold."""
    plain = {"name", "versions", "labels", "updated_ms", "attributes"}
    is_plain = replace(after, **{name: getattr(before, name) for name in plain}) == before
    has_more = after.labels.keys() != {lifecycle.LATEST}
    return not is_plain or has_more or any(each.status != "online" or each.message for each in after.versions)


def _merge(state: StateMachine, namespace: str, server_id: str, row: Resource | None) -> Resource | None:
    """Return a server from both of its places. The configurations decide which versions are online, if it is open."""
    if row is not None and not _is_open(row):
        return row
    record = documents.find_server(state.hub, namespace, server_id)
    if record is None:
        if row is None:
            return None
        record = ServerRecord(namespace, id=server_id, name=row.name, latest="", versions=(), list_fields={})
    server = row or Resource(namespace, MCP.name, record.name, attributes={"id": server_id})
    if record.name and not state[Resources].get((namespace, MCP.name, record.name)):  # renamed in the configuration
        server = replace(server, name=record.name)
    listed = {each.version for each in record.versions}
    versions = {each.name: each for each in server.versions if each.status != "online" or each.name in listed}
    for each in record.versions:
        time_ms = _read_time(each.release_date or "")
        version = versions.get(each.version) or ResourceVersion(
            name=each.version, status="online", author="", message="", created_ms=time_ms, updated_ms=time_ms
        )
        own = {"description": _read_description(record.list_fields)} if each.is_latest else {}
        versions[each.version] = replace(
            version, attributes=version.attributes | own | {"date": each.release_date or ""}
        )
    times = [each.updated_ms for each in versions.values()]
    server = replace(server, created_ms=server.created_ms or min(times, default=0), versions=tuple(versions.values()))
    return lifecycle.settle(MCP, replace(server, updated_ms=max([server.updated_ms, *times])), record.latest)


def _record(server: Resource, fields: Document) -> ServerRecord:
    dates = {each.name: each.attributes.get("date", format_date(each.updated_ms)) for each in server.online}
    versions = tuple(VersionDetail(name, date or None) for name, date in dates.items())
    record = ServerRecord(
        server.namespace, id=id_of(server), name=server.name, latest="", versions=versions, list_fields=fields
    )
    return record.with_latest(server.labels.get(lifecycle.LATEST, ""))


def _get_files(state: StateMachine, server: Resource, version: ResourceVersion) -> Files:
    files = MCP.read_files(state, server, version)
    if not files:
        raise MCP.refuse_version(server, version.name)
    return files


def _endpoint_of(specification: Specification, version: str) -> Endpoint | None:
    """Return the service that a specification refers to, or else the default one. A local program has none."""
    if (specification.protocol or "").lower() == STDIO:
        return None
    ref = specification.remote.service_ref or ServiceRef()
    if not ref.service_name:
        return default_endpoint(specification.name, version)
    return Endpoint(ref.group_name or DEFAULT_GROUP, ref.service_name, ref.transport_protocol)


def _read_description(fields: Document) -> str:
    with suppress(*DECODING_ERRORS):
        return msgspec.json.decode(to_json(fields.get("description")), type=str)[: lifecycle.AI_TEXT_CHARACTERS_MAX]
    return ""


def _read_time(date: str) -> int:
    with suppress(ValueError):
        if found := _read_date(date):
            return calendar.timegm(tuple(map(int, found.groups()))) * 1000
    return 0
