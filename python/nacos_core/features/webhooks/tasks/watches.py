"""Watches for the events that no command causes: services without serving instances, and troubles of the cluster."""

from collections.abc import Callable
from contextlib import suppress
from typing import Final

import trio

from nacos_core import _core
from nacos_core.common.names import Key
from nacos_core.errors import NacosCoreError
from nacos_core.features.naming import history
from nacos_core.features.naming.topics import DEPARTURES
from nacos_core.features.webhooks.commands import Announce, ReportServices
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import DOWN_SERVICES_COUNT_MAX, Webhooks
from nacos_core.server.feature import Host
from nacos_core.server.scans import find_idle_services

LOOK_SECONDS: Final = 2.0
TROUBLE_SECONDS: Final = 5.0
"""A shorter trouble, such as an election, is not reported."""
FORGET_MS: Final = 7 * 86_400_000
"""A removed service that returns later is new, and has not recovered."""
_PAUSE_FACTOR: Final = 20
"""The pause after a scan of the services is at least this multiple of its duration."""
_REPORT_COUNT: Final = 500
_REASONS_MS: Final = 5 * 60_000
"""Departures within this time explain why a service is down."""


async def watch_services(host: Host) -> None:
    """On the leader, report the services that have no serving instance in two consecutive scans, and their recovery."""
    context, webhooks = host.context, host.context.state[Webhooks]
    suspects: set[Key] = set()
    pause_seconds = LOOK_SECONDS
    while True:
        await trio.sleep(pause_seconds)
        is_wanted = webhooks.is_taken("service.down", "service.recovered")
        if not (is_wanted and host.raft.replica.is_leader and context.standing.is_current):
            suspects = set()
            continue
        started_at = trio.current_time()
        serving, idle = await _scan(host)
        pause_seconds = max(LOOK_SECONDS, (trio.current_time() - started_at) * _PAUSE_FACTOR)
        known, old_ms = webhooks.down_services, context.log_clock.deletion_ms() - FORGET_MS
        down = sorted(idle & suspects - known.keys())[: DOWN_SERVICES_COUNT_MAX - len(known)]
        recovered = sorted(serving & known.keys())
        forgotten = [key for key, at_ms in known.items() if at_ms < old_ms and key not in serving and key not in idle]
        suspects = idle
        with suppress(NacosCoreError):  # the next scan finds them again
            for first in range(0, max(len(down), len(recovered), len(forgotten)), _REPORT_COUNT):
                batch = slice(first, first + _REPORT_COUNT)
                reasons = await _find_reasons(host, down[batch])
                await host.proposer.apply(ReportServices(down[batch], recovered[batch], forgotten[batch], reasons))


async def _find_reasons(host: Host, down: list[Key]) -> tuple[str, ...]:
    """Return why the instances of each service have gone."""
    if not down:
        return ()
    question = history.DeparturesQuestion(host.wall_clock() - _REASONS_MS, only_idle=True)
    answers = await host.context.cluster_query.ask_all(DEPARTURES, question)
    parts, missing = answers.by_address, answers.missing
    by_service = history.group_by_service(history.merge(parts))
    is_cut = any(part.total_count > len(part.events) for part in parts.values())
    return tuple(history.summarize(by_service.get(key, []), missing, is_cut=is_cut) for key in down)


async def _scan(host: Host) -> tuple[set[Key], set[Key]]:
    """Return the reported services that serve again, and all services that do not serve."""
    naming = host.hub.naming
    existing = {key for key in host.context.state[Webhooks].down_services if _exists(naming, key)}
    idle = set(await find_idle_services(host.context))
    known = host.context.state[Webhooks].down_services
    # An empty service may have been removed during the scan.
    return {key for key in known if key in existing and key not in idle and _exists(naming, key)}, idle


def _exists(naming: _core.Naming, key: Key) -> bool:
    return naming.all_instances(*key) != b"[]"


async def watch_cluster(host: Host, send_directly: Callable[[Event], None]) -> None:
    """Report troubles, and their end. The leader does this; without a leader, every member does.

    A member that has announced its stop is reported only if it stays away for long.
    """
    context, replica = host.context, host.raft.replica
    since: dict[str, float] = {}
    reported: set[str] = set()
    is_troubled = False
    while True:
        await trio.sleep(LOOK_SECONDS / 2)
        now, troubles = trio.current_time(), context.standing.troubles()
        since = {each.text: since.get(each.text, now) for each in troubles}
        reported &= since.keys()  # a trouble that returns is reported again
        unexpected = context.standing.unexpected_troubles()
        lasting = [each for each in unexpected if now - since[each.text] >= TROUBLE_SECONDS]
        member = next(
            (each.address for each in context.cluster.members() if each.node_id == context.cluster.node_id), ""
        )
        if (replica.is_leader or not replica.leader_id) and any(each.text not in reported for each in lasting):
            reported, is_troubled = {each.text for each in lasting}, True
            summary = f"Member {member} reports: {'; '.join(each.text for each in lasting)}."
            details: dict[str, str | int] = {"member": member, "kinds": ",".join(each.kind for each in lasting)}
            event = Event("cluster.trouble", context.wall_clock(), "", summary, details)
        elif is_troubled and not troubles:
            is_troubled = False
            summary = f"Member {member} sees no trouble any more."
            event = Event("cluster.recovered", context.wall_clock(), "", summary, {"member": member})
        else:
            continue
        if not await _is_logged(host, event):
            send_directly(event)


async def _is_logged(host: Host, event: Event) -> bool:
    if host.raft.replica.leader_id:
        with suppress(NacosCoreError):
            await host.proposer.apply(Announce(event))
            return True
    return False
