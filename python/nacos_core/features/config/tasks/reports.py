"""Takes the reports of clients, lets them expire, and answers the queries of members about them."""

from collections import defaultdict
from typing import Final

import msgspec
import trio

from nacos_core._core import ConnectionReady
from nacos_core.common.names import Key
from nacos_core.features.config import receivers
from nacos_core.features.config.receivers import (
    RejectedVersion,
    ReportCount,
    UnreportedListener,
    WarningCount,
    find_served,
    join_reports,
    read_clients,
)
from nacos_core.features.config.reports import ClientReport, ClientReports
from nacos_core.results.config import ListeningClient
from nacos_core.server.feature import Host

_EXPIRY_PAUSE_SECONDS: Final = 30.0


class ReportService:
    """The work of one member for its reports. A member without reports runs no task."""

    def __init__(self, host: Host) -> None:
        self._host, self._context = host, host.context
        self._reports = host.keep(ClientReports())
        self._is_expiring = False
        host.handle(ConnectionReady, lambda event: self._reports.note_connection(event.connection_id, event.labels))
        queries = host.context.cluster_query
        queries.answer(receivers.REPORTS, self._reports.find)
        queries.answer(receivers.REPORT_COUNTS, self._count)
        queries.answer(receivers.WARNING_COUNTS, self._count_warnings)
        queries.answer(receivers.UNREPORTED, self._list_unreported)
        queries.answer(receivers.REJECTED_VERSIONS, self._list_rejected_versions)

    def add(self, key: Key, report: ClientReport) -> None:
        """Store a report."""
        if report.client in self._reports.interactive:
            report = msgspec.structs.replace(report, is_interactive=True)
        self._reports.add(key, report)
        if not self._is_expiring:
            self._is_expiring = True
            self._host.keep_running("reports", self._expire)

    def find_rejected(self) -> dict[tuple[Key, str], list[ClientReport]]:
        """Return the applications' rejections of versions that clients still get, by configuration and MD5."""
        found: defaultdict[tuple[Key, str], list[ClientReport]] = defaultdict(list)
        for key, report in self._reports.find_rejections():
            if not report.is_interactive:
                found[key, report.md5].append(report)
        configs = self._context.hub.configs
        return {(key, md5): reports for (key, md5), reports in found.items() if md5 in find_served(configs, key)}

    async def _expire(self) -> None:
        while True:
            await trio.sleep(_EXPIRY_PAUSE_SECONDS)
            if self._reports:
                await self._expire_once()

    async def _expire_once(self) -> None:
        context, reports = self._context, self._reports
        connected, now_ms = {client_id for _, client_id in context.hub.connections.clients()}, context.log_clock()
        await context.background.for_each(
            reports.list_clients(), lambda each: reports.expire(each[0], each[1], connected, now_ms)
        )

    async def _count(self, namespace: str) -> list[ReportCount]:
        """Return a row for each configuration with reports in a namespace, or in all if it is empty."""
        rows: list[ReportCount] = []

        def add(key: Key) -> None:
            served = find_served(self._context.hub.configs, key)
            reports = [each for each in self._reports.find(key) if each.md5 in served]
            rest = [each for each in reports if each.outcome == "rejected" or not each.is_connection]
            applied_count = sum(each.state == "applied" for each in self._find_listeners(key))
            rows.append(ReportCount(*key, str(applied_count), msgspec.json.encode(rest).decode()))

        await self._context.background.for_each([key for key in self._reports.keys if namespace in ("", key[0])], add)
        return rows

    async def _count_warnings(self, namespace: str) -> list[WarningCount]:
        """Return a row for each configuration whose present clients have warnings."""
        rows: list[WarningCount] = []

        def add(key: Key) -> None:
            warned = [each for each in self._reports.find(key) if each.outcome == "applied" and each.reason]
            if not warned:
                return
            served = find_served(self._context.hub.configs, key)
            texts = [each.warning for each in self._find_listeners(key) if each.warning]
            texts += [each.reason for each in warned if not each.is_connection and each.md5 in served]
            if texts:
                rows.append(WarningCount(*key, str(len(texts)), texts[0]))

        await self._context.background.for_each([key for key in self._reports.keys if namespace in ("", key[0])], add)
        return rows

    async def _list_unreported(self, keys: list[Key]) -> list[UnreportedListener]:
        """Return the current listeners of these configurations that have sent no report."""
        rows: list[UnreportedListener] = []

        def add(key: Key) -> None:
            for each in self._find_listeners(key):
                if each.state == "received":
                    rows.append(UnreportedListener(*key, each.client_ip, each.md5))

        await self._context.background.for_each(keys, add)
        return rows

    def _list_rejected_versions(self, _: None) -> list[RejectedVersion]:
        return [
            RejectedVersion(*key, md5, str(len(reports)), msgspec.json.encode(reports[0]).decode())
            for (key, md5), reports in self.find_rejected().items()
        ]

    def _find_listeners(self, key: Key) -> list[ListeningClient]:
        """Return the listeners at this member, with the states that they have reported over their connections."""
        polls = self._context.pushes.long_polls.find_requests(*key)
        listeners = read_clients(self._context.hub.configs.deliveries(*key, polls=polls))
        join_reports(listeners, (each for each in self._reports.find(key) if each.is_connection))
        return listeners
