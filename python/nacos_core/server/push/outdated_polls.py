"""Recent polls of 1.x clients with an outdated md5. They get their response at once, so they never wait."""

from collections import OrderedDict
from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from nacos_core.common.names import Key, namespace_of

KEPT_SECONDS: Final = 60.0
COUNT_MAX: Final = 10_000
"""Beyond this number of pairs of client and configuration, the node forgets the oldest."""
_VERSIONS_COUNT_MAX: Final = 4
"""Versions of one configuration that are kept for one address."""
_TEXT_CHARACTERS_MAX: Final = 256
_STUCK_SECONDS: Final = 1.0

type _Client = tuple[Key, str, str | None]
"""Configuration, IP address and tag. HTTP clients have no id, so those that share these values look the same."""


class _Polls(msgspec.Struct):
    """The polls of one client with one md5."""

    first_at: float
    last_at: float
    is_followed: bool = False
    """A poll with the current md5 has arrived from the same address since."""

    def is_behind(self, now: float) -> bool:
        """Return whether the client counts as behind.

        Every client polls once with an outdated md5 when it starts. A client that repeats it has failed to load the
        content, and the current poll may come from its neighbour at the same address.
        """
        is_stuck = self.last_at - self.first_at >= _STUCK_SECONDS
        return now - self.last_at < KEPT_SECONDS and (is_stuck or not self.is_followed)


class OutdatedPolls:
    """The outdated polls of the last minute."""

    def __init__(self) -> None:
        self._clients: OrderedDict[_Client, dict[str, _Polls]] = OrderedDict()
        """In the order of their last polls, like the md5 values of each."""

    def __len__(self) -> int:
        return len(self._clients)

    def note(self, keys: Iterable[tuple[str, str, str | None, str]], ip: str, tag: str | None, now: float) -> None:
        """Remember the outdated keys of a poll: data id, group, tenant and md5."""
        for data_id, group, tenant, md5 in keys:
            if max(map(len, (data_id, group, tenant or "", md5, ip, tag or ""))) > _TEXT_CHARACTERS_MAX:
                continue
            client = (namespace_of(tenant), group, data_id), ip, tag
            versions = self._clients.setdefault(client, {})
            self._clients.move_to_end(client)
            before = versions.pop(md5, None)
            is_repeated = before is not None and now - before.last_at < KEPT_SECONDS
            versions[md5] = _Polls(before.first_at if before and is_repeated else now, now)
            if len(versions) > _VERSIONS_COUNT_MAX:
                del versions[next(iter(versions))]
        self._forget_oldest(now)

    def note_current(self, key: Key, ip: str, tag: str | None) -> None:
        """Note that a client at this address has the current version."""
        for polls in self._clients.get((key, ip, tag), {}).values():
            polls.is_followed = True

    def find(self, now: float, key: Key | None = None) -> Iterator[tuple[Key, str, str | None, str]]:
        """Yield configuration, IP address, tag and md5 of the clients that are behind, of one configuration or all."""
        self._forget_oldest(now)
        for client, versions in self._clients.items():
            if key is None or client[0] == key:
                yield from ((*client, md5) for md5, polls in versions.items() if polls.is_behind(now))

    def find_stuck(self, now: float, seconds: float) -> Iterator[tuple[Key, str, str | None, str]]:
        """Yield the same for the clients that have repeated their outdated poll for ``seconds``, and still do."""
        for client, versions in self._clients.items():
            for md5, polls in versions.items():
                if polls.last_at - polls.first_at >= seconds > now - polls.last_at and not polls.is_followed:
                    yield *client, md5

    def _forget_oldest(self, now: float) -> None:
        while self._clients:
            last_at = max(each.last_at for each in next(iter(self._clients.values())).values())
            if len(self._clients) <= COUNT_MAX and now - last_at < KEPT_SECONDS:
                return
            self._clients.popitem(last=False)
