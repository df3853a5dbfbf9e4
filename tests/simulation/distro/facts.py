"""The true state: current registrations and their processes, regardless of the state of the nodes."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from nacos_core import limits
from simulation.timeline import Timeline

if TYPE_CHECKING:
    from simulation.distro.node import Process

BEATING_SECONDS: Final = 14.0
"""An address is certainly alive if its last heartbeat was confirmed within this time. Nodes wait for 30 s."""
MOVE_SECONDS: Final = limits.DISTRO_CONNECTION_GRACE_SECONDS - 2.0
"""Time that a client certainly has to register again after a redirect, or after a pause of its node has begun."""

Key = tuple[str, str]
"""Service and address."""


@dataclass(slots=True)
class Registration:
    """A registration of a client at a process."""

    key: Key
    process: Process
    """The process that accepted it; for an address, the last one that confirmed a heartbeat."""
    version: int
    since: float
    is_address: bool = False
    beat_at: float = 0.0
    """Time of the last confirmed heartbeat of an address."""
    ended_at: float | None = None
    """Time when the process learned the end of the registration."""


@dataclass(frozen=True, slots=True)
class Move:
    """A client that has left a process because that was paused or has redirected it."""

    process: Process
    since: float


@dataclass(slots=True)
class Instance:
    """State of one address of a service."""

    registrations: list[Registration] = field(default_factory=list)
    gone_at: float = 0.0
    """Time when the last registration ended."""
    is_silent: bool = False
    """The registration ended without a deregistration. Nodes notice the missing heartbeats."""
    move: Move | None = None
    """Set until the client registers again."""
    last_version: int = 0
    first_version: int = 0
    """From this registration on, each one has replaced the one before without a gap that a node had to show."""
    withdrawn_version: int = 0
    """The client has deregistered this registration. That also withdraws earlier ones, which other nodes may own."""


@dataclass(frozen=True, slots=True)
class Orphan:
    """A registration whose process has ended, but whose client may still be alive."""

    ended_at: float
    reached: frozenset[Process]
    """Processes that were connected to the ended process."""


class Facts:
    """The facts of a cluster."""

    def __init__(self, timeline: Timeline) -> None:
        self.instances: dict[Key, Instance] = {}
        self.owners: dict[int, tuple[str, int]] = {}
        """The node and incarnation that accepted each registration."""
        self.accepted_at: dict[int, float] = {}
        self.orphans: dict[int, Orphan] = {}
        """By version. Only registrations over connections, whose clients may return within the grace period."""
        self._timeline = timeline
        self._versions_count = 0

    def next_version(self) -> int:
        """Return the version for a new registration."""
        self._versions_count += 1
        return self._versions_count

    def registered(self, key: Key, process: Process, version: int, *, is_address: bool = False) -> Registration:
        """Record a registration that a process has accepted."""
        instance = self.instances.setdefault(key, Instance())
        now = self._timeline.now
        registration = Registration(key, process, version, since=now, is_address=is_address, beat_at=now)
        move, instance.move = instance.move, None
        if not instance.registrations and (move is None or now > move.since + MOVE_SECONDS):
            instance.first_version = version
        instance.registrations.append(registration)
        instance.last_version = max(instance.last_version, version)
        self.owners[version] = (process.node_id, process.incarnation)
        self.accepted_at[version] = now
        return registration

    def end(self, registration: Registration, *, is_silent: bool = False) -> None:
        """Record the end of a registration. ``is_silent``: no process was informed."""
        if registration.ended_at is not None:
            return
        now = registration.ended_at = self._timeline.now
        instance = self.instances[registration.key]
        instance.is_silent = is_silent
        instance.registrations.remove(registration)
        if not instance.registrations:
            instance.gone_at = now

    def withdraw(self, registration: Registration) -> None:
        """Record that a process has accepted the deregistration of a client with a connection."""
        self.end(registration)
        instance = self.instances[registration.key]
        instance.withdrawn_version = max(instance.withdrawn_version, registration.version)

    def is_withdrawn(self, key: Key, version: int) -> bool:
        """Return whether the client has deregistered this registration or a later one."""
        return version <= self.instances[key].withdrawn_version

    def close(self, registration: Registration, move: Move | None) -> None:
        """Record that a process has noticed the end of the connection of a registration."""
        if registration.ended_at is not None:
            return
        self.end(registration)
        instance, (service, address) = self.instances[registration.key], registration.key
        shown = registration.process.lists.get(service, {}).get(address)
        is_replaced = shown is not None and shown.version > registration.version
        if not instance.registrations:
            instance.move = move if registration.version == instance.last_version else None
        elif not is_replaced and (move is None or instance.registrations[-1].since > move.since + MOVE_SECONDS):
            instance.first_version = max(instance.first_version, registration.version + 1)

    def give_up(self, key: Key) -> None:
        """Record that a client no longer wants an instance to be listed."""
        if key in self.instances:
            self.instances[key].move = None
            self.instances[key].first_version = self._versions_count + 1

    def process_ended(self, process: Process, reached: Iterable[Process]) -> None:
        """End all registrations over connections to this process. Addresses send their heartbeats to other nodes."""
        orphan = Orphan(self._timeline.now, frozenset(reached))
        for instance in self.instances.values():
            for registration in [each for each in instance.registrations if each.process is process]:
                if not registration.is_address:
                    self.orphans[registration.version] = orphan
                    self.end(registration)
                    instance.first_version = max(instance.first_version, registration.version + 1)

    def live(self, key: Key) -> Registration | None:
        """Return the latest registration if its client is certainly alive, and has not withdrawn it."""
        instance = self.instances.get(key)
        if instance is None or not instance.registrations:
            return None
        newest = instance.registrations[-1]
        if newest.is_address and self._timeline.now - newest.beat_at > BEATING_SECONDS:
            return None
        return None if self.is_withdrawn(key, newest.version) else newest

    def is_over(self, key: Key) -> bool:
        """Return whether there is no registration any more."""
        instance = self.instances.get(key)
        return instance is None or not instance.registrations

    def truth(self, services: tuple[str, ...]) -> dict[str, dict[str, int]]:
        """Return the correct content of all lists: versions by service and address."""
        lists: dict[str, dict[str, int]] = {service: {} for service in services}
        for (service, address), instance in sorted(self.instances.items()):
            if instance.registrations:
                lists[service][address] = instance.registrations[-1].version
        return lists
