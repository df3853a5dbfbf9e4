"""Endpoints for the weights of all instances of a service. Nacos has none."""

from collections.abc import Sequence
from typing import Final

from nacos_core.common.names import Key
from nacos_core.domain.naming.model import Instance
from nacos_core.errors import InvalidParameter
from nacos_core.features.naming.api.batches import apply_changes
from nacos_core.features.naming.api.history import routes
from nacos_core.features.naming.api.instances import find_registered, read_instances
from nacos_core.features.naming.api.parameters import SERVICE, encode_change, grouped, instance_metadata, number
from nacos_core.features.naming.changes import InstanceName, Pairs, UpdateInstance
from nacos_core.features.naming.commands import ChangeMetadata
from nacos_core.features.naming.shares import plan_share
from nacos_core.results.naming import InstanceWeight, Weights
from nacos_core.server.call import Call
from nacos_core.server.endpoint import DELETE, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, flag
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION

_INSTANCE_BYTES: Final = 100
"""About the size of an instance, from which the node decides whether to plan in a thread."""


class ListedWeights(Parameters):
    service: Key = SERVICE
    is_only_set: bool = flag("onlySet", "Only the instances whose weight an operator has set.")


@endpoint(routes("weights"), access="permission", response=Weights)
async def list_weights(call: Call, params: ListedWeights) -> Weights:
    """Return the current and the registered weight of each instance, and its share of the calls."""
    found = await _read_weights(call, params.service)
    return Weights([each for each in found if each.is_set or not params.is_only_set])


class Share(Parameters):
    service: Key = SERVICE
    metadata: Pairs | None = instance_metadata(required=ALWAYS)
    percent: float | None = number("percent", "Share of the calls, from 0 to 100.", required=ALWAYS)


@endpoint(PUT("/nacos/v3/admin/ns/weights"), access="permission", response=str, statuses=(404,))
async def share_calls(call: Call, params: Share) -> str:
    """Set the weights so that the instances with this metadata get a share of the calls."""
    if params.percent is None or not 0 <= params.percent <= 100:
        raise RequestError(400, VALIDATION, f"percent must be 0 to 100, got {params.percent}")
    if not params.metadata:
        raise RequestError(400, VALIDATION, "metadata must have a pair that names the instances, such as version=2")
    found = await _require_weights(call, params.service)
    try:
        weights = await call.compute(len(found) * _INSTANCE_BYTES, plan_share, found, params.metadata, params.percent)
    except InvalidParameter as error:
        raise RequestError(400, VALIDATION, str(error)) from None
    return await _set_weights(call, params.service, found, weights)


class OfService(Parameters):
    service: Key = SERVICE


@endpoint(DELETE("/nacos/v3/admin/ns/weights"), access="permission", response=str, statuses=(404,))
async def reset_weights(call: Call, params: OfService) -> str:
    """Give all instances their registered weights again."""
    found = await _require_weights(call, params.service)
    if any(each.percent for each in found) and not any(each.is_up and each.registered_weight for each in found):
        text = "the service would get no calls, because its healthy instances have registered with weight 0"
        raise RequestError(400, VALIDATION, f"{text}: start one with a weight first")
    return await _set_weights(call, params.service, found, [each.registered_weight for each in found])


async def _read_weights(call: Call, service: Key) -> list[InstanceWeight]:
    naming = call.context.hub.naming
    listed = {(each.ip, each.port, each.cluster): each for each in read_instances(naming.all_instances(*service))}
    total = sum(each.weight for each in listed.values() if each.healthy and each.enabled)
    found: list[InstanceWeight] = []

    def add(shown: Instance) -> None:
        place, is_up = (shown.ip, shown.port, shown.cluster), shown.healthy and shown.enabled
        is_set = naming.overrides(service, place)[1] is not None
        own = find_registered(call, service, shown.ip, shown.port) if is_set else ()
        registered = next((each.weight for each in own if each.cluster == shown.cluster), shown.weight)
        percent = 100 * shown.weight / total if is_up and total else 0.0
        found.append(InstanceWeight(*place, shown.weight, registered, is_set, is_up, percent, shown.metadata))

    await call.context.background.for_each([listed[each] for each in sorted(listed)], add)
    return found


async def _require_weights(call: Call, service: Key) -> list[InstanceWeight]:
    if not (found := await _read_weights(call, service)):
        raise RequestError(404, NOT_FOUND, f"nothing was changed: service {grouped(service)} has no instances")
    return found


async def _set_weights(call: Call, service: Key, found: list[InstanceWeight], weights: Sequence[float]) -> str:
    """Override only weights that differ from the registration, because the next process at an address inherits them."""
    commands, addresses = [], []
    # Rising weights come first, so that some instance has a weight between the parts of a large change.
    for each, weight in sorted(zip(found, weights, strict=True), key=lambda it: it[0].weight - it[1]):
        is_set = weight != each.registered_weight
        if (weight, is_set) != (each.weight, each.is_set):
            name = InstanceName(each.ip, each.port, each.cluster)
            change = UpdateInstance(name, weight=float(weight), unset=[] if is_set else ["weight"])
            commands.append(ChangeMetadata(*service, encode_change(change, VALIDATION)))
            addresses.append(f"{each.cluster}/{each.ip}:{each.port}")
    await apply_changes(call, commands, addresses)
    return "ok"
