"""Endpoints for the services that are in trouble."""

from typing import Final

from nacos_core.common.names import Key
from nacos_core.features.naming.api.history import SHOWN_COUNT_MAX, OneService, routes
from nacos_core.features.naming.api.instances import read_instances
from nacos_core.features.naming.api.parameters import grouped, may_read_services
from nacos_core.features.naming.conditions import DismissService
from nacos_core.features.naming.shares import Shares
from nacos_core.features.naming.tasks.conditions import Assessment, assess_services
from nacos_core.features.naming.tasks.list_sizes import ListSizes, describe_list
from nacos_core.results.naming import Attention, LargeList, TroubledService, UnmetShare
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND

_PATHS: Final = ("/nacos/v3/admin/ns/attention", "/nacos/v3/console/ns/attention")


class FindTroubled(Parameters):
    name: str = text("name", "Only the services with this name.")


@endpoint(routes("attention"), access="identity", response=Attention)
async def list_troubled_services(call: Call, asked: FindTroubled) -> Attention:
    """Return the services of all namespaces that are down, degraded or flapping, as far as the user may read them."""

    def is_wanted(key: Key) -> bool:
        return asked.name in ("", key[2]) and may_read_services(call, *key)

    now = await assess_services(call.context, is_wanted)
    keys, sizes = now.list_troubled(), call.context.own(ListSizes)
    services = [_describe(call, now, key) for key in keys[:SHOWN_COUNT_MAX]]
    large = [LargeList(*key, describe_list(key, fits=fits).text) for key, fits in sizes.fits.items() if is_wanted(key)]
    small = [_describe(call, now, key) for key in now.list_small_losses()[:SHOWN_COUNT_MAX]]
    shares, now_ms, unmet = call.context.state[Shares], call.context.wall_clock(), list[UnmetShare | None]()
    wanted = sorted(filter(is_wanted, shares.current))
    await call.context.background.for_each(wanted, lambda key: unmet.append(shares.find_unmet(key, now_ms)))
    shown = list(filter(None, unmet))[:SHOWN_COUNT_MAX]
    return Attention(services, len(keys), now.missing_members, large[:SHOWN_COUNT_MAX], small, shown)


@endpoint(DELETE(*_PATHS), access="permission", response=str, statuses=(404,))
async def dismiss_service(call: Call, asked: OneService) -> Deferred:
    """Accept a service in trouble as it is, for example because it is retired. Its next failure counts again."""
    key = asked.service
    now = await assess_services(call.context, lambda each: each == key)
    if not (now.list_troubled() or now.list_small_losses()):
        raise RequestError(404, NOT_FOUND, f"no service {grouped(key)} is in trouble in namespace {key[0]}")
    until_ms = max(call.context.wall_clock(), now.facts[key].last_event_ms)
    return call.propose(DismissService(key, until_ms), lambda _: "ok")


def _describe(call: Call, now: Assessment, key: Key) -> TroubledService:
    condition, instances = now.found[key], read_instances(call.context.hub.naming.all_instances(*key))
    return TroubledService(
        *key,
        state=condition.state,
        departures_count=condition.departures_count,
        time=condition.departed_ms or None,
        reason=condition.reason,
        healthy_count=sum(each.healthy for each in instances),
        instances_count=len(instances),
        lost_count=condition.lost_count,
        expected_count=condition.expected_count,
    )
