"""Identity of a node: an id that is created once and stored in the data folder, and the number of its start."""

from collections.abc import Callable
from typing import TYPE_CHECKING

import msgspec

from nacos_core.errors import DECODING_ERRORS, StartError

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


def load_identity(
    storage: "Storage", random_bytes: Callable[[int], bytes], *, is_log_empty: bool, wall_ms: int = 0
) -> Identity:
    """Load the identity for the next start, or create a new one. It is durable when this returns.

    The incarnation follows ``wall_ms``. Otherwise an older copy of the file would repeat an incarnation, and the writes
    and instances of the node would pass for those of the past.

    Raises:
        StartError: the file is invalid, or the log belongs to another node.
    """
    try:
        known = msgspec.json.decode(storage.read(IDENTITY_FILE), type=Identity)
        seconds = wall_ms // 1000 - INCARNATION_EPOCH_SECONDS
        incarnation = max(known.incarnation + 1, seconds if seconds <= CLOCK_INCARNATION_MAX else 0)
        identity = msgspec.structs.replace(known, incarnation=incarnation)
    except FileNotFoundError:
        if not is_log_empty:  # a node with a new id is in none of the log's configurations and would wait for ever
            raise StartError(
                f"{storage.place} holds a log, but {IDENTITY_FILE}, which identifies its node, is missing: restore "
                "that file, or move the folder aside and start again"
            ) from None
        identity = Identity(random_bytes(NODE_ID_BYTES).hex(), 1)
    except (OSError, *DECODING_ERRORS) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise StartError(f"{storage.place / IDENTITY_FILE} cannot be read: {reason}") from None
    storage.replace(IDENTITY_FILE, msgspec.json.encode(identity))
    return identity


def remember(storage: "Storage", identity: Identity, **changes: object) -> Identity:
    """Store and return the identity with other values of some fields. It is durable when this returns."""
    identity = msgspec.structs.replace(identity, **changes)
    storage.replace(IDENTITY_FILE, msgspec.json.encode(identity))
    return identity


def check_log_is_there(storage: "Storage", identity: Identity, *, is_log_empty: bool) -> None:
    """Refuse to start if the log is missing.

    The node has lost its votes and acknowledged entries, so it must not continue under its id.

    Raises:
        StartError: the log is missing.
    """
    if identity.cluster_id and is_log_empty:
        raise StartError(
            f"{storage.place} is the folder of node {identity.node_id} of cluster {identity.cluster_id}, but its log "
            "is gone: move the folder aside and start again, and the node joins its cluster with a new id"
        )
