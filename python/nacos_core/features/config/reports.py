"""Reports of clients on whether they have applied or rejected a version (docs/reference/delivery.md).

Each member keeps the reports that it has received in memory. Clients send them again after a new connection.
"""

from collections import OrderedDict
from collections.abc import Container, Iterable, Mapping
from typing import Final, Literal, TypeAlias

import msgspec

from nacos_core.common.names import INTERACTIVE_LABEL, Key

KEPT_SECONDS: Final = 600
"""Lifetime of a report over HTTP, and of one over gRPC after the end of its connection."""
APPLIED_COUNT_MAX: Final = 50_000
REJECTED_COUNT_MAX: Final = 10_000
"""Reports that a member keeps. Beyond each limit, the oldest of that kind is dropped."""
INTERACTIVE_COUNT_MAX: Final = 10_000

Outcome: TypeAlias = Literal["applied", "rejected"]


class ClientReport(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The latest report of one client on one configuration."""

    client: str
    """The id of its gRPC connection, or else its address and the name that it gave itself."""
    ip: str
    md5: str
    """Of the content as the client got it: a template is filled in. Empty: the configuration does not exist."""
    outcome: Outcome
    reported_ms: int
    """Arrival by the clock of the log."""
    reason: str = ""
    """One printable line of the client: why it has rejected the version, or its warning about an applied one."""
    application: str = ""
    is_connection: bool = False
    """It came over gRPC, so ``client`` is the id of a listener."""
    process: str = ""
    """Over gRPC: a name that the client keeps from one connection to the next."""
    is_last: bool = False
    """Its program is ending in order."""
    is_interactive: bool = False
    """It comes from a person, as in a notebook."""


class ClientReports:
    """The reports that this member has received."""

    def __init__(self) -> None:
        self.received_counts: dict[Outcome, int] = {"applied": 0, "rejected": 0}
        """Reports since the start, without repetitions."""
        self.interactive: OrderedDict[str, None] = OrderedDict()
        """The ids of the latest connections of people, also of those that have closed."""
        self._reports: dict[Key, dict[str, ClientReport]] = {}
        self._seen_ms: dict[Outcome, OrderedDict[tuple[Key, str], int]] = {
            "applied": OrderedDict(),
            "rejected": OrderedDict(),
        }
        """When each client last reported or was last connected, in the order of the reports."""

    def __len__(self) -> int:
        return sum(map(len, self._seen_ms.values()))

    @property
    def keys(self) -> Iterable[Key]:
        """The configurations with reports."""
        return self._reports.keys()

    def note_connection(self, id: str, labels: Mapping[str, str]) -> None:
        """Record whether a new connection is that of a person. A label of the application overrides the client's."""
        if labels.get(f"app_{INTERACTIVE_LABEL}", labels.get(INTERACTIVE_LABEL)) == "true":
            self.interactive[id] = None
            if len(self.interactive) > INTERACTIVE_COUNT_MAX:
                self.interactive.popitem(last=False)

    def add(self, key: Key, report: ClientReport) -> None:
        """Store a report in place of the earlier one of its client."""
        earlier = self._remove(key, report.client)
        if earlier is None or (earlier.md5, earlier.outcome) != (report.md5, report.outcome):
            self.received_counts[report.outcome] += 1
        seen_ms = self._seen_ms[report.outcome]
        if len(seen_ms) >= (APPLIED_COUNT_MAX if report.outcome == "applied" else REJECTED_COUNT_MAX):
            self._remove(*next(iter(seen_ms)))
        seen_ms[key, report.client] = report.reported_ms
        self._reports.setdefault(key, {})[report.client] = report

    def find(self, key: Key) -> list[ClientReport]:
        """Return the reports on a configuration, the oldest first."""
        return list(self._reports.get(key, {}).values())

    def find_rejections(self) -> list[tuple[Key, ClientReport]]:
        """Return the rejections of all configurations, the oldest first."""
        return [(key, self._reports[key][client]) for key, client in self._seen_ms["rejected"]]

    def list_clients(self) -> list[tuple[Key, str]]:
        """Return the configuration and the client of each report, for ``expire``."""
        return [*self._seen_ms["applied"], *self._seen_ms["rejected"]]

    def expire(self, key: Key, client: str, connected: Container[str], now_ms: int) -> None:
        """Drop a report if its client has neither reported nor been connected for ``KEPT_SECONDS``."""
        report = self._reports.get(key, {}).get(client)
        if report is None:
            return
        seen_ms = self._seen_ms[report.outcome]
        if report.is_connection and client in connected:
            seen_ms[key, client] = now_ms
        elif now_ms - seen_ms[key, client] >= KEPT_SECONDS * 1000:
            self._remove(key, client)

    def _remove(self, key: Key, client: str) -> ClientReport | None:
        reports = self._reports.get(key, {})
        report = reports.pop(client, None)
        if report is not None:
            del self._seen_ms[report.outcome][key, client]
            if not reports:
                del self._reports[key]
        return report


def keep_latest(reports: Iterable[ClientReport]) -> list[ClientReport]:
    """Return the latest report of each client, which may have used several members or connections."""
    ordered = sorted(reports, key=lambda each: each.reported_ms)
    return list({each.process or each.client: each for each in ordered}.values())
