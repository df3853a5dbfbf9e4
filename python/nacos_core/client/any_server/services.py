"""Services and instances of a running server."""

import json
from collections.abc import AsyncIterator
from contextlib import suppress
from itertools import batched
from typing import Any, Final

import anyio
import msgspec

from nacos_core.client.any_server.model import NO_CHECKER, Cluster, Instance, Item, Key, Service, digest_of
from nacos_core.client.any_server.server import PAGE_COUNT, AnyServer, run_all
from nacos_core.client.errors import AccessDenied, NotFound, ServerRefused
from nacos_core.client.paging import IncompleteList, Listing

_SERVICE: Final = {3: "/nacos/v3/admin/ns/service", 1: "/nacos/v1/ns/service"}
_SERVICE_V2: Final = "/nacos/v2/ns/service"
"""From Nacos 2.2. Version 1 does not return the kind of a service, and creates only persistent ones."""
_CLUSTER: Final = {3: "/nacos/v3/admin/ns/cluster", 1: "/nacos/v1/ns/cluster"}
_INSTANCE: Final = {3: "/nacos/v3/admin/ns/instance", 1: "/nacos/v1/ns/instance"}
_CATALOG: Final = "/nacos/v1/ns/catalog"
_ONE_PAGE_COUNT: Final = 100_000
_SERVICES: Final = Listing("services", ("groupName", "name", "serviceName"))
_CATALOG_SERVICES: Final = _SERVICES._replace(rows_field="serviceList", total_field="count")
_CATALOG_INSTANCES: Final = Listing("instances", ("ip", "port", "clusterName", "ephemeral"), "list", "count")
_DEFAULT_CLUSTER: Final = Cluster({"type": "TCP"})
_CREATION_TRIES: Final = 100
_CREATION_PAUSE_SECONDS: Final = 0.05
MARK: Final = "syncSource"
"""The key in the metadata of copies that ``--follow`` makes. nacos-sync marks its copies with the same key."""
OWN_MARK: Final = "nacos-core-migrate"
LOSS_COUNT_MIN: Final = 3
"""If this many instances of a server disappear at once, and they are the most, it has probably restarted."""


async def list_services(server: AnyServer, namespace: str) -> AsyncIterator[list[Key]]:
    """Yield the services of a namespace, page by page."""
    query = {"namespaceId": namespace, "groupNameParam": "", "serviceNameParam": ""}
    if server.version == 3:
        rows = await server.read_list(_SERVICES, f"{_SERVICE[3]}/list", query)
    else:
        query |= {"withInstances": "false", "hasIpCount": "false"}
        rows = await server.read_list(_CATALOG_SERVICES, f"{_CATALOG}/services", query)
    for items in batched(rows, PAGE_COUNT, strict=False):
        yield [(str(each["groupName"]), str(each["name"])) for each in items]


async def get_service(server: AnyServer, namespace: str, key: Key) -> Service | None:
    """Return a service with its settings, or None if it does not exist."""
    if server.is_rnacos:  # it tells no settings
        return Service(*key)
    try:
        found = await load_service(server, namespace, key)
    except ServerRefused as error:
        if _is_missing(error):
            return None
        raise
    listed = found.get("clusterMap") or {}
    selector = found.get("selector") or {}
    return Service(
        *key,
        threshold=min(max(float(found.get("protectThreshold") or 0), 0.0), 1.0),  # Nacos stores any number
        metadata=_texts(found.get("metadata")),
        selector=(str(selector.get("type") or "none"), str(selector.get("expression") or "")),
        ephemeral=found.get("ephemeral") is not False,
        clusters={name: _read_cluster(each) for name, each in listed.items()},
    )


async def load_service(server: AnyServer, namespace: str, key: Key) -> Any:
    """Return a service in the format of version 3."""
    query = _place(server, namespace, key)
    if server.version == 3:
        return await server.admin.request("GET", _SERVICE[3], query)
    found = await server.admin.request("GET", f"{_CATALOG}/service", query)  # the only route with ports of checks
    service = found["service"] | {"clusterMap": {}}
    for each in found.get("clusters") or []:
        ports = {
            "healthyCheckPort": each.get("defCkport")
            or each.get("defaultCheckPort"),  # Nacos 1 leaves the second at 80
            "useInstancePortForCheck": each.get("useIPPort4Check"),
        }
        service["clusterMap"][each["name"]] = each | ports
    with suppress(NotFound):
        details = await server.admin.request("GET", _SERVICE_V2, query | {"groupName": key[0], "serviceName": key[1]})
        service["ephemeral"] = details.get("ephemeral")
    return service


