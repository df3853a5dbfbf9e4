"""Metrics under the names of Nacos, for published dashboards and alerts.

Metrics of Nacos that have no true value here, such as those of the JVM and its threads, are absent.
"""

from collections.abc import Iterator
from typing import Final

from nacos_core import _core
from nacos_core.features.locks.state import Locks
from nacos_core.features.telemetry.api.sources import Sources
from nacos_core.server.context import Context
from nacos_core.server.metrics import Distribution, Family, HistogramFamily, Sample, single
from nacos_core.system.resources import system_load

_READS: Final = (
    ("GET", "/nacos/v1/cs/configs"),
    ("GET", "/nacos/v2/cs/config"),
    ("GET", "/nacos/v3/client/cs/config"),
    ("", "ConfigQueryRequest"),
)
_PUBLICATIONS: Final = (
    ("POST", "/nacos/v1/cs/configs"),
    ("POST", "/nacos/v2/cs/config"),
    ("POST", "/nacos/v3/admin/cs/config"),
    ("POST", "/nacos/v3/console/cs/config"),
    ("", "ConfigPublishRequest"),
)
_MODULES: Final = (("Config", "config"), ("Lock", "lock"), ("Mcp", "ai"), ("Agent", "ai"))
_INTERNAL: Final = ("", "ServerCheckRequest", "HealthCheckRequest")
_OUTCOMES: Final = {2: "SUCCESS", 3: "REDIRECTION", 4: "CLIENT_ERROR", 5: "SERVER_ERROR"}


def nacos_families(context: Context) -> Iterator[Family | HistogramFamily]:
    """Yield the metrics that dashboards for Nacos query."""
    requests = context.hub.connections.request_metrics()
    text = "Values as in Nacos. avgPushCost and maxPushCost are in ms, and -1 without pushes. Labels: module, name."
    yield Family("nacos_monitor", "gauge", text, list(_monitor(context, requests)))
    yield from _by_protocol(context)
    yield single(
        "system_cpu_usage",
        "gauge",
        "Share of all processors in use, from 0 to 1.",
        context.own(Sources).processors.share(),
    )
    yield single("system_load_average_1m", "gauge", "Load average of the machine.", system_load()["load"])
    yield from _requests(requests)


def _monitor(context: Context, requests: list[tuple[str, str, int, list[int], float]]) -> Iterator[Sample]:
    counts, pushes = context.hub.counts(), context.pushes
    services = pushes.service_metrics.ever

    def count(routes: tuple[tuple[str, str], ...]) -> int:
        return sum(sum(buckets) for method, name, _, buckets, _ in requests if (method, name) in routes)

    average_ms = services.waited_seconds / services.acknowledged_count * 1000 if services.acknowledged_count else -1
    values: dict[str, dict[str, float]] = {
        "config": {
            "configCount": counts["configs"],
            "longPolling": len(pushes.long_polls),
            "notifyClientTask": pushes.unacknowledged_configs_count,
            "getConfig": count(_READS),
            "publish": count(_PUBLICATIONS),
        },
        "naming": {
            "serviceCount": counts["services"],
            "domCount": counts["services"],
            "ipCount": counts["instances"],
            "subscriberCount": counts["subscribers"] + pushes.udp_subscriptions_count,
            "pushPendingTaskCount": pushes.unacknowledged_services_count,
            "totalPush": services.count,
            "failedPush": services.failed_count,
            "avgPushCost": average_ms,
            "maxPushCost": services.waited_seconds_max * 1000 if services.acknowledged_count else -1,
            "leaderStatus": int(context.cluster.raft_state().role == "leader"),
        },
        "core": {"longConnection": counts["clients"]},
        "lock": {"aliveLockCount": len(context.state[Locks])},
    }
    for module, named in values.items():
        for name, value in named.items():
            yield {"module": module, "name": name}, value


def _by_protocol(context: Context) -> Iterator[Family]:
    counts, pushes = context.hub.counts(), context.pushes

    def by_version(old: int, new: int) -> list[Sample]:
        return [({"version": "v1"}, old), ({"version": "v2"}, new)]

    text = "Listeners of configurations. Labels: version (v1 for HTTP, v2 for gRPC)."
    listeners = by_version(len(pushes.long_polls), counts["config_listeners"])
    yield Family("nacos_config_subscriber", "gauge", text, listeners)
    text = "Subscribers of services. Labels: version (v1 for UDP, v2 for gRPC)."
    subscribers = by_version(pushes.udp_subscriptions_count, counts["subscribers"])
    yield Family("nacos_naming_subscriber", "gauge", text, subscribers)
    text = "Clients with instances. Labels: version (v1 for HTTP, v2 for gRPC)."
    addresses_count = counts["ephemeral_publishers"] + counts["persistent_publishers"]
    yield Family("nacos_naming_publisher", "gauge", text, by_version(addresses_count, counts["connection_publishers"]))


def _requests(requests: list[tuple[str, str, int, list[int], float]]) -> Iterator[HistogramFamily]:
    http: list[Distribution] = []
    grpc: list[Distribution] = []
    for method, name, status, buckets, total in requests:
        if method:
            labels = {
                "method": method,
                "uri": name or "UNKNOWN",
                "status": str(status),
                "outcome": _OUTCOMES.get(status // 100, "UNKNOWN"),
                "exception": "None",
            }
            http.append(Distribution(labels, buckets, total))
        else:
            labels = {
                "requestClass": name or "UNKNOWN",
                "success": "false" if status else "true",
                "errorCode": str(status),
                "throwableClass": "None",
                "module": _module(name),
            }
            grpc.append(Distribution(labels, buckets, total))
    bounds = _core.duration_bounds()
    text = (
        "Time from a complete HTTP request to its response. uri is the path as in the API document; unknown paths "
        "share UNKNOWN. Labels: method, uri, status, outcome, exception."
    )
    yield HistogramFamily("http_server_requests_seconds", text, bounds, http)
    text = (
        "Time from a complete gRPC request to its response. errorCode is 0 for a success. "
        "Labels: requestClass, success, errorCode, throwableClass, module."
    )
    yield HistogramFamily("grpc_server_requests_seconds", text, bounds, grpc)


def _module(request_type: str) -> str:
    if request_type in _INTERNAL:
        return "internal"
    return next((module for part, module in _MODULES if part in request_type), "naming")
