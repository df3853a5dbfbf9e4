"""Delivery of configurations: which clients listen, which version each has, and what each has done with it."""

from collections import defaultdict
from typing import Final

import trio

from nacos_core import limits
from nacos_core.common.names import Key, namespace_of
from nacos_core.consensus.membership.client_topics import DELIVERIES, PlannedDelivery
from nacos_core.domain.config.gray_terms import TAGV2, Terms, parse_tagv2
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.changes import GRAY_TERMS
from nacos_core.features.config.api.parameters import KEY, check_same_namespace
from nacos_core.features.config.receivers import (
    REPORTS,
    WARNING_COUNTS,
    WarningCount,
    count_receivers,
    find_served,
    join_reports,
)
from nacos_core.results.config import (
    Delivery,
    DeliverySummary,
    FoundDeliveries,
    HeldVersion,
    ListeningClient,
    OtherRejection,
    StaleClient,
)
from nacos_core.server.authorization import ANY, may, may_enter
from nacos_core.server.call import Call
from nacos_core.server.clients.stale import STALE_CLIENTS
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Input, Parameters, composed, flag, text

DELIVERY_SHOWN_COUNT: Final = 1000
"""Configurations with listeners that the web console shows."""


class ShowDelivery(Parameters):
    key: Key = KEY
    planned: Terms | None = GRAY_TERMS
    planned_tagv2: Terms | None = composed(
        lambda call, rule, version: parse_tagv2("new", TAGV2, version or "", rule, "") if rule else None,
        Input("grayRuleExp", "Rule of the type tagv2."),
        Input("grayVersion", "Version of that rule."),
        default=None,
    )


@endpoint(GET("/nacos/v3/console/cs/config/delivery"), access="permission", response=Delivery)
async def get_delivery(call: Call, asked: ShowDelivery) -> Delivery:
    """Return the listeners of a configuration with their versions.

    The parameters of a gray release show which clients it would select.
    """
    planned = asked.planned or asked.planned_tagv2
    rule = (planned.kind, planned.rule) if planned else ("", "")
    context = call.context
    stale = _StaleClients()
    async with trio.open_nursery() as nursery:  # each question waits for silent members
        nursery.start_soon(stale.collect, call, asked.key[0])
        listeners = await context.cluster_query.ask_all(DELIVERIES, PlannedDelivery(*asked.key, *rule))
    clients = listeners.joined()
    reports = await context.cluster_query.ask_all(REPORTS, asked.key)
    rest = await context.background.run_in_thread(lambda: join_reports(clients, reports.joined()))
    versions, served = _Versions(call, asked.key), find_served(context.hub.configs, asked.key)
    await context.background.for_each(clients, versions.add)
    rejections = [
        OtherRejection(
            each.ip,
            each.application,
            versions.name(each.md5),
            served[each.md5] or None,
            each.reason,
            each.reported_ms,
            each.is_interactive,
        )
        for each in rest
        if each.md5 in served
    ]
    held = sorted(versions.held.values(), key=lambda each: -(each.published or 0))
    not_listening = [each for each in stale.clients if each.kind == "config" and not each.names]
    silent_count = max(len(listeners.silent), len(reports.silent))
    return Delivery(versions.exists, clients, held, silent_count, rejections, not_listening)


class _StaleClients:
    """The stale clients of all members, as far as the user may read what they lack."""

    def __init__(self) -> None:
        self.clients: list[StaleClient] = []
        self.unchecked_members: list[str] = []

    async def collect(self, call: Call, namespace: str) -> None:
        """Ask all members."""
        context = call.context

        def add(client: StaleClient) -> None:
            kind, place = client.kind, client.namespace
            readable = [each for each in client.names if may(context, call.request, "r", kind, (place, *each))]
            if readable or (not client.names and may_enter(context, call.request, place)):
                client.names = readable
                self.clients.append(client)

        answers = await context.cluster_query.ask_all(STALE_CLIENTS, namespace)
        self.unchecked_members = [each for each in answers.missing if each not in answers.silent]
        for address, answer in answers.by_address.items():
            await context.background.for_each(answer.clients, add)
            if not answer.is_complete:
                self.unchecked_members.append(address)


