"""One node: its Distro rules, its registry, and simulated drivers."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

import msgspec

from nacos_core import limits
from nacos_core._core import ForwardRequired, Hub
from nacos_core.consensus.distro.effects import MemberChanged, OwnerDeparted, RequestPage, RouteChanged, Send, Serve
from nacos_core.consensus.distro.events import (
    Event,
    MembersListed,
    OwnChanges,
    PageCame,
    PageRefused,
    Received,
    Stopping,
    Tick,
)
from nacos_core.consensus.distro.forwarding import Forward, Forwarded, is_given_up
from nacos_core.consensus.distro.machine import Machine
from nacos_core.consensus.distro.messages import Changes, DistroMessage, Heartbeat, Load, Page, RecordsSent, Relayed
from nacos_core.consensus.distro.records import Records
from nacos_core.consensus.distro.timing import Timing
from nacos_core.system.clock import SteppingClock
from simulation.distro.network import Network, NodeMessage, Request, Response
from simulation.timeline import Timeline

EPOCH_MS: Final = 1_700_000_000_000
"""Wall-clock time at the start of the simulation."""
DIGEST_KEY: Final = b"simulated secret"
NAMESPACE: Final = "public"
GROUP: Final = "DEFAULT_GROUP"
WAKE_SECONDS: Final = 0.0001
"""Maximum time until a stalled process notices missed events."""
PAGE_SECONDS: Final = 3.0
"""Timeout of a request for records."""
_HTTP2_PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"


class Shown(msgspec.Struct, frozen=True):
    """An instance in a list."""

    version: int
    """Identifies the registration."""
    healthy: bool


Listing = dict[str, Shown]
"""Instances by address."""


class _Instance(msgspec.Struct):
    ip: str
    port: int
    healthy: bool
    clusterName: str
    metadata: dict[str, str]


class _Service(msgspec.Struct):
    hosts: list[_Instance]
    lastRefTime: int


_read_service = msgspec.json.Decoder(_Service).decode


@dataclass(frozen=True, slots=True)
class NodeProfile:
    """Configuration of the nodes of a cluster."""

    timing: Timing = field(default_factory=lambda: Timing(load_seconds=10.0))
    """A short load timeout, so that nodes also start without the records of the others."""


def records_of(hub: Hub, node_id: str) -> Records:
    """Return the records for the rules. Mutants replace this function."""
    return hub.distro


class Checker(Protocol):
    """Checker of invariants. It raises ``Violation``."""

    def on_duplicate(self, process: Process, service: str, address: str, versions: set[int]) -> None:
        """Handle an address that is listed twice."""

    def on_list_changed(self, process: Process, service: str, before: Listing, after: Listing) -> None:
        """Handle a changed list of a serving node."""

    def on_serving(self, process: Process) -> None:
        """Handle the start of service to clients."""

    def before_expiry(self, process: Process) -> None:
        """Handle the moment before a node removes what is overdue or withdrawn."""

    def before_apply(self, process: Process) -> None:
        """Handle records of other nodes before they are applied."""

    def after_apply(self, process: Process) -> None:
        """Handle records of other nodes after they were applied."""


class Host:
    """A machine that runs one process at a time."""

    def __init__(
        self, timeline: Timeline, network: Network, checker: Checker, profile: NodeProfile, node_id: str
    ) -> None:
        self.node_id = node_id
        self.process: Process | None = None
        self.incarnation = 0
        self.is_alone = False
        self.wall_offset_ms = 0
        self.timeline = timeline
        self.network = network
        self.checker = checker
        self.profile = profile
        self.rng = timeline.rng(f"node {node_id}")

    def start(self, members: tuple[str, ...]) -> None:
        """Start the next process with an empty registry."""
        assert self.process is None, "one process at a time"
        self.incarnation += 1
        self.is_alone = len(members) == 1
        self.process = Process(self)
        self.timeline.note(self.node_id, f"starts, incarnation {self.incarnation}")
        self.process.handle_event(MembersListed(members, members))
        self.timeline.after(self.rng.random(), self.process.expire)

    def end(self) -> Process | None:
        """End the process at once."""
        process, self.process = self.process, None
        if process is not None:
            self.timeline.note(self.node_id, "ends")
            process.is_alive = False
            self.network.disconnect_all(self.node_id)
        return process


class Process:
    """One incarnation of a node."""

    def __init__(self, host: Host) -> None:
        self.host = host
        self.node_id = host.node_id
        self.incarnation = host.incarnation
        self.is_alive = True
        self.started_at = self.running_since = host.timeline.now
        self.stalled_at = self.stalled_until = 0.0
        """The process is stalled until this time. Events wait until then."""
        self.is_leaving = False
        self.is_removed = False
        """It is no longer a member."""
        self.served_at: float | None = None
        self.last_message_at: dict[str, float] = {}
        """Time of the last message of each other member, on any path."""
        self.last_heartbeat_at: dict[str, float] = {}
        self.lists: dict[str, Listing] = {}
        self.subscribers: dict[str, dict[str, Callable[[Listing, int], None]]] = {}
        """By service and name: callbacks for each pushed list with its ``lastRefTime``."""
        self.connections: dict[int, Callable[[], None]] = {}
        """Connections of clients, each with the handler of a redirect."""
        self.hub = Hub(digest_key=DIGEST_KEY, abilities={}, require_tokens=False)
        grace_ms = round(host.profile.timing.connection_grace_seconds * 1000)
        self._timeline = host.timeline
        self.wall_clock = SteppingClock(
            self._read_wall_clock, lambda: self._timeline.now, self.hub.naming.clock_stepped
        )
        self.hub.distro.open(host.node_id, host.incarnation, alone=host.is_alone, move_grace_ms=grace_ms)
        self.hub.distro.set_members([], own_id=host.node_id)
        self._timer_at = float("inf")
        # Whole seconds, so that adding and subtracting the offset causes no rounding errors.
        self._clock_offset = host.timeline.rng(f"clock {host.node_id} {host.incarnation}").randrange(1_000_000)
        records = records_of(self.hub, host.node_id)
        self.machine = Machine(
            node_id=host.node_id,
            incarnation=host.incarnation,
            records=records,
            wall_clock=self.wall_clock,
            timing=host.profile.timing,
        )

    @property
    def is_running(self) -> bool:
        """Return whether the process is alive and not stalled."""
        return self.is_alive and self._timeline.now >= self.stalled_until

    @property
    def is_serving(self) -> bool:
        """Return whether it serves clients."""
        return self.served_at is not None and not self.is_leaving

    @property
    def majority_since(self) -> float | None:
        """Return the time since which it has seen a majority; None if it does not."""
        since = self.machine.members.majority_since
        return None if since is None else since - self._clock_offset

    @property
    def clock(self) -> float:
        """Return the monotonic clock in seconds. Each process has its own offset."""
        return self._timeline.now + self._clock_offset

    def _read_wall_clock(self) -> int:
        return EPOCH_MS + int(self._timeline.now * 1000) + self.host.wall_offset_ms

    # --- events ----------------------------------------------------------------------------------------------------

    def run(self, call: Callable[..., None], *arguments: Any) -> None:
        """Call a function now, or after the stall. Do nothing if the process has ended."""
        if not self.is_alive:
            return
        if self._timeline.now < self.stalled_until:
            # After a stall, timers run in random order before or after received messages.
            is_timer = call in (self._tick, self._expire)
            delay = WAKE_SECONDS * (self.host.rng.choice((1, 3)) if is_timer else 2)
            self._timeline.at(self.stalled_until + delay, self.run, call, *arguments)
            return
        call(*arguments)

    def stall(self, seconds: float) -> None:
        """Stall the process."""
        self.stalled_at = self._timeline.now
        self.stalled_until = self.running_since = self._timeline.now + seconds
        self._timeline.at(self.stalled_until, self._wake, seconds)

    def _wake(self, seconds: float) -> None:
        # The rules do not count a long stall as silence of the other nodes. A short one counts like any other delay.
        if seconds <= self.machine.timing.stall_seconds:
            return
        self.last_message_at = {node_id: at + seconds for node_id, at in self.last_message_at.items()}

    def handle_event(self, event: Event) -> None:
        """Pass an event to the rules."""
        self.run(self._step, event)

    def receive(self, sender_id: str, message: NodeMessage) -> None:
        """Handle a message from a connection."""
        self.run(self._handle_message, sender_id, message)

    def leave(self) -> None:
        """Stop gracefully: send the last message, then close the connections."""
        self.is_leaving = True
        self.handle_event(Stopping())

    def close_clients(self) -> None:
        """Close the connections of clients, as the last step of a graceful stop."""
        connections, self.connections = self.connections, {}
        for connection in connections:
            self.hub.connections.closed(connection, self.wall_clock())
            self.process_events()

    def redirect_clients(self) -> None:
        """Ask the clients with connections to move to another node."""
        self._timeline.note(self.node_id, "redirects its clients")
        for connection, on_redirect in list(self.connections.items()):
            self.hub.distro.expect_move(connection, self.wall_clock())
            on_redirect()

    def expire(self) -> None:
        """Remove addresses with missing heartbeats and instances of moved clients, every second."""
        if not self.is_alive:
            return
        self._timeline.after(limits.EXPIRY_INTERVAL_SECONDS, self.expire)
        self.run(self._expire)

    def _expire(self) -> None:
        if self.is_serving:
            self.host.checker.before_expiry(self)
            self.hub.naming.expire(self.wall_clock())
            self.hub.distro.end_moves(self.wall_clock())
            self.process_events()

    def _handle_message(self, sender_id: str, message: NodeMessage) -> None:
        match message:
            case Request(number, body):
                self.host.network.send(self, sender_id, Response(number, self._respond(body)))
            case Response():
                self.host.network.on_response(message)
            case _:
                origin_id, content = sender_id, message
                if isinstance(message, Relayed) and not message.path:
                    origin_id, content = message.origin_id, message.content
                if self.machine.members.find(origin_id) is not None and not isinstance(content, Relayed):
                    self.last_message_at[origin_id] = self._timeline.now
                    if isinstance(content, Heartbeat):
                        self.last_heartbeat_at[origin_id] = self._timeline.now
                brings_records = isinstance(content, Changes | RecordsSent)
                if brings_records:
                    self.host.checker.before_apply(self)
                self._step(Received(sender_id, message))
                if brings_records:
                    self.host.checker.after_apply(self)

    def _respond(self, body: Load | Forward) -> Page | Forwarded | None:
        if isinstance(body, Load):
            return self.machine.page(body)
        if not self.is_serving:
            return None
        if self.machine.is_late(body, self.clock):
            self._timeline.note(self.node_id, "refuses an expired request")
            return None
        response = self.hub.connections.serve_forwarded(body.request, body.remote_ip, self.wall_clock())
        self.process_events()
        return Forwarded(response)

    def process_events(self) -> None:
        """Process changes made by clients."""
        self._step(OwnChanges())

    # --- effects --------------------------------------------------------------------------------------------------

    def _step(self, event: Event) -> None:
        for effect in self.machine.step(event, self.clock):
            match effect:
                case Send(to, message):
                    self._send(to, message)
                case RequestPage(to, number, after):
                    self.host.network.request(self, to, Load(after), PAGE_SECONDS, self._page_handler(number))
                case Serve(reason):
                    self._timeline.note(self.node_id, f"serves: {reason}")
                    self.served_at = self._timeline.now
                    self.hub.set_ready(True)
                case MemberChanged(node_id, liveness):
                    self._timeline.note(self.node_id, f"sees {node_id} {liveness.value}")
                case RouteChanged(node_id, detour):
                    self._timeline.note(self.node_id, f"reaches {node_id} via {', '.join(detour) or 'its link'}")
                case OwnerDeparted(node_id, incarnation, records):
                    self._timeline.note(self.node_id, f"drops {records} records of {node_id} incarnation {incarnation}")
                case _:
                    pass
            if isinstance(effect, Serve):
                self._load_lists()
        self._push()
        self._set_timer()

    def _send(self, to: str, message: DistroMessage) -> None:
        self.host.network.send(self, to, message)

    def _page_handler(self, number: int) -> Callable[[Page | Forwarded | None], None]:
        def on_response(response: Page | Forwarded | None) -> None:
            self._step(PageCame(number, response) if isinstance(response, Page) else PageRefused(number))

        return on_response

    def _set_timer(self) -> None:
        deadline = self.machine.deadline - self._clock_offset
        if deadline < self._timer_at:
            self._timer_at = deadline
            self._timeline.at(deadline, self._on_timer, deadline)

    def _on_timer(self, time: float) -> None:
        if time == self._timer_at:
            self.run(self._tick, time)

    def _tick(self, time: float) -> None:
        if time != self._timer_at:
            return
        self._timer_at = float("inf")
        if self.clock >= self.machine.deadline:
            self._step(Tick())
        else:
            self._set_timer()

    # --- lists -----------------------------------------------------------------------------------------------------

    def read(self, service: str) -> tuple[Listing, int]:
        """Return the current list and its ``lastRefTime``."""
        now_ms = self.wall_clock()
        found = _read_service(self.hub.naming.service_info(NAMESPACE, GROUP, service, "", False, now_ms))
        listing: Listing = {}
        for host in found.hosts:
            address = f"{host.ip}:{host.port}"
            shown = Shown(int(host.metadata["version"]), host.healthy)
            if address in listing:
                self.host.checker.on_duplicate(self, service, address, {listing[address].version, shown.version})
                shown = max(shown, listing[address], key=lambda each: each.version)
            listing[address] = shown
        return listing, found.lastRefTime

    def _load_lists(self) -> None:
        self.hub.naming.take_changed()
        _, names = self.hub.naming.list_services(NAMESPACE, GROUP, 1, 1000)
        self.lists = {name: self.read(name)[0] for name in names}
        self.host.checker.on_serving(self)

    def _push(self) -> None:
        if not self.is_serving:
            return
        for _, _, service in self.hub.naming.take_changed():
            before = self.lists.get(service, {})
            listing, stamp = self.read(service)
            self.lists[service] = listing
            self.host.checker.on_list_changed(self, service, before, listing)
            for push in list(self.subscribers.get(service, {}).values()):
                push(listing, stamp)

    # --- clients ---------------------------------------------------------------------------------------------------

    def accept(self, ip: str, on_redirect: Callable[[], None]) -> int:
        """Open a gRPC connection of a client, and return its number."""
        connection = self.hub.connections.open(ip, 1, grpc=True, now_ms=self.wall_clock())
        self.hub.connections.feed(connection, _HTTP2_PREFACE, self.wall_clock())
        self.connections[connection] = on_redirect
        return connection

    def request(self, method: str, path: str, parameters: str, done: Callable[[bytes | None], None]) -> None:
        """Process an HTTP request of a client. Call ``done`` with the body; None if the node does not serve."""
        text = f"{method} {path}?{parameters} HTTP/1.1\r\nHost: node\r\nContent-Length: 0\r\n\r\n"
        connection = self.hub.connections.open("10.9.9.9", 1, grpc=False, now_ms=self.wall_clock())
        events = self.hub.connections.feed(connection, text.encode(), self.wall_clock())
        if self.is_leaving:
            done(None)
        elif not events:
            self._finish_request(connection, done)
        elif isinstance(events[0], ForwardRequired):
            self._forward(events[0], done)
        else:
            self.hub.connections.closed(connection, self.wall_clock())
            done(None)

    def _forward(self, event: ForwardRequired, done: Callable[[bytes | None], None]) -> None:
        def on_response(response: Page | Forwarded | None) -> None:
            if isinstance(response, Forwarded):
                self.hub.connections.reply_raw(event.connection, event.call, response.response)
            elif is_given_up(forwarded_at, self.clock):
                self._timeline.note(self.node_id, "gives up an expired forwarded request")
                self.hub.connections.closed(event.connection, self.wall_clock())
                done(None)
                return
            else:
                self.hub.connections.handle_locally(event.connection, event.call, self.wall_clock())
            self._finish_request(event.connection, done)

        forwarded_at = self.clock
        forward = self.machine.forward(event.node_id, event.request, event.remote_ip, self.clock)
        if forward is None:
            on_response(None)
        else:
            self.host.network.request(self, event.node_id, forward, limits.FORWARD_SECONDS, on_response)

    def _finish_request(self, connection: int, done: Callable[[bytes | None], None]) -> None:
        response = self.hub.connections.take_output(connection)
        self.hub.connections.closed(connection, self.wall_clock())
        done(response.partition(b"\r\n\r\n")[2])
        self.process_events()
