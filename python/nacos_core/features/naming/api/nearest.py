"""Endpoints of the option "nearest first" of services and namespaces."""

from typing import Final

import msgspec

from nacos_core import _core
from nacos_core.common.names import Key
from nacos_core.features.naming.api.parameters import (
    GROUP_INPUT,
    check_services,
    refusal_of_core,
    service_key,
    whole_number,
)
from nacos_core.features.naming.limits import NEAREST_MINIMUM_MAX
from nacos_core.features.naming.nearest import Minimums, SetNearest
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Input, Parameters, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION

_PATHS: Final = ("/nacos/v3/admin/ns/nearest", "/nacos/v3/console/ns/nearest")


class NearestRule(msgspec.Struct, rename="camel"):
    """The minimum of a service, or with empty names that of the namespace."""

    group_name: str
    service_name: str
    minimum: int
    """Clients get only the instances of their own site while at least this many of them serve. 0: they get all."""


class NearestRules(msgspec.Struct):
    """The minimums that apply in a namespace."""

    sites: list[str]
    """The sites of the cluster. The minimums have no effect without two."""
    rules: list[NearestRule]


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
def list_nearest(call: Call, asked: NearestScope) -> NearestRules:
    """Return the minimums for "nearest first": all of a namespace, or those of a service and its namespace."""
    namespace, _, name = asked.key
    rules = [
        NearestRule(*key[1:], minimum)
        for key, minimum in call.context.state[Minimums].current.items()
        if key[0] == namespace and (not name or not key[2] or key == asked.key)
    ]
    return NearestRules(list(call.context.cluster.configuration.sites), rules)


@endpoint(PUT(*_PATHS), access="permission", response=str)
def set_nearest(call: Call, asked: ChangedMinimum) -> Deferred:
    """Let clients get only the instances of their own site while enough serve. The service need not exist."""
    if asked.minimum > NEAREST_MINIMUM_MAX:
        text = f"Param 'minimum' must be from 0 to {NEAREST_MINIMUM_MAX}, got {asked.minimum}."
        raise RequestError(400, VALIDATION, text)
    return call.propose(SetNearest(asked.key, asked.minimum), lambda _: "ok")


@endpoint(DELETE(*_PATHS), access="permission", response=str)
def remove_nearest(call: Call, asked: NearestScope) -> Deferred:
    """Remove the minimum of a namespace, or that of a service, which then follows its namespace."""
    return call.propose(SetNearest(asked.key, None), lambda _: "ok")
