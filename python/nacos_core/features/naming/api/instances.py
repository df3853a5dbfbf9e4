"""Endpoints that show and change single instances (protocol/http.md sections 2 and 6.2)."""

from typing import Literal

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.naming.model import DEFAULT_CLUSTER, Instance
from nacos_core.features.naming.api.drain import end_drain, is_drained
from nacos_core.features.naming.api.last_serving import check_last_serving
from nacos_core.features.naming.api.parameters import (
    CHECK_RUNNING,
    CLUSTER,
    HEALTH_PARAMETER,
    IP,
    ONE_CLUSTER,
    PAGE_NO,
    PAGE_SIZE,
    PORT,
    SERVICE,
    SERVICE_ABSENT,
    WEIGHT,
    Hosts,
    change_service,
    encode_change,
    grouped,
    instance_metadata,
    number,
    read_hosts,
    read_operator,
)
from nacos_core.features.naming.api.services import find_service
from nacos_core.features.naming.changes import InstanceName, Pairs, SetHealth, UpdateInstance
from nacos_core.replication.proposals import Unapplied
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, GET, PATCH, PUT, endpoint
from nacos_core.server.parameters import (
    Input,
    Parameters,
    flag,
    optional_flag,
    optional_text,
)
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, PARAMETER_MISSING, VALIDATION, Page, cut_page


class _CheckedCluster(msgspec.Struct, rename="camel"):
    health_checker: dict[str, object]


class _CheckedService(msgspec.Struct):
    clusters: dict[str, _CheckedCluster]


read_instances = msgspec.json.Decoder(list[Instance]).decode
_read_checked_service = msgspec.json.Decoder(_CheckedService).decode


class ListedInstances(Parameters):
    service: Key = SERVICE
    cluster: str = ONE_CLUSTER
    healthy_only: bool = flag("healthyOnly", "Only healthy instances.")


@endpoint(GET("/nacos/v3/admin/ns/instance/list"), access="permission", response=Hosts)
def list_instances(call: Call, asked: ListedInstances) -> Hosts:
    """Return all instances of a service."""
    return _listed(call, asked.service, asked.cluster, healthy_only=asked.healthy_only)


class PageOfInstances(Parameters):
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE
    service: Key = SERVICE
    cluster: str = ONE_CLUSTER
    healthy_only: bool = flag("healthyOnly", "Only healthy instances.")


@endpoint(GET("/nacos/v3/console/ns/instance/list"), access="permission", response=Page)
def list_instances_by_page(call: Call, asked: PageOfInstances) -> Page:
    """Return a page of the instances of a service."""
    found = _listed(call, asked.service, asked.cluster, healthy_only=asked.healthy_only)
    return cut_page(found, asked.page_no, asked.page_size)


