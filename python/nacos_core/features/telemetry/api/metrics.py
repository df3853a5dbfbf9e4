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
    yield single("services", "gauge", "Services that have or had instances, or were created.", counts["services"])
    yield single("instances", "gauge", "Instances of all kinds that this node knows.", counts["instances"])
    text = "Subscriptions of gRPC clients of this node to services."
    yield single("subscriptions", "gauge", text, counts["subscribers"])
    text = "gRPC clients of all nodes that have instances."
    yield single("connection_publishers", "gauge", text, counts["connection_publishers"])
    text = "Addresses with instances that live by heartbeats."
    yield single("address_publishers", "gauge", text, counts["ephemeral_publishers"])
    text = "Addresses with persistent instances."
    yield single("persistent_publishers", "gauge", text, counts["persistent_publishers"])
    yield single("connections", "gauge", "Open connections of clients.", counts["connections"])
    yield single("grpc_clients", "gauge", "gRPC clients of this node.", counts["clients"])
    yield single("configs", "gauge", "Configurations.", counts["configs"])
    yield single("gray_releases", "gauge", "Gray releases of configurations.", counts["gray_releases"])
    text = "Subscriptions of gRPC clients of this node to configurations."
    yield single("config_listeners", "gauge", text, counts["config_listeners"])
    requests: list[Sample] = [({"protocol": each}, counts[f"{each}_requests"]) for each in ("http", "grpc")]
    yield Family("requests_total", "counter", "Requests of clients since the start. Labels: protocol.", requests)
    failed = count_failures(context.hub.connections.request_metrics())
    failures: list[Sample] = [({"protocol": protocol}, count) for protocol, count in failed.items()]
    text = (
        "Requests with a status or error code from 500 to 599. It starts at 0, so its rate also shows the first "
        "failure. Labels: protocol."
    )
    yield Family("request_failures_total", "counter", text, failures)
    excesses: list[Sample] = [({"budget": name}, count) for name, count in count_excesses(context.hub).items()]
    text = (
        "Requests refused and connections closed by a budget. The budget requests also counts those that are only "
        "reported. Labels: budget (output, listeners, subscriptions, instances, requests)."
    )
    yield Family("budget_excesses_total", "counter", text, excesses)
    text = "Output that waits for slow clients. It counts against the budget for output."
    yield single("unsent_bytes", "gauge", text, context.hub.connections.output_bytes())
    pushes = context.pushes
    tallies = (("service", pushes.service_metrics.ever), ("config", pushes.config_metrics.ever))
    answers: list[Sample] = [
        ({"kind": kind, "result": result}, count)
        for kind, tally in tallies
        for result, count in (("acknowledged", tally.acknowledged_count), ("failed", tally.failed_count))
    ]
    waited: list[Sample] = [({"kind": kind}, tally.waited_seconds) for kind, tally in tallies]
    text = "Pushes to gRPC clients. Labels: kind (service, config), result (acknowledged, failed)."
    yield Family("pushes_total", "counter", text, answers)
    yield Family("push_seconds_total", "counter", "Total time until pushes were acknowledged. Labels: kind.", waited)
    pending: list[Sample] = [
        ({"kind": "service"}, pushes.unacknowledged_services_count),
        ({"kind": "config"}, pushes.unacknowledged_configs_count),
    ]
    yield Family("pushes_pending", "gauge", "Pushes to gRPC clients without an acknowledgement. Labels: kind.", pending)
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
    yield single("raft_synced_index", "gauge", "Last entry on the disk of this node.", state.synced_index)
    yield single("raft_commit_index", "gauge", "Last entry on the disks of a majority.", state.commit_index)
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
        far_ids = context.cluster.configuration.find_far(context.cluster.node_id)
        near = (each for each in state.followers if each.node_id not in far_ids)
        lags: list[Sample] = [({"member": each.address or each.node_id}, each.lag) for each in near]
        text = "Entries that a follower lacks, except in the standby site. Only on the leader. Labels: member."
        yield Family("raft_follower_lag", "gauge", text, lags)


