"""Simulated TCP streams between machines: delayed, throttled, broken or refused, but without missing bytes."""

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.consensus.peers.address_book import plain_ip
from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.network import Connection, Handler
from nacos_core.errors import StartError
from simulation.links import LinkProfile
from simulation.nodes.scheduling import TrioTimeline

if TYPE_CHECKING:
    from simulation.nodes.names import CachedNames

WINDOW_BYTES: Final = 256 * 1024
"""Data in transit after which a sender must wait."""
PIECE_BYTES: Final = 64 * 1024
"""Longer data arrives in several pieces."""
RETRANSMISSION_SECONDS: Final = 0.2
"""First retransmission timeout. It doubles with each attempt."""
UNACKNOWLEDGED_SECONDS: Final = 2.0
"""Time without an acknowledgement after which the sender closes the connection (``limits.PEER_UNACKNOWLEDGED_MS``)."""
NOTICE_SECONDS: Final = (1.0, 3.0)
"""Time until one end notices, by probes or missing acknowledgements, that the other one is unreachable."""
DIAL_AGAIN_SECONDS: Final = 1.0

Watch = Callable[["End", bytes], None]
"""Callback with the end of a connection and the data that it sends."""


class Wiring:
    """All links, ports and connections of a simulation. Machines are identified by node id, clients by address."""

    def __init__(self, timeline: TrioTimeline, profile: LinkProfile, watch: Watch) -> None:
        self.sent_count = 0
        self.hosts: dict[str, str] = {}
        """Node ids by host name."""
        self.names: CachedNames | None = None
        """How members find each other. None: they have no IP addresses, and host names are always right."""
        self.unpowered: set[str] = set()
        """Machines without power. They do not respond to connection attempts."""
        self.ports: dict[PeerAddress, Port] = {}
        self.watch = watch
        self.timeline = timeline
        self.rng = timeline.rng("wiring")
        self._profile = profile
        self._cut_since: dict[tuple[str, str], float] = {}
        self._slow: dict[tuple[str, str], float] = {}
        self._lossy: dict[tuple[str, str], float] = {}
        self._rates: dict[tuple[str, str], float] = {}
        self._busy_until: dict[tuple[str, str], float] = {}
        self._open: dict[End, None] = {}

    # --- faults ----------------------------------------------------------------------------------------------------

    def cut(self, sender_id: str, receiver_id: str) -> None:
        """Stop all data in this direction. It waits until the link is mended; both ends notice the fault later."""
        if (sender_id, receiver_id) in self._cut_since:
            return
        self._cut_since[sender_id, receiver_id] = self.timeline.now
        for end in self._open:
            if {end.owner, end.peer} == {sender_id, receiver_id}:
                self.timeline.after(self.rng.uniform(*NOTICE_SECONDS), self._notice, end, self.timeline.now)

    def slow(self, sender_id: str, receiver_id: str, extra_seconds: float) -> None:
        """Delay data by up to ``extra_seconds``."""
        self._slow[sender_id, receiver_id] = extra_seconds

    def throttle(self, sender_id: str, receiver_id: str, bytes_per_second: float) -> None:
        """Limit the bandwidth of this direction. All its connections share it."""
        self._rates[sender_id, receiver_id] = bytes_per_second

    def lose(self, sender_id: str, receiver_id: str, share: float) -> None:
        """Let this share of the data be retransmitted."""
        self._lossy[sender_id, receiver_id] = share

    def mend(self, sender_id: str, receiver_id: str) -> None:
        """Remove all faults of the link, and deliver waiting data."""
        link = (sender_id, receiver_id)
        self._slow.pop(link, None)
        self._lossy.pop(link, None)
        self._rates.pop(link, None)
        if self._cut_since.pop(link, None) is not None:
            for end in self._open:
                if (end.owner, end.peer) == link:
                    end.send_again()

    def remove_faults(self) -> None:
        """Remove all faults of all links, and lose no more data."""
        for link in list(dict.fromkeys([*self._cut_since, *self._slow, *self._lossy, *self._rates])):
            self.mend(*link)
        self._profile = LinkProfile(self._profile.delay_min_seconds, self._profile.delay_max_seconds)

    def reset(self, receiver_id: str, sender_id: str) -> None:
        """Break the connections from ``sender_id`` at the side of ``receiver_id``."""
        for end in list(self._open):
            if (end.owner, end.peer) == (receiver_id, sender_id):
                end.break_()

    def die(self, owner: str, *, is_power_cut: bool) -> None:
        """End all ports and connections of a process. Without a power cut, the operating system closes them."""
        self.ports = {address: port for address, port in self.ports.items() if port.owner != owner}
        if self.names is not None:
            self.names.release(owner)
        for end in list(self._open):
            if end.owner == owner:
                end.die()
                if is_power_cut:
                    self.timeline.after(self.rng.uniform(*NOTICE_SECONDS), end.other.break_)
                else:
                    end.transmit(None)

    # --- links -----------------------------------------------------------------------------------------------------

    def is_cut(self, sender_id: str, receiver_id: str) -> bool:
        """Return whether this direction is cut."""
        return (sender_id, receiver_id) in self._cut_since

    def delay_seconds(self, sender_id: str, receiver_id: str) -> float:
        """Return the delay of the next data. A delay above ``UNACKNOWLEDGED_SECONDS`` breaks the connection."""
        link, profile, random = (sender_id, receiver_id), self._profile, self.rng.random
        seconds = profile.delay_min_seconds + (profile.delay_max_seconds - profile.delay_min_seconds) * random()
        if self._slow:
            seconds += self._slow.get(link, 0.0) * random()
        loss = self._lossy.get(link, profile.loss)
        wait = RETRANSMISSION_SECONDS
        while loss and seconds <= UNACKNOWLEDGED_SECONDS and random() < loss:
            seconds += wait
            wait *= 2
        return seconds

    def occupy(self, sender_id: str, receiver_id: str, bytes_count: int) -> float:
        """Queue data on a link. Return the time at which its last byte has left the sender."""
        link, now = (sender_id, receiver_id), self.timeline.now
        if link not in self._rates:
            return now
        self._busy_until[link] = max(now, self._busy_until.get(link, now)) + bytes_count / self._rates[link]
        return self._busy_until[link]

    def connect(self, client_id: str, server_id: str, port: Port) -> End:
        """Open a connection and return the client's end."""
        here, there = End(self, client_id, server_id, port), End(self, server_id, client_id, port)
        here.other, there.other = there, here
        self._open[here] = self._open[there] = None
        ip = None if self.names is None else self.names.ip_of(client_id)
        port.waiting.send_nowait(Connection(there, f"{ip or client_id}:1", False))
        return here

    def closed(self, end: End) -> None:
        """Remove an end that is not used any more."""
        self._open.pop(end, None)

    def _notice(self, end: End, since: float) -> None:
        links = ((end.owner, end.peer), (end.peer, end.owner))
        if any(self._cut_since.get(link, float("inf")) <= since for link in links):
            end.break_()


