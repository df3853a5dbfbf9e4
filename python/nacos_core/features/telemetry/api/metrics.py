"""Metrics of a node in the text format of Prometheus.

The stores keep their counts up to date, so requests pay nothing for them.
"""

from collections.abc import Iterator
from typing import Final

import msgspec

from nacos_core import limits
from nacos_core.features.telemetry.api.nacos_metrics import nacos_families
from nacos_core.features.telemetry.api.sources import Sources
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.connections.budgets import count_excesses
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.metrics import Family, Sample, render, single
from nacos_core.server.responses import Reply
from nacos_core.system.process import disk_use, process_use
from nacos_core.system.resources import system_load

_HEADERS: Final[responses.Headers] = (
    *responses.BASE,
    ("Content-Type", "text/plain; version=0.0.4; charset=utf-8"),
)
_GAUGES: Final = (
    ("services", "services", "Services that have or had instances, or were created."),
    ("instances", "instances", "Instances of all kinds that this node knows."),
    ("subscribers", "subscriptions", "Subscriptions of gRPC clients of this node to services."),
    ("connection_publishers", "connection_publishers", "gRPC clients of all nodes that have instances."),
    ("ephemeral_publishers", "address_publishers", "Addresses with instances that live by heartbeats."),
    ("persistent_publishers", "persistent_publishers", "Addresses with persistent instances."),
    ("connections", "connections", "Open connections of clients."),
    ("clients", "grpc_clients", "gRPC clients of this node."),
    ("configs", "configs", "Configurations."),
    ("gray_releases", "gray_releases", "Gray releases of configurations."),
    ("config_listeners", "config_listeners", "Subscriptions of gRPC clients of this node to configurations."),
)


@endpoint(GET("/nacos/actuator/prometheus"), access="identity", content="text")
def get_prometheus_metrics(call: Call) -> Reply:
    """Return all metrics of this node in the text format of Prometheus."""
    return Reply(200, _HEADERS, "".join(_lines(call.context)).encode())


def _lines(context: Context) -> Iterator[str]:
    for families in (
        _stores(context),
        _raft(context),
        _distro(context),
        *(metrics(context) for metrics in context.own(Sources).of_features),
        _tls(context),
        _node(context),
    ):
        yield from render(families, "nacos_core_")
    yield from render(_process())
    yield from render(nacos_families(context))


def _stores(context: Context) -> Iterator[Family]:
    counts = context.hub.counts()
    for key, name, text in _GAUGES:
        yield single(name, "gauge", text, counts[key])
    requests: list[Sample] = [({"protocol": each}, counts[f"{each}_requests"]) for each in ("http", "grpc")]
    yield Family("requests_total", "counter", "Requests of clients since the start.", requests)
    failed = count_failures(context.hub.connections.request_metrics())
    failures: list[Sample] = [({"protocol": protocol}, count) for protocol, count in failed.items()]
    yield Family("request_failures_total", "counter", "Requests with a status or error code from 500 to 599.", failures)
    excesses: list[Sample] = [({"budget": name}, count) for name, count in count_excesses(context.hub).items()]
    yield Family("budget_excesses_total", "counter", "Requests refused and connections closed by a budget.", excesses)
    yield single("unsent_bytes", "gauge", "Output that waits for slow clients.", context.hub.connections.output_bytes())
    pushes = context.pushes
    tallies = (("service", pushes.service_metrics.ever), ("config", pushes.config_metrics.ever))
    answers: list[Sample] = [
        ({"kind": kind, "result": result}, count)
        for kind, tally in tallies
        for result, count in (("acknowledged", tally.acknowledged_count), ("failed", tally.failed_count))
    ]
    waited: list[Sample] = [({"kind": kind}, tally.waited_seconds) for kind, tally in tallies]
    yield Family("pushes_total", "counter", "Pushes to gRPC clients, acknowledged or failed.", answers)
    yield Family("push_seconds_total", "counter", "Total time until pushes were acknowledged.", waited)
    pending: list[Sample] = [
        ({"kind": "service"}, pushes.unacknowledged_services_count),
        ({"kind": "config"}, pushes.unacknowledged_configs_count),
    ]
    yield Family("pushes_pending", "gauge", "Pushes to gRPC clients that are not acknowledged yet.", pending)
    yield single(
        "udp_subscriptions",
        "gauge",
        "Subscriptions of 1.x clients by UDP.",
        pushes.udp_subscriptions_count,
    )
    yield single("long_polls", "gauge", "Long polls that wait for a change of a configuration.", len(pushes.long_polls))


def count_failures(requests: list[tuple[str, str, int, list[int], float]]) -> dict[str, int]:
    """Return the failed requests of each protocol, also 0: a rate misses the failure with which a series begins."""
    failed = {"http": 0, "grpc": 0}
    for method, _, status, buckets, _ in requests:
        if 500 <= status < 600:
            failed["http" if method else "grpc"] += sum(buckets)
    return failed