class ChangedInstance(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT
    cluster: str = CLUSTER
    enabled: bool | None = optional_flag("enabled", "Whether clients get the instance.", also=("enable",))
    weight: float | None = number(
        "weight", "Share of requests that the instance gets relative to the others, from 0 to 10000.", WEIGHT
    )
    metadata: Pairs | None = instance_metadata()
    healthy: str | None = optional_text(Input("healthy", "Ignored beside other fields, and refused without them."))


@endpoint(
    PUT("/nacos/v1/ns/instance", "/nacos/v2/ns/instance", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/instance", "/nacos/v3/console/ns/instance"),
    access="permission",
    response=str,
    statuses=(404,),
    has_forecast=True,
)
def update_instance(call: Call, asked: ChangedInstance) -> Deferred | Unapplied:
    """Set the given fields of an instance, which need not be registered. Other fields keep their value."""
    name = _instance_to_change(call, asked.service, asked.ip, asked.port, asked.cluster)
    if _is_weight_valid(asked.weight) and find_service(call, asked.service) is None:  # Nacos names the weight first
        text = f"service not found, namespace: {asked.service[0]}, service: {grouped(asked.service)}"
        raise RequestError(400, SERVICE_ABSENT, text)
    stops = asked.enabled is False or asked.weight == 0
    stopped = [(name.ip, name.port, name.cluster_name)] if stops else []
    ends_drain = asked.enabled and is_drained(call, asked.service, name.ip, name.port)
    return check_last_serving(call, asked.service, stopped, goes_on=not ends_drain) or _update(call, asked, name)


class OneInstance(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT
    cluster: str = CLUSTER


@endpoint(
    GET("/nacos/v1/ns/instance", "/nacos/v2/ns/instance", audience=ADMIN),
    GET("/nacos/v3/admin/ns/instance"),
    access="permission",
    statuses=(404,),
)
def get_instance(call: Call, asked: OneInstance) -> dict[str, object]:
    """Return an instance, even if it is disabled."""
    shown = _find(call, asked.service, InstanceName(asked.ip, asked.port, asked.cluster or DEFAULT_CLUSTER))
    if call.version == 3:
        return shown
    name = "service" if call.version == 1 else "serviceName"
    fields = ("ip", "port", "clusterName", "weight", "healthy", "instanceId", "metadata")
    return {name: shown["serviceName"], **{field: shown.get(field) for field in fields}}


@endpoint(
    PATCH("/nacos/v1/ns/instance", "/nacos/v2/ns/instance", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/instance/partial"),
    access="permission",
    response=str,
    statuses=(404,),
)
def patch_instance(call: Call, asked: ChangedInstance) -> Deferred:
    """Set the given fields of a registered instance. Other fields keep their value."""
    name = _instance_to_change(call, asked.service, asked.ip, asked.port, asked.cluster)
    _find(call, asked.service, name)
    return _update(call, asked, name)


class ChangedHealth(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT
    cluster: str = CLUSTER
    healthy: bool | None = optional_flag("healthy", "Whether the instance is healthy.", also=("valid",))


@endpoint(
    PUT("/nacos/v1/ns/health", "/nacos/v1/ns/health/instance", "/nacos/v2/ns/health/instance", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/health/instance"),
    access="permission",
    response=str,
    statuses=(404,),
)
def set_health(call: Call, asked: ChangedHealth) -> Deferred:
    """Set the health of a persistent instance. The health checker of its cluster must be NONE."""
    key = asked.service
    name = _instance_to_change(call, key, asked.ip, asked.port, asked.cluster)
    if asked.healthy is None:
        raise RequestError(
            400, PARAMETER_MISSING if call.version == 3 else HEALTH_PARAMETER, "Param 'healthy' is required."
        )
    if not has_no_check(call, key, name.cluster_name):
        raise RequestError(400, CHECK_RUNNING, f"health check is still working, service: {grouped(key)}")
    persistent = (each for each in read_instances(call.context.hub.naming.all_instances(*key)) if not each.ephemeral)
    if (name.ip, name.port, name.cluster_name) not in ((each.ip, each.port, each.cluster) for each in persistent):
        text = f"no persistent instance {name.ip}:{name.port} in cluster {name.cluster_name} of service {grouped(key)}"
        raise RequestError(404, NOT_FOUND, text)
    return change_service(call, key, SetHealth(name, asked.healthy, read_operator(call)[0] or ""))


def has_no_check(call: Call, key: Key, cluster_name: str) -> bool:
    """Return whether the health check of a cluster is NONE."""
    found = find_service(call, key)
    cluster = None if found is None else _read_checked_service(found).clusters.get(cluster_name)
    return cluster is not None and cluster.health_checker["type"] == "NONE"


def _listed(call: Call, service: Key, cluster: str, *, healthy_only: bool) -> Hosts:
    return [
        host
        for host in read_hosts(call.context.hub.naming.all_instances(*service))
        if (not cluster or host["clusterName"] == cluster) and (not healthy_only or host["healthy"])
    ]


def find_registered(call: Call, key: Key, ip: str, port: int) -> list[Instance]:
    """Return the instances of an address as they were registered, without the changes of operators."""
    return read_instances(call.context.hub.naming.registered_instances(key, ip, port))


def _instance_to_change(call: Call, key: Key, ip: str, port: int, cluster: str) -> InstanceName:
    """Return the name of the instance. Without a cluster, it is the one in which the address is registered."""
    if not cluster:
        clusters = {each.cluster for each in find_registered(call, key, ip, port)}
        cluster = DEFAULT_CLUSTER if len(clusters) != 1 else clusters.pop()
    return InstanceName(ip, port, cluster)


def _find(call: Call, key: Key, name: InstanceName) -> dict[str, object]:
    hosts = read_hosts(call.context.hub.naming.all_instances(*key))
    if not hosts:
        raise RequestError(404, NOT_FOUND, f"no ips found for cluster {name.cluster_name} in service {grouped(key)}")
    wanted = (name.ip, name.port, name.cluster_name)
    for host in hosts:
        if (host["ip"], host["port"], host["clusterName"]) == wanted:
            return host
    raise RequestError(404, NOT_FOUND, "no matched ip found!")


def _update(call: Call, asked: ChangedInstance, name: InstanceName) -> Deferred:
    async def update_after_drain() -> Deferred:
        await end_drain(call, asked.service, name.ip, name.port)
        return _override(call, asked, name)

    if asked.enabled and is_drained(call, asked.service, name.ip, name.port):
        return call.start(update_after_drain)
    return _override(call, asked, name)


def _override(call: Call, asked: ChangedInstance, name: InstanceName) -> Deferred:
    registered = find_registered(call, asked.service, name.ip, name.port)
    own = [each for each in registered if each.cluster == name.cluster_name]
    change = build_update(call, name, own, asked.enabled, asked.weight, asked.metadata)
    code = VALIDATION if _is_weight_valid(change.weight) else WEIGHT
    if registered and not own:
        encode_change(change, code)  # an invalid value is the better explanation
        text = f"{name.ip}:{name.port} is registered in another cluster than {name.cluster_name}: correct 'clusterName'"
        raise RequestError(404, NOT_FOUND, text)
    if asked.healthy and (asked.enabled, asked.weight, asked.metadata) == (None, None, None):
        text = "Param 'healthy' has no effect here: send enabled=false, or use PUT .../ns/health/instance."
        raise RequestError(400, VALIDATION, text)
    return change_service(call, asked.service, change, code=code)


def _is_weight_valid(weight: float | None) -> bool:
    return weight is None or 0 <= weight <= 10000


def build_update(
    call: Call,
    name: InstanceName,
    own: list[Instance],
    enabled: bool | None,
    weight: float | None,
    metadata: Pairs | None,
) -> UpdateInstance:
    """Build the change. Of a whole form it leaves out the values that only repeat the registration ``own``.

    Consoles and SDKs send all fields with each switch. Repeated ones would override the registration of the next
    release at the address. ``enabled=false`` and ``weight=0`` always stay, because losing them would bring traffic.
    """
    if len(own) != 1:
        return UpdateInstance(name, enabled=enabled, weight=weight, metadata=metadata)
    is_form = None not in (enabled, weight, metadata) or call.request.path.startswith("/nacos/v3/console/")
    unset: list[Literal["enabled", "weight"]] = []
    if enabled and own[0].enabled:  # the application can take itself out again
        unset.append("enabled")
    if is_form and weight and weight == own[0].weight:
        unset.append("weight")
    if is_form and metadata is not None:
        metadata = {key: value for key, value in metadata.items() if own[0].metadata.get(key) != value}
    return UpdateInstance(name, enabled=enabled, weight=weight, metadata=metadata, unset=unset)
