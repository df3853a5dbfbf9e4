"""Locks, their owners and their waiters, as the log and snapshots contain them."""

from typing import Final, Literal, TypeAlias

import msgspec

from nacos_core.common.lock_keys import LEADER_PREFIX

MUTEX: Final = "NACOS_LOCK"
"""The type of lock that needs no owner and is not re-entrant."""
REENTRANT: Final = "REENTRANT"
NON_REENTRANT: Final = "NON_REENTRANT"
KINDS: Final = (MUTEX, REENTRANT, NON_REENTRANT)

Name: TypeAlias = tuple[str, str]
"""Type and key of a lock."""


class Link(msgspec.Struct, frozen=True, array_like=True, order=True, gc=False):
    """The connection of a client, unique in the cluster and in time."""

    node_id: str
    incarnation: int
    connection: int


class Claimant(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A client, or one of its threads, that holds a lock or wants it."""

    name: str
    """Chosen by the client. Empty: only the connection identifies it."""
    user: str
    address: str
    link: Link | None
    """None: the connection was lost through no fault of the client, which may come back."""

    @property
    def identity(self) -> tuple[str, str | Link | None]:
        """The common part of all requests of this claimant. Another user cannot take its name."""
        return self.user, self.name or self.link

    @property
    def is_leader(self) -> bool:
        """Return whether it stands for leader. A leader may be at work until its lease ends."""
        return self.name.startswith(LEADER_PREFIX)


class Lock(msgspec.Struct, frozen=True, array_like=True):
    """A lock that is held, or has expired and was not deleted yet."""

    key: str
    token: int
    """Index of the log entry that acquired it. Later owners get higher tokens (a fencing token)."""
    expires_ms: int
    owner: str = ""
    """User and address of the client that acquired it; empty if unknown."""
    since_ms: int = 0

    @property
    def name(self) -> Name:
        """Type and key."""
        return MUTEX, self.key


class ClaimedLock(Lock, frozen=True, kw_only=True):
    """A lock that knows its claimant, and ends with the connection of the claimant."""

    kind: str
    claimant: Claimant
    count: int = 1
    """Acquisitions that were not released yet. 0: another client has released the lock of a leader, which must stop."""
    last_request: str = ""
    """Identifies the request that has last changed ``count``; empty if nothing does."""
    earlier_links: tuple[Link, ...] = ()
    """Other connections of the claimant that have not ended. The lock ends with the last one, because the latest
    request in the log may be an old one, which a stalled member has kept while the client moved on."""

    @property
    def name(self) -> Name:
        """Type and key."""
        return self.kind, self.key


class Waiter(msgspec.Struct, frozen=True, array_like=True):
    """A claimant in the queue of a lock."""

    name: Name
    claimant: Claimant
    ticket: int
    """Index of the log entry with which it has joined the queue."""
    since_ms: int
    until_ms: int


class LockResult(msgspec.Struct, frozen=True, array_like=True):
    """The outcome of a request of a claimant."""

    status: Literal["done", "waiting", "taken", "own", "absent"]
    """taken: another claimant has the lock, or its turn. own: the claimant cannot acquire its own lock again."""
    token: int = 0
    count: int = 0
    position: int = -1
    """In the queue, from 0."""

    def encode(self) -> str:
        """Return it as the outcome of a command."""
        return msgspec.json.encode(self).decode()

    @staticmethod
    def decode(outcome: object) -> LockResult:
        """Read the outcome of a command."""
        assert isinstance(outcome, str), "the commands of claimants return an encoded verdict"
        return msgspec.json.decode(outcome, type=LockResult)


def owner_name(user: str, address: str) -> str:
    """Return the owner that is stored with a lock. ``user`` is empty without authentication."""
    return f"{user} ({address})" if user else address