def _is_missing(error: ServerRefused) -> bool:
    """Return whether a service or a cluster does not exist. Nacos has no common error code for that."""
    if isinstance(error, AccessDenied):  # "user not found"
        return False
    return isinstance(error, NotFound) or "not found" in str(error) or "not exist" in str(error)


def _read_cluster(item: dict[str, Any]) -> Cluster:
    checker = {name: value for name, value in (item.get("healthChecker") or NO_CHECKER).items() if value is not None}
    return Cluster(
        checker,
        int(item.get("healthyCheckPort") or 80),
        item.get("useInstancePortForCheck") is not False,
        _texts(item.get("metadata")),
    )


def _texts(values: dict[str, Any] | None) -> dict[str, str]:
    return {name: str(value) for name, value in (values or {}).items() if value is not None}


async def list_instances(server: AnyServer, namespace: str, key: Key) -> list[Instance]:
    """Return all instances of a service, also the disabled ones. r-nacos does not list those."""
    query = _place(server, namespace, key)
    try:
        if server.is_own:
            return [read_instance(each) for each in await server.admin.request("GET", f"{_INSTANCE[3]}/list", query)]
        if server.is_rnacos:
            found = await server.admin.request("GET", f"{_INSTANCE[1]}/list", query | {"healthyOnly": "false"})
            return [read_instance(each) for each in found.get("hosts") or []]
        service = await get_service(server, namespace, key)
        instances: list[Instance] = []
        if service is not None:
            for cluster in service.clusters:  # Nacos lists one cluster at a time
                instances += map(read_instance, await load_cluster(server, namespace, key, cluster))
        return instances
    except NotFound:
        return []


async def find_persistent(server: AnyServer, item: Item) -> Instance | None:
    """Return a persistent instance, even just after a change of its service.

    Nacos 2.0 confuses the kinds half a second after a change, which may be after the correction. So an instance counts
    as ephemeral only if a second reading agrees.
    """
    for _ in range(2):
        await server.correct_kinds()
        listed = await list_instances(server, item.namespace, item.pair)
        same = [each for each in listed if each.item(item.namespace, item.pair) == item]
        found = next((each for each in same if not each.ephemeral), None)
        if found or not same:
            break
    return found


async def load_cluster(server: AnyServer, namespace: str, key: Key, cluster: str) -> list[Any]:
    """Return all instances of a cluster as the server lists them, with their real health."""
    query = _place(server, namespace, key) | {"clusterName": cluster}
    try:
        if server.version == 3:
            listed = await server.admin.request("GET", f"{_INSTANCE[3]}/list", query)
        else:
            listed = await server.read_list(_CATALOG_INSTANCES, f"{_CATALOG}/instances", query, _ONE_PAGE_COUNT)
    except ServerRefused as error:
        if _is_missing(error):  # its last instance has just left
            return []
        raise
    return listed or []


def read_instance(item: dict[str, Any]) -> Instance:
    """Return an instance of a list of any version."""
    return Instance(
        ip=str(item["ip"]),
        port=int(item["port"]),
        cluster=str(item.get("clusterName") or "DEFAULT"),
        weight=float(item.get("weight", 1.0)),
        enabled=item.get("enabled") is not False,
        healthy=item.get("healthy", item.get("valid")) is not False,
        ephemeral=item.get("ephemeral") is not False,
        metadata=_texts(item.get("metadata")),
    )


async def list_all_instances(
    server: AnyServer, namespace: str, before: dict[Key, list[Instance]]
) -> dict[Key, list[Instance]]:
    """Return the instances of all services of a namespace. ``before`` is the last result, which saves requests."""
    if server.version == 1 and not server.is_rnacos:
        return await _list_catalog(server, namespace, before)
    found: dict[Key, list[Instance]] = {}
    if server.version == 3:
        query = {"namespaceId": namespace, "groupNameParam": "", "serviceNameParam": "", "withInstances": "true"}
        for each in await server.read_list(_SERVICES, f"{_SERVICE[3]}/list", query):
            hosts = [host for cluster in (each.get("clusterMap") or {}).values() for host in cluster["hosts"] or []]
            found[str(each["groupName"]), str(each["serviceName"])] = [read_instance(host) for host in hosts]
        return found
    async for keys in list_services(server, namespace):
        instances = await run_all(lambda key: list_instances(server, namespace, key), keys)
        found |= dict(zip(keys, instances, strict=True))
    return found


