"""Joins the listeners of configurations with the reports of clients, for Delivery (docs/reference/delivery.md)."""

from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.answers import Asker
from nacos_core.consensus.membership.client_topics import LISTENER_COUNTS, ListenerCount
from nacos_core.consensus.membership.topics import KEY_TYPE, JsonQuestion, NoWords, OneWord, Table, Topic, json_topic
from nacos_core.features.config.reports import ClientReport, keep_latest
from nacos_core.results.config import ListeningClient

if TYPE_CHECKING:
    from nacos_core._core import Configs


class ReportCount(NamedTuple):
    """The reports on a configuration at one member."""

    namespace: str
    group: str
    data_id: str
    applied_count: str
    """Connections that have applied their version."""
    uncounted: str
    """JSON of the reports that only the asking member can count: rejections, and those over HTTP."""


class UnreportedListener(NamedTuple):
    """A listener that has the current version, and has sent no report over its connection."""

    namespace: str
    group: str
    data_id: str
    ip: str
    md5: str


class RejectedVersion(NamedTuple):
    """A version that clients still get, and that some clients of one member have rejected."""

    namespace: str
    group: str
    data_id: str
    md5: str
    rejections_count: str
    first_report: str
    """In JSON."""


class WarningCount(NamedTuple):
    """The listeners at one member that have applied the current version of a configuration with a warning."""

    namespace: str
    group: str
    data_id: str
    clients_count: str
    first_warning: str


REPORTS: Final = json_topic("config-reports", KEY_TYPE, list[ClientReport], is_own_early=True)
REPORT_COUNTS: Final = Topic(OneWord("clients", "config-report-counts"), Table(ReportCount), is_own_early=True)
"""Asks for a namespace, or for all with an empty text."""
UNREPORTED: Final = Topic(JsonQuestion("config-unreported", list[Key]), Table(UnreportedListener), is_own_early=True)
REJECTED_VERSIONS: Final = Topic(
    NoWords("clients", "config-rejected-versions", ""), Table(RejectedVersion), is_own_early=True
)
WARNING_COUNTS: Final = Topic(OneWord("clients", "config-warning-counts"), Table(WarningCount), is_own_early=True)
"""``tasks/reports.py`` answers these five topics."""


type ForEach = Callable[[Iterable[Any], Callable[[Any], object]], Awaitable[None]]


class Receivers(msgspec.Struct):
    """The numbers of clients of a configuration."""

    count: int = 0
    """Listeners."""
    behind_count: int = 0
    applied_count: int = 0
    rejected_count: int = 0
    """This includes clients that do not listen, such as those that have failed at their start."""
    interactive_rejected_count: int = 0
    """People, who are not in ``rejected_count``."""


read_clients: Final = msgspec.json.Decoder(list[ListeningClient]).decode
read_reports: Final = msgspec.json.Decoder(list[ClientReport]).decode


def find_served(configs: Configs, key: Key) -> dict[str, str]:
    """Return the MD5 of each version that clients get now, with the name of its gray release or an empty text."""
    names = [*(each.name for each in configs.grays(*key)), ""]
    versions = ((configs.served(*key, name), name) for name in names)
    return {"" if version is None else version.md5: name for version, name in versions}


