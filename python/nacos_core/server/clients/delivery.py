"""Queries which versions of configurations the clients of this node have."""

from collections.abc import Callable

import msgspec
import trio

from nacos_core._core import Hub
from nacos_core.common.names import Key
from nacos_core.consensus.membership.client_topics import ListenerCount
from nacos_core.server.push.long_poll import LongPolls

_SCAN_COUNT = 200
"""Configurations scanned before other tasks run."""


def list_listeners(hub: Hub, polls: LongPolls, key: Key, rule: tuple[str, str] | None) -> msgspec.Raw:
    """Return the listeners of a configuration as a JSON list.

    Args:
        key: namespace, group and data id.
        rule: kind and text of the rule of a planned gray release.
    """
    polling = [*polls.find_requests(*key), *(each[1:] for each in _find_behind(hub, polls, key))]
    return msgspec.Raw(hub.configs.deliveries(*key, rule=rule, polls=polling))


async def count_listeners(
    hub: Hub, polls: LongPolls, namespace: str, remind: Callable[[Key], None]
) -> list[ListenerCount]:
    """Return all configurations of a namespace with listeners, or of all if it is empty.

    ``remind`` gets the configurations that have listeners over gRPC without the current version.
    """
    counts = {key: [count, 0] for key, count in polls.count_by_key().items()}
    for behind, *_ in _find_behind(hub, polls):
        total = counts.setdefault(behind, [0, 0])
        total[0] += 1
        total[1] += 1
    first: int | None = 0
    while first is not None:
        found, first = hub.configs.count_listeners(first, _SCAN_COUNT)
        for *key, count, outdated_count in found:
            total = counts.setdefault((key[0], key[1], key[2]), [0, 0])
            total[0] += count
            total[1] += outdated_count
            if outdated_count and namespace in ("", key[0]):
                remind((key[0], key[1], key[2]))
        await trio.lowlevel.checkpoint()
    return [
        ListenerCount(*key, str(count), str(outdated_count))
        for key, (count, outdated_count) in counts.items()
        if namespace in ("", key[0])
    ]


def _find_behind(hub: Hub, polls: LongPolls, key: Key | None = None) -> list[tuple[Key, str, str | None, str]]:
    """Return the recent outdated polls, except those whose version was published again since."""
    return [
        (config, ip, tag, md5)
        for config, ip, tag, md5 in polls.outdated.find(trio.current_time(), key)
        if md5 != hub.configs.md5_for_client(*config, client_ip=ip, tag=tag)
    ]
