"""Identity of a node: an id that is created once and stored in the data folder, and the number of its start."""

import zlib
from collections.abc import Callable
from typing import TYPE_CHECKING

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import FolderDamaged, StartError

if TYPE_CHECKING:
    from nacos_core.system.storage import Storage

IDENTITY_FILE = "node.json"
NODE_ID_BYTES = 6
INCARNATION_EPOCH_SECONDS = 1_600_000_000
CLOCK_INCARNATION_MAX = 1_000_000_000
"""A clock that gives more is ignored: ids of reads leave 30 bits for the incarnation."""


class Identity(msgspec.Struct, frozen=True):
    """The identity of a node. The id never changes, while the address may."""

    node_id: str
    incarnation: int = msgspec.field(name="boot")
    """Increases with each start, so that messages of earlier starts can be recognized."""
    cluster_id: str = ""
    """Empty until the node belongs to a cluster, which may consist of this node alone."""
    has_joined: bool = False
    """Whether the node certainly is or was a member. If a configuration does not contain such a node, it was removed
    and does not ask to join again. Without the flag it may ask again, because its addition may have been lost with a
    leader.
    """
    has_other_history: bool = False
    """Its log has committed entries that a leader has contradicted. It takes no part in that cluster any more."""
    peers: tuple[str, ...] = ()
    """The other members as in ``--cluster``, for a start at which the log cannot name them."""
    replaced_by: str = ""
    """The address of a member of the cluster that was recovered from this node's. It also has another history then."""
    checksum: int | None = None
    """Of all other fields in the file. Versions before 0.4.0 drop it, and their logs have no witness."""


def read_identity(storage: Storage) -> Identity | None:
    """Return the stored identity; None if there is no file.

    Raises:
        FolderDamaged: the file is damaged.
        StartError: this process may not read it.
    """
    file = storage.place / IDENTITY_FILE
    try:
        fields = msgspec.json.decode(storage.read(IDENTITY_FILE), type=dict[str, object])
        identity = msgspec.convert(fields, Identity)
    except FileNotFoundError:
        return None
    except PermissionError as error:
        raise StartError(f"{file} cannot be read: {error.strerror}") from None
    except (OSError, *DECODING_ERRORS) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise FolderDamaged(f"{file} cannot be read: {reason}") from None
    if identity.checksum not in (None, _compute_checksum(fields)):
        raise FolderDamaged(f"{file} is damaged: its checksum does not match")
    return identity


def load_identity(
    storage: Storage, random_bytes: Callable[[int], bytes], *, is_log_empty: bool, wall_ms: int = 0
) -> Identity:
    """Load the identity for the next start, or create a new one. It is durable when this returns.

    The incarnation follows ``wall_ms``. Otherwise an older copy of the file would repeat an incarnation, and the writes
    and instances of the node would pass for those of the past.

    Raises:
        FolderDamaged: the file is damaged, or is missing beside a log.
    """
    if (known := read_identity(storage)) is not None:
        seconds = wall_ms // 1000 - INCARNATION_EPOCH_SECONDS
        incarnation = max(known.incarnation + 1, seconds if seconds <= CLOCK_INCARNATION_MAX else 0)
        return remember(storage, known, incarnation=incarnation)
    if not is_log_empty:  # a node with a new id is in none of the log's configurations and would wait for ever
        raise FolderDamaged(f"{storage.place} holds a log, but {IDENTITY_FILE}, which identifies its node, is missing")
    return remember(storage, Identity(random_bytes(NODE_ID_BYTES).hex(), 1))


def remember(storage: Storage, identity: Identity, **changes: object) -> Identity:
    """Store and return the identity with other values of some fields. It is durable when this returns."""
    identity = msgspec.structs.replace(identity, **changes)
    identity = msgspec.structs.replace(identity, checksum=_compute_checksum(msgspec.to_builtins(identity)))
    storage.replace(IDENTITY_FILE, msgspec.json.encode(identity))
    return identity


def check_log_is_there(storage: Storage, identity: Identity, *, is_log_empty: bool) -> None:
    """Refuse to start if the log is missing.

    The node has lost its votes and acknowledged entries, so it must not continue under its id.

    Raises:
        FolderDamaged: the log is missing.
    """
    if identity.cluster_id and is_log_empty:
        raise FolderDamaged(
            f"{storage.place} is the folder of node {identity.node_id} of cluster {identity.cluster_id}, but its log "
            "is gone"
        )


def _compute_checksum(fields: dict[str, object]) -> int:
    """Include the fields of newer versions, so that the way back finds no damage."""
    others = {name: value for name, value in fields.items() if name != "checksum"}
    return zlib.crc32(msgspec.json.encode(others, order="sorted"))