class End(trio.abc.Stream):
    """One end of a connection. ``_sent`` contains sent data in order until it arrives."""

    other: End

    def __init__(self, wiring: Wiring, owner: str, peer: str, port: Port) -> None:
        self.owner = owner
        self.peer = peer
        self.port = port
        self._wiring = wiring
        self._sent: deque[bytes | None] = deque()
        """None marks the end of the stream."""
        self._held_count = 0
        """Number of these pieces that were due while the link was cut."""
        self._last_arrival = 0.0
        self._unread = bytearray()
        self._unread_by_other = 0
        self._is_ended = False
        self._is_closed = False
        self._is_broken = False
        self._is_dead = False
        self._readable = trio.Event()
        self._writable = trio.Event()

    # --- used by the node-------------------------------------------------------------------------------------------

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        """Implement ``trio.abc.SendStream``."""
        await trio.lowlevel.checkpoint()
        self._check()
        for start in range(0, len(data), PIECE_BYTES):
            while self._unread_by_other > WINDOW_BYTES:
                self._writable = trio.Event()
                await self._writable.wait()
                self._check()
            if not self._is_dead:
                piece = bytes(data[start : start + PIECE_BYTES])
                self._wiring.watch(self, piece)
                self.transmit(piece)

    async def wait_send_all_might_not_block(self) -> None:
        """Implement ``trio.abc.SendStream``."""
        await trio.lowlevel.checkpoint()
        self._check()

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        """Implement ``trio.abc.ReceiveStream``."""
        await trio.lowlevel.checkpoint()
        while True:
            self._check()
            if self._unread:
                taken = bytes(self._unread[:max_bytes])
                del self._unread[: len(taken)]
                self.other._was_read(len(taken))
                return taken
            if self._is_ended:
                return b""
            self._readable = trio.Event()
            await self._readable.wait()

    async def aclose(self) -> None:
        """Implement ``trio.abc.AsyncResource``."""
        self.close()
        await trio.lowlevel.checkpoint()

    def close(self) -> None:
        """Close this end."""
        if not self._is_closed:
            self._is_closed = True
            self._wake()
            self._wiring.closed(self)
            if not self._is_broken and not self._is_dead:
                self.transmit(None)

    def _check(self) -> None:
        if self._is_closed:
            raise trio.ClosedResourceError("this end was closed")
        if self._is_broken:
            raise trio.BrokenResourceError("the connection is broken")

    def _wake(self) -> None:
        self._readable.set()
        self._writable.set()

    # --- used by the network----------------------------------------------------------------------------------------

    def transmit(self, piece: bytes | None) -> None:
        """Send data after all earlier data."""
        wiring = self._wiring
        wiring.sent_count += 1
        self._sent.append(piece)
        self._unread_by_other += len(piece or b"")
        now = wiring.timeline.now = trio.current_time()
        seconds = wiring.delay_seconds(self.owner, self.peer)
        if seconds > UNACKNOWLEDGED_SECONDS:
            wiring.timeline.at(now + UNACKNOWLEDGED_SECONDS, self._both_break)
            return
        start = wiring.occupy(self.owner, self.peer, len(piece or b""))
        self._last_arrival = max(self._last_arrival, start + seconds)
        wiring.timeline.at(self._last_arrival, self._arrive)

    def send_again(self) -> None:
        """Deliver waiting data after the link was mended."""
        held, self._held_count = self._held_count, 0
        wiring = self._wiring
        for _ in range(held):
            wiring.timeline.after(wiring.rng.random() * RETRANSMISSION_SECONDS, self._arrive)

    def break_(self) -> None:
        """Break the connection at this end. The other end notices it by its probes at the latest."""
        if self._is_broken or self._is_closed:
            return
        self._is_broken = True
        self._wake()
        self._wiring.closed(self)
        self._wiring.timeline.after(self._wiring.rng.uniform(*NOTICE_SECONDS), self.other.break_)

    def die(self) -> None:
        """End the process of this end. Its later actions have no effect."""
        self._is_dead = True
        self._wiring.closed(self)

    def _both_break(self) -> None:
        self.break_()
        self.other.break_()

    def _arrive(self) -> None:
        """Deliver the oldest data in transit."""
        wiring, other = self._wiring, self.other
        if not self._sent:
            return
        if wiring.is_cut(self.owner, self.peer):
            self._held_count += 1
            return
        piece = self._sent.popleft()
        if piece is not None and (other._is_closed or other._is_broken or other._is_dead):
            # A closed receiver responds with a reset, unless its machine has no power.
            if self.peer not in wiring.unpowered:
                wiring.timeline.after(wiring.delay_seconds(self.peer, self.owner), self.break_)
        elif piece is None:
            other._is_ended = True
            other._readable.set()
        else:
            other._unread += piece
            other._readable.set()

    def _was_read(self, bytes_count: int) -> None:
        self._unread_by_other -= bytes_count
        self._writable.set()


