"""Endpoints that change the metadata of several instances (docs/protocol/http.md sections 2 and 6.2)."""

from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core.features.naming.api.instances import read_instances
from nacos_core.features.naming.api.parameters import (
    INSTANCE_METADATA,
    SERVICE,
    ServiceKey,
    change_service,
    decode_json,
    instance_metadata,
    is_null,
    may_read_services,
)
from nacos_core.features.naming.changes import InstanceName, MergeMetadata, Pairs, StripMetadata
from nacos_core.features.naming.model import DEFAULT_CLUSTER
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, DELETE, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, text
from nacos_core.server.responses import VALIDATION
from nacos_core.server.writers import RequestError


class _ListedInstance(msgspec.Struct, rename="camel"):
    """An instance in the list of a batch."""

    ip: str
    port: int
    cluster_name: str | None = None


class Updated(msgspec.Struct):
    """The instances that a batch has changed, each as ``ip:port:unknown:cluster:kind``.

    The list is empty for users who may not read the service.
    """

    updated: list[str]


def _read_batch(name: str, text: str) -> list[_ListedInstance]:
    if not text.strip() or is_null(text):
        return []
    error = RequestError(400, VALIDATION, "Param 'instances' is illegal, it should be a JSON list of instances.")
    listed: list[_ListedInstance] = decode_json(text.strip(), list[_ListedInstance], error)
    return listed


class Batch(Parameters):
    metadata: Pairs | None = instance_metadata(required=ALWAYS)
    service: ServiceKey = SERVICE
    instances: list[_ListedInstance] = converted(
        Input(
            "instances", "JSON list of objects with `ip`, `port` and `clusterName` (default: all instances).", "json"
        ),
        _read_batch,
        [],
    )
    kind: str = text("consistencyType", "ephemeral or persist: only instances of this kind.")


@endpoint(
    PUT("/nacos/v1/ns/instance/metadata/batch", "/nacos/v2/ns/instance/metadata/batch", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/instance/metadata/batch"),
    access="permission",
    response=Updated,
)
def merge_metadata(call: Call, asked: Batch) -> Updated | Deferred:
    """Add pairs to the metadata of several instances."""
    return _change_all(call, asked, lambda names: MergeMetadata(names, asked.metadata or {}))


@endpoint(
    DELETE("/nacos/v1/ns/instance/metadata/batch", "/nacos/v2/ns/instance/metadata/batch", audience=ADMIN),
    DELETE("/nacos/v3/admin/ns/instance/metadata/batch"),
    access="permission",
    response=Updated,
)
def strip_metadata(call: Call, asked: Batch) -> Updated | Deferred:
    """Remove pairs that were added to the metadata of several instances. Only their names matter."""
    return _change_all(call, asked, lambda names: StripMetadata(names, list(asked.metadata or {})))


_KINDS: Final = {True: "ephemeral", False: "persist"}


def _change_all(
    call: Call, asked: Batch, build: Callable[[list[InstanceName]], MergeMetadata | StripMetadata]
) -> Updated | Deferred:
    """Change the listed instances that exist, or all of the service if none are listed."""
    places = {(each.ip, each.port, each.cluster_name or DEFAULT_CLUSTER) for each in asked.instances}
    is_persistent = asked.kind.strip().lower() in ("persist", "persistent")
    chosen = [
        each
        for each in read_instances(call.context.hub.naming.all_instances(*asked.service))
        if (not places or (each.ip, each.port, each.cluster) in places)
        and (not asked.kind or each.ephemeral != is_persistent)
    ]
    shown = chosen if may_read_services(call, *asked.service) else []
    updated = Updated([f"{each.ip}:{each.port}:unknown:{each.cluster}:{_KINDS[each.ephemeral]}" for each in shown])
    if not chosen:
        return updated
    names = [InstanceName(each.ip, each.port, each.cluster) for each in chosen]
    return change_service(call, asked.service, build(names), code=INSTANCE_METADATA, data=updated)
