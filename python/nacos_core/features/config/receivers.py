"""Joins the listeners of configurations with the reports of clients, for Delivery (docs/reference/delivery.md)."""

from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.observations import ClientQuery, Row
from nacos_core.features.config.reports import ClientReport, keep_latest
from nacos_core.results.config import ListeningClient

if TYPE_CHECKING:
    from nacos_core._core import Configs

REPORTS: Final = "config-reports"
REPORT_COUNTS: Final = "config-report-counts"
UNREPORTED: Final = "config-unreported"
REJECTED_VERSIONS: Final = "config-rejected-versions"
"""Topics of queries between members. ``tasks/reports.py`` answers them; members of 0.2.0 return no rows."""

Ask: TypeAlias = Callable[[ClientQuery], Awaitable[tuple[list[Row], int]]]
"""Returns the rows of all members, and the number of members that did not respond."""
ForEach: TypeAlias = Callable[[Iterable[Any], Callable[[Any], object]], Awaitable[None]]


class Receivers(msgspec.Struct):
    """The numbers of clients of a configuration."""

    count: int = 0
    """Listeners."""
    behind_count: int = 0
    applied_count: int = 0
    rejected_count: int = 0
    """This includes clients that do not listen, such as those that have failed at their start."""


read_clients: Final = msgspec.json.Decoder(list[ListeningClient]).decode
read_reports: Final = msgspec.json.Decoder(list[ClientReport]).decode


def find_served(configs: "Configs", key: Key) -> dict[str, str]:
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
    return [each for each in rest if each.outcome == "rejected"]


def _note(client: ListeningClient, report: ClientReport) -> None:
    if report.outcome == "rejected" or not client.is_behind:
        client.state, client.reason = report.outcome, report.reason


async def count_receivers(namespace: str, ask: Ask, for_each: ForEach) -> tuple[dict[Key, Receivers], int]:
    """Return the numbers of clients by configuration, and the number of members that did not respond.

    Args:
        namespace: empty for all.
        for_each: calls a function for each item, in slices.
    """
    found: defaultdict[Key, Receivers] = defaultdict(Receivers)
    uncounted: defaultdict[Key, list[ClientReport]] = defaultdict(list)
    unmatched: dict[Key, Counter[tuple[str, str]]] = {}
    """Numbers of reports over HTTP that a version is applied, by address and MD5."""

    def add_listeners(row: Row) -> None:
        found[row[0], row[1], row[2]].count += int(row[3])
        found[row[0], row[1], row[2]].behind_count += int(row[4])

    def add_reports(row: Row) -> None:
        if applied_count := int(row[3]):
            found[row[0], row[1], row[2]].applied_count += applied_count
        uncounted[row[0], row[1], row[2]] += read_reports(row[4])

    def count_reports(key: Key) -> None:
        for report in keep_latest(uncounted[key]):
            if report.outcome == "rejected":
                found[key].rejected_count += 1
            else:
                unmatched.setdefault(key, Counter())[report.ip, report.md5] += 1

    def match_listener(row: Row) -> None:
        key, place = (row[0], row[1], row[2]), (row[3], row[4])
        if unmatched[key][place]:
            unmatched[key][place] -= 1
            found[key].applied_count += 1

    async def gather(query: ClientQuery, add: Callable[[Row], None]) -> int:
        rows, silent_count = await ask(query)
        await for_each(rows, add)
        return silent_count

    silent_counts = [
        await gather(ClientQuery("config-listeners", (namespace,)), add_listeners),
        await gather(ClientQuery("clients", (REPORT_COUNTS, namespace)), add_reports),
    ]
    await for_each(uncounted, count_reports)
    if unmatched:
        keys = msgspec.json.encode(list(unmatched)).decode()
        silent_counts.append(await gather(ClientQuery("clients", (UNREPORTED, keys)), match_listener))
    return dict(found), max(silent_counts)
