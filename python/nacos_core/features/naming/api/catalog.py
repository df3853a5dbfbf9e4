"""Endpoints that list services, with their instances and names (protocol/http.md sections 2, 5 and 6)."""

from collections.abc import Sequence
from typing import Final

import msgspec

from nacos_core import _core
from nacos_core.common.names import DEFAULT_GROUP, Key
from nacos_core.features.naming.api.parameters import (
    GROUP_INPUT,
    GROUP_PART,
    ONE_CLUSTER,
    PAGE_NO,
    PAGE_SIZE,
    REQUIRED_PAGE_NO,
    REQUIRED_PAGE_SIZE,
    SERVICE,
    SERVICE_ABSENT,
    SERVICE_PART,
    SERVICES_NAMESPACE,
    Hosts,
    check_services,
    grouped,
    read_hosts,
    refusal_of_core,
    service_key,
    whole_number,
)
from nacos_core.features.naming.api.services import OneService, describe, find_service, read_for, shown_selector
from nacos_core.server.authorization import ANY
from nacos_core.server.call import Call
from nacos_core.server.endpoint import ADMIN, CONSOLE, GET, endpoint
from nacos_core.server.parameters import (
    ALWAYS,
    NAMESPACE_ID_INPUT,
    OTHER_NAMESPACE_NAMES,
    Input,
    Parameters,
    composed,
    flag,
    optional_flag,
    text,
)
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import NOT_FOUND, Page, page, to_json

_PAGE_SIZE_V2_DEFAULT: Final = 20
_PAGE_SIZE_MAX: Final = 500
_NAMESPACE_END: Final = "##"
_PORT_DEFAULT: Final = 80
"""Shown for clusters; nothing uses it."""


class ServiceSummary(msgspec.Struct, rename="camel"):
    """A service in a list."""

    name: str
    group_name: str
    cluster_count: int
    ip_count: int
    healthy_instance_count: int
    trigger_flag: str


class _Found(msgspec.Struct, rename="camel"):
    """Matches of a search, as the core writes them and v1 shows them."""

    count: int
    service_list: list[ServiceSummary]


class ServiceNames(msgspec.Struct):
    """A page of the names of services."""

    count: int
    services: list[str]


_read_found = msgspec.json.Decoder(_Found).decode


def _read_group(call: Call, namespace: str | None, group: str | None) -> tuple[str, str]:
    key = (namespace or "").strip() or "public", (group or "").strip() or DEFAULT_GROUP
    check_services(call, *key)
    return key


class NamesOfGroup(Parameters):
    page_no: int = PAGE_NO
    page_size: int = whole_number("pageSize", "Items per page (default: 20).", default=_PAGE_SIZE_V2_DEFAULT)
    group: tuple[str, str] = composed(_read_group, NAMESPACE_ID_INPUT, GROUP_INPUT)


@endpoint(GET("/nacos/v2/ns/service/list", audience=ADMIN), access="permission", response=ServiceNames)
def list_names_of_group(call: Call, asked: NamesOfGroup) -> ServiceNames:
    """Return a page of the names of the services of one group."""
    size = min(asked.page_size, _PAGE_SIZE_MAX)
    try:
        count, found = call.context.hub.naming.list_services(*asked.group, asked.page_no, size)
    except ValueError as error:
        raise refusal_of_core(error) from None
    return ServiceNames(count, found)


_WITH_INSTANCES: Final = flag("withInstances", "Show the instances of the services as well.")


class Catalog(Parameters):
    page_no: int = REQUIRED_PAGE_NO
    page_size: int = REQUIRED_PAGE_SIZE
    skips_empty: bool = flag("hasIpCount", "Leave out services without instances.")
    namespace: str = SERVICES_NAMESPACE
    group: str = GROUP_PART
    service: str = SERVICE_PART
    with_instances: bool = _WITH_INSTANCES


