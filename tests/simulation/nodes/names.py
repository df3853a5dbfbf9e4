"""Addresses as in Kubernetes: each process gets another one, and a shared DNS cache keeps outdated answers."""

from collections.abc import Iterable
from random import Random

import trio


class CachedNames:
    """The IP addresses of the machines, by node id, and the answers of DNS about them.

    Args:
        cache_seconds: how long an answer is repeated, also the answer that a name does not exist.
    """

    def __init__(self, running_ids: Iterable[str], cache_seconds: float, rng: Random) -> None:
        self._cache_seconds = cache_seconds
        self._rng = rng
        self._ips: dict[str, str] = {}
        self._records: dict[str, str] = {}
        self._free: list[str] = []
        self._used_count = 0
        self._cache: dict[str, tuple[float, str | None]] = {}
        for node_id in running_ids:
            self.assign(node_id)

    def assign(self, node_id: str) -> None:
        """Give a starting process a new address, or one that another machine had before."""
        if node_id in self._ips:
            return
        if len(self._free) > 1 and self._rng.random() < 0.5:
            ip = self._free.pop(0)
        else:
            self._used_count += 1
            ip = f"10.9.{self._used_count // 250}.{self._used_count % 250 + 1}"
        self._ips[node_id] = self._records[node_id] = ip

    def release(self, node_id: str) -> None:
        """Take the address of an ended process away. Its record disappears, or stays until the next start."""
        if (ip := self._ips.pop(node_id, None)) is not None:
            self._free.append(ip)
            if self._rng.random() < 0.5:
                del self._records[node_id]

    def ip_of(self, node_id: str) -> str | None:
        """Return the present address of a machine."""
        return self._ips.get(node_id)

    def holder_of(self, ip: str) -> str | None:
        """Return the machine that has an address now."""
        return next((node_id for node_id, each in self._ips.items() if each == ip), None)

    def resolve(self, name: str, node_id: str | None) -> str | None:
        """Return the answer of the cache for a name that belongs to this machine; None: no such name."""
        now = trio.current_time()
        if name not in self._cache or now >= self._cache[name][0]:
            self._cache[name] = (now + self._cache_seconds, self._records.get(node_id or ""))
        return self._cache[name][1]
