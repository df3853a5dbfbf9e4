"""Deadlines of items that often end before their time."""

import heapq
from collections.abc import Hashable, Iterator
from math import inf
from typing import Final

ENDED_COUNT_MIN: Final = 1000
"""Entries of ended items are removed when they outnumber the waiting items by this count."""


class Deadlines[Item: Hashable]:
    """A heap whose size follows the number of waiting items. Each item has one deadline."""

    def __init__(self) -> None:
        self._heap: list[tuple[float, int, Item]] = []
        self._sequences: dict[Item, int] = {}
        """The current entry of each waiting item."""
        self._sequence = 0

    def __len__(self) -> int:
        return len(self._sequences)

    def set(self, item: Item, ends_at: float) -> None:
        """Add an item, or replace its deadline."""
        self._sequence += 1
        self._sequences[item] = self._sequence
        heapq.heappush(self._heap, (ends_at, self._sequence, item))
        self._compact()

    def discard(self, item: Item) -> None:
        """Remove an item, if it is waiting."""
        self._sequences.pop(item, None)
        self._compact()

    def earliest(self) -> float:
        """Return the next deadline; infinite if no item is waiting."""
        while self._heap and not self._is_current(self._heap[0]):
            heapq.heappop(self._heap)
        return self._heap[0][0] if self._heap else inf

    def take_due(self, now: float) -> Iterator[Item]:
        """Remove and yield the items whose deadline has come. The caller may set and discard items meanwhile."""
        while self.earliest() <= now and self._heap:
            item = heapq.heappop(self._heap)[2]
            del self._sequences[item]
            yield item

    def _is_current(self, entry: tuple[float, int, Item]) -> bool:
        return self._sequences.get(entry[2]) == entry[1]

    def _compact(self) -> None:
        if len(self._heap) > 2 * len(self._sequences) + ENDED_COUNT_MIN:
            self._heap = list(filter(self._is_current, self._heap))
            heapq.heapify(self._heap)
