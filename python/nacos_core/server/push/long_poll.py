"""Long polls: listener requests of 1.x clients that wait for a change (protocol/semantics.md section 4.2)."""

from collections.abc import Callable, Iterable
from typing import Final

import msgspec

from nacos_core._core import Asker
from nacos_core.common.names import Key, namespace_of
from nacos_core.server.push.outdated_polls import OutdatedPolls
from nacos_core.system.deadlines import Deadlines

LONG_POLLS_COUNT_MAX: Final = 100_000


type ListenKey = tuple[str, str, str | None]
"""Data id, group and tenant, as the client sent them: the response must repeat this form."""

type KnownKey = tuple[str, str, str | None, str]
"""A ``ListenKey``, and the md5 of the content that the client has."""

type HasChanged = Callable[[WaitingRequest, str], bool]
"""Returns whether the client of a request should get a content other than the one with this md5."""


class WaitingRequest(msgspec.Struct, eq=False):
    """A request that waits for its response."""

    connection: int
    call: int
    keys: list[KnownKey]
    client_ip: str = ""
    tag: str | None = None
    """Address and tag decide which version of a configuration the client gets."""
    asker: Asker | None = None
    """Sender of the request, whose permissions may change."""

    def stored_keys(self) -> list[Key]:
        """Return namespace, group and data id of each configuration that it listens to."""
        return [_store_key(key) for key in self.keys]


class LongPolls:
    """All waiting requests of a node.

    Args:
        on_broken: gets each request whose client has closed its connection.
    """

    def __init__(self, on_broken: Callable[[WaitingRequest], None] = lambda request: None) -> None:
        self._on_broken = on_broken
        self._by_key: dict[Key, dict[WaitingRequest, KnownKey]] = {}
        self._by_connection: dict[int, dict[WaitingRequest, None]] = {}
        self._deadlines: Deadlines[WaitingRequest] = Deadlines()
        self.outdated = OutdatedPolls()
        """Recent requests that did not wait, because their client was behind."""

    def __len__(self) -> int:
        return len(self._deadlines)

    def add(
        self,
        connection: int,
        call: int,
        keys: Iterable[KnownKey],
        hang_ms: int,
        now: float,
        *,
        client_ip: str = "",
        tag: str | None = None,
        asker: Asker | None = None,
    ) -> bool:
        """Keep a request until something changes. Return False if too many are waiting: answer this one now."""
        if len(self) >= LONG_POLLS_COUNT_MAX:
            return False
        request = WaitingRequest(connection, call, keys=list(keys), client_ip=client_ip, tag=tag, asker=asker)
        for key in request.keys:
            store_key = _store_key(key)
            self._by_key.setdefault(store_key, {})[request] = key
            self.outdated.note_current(store_key, client_ip, tag)
        self._by_connection.setdefault(connection, {})[request] = None
        self._deadlines.set(request, now + hang_ms / 1000)  # the core limits this time
        return True

    def take_changed(
        self, namespace: str, group: str, data_id: str, has_changed: HasChanged | None = None
    ) -> list[tuple[WaitingRequest, ListenKey]]:
        """Remove and return the requests to answer after a change of this key, each with the key in the client's form.

        Without ``has_changed``, return all requests that listen to the key.
        """
        waiting = self._by_key.get((namespace, group, data_id))
        if not waiting:
            return []
        answered = [
            (request, key[:3])
            for request, key in waiting.items()
            if has_changed is None or has_changed(request, key[3])
        ]
        for request, _ in answered:
            self._forget(request)
        return answered

    def take_expired(self, now: float) -> list[WaitingRequest]:
        """Remove and return the requests whose timeout has passed without a change."""
        answered = list(self._deadlines.take_due(now))
        for request in answered:
            self._forget(request)
        return answered

    def drop_connection(self, connection: int) -> None:
        """Drop the requests of a closed connection."""
        for request in list(self._by_connection.get(connection, ())):
            self._on_broken(request)
            self._forget(request)

    def next_deadline(self) -> float:
        """Return when the next request times out; infinite if there is none."""
        return self._deadlines.earliest()

    def find_listeners(self, namespace: str, group: str, data_id: str) -> list[tuple[str, str]]:
        """Return the clients that listen to a key: their IP address, and the md5 of their content."""
        waiting = self._by_key.get((namespace, group, data_id), {})
        return [(request.client_ip, key[3]) for request, key in waiting.items()]

    def find_requests(self, namespace: str, group: str, data_id: str) -> list[tuple[str, str | None, str]]:
        """Return the IP address, the tag and the md5 of each client that listens to a key."""
        waiting = self._by_key.get((namespace, group, data_id), {})
        return [(request.client_ip, request.tag, key[3]) for request, key in waiting.items()]

    def count_by_key(self) -> dict[Key, int]:
        """Return the number of listeners by namespace, group and data id."""
        return {key: len(waiting) for key, waiting in self._by_key.items()}

    def find_keys(self, ip: str) -> list[tuple[str, str, str, str]]:
        """Return the keys that the clients at an IP address listen to: namespace, group, data id, and md5."""
        of_all = [request for of_connection in self._by_connection.values() for request in of_connection]
        return [(*_store_key(key), key[3]) for request in of_all if request.client_ip == ip for key in request.keys]

    def _forget(self, request: WaitingRequest) -> None:
        self._deadlines.discard(request)
        for key in request.keys:
            store_key = _store_key(key)
            waiting = self._by_key.get(store_key)
            if waiting is not None:
                waiting.pop(request, None)
                if not waiting:
                    del self._by_key[store_key]
        of_connection = self._by_connection[request.connection]
        del of_connection[request]
        if not of_connection:
            del self._by_connection[request.connection]
        request.keys = []


def _store_key(key: KnownKey) -> Key:
    data_id, group, tenant, _ = key
    return namespace_of(tenant), group, data_id
