"""Listeners that stopped responding while they had another content than the formal one.

Their member closes their connections, so no list of listeners has them. But their processes may still use that content.
"""

from collections.abc import Iterable
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.results.config import ListeningClient


class HungClient(msgspec.Struct, frozen=True, array_like=True):
    """One listener of one configuration."""

    key: Key
    ip: str
    application: str
    md5: str
    silent_since_ms: int


HUNG: Final = json_topic("hung-clients", list[Key], list[HungClient])


def find_missing(hung: Iterable[HungClient], listeners: Iterable[ListeningClient]) -> list[HungClient]:
    """Return the hung clients of a configuration whose application has not connected again at their address."""
    connected_ms: dict[tuple[str, str], list[int]] = {}
    for each in listeners:
        if each.client_id:  # it begins with the time of the connection
            since_ms = int(each.client_id.partition("_")[0])
            connected_ms.setdefault((each.client_ip, each.application or ""), []).append(since_ms)
    missing = []
    for client in sorted(hung, key=lambda each: -each.silent_since_ms):
        times = connected_ms.get((client.ip, client.application), [])
        if max(times, default=0) > client.silent_since_ms:
            times.remove(max(times))  # each connection stands for one client
        else:
            missing.append(client)
    return missing
