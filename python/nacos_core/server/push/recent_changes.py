"""The latest changes of each namespace, with which young connections are woken."""

from bisect import bisect_left, bisect_right
from collections import OrderedDict
from math import inf
from operator import attrgetter
from typing import Final, NamedTuple

from nacos_core.common.names import Key

WAKING_KEYS_COUNT_MAX: Final = 1000
"""Configurations of a namespace, and latest changes in it, with which a client is woken."""


class Change(NamedTuple):
    """The last change of a configuration. Numbers and times rise together."""

    number: int
    at: float
    key: Key


_NO_CHANGE: Final = Change(0, -inf, ("", "", ""))


class NamespaceChanges:
    """The changes of one namespace."""

    def __init__(self) -> None:
        self._by_key: OrderedDict[Key, Change] = OrderedDict()
        """The oldest first."""
        self._listed: list[Change] | None = None
        self._forgotten = _NO_CHANGE
        """The newest change that had to make room."""
        self.latest = _NO_CHANGE

    def add(self, change: Change) -> None:
        """Remember a change, which is the newest."""
        self.latest = self._by_key[change.key] = change
        self._by_key.move_to_end(change.key)
        self._listed = None
        while len(self._by_key) > WAKING_KEYS_COUNT_MAX:
            self._forgotten = self._by_key.popitem(last=False)[1]

    def list_after(self, number: int, since: float, count_max: int) -> list[Change]:
        """Return the oldest changes that have a higher number, and are not older than ``since``."""
        if self._listed is None:
            self._listed = list(self._by_key.values())
        first = bisect_right(self._listed, number, key=attrgetter("number"))
        first = bisect_left(self._listed, since, first, key=attrgetter("at"))
        return self._listed[first : first + count_max]

    def has_forgotten_after(self, number: int, since: float) -> bool:
        """Return whether ``list_after`` would lack a change."""
        return self._forgotten.number > number and self._forgotten.at >= since

    def has_changed(self, key: Key, since: float) -> bool:
        """Return whether a configuration is known to have changed since that time."""
        return self._by_key.get(key, _NO_CHANGE).at >= since


class RecentChanges:
    """The changes of all namespaces. None takes the room of another."""

    def __init__(self) -> None:
        self._by_namespace: dict[str, NamespaceChanges] = {}
        self._count = 0

    def add(self, keys: list[Key], now: float) -> None:
        """Remember changed configurations."""
        for key in keys:
            if (changes := self._by_namespace.get(key[0])) is None:
                changes = self._by_namespace[key[0]] = NamespaceChanges()
            self._count += 1
            changes.add(Change(self._count, now, key))

    def of(self, namespace: str) -> NamespaceChanges:
        """Return the changes of a namespace."""
        return self._by_namespace.get(namespace) or NamespaceChanges()

    def forget_before(self, time: float) -> None:
        """Forget the namespaces without a change since that time."""
        self._by_namespace = {name: each for name, each in self._by_namespace.items() if each.latest.at >= time}
