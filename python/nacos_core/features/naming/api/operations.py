"""Endpoints for operators of naming: switches, metrics, health checkers (protocol/http.md sections 2, 5, 6.2)."""

import logging
from functools import partial
from typing import Final

import msgspec

from nacos_core import limits
from nacos_core.features.naming.api.parameters import may_read_services, whole_number
from nacos_core.features.naming.commands import SetSwitch
from nacos_core.features.naming.switches import SUPPORTED, ClusterSwitches, with_switch
from nacos_core.server.applications import has_open_routes
from nacos_core.server.authorization import refuse_busy
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import ADMIN, CLIENT, GET, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, flag, lenient_flag, text
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION
from nacos_core.system.resources import system_load

SILENCE_SHOWN_COUNT_MAX: Final = 1000


_logger = logging.getLogger(__name__)

_CHECKERS: Final = {
    "TCP": {"type": "TCP"},
    "HTTP": {"type": "HTTP", "path": "", "headers": "", "expectedResponseCode": 200},
    "MYSQL": {"type": "MYSQL", "user": "", "pwd": "", "cmd": ""},
    "NONE": {"type": "NONE"},
}


@endpoint(
    GET("/nacos/v1/ns/health/checkers", audience=ADMIN),
    GET("/nacos/v3/admin/ns/health/checkers"),
    access="identity",
    response=dict[str, dict[str, object]],
)
def list_health_checkers(call: Call) -> dict[str, dict[str, object]]:
    """Return the types of health checkers with their fields."""
    return _CHECKERS  # type: ignore[return-value]


@endpoint(GET("/nacos/v1/ns/health/server", audience=ADMIN), access="identity")
def get_naming_health(call: Call) -> dict[str, str]:
    """Return that naming works, and the number of services if the user may read all of them."""
    if not may_read_services(call):
        return {"msg": "naming is healthy"}
    return {"msg": f"naming is healthy, total services: {call.context.hub.counts()['services']}"}


class Metrics(Parameters):
    only_status: bool = flag("onlyStatus", "Leave out the counts (default: true).", default=True)


@endpoint(
    GET("/nacos/v1/ns/ops/metrics", audience=CLIENT),
    GET("/nacos/v2/ns/operator/metrics", "/nacos/v2/ns/ops/metrics", audience=ADMIN),
    GET("/nacos/v3/admin/ns/ops/metrics"),
    access="identity",
)
def get_metrics(call: Call, asked: Metrics) -> dict[str, object]:
    """Return the status of this node. Users who may read all services also get the numbers of instances and clients."""
    return _read_metrics(call.context, with_counts=not asked.only_status and may_read_services(call))


class OpenMetrics(Parameters):
    only_status: bool = lenient_flag("onlyStatus", "Leave out the counts (default: true).", default=True)


@endpoint(GET("/nacos/v1/ns/operator/metrics", audience=CLIENT), access="open", content="bare")
def get_open_metrics(call: Call, asked: OpenMetrics) -> dict[str, object] | Deferred:
    """Return the status of this node. Users who may read all services also get the numbers of instances and clients."""
    context, request = call.context, call.request
    if asked.only_status or request.authorized or context.authenticator is None:
        return _read_metrics(context, with_counts=not asked.only_status and may_read_services(call))
    # The route needs no login, so the credentials have not been checked. If they are right, the request comes again.
    if has_open_routes(context.settings):
        context.authenticator.admit_open(request, request.parameters)
        return DEFERRED
    context.authenticator.admit(
        request,
        parameters=request.parameters,
        refuse=lambda _: call.answer(_read_metrics(context, with_counts=False)),
        busy=partial(refuse_busy, context, request),
    )
    return DEFERRED


class PushState(Parameters):
    starts_anew: bool = flag("reset", "Count from zero afterwards.")
    with_costs: bool = flag("detail", "Show how many milliseconds the acknowledgements took as well.")


@endpoint(GET("/nacos/v1/ns/operator/push/state", "/nacos/v1/ns/ops/push/state", audience=ADMIN), access="reader")
def get_push_state(call: Call, asked: PushState) -> dict[str, object]:
    """Return how many pushes of services to gRPC clients of this node were acknowledged."""
    figures = call.context.pushes.service_metrics
    tally = figures.lately
    state: dict[str, object] = {
        "succeed": tally.acknowledged_count,
        "total": tally.count,
        "ratio": tally.acknowledged_count / tally.count if tally.count else 0,
    }
    if asked.with_costs:
        average_seconds = tally.waited_seconds / max(tally.acknowledged_count, 1)
        costs = {"avgPushCost": average_seconds, "maxPushCost": tally.waited_seconds_max}
        state["detail"] = {name: round(seconds * 1000) for name, seconds in costs.items()}
    if asked.starts_anew:
        figures.count_anew()
    return {**state, "reset": asked.starts_anew}