def _raft(context: Context) -> Iterator[Family]:
    state = context.cluster.raft_state()
    yield single("raft_term", "gauge", "Raft term.", state.term)
    yield single("raft_leader", "gauge", "1 on the leader.", state.role == "leader")
    yield single("raft_has_leader", "gauge", "1 if a leader is known.", bool(state.leader_id))
    yield single("raft_last_index", "gauge", "Last entry of the Raft log.", state.last_log_index)
    yield single("raft_synced_index", "gauge", "Last durable entry.", state.synced_index)
    yield single("raft_commit_index", "gauge", "Last committed entry.", state.commit_index)
    yield single("raft_applied_index", "gauge", "Last entry that was applied.", state.last_applied)
    yield single("raft_snapshot_index", "gauge", "Last entry in a snapshot.", state.snapshot_index)
    full = context.cluster.disk_full
    yield single("disk_full", "gauge", "1 while the disk of this node is full.", bool(full))
    disk = disk_use(context.own(Sources).data_folder)
    if disk is not None:
        yield single("disk_free_bytes", "gauge", "Free space on the disk of the data folder.", disk[0])
        yield single("disk_size_bytes", "gauge", "Size of the disk of the data folder.", disk[1])
    unapplied = state.commit_index - state.last_applied
    yield single("raft_apply_lag", "gauge", "Committed entries that are not applied yet.", unapplied)
    if state.followers:
        lags: list[Sample] = [({"member": each.address or each.node_id}, each.lag) for each in state.followers]
        yield Family("raft_follower_lag", "gauge", "Missing entries of a follower.", lags)


def _distro(context: Context) -> Iterator[Family]:
    members: list[Sample] = [
        ({"member": each.address or each.node_id, "state": context.cluster.state_of(each.node_id)}, 1)
        for each in context.cluster.members()
    ]
    yield Family("members", "gauge", "Members with their state as this node sees it.", members)
    if context.cluster.stands_alone:
        return
    seen = context.distro.consistency()
    yield single("distro_serving", "gauge", "1 once the instances of other members are loaded.", seen.is_serving)
    yield single("distro_sees_majority", "gauge", "1 while more than half of the voters are seen.", seen.sees_majority)
    sent: list[Sample] = [({"member": each.node_id}, each.sent_bytes) for each in seen.members]
    owners = [(each, {"holder": each.node_id, "boot": str(each.incarnation)}) for each in seen.owners]
    repairs: list[Sample] = [(labels, each.repairs) for each, labels in owners]
    lags: list[Sample] = [(labels, each.lag) for each, labels in owners]
    yield Family("distro_sent_bytes_total", "counter", "Bytes of instance data sent to a member.", sent)
    yield Family("distro_repairs_total", "counter", "Repairs of differences from the instances of an owner.", repairs)
    yield Family("distro_lag", "gauge", "Changes of an owner that have not arrived yet.", lags)


def _tls(context: Context) -> Iterator[Family]:
    if (certificates := context.own(Sources).certificates) is not None:
        encrypted = context.hub.counts()["tls_connections"]
        yield single("tls_connections", "gauge", "Open connections of clients that use TLS.", encrypted)
        yield single("tls_days_left", "gauge", "Days until the certificate expires.", certificates.days_left)


def _node(context: Context) -> Iterator[Family]:
    load = system_load()
    yield single("up", "gauge", "1 while the node is ready.", context.standing.is_ready)
    waited = context.hub.connections.lock_wait_seconds()
    yield single("thread_wait_seconds_total", "counter", "Time that threads have waited for each other.", waited)
    yield single("memory_share", "gauge", "Resident memory as a share of the lowest memory limit.", load["mem"])
    silence = context.hub.naming.missed_beats(context.wall_clock(), limits.SILENCE_WITHIN_MS, 0)
    figures: dict[str, int] = msgspec.json.decode(silence)
    yield single("beats_watched", "gauge", "Addresses whose heartbeats this node monitors.", figures["watched"])
    near: list[Sample] = [
        ({"next": "unhealthy"}, figures["soonUnhealthy"]),
        ({"next": "removed"}, figures["soonRemoved"]),
    ]
    yield Family(
        "beats_missing",
        "gauge",
        "Addresses that become unhealthy or are removed within 10 s without a heartbeat.",
        near,
    )
    failures: list[Sample] = [({"task": name}, count) for name, count in sorted(context.own(Sources).failures.items())]
    yield Family("task_failures_total", "counter", "Unexpected errors by the part of the node that failed.", failures)
    yield Family(
        "info",
        "gauge",
        "Version and id of this node.",
        [({"version": context.version, "node": context.cluster.node_id}, 1)],
    )


def _process() -> Iterator[Family]:
    use = process_use()
    rows = (
        ("cpu_seconds_total", "counter", "Processor time of this process.", use.cpu_seconds),
        ("resident_memory_bytes", "gauge", "Memory of this process.", use.resident_bytes),
        ("virtual_memory_bytes", "gauge", "Address space of this process.", use.virtual_bytes),
        ("open_fds", "gauge", "Open file descriptors.", use.open_files),
        ("max_fds", "gauge", "Maximum number of open file descriptors.", use.open_files_max),
        ("start_time_seconds", "gauge", "Start of this process in seconds since 1970.", use.started_seconds),
    )
    yield from (single(f"process_{name}", kind, text, value) for name, kind, text, value in rows if value is not None)
