"""Publishers over gRPC connections and over HTTP heartbeats, and subscribers. All of them change nodes after a
failure."""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Final

from simulation.distro.facts import Facts, Move, Registration
from simulation.distro.node import GROUP, NAMESPACE, Listing, Process

if TYPE_CHECKING:
    from simulation.distro.cluster import Cluster

BEAT_SECONDS: Final = 5.0
PATIENCE_SECONDS: Final = 3.0
"""Time after which a client gives up a stalled node."""
OnResponse = Callable[[Process | None, bytes | None], None]
"""Callback with the process that received the request, and the body of its response; None: no response."""
SERVICES: Final = ("orders", "prices", "stock", "users")


@dataclass(frozen=True, slots=True)
class ClientProfile:
    """Number of clients of each kind, and the frequency of their actions."""

    connections_count: int = 6
    addresses_count: int = 5
    subscribers_count: int = 4
    workers_count: int = 0
    worker_pauses_seconds: tuple[float, ...] = (1.0, 3.0, 30.0)
    """Each worker has one of these as the average pause between its actions."""
    shared_addresses_count: int = 0
    """Addresses whose workers register over HTTP."""
    pause_seconds: float = 4.0
    """Average pause between two actions of a client."""
    late_close_seconds_max: float = 4.0
    """Maximum delay until a node notices that a connection was closed."""


class Client(ABC):
    """Base class of the clients: the current node, and the choice of another one after a failure."""

    def __init__(self, cluster: Cluster, facts: Facts, name: str, profile: ClientProfile) -> None:
        self.cluster = cluster
        self.facts = facts
        self.name = name
        self.profile = profile
        self.process: Process | None = None
        self.is_idle = False
        """The client starts no new actions."""
        self.timeline = cluster.timeline
        self.rng: Random = cluster.timeline.rng(f"client {name}")
        self.timeline.after(0.5 + self.rng.random(), self.run_next_action)

    def run_next_action(self) -> None:
        """Act, and schedule the next action."""
        self.timeline.after(self.rng.expovariate(1 / self.profile.pause_seconds), self.run_next_action)
        if not self.is_idle:
            self.cluster.operations_count += 1
            self.act()

    @abstractmethod
    def act(self) -> None:
        """Perform a random action."""

    def choose(self, but: Process | None = None) -> Process | None:
        """Return a random reachable node; not ``but`` if there is another one."""
        reachable = [process for process in self.cluster.processes() if self.cluster.is_reachable(process)]
        others = [process for process in reachable if process is not but] or reachable
        return self.rng.choice(others) if others else None

    def is_usable(self, process: Process) -> bool:
        """Return whether the process is running and reachable."""
        return process.is_alive and process.is_running and self.cluster.is_reachable(process)


class GrpcPublisher(Client):
    """Publishes over one connection, and opens a new one to another node when it is lost."""

    def __init__(self, cluster: Cluster, facts: Facts, name: str, profile: ClientProfile, ip: str) -> None:
        super().__init__(cluster, facts, name, profile)
        self.ip = ip
        self.wanted: set[str] = set()
        self.connection: Connection | None = None
        self.timeline.after(0.6, self._check_connection)

    def act(self) -> None:
        """Register, change or remove an instance, change the node, or disconnect."""
        action = self.rng.choices(("add", "change", "remove", "roam", "die"), (5, 3, 2, 2, 1))[0]
        self.timeline.note(self.name, action)
        service = self.rng.choice(SERVICES)
        match action:
            case "add" | "change":
                self.wanted.add(service)
                if self.connection is not None:
                    self.connection.register(service)
            case "remove":
                self._give_up({service})
                if self.connection is not None:
                    self.connection.deregister(service)
            case "roam":
                self._roam()
            case _:
                self._give_up(set(self.wanted))
                self.drop_connection()

    def follow_redirect(self, connection: Connection) -> None:
        """Close the connection, and open the next one up to a second later, as the official clients do."""
        if connection is self.connection:
            self.connection = None
            connection.close_later(0.0, moves_since=self.timeline.now)

    def _give_up(self, services: set[str]) -> None:
        self.wanted -= services
        for service in services:
            self.facts.give_up((service, f"{self.ip}:80"))

    def drop_connection(self) -> None:
        """Drop the connection. The node notices this later."""
        connection, self.connection = self.connection, None
        if connection is not None:
            connection.close_later(self.rng.random() ** 2 * self.profile.late_close_seconds_max)

    def _roam(self) -> None:
        # Clients either open the new connection first or close the old one first.
        old = self.connection
        if old is None:
            return
        self.connection = None
        if self.rng.random() < 0.3:
            old.close_later(0.0)
        else:
            self._connect(but=old.process)
            old.close_later(self.rng.random() * self.profile.late_close_seconds_max)

    def _check_connection(self) -> None:
        """Detect a lost connection, and open a new one if necessary."""
        self.timeline.after(0.3 + self.rng.random() * 0.7, self._check_connection)
        connection = self.connection
        if connection is not None:
            if self.is_usable(connection.process):
                connection.seen_at = self.timeline.now
            elif not connection.process.is_alive or self.timeline.now - connection.seen_at > PATIENCE_SECONDS:
                self.timeline.note(self.name, "loses its connection")
                if connection.process.is_alive and not connection.process.is_running:
                    self.connection = None
                    connection.close_later(0.0, moves_since=connection.process.stalled_at)
                else:
                    self.drop_connection()
        if self.connection is None and (self.wanted or not self.is_idle):
            self._connect()

    def _connect(self, but: Process | None = None) -> None:
        process = self.choose(but)
        if process is None or not process.is_serving or not process.is_running:
            return
        self.timeline.note(self.name, f"connects to {process.node_id}")
        self.connection = Connection(self, process)
        for service in sorted(self.wanted):
            self.connection.register(service)


