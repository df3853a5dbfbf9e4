"""Endpoints for the share of a version, and for the weights of all instances of a service. Nacos has none."""

from typing import Final

import msgspec

from nacos_core.common.names import Key, namespace_of
from nacos_core.common.shares import Share
from nacos_core.domain.naming.model import Instance, read_service
from nacos_core.domain.releases import SHARES
from nacos_core.features.naming.api.batches import apply_changes
from nacos_core.features.naming.api.history import routes
from nacos_core.features.naming.api.instances import find_registered, read_instances
from nacos_core.features.naming.api.parameters import (
    SERVICE,
    encode_change,
    grouped,
    instance_metadata,
    may_read_services,
    number,
    read_operator,
)
from nacos_core.features.naming.changes import InstanceName, Pairs, UpdateInstance
from nacos_core.features.naming.commands import ChangeMetadata
from nacos_core.features.naming.shares import SetShare, Shares
from nacos_core.replication.versions import VersionState
from nacos_core.results.naming import InstanceWeight, ServiceShare, Weights
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Parameters, composed, flag
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION
from nacos_core.server.scans import list_services

_PATHS: Final = ("/nacos/v3/admin/ns/shares", "/nacos/v3/console/ns/shares")
_PERCENT_STEP: Final = 0.01
_DUBBO_INTERFACE: Final = "providers:"

type Place = tuple[str, int, str]


class OfNamespace(Parameters):
    namespace: str = composed(lambda call, given: namespace_of(given or ""), NAMESPACE_ID_INPUT)


@endpoint(routes("shares"), access="identity", response=list[ServiceShare])
def list_shares(call: Call, params: OfNamespace) -> list[ServiceShare]:
    """Return the shares of a namespace that the user may read, also those of services without instances."""
    shares = sorted(call.context.state[Shares].current.items())
    return [
        ServiceShare(*key, it) for key, it in shares if key[0] == params.namespace and may_read_services(call, *key)
    ]


class OfService(Parameters):
    service: Key = SERVICE


class ChangedShare(OfService):
    metadata: Pairs | None = instance_metadata(required=ALWAYS)
    percent: float | None = number("percent", "Share of the calls, from 0 to 100, in steps of 0.01.", required=ALWAYS)


@endpoint(PUT(*_PATHS, "/nacos/v3/admin/ns/weights"), access="permission", response=str)
def set_share(call: Call, params: ChangedShare) -> Deferred:
    """Give the instances with this metadata a share of the calls, also later ones. The service need not exist."""
    percent = params.percent
    if percent is None or not 0 <= percent <= 100 or round(percent, 2) != round(percent, 9):
        raise RequestError(400, VALIDATION, f"percent must be 0 to 100, in steps of {_PERCENT_STEP}, got {percent}")
    if not params.metadata:
        raise RequestError(400, VALIDATION, "metadata must have a pair that names the instances, such as version=2")
    share = Share(abs(round(percent, 2)), dict(sorted(params.metadata.items())))
    return call.propose(SetShare(params.service, share, *read_operator(call)), lambda _: "ok")


@endpoint(DELETE(*_PATHS), access="permission", response=str)
def remove_share(call: Call, params: OfService) -> Deferred:
    """Remove the share of a service. Weights that an operator has set stay."""
    return call.propose(SetShare(params.service, None, *read_operator(call)), lambda _: "ok")


class ListedWeights(OfService):
    is_only_set: bool = flag("onlySet", "Only the instances whose weight an operator has set, and withheld ones.")


@endpoint(routes("weights"), access="permission", response=Weights)
async def list_weights(call: Call, params: ListedWeights) -> Weights:
    """Return the share of a service, and the listed and the registered weight of each instance."""
    shares, found = call.context.state[Shares], await _read_weights(call, params.service)
    return Weights(
        [each for each in found if each.is_set or each.is_withheld or not params.is_only_set],
        shares.current.get(params.service),
        shares.find_unmet(params.service, call.context.wall_clock()),
        await _find_dubbo_bypasses(call, params.service, found),
    )