def join_reports(clients: Sequence[ListeningClient], reports: Iterable[ClientReport]) -> list[ClientReport]:
    """Set the state of each listener. Return the rejections that belong to no listener.

    A report over HTTP names no connection. It counts for one listener at its address, never for several.
    """
    connected = {each.client_id: each for each in clients}
    by_address: list[ClientReport] = []
    rest: list[ClientReport] = []
    for client in clients:
        client.is_behind = client.md5 != client.current_md5
        client.state = "behind" if client.is_behind else "received"
    for report in keep_latest(reports):
        listener = connected.get(report.client)
        if listener is not None:
            listener.is_reporting, listener.is_interactive = True, report.is_interactive
        if not report.is_connection:
            by_address.append(report)
        elif listener is not None and listener.current_md5 == report.md5:
            _note(listener, report)
        else:
            rest.append(report)
    unreported: defaultdict[tuple[str, str], list[ListeningClient]] = defaultdict(list)
    for client in sorted(clients, key=lambda each: not each.is_behind):  # those that are behind are taken last
        if client.state in ("behind", "received"):
            unreported[client.client_ip, client.current_md5].append(client)
    for report in sorted(by_address, key=lambda each: each.outcome != "rejected"):
        if candidates := unreported.get((report.ip, report.md5)):
            _note(candidates.pop(), report)
        else:
            rest.append(report)
    earlier_counts = Counter(each.ip for each in rest if not each.is_connection)
    for client in clients:
        if not client.is_reporting and earlier_counts[client.client_ip]:
            earlier_counts[client.client_ip] -= 1
            client.is_reporting = True
    return [each for each in rest if each.outcome == "rejected"]


def _note(client: ListeningClient, report: ClientReport) -> None:
    client.is_reporting = True
    if report.outcome == "rejected":
        client.state, client.reason = "rejected", report.reason
    elif not client.is_behind:
        client.state, client.warning = "applied", report.reason


class _Tally:
    """Adds up the rows of all members, in the order of these methods."""

    def __init__(self) -> None:
        self.found: defaultdict[Key, Receivers] = defaultdict(Receivers)
        self.uncounted: defaultdict[Key, list[ClientReport]] = defaultdict(list)
        self.unmatched: dict[Key, Counter[tuple[str, str]]] = {}
        """Numbers of reports over HTTP that a version is applied, by address and MD5."""

    def add_listeners(self, row: ListenerCount) -> None:
        """Add the listeners of a configuration at one member."""
        receivers = self.found[row.namespace, row.group, row.data_id]
        receivers.count += int(row.listeners_count)
        receivers.behind_count += int(row.behind_count)

    def add_reports(self, row: ReportCount) -> None:
        """Add the reports on a configuration at one member."""
        key = row.namespace, row.group, row.data_id
        if applied_count := int(row.applied_count):
            self.found[key].applied_count += applied_count
        self.uncounted[key] += read_reports(row.uncounted)

    def count_reports(self, key: Key) -> None:
        """Count the reports that their members could not count, once for each client."""
        for report in keep_latest(self.uncounted[key]):
            if report.outcome == "rejected":
                self.found[key].rejected_count += not report.is_interactive
                self.found[key].interactive_rejected_count += report.is_interactive
            else:
                self.unmatched.setdefault(key, Counter())[report.ip, report.md5] += 1

    def match_listener(self, row: UnreportedListener) -> None:
        """Count a listener as applied if a report over HTTP from its address is left."""
        key = row.namespace, row.group, row.data_id
        if self.unmatched[key][row.ip, row.md5]:
            self.unmatched[key][row.ip, row.md5] -= 1
            self.found[key].applied_count += 1


async def count_receivers(namespace: str, members: Asker, for_each: ForEach) -> tuple[dict[Key, Receivers], int]:
    """Return the numbers of clients by configuration, and the number of members that did not respond.

    Args:
        namespace: empty for all.
        for_each: calls a function for each item, in slices.
    """
    tally = _Tally()
    listeners = await members.ask_all(LISTENER_COUNTS, namespace)
    await for_each(listeners.joined(), tally.add_listeners)
    reports = await members.ask_all(REPORT_COUNTS, namespace)
    await for_each(reports.joined(), tally.add_reports)
    await for_each(tally.uncounted, tally.count_reports)
    silent_count = max(len(listeners.silent), len(reports.silent))
    if tally.unmatched:
        unreported = await members.ask_all(UNREPORTED, list(tally.unmatched))
        await for_each(unreported.joined(), tally.match_listener)
        silent_count = max(silent_count, len(unreported.silent))
    return dict(tally.found), silent_count