class Connection:
    """A connection to one process, with the registrations made over it."""

    def __init__(self, client: GrpcPublisher, process: Process) -> None:
        self.process = process
        self.seen_at = client.timeline.now
        self._client = client
        self._publisher = process.accept(client.ip, lambda: client.follow_redirect(self))
        self._registrations: dict[str, Registration] = {}

    def register(self, service: str) -> None:
        """Register an instance in place of the previous one."""
        self.process.run(self._register, service, self._client.facts.next_version())

    def deregister(self, service: str) -> None:
        """Remove the instance."""
        self.process.run(self._deregister, service)

    def close_later(self, delay_seconds: float, *, moves_since: float | None = None) -> None:
        """Close the connection. The node notices this after ``delay_seconds``.

        Args:
            moves_since: time of the redirect, or start of the node's pause; None: the client has its own reasons.
        """
        process = self.process
        if (
            moves_since is not None
            and not process.is_running
            and process.stalled_until - moves_since <= PATIENCE_SECONDS
        ):
            moves_since = None  # too short to be noticed
        move = None if moves_since is None else Move(process, moves_since)
        self._client.timeline.after(delay_seconds, process.run, self._close, move)

    def _register(self, service: str, version: int) -> None:
        client, process = self._client, self.process
        if process.is_leaving:
            return
        instance = {"ip": client.ip, "port": 80, "metadata": {"version": str(version)}}
        body = json.dumps([instance]).encode()
        process.hub.naming.register(self._publisher, NAMESPACE, GROUP, service, body, process.wall_clock())
        known = self._registrations.pop(service, None)
        self._registrations[service] = client.facts.registered((service, f"{client.ip}:80"), process, version)
        if known is not None:
            client.facts.end(known)
        process.process_events()

    def _deregister(self, service: str) -> None:
        if self.process.is_leaving:
            return
        known = self._registrations.pop(service, None)
        if known is not None:
            self.process.hub.naming.deregister(self._publisher, NAMESPACE, GROUP, service, self.process.wall_clock())
            self._client.facts.withdraw(known)
            self.process.process_events()

    def _close(self, move: Move | None) -> None:
        if self.process.connections.pop(self._publisher, None) is not None:
            self.process.hub.connections.closed(self._publisher, self.process.wall_clock())
        for service, known in self._registrations.items():
            self._client.facts.close(known, move if service in self._client.wanted else None)
        self._registrations.clear()
        self.process.process_events()


