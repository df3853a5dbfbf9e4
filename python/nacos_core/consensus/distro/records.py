"""Interface to the records in the Rust core."""

from collections.abc import Sequence
from typing import Protocol


class Owner(Protocol):
    """One incarnation of a node, and the state of its records here."""

    @property
    def node_id(self) -> str:
        """Id of the node."""

    @property
    def incarnation(self) -> int:
        """Incarnation of the node."""

    @property
    def records(self) -> int:
        """Number of publications, without removals."""

    @property
    def instances(self) -> int:
        """Number of instances in these publications."""

    @property
    def digest(self) -> bytes:
        """Digest of these publications, 16 bytes."""

    @property
    def revision(self) -> int:
        """The newest revision known here."""


class Publisher(Protocol):
    """A client that publishes instances of a service."""

    @property
    def node_id(self) -> str:
        """Id of the owner."""

    @property
    def incarnation(self) -> int:
        """Incarnation of the owner."""

    @property
    def kind(self) -> str:
        """``connection`` or ``address``."""

    @property
    def publisher(self) -> str:
        """The number of the connection, or ip:port."""

    @property
    def epoch(self) -> int:
        """Number of ownership changes."""

    @property
    def revision(self) -> int:
        """The owner's revision at the last change."""

    @property
    def published_ms(self) -> int | None:
        """Wall-clock time of the registration; None: no node owns it any more."""

    @property
    def last_beat_ms(self) -> int | None:
        """Wall-clock time of the last beat; None: it sends no beats, or sends them to another node."""

    @property
    def instances(self) -> int:
        """Number of published instances."""

    @property
    def hidden(self) -> int:
        """Number of its instances that are not listed because another client has published them since."""


class Applied(Protocol):
    """The result of applying a batch."""

    @property
    def applied(self) -> int:
        """Number of records that were newer than the copy here."""

    @property
    def older(self) -> int:
        """Number of records that were not newer."""

    @property
    def ours(self) -> bytes:
        """This node's newer versions, to be sent back; b"": none."""


class Differences(Protocol):
    """Differences between the copy of an owner's records and the owner's own list."""

    @property
    def wanted(self) -> bytes:
        """Keys to request from the owner."""

    @property
    def wanted_count(self) -> int:
        """Number of these keys."""

    @property
    def surplus(self) -> int:
        """Number of records here that the owner does not have."""


class Records(Protocol):
    """The records of a node, implemented by the core's hub, and by dictionaries in tests.

    All methods raise ValueError for invalid bytes, without having changed anything.
    """

    def take_changes(self, bytes_max: int) -> bytes | None:
        """Return the newest state of own records that changed since the last call, or None if there are none.

        A batch below ``bytes_max`` contains all of them.
        """

    def apply(self, batch: bytes, now_ms: int) -> Applied:
        """Apply each record that is newer than the copy here."""

    def owners(self) -> Sequence[Owner]:
        """Return this incarnation of this node first, then all other owners with records, by id and incarnation."""

    def digests(self, node_id: str, incarnation: int, parent: int) -> bytes:
        """Return the digests below the root (-1) or one of its nodes, 16 bytes each."""

    def versions(self, node_id: str, incarnation: int, leaves: list[int]) -> bytes:
        """Return keys and versions of the records in these leaves."""

    def differences(self, node_id: str, incarnation: int, leaves: list[int], theirs: bytes) -> Differences:
        """Compare the copy with the owner's ``versions``."""

    def fetch(self, node_id: str, incarnation: int, wanted: bytes) -> bytes:
        """Return the records with these keys as a batch."""

    def drop_surplus(self, node_id: str, incarnation: int, leaves: list[int], theirs: bytes, now_ms: int) -> int:
        """Drop records that the owner does not have, and return their number."""

    def load(self, after: bytes, bytes_max: int) -> tuple[bytes, bytes]:
        """Return a batch of records of all owners after a cursor, and the next cursor. b"" is the start and the end."""

    def adopt(self, node_id: str, incarnation: int, now_ms: int) -> int:
        """Take over those addresses of an owner for which this node is responsible, and return their number."""

    def drop_owner(self, node_id: str, incarnation: int, now_ms: int, *, with_addresses: bool = False) -> int:
        """Drop the connections of an owner, or all its records, and return the number of records."""

    def drop_replaced(self, node_id: str, incarnation: int, now_ms: int) -> int:
        """Drop publications of an earlier incarnation that were all registered again, and return their number."""

    def set_members(self, node_ids: Sequence[str], *, own_id: str) -> None:
        """Set the nodes that share the responsibility for addresses; none: this node is responsible for all."""

    def set_present(self, owners: Sequence[tuple[str, int]]) -> None:
        """Report the other owners that answer, by id and incarnation. Operators may remove instances of the rest."""

    def set_ended(self, node_ids: Sequence[str]) -> None:
        """Report the members that count as ended. Clients of this node may deregister their instances."""

    def note_answer(self, node_id: str, incarnation: int, now_ms: int) -> None:
        """Report that an owner has answered, so that no client that came earlier deregisters its instances."""

    def note_goodbye(self, node_id: str, incarnation: int) -> None:
        """Report that an owner has stopped in order. Its clients have left it shortly before."""

    def set_sites(
        self, names: tuple[str, str], far_members: Sequence[tuple[str, int]], *, is_standby: bool, is_cut_off: bool
    ) -> None:
        """Set the own and the other site, and for each far member its newest incarnation that is out of reach."""

    def forget_removals(self, now_ms: int, up_to_revision: int) -> int:
        """Forget own removals up to a revision that all members know, and old removals of other nodes."""

    def report_state(self, is_current: bool, now_ms: int, valid_ms: int) -> None:
        """Report whether instances may expire. Without a new report within ``valid_ms``, this node counts as paused."""

    def set_pause_grace(self, grace_ms: int) -> None:
        """Set for how long, from the start of a pause, the instances of clients that have left during it are kept."""

    def excuse_beats(self, now_ms: int) -> None:
        """Do not count missing heartbeats until two heartbeat intervals after ``now_ms``."""

    def has_overdue(self, now_ms: int) -> bool:
        """Return whether own records would have expired if this node had been current."""

    def leave(self) -> None:
        """Stop recording changes."""