class MissedBeats(Parameters):
    within_ms: int = whole_number(
        "withinMs", "How many milliseconds to look ahead (default: 10000).", default=limits.SILENCE_WITHIN_MS
    )
    count: int = whole_number("count", "Number of addresses to show (default: 100).", default=100)


@endpoint(GET("/nacos/v3/admin/ns/ops/silence"), access="reader")
def list_missed_beats(call: Call, asked: MissedBeats) -> msgspec.Raw:
    """Return the addresses whose next beat is late, and when they become unhealthy or are removed."""
    count = min(asked.count, SILENCE_SHOWN_COUNT_MAX)
    return msgspec.Raw(call.context.hub.naming.missed_beats(call.context.wall_clock(), asked.within_ms, count))


@endpoint(
    GET("/nacos/v1/ns/operator/switches", "/nacos/v1/ns/ops/switches", audience=ADMIN),
    GET("/nacos/v2/ns/operator/switches", "/nacos/v2/ns/ops/switches", audience=ADMIN),
    GET("/nacos/v3/admin/ns/ops/switches"),
    access="reader",
)
def list_switches(call: Call) -> dict[str, object]:
    """Return all switches."""
    now = call.context.state[ClusterSwitches].current
    shown: dict[str, object] = msgspec.to_builtins(now)
    # Nacos shows the versions under other names than those that set them. The other two cannot be set there either.
    versions = {
        "Go": now.push_go_version,
        "Java": now.push_java_version,
        "Python": now.push_python_version,
        "C": now.push_c_version,
        "Csharp": now.push_c_sharp_version,
    }
    shown |= {f"pushVersionOf{language}": version for language, version in versions.items()}
    return shown | {"adWeightMap": {}, "healthCheckWhiteList": []}


class ChangedSwitch(Parameters):
    entry: str = text("entry", "Name of the switch.", required=ALWAYS)
    value: str = text("value", "New value of the switch.")


@endpoint(
    PUT("/nacos/v1/ns/operator/switches", "/nacos/v1/ns/ops/switches", audience=ADMIN),
    PUT("/nacos/v2/ns/operator/switches", "/nacos/v2/ns/ops/switches", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/ops/switches"),
    access="administrator",
    response=str,
)
def set_switch(call: Call, asked: ChangedSwitch) -> Deferred:
    """Set a switch on all nodes. The parameter `debug` of Nacos, for this node only, is not supported."""
    try:
        with_switch(call.context.state[ClusterSwitches].current, asked.entry, asked.value)
    except ValueError as error:
        if "value" not in call.request.parameters:  # some switches can be emptied that way
            raise MissingParameter("value") from None
        raise RequestError(400, VALIDATION, str(error)) from None
    if asked.entry not in SUPPORTED:
        _logger.warning("switch %s is stored and shown, but has no effect on this server", asked.entry)
    return call.propose(SetSwitch(asked.entry, asked.value), lambda _: "ok")


def _read_metrics(context: Context, *, with_counts: bool) -> dict[str, object]:
    """Return the metrics of naming, optionally with the counts."""
    status = context.state[ClusterSwitches].current.overridden_server_status or (
        "UP" if context.is_serving() else "STARTING"
    )
    if not with_counts:
        return {"status": status}
    counts = context.hub.counts()
    clients = counts["connection_publishers"] + counts["ephemeral_publishers"] + counts["persistent_publishers"]
    responsible_clients, responsible_instances = context.hub.naming.responsible_counts()
    return {
        "status": status,
        "serviceCount": counts["services"],
        "instanceCount": counts["instances"],
        "subscribeCount": counts["subscribers"] + context.pushes.udp_subscriptions_count,
        "responsibleInstanceCount": responsible_instances,
        "clientCount": clients,
        "connectionBasedClientCount": counts["connection_publishers"],
        "ephemeralIpPortClientCount": counts["ephemeral_publishers"],
        "persistentIpPortClientCount": counts["persistent_publishers"],
        "responsibleClientCount": responsible_clients,
        **system_load(),
    }
