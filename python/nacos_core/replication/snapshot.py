"""The format of the state in snapshots: the stores of the core, and the pieces that the parts of features save.

It is a msgpack array. The pieces of version 0.1.0 have fixed places in it. All others follow in one map by name, unless
they have their default value: a feature that nobody uses leaves the bytes unchanged.
"""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, Protocol, TypeVar, runtime_checkable

import msgspec

from nacos_core.replication import chunked_msgpack, digests, versions
from nacos_core.replication.versions import SNAPSHOT_VERSION

if TYPE_CHECKING:
    from nacos_core import _core

Saved = TypeVar("Saved", bound=msgspec.Struct)

_ABSENT: Final = msgspec.Raw()
_UNCOMPARED: Final = ("member_versions", "version")
"""Pieces in which members may differ for a moment (``VersionState``)."""


@runtime_checkable
class Stored(Protocol[Saved]):
    """A part of the replicated state that snapshots contain."""

    saved_type: type[Saved]
    """Each field is a piece of the snapshot. It has a default, and a name that no other part uses."""

    def save(self) -> Saved:
        """Return the current state, unaffected by later changes."""

    def restore(self, saved: Saved) -> None:
        """Replace the state."""


class _Version(msgspec.Struct, array_like=True):
    version: int


class _Layout(msgspec.Struct, array_like=True):
    version: msgspec.Raw
    administrator: msgspec.Raw
    stores: memoryview
    namespaces: msgspec.Raw
    locks: msgspec.Raw = _ABSENT
    switches: msgspec.Raw = _ABSENT
    quota_defaults: msgspec.Raw = _ABSENT
    quotas: msgspec.Raw = _ABSENT
    accounts: msgspec.Raw = _ABSENT
    by_name: dict[str, msgspec.Raw] = {}


_PLACED: Final = _Layout.__struct_fields__[:-1]


class Frozen:
    """The state at one moment. A worker thread encodes it while the state continues to change."""

    def __init__(self, stores: "_core.Frozen", saved: Iterable[msgspec.Struct]) -> None:
        self.stores = stores
        self.pieces: dict[str, Any] = {}
        for each in saved:
            default = type(each)()
            for name, value in msgspec.structs.asdict(each).items():
                if name in _PLACED or value != getattr(default, name):
                    self.pieces[name] = value

    def encode(self) -> bytes:
        """Return the bytes for ``decode``."""
        rest = {**self.pieces, "stores": memoryview(self.stores.encode())}
        placed = [rest.pop(name) for name in _PLACED]
        return chunked_msgpack.encode_array([*placed, rest] if rest else placed, _PLACED.index("stores"))

    def digests(self) -> dict[str, bytes]:
        """Return a digest of each store and piece, by name, for comparisons between members. This is slow too."""
        compared = {name: value for name, value in self.pieces.items() if name not in _UNCOMPARED}
        return self.stores.digests() | {name: digests.digest(value) for name, value in compared.items()}


def decode(data: bytes | memoryview, types: Sequence[type[msgspec.Struct]]) -> tuple[memoryview, list[msgspec.Struct]]:
    """Return the stores of the core, and a value of each type.

    Raises:
        ValueError: the snapshot is invalid, or has a version or a piece that this program does not know.
    """
    version = msgspec.msgpack.decode(data, type=_Version).version
    if version - 1 > versions.VERSION:
        raise ValueError(versions.explain_too_old(version - 1))
    if version < SNAPSHOT_VERSION:
        raise ValueError(f"the state has version {version}, this program reads {SNAPSHOT_VERSION}")
    layout = msgspec.msgpack.decode(data, type=_Layout)
    pieces = {name: getattr(layout, name) for name in _PLACED if name != "stores"} | layout.by_name
    saved = []
    for kind in types:
        found = [(each, pieces.pop(each.name, _ABSENT)) for each in msgspec.structs.fields(kind)]
        saved.append(kind(**{each.name: msgspec.msgpack.decode(raw, type=each.type) for each, raw in found if raw}))
    if pieces:
        raise ValueError(f"the state has data of a newer version: {', '.join(sorted(pieces))}")
    return layout.stores, saved
