"""Output actions of the machine, to be executed in this order."""

from typing import TypeAlias

import msgspec

from nacos_core.consensus.distro.members import Liveness
from nacos_core.consensus.distro.messages import DistroMessage


class Send(msgspec.Struct, frozen=True):
    """Send a message. It may be lost, but messages to one node never overtake each other."""

    to: str
    message: DistroMessage


class Save(msgspec.Struct, frozen=True):
    """Write changed records to disk, for a start at which no other member can supply them."""

    batch: bytes


class RequestPage(msgspec.Struct, frozen=True):
    """Request a page of records from a member, then report ``PageCame`` or ``PageRefused`` with the same number."""

    to: str
    number: int
    after: bytes


class Serve(msgspec.Struct, frozen=True):
    """Start to serve clients and notify subscribers: loading has finished."""

    reason: str
    is_loaded: bool = True
    """False: no member has supplied the records. Restore those that the last run has saved, before anything else."""


class ListsChanged(msgspec.Struct, frozen=True):
    """Records of other nodes were applied, adopted or dropped. Notify the subscribers if this node serves clients."""


class MemberChanged(msgspec.Struct, frozen=True):
    """The liveness of a member has changed."""

    node_id: str
    liveness: Liveness


class RouteChanged(msgspec.Struct, frozen=True):
    """Messages to a member now pass through these members; none: they are sent directly."""

    node_id: str
    detour: tuple[str, ...]


class SiteChanged(msgspec.Struct, frozen=True):
    """The other site has fallen silent, or answers again."""

    site: str
    is_cut_off: bool


class OwnerDeparted(msgspec.Struct, frozen=True):
    """Records of a departed owner were dropped after the grace period."""

    node_id: str
    incarnation: int
    records: int


class OwnerForgotten(msgspec.Struct, frozen=True):
    """No records of a departed owner are left."""

    node_id: str
    incarnation: int


Effect: TypeAlias = (
    Send
    | Save
    | RequestPage
    | Serve
    | ListsChanged
    | MemberChanged
    | RouteChanged
    | SiteChanged
    | OwnerDeparted
    | OwnerForgotten
)
