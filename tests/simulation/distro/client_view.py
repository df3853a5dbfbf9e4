"""Invariants from the side of the clients: no list and no push lacks an instance whose client the majority hears.

They do not ask which messages the listing node has received. Pushes carry the lists, so they are checked with them.
"""

from typing import Final, Protocol

from nacos_core import limits
from simulation.distro.facts import MOVE_SECONDS, Facts, Key, Registration
from simulation.distro.network import Network
from simulation.distro.node import Listing, Process, Shown
from simulation.distro.reach import Reach
from simulation.invariants import Violation
from simulation.timeline import Timeline

SETTLED_SECONDS: Final = limits.DISTRO_DOWN_SECONDS
"""After this time in the majority, all of its members hear a process, directly or not."""
BEAT_GAP_SECONDS: Final = 7.0
"""A longer time between two confirmed heartbeats interrupts them."""
STEADY_SECONDS: Final = 15.0
"""After heartbeats without interruption for this time, earlier interruptions have no effect any more."""
DEAD_SECONDS: Final = limits.DISTRO_CONNECTION_GRACE_SECONDS + 4.0
"""After this time, no member may still wait for a client that has closed its connection."""
LOSS_SECONDS: Final = 20.0
"""Lost messages may have an effect for this time."""


class ViewedCluster(Protocol):
    """The parts of a cluster that the checks need."""

    timeline: Timeline
    network: Network
    reach: Reach
    members: tuple[str, ...]
    has_jumped: bool
    lossy_until: float


class ClientView:
    """The checker of changed lists."""

    def __init__(self, cluster: ViewedCluster, facts: Facts) -> None:
        self._cluster = cluster
        self._facts = facts
        self._timeline = cluster.timeline
        self._beats: dict[Key, tuple[float, float]] = {}
        """First and last of the uninterrupted heartbeats of each address that the majority has confirmed."""

    def on_beat(self, key: Key, process: Process) -> None:
        """Record that a process has confirmed a heartbeat or a registration of an address."""
        now = self._timeline.now
        first, last = self._beats.pop(key, (now, now))
        if self._is_settled(process):
            is_interrupted = now - last > BEAT_GAP_SECONDS or self._facts.instances[key].gone_at >= first
            self._beats[key] = (now if is_interrupted else first, now)

    def on_list_changed(self, process: Process, service: str, before: Listing, after: Listing) -> None:
        """Check each instance that has entered a list, has left it, or has become unhealthy."""
        for address in sorted(after.keys() - before.keys()):
            self._check_return(process, (service, address))
        for address, shown in before.items():
            if address in after and (after[address].healthy or not shown.healthy):
                continue
            key = (service, address)
            live = self._facts.live(key)
            self._check_pause(process, key)
            if live is None:
                self._check_move(process, key)
            elif live.is_address:
                self._check_address(process, live)
            else:
                self._check_connection(process, live, shown)

    def _check_return(self, process: Process, key: Key) -> None:
        """Check Dead Instances Stay Away: a member that was away does not bring back the clients that it has lost."""
        instance = self._facts.instances.get(key)
        if instance is None or instance.registrations or instance.is_silent or not self._is_calm():
            return
        if self._timeline.now > instance.gone_at + DEAD_SECONDS and self._is_settled(process):
            raise Violation(
                "Dead Instances Stay Away",
                f"{process.node_id} lists {key[1]} in {key[0]} again, whose client has left at {instance.gone_at:.3f}",
            )

    def _check_move(self, process: Process, key: Key) -> None:
        """Check Moving Instances Stay: a node that was paused or has redirected a client waits for its registration."""
        move = self._facts.instances[key].move
        if move is not None and move.process is process and self._timeline.now < move.since + MOVE_SECONDS:
            raise Violation(
                "Moving Instances Stay",
                f"{process.node_id} dropped {key[1]} from {key[0]}, whose client is moving since {move.since:.3f}",
            )

    def _check_pause(self, process: Process, key: Key) -> None:
        """Check Pauses Are Not Silence: a single node that wakes waits for the heartbeats that it has held up."""
        registrations = self._facts.instances[key].registrations
        if len(self._cluster.members) > 1 or not registrations or not registrations[-1].is_address:
            return
        was_beating = registrations[-1].beat_at > process.stalled_at - BEAT_GAP_SECONDS
        if was_beating and self._timeline.now < process.stalled_until + BEAT_GAP_SECONDS:
            text = f"{process.node_id} no longer lists {key[1]} as healthy after a pause since {process.stalled_at:.3f}"
            raise Violation("Pauses Are Not Silence", text)

    def _check_connection(self, process: Process, live: Registration, shown: Shown) -> None:
        """Check Heard Instances Stay, and Moving Instances Stay at a node that has missed the new registration."""
        if not self._is_settled(live.process):
            return
        if shown.version == live.version:
            raise Violation("Heard Instances Stay", _describe(process, live))
        reach = self._cluster.reach
        is_unbroken = shown.version >= self._facts.instances[live.key].first_version
        can_ask = reach.joined_since(process, live.process) < float("inf")
        has_missed = reach.is_away(process) or (reach.was_away_after(process, live.since) and can_ask)
        if is_unbroken and has_missed and self._is_calm():
            raise Violation("Moving Instances Stay", _describe(process, live))

    def _check_address(self, process: Process, live: Registration) -> None:
        """Check Heard Instances Stay for an address. After a pause, a node may still read of earlier interruptions."""
        now = self._timeline.now
        first, last = self._beats.get(live.key, (now, now))
        is_steady = now - first >= STEADY_SECONDS and now - last <= BEAT_GAP_SECONDS
        is_old_news = process.running_since > now - 1.0 and process.stalled_at < first + BEAT_GAP_SECONDS
        if is_steady and not is_old_news and self._facts.instances[live.key].gone_at < first and self._is_calm():
            raise Violation("Heard Instances Stay", f"{_describe(process, live)}; heartbeats since {first:.3f}")

    def _is_settled(self, process: Process) -> bool:
        return self._cluster.reach.in_majority_since(process) <= self._timeline.now - SETTLED_SECONDS

    def _is_calm(self) -> bool:
        return not self._cluster.has_jumped and self._timeline.now > self._cluster.lossy_until + LOSS_SECONDS


def _describe(process: Process, live: Registration) -> str:
    return (
        f"{process.node_id} no longer lists {live.key[1]} as healthy in {live.key[0]}, although "
        f"{live.process.node_id} hears its client and is in the majority; registered at {live.since:.3f}"
    )
