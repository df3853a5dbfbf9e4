"""Requests as tests see them: the same kinds and fields for every version of the API and for both protocols."""

from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core import _core
from nacos_core.common.names import DEFAULT_GROUP, Key, namespace_of
from nacos_core.domain.naming.model import Instance
from nacos_core.features.accounts.api import login
from nacos_core.features.config.api import changes, listeners, queries, search
from nacos_core.features.naming.api import catalog, instances, registration
from nacos_core.node.features import ROUTES
from nacos_core.server.endpoint import Endpoint

if TYPE_CHECKING:
    from nacos_core._core import GrpcRequest, HttpRequest


OTHER: Final = "other"
KINDS: Final = (
    *("config.get", "config.publish", "config.remove", "config.listen"),
    *("naming.register", "naming.deregister", "naming.list", "naming.services"),
    *("naming.subscribe", "naming.unsubscribe", "naming.beat"),
    *("locks.acquire", "locks.release", "login", OTHER),
)
"""All kinds of requests, named after the methods of ``node.config``, ``node.naming`` and ``node.locks``."""

_HTTP_KINDS: Final[dict[Endpoint, str]] = {
    queries.get_config_v1: "config.get",
    queries.get_config_v2: "config.get",
    queries.get_config_for_client: "config.get",
    search.get_config: "config.get",
    changes.publish_config: "config.publish",
    changes.remove_config: "config.remove",
    listeners.listen: "config.listen",
    registration.register_v1: "naming.register",
    registration.register_v2: "naming.register",
    registration.register: "naming.register",
    registration.deregister: "naming.deregister",
    registration.beat: "naming.beat",
    registration.list_v1: "naming.list",
    registration.list_v2: "naming.list",
    registration.list_v3: "naming.list",
    instances.list_instances: "naming.list",
    instances.list_instances_by_page: "naming.list",
    registration.list_names: "naming.services",
    catalog.list_names_of_group: "naming.services",
    catalog.list_services: "naming.services",
    login.log_in_v1: "login",
    login.log_in: "login",
}
_GRPC_KINDS: Final = {
    "ConfigQueryRequest": "config.get",
    "ConfigPublishRequest": "config.publish",
    "ConfigRemoveRequest": "config.remove",
    "InstanceRequest": "naming.register",
    "PersistentInstanceRequest": "naming.register",
    "BatchInstanceRequest": "naming.register",
    "ServiceQueryRequest": "naming.list",
    "ServiceListRequest": "naming.services",
}


class Request(msgspec.Struct, frozen=True, kw_only=True):
    """A request of a client."""

    number: int
    """1 for the first request."""
    time_ms: int
    """Time of its arrival, by the clock of the server."""
    kind: str
    """One of ``KINDS``."""
    namespace: str = ""
    group: str = ""
    name: str = ""
    """Data id, service, key of a lock, or user who logs in."""
    content: str | None = None
    """Published content."""
    instances: tuple[Instance, ...] = ()
    """Instances that are registered, deregistered or kept alive."""
    client_ip: str
    client: str
    """Name and version of the client."""
    protocol: str
    """``http`` or ``grpc``."""
    operation: str
    """Method and path, or the gRPC type."""
    more_keys: tuple[Key, ...] = ()
    """Namespace, group and name of all configurations after the first, if the client listens to several."""

    def __str__(self) -> str:
        about = "/".join(part for part in (self.namespace, self.group, self.name) if part)
        if self.more_keys:
            about += f" and {len(self.more_keys)} more"
        return " ".join(filter(None, (f"#{self.number}", self.kind, about, f"({self.operation}, {self.client})")))

    def matches(self, kind: str, fields: Mapping[str, object]) -> bool:
        """Return whether the request has this kind, which may be a pattern, and these fields."""
        if not fnmatchcase(self.kind, kind):
            return False
        own = {name: value for name, value in fields.items() if name not in _KEY_FIELDS}
        if any(getattr(self, name) != value for name, value in own.items()):
            return False
        wanted = [fields.get(name) for name in _KEY_FIELDS]
        return any(
            all(value is None or value == part for value, part in zip(wanted, key, strict=True))
            for key in ((self.namespace, self.group, self.name), *self.more_keys)
        )


_KEY_FIELDS: Final = ("namespace", "group", "name")
_FIELDS: Final = (*_KEY_FIELDS, "content", "client_ip", "client", "protocol", "operation")
"""Fields by which tests select requests."""


def check_selection(kind: str, fields: Mapping[str, object]) -> None:
    """Check a kind or pattern, and the names of fields.

    Raises:
        ValueError: no request can match. The message lists the kinds or the fields.
    """
    if not any(fnmatchcase(each, kind) for each in KINDS):
        raise ValueError(
            f"{kind!r} is no kind of request. Use one of {', '.join(KINDS)}, or a pattern such as config.*"
        )
    for name in fields:
        if name not in _FIELDS:
            raise ValueError(f"requests cannot be selected by {name!r}. Use {', '.join(_FIELDS)}")


class Arrival(msgspec.Struct, frozen=True):
    """The fields of a ``Request`` that do not depend on its content."""

    number: int
    time_ms: int
    client: str


