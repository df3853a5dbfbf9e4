"""The true state: current registrations and their processes, regardless of the state of the nodes."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from nacos_core.simulation.timeline import Timeline

if TYPE_CHECKING:
    from nacos_core.simulation.distro.node import Process

BEATING_SECONDS: Final = 14.0
"""An address is certainly alive if its last heartbeat was confirmed within this time. Nodes wait for 30 s."""

Key = tuple[str, str]
"""Service and address."""


@dataclass(slots=True)
class Registration:
    """A registration of a client at a process."""

    key: Key
    process: "Process"
    """The process that accepted it; for an address, the last one that confirmed a heartbeat."""
    version: int
    since: float
    is_address: bool = False
    beat_at: float = 0.0
    """Time of the last confirmed heartbeat of an address."""
    ended_at: float | None = None
    """Time when the process learned the end of the registration."""


@dataclass(slots=True)
class Instance:
    """State of one address of a service."""

    registrations: list[Registration] = field(default_factory=list)
    gone_at: float = 0.0
    """Time when the last registration ended."""
    is_silent: bool = False
    """The registration ended without a deregistration. Nodes notice the missing heartbeats."""


@dataclass(frozen=True, slots=True)
class Orphan:
    """A registration whose process has ended, but whose client may still be alive."""

    ended_at: float
    reached: frozenset["Process"]
    """Processes that were connected to the ended process."""


class Facts:
    """The facts of a cluster."""

    def __init__(self, timeline: Timeline) -> None:
        self.instances: dict[Key, Instance] = {}
        self.owners: dict[int, tuple[str, int]] = {}
        """The node and incarnation that accepted each registration."""
        self.orphans: dict[int, Orphan] = {}
        """By version. Only registrations over connections, whose clients may return within the grace period."""
        self._timeline = timeline
        self._versions_count = 0

    def next_version(self) -> int:
        """Return the version for a new registration."""
        self._versions_count += 1
        return self._versions_count

    def registered(self, key: Key, process: "Process", version: int, *, is_address: bool = False) -> Registration:
        """Record a registration that a process has accepted."""
        instance = self.instances.setdefault(key, Instance())
        now = self._timeline.now
        registration = Registration(key, process, version, now, is_address, now)
        instance.registrations.append(registration)
        self.owners[version] = (process.node_id, process.incarnation)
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

    def process_ended(self, process: "Process", reached: Iterable["Process"]) -> None:
        """End all registrations over connections to this process. Addresses send their heartbeats to other nodes."""
        orphan = Orphan(self._timeline.now, frozenset(reached))
        for instance in self.instances.values():
            for registration in [each for each in instance.registrations if each.process is process]:
                if not registration.is_address:
                    self.orphans[registration.version] = orphan
                    self.end(registration)

    def live(self, key: Key) -> Registration | None:
        """Return the latest registration if its client is certainly alive."""
        instance = self.instances.get(key)
        if instance is None or not instance.registrations:
            return None
        newest = instance.registrations[-1]
        if newest.is_address and self._timeline.now - newest.beat_at > BEATING_SECONDS:
            return None
        return newest

    def is_over(self, key: Key) -> bool:
        """Return whether there is no registration any more."""
        instance = self.instances.get(key)
        return instance is None or not instance.registrations

    def truth(self, services: "tuple[str, ...]") -> dict[str, dict[str, int]]:
        """Return the correct content of all lists: versions by service and address."""
        lists: dict[str, dict[str, int]] = {service: {} for service in services}
        for (service, address), instance in sorted(self.instances.items()):
            if instance.registrations:
                lists[service][address] = instance.registrations[-1].version
        return lists
