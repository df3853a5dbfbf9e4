"""Endpoints that list instances as targets of Prometheus for ``http_sd_configs`` (protocol/http.md section 7).

Labels are those of Nacos: the cluster as ``__meta_clusterName``, and the metadata of the instance under its own names,
so that ``__metrics_path__`` in the metadata sets the path. This server adds namespace, group, service, health and site.
"""

import re
from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core.common.addresses import join_address
from nacos_core.common.names import Key
from nacos_core.features.naming.api.parameters import check_services
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION, Reply, to_json

TARGETS_BYTES_MAX: Final = 48 * 1024 * 1024
TARGETS_LOOK_COUNT: Final = 20
"""Services whose instances are converted to Prometheus targets before other tasks run."""


_find_foreign = re.compile(r"[^a-zA-Z0-9_]")


class _Instance(msgspec.Struct, rename="camel"):
    ip: str
    port: int
    healthy: bool
    enabled: bool
    cluster_name: str
    metadata: dict[str, str]
    site: str = ""


class Target(msgspec.Struct):
    """An instance as Prometheus reads it."""

    targets: list[str]
    labels: dict[str, str]


_read_instances = msgspec.json.Decoder(list[_Instance]).decode


@endpoint(GET("/nacos/prometheus"), access="permission", response=list[Target], content="bare")
async def list_targets(call: Call) -> Reply:
    """Return all instances as targets of Prometheus."""
    check_services(call, "*")
    return await _targets(call, lambda key: True)


class NamespaceTargets(Parameters):
    namespace: str = text("namespaceId", "Namespace id.", required=ALWAYS)


@endpoint(
    GET("/nacos/prometheus/namespaceId/{namespaceId}"), access="permission", response=list[Target], content="bare"
)
async def list_targets_of_namespace(call: Call, asked: NamespaceTargets) -> Reply:
    """Return the instances of a namespace as targets of Prometheus."""
    check_services(call, asked.namespace)
    return await _targets(call, lambda key: key[0] == asked.namespace)


class ServiceTargets(NamespaceTargets):
    service: str = text("serviceName", "Service name in all groups, or in one as in `group@@name`.", required=ALWAYS)


@endpoint(
    GET("/nacos/prometheus/namespaceId/{namespaceId}/service/{serviceName}"),
    access="permission",
    response=list[Target],
    content="bare",
)
async def list_targets_of_service(call: Call, asked: ServiceTargets) -> Reply:
    """Return the instances of a service as targets of Prometheus."""
    group, _, name = asked.service.rpartition("@@")
    check_services(call, asked.namespace, group or "*", name)
    return await _targets(call, lambda key: (key[0], key[2]) == (asked.namespace, name) and group in ("", key[1]))


async def _targets(call: Call, includes: Callable[[Key], bool]) -> Reply:
    found: list[tuple[Key, bytes]] = []
    size = 0
    place: int | None = 0

    def scan() -> bool:
        nonlocal place, size
        keys, place = call.context.hub.naming.service_keys(place or 0, TARGETS_LOOK_COUNT)
        for key in filter(includes, keys):
            found.append((key, _targets_of(call.context, key)))
            size += len(found[-1][1])
        return place is None or size > TARGETS_BYTES_MAX

    await call.context.background.run_in_slices(scan)
    if size > TARGETS_BYTES_MAX:
        text = f"the response would exceed {TARGETS_BYTES_MAX} bytes: request one namespace or service"
        raise RequestError(400, VALIDATION, text)
    targets = b",".join(part for _, part in sorted(found) if part)
    return call.style.success(msgspec.Raw(b"[" + targets + b"]"))


def _targets_of(context: Context, key: Key) -> bytes:
    """Return the JSON of the targets without the brackets of the list."""
    instances = _read_instances(context.hub.naming.all_instances(*key))
    # Consumers register with port 0, and a disabled instance must not be called.
    return to_json([_target(key, each) for each in instances if each.port and each.enabled])[1:-1]


def _target(key: Key, instance: _Instance) -> Target:
    namespace, group, service = key
    own = {_label(name): value for name, value in sorted(instance.metadata.items())}
    labels = own | {
        "__meta_clusterName": instance.cluster_name,
        "__meta_namespaceId": namespace,
        "__meta_groupName": group,
        "__meta_serviceName": service,
        "__meta_healthy": "true" if instance.healthy else "false",
    }
    if instance.site:
        labels["__meta_site"] = instance.site
    return Target([join_address(instance.ip, instance.port)], labels)


def _label(name: str) -> str:
    """Return a valid label, because Prometheus refuses the whole response for one that is not."""
    # Other letters become their codes: as underscores, all Chinese names of one length would be equal.
    label = _find_foreign.sub(lambda found: "_" if found[0].isascii() else f"u{ord(found[0]):04x}", name)
    return f"_{label}" if not label or label[0].isdigit() else label
