"""Connections between nodes over simulated links, with requests and responses."""

from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, TypeAlias

import msgspec

from nacos_core.consensus.distro.events import Event, Linked, Unlinked
from nacos_core.consensus.distro.forwarding import Forward, Forwarded
from nacos_core.consensus.distro.messages import DistroMessage, Load, Page
from simulation.links import LinkProfile, Links
from simulation.timeline import Timeline

CONNECT_SECONDS: Final = 0.2
"""Average interval of connection attempts to disconnected nodes."""


class Request(msgspec.Struct, frozen=True, array_like=True, tag_field="message", tag="request", gc=False):
    """A request of a node to another one."""

    number: int
    body: Load | Forward


class Response(msgspec.Struct, frozen=True, array_like=True, tag_field="message", tag="response", gc=False):
    """The response to a request; None: it was refused."""

    number: int
    body: Page | Forwarded | None


NodeMessage: TypeAlias = DistroMessage | Request | Response
_decode = msgspec.msgpack.Decoder(NodeMessage).decode


class Peer(Protocol):
    """A process at one end of a connection."""

    running_since: float
    is_removed: bool

    @property
    def node_id(self) -> str:
        """Id of its node."""

    @property
    def is_running(self) -> bool:
        """It is neither stalled nor stopped."""

    def run(self, call: Callable[..., None], *arguments: Any) -> None:
        """Call a function unless the process has ended; after a stall if it is stalled."""

    def receive(self, sender_id: str, message: NodeMessage) -> None:
        """Handle a message."""

    def handle_event(self, event: Event) -> None:
        """Handle a change of a connection."""


class PeerHost(Protocol):
    """A host that runs a process, or none."""

    @property
    def process(self) -> Peer | None:
        """The running process."""


class Network:
    """All connections between the processes of a cluster."""

    def __init__(self, timeline: Timeline, profile: LinkProfile, hosts: Mapping[str, PeerHost]) -> None:
        self.links: Links[NodeMessage] = Links(
            timeline, profile, self._deliver, lambda message: isinstance(message, Request | Response)
        )
        self._timeline = timeline
        self._hosts = hosts
        self._rng = timeline.rng("connections")
        self._connected: dict[tuple[str, str], float] = {}
        """Start time of each connection, stored for both directions."""
        self._waiting: dict[int, Callable[[Page | Forwarded | None], None]] = {}
        self._questions_count = 0

    def start(self) -> None:
        """Start to connect the nodes."""
        self._timeline.after(CONNECT_SECONDS, self._connect)

    # --- queries ---------------------------------------------------------------------------------------------------

    def good_since(self, one: Peer, other: Peer) -> float:
        """Return the time since which both have been running and connected without faults; infinite if they are not."""
        connected_at = self._connected.get((one.node_id, other.node_id))
        if connected_at is None or not (one.is_running and other.is_running) or one.is_removed or other.is_removed:
            return float("inf")
        there = self.links.good_since(one.node_id, other.node_id)
        back = self.links.good_since(other.node_id, one.node_id)
        return max(connected_at, there, back, one.running_since, other.running_since)

    def has_lost(self, one_id: str, other_id: str, *, since: float) -> bool:
        """Return whether two nodes have been without a connection at some moment since a time."""
        return self._connected.get((one_id, other_id), float("inf")) >= since

    # --- messages --------------------------------------------------------------------------------------------------

    def send(self, sender: Peer, to: str, message: NodeMessage) -> None:
        """Send a message. It is dropped if there is no connection."""
        if (sender.node_id, to) in self._connected:
            self.links.send(sender.node_id, to, message)

    def request(
        self,
        sender: Peer,
        to: str,
        body: Load | Forward,
        limit_seconds: float,
        done: Callable[[Page | Forwarded | None], None],
    ) -> None:
        """Send a request. ``done`` is called once with the response, or with None after the timeout."""
        self._questions_count += 1
        number = self._questions_count
        self._waiting[number] = done
        self.send(sender, to, Request(number, body))
        is_connected = (sender.node_id, to) in self._connected
        self._timeline.after(limit_seconds if is_connected else 0.001, sender.run, self._on_response, number, None)

    def on_response(self, response: Response) -> None:
        """Pass a response to the sender of the request."""
        self._on_response(response.number, response.body)

    def _on_response(self, number: int, body: Page | Forwarded | None) -> None:
        done = self._waiting.pop(number, None)
        if done is not None:
            done(body)

    def _deliver(self, sender_id: str, receiver_id: str, data: bytes) -> None:
        receiver = self._hosts[receiver_id].process
        if receiver is not None and (sender_id, receiver_id) in self._connected:
            receiver.receive(sender_id, _decode(data))

    # --- connections -----------------------------------------------------------------------------------------------

    def disconnect(self, one_id: str, other_id: str, *, notice_seconds_max: float = 0.1) -> None:
        """Close a connection. Each end notices this after a random delay."""
        if self._connected.pop((one_id, other_id), None) is None:
            return
        del self._connected[other_id, one_id]
        self._timeline.note("network", f"{one_id} and {other_id} lose their connection")
        for end, far in ((one_id, other_id), (other_id, one_id)):
            process = self._hosts[end].process
            if process is not None:
                delay = self._rng.random() * notice_seconds_max
                self._timeline.after(delay, self._notice_lost, process, far)

    def disconnect_all(self, node_id: str) -> None:
        """Close all connections of a node."""
        for other_id in [other_id for one_id, other_id in self._connected if one_id == node_id]:
            self.disconnect(node_id, other_id)

    def _notice_lost(self, process: Peer, far_id: str) -> None:
        if (process.node_id, far_id) not in self._connected:
            process.handle_event(Unlinked(far_id))

    def _connect(self) -> None:
        self._timeline.after(CONNECT_SECONDS * (0.5 + self._rng.random()), self._connect)
        running = [host.process for host in self._hosts.values() if host.process is not None]
        for place, one in enumerate(running):
            for other in running[place + 1 :]:
                pair = (one.node_id, other.node_id)
                is_cut = self.links.is_cut(*pair) or self.links.is_cut(other.node_id, one.node_id)
                if pair not in self._connected and not is_cut and one.is_running and other.is_running:
                    self._connected[pair] = self._connected[other.node_id, one.node_id] = self._timeline.now
                    one.handle_event(Linked(other.node_id))
                    other.handle_event(Linked(one.node_id))
