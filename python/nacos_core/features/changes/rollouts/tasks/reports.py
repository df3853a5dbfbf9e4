"""The part of every member in a rollout: it notes what its clients do, and reports them to the leader."""

from collections import Counter
from collections.abc import Sequence
from typing import Final

import trio

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.rollouts.notes import Notes, RoundNotes
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts
from nacos_core.features.changes.rollouts.survey import (
    ADDRESS_CHARACTERS_MAX,
    Address,
    Report,
    checksum_of,
    group_listeners,
    name_application,
)
from nacos_core.features.config.receivers import read_clients
from nacos_core.features.config.reports import ClientReport, ClientReports
from nacos_core.features.naming.file_reports import FileReports
from nacos_core.server.context import Context

_NOTE_SECONDS: Final = 0.5
"""Interval in which a member notes that it runs."""
_FINISHED_COUNT_MAX: Final = 5000


class Reporter:
    """Reports the clients of this node."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._rollouts = context.state[Rollouts]
        self._notes = context.own(Notes)
        self._aliases: set[tuple[str, str]] = set()
        self._aliases_lock = trio.Lock()
        self._finished: dict[int, set[tuple[str, int]]] = {}
        """``Report.finished`` by the id of the rollout, which may last longer than their reports."""

    async def run(self) -> None:
        """Keep the notes up to date until cancelled."""
        try:
            while True:
                self._update_notes()
                await trio.sleep(_NOTE_SECONDS)
        finally:
            self._context.hub.configs.take_readers(RELEASE, [])

    def _update_notes(self) -> None:
        now, active = trio.current_time(), self._rollouts.active
        if not self._context.is_serving():
            self._notes.note_disturbance(now)
        self._notes.note_running(now)
        self._notes.forget_ended()
        self._finished = {each.id: self._finished.get(each.id, set()) for each in active.values()}
        rollouts = {key: each for each in active.values() for key in self._rollouts.find_keys(each)}
        readers = self._context.hub.configs.take_readers(RELEASE, list(rollouts))
        for rollout, found in zip(rollouts.values(), readers, strict=True):
            self._notes.note_readers(rollout, found)

    async def report(self, key: Key) -> Report | None:
        """Return the clients of this node for the rollout of a configuration, or None if it cannot report them."""
        context = self._context
        rollout = self._rollouts.active.get(key)
        if rollout is None or not context.is_serving():
            return None
        notes, keys = self._notes.find(rollout), self._rollouts.find_keys(rollout)
        report = await self.list_clients(keys, rollout.round, sorted(notes.broken_polls))
        if any(each.current_count < each.listeners_count for each in report.addresses):
            await context.background.for_each(keys, context.clients.remind_listeners)
        self._update_notes()
        await self._add_readers(report, rollout, notes, await self._add_departures(report, rollout, keys))
        for each in keys:
            await self._add_outcomes(report, rollout, each)
        self._notes.note_running(now := trio.current_time())  # a pause may have begun during this report
        report.was_disturbed, report.is_unsettled = notes.was_disturbed, self._notes.is_unsettled(now)
        return report

    async def list_clients(self, keys: list[Key], round: int = 0, broken_polls: Sequence[str] = ()) -> Report:
        """Return the listeners of the configurations of a rollout, which need not have begun."""
        context, polls, deliveries = self._context, self._context.pushes.long_polls, list[bytes]()

        def list_listeners(each: Key) -> None:
            deliveries.append(context.hub.configs.deliveries(*each, polls=polls.find_requests(*each)))

        await context.background.for_each(keys, list_listeners)
        addresses, listeners = await context.background.run_in_thread(
            group_listeners,
            keys[0][1],
            keys[0][2],
            deliveries,
            broken_polls,
            set(context.own(ClientReports).interactive),
        )
        return Report(round, context.cluster.incarnation, addresses, await self._find_aliases(), listeners=listeners)

    async def _add_departures(self, report: Report, rollout: Rollout, keys: list[Key]) -> set[str]:
        """Add ``Report.departures``. Return the ids of all connections that have ended so, also of later clients."""
        known, departed = {it for each in rollout.baseline.addresses for it in each.connections}, set[str]()

        def add(each: ClientReport) -> None:
            if each.is_last and each.outcome == "applied":
                departed.add(each.client)
                connection = checksum_of(each.client)
                if connection in known or (each.reported_ms >= rollout.round_ms and not each.is_interactive):
                    report.departures.add((each.ip, name_application(each.application), connection))

        for key in keys:
            await self._context.background.for_each(self._context.own(ClientReports).find(key), add)
        vacant = {ip for ip, _, _ in report.departures} - {each.ip for each in report.addresses}
        # All workers of an address may be starting at once. Its instances must still be counted.
        report.addresses += [Address(it.ip, it.position) for it in rollout.baseline.addresses if it.ip in vacant]
        return departed

    async def _add_readers(self, report: Report, rollout: Rollout, notes: RoundNotes, departed: set[str]) -> None:
        """Add the clients that have got the new version, but are not in the baseline."""
        known_ips = {each.ip for each in rollout.baseline.addresses}
        listening = {each.ip for each in report.addresses if each.listeners_count}
        connections = {it for each in (*rollout.baseline.addresses, *report.addresses) for it in each.connections}
        selected = {each.ip for each in report.addresses if rollout.share.selects(each.position)} - known_ips
        deaths = Counter({ip: count for ip, count in notes.broken_polls.items() if ip in selected})

        def add(reader: tuple[str, str]) -> None:
            ip, connection_id = reader
            if connection_id in departed or connection_id in self._context.own(ClientReports).interactive:
                return
            if ip not in known_ips and ip not in listening:
                report.readers.add(ip)
            is_new = connection_id and checksum_of(connection_id) not in connections
            if is_new and self._context.hub.naming.client_summary(connection_id) is None:
                deaths[ip] += 1

        await self._context.background.for_each(list(notes.readers), add)
        report.deaths = deaths

    async def _add_outcomes(self, report: Report, rollout: Rollout, key: Key) -> None:
        """Add what clients have reported about the new version since the start of the rollout."""
        served = self._context.hub.configs.served(*key, RELEASE)
        if served is None or not rollout.step:
            return
        md5, finished = served.md5, self._finished.get(rollout.id, set())

        def add(each: ClientReport) -> None:
            if each.md5 != md5 or each.reported_ms < rollout.started_ms or len(each.ip) > ADDRESS_CHARACTERS_MAX:
                return
            if each.is_interactive:
                return
            if each.outcome == "applied":
                report.applied.add(each.ip)
                if each.is_last and each.is_connection and len(finished) < _FINISHED_COUNT_MAX:
                    finished.add((each.ip, checksum_of(each.client)))
            else:
                report.rejections[each.ip] = each.reason

        await self._context.background.for_each(self._context.own(ClientReports).find(key), add)
        report.finished |= finished
        report.trying |= self._find_trying(key, md5)

    def _find_trying(self, key: Key, md5: str) -> set[str]:
        """Return ``Report.trying``. Unlike other clients, ``sync`` reports on every version."""
        syncing = {each.client for each in self._context.own(FileReports).by_file.values()}
        if not syncing:
            return set()
        syncing -= {each.client for each in self._context.own(ClientReports).find(key) if each.md5 == md5}
        listeners = read_clients(self._context.hub.configs.deliveries(*key, polls=[]))
        return {each.client_ip for each in listeners if each.client_id in syncing and each.current_md5 == md5}

    async def _find_aliases(self) -> set[tuple[str, str]]:
        """Return ``Report.aliases``. The reports of all rollouts are due together, and share one scan."""
        naming, found = self._context.hub.naming, set[tuple[str, str]]()
        place: int | None = 0

        def scan() -> bool:
            nonlocal place
            clients, place = naming.connected_clients(place or 0)
            for client_id, ip, *_, instances_count, _, _ in clients:
                published = instances_count and naming.client_published(client_id)
                found.update((ip, alias) for _, _, _, alias, _, _ in published or () if alias != ip)
            return place is None

        is_shared = self._aliases_lock.locked()
        async with self._aliases_lock:
            if not is_shared:
                await self._context.background.run_in_slices(scan)
                self._aliases = found
        return self._aliases
