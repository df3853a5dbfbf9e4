"""Watches for versions of configurations that clients have rejected. Each one is one event, however many clients do."""

from contextlib import suppress
from typing import Final, NamedTuple

import msgspec
import trio

from nacos_core._core import Configs
from nacos_core.common.names import Key
from nacos_core.errors import NacosCoreError
from nacos_core.features.config.receivers import REJECTED_VERSIONS, RejectedVersion, find_served
from nacos_core.features.config.reports import KEPT_SECONDS, ClientReport
from nacos_core.features.webhooks.commands import Announce
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.features.webhooks.tasks.watches import LOOK_SECONDS
from nacos_core.server.feature import Host

_EVENTS_COUNT_MAX: Final = 20
"""Events after one query. Further ones wait for the next."""
_ROLLOUT_RELEASE: Final = "rollout"
"""A rollout reacts to the rejections of its gray release, and has an event of its own."""


class _Version(NamedTuple):
    key: Key
    gray_name: str
    md5: str
    published_ms: int
    """The same content is a new version when it is published again."""


async def watch_rejections(host: Host) -> None:
    """On the leader, announce each rejected version at its second sighting, when most of its clients have reported."""
    context, webhooks = host.context, host.context.state[Webhooks]
    seen: set[_Version] = set()
    announced_at: dict[_Version, float] = {}
    """When the announced versions were last seen. A member that restarts forgets its reports for a moment."""
    while True:
        await trio.sleep(LOOK_SECONDS)
        if not (webhooks.is_taken("client.rejected") and host.raft.replica.is_leader):
            continue
        found, now = await _find_rejected(host), trio.current_time()
        announced_at = {
            version: now if version in found else at
            for version, at in announced_at.items()
            if version in found or now - at < KEPT_SECONDS
        }
        with suppress(NacosCoreError):  # the next query finds them again
            for version in sorted(seen & found.keys() - announced_at.keys())[:_EVENTS_COUNT_MAX]:
                await host.proposer.apply(Announce(_describe(version, *found[version], context.log_clock())))
                announced_at[version] = now
        seen = set(found)


async def _find_rejected(host: Host) -> dict[_Version, tuple[int, ClientReport]]:
    """Return the rejected versions on all members, each with its number of rejections and one of them."""
    found: dict[_Version, tuple[int, ClientReport]] = {}

    def add(row: RejectedVersion) -> None:
        if version := _find_version(host.hub.configs, (row.namespace, row.group, row.data_id), row.md5):
            count, report = found.get(version) or (0, msgspec.json.decode(row.first_report, type=ClientReport))
            found[version] = count + int(row.rejections_count), report

    answers = await host.context.cluster_query.ask_all(REJECTED_VERSIONS, None)
    await host.context.background.for_each(answers.joined(), add)
    return found


def _find_version(configs: Configs, key: Key, md5: str) -> _Version | None:
    """Return the version with this MD5 if clients get it outside a rollout. A removal counts as a version."""
    gray_name = find_served(configs, key).get(md5)
    if gray_name is None or gray_name == _ROLLOUT_RELEASE:
        return None
    if served := configs.served(*key, gray_name):
        return _Version(key, gray_name, md5, served.last_modified_ms)
    events = configs.history(*key, 0, 1)[1]
    return _Version(key, "", "", events[0].stamped_ms) if events else None


def _describe(version: _Version, count: int, report: ClientReport, now_ms: int) -> Event:
    """Return the event. It has no MD5, which would help to guess a secret."""
    namespace, group, data_id = version.key
    subject = f"gray release {version.gray_name}" if version.gray_name else "version" if version.md5 else "removal"
    example = f"{report.application} at {report.ip}" if report.application else report.ip
    clients = f"Client {example} has" if count == 1 else f"{count} clients, such as {example}, have"
    summary = f"{clients} rejected the current {subject} of {group}/{data_id} in {namespace}"
    details: dict[str, str | int] = {
        "groupName": group,
        "dataId": data_id,
        "grayName": version.gray_name,
        "clientCount": count,
        "clientIp": report.ip,
        "appName": report.application,
        "reason": report.reason,
    }
    return Event(
        "client.rejected", now_ms, namespace, summary + (f": {report.reason}" if report.reason else "."), details
    )
