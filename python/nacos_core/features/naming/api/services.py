"""Endpoints of services (protocol/http.md sections 2 and 6.2)."""

from typing import Final

import msgspec

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.features.naming.api.parameters import (
    DELETE_FAILURE,
    SELECTOR,
    SERVICE,
    SERVICE_ABSENT,
    SERVICE_EXISTS,
    Hosts,
    change_service,
    decode_json,
    grouped,
    is_null,
    number,
    read_hosts,
    service_metadata,
)
from nacos_core.features.naming.changes import CreateService, DeleteService, Pairs, Selector, UpdateService
from nacos_core.server.authorization import may
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, DELETE, GET, POST, PUT, endpoint
from nacos_core.server.parameters import Input, Parameters, composed, flag
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import to_json

_NO_SELECTOR: Final = Selector("none")
_PASSWORD: Final = b'"pwd":'
"""Only health checks of MySQL servers have one."""


class StoredCluster(msgspec.Struct, rename="camel"):
    """A cluster as ``Naming.service_detail`` returns it."""

    health_checker: msgspec.Raw
    healthy_check_port: int
    use_instance_port_for_check: bool
    metadata: Pairs


class StoredService(msgspec.Struct, rename="camel"):
    """A service as ``Naming.service_detail`` returns it."""

    ephemeral: bool
    protect_threshold: float
    metadata: Pairs
    selector: Selector
    clusters: dict[str, StoredCluster]


class ClusterDetail(msgspec.Struct, rename="camel"):
    """A cluster of a service in v2 and v3 responses."""

    cluster_name: str
    health_checker: msgspec.Raw
    healthy_check_port: int
    use_instance_port_for_check: bool
    metadata: Pairs
    hosts: Hosts | None
    """None: only lists with instances have them."""


class ServiceDetail(msgspec.Struct, rename="camel", kw_only=True):
    """A service in v2 and v3 responses."""

    namespace: str | msgspec.UnsetType = msgspec.UNSET
    """v2 has the namespace under two names."""
    namespace_id: str
    service_name: str
    group_name: str
    cluster_map: dict[str, ClusterDetail]
    metadata: Pairs
    protect_threshold: float
    selector: dict[str, str]
    ephemeral: bool


read_service = msgspec.json.Decoder(StoredService).decode


def _read_selector(call: Call, text: str | None) -> Selector | None:
    if text is None or is_null(text):
        return None
    text = text.strip()
    if not text:
        return _NO_SELECTOR
    error = RequestError(400, SELECTOR, f"not match any type of selector: {text}")
    selector: Selector = decode_json(text, Selector, error)
    if selector.type == "none":
        return _NO_SELECTOR
    if not selector.expression:
        raise error
    return selector


_THRESHOLD: Final = "Share of healthy instances, from 0 to 1, below which clients get the unhealthy ones as well."
_SELECTOR: Final[Selector | None] = composed(
    _read_selector,
    Input(
        "selector",
        "Instances that subscribers get: a JSON object with `type`, none or label, and `expression`.",
        "json",
    ),
    default=None,
)


class OneService(Parameters):
    """The parameters of endpoints that only name a service."""

    service: Key = SERVICE


class NewService(Parameters):
    service: Key = SERVICE
    protect_threshold: float | None = number("protectThreshold", _THRESHOLD)
    metadata: Pairs | None = service_metadata()
    ephemeral: bool = flag("ephemeral", "Create a service for ephemeral instances.")
    selector: Selector | None = _SELECTOR


@endpoint(
    POST("/nacos/v1/ns/service", "/nacos/v2/ns/service", audience=ADMIN),
    POST("/nacos/v3/admin/ns/service", "/nacos/v3/console/ns/service"),
    access="permission",
    response=str,
)
def create_service(call: Call, asked: NewService) -> Deferred:
    """Create a service without instances."""
    if find_service(call, asked.service) is not None:
        raise RequestError(
            400, SERVICE_EXISTS, refusal("name-taken", f"specified service {grouped(asked.service)} already exists!")
        )
    change = CreateService(
        asked.ephemeral, _cap(asked.protect_threshold or 0.0), asked.metadata or {}, asked.selector or _NO_SELECTOR
    )
    return change_service(call, asked.service, change, code=SERVICE_EXISTS)


class ChangedService(Parameters):
    service: Key = SERVICE
    protect_threshold: float | None = number("protectThreshold", _THRESHOLD, required=(1,))
    metadata: Pairs | None = service_metadata()
    selector: Selector | None = _SELECTOR


