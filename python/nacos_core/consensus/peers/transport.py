"""All connections of a node to other nodes.

A node sends to members over the connections that it opened, and receives over those that it accepted, so two members
share two connections. Responses use the connection of their request. Nodes that are not members receive messages over
the connection that they opened.
"""

import logging
import random
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec
import trio

from nacos_core import limits
from nacos_core.common.addresses import host_of
from nacos_core.consensus.peers.address_book import AddressBook
from nacos_core.consensus.peers.addresses import PeerAddress, is_loopback_host
from nacos_core.consensus.peers.dialler import Dialler, Link, run_handshake
from nacos_core.consensus.peers.handshake import NONCE_BYTES, Handshake, Identity
from nacos_core.consensus.peers.mismatches import Mismatches
from nacos_core.consensus.peers.protocol import PROTOCOL, Protocol
from nacos_core.consensus.peers.wire import Callbacks, Wire
from nacos_core.domain.releases import OLDEST_VERSION
from nacos_core.errors import HandshakeRefused, NacosCoreError, OutcomeUnknown, PeerUnreachable
from nacos_core.system.supervision import Supervisor

if TYPE_CHECKING:
    from nacos_core.consensus.peers.network import Connection, Listener, Network
    from nacos_core.consensus.peers.secrets import Secrets

PEER_UNPROVEN_COUNT_MAX: Final = 64
"""Connections that are not authenticated yet. Further ones are closed at once."""
PEER_ACCEPTED_COUNT_MAX: Final = 1024


_logger = logging.getLogger(__name__)


class PeerState(NamedTuple):
    """The state of the connection to one member."""

    node_id: str
    address: PeerAddress
    is_connected: bool
    dropped_count: int
    """Messages to it that were dropped since its address was set."""


