"""The clients of this node that lack current contents or lists, each with the cause and the remedy."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, Literal

import msgspec
import trio

from nacos_core._core import Hub
from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.results.config import StaleClient
from nacos_core.server.push.arrivals import GO_CLIENT, Arrival
from nacos_core.server.push.driver import Pushes

BEHIND_SECONDS: Final = 8.0
"""A listener is named after this time: after its fourth reminder, and within the promised 10 s."""
STALE_COUNT_MAX: Final = 2000
"""Listeners and subscriptions, and as many unwoken connections, that one member names."""
_ALIVE_MS: Final = 8000
"""A running client checks its connection every 5 s."""

_TEXTS: Final = {
    "not-loading": "is notified, but does not load the current content: read its log, and restart it. In Java, also "
    "look for a failover file",
    "keeps-removed": "keeps a removed configuration, as the Rust client does: publish that again, or restart it",
    "not-answering": "does not acknowledge pushes: check whether it hangs, and its network",
    "not-permitted": "may not read this any more: `nacos-core access report` names the login or the permission",
    "not-subscribed": "has no subscription on its new connection. If it had some before, it gets no lists for up to "
    "30 s, as the official Python client does: wait, or use the client of nacos-core",
    "maybe-not-listening": "has reconnected, and has not listened since. If it has listeners, they miss changes for up "
    "to 5 minutes: restart it then",
    "stopped-listening": "has reconnected without the listeners that it had, as the official Python client does when "
    "it cancels its own listening, and gets no more changes: restart it, or use the client of nacos-core. If it never "
    "had listeners, another program at its address has: give them different application names",
    "not-woken": "is a new connection, and has not been notified of all the latest changes in its namespace, because "
    "they are too many. If it has lost a listener, that misses them for up to 5 minutes: wait, or restart it",
}
_OLD_GO: Final = (
    "has reconnected without listening, as Go clients before 2.3 do, and misses changes for up to 5 minutes: "
    "restart it, and upgrade nacos-sdk-go to 2.3.5"
)
_RUST: Final = (
    "has reconnected without listening, as the Rust client does, and misses changes for up to a minute: "
    "wait, or restart it"
)


class StaleClients(msgspec.Struct):
    """The answer of one member."""

    clients: list[StaleClient]
    is_complete: bool


STALE_CLIENTS: Final = json_topic("stale-clients", str, StaleClients, is_own_early=True)
"""Asks for a namespace, or for all with an empty text."""


class _Summary(msgspec.Struct, rename="camel"):
    client_ip: str
    client_port: int
    app_name: str
    version: str
    last_updated_time: int


def find_stale(hub: Hub, pushes: Pushes, namespace: str) -> StaleClients:
    """Return the stale clients of a namespace, or of all. This notifies nobody."""
    now, now_ms, clients = trio.current_time(), pushes.now_ms(), list[StaleClient]()
    since_ms = max(0, round((now - BEHIND_SECONDS) * 1000))
    stragglers = hub.connections.stragglers(namespace, since_ms=since_ms, count_max=STALE_COUNT_MAX)
    names: defaultdict[tuple[str, str, Literal["config", "naming"], str], list[tuple[str, str]]] = defaultdict(list)
    for client_id, kind, key, may_read, has_acknowledged in stragglers:
        cause = _find_cause(hub, key, may_read=may_read, has_acknowledged=has_acknowledged)
        names[client_id, key[0], kind, cause].append(key[1:])
    for (client_id, its_namespace, kind, cause), lacking in names.items():
        if (summary := _summarize(hub, client_id)) and not _has_cancelled(summary, kind, cause, now_ms):
            clients.append(StaleClient(*_identify(summary), its_namespace, kind, sorted(lacking), cause, _TEXTS[cause]))
    unwoken = [row for row in _find_unwoken(pushes, now, now_ms) if namespace in ("", row[0].namespace)]
    for each, cause, text in unwoken[:STALE_COUNT_MAX]:
        if summary := _summarize(hub, each.client_id):
            clients.append(StaleClient(*_identify(summary), each.namespace, each.habit.module, [], cause, text))
    clients += (each for each in _find_stuck_polls(hub, pushes, now) if namespace in ("", each.namespace))
    return StaleClients(clients, is_complete=max(len(stragglers), len(unwoken)) < STALE_COUNT_MAX)


def _find_cause(hub: Hub, key: Key, *, may_read: bool, has_acknowledged: bool) -> str:
    if not may_read:
        return "not-permitted"
    if not has_acknowledged:
        return "not-answering"
    return "not-loading" if hub.configs.get(*key) or hub.configs.grays(*key) else "keeps-removed"


def _has_cancelled(client: _Summary, kind: str, cause: str, now_ms: int) -> bool:
    """Return whether a listener has ended. Go does not tell the server, but stops to acknowledge its notifications."""
    is_alive = now_ms - client.last_updated_time < _ALIVE_MS
    return (kind, cause) == ("config", "not-answering") and client.version.startswith(GO_CLIENT) and is_alive


def _find_unwoken(pushes: Pushes, now: float, now_ms: int) -> list[tuple[Arrival, str, str]]:
    """Return the connections that may have unknown listeners, each with its most certain cause and that text."""
    reconnections, before = pushes.reconnections, now - BEHIND_SECONDS
    found: dict[int, tuple[Arrival, str, str]] = {}
    for each in reconnections.cancellations.find_cancelled(now, before, now_ms):
        found[each.connection] = (each, "stopped-listening", _TEXTS["stopped-listening"])
    for each in reconnections.find_unwoken(now):
        found.setdefault(each.connection, (each, *_explain(each)))
    for each in reconnections.find_backlogs(now, before):
        has_forgotten = each.habit.always_forgets and not each.seems_sound
        explanation = _explain(each) if has_forgotten else ("not-woken", _TEXTS["not-woken"])
        found.setdefault(each.connection, (each, *explanation))
    return list(found.values())


def _explain(arrival: Arrival) -> tuple[str, str]:
    """Return the cause for an unwoken connection, and its text."""
    if arrival.habit.module == "config" and arrival.habit.always_forgets:
        return "not-listening", _OLD_GO if arrival.is_go else _RUST
    cause = "not-subscribed" if arrival.habit.module == "naming" else "maybe-not-listening"
    return cause, _TEXTS[cause]


def _find_stuck_polls(hub: Hub, pushes: Pushes, now: float) -> Iterator[StaleClient]:
    for key, ip, tag, md5 in pushes.long_polls.outdated.find_stuck(now, BEHIND_SECONDS):
        if md5 != hub.configs.md5_for_client(*key, client_ip=ip, tag=tag):
            yield StaleClient(ip, "", "", key[0], "config", [key[1:]], "not-loading", _TEXTS["not-loading"])


def _summarize(hub: Hub, client_id: str) -> _Summary | None:
    summary = hub.naming.client_summary(client_id)
    return None if summary is None else msgspec.json.decode(summary, type=_Summary)


def _identify(client: _Summary) -> tuple[str, str, str]:
    """Return address, application and version."""
    host = f"[{client.client_ip}]" if ":" in client.client_ip else client.client_ip
    return f"{host}:{client.client_port}", client.app_name, client.version