@endpoint(
    PUT("/nacos/v1/ns/service", "/nacos/v2/ns/service", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/service", "/nacos/v3/console/ns/service"),
    access="permission",
    response=str,
    has_forecast=True,
)
def update_service(call: Call, asked: ChangedService) -> Deferred:
    """Set the threshold, the metadata or the selector of a service. Omitted ones keep their value."""
    service = require_service(call, asked.service)
    change = UpdateService(
        service.ephemeral,
        service.protect_threshold if asked.protect_threshold is None else _cap(asked.protect_threshold),
        service.metadata if asked.metadata is None else asked.metadata,
        asked.selector or service.selector,
    )
    return change_service(call, asked.service, change)


@endpoint(
    DELETE("/nacos/v1/ns/service", "/nacos/v2/ns/service", audience=ADMIN),
    DELETE("/nacos/v3/admin/ns/service", "/nacos/v3/console/ns/service"),
    access="permission",
    response=str,
)
def delete_service(call: Call, asked: OneService) -> Deferred:
    """Delete a service. It must have no instances."""
    require_service(call, asked.service)
    if read_hosts(call.context.hub.naming.all_instances(*asked.service)):
        text = f"Service {grouped(asked.service)} is not empty, can't be delete. Please unregister instance first"
        raise RequestError(400, DELETE_FAILURE, text)
    return change_service(call, asked.service, DeleteService(), code=DELETE_FAILURE)


@endpoint(GET("/nacos/v1/ns/service", audience=ADMIN), access="permission")
def get_service_v1(call: Call, asked: OneService) -> dict[str, object]:
    """Return a service with its clusters."""
    namespace, group, name = asked.service
    service = require_service(call, asked.service, _absent(asked.service))
    clusters = [
        {"name": cluster_name, "healthChecker": cluster.health_checker, "metadata": cluster.metadata}
        for cluster_name, cluster in service.clusters.items()
    ]
    return {
        "namespaceId": namespace,
        "groupName": group,
        "name": name,
        "protectThreshold": service.protect_threshold,
        "metadata": service.metadata,
        "selector": shown_selector(service),
        "clusters": clusters,
    }


@endpoint(
    GET("/nacos/v2/ns/service", audience=ADMIN),
    GET("/nacos/v3/admin/ns/service", "/nacos/v3/console/ns/service"),
    access="permission",
    response=ServiceDetail,
    statuses=(404,),
)
def get_service(call: Call, asked: OneService) -> ServiceDetail:
    """Return a service with its clusters."""
    detail = describe(asked.service, require_service(call, asked.service, _absent(asked.service), 404))
    if call.version == 2:
        detail.namespace = detail.namespace_id
    return detail


@endpoint(
    GET("/nacos/v1/ns/service/selector/types", audience=ADMIN),
    GET("/nacos/v3/admin/ns/service/selector/types", "/nacos/v3/console/ns/service/selector/types"),
    access="identity",
    response=list[str],
)
def list_selector_types(call: Call) -> list[str]:
    """Return the types of selectors."""
    return ["label", "none"]


def find_service(call: Call, key: Key) -> bytes | None:
    """Return the JSON of a service; None if it does not exist."""
    return call.context.hub.naming.service_detail(*key)


def require_service(call: Call, key: Key, text: str = "", status: int = 400) -> StoredService:
    """Return a service as the caller may see it; raise ``RequestError`` if it does not exist."""
    found = find_service(call, key)
    if found is None:
        raise RequestError(status, SERVICE_ABSENT, text or f"service {grouped(key)} not found!")
    return read_for(call, key, found)


def read_for(call: Call, key: Key, text: bytes) -> StoredService:
    """Return a service from its JSON. Only users who may change the service see passwords of its health checks."""
    service = read_service(text)
    for cluster in service.clusters.values():
        if _PASSWORD in bytes(cluster.health_checker) and not may(call.context, call.request, "w", "naming", key):
            checker = msgspec.json.decode(cluster.health_checker)
            cluster.health_checker = msgspec.Raw(to_json({**checker, "pwd": ""}))
    return service


def describe(key: Key, service: StoredService, hosts: Hosts | None = None) -> ServiceDetail:
    """Return a service as v3 shows it, with its instances if they are given."""
    clusters = {
        name: ClusterDetail(
            cluster_name=name,
            health_checker=cluster.health_checker,
            healthy_check_port=cluster.healthy_check_port,
            use_instance_port_for_check=cluster.use_instance_port_for_check,
            metadata=cluster.metadata,
            hosts=None if hosts is None else [host for host in hosts if host["clusterName"] == name],
        )
        for name, cluster in service.clusters.items()
    }
    return ServiceDetail(
        namespace_id=key[0],
        service_name=key[2],
        group_name=key[1],
        cluster_map=clusters,
        metadata=service.metadata,
        protect_threshold=service.protect_threshold,
        selector=shown_selector(service),
        ephemeral=service.ephemeral,
    )


def shown_selector(service: StoredService) -> dict[str, str]:
    """Return the selector of a service with the kind of data that it compares."""
    selector = service.selector
    if selector.type == "none":
        return {"type": "none", "contextType": "NONE"}
    return {"type": selector.type, "contextType": "CMDB", "expression": selector.expression or ""}


def _absent(key: Key) -> str:
    return f"service not found, namespace: {key[0]}, serviceName: {grouped(key)}"


def _cap(threshold: float) -> float:
    """Return 1 for a higher threshold, which has the same effect in Nacos. The tests of its C++ client send 2."""
    return min(threshold, 1.0)
