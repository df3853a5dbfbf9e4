"""Adds the lineage to the messages of Raft, and keeps those of untrusted eras from the replica."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final

from nacos_core.consensus.peers.declarations import Notice
from nacos_core.consensus.raft.eras import era_of
from nacos_core.consensus.raft.messages import ReplicaMessage, RequestVote
from nacos_core.consensus.sites.lineage import Lineage, is_trusted
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.raft.replica import Replica

REPORTED_SECONDS: Final = 10.0
"""How long a trouble outlasts the last ignored message."""


class WithLineage(Notice, frozen=True, tag="sites.raft"):
    """A message of Raft from a member that knows of a forced promotion."""

    lineage: Lineage
    message: ReplicaMessage


class EraRefused(Notice, frozen=True, tag="sites.era-refused"):
    """The answer to a message that was ignored because of its lineage."""


class EraGuard:
    """The guard of one replica.

    Args:
        name_of: returns the address of a connected node.
        clock: returns the time in seconds.
    """

    def __init__(self, replica: Replica, name_of: Callable[[str], str], clock: Callable[[], float]) -> None:
        self._state, self._log = replica.machine.state, replica.log
        self._name_of = name_of
        self._clock = clock
        self._log_end = (self._log.last_term, self._log.last_index)
        self._ignored: dict[str, tuple[str, float]] = {}
        """By the id of a node: its address, and when this member last ignored it."""
        self._ignoring: dict[str, tuple[str, float]] = {}
        """The same for the nodes that ignore this member."""

    def find_lineage(self) -> Lineage | None:
        """Return the lineage for the messages of this member; None if they need none."""
        return self._describe() if era_of(self._log.term) else None

    def admits(self, sender_id: str, message: ReplicaMessage, theirs: Lineage | None) -> bool:
        """Return whether the replica may get a message. ``theirs`` is None in the first era."""
        if theirs is None and not self._has_later_era(message):
            return True
        own, configuration = self._describe(), self._state.configuration
        if own is None or configuration is None:
            return True
        if theirs is None:
            is_admitted = sender_id in configuration.node_ids
        else:
            is_admitted = is_trusted(configuration, own, sender_id, theirs)
        if is_admitted:
            self._ignored.pop(sender_id, None)
        else:
            self._ignored[sender_id] = self._name_of(sender_id), self._clock()
        return is_admitted

    def handle_refusal(self, sender_id: str, notice: EraRefused) -> None:
        """Record that another member ignores this one."""
        self._ignoring[sender_id] = self._name_of(sender_id), self._clock()

    def ignores(self, node_id: str) -> bool:
        """Return whether this member ignores a node at present."""
        return node_id in self._ignored and self._clock() - self._ignored[node_id][1] < REPORTED_SECONDS

    def troubles(self) -> list[Trouble]:
        """Return the present disagreements about eras."""
        found = []
        remedy = (
            "Both sides keep their data, and may take writes: stop the side that is out of date, and follow "
            '"A promotion that is not followed" on the page "Sites" of the manual'
        )
        if names := self._list_recent(self._ignored.values()):
            text = f"{', '.join(names)} follows a forced promotion by members that are out of date or were removed"
            found.append(Trouble("era_refused", f"{text}, so this member ignores it. {remedy}", names))
        elif names := self._list_recent(self._ignoring.values()):
            text = f"this member follows a forced promotion that {', '.join(names)} ignores, knowing newer members"
            found.append(Trouble("era_refused", f"{text}. {remedy}", names))
        return found

    def _list_recent(self, records: Iterable[tuple[str, float]]) -> tuple[str, ...]:
        return tuple(sorted({name for name, at in records if self._clock() - at < REPORTED_SECONDS}))

    def _has_later_era(self, message: ReplicaMessage) -> bool:
        era = era_of(getattr(message, "term", 0))
        is_proposal = isinstance(message, RequestVote) and message.is_pre_vote  # it changes no term
        return era > 0 and not is_proposal and era > era_of(self._log.last_term)

    def _describe(self) -> Lineage | None:
        configuration = self._state.configuration
        if configuration is None or not configuration.has_eras:
            return None
        if not self._state.is_installing:  # else a thread replaces the log, and the configuration follows later
            self._log_end = (self._log.last_term, self._log.last_index)
        return Lineage.of(configuration, self._log.term, self._log_end)
