"""Endpoints that change several instances (protocol/http.md sections 2 and 6.2)."""

from collections.abc import Sequence
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.common.partial_writes import explain_stop, is_error
from nacos_core.domain.naming.model import DEFAULT_CLUSTER, Instance, write_instances
from nacos_core.errors import NacosCoreError
from nacos_core.features.naming.api.drain import end_drain
from nacos_core.features.naming.api.instances import build_update, find_registered, read_instances
from nacos_core.features.naming.api.last_serving import check_last_serving
from nacos_core.features.naming.api.parameters import (
    INSTANCE_METADATA,
    SERVICE,
    change_service,
    decode_json,
    encode_change,
    grouped,
    instance_metadata,
    is_null,
    may_read_services,
    read_operator,
)
from nacos_core.features.naming.changes import InstanceName, MergeMetadata, Pairs, StripMetadata
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent
from nacos_core.features.naming.instance_log import EDITS_COUNT_MAX, ChangeInstances
from nacos_core.replication.proposals import Unapplied
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, DELETE, POST, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION

BATCH_PAIRS_COUNT_MAX: Final = 100_000
"""Instances of a batch times the keys of its metadata. Every member applies a batch in one step."""
_EXPLAINED_COUNT_MAX: Final = 200
"""A removal of more pairs is not checked for having an effect, because each check scans the service."""
SELECTED_COUNT_MAX: Final = 10_000
"""Instances that one request takes offline, brings online or removes."""
_WRITES_AT_ONCE_COUNT: Final = 64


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
    service: Key = SERVICE
    instances: list[_ListedInstance] = converted(
        Input(
            "instances", "JSON list of objects with `ip`, `port` and `clusterName` (default: all instances).", "json"
        ),
        _read_batch,
        [],
    )
    kind: str = text("consistencyType", "Ignored, because a service has instances of one kind.")