def _distro(context: Context) -> Iterator[Family]:
    members: list[Sample] = [
        ({"member": each.address or each.node_id, "state": context.cluster.state_of(each.node_id)}, 1)
        for each in context.cluster.members()
    ]
    yield Family("members", "gauge", "1 for each member, as this node sees it. Labels: member, state.", members)
    if context.cluster.stands_alone:
        return
    seen = context.distro.consistency()
    yield single("distro_serving", "gauge", "1 once the instances of other members are loaded.", seen.is_serving)
    text = "1 while more than half of the voters are seen; with a standby, of the members of the own site."
    yield single("distro_sees_majority", "gauge", text, seen.sees_majority)
    sent: list[Sample] = [({"member": each.node_id}, each.sent_bytes) for each in seen.members]
    owners = [(each, {"holder": each.node_id, "boot": str(each.incarnation)}) for each in seen.owners]
    repairs: list[Sample] = [(labels, each.repairs) for each, labels in owners]
    lags: list[Sample] = [(labels, each.lag) for each, labels in owners]
    yield Family("distro_sent_bytes_total", "counter", "Bytes of instance data sent to a member. Labels: member.", sent)
    text = "Repairs of differences from the instances of an owner. Labels: holder, boot."
    yield Family("distro_repairs_total", "counter", text, repairs)
    yield Family("distro_lag", "gauge", "Changes of an owner that have not arrived yet. Labels: holder, boot.", lags)


def _tls(context: Context) -> Iterator[Family]:
    if (certificates := context.own(Sources).certificates) is not None:
        encrypted = context.hub.counts()["tls_connections"]
        yield single("tls_connections", "gauge", "Open connections of clients that use TLS.", encrypted)
        yield single("tls_days_left", "gauge", "Days until the certificate expires.", certificates.days_left)


def _node(context: Context) -> Iterator[Family]:
    load = system_load()
    yield single("up", "gauge", "1 while the node is ready.", context.standing.is_ready)
    waited = context.hub.connections.lock_wait_seconds()
    text = "Time that threads have waited for each other. If it grows fast, more --threads will not help."
    yield single("thread_wait_seconds_total", "counter", text, waited)
    text = "Resident memory as a share of the lowest limit: that of the container, the process or the machine."
    yield single("memory_share", "gauge", text, load["mem"])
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
        "Addresses that become unhealthy or are removed within 10 s without a heartbeat. Labels: next.",
        near,
    )
    failures: list[Sample] = [({"task": name}, count) for name, count in sorted(context.own(Sources).failures.items())]
    text = (
        "Unexpected errors by the part of the node that failed. A series begins with its first error, which increase() "
        "alone misses: see the alert NacosCoreTaskFailed. Labels: task."
    )
    yield Family("task_failures_total", "counter", text, failures)
    yield Family(
        "info",
        "gauge",
        "Version and id of this node. Labels: version, node.",
        [({"version": context.version, "node": context.cluster.node_id}, 1)],
    )


def _process() -> Iterator[Family]:
    use = process_use()
    rows = (
        ("process_cpu_seconds_total", "counter", "Processor time of this process.", use.cpu_seconds),
        ("process_resident_memory_bytes", "gauge", "Memory of this process.", use.resident_bytes),
        ("process_virtual_memory_bytes", "gauge", "Address space of this process.", use.virtual_bytes),
        ("process_open_fds", "gauge", "Open file descriptors.", use.open_files),
        ("process_max_fds", "gauge", "Maximum number of open file descriptors.", use.open_files_max),
        ("process_start_time_seconds", "gauge", "Start of this process in seconds since 1970.", use.started_seconds),
    )
    yield from (single(name, kind, text, value) for name, kind, text, value in rows if value is not None)
