"""Interfaces that faults use, for every kind of simulated node."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.replica import Replica
from simulation.disks import Disk
from simulation.timeline import Timeline


class Links(Protocol):
    """The simulated network."""

    def cut(self, sender_id: str, receiver_id: str) -> None:
        """Drop all messages in this direction."""

    def slow(self, sender_id: str, receiver_id: str, extra_seconds: float) -> None:
        """Delay messages by up to ``extra_seconds``."""

    def lose(self, sender_id: str, receiver_id: str, share: float) -> None:
        """Lose this share of the messages."""

    def mend(self, sender_id: str, receiver_id: str) -> None:
        """Remove all faults of the link."""

    def remove_faults(self) -> None:
        """Remove all faults and lose no more messages."""


class Process(Protocol):
    """A running node."""

    stalled_until: float

    @property
    def node_id(self) -> str:
        """Return the node id, which is stored on the disk."""

    @property
    def host(self) -> Host:
        """Return the host of the process."""

    @property
    def replica(self) -> Replica:
        """Return the Raft replica of the node."""

    @property
    def log(self) -> Log:
        """Return the open log."""

    def peer_lost(self, node_id: str) -> None:
        """Handle the loss of the connection to a peer."""


class Host(Protocol):
    """A machine with its disk."""

    wall_offset_ms: int
    incarnation: int
    is_damaged: bool
    """The disk is lost, and the host never starts again."""

    @property
    def node_id(self) -> str:
        """Return the node id, which is stored on the disk."""

    @property
    def timeline(self) -> Timeline:
        """Return the source of simulated time."""

    @property
    def disk(self) -> Disk:
        """Return the disk, which survives the process."""

    @property
    def process(self) -> Process | None:
        """Return the running process; None if there is none."""

    def crash(self, *, is_power_cut: bool) -> None:
        """End the process at once."""

    def copy_folder(self) -> Callable[[], None]:
        """Copy the data folder of the running node. Return a function that puts the copy back after a stop."""


class Cluster(Protocol):
    """All hosts of a cluster, and their operator."""

    lost_ids: set[str]

    @property
    def timeline(self) -> Timeline:
        """Return the source of simulated time."""

    @property
    def links(self) -> Links:
        """Return the links between the hosts."""

    @property
    def hosts(self) -> Mapping[str, Any]:
        """Return the hosts by node id, in a defined order."""

    @property
    def tasks(self) -> Sequence[object]:
        """Return the membership changes that the operator still has to make."""

    def leader(self) -> Any:
        """Return the process of the leader; None if there is none."""

    def members(self) -> Sequence[Any]:
        """Return the processes of the members."""

    def has_one_leader(self) -> bool:
        """Return whether all members follow one leader."""

    def describe(self) -> str:
        """Return the state of the cluster, for an error."""

    def configuration(self) -> Configuration | None:
        """Return the leader's configuration if it is committed."""

    def may_lose(self, node_id: str) -> bool:
        """Return whether the node may lose its disk or be removed without the loss of a majority."""

    def may_roll_back(self, node_id: str, last_index: int, term: int) -> bool:
        """Return whether a stopped node may forget its log, which ends at ``last_index``, and its votes."""

    def roll_back(self, node_id: str, restore: Callable[[], None]) -> None:
        """Put an earlier copy of its folder back."""

    def restart_later(self, host: Any, delay_seconds: float) -> None:
        """Restart a host after a delay."""

    def replace(self, host: Any) -> None:
        """Replace a node with a lost disk."""

    def grow(self, *, is_learner: bool) -> None:
        """Add a node."""

    def shrink(self, node_id: str) -> None:
        """Remove a node."""

    def move(self, node_id: str) -> None:
        """Give a node another address."""