async def _list_catalog(
    server: AnyServer, namespace: str, before: dict[Key, list[Instance]]
) -> dict[Key, list[Instance]]:
    """List all instances in one request. It lacks their kind, so clusters with new instances need another one."""
    unknown: list[tuple[Key, str]] = []

    def read(item: dict[str, Any]) -> tuple[Key, list[Instance]]:
        key = str(item["groupName"]), str(item["serviceName"])
        kinds = {each.place: each.ephemeral for each in before.get(key, ())}
        instances: list[Instance] = []
        for name, cluster in (item.get("clusterMap") or {}).items():
            hosts = [read_instance(host | {"clusterName": name}) for host in cluster["hosts"] or []]
            if all(each.place in kinds for each in hosts):
                instances += [msgspec.structs.replace(each, ephemeral=kinds[each.place]) for each in hosts]
            else:
                unknown.append((key, name))
        return key, instances

    # Nacos 1 counts these pages from 0, and Nacos 2 from 1. Both ignore the number if one page is enough.
    query = {"namespaceId": namespace, "withInstances": "true", "pageNo": "1", "pageSize": str(_ONE_PAGE_COUNT)}
    found = dict(map(read, await server.admin.request("GET", f"{_CATALOG}/services", query)))
    if len(found) >= _ONE_PAGE_COUNT:  # this list names no total
        raise IncompleteList(f"the list of services is incomplete: {namespace} has {_ONE_PAGE_COUNT} or more")
    if unknown:
        await server.correct_kinds()
        clusters = await run_all(lambda place: load_cluster(server, namespace, *place), unknown)
        for (key, _), hosts in zip(unknown, clusters, strict=True):
            found[key] += map(read_instance, hosts)
    return found


# --- changes


async def write_service(server: AnyServer, namespace: str, service: Service, before: Service | None) -> None:
    """Create a service, or change the settings that differ from those that it has now."""
    form = _place(server, namespace, service.key) | {
        "protectThreshold": str(service.threshold),
        "metadata": json.dumps(service.metadata),
        "ephemeral": str(service.ephemeral).lower(),
    }
    if service.selector[0] == "none":
        if before is not None and before.selector[0] != "none":  # an update keeps omitted fields
            form["selector"] = json.dumps({"type": "none"})
    else:
        form["selector"] = json.dumps({"type": service.selector[0], "expression": service.selector[1]})
    if before is None:
        await _create_service(server, service, form)
        if server.release.startswith("1."):
            await _await_service(server, namespace, service.key)
    elif settings_of(before) != settings_of(service):
        await server.admin.request("PUT", _SERVICE[server.version], form)
    for name, cluster in service.clusters.items():
        current = None if before is None else before.clusters.get(name)
        if _is_same_cluster(cluster, current or _DEFAULT_CLUSTER):
            continue
        form = _place(server, namespace, service.key) | {
            "clusterName": name,
            "checkPort": str(cluster.check_port),
            "useInstancePort4Check": str(cluster.uses_instance_port).lower(),
            "healthChecker": json.dumps(_with_cleared(cluster, current)),
            "metadata": json.dumps(cluster.metadata),
        }
        await server.admin.request("PUT", _CLUSTER[server.version], form)


def _with_cleared(cluster: Cluster, current: Cluster | None) -> dict[str, object]:
    """Return the health checker with empty texts for the fields that only the current one has."""
    if current is None or current.health_checker.get("type") != cluster.health_checker.get("type"):
        return cluster.health_checker
    return {
        name: "" for name, value in current.health_checker.items() if isinstance(value, str)
    } | cluster.health_checker


def can_create(server: AnyServer, service: Service) -> bool:
    """Return whether a server creates a service on request. Otherwise only a registration does."""
    return not (service.ephemeral and server.release.startswith(("2.0.", "2.1.")))


async def _create_service(server: AnyServer, service: Service, form: dict[str, str]) -> None:
    if not can_create(server, service):
        text = f"Nacos {server.release} cannot create ephemeral services: run again after an instance has registered"
        raise ServerRefused(text, 400)
    if server.version == 1 and service.ephemeral:
        with suppress(NotFound):  # services of Nacos 1 have no kind
            await server.admin.request(
                "POST", _SERVICE_V2, form | {"groupName": service.group, "serviceName": service.name}
            )
            return
    await server.admin.request("POST", _SERVICE[server.version], form)


async def _await_service(server: AnyServer, namespace: str, key: Key) -> None:
    """Wait until Nacos 1 has a new service. Before that, a registration would create it again without its settings."""
    for _ in range(_CREATION_TRIES):
        if await get_service(server, namespace, key) is not None:
            return
        await anyio.sleep(_CREATION_PAUSE_SECONDS)
    raise ServerRefused("Nacos has accepted the service, but does not list it yet: run again", 504)


