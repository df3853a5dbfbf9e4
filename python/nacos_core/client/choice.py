"""The choice of an instance by weight and metadata. After each change of a service, a choice takes constant time."""

import random
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from typing import Any, Final

from nacos_core.common.addresses import strip_brackets
from nacos_core.common.shares import Share
from nacos_core.domain.naming.model import Instance, Service
from nacos_core.errors import SettingsError

Address = tuple[str, int]

_DERIVED_COUNT_MAX: Final = 64
_DRAWS_COUNT_MAX: Final = 8


class Pool:
    """The instances that may get calls. It never changes, so any thread may use it."""

    def __init__(
        self, instances: Iterable[Instance] = (), share: Share | None = None, withheld: Iterable[Instance] = ()
    ) -> None:
        self._share, self._withheld = share, tuple(withheld)
        self.instances = tuple(each for each in instances if each.healthy and each.enabled and each.weight > 0)
        self._derived: dict[Hashable, Any] = {}

    def __len__(self) -> int:
        return len(self.instances)

    @property
    def addresses(self) -> frozenset[Address]:
        """Return the addresses of the instances."""
        return self._derive("addresses", lambda: frozenset(map(address_of, self.instances)))

    @property
    def standby(self) -> Pool:
        """Return the withheld instances that get all calls once the server notices that the listed ones have failed."""
        is_ready = self._withheld and self._share and self._share.percent
        return self._derive("standby", lambda: Pool(self._withheld)) if is_ready else EMPTY

    def explain_withheld(self) -> str:
        """Return the end of a sentence about a service without instances, if a share withholds some."""
        return f"; the share {self._share} withholds {len(self._withheld)}" if self._withheld else ""

    def choose(self, rng: random.Random, skipped: Collection[Address] = ()) -> Instance | None:
        """Return a random instance by weight; None if there is none beside the few ``skipped`` addresses."""
        if not self.instances:
            return None
        table = self._derive("table", self._build_aliases)
        for _ in range(_DRAWS_COUNT_MAX):
            chance, own, other = table[int(rng.random() * len(table))]
            chosen = own if rng.random() < chance else other
            if not skipped or address_of(chosen) not in skipped:
                return chosen
        return Pool(each for each in self.instances if address_of(each) not in skipped).choose(rng)

    def having(self, metadata: Mapping[str, str] | None) -> Pool:
        """Return the instances with all these pairs. One index serves all values of the same keys.

        Pairs that name a side of the service's share also reach that side while it gets no other calls. Other pairs,
        such as a zone, must not revive a stopped version.
        """
        if not metadata:
            return self
        if self._withheld and self._share and _names_side(metadata, self._share):
            return self._derive("all", lambda: Pool((*self.instances, *self._withheld))).having(metadata)
        keys = tuple(sorted(metadata))

        def build_index() -> dict[tuple[str | None, ...], Pool]:
            groups: dict[tuple[str | None, ...], list[Instance]] = {}
            for each in self.instances:
                groups.setdefault(tuple(map(each.metadata.get, keys)), []).append(each)
            return {values: Pool(group) for values, group in groups.items()}

        return self._derive(("metadata", keys), build_index).get(tuple(metadata[key] for key in keys), EMPTY)

    def in_clusters(self, names: frozenset[str]) -> Pool:
        """Return the instances of these clusters. No name means all."""
        return self._filter(("clusters", names), lambda each: each.cluster in names) if names else self

    def without(self, addresses: frozenset[Address]) -> Pool:
        """Return the instances at other addresses."""
        return self._filter(("without", addresses), lambda it: address_of(it) not in addresses) if addresses else self

    def _filter(self, key: Hashable, is_wanted: Callable[[Instance], bool]) -> Pool:
        return self._derive(
            key, lambda: Pool(filter(is_wanted, self.instances), self._share, filter(is_wanted, self._withheld))
        )

    def _derive[Value](self, key: Hashable, build: Callable[[], Value]) -> Value:
        found: Value | None = self._derived.get(key)
        if found is None:
            if len(self._derived) >= _DERIVED_COUNT_MAX:
                self._derived = {}
            found = self._derived[key] = build()
        return found

    def _build_aliases(self) -> list[tuple[float, Instance, Instance]]:
        """Return slots of equal chance, each of which at most two instances share (Vose's alias method)."""
        mean = sum(each.weight for each in self.instances) / len(self.instances)
        sized = [(each.weight / mean, each) for each in self.instances]
        small, large = [it for it in sized if it[0] < 1], [it for it in sized if it[0] >= 1]
        table = []
        while small and large:
            (chance, own), (size, other) = small.pop(), large.pop()
            table.append((chance, own, other))
            rest = size + chance - 1
            (small if rest < 1 else large).append((rest, other))
        return table + [(1.0, each, each) for _, each in small + large]


EMPTY: Final = Pool()


def pool_of(service: Service) -> Pool:
    """Return the usable instances of a service."""
    return Pool(service.hosts, service.share, service.withheld)


def _names_side(metadata: Mapping[str, str], share: Share) -> bool:
    """Return whether all instances with these pairs are on the same side of a share."""
    is_other = any(metadata.get(name, value) != value for name, value in share.metadata.items())
    return is_other or share.matches(metadata)


def address_of(instance: Instance) -> Address:
    """Return host and port of an instance."""
    return strip_brackets(instance.ip), instance.port


def check_metadata(metadata: Mapping[str, str] | None) -> dict[str, str]:
    """Return a copy of the pairs by which instances are chosen. A number would match no instance."""
    if metadata is None:
        return {}
    if not isinstance(metadata, Mapping) or not all(isinstance(it, str) for pair in metadata.items() for it in pair):
        raise SettingsError(f"metadata must map str to str, as in {{'version': '2'}}, got {metadata!r}")
    return dict(metadata)
