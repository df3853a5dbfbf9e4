"""Invariants of the addresses that workers share. A deregistration of one worker says nothing about the others."""

from collections import defaultdict
from dataclasses import dataclass, field
from math import inf
from typing import Final

from nacos_core import limits
from simulation.distro.node import Process
from simulation.distro.reach import Connected
from simulation.invariants import Violation

SHARED_SERVICE: Final = "workers"
RETURN_SECONDS: Final = 2 * limits.DISTRO_VERIFY_SECONDS + 3.0
"""After this time with a good link to its owner, a node has a record, whatever it has guessed about it."""
_DOWN_SECONDS: Final = limits.DISTRO_DOWN_SECONDS - 0.5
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
        self._withdrawn_at: defaultdict[Process, dict[str, float]] = defaultdict(dict)

    def on_written(self, process: Process, connection: int, version: int, addresses: set[str]) -> None:
        """Record that a process has replaced the addresses of a connection."""
        now = self._timeline.now
        for address in self._written.get((process, connection), set()) - addresses:
            self._withdrawn_at[process][address] = now
        self._written[process, connection] = addresses
        self._holdings[process, connection] = Holding(process, version, addresses, now)

    def release(self, process: Process, connection: int) -> None:
        """Record that a worker is about to change its addresses, or to close its connection."""
        self._holdings.pop((process, connection), None)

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

    def _list_living(self) -> list[Holding]:
        holdings = self._holdings.values()
        return [it for it in holdings if it.owner.is_alive and not (it.owner.is_leaving or it.owner.is_removed)]

    def _may_doubt(self, process: Process, holding: Holding) -> bool:
        now, owner_id = self._timeline.now, holding.owner.node_id
        if now - process.last_message_at.get(owner_id, -inf) >= _DOWN_SECONDS or process.is_removed:
            return True
        if not self._cluster.network.has_lost(process.node_id, owner_id, since=now - _HUNG_UP_SECONDS):
            return False
        answered_at = process.last_heartbeat_at.get(owner_id, -inf)
        withdrawn = {address for address, at in self._withdrawn_at[process].items() if at >= answered_at}
        listing = process.lists.get(SHARED_SERVICE, {})
        listed = {address for address, shown in listing.items() if shown.version == holding.version}
        # A node that has missed the last batch judges by an earlier one.
        return bool(withdrawn) and (listed <= withdrawn or process not in holding.known_to)
