"""The random schedule of faults, and the partitions, for every kind of simulation."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Protocol

from simulation import cuts
from simulation.cuts import Link
from simulation.timeline import Timeline


class _Named(Protocol):
    @property
    def node_id(self) -> str: ...


class Schedule[Host: _Named](ABC):
    """Chooses faults by their weights, at random times until ``_is_over``. Each fault ends by itself."""

    def __init__(self, timeline: Timeline, pause_seconds: float, lasting_seconds: float) -> None:
        self.counts: dict[str, int] = {}
        self._timeline = timeline
        self._rng = timeline.rng("faults")
        self._pause_seconds = pause_seconds
        self._lasting_seconds = lasting_seconds
        self._is_over = False

    @abstractmethod
    def _node_ids(self) -> Iterable[str]:
        """Return the ids of all hosts, in a defined order."""

    @abstractmethod
    def _cut(self, links: list[Link]) -> bool:
        """Cut links for a while. Return whether there were any."""

    def _begin(
        self,
        every: Mapping[str, tuple[int, Callable[[Host], bool]]],
        kinds: Sequence[str] | None,
        inject: Callable[[str, Callable[[Host], bool]], None],
        delay_seconds: float = 0.0,
    ) -> None:
        """Pass a name and a fault of ``every`` to ``inject`` again and again. ``kinds`` selects some; None: all."""
        self._kinds = {kind: fault for kind, fault in every.items() if kinds is None or kind in kinds}

        def choose() -> None:
            if not self._is_over:
                self._timeline.after(self._rng.expovariate(1 / self._pause_seconds), choose)
                (kind,) = self._rng.choices(list(self._kinds), [weight for weight, _ in self._kinds.values()])
                inject(kind, self._kinds[kind][1])

        if self._kinds:
            self._timeline.after(delay_seconds + self._rng.expovariate(1 / self._pause_seconds), choose)

    def _seconds(self, low: float) -> float:
        return self._share(low, max(low, self._lasting_seconds))

    def _share(self, low: float, high: float) -> float:
        """Return a random value that is more often low than high."""
        return low + (high - low) * self._rng.random() ** 2

    def _others(self, host: Host) -> list[str]:
        return [node_id for node_id in self._node_ids() if node_id != host.node_id]

    def _links_of(self, host: Host) -> list[Link]:
        return cuts.both_ways(host.node_id, self._others(host))

    def _isolate(self, host: Host) -> bool:
        return self._cut(self._links_of(host))

    def _split(self, host: Host) -> bool:
        return self._cut(cuts.split(self._rng, host.node_id, self._others(host)))

    def _cut_one_way(self, host: Host) -> bool:
        return self._cut(cuts.one_way(self._rng, host.node_id, self._others(host)))

    def _cut_link(self, host: Host) -> bool:
        return self._cut(cuts.single(self._rng, host.node_id, self._others(host)))
