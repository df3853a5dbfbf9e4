"""The format of the state in snapshots: the stores of the core, and the pieces that the parts of features save.

It is a msgpack array. The pieces of version 0.1.0 have fixed places in it. All others follow in one map by name, unless
they have their default value: a feature that nobody uses leaves the bytes unchanged.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, Protocol, runtime_checkable

import msgspec

from nacos_core.replication import chunked_msgpack, digests, footprint, versions
from nacos_core.replication.stream import Stream
from nacos_core.replication.versions import SNAPSHOT_VERSION

if TYPE_CHECKING:
    from nacos_core import _core


_BEFORE_STORES: Final = ("version", "administrator")
_AFTER_STORES: Final = ("namespaces", "locks", "switches", "quota_defaults", "quotas", "accounts")
_PLACED: Final = (*_BEFORE_STORES, *_AFTER_STORES)
_REQUIRED_COUNT: Final = len(_BEFORE_STORES) + 2
"""The oldest snapshots end after the stores and the namespaces."""
_UNCOMPARED: Final = ("member_versions", "version")
"""Pieces in which members may differ for a moment (``VersionState``)."""


@runtime_checkable
class Stored[Saved: msgspec.Struct](Protocol):
    """A part of the replicated state that snapshots contain."""

    saved_type: type[Saved]
    """Each field is a piece of the snapshot. It has a default, and a name that no other part uses."""

    def save(self) -> Saved:
        """Return the current state, unaffected by later changes."""

    def restore(self, saved: Saved) -> None:
        """Replace the state."""


class Frozen:
    """The state at one moment. A worker thread encodes it while the state continues to change."""

    def __init__(self, stores: _core.Frozen, saved: Iterable[msgspec.Struct]) -> None:
        self.stores = stores
        self.pieces: dict[str, Any] = {}
        for each in saved:
            default = type(each)()
            for name, value in msgspec.structs.asdict(each).items():
                if name in _PLACED or value != getattr(default, name):
                    self.pieces[name] = value

    def encode(self) -> bytes:
        """Return the bytes of ``stream`` at once."""
        return bytes(self.stream())

    def stream(self) -> Stream:
        """Return the bytes for ``read``. This call and the reads from its result are slow."""
        rest = dict(self.pieces)
        before, after = [rest.pop(name) for name in _BEFORE_STORES], [rest.pop(name) for name in _AFTER_STORES]
        return chunked_msgpack.encode_array(before, Stream(*self.stores.pieces()), [*after, rest] if rest else after)

    def measure(self) -> footprint.Footprint:
        """Return the memory that the state needs. This is slow too."""
        return footprint.of_state(self.stores.measure(), self.pieces)

    def digests(self) -> dict[str, bytes]:
        """Return a digest of each store and piece, by name, for comparisons between members. This is slow too."""
        compared = {name: value for name, value in self.pieces.items() if name not in _UNCOMPARED}
        return self.stores.digests() | {name: digests.digest(value) for name, value in compared.items()}


def read(
    data: Stream, types: Sequence[type[msgspec.Struct]], restore_stores: Callable[[Stream], None]
) -> list[msgspec.Struct]:
    """Pass the stores of the core to ``restore_stores``, and return a value of each type.

    Raises:
        ValueError: the snapshot is invalid, or has a version or a piece that this program does not know.
    """
    kinds = {each.name: each.type for kind in types for each in msgspec.structs.fields(kind)}
    count = chunked_msgpack.read_length(data, "array")
    version = chunked_msgpack.read_value(data, int)
    if version - 1 > versions.VERSION:
        raise ValueError(versions.explain_too_old(version - 1))
    if version < SNAPSHOT_VERSION:
        raise ValueError(f"the state has version {version}, this program reads {SNAPSHOT_VERSION}")
    if count < _REQUIRED_COUNT:
        raise ValueError(f"the state has {count} parts instead of at least {_REQUIRED_COUNT}")
    pieces: dict[str, Any] = {"version": version}

    def read_pieces(names: Iterable[str]) -> None:
        for name in names:
            pieces[name] = chunked_msgpack.read_value(data, kinds.get(name, msgspec.Raw))

    read_pieces(_BEFORE_STORES[1:])
    restore_stores(data.take(chunked_msgpack.read_length(data, "bytes")))
    after_count = count - len(_BEFORE_STORES) - 1
    read_pieces(_AFTER_STORES[:after_count])
    if after_count > len(_AFTER_STORES):
        read_pieces(chunked_msgpack.read_value(data, str) for _ in range(chunked_msgpack.read_length(data, "map")))
    if unknown := pieces.keys() - kinds.keys():
        raise ValueError(f"the state has data of a newer version: {', '.join(sorted(unknown))}")
    return [kind(**{name: pieces[name] for name in kind.__struct_fields__ if name in pieces}) for kind in types]