class Port:
    """A listening port of a machine."""

    def __init__(self, wiring: Wiring, owner: str, address: PeerAddress) -> None:
        self.owner = owner
        self.address = address
        """Implement ``Listener.address``."""
        self.waiting, self._accepted = trio.open_memory_channel[Connection](1000)
        self._wiring = wiring

    async def serve(self, handler: Handler) -> None:
        """Implement ``Listener.serve``."""
        try:
            async with trio.open_nursery() as nursery:
                async for connection in self._accepted:
                    nursery.start_soon(handler, connection)
        finally:
            self.close()

    def close(self) -> None:
        """Implement ``Listener.close``."""
        if self._wiring.ports.get(self.address) is self:
            del self._wiring.ports[self.address]


class SimulatedNetwork:
    """The network interface of one process."""

    def __init__(self, wiring: Wiring, node_id: str) -> None:
        self._wiring = wiring
        self._node_id = node_id

    async def dial(self, address: PeerAddress) -> Connection:
        """Implement ``Network.dial``. Retry while there is no response."""
        wiring, names = self._wiring, self._wiring.names
        if names is None or names.ip_of(self._node_id) is None:  # clients reach the members through a load balancer
            return await self._dial_host(address)
        ip = plain_ip(address.host) or names.resolve(address.host, wiring.hosts.get(address.host))
        if ip is None:
            await trio.lowlevel.checkpoint()
            raise OSError(0, "unknown host")
        while (holder_id := names.holder_of(ip)) is None:  # noqa: ASYNC110 - a free address does not answer
            await trio.sleep(DIAL_AGAIN_SECONDS)
        host = next(name for name, node_id in wiring.hosts.items() if node_id == holder_id)
        connection = await self._dial_host(PeerAddress(host, address.port))
        return connection._replace(remote=f"{ip}:{address.port}")

    async def _dial_host(self, address: PeerAddress) -> Connection:
        wiring, own_id = self._wiring, self._node_id
        while True:
            other_id = wiring.hosts.get(address.host)
            await trio.sleep(wiring.delay_seconds(own_id, other_id or ""))
            if other_id is None:
                raise OSError(0, "unknown host")
            is_reached = not wiring.is_cut(own_id, other_id) and other_id not in wiring.unpowered
            if is_reached and not wiring.is_cut(other_id, own_id):
                break
            await trio.sleep(DIAL_AGAIN_SECONDS)
        await trio.sleep(wiring.delay_seconds(other_id, own_id))
        port = wiring.ports.get(address)
        if port is None:
            raise ConnectionRefusedError(111, "Connection refused")
        return Connection(wiring.connect(own_id, other_id, port), str(address), False)

    def listen(self, address: PeerAddress) -> Port:
        """Implement ``Network.listen``."""
        if address in self._wiring.ports:
            raise StartError(f"cannot listen on {address}: the port is in use")
        if self._wiring.names is not None:
            self._wiring.names.assign(self._node_id)
        port = self._wiring.ports[address] = Port(self._wiring, self._node_id, address)
        return port
