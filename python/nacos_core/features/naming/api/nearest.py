"""Endpoints of the option "nearest first" of services and namespaces."""

from typing import Final

from nacos_core import _core
from nacos_core.common.names import Key
from nacos_core.features.naming.api.parameters import (
    GROUP_INPUT,
    check_services,
    read_hosts,
    read_operator,
    refusal_of_core,
    service_key,
    whole_number,
)
from nacos_core.features.naming.limits import NEAREST_MINIMUM_MAX
from nacos_core.features.naming.nearest import Minimums, SetNearest
from nacos_core.results.naming import NearestRule, NearestRules
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Input, Parameters, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION
from nacos_core.server.scans import list_services

_PATHS: Final = ("/nacos/v3/admin/ns/nearest", "/nacos/v3/console/ns/nearest")


def _read_scope(call: Call, name: str | None, namespace: str | None, group: str | None) -> Key:
    if name:
        return service_key(call, namespace or "", group or "", name)
    try:
        checked = _core.service_key(namespace or "", "", "any")[0]
    except ValueError as error:
        raise refusal_of_core(error) from None
    check_services(call, checked)
    if group:  # the sender may have meant less than the namespace
        raise MissingParameter("serviceName")
    return checked, "", ""


class NearestScope(Parameters):
    key: Key = composed(
        _read_scope,
        Input("serviceName", "Service name (default: the namespace, and then no group)."),
        NAMESPACE_ID_INPUT,
        GROUP_INPUT,
    )


class ChangedMinimum(NearestScope):
    minimum: int = whole_number(
        "minimum", "Instances that must serve in the own site, up to 10000. 0 lists all sites.", required=ALWAYS
    )


@endpoint(GET(*_PATHS), access="permission", response=NearestRules)
async def list_nearest(call: Call, asked: NearestScope) -> NearestRules:
    """Return the minimums for "nearest first": all of a namespace, or those of a service and its namespace."""
    namespace, _, name = asked.key
    rules = [
        NearestRule(*key[1:], minimum)
        for key, minimum in call.context.state[Minimums].current.items()
        if key[0] == namespace and (not name or not key[2] or key == asked.key)
    ]
    context, divided = call.context, list[str]()
    minimums, sites = context.state[Minimums].current, list(context.cluster.configuration.sites)

    def inspect(key: Key) -> None:
        if key[0] == namespace and minimums.get(key, minimums.get((namespace, "", ""))):
            hosts = read_hosts(context.hub.naming.all_instances(*key))
            clusters = [{it["clusterName"] for it in hosts if it.get("site") == site} for site in sites]
            if all(clusters) and any(each != clusters[0] for each in clusters):
                divided.append(key[2])

    if len(sites) > 1:
        await context.background.for_each([asked.key] if name else await list_services(context), inspect)
    return NearestRules(sites, rules, sorted(divided))


@endpoint(PUT(*_PATHS), access="permission", response=str)
def set_nearest(call: Call, asked: ChangedMinimum) -> Deferred:
    """Let clients get only the instances of their own site while enough serve. The service need not exist."""
    if asked.minimum > NEAREST_MINIMUM_MAX:
        text = f"Param 'minimum' must be from 0 to {NEAREST_MINIMUM_MAX}, got {asked.minimum}."
        raise RequestError(400, VALIDATION, text)
    return call.propose(SetNearest(asked.key, asked.minimum, read_operator(call)[0]), lambda _: "ok")


@endpoint(DELETE(*_PATHS), access="permission", response=str)
def remove_nearest(call: Call, asked: NearestScope) -> Deferred:
    """Remove the minimum of a namespace, or that of a service, which then follows its namespace."""
    return call.propose(SetNearest(asked.key, None, read_operator(call)[0]), lambda _: "ok")
