"""Invariants of the addresses that workers share. A deregistration of one worker says nothing about the others."""

from collections import defaultdict
from dataclasses import dataclass, field
from math import inf
from typing import Final

from nacos_core import limits
from simulation.distro.facts import MOVE_SECONDS
from simulation.distro.node import Process
from simulation.distro.reach import AWAY_SECONDS, Connected
from simulation.invariants import Violation

SHARED_SERVICE: Final = "workers"
SHARED_HTTP_SERVICE: Final = "pools"
RETURN_SECONDS: Final = 2 * limits.DISTRO_VERIFY_SECONDS + 3.0
"""After this time with a good link to its owner, a node has a record, whatever it has guessed about it."""
_DOWN_SECONDS: Final = limits.DISTRO_DOWN_SECONDS - 0.5
_GRACE_SECONDS: Final = limits.DISTRO_CONNECTION_GRACE_SECONDS - 0.5
_HUNG_UP_SECONDS: Final = 5.0
"""A node may still act on a lost connection for this time."""


@dataclass(slots=True)
class Holding:
    """The addresses of one open connection."""

    owner: Process
    version: int
    addresses: set[str]
    since: float
    doubted_at: float = -inf
    """The last time at which a node had a reason to remove it."""
    known_to: set[Process] = field(default_factory=set)


class Sharing:
    """The checker of the shared addresses."""

    def __init__(self, cluster: Connected) -> None:
        self._cluster = cluster
        self._timeline = cluster.timeline
        self._holdings: dict[tuple[Process, int], Holding] = {}
        self._written: dict[tuple[Process, int], set[str]] = {}
        self._came_at: dict[tuple[Process, int], float] = {}
        """By connection: since when it has had addresses without a break."""
        self._withdrawn: defaultdict[Process, dict[str, float]] = defaultdict(dict)
        """By address: when the last of the workers that have withdrawn it had come."""
        self._moves: dict[str, tuple[Holding, float, float]] = {}
        """By worker: what it held at a node that it has left, when the pause began, and ``_known_until`` then."""
        self._known_until: defaultdict[Process, float] = defaultdict(float)
        """A process has certainly received the registrations before this time."""
        self._registered_at: dict[str, float] = {}
        """By address: when the last worker came that has registered it."""

    def on_written(self, process: Process, connection: int, version: int, addresses: set[str]) -> None:
        """Record that a process has replaced the addresses of a connection."""
        now = self._timeline.now
        before, withdrawn = self._written.get((process, connection), set()), self._withdrawn[process]
        if not before:
            self._came_at[process, connection] = now
        came_at = self._came_at[process, connection]
        withdrawn |= {address: max(came_at, withdrawn.get(address, came_at)) for address in before - addresses}
        self._registered_at |= {address: max(came_at, self._registered_at.get(address, 0.0)) for address in addresses}
        self._written[process, connection] = addresses
        self._holdings[process, connection] = Holding(process, version, addresses, now)

    def release(self, process: Process, connection: int) -> None:
        """Record that a worker is about to change its addresses, or to close its connection."""
        self._holdings.pop((process, connection), None)

    def on_given_up(self, process: Process, connection: int, worker: str) -> bool:
        """Record that a worker leaves a process that does not answer. Return whether that is in a long pause."""
        holding = self._holdings.get((process, connection))
        is_paused = process.is_alive and not process.is_running
        if holding is None or not is_paused or process.stalled_until - process.stalled_at < AWAY_SECONDS:
            return False
        self._moves[worker] = (holding, process.stalled_at, self._known_until[process])
        return True

    def end_move(self, worker: str) -> None:
        """Record that a worker registers again, or has changed its mind."""
        self._moves.pop(worker, None)

    def note_doubts(self, process: Process) -> None:
        """Record the holdings that a process may remove now."""
        for holding in self._list_living():
            if holding.owner is not process and self._may_doubt(process, holding):
                holding.doubted_at = self._timeline.now
                holding.known_to.clear()

    def check(self, process: Process) -> None:
        """Check Shared Instances Stay (without a reason for doubt) and Living Owners Win (after one)."""
        self.note_doubts(process)
        now, listing = self._timeline.now, process.lists.get(SHARED_SERVICE, {})
        self._check_moves(process)
        others = (each for each in self._cluster.processes() if each is not process)
        good_since = max((self._cluster.network.good_since(process, each) for each in others), default=0.0)
        if max(good_since, process.running_since) < now - RETURN_SECONDS:
            self._known_until[process] = now - 1.0
        for holding in self._list_living():
            owner = holding.owner
            good_since = holding.since if owner is process else self._cluster.network.good_since(process, owner)
            due_at = max(good_since, holding.since, holding.doubted_at) + RETURN_SECONDS
            if missing := sorted(holding.addresses - listing.keys()):
                text = (
                    f"{process.node_id} lacks {', '.join(missing)}, held at {owner.node_id} since {holding.since:.3f}"
                )
                if process in holding.known_to or owner is process:
                    raise Violation("Shared Instances Stay", text)
                if now > due_at:
                    raise Violation("Living Owners Win", f"{text} and in doubt until {holding.doubted_at:.3f}")
            elif holding.doubted_at == -inf and any(each.version == holding.version for each in listing.values()):
                holding.known_to.add(process)

    def check_truth(self, process: Process) -> None:
        """Check at the end that a process lists the held addresses, and no others."""
        held = {address for holding in self._list_living() for address in holding.addresses}
        if (listed := process.lists.get(SHARED_SERVICE, {}).keys()) != held:
            raise Violation("Lists Are True", f"{process.node_id} lists {sorted(listed)}, correct is {sorted(held)}")

    def _check_moves(self, process: Process) -> None:
        """Check Moving Instances Stay. Only a worker that the node learns of after its pause may be the moved one."""
        for holding, since, known_until in self._moves.values():
            if holding.owner is not process or self._timeline.now > since + MOVE_SECONDS or holding.doubted_at > -inf:
                continue
            missing = sorted(holding.addresses - process.lists.get(SHARED_SERVICE, {}).keys())
            if missing and all(self._registered_at[address] < known_until for address in holding.addresses):
                text = f"{process.node_id} dropped {', '.join(missing)}, whose worker is moving since {since:.3f}"
                raise Violation("Moving Instances Stay", text)

    def _list_living(self) -> list[Holding]:
        holdings = self._holdings.values()
        return [it for it in holdings if it.owner.is_alive and not (it.owner.is_leaving or it.owner.is_removed)]

    def _may_doubt(self, process: Process, holding: Holding) -> bool:
        now, owner_id = self._timeline.now, holding.owner.node_id
        silent_seconds = now - process.last_message_at.get(owner_id, -inf)
        if silent_seconds >= _GRACE_SECONDS or process.is_removed:
            return True
        has_hung_up = self._cluster.network.has_lost(process.node_id, owner_id, since=now - _HUNG_UP_SECONDS)
        if silent_seconds < _DOWN_SECONDS and not has_hung_up:
            return False
        answered_at = process.last_heartbeat_at.get(owner_id, -inf)
        withdrawn = {address for address, at in self._withdrawn[process].items() if at >= answered_at - 0.002}
        listing = process.lists.get(SHARED_SERVICE, {})
        listed = {address for address, shown in listing.items() if shown.version == holding.version}
        # A node that has missed the last batch judges by an earlier one.
        return bool(withdrawn) and (listed <= withdrawn or process not in holding.known_to)
