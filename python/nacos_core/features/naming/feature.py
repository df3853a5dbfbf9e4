"""Service discovery: services, instances, their metadata and their health."""

import random
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

import trio

from nacos_core import _core
from nacos_core.domain.naming.model import NOT_READY_ABILITY
from nacos_core.features.naming import commands, conditions, instance_log, shares
from nacos_core.features.naming import nearest as nearest_rules
from nacos_core.features.naming.api import (
    admission,
    attention,
    batches,
    callers,
    catalog,
    clients,
    clusters,
    connected,
    console,
    drain,
    explanations,
    history,
    instances,
    nearest,
    operations,
    persistent,
    registration,
    services,
    subscribers,
    targets,
    unchecked,
    weights,
)
from nacos_core.features.naming.file_reports import FileReports
from nacos_core.features.naming.reach import Reach, choose_reach
from nacos_core.features.naming.switches import ClusterSwitches
from nacos_core.features.naming.tasks.conditions import watch_conditions
from nacos_core.features.naming.tasks.drain_member import DRAIN
from nacos_core.features.naming.tasks.health import HealthChecks
from nacos_core.features.naming.tasks.heartbeat import run_heartbeats
from nacos_core.features.naming.tasks.history import HistoryKeeper
from nacos_core.features.naming.tasks.list_sizes import ListSizes
from nacos_core.features.naming.tasks.metadata import run_metadata_expiry
from nacos_core.features.naming.tasks.refused_beats import RefusedBeats
from nacos_core.features.naming.topics import REFUSED_BEATS, UNCHECKED
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, single
from nacos_core.server.steps import Step, Write, one_by_one
from nacos_core.settings import Settings
from nacos_core.system import ports
from nacos_core.system.hosts import resolve


def _allows_pushes(state: StateMachine) -> Callable[[], bool]:
    switches = state[ClusterSwitches]
    return lambda: switches.current.push_enabled


def _find_reach(settings: Settings) -> Reach:
    listed = settings.health_check_networks
    own_addresses = [] if listed else [address for _, address in resolve(settings.host)]
    return choose_reach(listed, own_addresses, has_proxies=bool(settings.trusted_proxies))


def _open(host: Host) -> None:
    context, switches = host.context, host.context.state[ClusterSwitches]
    host.resources.callback(host.keep(HistoryKeeper(host)).close)
    host.keep(ListSizes(context))
    host.handle(_core.PersistentInstance, partial(persistent.handle, context))
    host.handle(_core.InstanceChanged, lambda event: registration.note_instance(context, event.request))
    host.handle(_core.InstanceRemoved, partial(registration.note_removal, context))
    host.hub.naming.set_admission(host.settings.metadata_max_length)
    context.cluster_query.answer(DRAIN, partial(drain.answer_member, context))
    refused = host.keep(RefusedBeats(context))
    context.refusal_watchers.append(refused.note)
    context.cluster_query.answer(REFUSED_BEATS, refused.learn)
    checks = HealthChecks(
        hub=host.hub,
        reach=host.keep(_find_reach(host.settings)),
        dial=ports.dial_tcp,
        probe=ports.probe_ports,
        run_in_thread=host.run_in_thread,
        rng=random.Random(host.random_bytes(8)),
        switches=lambda: switches.current,
        propose=host.proposer.propose,
        process_events=host.process_events,
        supervisor=host.supervisor,
    )
    context.cluster_query.answer(UNCHECKED, host.keep(checks).list_unchecked)


async def _start(host: Host) -> None:
    context = host.context
    if context.cluster.incarnation > 1:
        context.own(FileReports).lost_at = trio.current_time()
    context.standing.sources.append(context.own(ListSizes).list_troubles)
    beats = partial(
        run_heartbeats,
        hub=host.hub,
        pushes=context.pushes,
        wall_clock=context.wall_clock,
        process_events=host.process_events,
        empty_service_ms=host.settings.empty_service_ms,
        measure_lists=context.own(ListSizes).measure,
    )
    host.keep_running("beats", beats)
    if host.settings.auth:
        host.keep_running("refused beats", context.own(RefusedBeats).run)
    host.keep_running("history of instances", context.own(HistoryKeeper).gather)
    host.keep_running("file of the history", context.own(HistoryKeeper).run)
    host.keep_running("states of services", partial(watch_conditions, host))
    expiry = partial(
        run_metadata_expiry,
        hub=host.hub,
        propose=host.proposer.propose,
        wall_clock=context.wall_clock,
        sees_all=lambda: context.distro.sees_all,
        process_events=host.process_events,
    )
    host.keep_running("metadata expiry", expiry)
    # A node that may check nothing still ends the results of its earlier checks.
    host.keep_running("health checks", context.own(HealthChecks).run)


def _steps(host: Host) -> Iterator[Step]:
    def check(write: Write) -> None:
        assert isinstance(write.command, shares.SetShare), "the step concerns no other command"
        write.findings.objections += host.context.state[shares.Shares].object_to(write.command)

    yield Step("objections", lambda pending: isinstance(pending.command, shares.SetShare), one_by_one(check))


def _drop_removed_services(context: Context) -> None:
    """The log and the saved instances bring back services that have long been removed. They are empty."""
    context.hub.naming.clean_empty_services(context.wall_clock(), 0)


def _measure(context: Context) -> Iterator[Family]:
    counts = Counter(each.state for each in context.state[conditions.Conditions].stored.values())
    samples = [({"state": str(state)}, float(counts[state])) for state in conditions.TROUBLES]
    yield Family("services_in_trouble", "gauge", "Services of the cluster in trouble. Labels: state.", samples)
    if context.own(Reach):
        health = context.own(HealthChecks)
        yield single("health_checked", "gauge", "Persistent instances that this node checks.", health.watched_count)
        yield single("health_checks_total", "counter", "Health checks since the start.", health.checks_count)
        yield single("health_failures_total", "counter", "Failed health checks since the start.", health.failures_count)


FEATURE: Final = Feature(
    state=[
        lambda state: ClusterSwitches(state.hub),
        lambda state: nearest_rules.Minimums(state.hub),
        lambda state: conditions.Conditions(),
        lambda state: shares.Shares(state.hub),
    ],
    commands=(
        *commands.COMMANDS,
        *instance_log.COMMANDS,
        *nearest_rules.COMMANDS,
        *conditions.COMMANDS,
        *shares.COMMANDS,
    ),
    endpoints=[
        registration,
        services,
        instances,
        operations,
        targets,
        drain,
        console,
        clusters,
        batches,
        catalog,
        clients,
        subscribers,
        explanations,
        connected,
        history,
        attention,
        callers,
        nearest,
        admission,
        unchecked,
        weights,
    ],
    abilities={NOT_READY_ABILITY: True},
    open=_open,
    steps=_steps,
    start=_start,
    on_ready=_drop_removed_services,
    abandon=lambda context: context.own(HistoryKeeper).abandon(),
    allows_pushes=_allows_pushes,
    metrics=_measure,
)