class Peers:
    """The peer connections of a node. They are open while ``run`` runs.

    Args:
        identity: called for each handshake, because cluster id and address may be set later.
        random_bytes: returns the given number of unpredictable bytes.
        rng: source of randomness for back-off delays.
        callbacks: handlers of incoming data; may be changed at any time.
        supervisor: handles unexpected errors of single connections; None: they end ``run``.
        book: the addresses to dial when a host name fails. All connections add to it.
    """

    def __init__(
        self,
        *,
        network: Network,
        identity: Callable[[], Identity],
        secrets: Secrets,
        random_bytes: Callable[[int], bytes],
        rng: random.Random,
        callbacks: Callbacks | None = None,
        protocol: Protocol = PROTOCOL,
        supervisor: Supervisor | None = None,
        book: AddressBook | None = None,
        mismatches: Mismatches | None = None,
    ) -> None:
        self.book = book or AddressBook()
        self.book.listeners.append(self._redial)
        self._supervisor = supervisor or Supervisor(is_strict=True)
        self.callbacks = callbacks or Callbacks()
        self._identity = identity
        self.secrets = secrets
        secrets.listeners.append(self._end_invalid)
        self.mismatches = mismatches or Mismatches()
        self._random_bytes = random_bytes
        self._rng = rng
        self._dialler = Dialler(
            network,
            self._dialling_handshake,
            protocol.frame_type(),
            self.callbacks,
            self.book,
            secrets,
            self.mismatches,
        )
        self._links: dict[str, Link] = {}
        self._nursery: trio.Nursery | None = None
        self._version_min = OLDEST_VERSION
        """Peers with a lower cluster version are refused. It never falls."""
        self._unproven_count = 0
        self._accepted: dict[Wire, None] = {}
        self._warned_until: dict[tuple[str, str], float] = {}

    async def run(self, listener: Listener | None = None) -> None:
        """Connect to the members and serve ``listener`` until cancelled, then close all connections.

        Raises:
            ExceptionGroup: a callback raised an exception.
        """
        try:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                for link in self._links.values():
                    self._keep(link)
                if listener is None:
                    await trio.sleep_forever()
                else:
                    await listener.serve(self._supervisor.guard_task("connections of members", self.accept))
        finally:
            self._nursery = None

    def set_members(self, addresses: Mapping[str, PeerAddress]) -> None:
        """Set the nodes to keep connections to, by node id. This node itself may be included and is ignored.

        Connections to unchanged addresses stay open, and so do accepted connections.
        """
        own_id = self._identity().node_id
        for node_id, link in list(self._links.items()):
            if addresses.get(node_id) != link.address:
                del self._links[node_id]
                link.stop()
        for node_id, address in addresses.items():
            if node_id != own_id and node_id not in self._links:
                link = Link(node_id, address, self._dialler, self.callbacks, self._rng)
                self._links[node_id] = link
                self._keep(link)

    def send(self, node_id: str, message: msgspec.Struct) -> int:
        """Queue a message without waiting. It may be lost, but messages on one connection arrive in order.

        If there is no outgoing connection to the node, because it is not a member or was not reached yet, the message
        uses the latest connection accepted from it.

        Returns:
            Its size in bytes; 0 if it was dropped because there is no connection or the queue is full.

        Raises:
            FrameError: the message exceeds the maximum frame size.
        """
        link = self._links.get(node_id)
        if link is not None and (sent_bytes := link.send(message)):
            return sent_bytes
        for wire in reversed(self._accepted):
            if wire.peer.node_id == node_id:
                return wire.notify(message)
        if link is not None:
            link.dropped_count += 1
        return 0

    def send_now(self, messages: Iterable[tuple[str, msgspec.Struct]]) -> None:
        """Send messages like ``send``, but if possible in this call, with one write for each receiver."""
        by_receiver: dict[str, list[msgspec.Struct]] = {}
        for node_id, message in messages:
            by_receiver.setdefault(node_id, []).append(message)
        for node_id, batch in by_receiver.items():
            link = self._links.get(node_id)
            left = batch if link is None or link.wire is None else link.wire.notify_now(batch)
            for message in left:
                self.send(node_id, message)

    async def ask(self, node_id: str, request: msgspec.Struct, *, seconds: float = limits.PEER_CALL_SECONDS) -> Any:
        """Send a request to a connected member and return its response. If this is cancelled, the outcome is unknown.

        Raises:
            PeerUnreachable: there is no connection; nothing was sent.
            Overloaded: the queue is full; nothing was sent.
            CallRefused: the peer refused the request.
            OutcomeUnknown: no response arrived in time, or before the connection was lost.
        """
        link = self._links.get(node_id)
        if link is None or link.wire is None:
            raise PeerUnreachable(f"there is no connection to node {node_id}")
        return await _ask(link.wire, request, seconds)

    async def call(
        self, address: PeerAddress, request: msgspec.Struct, *, seconds: float = limits.PEER_CALL_SECONDS
    ) -> Any:
        """Send a request to the node at an address and return its response. This also works without ``run``.

        It uses the connection to that member if there is one, else a temporary connection.

        Args:
            seconds: time limit for the response; connecting has its own limits.

        Raises:
            HandshakeRefused: authentication failed; nothing was sent.
            PeerUnreachable, Overloaded, CallRefused, OutcomeUnknown: see ``ask``.
        """
        for link in self._links.values():
            if link.address == address and link.wire is not None:
                return await _ask(link.wire, request, seconds)
        wire = await self._dialler.open(address)
        # A nursery would wrap the exception in a group, so it is passed out through a variable.
        failure: NacosCoreError | None = None
        response: Any = None
        async with trio.open_nursery() as nursery:
            nursery.start_soon(wire.run)
            try:
                response = await _ask(wire, request, seconds)
            except NacosCoreError as error:
                failure = error
            nursery.cancel_scope.cancel()
        if failure is not None:
            raise failure
        return response

    def renew(self) -> None:
        """Close all connections and reconnect to the members.

        Call this when ``identity`` returns a new cluster id, because earlier handshakes have not compared it.
        """
        for link in self._links.values():
            if link.wire is not None:
                link.wire.end()
        for wire in self._accepted:
            wire.end()

    async def drain(self) -> None:
        """Wait until all queued messages were passed to the network, for a last message before the node stops.

        There is no time limit; the caller must set one.
        """
        for link in list(self._links.values()):
            if link.wire is not None:
                await link.wire.drain()

    def states(self) -> list[PeerState]:
        """Return the state of the connection to each member, sorted by node id."""
        links = sorted(self._links.items())
        return [PeerState(id_, link.address, link.wire is not None, link.dropped_count) for id_, link in links]

    def reached_ips(self) -> dict[str, str]:
        """Return the IP addresses of the connected members that have host names, by these names."""
        hosts = (link.address.host for link in self._links.values() if link.wire is not None)
        return {host: ips[0] for host in hosts if (ips := self.book.find(host))}

    def is_connected(self, node_id: str) -> bool:
        """Return whether this node has an outgoing connection to a member."""
        link = self._links.get(node_id)
        return link is not None and link.wire is not None

    def is_refused(self, node_id: str) -> bool:
        """Return whether the machine of a member refused the last connection, so that its process is gone."""
        link = self._links.get(node_id)
        return link is not None and link.is_refused

    def has_recent_mismatch(self) -> bool:
        """Return whether a member seems to run with another secret; see ``Mismatches.is_recent``."""
        return self.mismatches.is_recent((link.address for link in self._links.values()), trio.current_time())

    def identity_of(self, node_id: str) -> Identity | None:
        """Return the identity from the handshake of the connection that ``send`` uses; None if there is none."""
        link = self._links.get(node_id)
        if link is not None and link.wire is not None:
            return link.wire.peer
        return next((wire.peer for wire in reversed(self._accepted) if wire.peer.node_id == node_id), None)

    def require_version(self, version_min: int) -> None:
        """Refuse peers with a lower version from now on, and close the connections to them."""
        self._version_min = max(self._version_min, version_min)
        for wire in (*(link.wire for link in self._links.values()), *self._accepted):
            if wire is not None and wire.peer.version < version_min:
                wire.end()

    async def accept(self, connection: Connection) -> None:
        """Serve one accepted connection until it ends, and close its stream."""
        if self._unproven_count >= PEER_UNPROVEN_COUNT_MAX:
            self._warn(connection, "too many unauthenticated connections")
            await trio.aclose_forcefully(connection.stream)
            return
        wire = await self._prove(connection)
        if wire is None:
            return
        self._accepted[wire] = None
        try:
            self._note_address(wire.peer, connection)
            self.callbacks.on_accepted(wire.peer)
            if (link := self._links.get(wire.peer.node_id)) is not None:
                link.wake()
            reason = await wire.run()
            _logger.debug("connection closed: %s: node=%s address=%s", reason, wire.peer.node_id, connection.remote)
        finally:
            del self._accepted[wire]

    async def _prove(self, connection: Connection) -> Wire | None:
        handshake = self._new_handshake(is_dialling=False, is_local=connection.is_local)
        wire: Wire | None = None
        self._unproven_count += 1
        try:
            with trio.fail_after(limits.PEER_HANDSHAKE_SECONDS):
                await run_handshake(connection, handshake)
            if len(self._accepted) >= PEER_ACCEPTED_COUNT_MAX:
                self._warn(connection, "too many connections of peers")
            else:
                wire = self._dialler.make_wire(connection, handshake)
        except HandshakeRefused as error:
            self._warn(connection, str(error))
        except trio.TooSlowError:
            self._warn(connection, f"not authenticated within {limits.PEER_HANDSHAKE_SECONDS:g} s")
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            _logger.debug("connection lost during the handshake: %s: address=%s", error, connection.remote)
        finally:
            self._unproven_count -= 1
            if wire is None:
                await trio.aclose_forcefully(connection.stream)
        return wire

    def _end_invalid(self) -> None:
        for wire in (*(link.wire for link in self._links.values()), *self._accepted):
            if wire is not None and not wire.is_valid():
                wire.end()

    def _note_address(self, peer: Identity, connection: Connection) -> None:
        is_usable = peer.listening_ip and (connection.is_local or not is_loopback_host(peer.listening_ip))
        self.book.note(host_of(peer.address), peer.listening_ip if is_usable else host_of(connection.remote))

    def _redial(self, host: str) -> None:
        for link in self._links.values():
            if link.address.host == host and link.wire is None:
                link.redial()

    def _keep(self, link: Link) -> None:
        if self._nursery is not None:
            self._nursery.start_soon(self._supervisor.keep_running, "connections of members", link.run)

    def _dialling_handshake(self, is_local: bool) -> Handshake:
        return self._new_handshake(is_dialling=True, is_local=is_local)

    def _new_handshake(self, *, is_dialling: bool, is_local: bool) -> Handshake:
        return Handshake(
            identity=self._identity(),
            secret=self.secrets.current,
            old_secret=self.secrets.old,
            notes=self.secrets.write_notes(),
            nonce=self._random_bytes(NONCE_BYTES),
            is_dialling=is_dialling,
            is_local=is_local,
            version_min=self._version_min,
        )

    def _warn(self, connection: Connection, reason: str) -> None:
        # Any host can connect as often as it likes. Limit the log lines per host.
        host = host_of(connection.remote)
        now = trio.current_time()
        if self._warned_until.get((host, reason), now) > now:
            return
        if len(self._warned_until) >= limits.PEER_COMPLAINTS_COUNT_MAX:
            self._warned_until.clear()
        self._warned_until[host, reason] = now + limits.PEER_COMPLAINT_SECONDS
        _logger.warning("refused the connection of a peer: %s: address=%s", reason, connection.remote)


async def _ask(wire: Wire, request: msgspec.Struct, seconds: float) -> Any:
    try:
        with trio.fail_after(seconds):
            return await wire.ask(request)
    except trio.TooSlowError:
        raise OutcomeUnknown(f"node {wire.peer.node_id} has not answered within {seconds:g} s") from None