@endpoint(GET("/nacos/v1/ns/catalog/services", audience=CONSOLE), access="permission")
async def list_services_v1(call: Call, asked: Catalog) -> object:
    """Return a page of services with their numbers of instances, or with their instances."""
    found = await _search(call, asked)
    return await _with_instances(call, asked.namespace, found, is_v1=True) if asked.with_instances else found


class ListedServices(Parameters):
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE
    skips_empty: bool = flag("ignoreEmptyService", "Leave out services without instances.")
    namespace: str = SERVICES_NAMESPACE
    group: str = GROUP_PART
    service: str = SERVICE_PART
    with_instances: bool = _WITH_INSTANCES
    only_unhealthy: bool = flag("onlyUnhealthy", "Only services with unhealthy instances.")


@endpoint(
    GET("/nacos/v3/admin/ns/service/list", "/nacos/v3/console/ns/service/list"), access="permission", response=Page
)
async def list_services(call: Call, asked: ListedServices) -> Page:
    """Return a page of services with their numbers of instances, or with their instances."""
    found = await _search(call, asked)
    items: object = found.service_list
    if asked.with_instances:
        items = await _with_instances(call, asked.namespace, found)
    return page(items, found.count, asked.page_no, asked.page_size)


class NamedServices(Parameters):
    namespace: str = text(
        "namespaceId", "Namespace id (default: all namespaces).", strip=True, also=OTHER_NAMESPACE_NAMES
    )
    part: str = text("expr", "Part of the name, as in `group@@name`.")


@endpoint(GET("/nacos/v1/ns/service/names", audience=ADMIN), access="permission")
def list_service_names(call: Call, asked: NamedServices) -> dict[str, object]:
    """Return the names of services by namespace."""
    check_services(call, asked.namespace or ANY)
    found = call.context.hub.naming.service_names(asked.namespace or None, asked.part)
    by_namespace: dict[str, list[str]] = {asked.namespace: []} if asked.namespace else {}
    for namespace, name in found:
        by_namespace.setdefault(namespace, []).append(name)
    # Nacos 1.x has them under the first name, 2.x under the second.
    return {"services": by_namespace, "META-INF/services": by_namespace, "count": len(found)}


class CatalogInstances(Parameters):
    service: Key = SERVICE
    cluster: str = ONE_CLUSTER
    page_no: int = REQUIRED_PAGE_NO
    page_size: int = REQUIRED_PAGE_SIZE


@endpoint(GET("/nacos/v1/ns/catalog/instances", audience=CONSOLE), access="permission", statuses=(404,))
def list_catalog_instances(call: Call, asked: CatalogInstances) -> dict[str, object]:
    """Return a page of all instances of a service."""
    hosts = _require_hosts(call, asked.service)
    if asked.cluster:
        hosts = [host for host in hosts if host["clusterName"] == asked.cluster]
        if not hosts:
            text = f"cluster {asked.cluster} is not found in service {grouped(asked.service)}!"
            raise RequestError(404, NOT_FOUND, text)
    return {"list": _cut(hosts, asked.page_no, asked.page_size), "count": len(hosts)}


class CatalogInstancesV2(Parameters):
    service: Key = SERVICE
    healthy: bool | None = optional_flag("healthyOnly", "true: only healthy instances; false: only unhealthy ones.")
    enabled: bool | None = optional_flag("enabledOnly", "true: only enabled instances; false: only disabled ones.")
    page_no: int = REQUIRED_PAGE_NO
    page_size: int = REQUIRED_PAGE_SIZE


@endpoint(GET("/nacos/v2/ns/catalog/instances", audience=ADMIN), access="permission", statuses=(404,))
def list_catalog_instances_v2(call: Call, asked: CatalogInstancesV2) -> dict[str, object]:
    """Return a page of all instances of a service."""
    hosts = [
        host
        for host in _require_hosts(call, asked.service)
        if asked.healthy in (None, host["healthy"]) and asked.enabled in (None, host["enabled"])
    ]
    return {"instances": _cut(hosts, asked.page_no, asked.page_size), "count": len(hosts)}