class HttpPublisher(Client):
    """Registers and sends heartbeats over HTTP to any node. It registers again if the node does not know it."""

    def __init__(self, cluster: Cluster, facts: Facts, name: str, profile: ClientProfile, ip: str) -> None:
        super().__init__(cluster, facts, name, profile)
        self.ip = ip
        self.service = self.rng.choice(SERVICES)
        self.version = 0
        """0: no instance is registered."""
        self.registration: Registration | None = None
        self._round = 0
        self._is_leaving = False
        """Waiting for the response to the deregistration."""
        self._pending_requests_count = 0
        """Pending requests. The client sends no other request before their responses."""

    def act(self) -> None:
        """Register, change or deregister the instance, change the node, or stop the heartbeats."""
        if self._is_leaving or self._pending_requests_count:
            return
        action = self.rng.choices(("add", "change", "roam", "remove", "die"), (5, 1, 3, 1, 1))[0]
        if action == "change" or (action == "add" and not self.version):
            self.timeline.note(self.name, action)
            self.version = self.facts.next_version()
            self._begin_round()
        elif action == "roam":
            self.process = self.choose(self.process)
        elif self.version and action in ("remove", "die"):
            self.timeline.note(self.name, action)
            self.version = 0
            self._round += 1
            if self.registration is not None:
                self.facts.end(self.registration, is_silent=True)
            if action == "remove":
                self._is_leaving = True
                self._request("DELETE", "/nacos/v1/ns/instance", f"{self._name()}&ephemeral=true", self._removed)

    def _name(self) -> str:
        return f"serviceName={self.service}&ip={self.ip}&port=80"

    def _begin_round(self) -> None:
        self._round += 1
        self._register(self._round)

    def _request(self, method: str, path: str, parameters: str, done: OnResponse) -> None:
        process = self.process
        if process is None or not self.is_usable(process):
            process = self.process = self.choose(process)
        if process is None:
            self.timeline.after(0.3, done, None, None)
            return
        receiver = process
        responses: list[bytes | None] = []

        def on_response(body: bytes | None) -> None:
            if not responses:
                responses.append(body)
                self._pending_requests_count -= 1
                done(receiver, body)

        self._pending_requests_count += 1

        def send() -> None:
            if not responses:
                receiver.request(method, path, parameters, on_response)

        process.run(send)
        self.timeline.after(PATIENCE_SECONDS, on_response, None)

    def _register(self, round_number: int) -> None:
        if round_number != self._round:
            return
        version = self.version
        metadata = f"&metadata=%7B%22version%22%3A%22{version}%22%7D"

        def done(process: Process | None, body: bytes | None) -> None:
            if body == b"ok" and process is not None:
                self._registered(process, version)
            if round_number == self._round:
                next_call = self._beat if body == b"ok" else self._register
                self._later(next_call, round_number, is_done=body == b"ok")

        self._request("POST", "/nacos/v1/ns/instance", f"{self._name()}&ephemeral=true{metadata}", done)

    def _beat(self, round_number: int) -> None:
        if round_number != self._round:
            return

        def done(process: Process | None, body: bytes | None) -> None:
            is_known = body is not None and json.loads(body).get("code") == 10200
            if is_known and process is not None and self.registration is not None:
                self.registration.beat_at = self.timeline.now
                self.registration.process = process
                self.cluster.checker.client_view.on_beat(self.registration.key, process)
            if round_number == self._round and body is not None and not is_known:
                self.timeline.note(self.name, "must register again")
                self._register(round_number)
            elif round_number == self._round:
                self._later(self._beat, round_number, is_done=is_known)

        self._request("PUT", "/nacos/v1/ns/instance/beat", self._name(), done)

    def _later(self, call: Callable[[int], None], round_number: int, *, is_done: bool) -> None:
        if not is_done:
            self.process = self.choose(self.process)
        self.timeline.after(BEAT_SECONDS if is_done else 0.3 + self.rng.random(), call, round_number)

    def _registered(self, process: Process, version: int) -> None:
        known = self.registration
        key = (self.service, f"{self.ip}:80")
        self.registration = self.facts.registered(key, process, version, is_address=True)
        if known is not None:
            self.facts.end(known)
        self.cluster.checker.client_view.on_beat(key, process)
        if not self.version:
            # The response arrived after the client had removed its instance.
            self.facts.end(self.registration, is_silent=True)

    def _removed(self, process: Process | None, body: bytes | None) -> None:
        self._is_leaving = False


class Subscriber(Client):
    """Stores the latest instance list of each service."""

    def __init__(self, cluster: Cluster, facts: Facts, name: str, profile: ClientProfile) -> None:
        super().__init__(cluster, facts, name, profile)
        self.lists: dict[str, Listing] = {}
        self.stamps: dict[str, int] = {}
        self._seen_at = 0.0
        self.timeline.after(0.7, self._check_node)

    def act(self) -> None:
        """Change to another node in some cases."""
        if self.rng.random() < 0.2:
            self._subscribe(self.choose(self.process))

    def _check_node(self) -> None:
        self.timeline.after(0.3 + self.rng.random() * 0.7, self._check_node)
        process = self.process
        if process is not None and self.is_usable(process):
            self._seen_at = self.timeline.now
        elif process is None or not process.is_alive or self.timeline.now - self._seen_at > PATIENCE_SECONDS:
            self._subscribe(self.choose(process))

    def _subscribe(self, process: Process | None) -> None:
        if process is None or not process.is_serving or not process.is_running:
            return
        if self.process is not None:
            for handlers in self.process.subscribers.values():
                handlers.pop(self.name, None)
        self.process = process
        self.timeline.note(self.name, f"subscribes at {process.node_id}")
        for service in SERVICES:
            process.subscribers.setdefault(service, {})[self.name] = self._push_handler(process, service)
            self._on_push(process, service, *process.read(service))

    def _push_handler(self, process: Process, service: str) -> Callable[[Listing, int], None]:
        return lambda listing, stamp: self._on_push(process, service, listing, stamp)

    def _on_push(self, process: Process, service: str, listing: Listing, stamp: int) -> None:
        self.cluster.pushes_count += 1
        before = self.lists.get(service, {})
        self.cluster.checker.on_push(self.name, process, service, before, listing, self.stamps.get(service, 0), stamp)
        self.lists[service] = listing
        self.stamps[service] = stamp