def settings_of(service: Service) -> tuple[object, ...]:
    """Return the settings of a service without those of its clusters."""
    return round(float(service.threshold), 6), service.metadata, service.selector


def digest_service(service: Service) -> str:
    """Return a digest of the settings of a service. Clusters with the default ones do not count."""
    clusters = {name: each for name, each in service.clusters.items() if not _is_same_cluster(each, _DEFAULT_CLUSTER)}
    return digest_of(settings_of(service), {name: _settings_of_cluster(each) for name, each in clusters.items()})


def has_settings(service: Service) -> bool:
    """Return whether an operator has changed the settings of a service."""
    return digest_service(service) != digest_service(Service(*service.key))


def _is_same_cluster(first: Cluster, second: Cluster) -> bool:
    return _settings_of_cluster(first) == _settings_of_cluster(second)


def _settings_of_cluster(cluster: Cluster) -> tuple[object, ...]:
    checker = {name: value for name, value in cluster.health_checker.items() if value not in ("", None)}
    return checker, cluster.check_port, cluster.uses_instance_port, cluster.metadata


async def remove_service(server: AnyServer, namespace: str, key: Key) -> None:
    """Remove a service that has no instances."""
    await server.admin.request("DELETE", _SERVICE[server.version], _place(server, namespace, key))


def is_copy(instance: Instance) -> bool:
    """Return whether an instance is a copy of ``--follow``, which a final run replaces."""
    return instance.metadata.get(MARK) == OWN_MARK


async def write_instance(
    server: AnyServer, namespace: str, key: Key, instance: Instance, before: Instance | None
) -> None:
    """Give a server a persistent instance with exactly these attributes."""
    await register(server, namespace, key, instance)
    if before is not None:
        unmarked = {name: value for name, value in before.metadata.items() if name != MARK}
        if msgspec.structs.replace(before, metadata=unmarked).digest() != instance.digest():
            # Attributes that an operator has set hide those of a registration.
            await server.admin.request("PUT", _INSTANCE[server.version], _form_of(server, namespace, key, instance))


async def register(server: AnyServer, namespace: str, key: Key, instance: Instance) -> None:
    """Register an instance, or replace its attributes."""
    await server.admin.request("POST", _INSTANCE[server.version], _form_of(server, namespace, key, instance))


def _form_of(server: AnyServer, namespace: str, key: Key, instance: Instance) -> dict[str, str]:
    return _place(server, namespace, key) | {
        "ip": instance.ip,
        "port": str(instance.port),
        "clusterName": instance.cluster,
        "weight": str(instance.weight),
        "enabled": str(instance.enabled).lower(),
        "healthy": str(instance.healthy).lower(),
        "ephemeral": str(instance.ephemeral).lower(),
        "metadata": json.dumps(instance.metadata),
    }


async def deregister(server: AnyServer, namespace: str, key: Key, instance: Instance) -> None:
    """Remove an instance."""
    query = _place(server, namespace, key) | {
        "ip": instance.ip,
        "port": str(instance.port),
        "clusterName": instance.cluster,
        "ephemeral": str(instance.ephemeral).lower(),
    }
    await server.admin.request("DELETE", _INSTANCE[server.version], query)


async def send_beat(server: AnyServer, namespace: str, key: Key, instance: Instance) -> bool:
    """Keep an ephemeral instance alive. Return False if the server does not know it any more."""
    form = _place(server, namespace, key) | {
        "ip": instance.ip,
        "port": str(instance.port),
        "clusterName": instance.cluster,
        "ephemeral": "true",
    }
    try:
        if server.version == 3:
            await server.admin.request("POST", "/nacos/v3/client/ns/instance", form | {"heartBeat": "true"})
        else:
            await server.admin.request("PUT", f"{_INSTANCE[1]}/beat", form)
    except ServerRefused as error:
        if error.code in _UNKNOWN_INSTANCE:
            return False
        if error.code != _BEAT_DONE:
            raise
    return True


_BEAT_DONE: Final = 10200
_UNKNOWN_INSTANCE: Final = (20404, 21003)


def _place(server: AnyServer, namespace: str, key: Key) -> dict[str, str]:
    if server.version == 3:
        return {"namespaceId": namespace, "groupName": key[0], "serviceName": key[1]}
    return {"namespaceId": namespace, "serviceName": f"{key[0]}@@{key[1]}"}
