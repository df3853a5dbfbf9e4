"""A primary and a standby site."""

from collections.abc import Iterator
from typing import Final

from nacos_core.features.cluster.sites.api import promotions
from nacos_core.features.cluster.sites.tasks.promotions import SitePromotions
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, Sample


def _open(host: Host) -> None:
    if host.cluster is not None:
        host.keep(SitePromotions(host.raft, host.cluster))


def _measure(context: Context) -> Iterator[Family]:
    configuration = context.cluster.configuration
    if not configuration.primary_site:
        return
    sites: list[Sample] = [({"site": each}, each == configuration.primary_site) for each in configuration.sites]
    yield Family("site_primary", "gauge", "1 for the primary site, 0 for the standby. Labels: site.", sites)
    lags = context.standing.lags()
    known = [({"member": each.address}, lags[each.node_id]) for each in configuration.members if each.node_id in lags]
    entries: list[Sample] = [(labels, lag.entries_count) for labels, lag in known if lag.entries_count is not None]
    text = "Committed entries that a member of the standby site lacks; absent if unknown. Labels: member."
    yield Family("standby_lag_entries", "gauge", text, entries)
    seconds: list[Sample] = [(labels, lag.seconds) for labels, lag in known if lag.seconds is not None]
    text = "Age of the oldest write that a standby member lacks, or of its last contact with a leader. Labels: member."
    yield Family("standby_lag_seconds", "gauge", text, seconds)


FEATURE: Final = Feature(endpoints=[promotions], open=_open, metrics=_measure)
