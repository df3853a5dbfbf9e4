"""Remembers the hung listeners of this member, until they return."""

from collections import deque
from collections.abc import Sequence
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.client_topics import DELIVERIES, PlannedDelivery
from nacos_core.features.changes.rollouts.hung import HungClient, find_missing
from nacos_core.server.feature import Host

HUNG_COUNT_MAX: Final = 1000
HUNG_KEPT_SECONDS: Final = 24 * 3600
"""A process that was killed never returns, and looks the same."""
_LOOK_SECONDS: Final = 30.0


class _Summary(msgspec.Struct, rename="camel"):
    client_ip: str
    last_updated_time: int
    app_name: str | None = None


class HungClients:
    """The hung listeners of this member. A member without any runs no task."""

    def __init__(self, host: Host) -> None:
        self._host, self._context = host, host.context
        self._clients: deque[HungClient] = deque(maxlen=HUNG_COUNT_MAX)
        self._is_looking = False

    def note(self, connections: Sequence[int]) -> None:
        """Record the listeners of connections that are about to be closed because they do not respond."""
        hub = self._context.hub
        ids = dict(hub.connections.clients())
        for id in filter(None, map(ids.get, connections)):
            if (found := hub.naming.client_summary(id)) is None:
                continue
            client = msgspec.json.decode(found, type=_Summary)
            for namespace, group, data_id, md5 in hub.naming.client_listened(id) or ():
                key = namespace, group, data_id
                hung = HungClient(key, client.client_ip, client.app_name or "", md5, client.last_updated_time)
                if self._differs(hung):
                    self._clients.append(hung)
        if self._clients and not self._is_looking:
            self._is_looking = True
            self._host.keep_running("hung clients", self._forget_returned)

    def find(self, keys: list[Key]) -> list[HungClient]:
        """Answer ``HUNG``."""
        wanted = set(keys)
        return [each for each in self._clients if each.key in wanted and self._differs(each)]

    def _differs(self, client: HungClient) -> bool:
        formal = self._context.hub.configs.served(*client.key, "")
        return client.md5 != ("" if formal is None else formal.md5)

    async def _forget_returned(self) -> None:
        while True:
            await trio.sleep(_LOOK_SECONDS)
            for key in sorted({each.key for each in self._clients}):
                answers = await self._context.cluster_query.ask_all(DELIVERIES, PlannedDelivery(*key, "", ""))
                oldest_ms = self._host.wall_clock() - HUNG_KEPT_SECONDS * 1000
                kept = [it for it in find_missing(self.find([key]), answers.joined()) if it.silent_since_ms > oldest_ms]
                others = (each for each in self._clients if each.key != key)
                self._clients = deque([*others, *kept], maxlen=HUNG_COUNT_MAX)