@endpoint(
    PUT("/nacos/v1/ns/instance/metadata/batch", "/nacos/v2/ns/instance/metadata/batch", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/instance/metadata/batch"),
    access="permission",
    response=Updated,
    statuses=(404,),
)
def merge_metadata(call: Call, asked: Batch) -> Deferred:
    """Add pairs to the metadata of several instances. At least one of them must be registered."""
    chosen = _choose(call, asked)
    return _change(call, asked, chosen, MergeMetadata(_names(chosen), asked.metadata or {}))


@endpoint(
    DELETE("/nacos/v1/ns/instance/metadata/batch", "/nacos/v2/ns/instance/metadata/batch", audience=ADMIN),
    DELETE("/nacos/v3/admin/ns/instance/metadata/batch"),
    access="permission",
    response=Updated,
    statuses=(404,),
)
def strip_metadata(call: Call, asked: Batch) -> Deferred:
    """Remove pairs that were added to the metadata of several instances. Only their names matter."""
    chosen, keys = _choose(call, asked), list(asked.metadata or {})
    shown = [(each, key) for each in chosen for key in keys if key in each.metadata]
    is_explained = 0 < len(shown) <= _EXPLAINED_COUNT_MAX and may_read_services(call, *asked.service)
    if is_explained and all(_is_registered(call, asked, *each) for each in shown):
        text = f"nothing was removed: '{shown[0][1]}' comes from the registration, so register the instance without it"
        raise RequestError(400, INSTANCE_METADATA, text)
    return _change(call, asked, chosen, StripMetadata(_names(chosen), keys))


class Selected(Parameters):
    service: Key = SERVICE
    operation: str = text("operation", "enable, disable, or remove for persistent instances.", required=ALWAYS)
    instances: list[_ListedInstance] = converted(
        Input("instances", "JSON list of objects with `ip`, `port` and `clusterName`.", "json"), _read_batch, []
    )


@endpoint(POST("/nacos/v3/console/ns/instance/batch"), access="permission", response=str, has_forecast=True)
async def change_selected(call: Call, asked: Selected) -> str | Unapplied:
    """Take instances offline, bring them online, or remove them. The node goes on if the caller disconnects."""
    if asked.operation not in ("enable", "disable", "remove"):
        raise RequestError(400, VALIDATION, "Param 'operation' must be enable, disable or remove.")
    if not 0 < len(asked.instances) <= SELECTED_COUNT_MAX:
        raise RequestError(400, VALIDATION, f"Param 'instances' must list 1 to {SELECTED_COUNT_MAX} instances.")
    stopped = () if asked.operation == "enable" else asked.instances
    places = [(it.ip, it.port, it.cluster_name or DEFAULT_CLUSTER) for it in stopped]
    if forecast := check_last_serving(call, asked.service, places):
        return forecast
    commands: list[ChangeMetadata | DeregisterPersistent] = []
    addresses: list[str] = []

    def add(listed: _ListedInstance) -> None:
        name = InstanceName(listed.ip, listed.port, listed.cluster_name or DEFAULT_CLUSTER)
        registered = find_registered(call, asked.service, name.ip, name.port)
        own = [each for each in registered if each.cluster == name.cluster_name]
        if asked.operation == "remove":
            commands.extend(DeregisterPersistent(*asked.service, write_instances(it)) for it in own if not it.ephemeral)
        else:
            change = build_update(call, name, own, asked.operation == "enable", None, None)
            commands.append(ChangeMetadata(*asked.service, encode_change(change, VALIDATION)))
        addresses.extend([f"{name.cluster_name}/{name.ip}:{name.port}"] * (len(commands) - len(addresses)))

    if asked.operation == "enable":
        for listed in asked.instances:
            await end_drain(call, asked.service, listed.ip, listed.port)
            await trio.lowlevel.checkpoint()
    await call.context.background.for_each(asked.instances, add)
    await apply_changes(call, commands, addresses)
    return "ok"


async def apply_changes(
    call: Call, commands: Sequence[ChangeMetadata | DeregisterPersistent], addresses: list[str]
) -> None:
    """Change instances in as few recorded changes as possible. An error names the addresses that were changed."""
    context, by = call.context, read_operator(call)
    starts = range(0, len(commands), EDITS_COUNT_MAX)
    joined = [ChangeInstances(*by, list(commands[start : start + EDITS_COUNT_MAX])) for start in starts]
    names = [addresses[start : start + EDITS_COUNT_MAX] for start in starts]
    results = await context.writes.apply_all(joined, call.request, _WRITES_AT_ONCE_COUNT, is_error)
    assert not isinstance(results, Unapplied), "its handlers end their forecasts, and instances have no review"
    for result in results:
        if isinstance(result, NacosCoreError):
            raise explain_stop(result, names, results)


_KINDS: Final = {True: "ephemeral", False: "persist"}


def _choose(call: Call, asked: Batch) -> list[Instance]:
    """Return the listed instances that exist, or all of the service if none are listed."""
    places = {(each.ip, each.port, each.cluster_name or None) for each in asked.instances}
    chosen = [
        each
        for each in read_instances(call.context.hub.naming.all_instances(*asked.service))
        if not places or (each.ip, each.port, each.cluster) in places or (each.ip, each.port, None) in places
    ]
    if not chosen:
        text = f"service {grouped(asked.service)} has {'none of these instances' if places else 'no instances'}"
        raise RequestError(404, NOT_FOUND, f"nothing was changed: {text}")
    if len(chosen) * (keys_count := len(asked.metadata or {})) > BATCH_PAIRS_COUNT_MAX:
        text = f"{len(chosen)} instances with {keys_count} keys each are over {BATCH_PAIRS_COUNT_MAX} pairs"
        raise RequestError(400, VALIDATION, f"{text}: change fewer instances or keys at once")
    return chosen


def _is_registered(call: Call, asked: Batch, shown: Instance, key: str) -> bool:
    """Return whether the application has registered a pair as clients see it."""
    registered = find_registered(call, asked.service, shown.ip, shown.port)
    return any(each.metadata.get(key) == shown.metadata[key] for each in registered)


def _names(chosen: list[Instance]) -> list[InstanceName]:
    return [InstanceName(each.ip, each.port, each.cluster) for each in chosen]


def _change(call: Call, asked: Batch, chosen: list[Instance], change: MergeMetadata | StripMetadata) -> Deferred:
    shown = chosen if may_read_services(call, *asked.service) else []
    names = (f"{each.ip}:{each.port}:unknown:{each.cluster}:{_KINDS[each.ephemeral]}" for each in shown)
    updated = Updated(list(dict.fromkeys(names)))  # several publishers may share an address
    return change_service(call, asked.service, change, code=INSTANCE_METADATA, data=updated)