@endpoint(GET("/nacos/v1/ns/catalog/service", audience=CONSOLE), access="permission", statuses=(404,))
def get_catalog_service(call: Call, asked: OneService) -> dict[str, object]:
    """Return a service with its clusters, as the console of Nacos 1.x shows it."""
    key = asked.service
    found = read_for(call, key, _require_service(call, key))
    clusters = [
        {
            "name": name,
            "serviceName": grouped(key),
            "healthChecker": cluster.health_checker,
            "metadata": cluster.metadata,
            "defaultPort": _PORT_DEFAULT,
            "defaultCheckPort": cluster.healthy_check_port,
            # Nacos 1.x has the first name, 3.x the second.
            "useIPPort4Check": cluster.use_instance_port_for_check,
            "useIpPort4Check": cluster.use_instance_port_for_check,
        }
        for name, cluster in found.clusters.items()
    ]
    shown = {
        "name": key[2],
        "groupName": key[1],
        "protectThreshold": found.protect_threshold,
        "selector": shown_selector(found),
        "metadata": found.metadata,
    }
    return {"service": shown, "clusters": clusters}


def _read_key(call: Call, text: str | None) -> Key:
    if not text:
        raise MissingParameter("key")
    namespace, _, name = text.rpartition(_NAMESPACE_END)
    return service_key(call, namespace, "", name)


class Statuses(Parameters):
    service: Key = composed(
        _read_key, Input("key", "Service: `group@@name`, or `namespace##group@@name`.", required=ALWAYS)
    )


@endpoint(GET("/nacos/v1/ns/instance/statuses", audience=ADMIN), access="permission")
def list_statuses(call: Call, asked: Statuses) -> dict[str, object]:
    """Return the address and the health of each instance of a service."""
    hosts = read_hosts(call.context.hub.naming.all_instances(*asked.service))
    return {"ips": [f"{host['ip']}:{host['port']}_{str(host['healthy']).lower()}" for host in hosts]}


async def _search(call: Call, asked: Catalog | ListedServices) -> _Found:
    search = _core.ServiceSearch(
        asked.namespace,
        asked.group,
        asked.service,
        with_empty=not asked.skips_empty,
        page_no=asked.page_no,
        page_size=min(asked.page_size, _PAGE_SIZE_MAX),
        only_unhealthy=isinstance(asked, ListedServices) and asked.only_unhealthy,
    )
    await call.context.background.run_in_slices(lambda: call.context.hub.naming.search(search))
    return _read_found(search.to_json())


async def _with_instances(call: Call, namespace: str, found: _Found, *, is_v1: bool = False) -> list[msgspec.Raw]:
    shown: list[msgspec.Raw] = []

    def show(summary: ServiceSummary) -> None:
        key = (namespace, summary.group_name, summary.name)
        service = find_service(call, key)
        if service is not None:
            hosts = read_hosts(call.context.hub.naming.all_instances(*key))
            if is_v1:  # Nacos 1 and 2 tell the health only under this name
                hosts = [host | {"valid": host["healthy"]} for host in hosts]
            shown.append(msgspec.Raw(to_json(describe(key, read_for(call, key, service), hosts))))

    await call.context.background.for_each(found.service_list, show)
    return shown


def _require_service(call: Call, key: Key) -> bytes:
    found = find_service(call, key)
    if found is None:
        raise RequestError(404, SERVICE_ABSENT, f"service {grouped(key)} is not found!")
    return found


def _require_hosts(call: Call, key: Key) -> Hosts:
    _require_service(call, key)
    return read_hosts(call.context.hub.naming.all_instances(*key))


def _cut(hosts: Sequence[object], page_no: int, page_size: int) -> Sequence[object]:
    first = (max(page_no, 1) - 1) * page_size
    return hosts[first : first + page_size]