def read_http(sent: HttpRequest, arrival: Arrival) -> Request:
    """Return an HTTP request in the form for tests."""
    given = sent.parameters
    found = ROUTES.operations.get((sent.method, sent.path))
    kind = OTHER if found is None else _HTTP_KINDS.get(found.select(given).endpoint, OTHER)
    if kind == "naming.register" and _core.read_flag(given.get("heartBeat", "")):
        kind = "naming.beat"
    elif kind == "naming.list" and given.get("udpPort", "0") != "0":  # so that the server notifies the client
        kind = "naming.subscribe"
    keys = list(_listened(given.get("Listening-Configs", ""))) if kind == "config.listen" else [_key(kind, given)]
    return _request(
        kind,
        keys,
        arrival,
        content=given.get("content"),
        instances=_http_instances(given) if kind in _WITH_INSTANCES else (),
        client_ip=sent.client_ip,
        client=arrival.client or sent.headers.get("client-version") or sent.headers.get("user-agent", ""),
        protocol="http",
        operation=f"{sent.method} {sent.path}",
    )


def read_grpc(sent: GrpcRequest, arrival: Arrival) -> Request:
    """Return a gRPC request in the form for tests."""
    try:
        body = msgspec.json.decode(sent.body, type=dict[str, Any])
    except msgspec.MsgspecError, ValueError, RecursionError:
        body = {}  # the server refuses the request
    kind = _grpc_kind(sent.type, body)
    keys = [_key(kind, body)]
    if kind == "config.listen":
        keys = [_key(kind, each) for each in _dicts(body.get("configListenContexts"))]
    return _request(
        kind,
        keys,
        arrival,
        content=body.get("content"),
        instances=_instances(_dicts([body.get("instance")]) or _dicts(body.get("instances"))),
        client_ip=sent.client_ip,
        client=arrival.client,
        protocol="grpc",
        operation=sent.type,
    )


_WITH_INSTANCES: Final = ("naming.register", "naming.deregister", "naming.beat")


def _request(kind: str, keys: list[Key], arrival: Arrival, **fields: Any) -> Request:
    (namespace, group, name), *more = keys or [("", "", "")]
    return Request(
        number=arrival.number,
        time_ms=arrival.time_ms,
        kind=kind,
        namespace=namespace,
        group=group,
        name=name,
        more_keys=tuple(more),
        **fields,
    )


def _grpc_kind(type: str, body: Mapping[str, Any]) -> str:
    match type:
        case "ConfigBatchListenRequest":
            return "config.listen" if body.get("listen", True) else OTHER
        case "SubscribeServiceRequest":
            return "naming.subscribe" if body.get("subscribe") else "naming.unsubscribe"
        case "LockOperationRequest":
            return {"ACQUIRE": "locks.acquire", "RELEASE": "locks.release"}.get(
                str(body.get("lockOperationEnum")), OTHER
            )
        case "InstanceRequest" | "PersistentInstanceRequest" if body.get("type") == "deregisterInstance":
            return "naming.deregister"
        case _:
            return _GRPC_KINDS.get(type, OTHER)


def _key(kind: str, given: Mapping[str, Any]) -> Key:
    """Return the key in the parameters of a request of any API version, with the defaults of the server."""

    def find(*names: str) -> str:
        return next((str(given[name]) for name in names if given.get(name)), "")

    if kind == "login":
        return "", "", find("username")
    if kind.startswith("locks."):
        lock = given.get("lockInstance")
        return "", "", str(lock.get("key") or "") if isinstance(lock, dict) else ""
    namespace, group = namespace_of(find("namespaceId", "tenant", "namespace")), find("groupName", "group")
    if not kind.startswith("naming."):
        name = find("dataId", "serviceName")
        return (namespace, group, name) if name else ("", "", "")
    name = find("serviceName")
    try:
        return _core.service_key(namespace, group, name)
    except ValueError:  # no name, or one that the server refuses
        return namespace, group or DEFAULT_GROUP, name


def _listened(text: str) -> Iterator[Key]:
    """Return the keys of a long poll (protocol/http.md section 3)."""
    for line in text.split("\x01"):
        data_id, *words = line.split("\x02")
        if words:
            yield namespace_of(words[2] if len(words) > 2 else ""), words[0], data_id


def _dicts(values: object) -> list[dict[str, Any]]:
    return [each for each in values if isinstance(each, dict)] if isinstance(values, list) else []


def _http_instances(given: Mapping[str, str]) -> tuple[Instance, ...]:
    if beat := given.get("beat"):
        try:
            return _instances([msgspec.json.decode(beat, type=dict[str, Any])])
        except msgspec.MsgspecError, ValueError, RecursionError:
            return ()
    fields: dict[str, Any] = {name: value for name, value in given.items() if value}
    try:
        fields["metadata"] = _core.parse_metadata(given.get("metadata", ""))
    except ValueError:
        return ()
    return _instances([fields])


def _instances(sent: list[dict[str, Any]]) -> tuple[Instance, ...]:
    """Return the instances that have an address; those that the server refuses may be missing."""
    found = []
    for each in sent:
        each.setdefault("clusterName", each.get("cluster"))
        try:
            found.append(
                msgspec.convert(
                    {name: value for name, value in each.items() if value is not None}, Instance, strict=False
                )
            )
        except msgspec.ValidationError:
            continue
    return tuple(found)
