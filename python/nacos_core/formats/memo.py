"""Remembers the results of readings within a budget of memory. ``pieces`` says which ones."""

from collections.abc import Callable, Hashable
from typing import Final

_ENTRY_BYTES: Final = 1024


class Memo[Result]:
    """The results that were used last. Threads may share it: it needs no lock, which a fork could inherit held."""

    def __init__(self, bytes_max: int) -> None:
        self._bytes_max, self._bytes_count = bytes_max, 0
        self._kept: dict[Hashable, tuple[Result, int]] = {}

    def find(self, key: Hashable, compute: Callable[[], Result], weigh: Callable[[Result], int]) -> Result:
        """Return the result for a key. ``weigh`` estimates the bytes of both. An error is not remembered."""
        entry = self._kept.pop(key, None)
        if entry is None:
            result = compute()
            entry = result, _ENTRY_BYTES + weigh(result)
            if entry[1] > self._bytes_max:
                return result
            self._bytes_count += entry[1]
        self._kept[key] = entry
        if self._bytes_count > self._bytes_max:
            self._evict()
        return entry[0]

    def clear(self) -> None:
        """Forget all results."""
        self._kept, self._bytes_count = {}, 0

    def _evict(self) -> None:
        """Free a quarter, but keep the last result. Count anew: two threads may have computed the same one."""
        entries = list(self._kept.copy().items())
        self._bytes_count = sum(weight for _, (_, weight) in entries)
        for key, (_, weight) in entries[:-1]:
            if self._bytes_count <= self._bytes_max * 3 // 4:
                return
            self._kept.pop(key, None)
            self._bytes_count -= weight
