"""Input events of the machine."""

from typing import TypeAlias

import msgspec

from nacos_core.consensus.distro.messages import DistroMessage, Page


class Sites(msgspec.Struct, frozen=True):
    """The site of this node and the other one. Names are empty if there is no such site."""

    own: str = ""
    other: str = ""
    far_ids: frozenset[str] = frozenset()
    """The members of the other site."""
    is_standby: bool = False


class MembersListed(msgspec.Struct, frozen=True):
    """The current members, including this node unless it was removed. Majorities are counted among ``voters``."""

    node_ids: tuple[str, ...]
    voters: tuple[str, ...]
    sites: Sites = Sites()


class Linked(msgspec.Struct, frozen=True):
    """A connection to a member was established."""

    node_id: str


class Unlinked(msgspec.Struct, frozen=True):
    """The connection to a member was lost, possibly with messages that were already sent."""

    node_id: str


class PeersStopped(msgspec.Struct, frozen=True):
    """The members whose processes have certainly ended. All others may run, even if they are silent."""

    node_ids: frozenset[str]


class Received(msgspec.Struct, frozen=True):
    """A message from another node."""

    sender_id: str
    message: DistroMessage


class Receiving(msgspec.Struct, frozen=True):
    """Bytes of a long message arrive from another node. Its heartbeats wait behind them."""

    sender_id: str


class Refusing(msgspec.Struct, frozen=True):
    """This node stops serving clients although it has loaded, or serves them again."""

    is_refusing: bool


class OwnChanges(msgspec.Struct, frozen=True):
    """Records of this node may have changed."""


class PageCame(msgspec.Struct, frozen=True):
    """The response to ``RequestPage``."""

    number: int
    page: Page


class PageRefused(msgspec.Struct, frozen=True):
    """``RequestPage`` has failed."""

    number: int


class Tick(msgspec.Struct, frozen=True):
    """``Machine.deadline`` has been reached."""


class Stopping(msgspec.Struct, frozen=True):
    """This node is about to shut down gracefully."""


Event: TypeAlias = (
    MembersListed
    | Linked
    | Unlinked
    | PeersStopped
    | Received
    | Receiving
    | Refusing
    | OwnChanges
    | PageCame
    | PageRefused
    | Tick
    | Stopping
)
