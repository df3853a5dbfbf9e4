"""Workers that share addresses: each has its own connection, and registers some of them in batches."""

import json
from typing import TYPE_CHECKING, Final

from simulation.distro.clients import Client, ClientProfile
from simulation.distro.facts import Facts
from simulation.distro.node import GROUP, NAMESPACE, Process
from simulation.distro.sharing import SHARED_SERVICE

if TYPE_CHECKING:
    from simulation.distro.cluster import Cluster

IPS: Final = tuple(f"10.0.3.{number}" for number in range(1, 7))


class Worker(Client):
    """Some are busy, as during a reload. Others hold their addresses for long, also at a paused node."""

    def __init__(self, cluster: Cluster, facts: Facts, name: str, profile: ClientProfile) -> None:
        rng = cluster.timeline.rng(f"temper {name}")
        super().__init__(cluster, facts, name, ClientProfile(pause_seconds=rng.choice(profile.worker_pauses_seconds)))
        self.wanted: list[str] = []
        self._patience_seconds = rng.choice((3.0, 30.0))
        self._sharing = cluster.checker.sharing
        self._connection = 0
        self._seen_at = self._returns_at = 0.0
        self.timeline.after(0.6, self._check_connection)

    def act(self) -> None:
        """Register a batch, leave out one of its addresses, deregister, or change the node."""
        action = self.rng.choices(("batch", "omit", "deregister", "roam"), (4, 2, 3, 1))[0] if self.wanted else "batch"
        if action == "roam":
            self._disconnect()
            return
        if action == "batch":
            self.wanted = self.rng.sample(IPS, self.rng.choice((1, 1, 3)))
        else:
            self.wanted = self.wanted[1:] if action == "omit" else []
        self.timeline.note(self.name, f"{action}: {' '.join(self.wanted)}")
        self._send()

    def _send(self) -> None:
        self._sharing.end_move(self.name)
        if self.process is not None:
            self._sharing.release(self.process, self._connection)
            self.process.run(self._write, self.process, self._connection)

    def _write(self, process: Process, connection: int) -> None:
        if process.is_leaving or (process, connection) != (self.process, self._connection):
            return
        version, service = self.facts.next_version(), (NAMESPACE, GROUP, SHARED_SERVICE)
        if self.wanted:
            instances = [{"ip": ip, "port": 80, "metadata": {"version": str(version)}} for ip in self.wanted]
            process.hub.naming.register(connection, *service, json.dumps(instances).encode(), process.wall_clock())
        else:
            process.hub.naming.deregister(connection, *service, process.wall_clock())
        self._sharing.on_written(process, connection, version, {f"{ip}:80" for ip in self.wanted})
        process.process_events()

    def _disconnect(self) -> None:
        process, self.process = self.process, None
        if process is not None:
            self._sharing.release(process, self._connection)
            process.run(self._close, process, self._connection)

    def _close(self, process: Process, connection: int) -> None:
        if process.connections.pop(connection, None) is not None:
            process.hub.connections.closed(connection, process.wall_clock())
            process.process_events()

    def _follow_redirect(self, process: Process, connection: int) -> None:
        if (process, connection) == (self.process, self._connection):
            self._disconnect()

    def _check_connection(self) -> None:
        self.timeline.after(0.3 + self.rng.random() * 2.0, self._check_connection)
        if (process := self.process) is not None:
            if self.is_usable(process):
                self._seen_at = self.timeline.now
            elif not process.is_alive or self.timeline.now - self._seen_at > self._patience_seconds:
                if self._sharing.on_given_up(process, self._connection, self.name):
                    self._returns_at = self.timeline.now + self.rng.choice((0.0, 4.0, 8.0))
                self._disconnect()
        is_due = self.timeline.now >= self._returns_at
        if self.process is None and is_due and (chosen := self.choose()) and chosen.is_serving and chosen.is_running:
            self.timeline.note(self.name, f"connects to {chosen.node_id}")
            connection = chosen.accept("10.0.3.0", lambda: self._follow_redirect(chosen, connection))
            self.process, self._connection, self._seen_at = chosen, connection, self.timeline.now
            self._send()
