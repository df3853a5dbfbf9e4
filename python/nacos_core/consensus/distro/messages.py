"""Messages between nodes about service registrations. The transport adds the sender.

Batches, digests, versions and keys are bytes that only the Rust core reads and validates.
"""

from typing import Annotated, Final, Literal, TypeAlias, get_args

import msgspec

from nacos_core.consensus.distro.limits import DISTRO_LEAVES_COUNT, DISTRO_NODES_COUNT
from nacos_core.consensus.peers.declarations import Notice

Number: TypeAlias = Annotated[int, msgspec.Meta(ge=0, le=2**62)]
"""An incarnation, a revision or a count."""

type Parent = Annotated[int, msgspec.Meta(ge=-1, lt=DISTRO_NODES_COUNT)]
"""Parent of a group of digests in the digest tree: -1 is the root, the others are inner nodes."""

Leaf: TypeAlias = Annotated[int, msgspec.Meta(ge=0, lt=DISTRO_LEAVES_COUNT)]
type Parents = Annotated[tuple[Parent, ...], msgspec.Meta(max_length=DISTRO_NODES_COUNT)]
type Leaves = Annotated[tuple[Leaf, ...], msgspec.Meta(max_length=DISTRO_LEAVES_COUNT)]
type Digest = Annotated[bytes, msgspec.Meta(min_length=16, max_length=16)]
Status: TypeAlias = Literal["starting", "serving"]


class Message(msgspec.Struct, frozen=True, array_like=True, tag_field="message", gc=False):
    """Base of all messages."""


class Report(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The members that a node hears directly. Its later reports have higher numbers."""

    node_id: str
    incarnation: Number
    number: Number
    hears: tuple[str, ...]


class Heartbeat(Message, frozen=True, tag="d-beat"):
    """A sign of life.

    ``status`` is ``starting`` until the sender has loaded and serves clients. ``revision`` is that of its records.
    ``clock_ms`` is its monotonic clock, which has no meaning on other nodes. ``is_current`` is false while the sender
    sees no majority or catches up. Version 0.1.0 neither sends nor reads it, nor ``reports``. ``saved_ms`` is the time
    at which a starting sender last saved the records in an earlier run; 0 if it has none, and before 0.3.0.
    """

    incarnation: Number
    status: Status
    revision: Number
    clock_ms: Number
    is_current: bool = True
    reports: tuple[Report, ...] = ()
    saved_ms: Number = 0


class Leaving(Message, frozen=True, tag="d-leave"):
    """The last message of a node that shuts down.

    Its clients reconnect elsewhere, so its records are kept for the grace period.
    """

    incarnation: Number


class Changes(Message, frozen=True, tag="d-changes"):
    """Complete records. The receiver applies each one only if it is newer than its copy.

    ``is_response`` marks newer versions returned by the receiver of other changes. No response follows.
    """

    batch: bytes
    is_response: bool = False


class Verify(Message, frozen=True, tag="d-verify"):
    """A summary of the sender's own records, including all changes sent before."""

    incarnation: Number
    revision: Number
    records: Number
    instances: Number
    digest: Digest


class Verified(Message, frozen=True, tag="d-verified"):
    """A confirmation that the sender's copy equals the receiver's records at this revision."""

    incarnation: Number
    revision: Number


class DigestsWanted(Message, frozen=True, tag="d-digests?"):
    """A request to the owner for the digests below these parents."""

    incarnation: Number
    parents: Parents


class Digests(Message, frozen=True, tag="d-digests"):
    """The owner's digests below each of the parents, in order."""

    incarnation: Number
    parents: Parents
    digests: bytes


class VersionsWanted(Message, frozen=True, tag="d-versions?"):
    """A request to the owner for keys and versions of the records in these leaves."""

    incarnation: Number
    leaves: Leaves


class Versions(Message, frozen=True, tag="d-versions"):
    """The complete list of the owner's records in these leaves. Records that are not in it no longer exist."""

    incarnation: Number
    leaves: Leaves
    versions: bytes


class RecordsWanted(Message, frozen=True, tag="d-records?"):
    """A request to the owner for the records with these keys, which are in the leaves last compared."""

    incarnation: Number
    leaves: Leaves
    keys: bytes


class RecordsSent(Message, frozen=True, tag="d-records"):
    """The requested records. They may include records that another node has adopted."""

    incarnation: Number
    leaves: Leaves
    batch: bytes


DirectMessage: TypeAlias = (
    Heartbeat
    | Leaving
    | Changes
    | Verify
    | Verified
    | DigestsWanted
    | Digests
    | VersionsWanted
    | Versions
    | RecordsWanted
    | RecordsSent
)
MESSAGES: Final[tuple[type[msgspec.Struct], ...]] = get_args(DirectMessage)
"""The messages that all versions understand."""


class Relayed(Notice, frozen=True, tag_field="message", tag="distro.relayed", gc=False):
    """A message on a detour. ``path`` has the members after the receiver; the last one handles the message."""

    origin_id: str
    path: tuple[str, ...]
    content: DirectMessage


DistroMessage: TypeAlias = DirectMessage | Relayed


class Load(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="d-load", gc=False):
    """A request of a starting node for the records of all owners after a cursor; b"" is the start."""

    after: bytes


class Page(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", tag="d-page", gc=False):
    """A page of records, and the cursor of the next page; b"" is the end."""

    batch: bytes
    next: bytes


REQUESTS: Final = (Load,)
RESPONSES: Final = (Page,)