@endpoint(DELETE("/nacos/v3/admin/ns/weights"), access="permission", response=str, statuses=(404,))
async def reset_weights(call: Call, params: OfService) -> str:
    """Remove the share of a service, and give all instances their registered weights again."""
    context, service, has_removed = call.context, params.service, False
    if context.state[VersionState].used >= SHARES:  # only the log knows whether there is a share: this member may lag
        has_removed = bool(await context.writes.apply(SetShare(service, None, *read_operator(call)), call.request))
    found = await _read_weights(call, service)
    if not found and not has_removed:
        raise RequestError(404, NOT_FOUND, f"nothing was changed: service {grouped(service)} has no instances")
    if any(each.percent for each in found) and not any(each.is_up and each.registered_weight for each in found):
        if has_removed:
            return "ok"
        text = "the service would get no calls, because its healthy instances have registered with weight 0"
        raise RequestError(400, VALIDATION, f"{text}: start one with a weight first")
    # Rising weights come first, so that some instance has a weight between the parts of a large change.
    changed = sorted((each for each in found if each.is_set), key=lambda it: it.weight - it.registered_weight)
    changes = [UpdateInstance(InstanceName(each.ip, each.port, each.cluster), unset=["weight"]) for each in changed]
    commands = [ChangeMetadata(*service, encode_change(each, VALIDATION)) for each in changes]
    await apply_changes(call, commands, [f"{each.cluster}/{each.ip}:{each.port}" for each in changed])
    return "ok"


def _place(instance: Instance) -> Place:
    return instance.ip, instance.port, instance.cluster


async def _read_weights(call: Call, service: Key) -> list[InstanceWeight]:
    naming, now_ms = call.context.hub.naming, call.context.wall_clock()
    stored = {_place(each): each for each in read_instances(naming.all_instances(*service))}
    weights, withheld = {place: each.weight for place, each in stored.items()}, set[Place]()
    if service in call.context.state[Shares].current:
        listed = read_service(naming.service_info(*service, "", False, now_ms, with_share=True))
        weights, withheld = {_place(each): each.weight for each in listed.hosts}, set(map(_place, listed.withheld))
    total = sum(weights.get(place, 0) for place, each in stored.items() if each.healthy and each.enabled)
    found: list[InstanceWeight] = []

    def add(place: Place) -> None:
        shown, weight = stored[place], weights.get(place, 0.0)
        is_up, is_set = shown.healthy and shown.enabled, naming.overrides(service, place)[1] is not None
        own = find_registered(call, service, shown.ip, shown.port) if is_set else ()
        registered = next((each.weight for each in own if each.cluster == shown.cluster), shown.weight)
        percent = 100 * weight / total if is_up and total else 0.0
        is_withheld = place in withheld
        found.append(InstanceWeight(*place, weight, registered, is_set, is_up, percent, shown.metadata, is_withheld))

    await call.context.background.for_each(sorted(stored), add)
    return found


class _Provider(msgspec.Struct):
    metadata: dict[str, str]


async def _find_dubbo_bypasses(call: Call, service: Key, instances: list[InstanceWeight]) -> list[str]:
    """Return the other services through which Dubbo's consumers find these providers, unless they have this share.

    By default a provider registers its application and each of its interfaces, and a consumer reads only one of them.
    """
    context, (namespace, group, name) = call.context, service
    shares, found = context.state[Shares].current, list[Key]()
    if service not in shares:
        return []

    def inspect(key: Key) -> None:
        if key[:2] == (namespace, group) and key[2].startswith(_DUBBO_INTERFACE):
            providers = msgspec.json.decode(context.hub.naming.all_instances(*key), type=list[_Provider])
            if any(each.metadata.get("application") == name for each in providers):
                found.append(key)

    if name.startswith(_DUBBO_INTERFACE):
        applications = {(namespace, group, each.metadata.get("application", "")) for each in instances}
        found = [key for key in await list_services(context) if key in applications]
    elif any("dubbo.metadata.revision" in each.metadata for each in instances):
        await context.background.for_each(await list_services(context), inspect)
    return sorted(key[2] for key in found if shares.get(key) != shares.get(service) and may_read_services(call, *key))
