"""Estimates of the memory that replicated data needs. They follow from its encoding, so they cover every kind."""

from collections.abc import Collection, Mapping
from itertools import islice
from typing import Final, NamedTuple

import msgspec

from nacos_core.replication import chunked_msgpack

_VALUE_BYTES: Final = 64
"""Memory of a Python object beyond its encoding, with its share of lists and indexes."""
_ITEM_BYTES: Final = {
    "configurations": 420,
    "lasting_configurations": 420,
    "persistent_instances": 900,
    "service_metadata": 60,
}
"""The same for an item in each store of the core."""
_SAMPLED_COUNT: Final = 32
_PLAIN: Final = (str, bytes, int, float, type(None))


class Footprint(NamedTuple):
    """The memory of the replicated state."""

    bytes_count: int = 0
    surplus_bytes: int = 0
    """The part of it that is old history of configurations."""
    configs_bytes: int = 0
    """Configurations with all their history."""


def of_state(stores: Mapping[str, tuple[int, int]], pieces: Mapping[str, object]) -> Footprint:
    """Return the memory of the stores, given with their bytes and items, and of the pieces of a snapshot."""
    sizes = {name: length + count * _ITEM_BYTES[name] for name, (length, count) in stores.items()}
    lasting_bytes = sizes.pop("lasting_configurations")
    whole_bytes = sum(sizes.values()) + sum(map(of_value, pieces.values()))
    return Footprint(whole_bytes, max(0, sizes["configurations"] - lasting_bytes), sizes["configurations"])


def of_value(value: object) -> int:
    """Return the memory of a value that msgpack can encode."""
    return chunked_msgpack.count_bytes(value) + _VALUE_BYTES * _count_values(value)


def _count_values(value: object) -> int:
    """Return the number of objects in a value. Of a long collection only a sample is counted."""
    if isinstance(value, _PLAIN):
        return 1
    if isinstance(value, msgspec.Struct):
        return 1 + sum(map(_count_values, msgspec.structs.astuple(value)))
    if not isinstance(value, Collection) or not value:
        return 1
    items = value.items() if isinstance(value, dict) else value
    sample = [_count_values(each) for each in islice(items, 0, None, len(value) // _SAMPLED_COUNT + 1)]
    return 1 + sum(sample) * len(value) // len(sample)