class _Versions:
    """The versions of one configuration, from its history."""

    def __init__(self, call: Call, key: Key) -> None:
        configs = call.context.hub.configs
        config = configs.get(*key)
        self.exists = config is not None
        self.held: dict[str, HeldVersion] = {}
        self._published: dict[str, int] = {}
        self._replaced: dict[str, int] = {}
        self._earlier_count = 0
        events = configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]
        for event in events:
            if event.updated is not None:
                self._published.setdefault(event.updated.md5, event.stamped_ms)
            if event.operation != "I":
                self._replaced.setdefault(event.config.md5, event.stamped_ms)
        current = [(each.config, each.name) for each in configs.grays(*key)]
        self._releases: dict[str, str | None] = {}
        formal = [] if config is None else [(config, None)]
        self._names = {md5: md5 for md5 in ("", *self._published, *self._replaced)}
        """What is shown for the MD5 of a client. That of a finished content would confirm a guess of its secrets."""
        self._has_templates = any(each.config.values for each in events)
        for version, name in [*current, *formal]:
            self._releases[version.md5] = name
            self._published.setdefault(version.md5, version.last_modified_ms)
            served = configs.served(*key, name or "") or version
            self._names[served.md5] = version.md5
            if version.values:
                self._has_templates = True
                self._published[version.md5] = served.last_modified_ms

    def name(self, md5: str) -> str:
        """Return the MD5 of the stored version that a client has, or a number for an earlier finished content."""
        if md5 not in self._names and self._has_templates:
            self._earlier_count += 1
            self._names[md5] = f"older-{self._earlier_count}"
        return self._names.get(md5, md5)

    def add(self, client: ListeningClient) -> None:
        """Count the version of a client, and note since when it is behind."""
        client.md5, client.current_md5 = self.name(client.md5), self.name(client.current_md5)
        self._find(client.md5).client_count += 1
        self._find(client.current_md5).is_current = True
        if client.is_behind:
            # A version that is still published was not replaced: the client changed to another release.
            replaced = None if client.md5 in self._releases else self._replaced.get(client.md5)
            client.behind_since = replaced or self._published.get(client.current_md5)

    def _find(self, md5: str) -> HeldVersion:
        found = self.held.get(md5)
        if found is None:
            found = HeldVersion(md5, self._releases.get(md5), False, self._published.get(md5), 0)
            self.held[md5] = found
        return found


class FindDeliveries(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: public), or `*` for all.")
    name: str = text("dataId", "Part of the data id.", strip=True)
    group: str = text("groupName", "Part of the group.", strip=True)
    is_behind: bool = flag("behind", "Only configurations with clients that are behind, reject a version, or warn.")
    has_clients: bool = flag("staleClients", "Also name the clients that lack current contents or lists.")


@endpoint(GET("/nacos/v3/console/cs/config/delivery/list"), access="identity", response=FoundDeliveries)
async def find_deliveries(call: Call, asked: FindDeliveries) -> FoundDeliveries:
    """Return the configurations that clients listen to and that the user may read."""
    namespace = "" if asked.namespace == ANY else namespace_of(asked.namespace)
    check_same_namespace(call, namespace)
    if namespace:
        check_key(namespace, "", "")
    context = call.context
    stale = _StaleClients()
    if asked.has_clients:  # first, because the count notifies them again, and an open push would change their cause
        await stale.collect(call, namespace)
    warnings: defaultdict[Key, list[WarningCount]] = defaultdict(list)

    async def collect_warnings() -> None:
        rows = (await context.cluster_query.ask_all(WARNING_COUNTS, namespace)).joined()
        await context.background.for_each(rows, lambda row: warnings[row.namespace, row.group, row.data_id].append(row))

    async with trio.open_nursery() as nursery:  # each question waits for silent members
        nursery.start_soon(collect_warnings)
        found, silent_count = await count_receivers(namespace, context.cluster_query, context.background.for_each)
    matches: list[DeliverySummary] = []

    def add(key: Key) -> None:
        counts = found[key]
        is_wanted = asked.group in key[1] and asked.name in key[2]
        has_trouble = (
            counts.behind_count or counts.rejected_count or counts.interactive_rejected_count or key in warnings
        )
        if is_wanted and (has_trouble or not asked.is_behind) and may(context, call.request, "r", "config", key):
            summary = DeliverySummary(*key, False, 0, counts.count, counts.behind_count)
            summary.applied_count, summary.rejected_count = counts.applied_count, counts.rejected_count
            summary.interactive_rejected_count = counts.interactive_rejected_count
            for row in warnings.get(key, ()):
                summary.warned_count += int(row.clients_count)
                summary.warning = row.first_warning
            matches.append(summary)

    await context.background.for_each(found, add)
    matches.sort(
        key=lambda each: (
            not each.rejected_count,
            not each.behind_count,
            not each.warned_count,
            each.namespace,
            each.group,
            each.data_id,
        )
    )
    shown = matches[:DELIVERY_SHOWN_COUNT]
    for each in shown:
        key = each.namespace, each.group, each.data_id
        each.gray_count = len(call.context.hub.configs.grays(*key))
        config = call.context.hub.configs.get(*key)
        if config is not None:
            each.exists, each.modify_time = True, config.last_modified_ms
    return FoundDeliveries(len(matches), shown, silent_count, stale.clients, stale.unchecked_members)
