"""Outgoing connections to peers: one for a single request, or a permanent one to a member."""

import logging
import random
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec
import trio

from nacos_core import limits
from nacos_core.common.addresses import host_of
from nacos_core.common.back_off import lengthen
from nacos_core.consensus.peers.address_book import AddressBook
from nacos_core.consensus.peers.handshake import SECRET_REFUSALS, Handshake
from nacos_core.consensus.peers.mismatches import Mismatches, SecretDiffers
from nacos_core.consensus.peers.wire import Callbacks, Wire
from nacos_core.errors import HandshakeRefused, PeerUnreachable

if TYPE_CHECKING:
    from nacos_core.consensus.peers.addresses import PeerAddress
    from nacos_core.consensus.peers.network import Connection, Network
    from nacos_core.consensus.peers.secrets import Secrets

_logger = logging.getLogger(__name__)

PEER_BACK_OFF_SECONDS_MIN: Final = 0.02
PEER_BACK_OFF_SECONDS_MAX: Final = 1.0
NAME_HEAD_START_SECONDS: Final = 0.2
"""How long only the name of a peer is tried. A former address often does not answer at all."""


class DialRefused(PeerUnreachable):
    """The machine of the peer answers, but no process listens on its port."""


class _Opened(NamedTuple):
    wire: Wire
    connection: Connection


def make_refusal(reason: str) -> HandshakeRefused:
    """Return the error for a reason that one side of a handshake has given."""
    return (SecretDiffers if reason in SECRET_REFUSALS else HandshakeRefused)(reason)


async def run_handshake(connection: Connection, handshake: Handshake) -> None:
    """Run a handshake to its end. There is no time limit. The stream stays open even after a failure.

    Raises:
        HandshakeRefused: one side refused; the other has received the reason.
        trio.BrokenResourceError: the connection was closed.
    """
    output = handshake.start()
    while True:
        if output:
            await connection.stream.send_all(output)
        if handshake.refusal:
            raise make_refusal(handshake.refusal)
        if handshake.peer is not None:
            return
        data = await connection.stream.receive_some(handshake.bytes_wanted)
        if not data:
            raise trio.BrokenResourceError("closed by the other side during the handshake")
        output = handshake.feed(data)


class Dialler:
    """Factory of outgoing connections.

    Args:
        new_handshake: creates the dialling side of a handshake. Its argument tells whether both ends are loopback
            addresses.
    """

    def __init__(
        self,
        network: Network,
        new_handshake: Callable[[bool], Handshake],
        frame_type: object,
        callbacks: Callbacks,
        book: AddressBook,
        secrets: Secrets,
        mismatches: Mismatches,
    ) -> None:
        self._secrets, self._mismatches = secrets, mismatches
        self._network = network
        self._book = book
        self._new_handshake = new_handshake
        self._frame_type = frame_type
        self._callbacks = callbacks

    async def open(self, address: PeerAddress, node_id: str = "") -> Wire:
        """Connect and authenticate within the time limits. The caller must run the returned wire.

        If the host name does not lead to the wanted node at once, the addresses in the book are tried as well. If none
        of them does, the result is that of the name, which may be another node.

        Args:
            node_id: the wanted node; "": the node that advertises this host name.

        Raises:
            HandshakeRefused: one side refused.
            PeerUnreachable: the peer does not accept the connection, or does not respond in time.
        """

        def is_wanted(wire: Wire) -> bool:
            return wire.peer.node_id == node_id if node_id else host_of(wire.peer.address) == address.host

        ips = self._book.find(address.host)
        try:
            wire, connection = await (self._open_any(address, ips, is_wanted) if ips else self._open_at(address))
        except PeerUnreachable as error:
            self._mismatches.note(address, error, trio.current_time())
            raise
        self._mismatches.note(address, None, trio.current_time())
        if not wire.is_valid():  # the secrets have changed while the other attempts were closed
            wire.end()
        if is_wanted(wire):
            self._book.note(address.host, host_of(connection.remote))
        return wire

    def make_wire(self, connection: Connection, handshake: Handshake) -> Wire:
        """Return the wire after a successful handshake of either side. See ``Secrets.settle`` for the exceptions."""
        assert handshake.peer is not None, "a successful handshake identifies the peer"
        key = self._secrets.settle(handshake)
        wire = Wire(connection.stream, handshake.peer, self._frame_type, self._callbacks)
        wire.is_valid = partial(self._secrets.is_valid, handshake.secret, key)
        return wire

    async def _open_any(self, address: PeerAddress, ips: tuple[str, ...], is_wanted: Callable[[Wire], bool]) -> _Opened:
        opened: list[_Opened] = []
        result: _Opened | PeerUnreachable | None = None
        name_failed = trio.Event()

        async def try_name() -> None:
            nonlocal result
            try:
                found = await self._open_at(address)
            except PeerUnreachable as error:
                result = result or error
            else:
                opened.append(found)
                result = result or found
                if is_wanted(found.wire):
                    nursery.cancel_scope.cancel()
            name_failed.set()

        async def try_ip(ip: str) -> None:
            nonlocal result
            with trio.move_on_after(NAME_HEAD_START_SECONDS):
                await name_failed.wait()
            try:
                found = await self._open_at(address._replace(host=ip))
            except PeerUnreachable as error:
                _logger.debug("not at its former address: %s: address=%s", error, address)
                return
            opened.append(found)
            if is_wanted(found.wire):  # any machine may have this address by now
                result = found
                nursery.cancel_scope.cancel()

        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(try_name)
                for ip in ips:
                    nursery.start_soon(try_ip, ip)
        except BaseException:
            result = None
            raise
        finally:
            for each in opened:
                if each is not result:
                    await trio.aclose_forcefully(each.connection.stream)
        assert result is not None, "the name gives a result, unless an address has given one"
        if isinstance(result, PeerUnreachable):
            raise result
        return result

    async def _open_at(self, address: PeerAddress) -> _Opened:
        connection = await self._connect(address)
        try:
            return await self._prove(address, connection, uses_old=connection.has_old_secret)
        except SecretDiffers:
            if self._secrets.old is None or connection.has_old_secret:
                raise
        return await self._prove(address, await self._connect(address), uses_old=True)

    async def _connect(self, address: PeerAddress) -> Connection:
        try:
            with trio.fail_after(limits.PEER_DIAL_SECONDS):
                return await self._network.dial(address)
        except trio.TooSlowError:
            raise PeerUnreachable(f"{address} does not accept connections") from None
        except OSError as error:
            kind = DialRefused if isinstance(error, ConnectionRefusedError) else PeerUnreachable
            raise kind(f"{address} cannot be reached: {error.strerror or error}") from None

    async def _prove(self, address: PeerAddress, connection: Connection, *, uses_old: bool) -> _Opened:
        handshake = self._new_handshake(connection.is_local)
        try:
            if uses_old:
                if self._secrets.old is None:
                    raise SecretDiffers("the old cluster secret has just ended")
                handshake.secret = self._secrets.old
            with trio.fail_after(limits.PEER_HANDSHAKE_SECONDS):
                await run_handshake(connection, handshake)
            return _Opened(self.make_wire(connection, handshake), connection)
        except BaseException as error:
            await trio.aclose_forcefully(connection.stream)
            match error:
                case HandshakeRefused():
                    raise type(error)(f"{address}: refused: {error}") from None
                case trio.TooSlowError():
                    raise PeerUnreachable(f"{address} does not answer as a peer") from None
                case trio.BrokenResourceError() | trio.ClosedResourceError():
                    raise PeerUnreachable(f"{address}: {error or 'broken'}") from None
            raise


class Link:
    """A permanent connection to one member, kept while ``run`` runs."""

    def __init__(
        self, node_id: str, address: PeerAddress, dialler: Dialler, callbacks: Callbacks, rng: random.Random
    ) -> None:
        self.node_id = node_id
        self.address = address
        self.wire: Wire | None = None
        """The current connection, if any."""
        self.dropped_count = 0
        """Number of messages to the member that were dropped."""
        self.is_refused = False
        """Whether the last attempt to connect found the machine, but no process."""
        self._scope = trio.CancelScope()
        self._dialling = trio.CancelScope()
        self._dialling_since = 0.0
        self._dialler = dialler
        self._callbacks = callbacks
        self._rng, self._pause_seconds = rng, 0.0
        self._woken = trio.Event()
        self._last_warning = ""

    def send(self, message: msgspec.Struct) -> int:
        """Queue a message and return its size in bytes; 0 if there is no connection or the queue is full."""
        return 0 if self.wire is None else self.wire.notify(message)

    def wake(self) -> None:
        """Connect now, without waiting for the back-off: the member has shown that it is alive."""
        self._woken.set()

    def redial(self) -> None:
        """Begin another attempt to connect, unless the current one succeeds at once: the member has a new address."""
        self._dialling.deadline = self._dialling_since + NAME_HEAD_START_SECONDS
        self.wake()

    def stop(self) -> None:
        """End ``run`` permanently. The connection counts as lost at once."""
        self._scope.cancel()
        self._mark_lost()

    async def run(self) -> None:
        """Connect, and reconnect after each failure, until ``stop`` is called or this is cancelled."""
        with self._scope:
            while True:
                self._woken = trio.Event()
                if (wire := await self._dial()) is not None:
                    await self._use(wire)
                self._pause_seconds = lengthen(
                    self._pause_seconds, first=PEER_BACK_OFF_SECONDS_MIN, most=PEER_BACK_OFF_SECONDS_MAX
                )
                with trio.move_on_after(self._pause_seconds * (1 + self._rng.random()) / 2):  # not in step with others
                    await self._woken.wait()

    async def _dial(self) -> Wire | None:
        self._dialling_since = trio.current_time()
        with trio.CancelScope() as self._dialling:
            try:
                wire = await self._dialler.open(self.address, self.node_id)
            except PeerUnreachable as error:
                self.is_refused = isinstance(error, DialRefused)
                self._warn(str(error))
            else:
                self.is_refused = False
                return wire
        return None

    async def _use(self, wire: Wire) -> None:
        if wire.peer.node_id != self.node_id:
            wire.end()
            await wire.run()
            self._warn(f"{self.address} is node {wire.peer.node_id} and not node {self.node_id}")
            self._callbacks.on_mismatch(self.node_id, wire.peer)
            return
        self._pause_seconds = 0.0
        self._last_warning = ""
        self.wire = wire
        reason = "closed by this node"
        try:
            self._callbacks.on_connected(self.node_id)
            _logger.debug("connected: node=%s address=%s", self.node_id, self.address)
            reason = await wire.run()
        finally:
            self._mark_lost()
            _logger.debug("connection closed: %s: node=%s address=%s", reason, self.node_id, self.address)

    def _mark_lost(self) -> None:
        if self.wire is not None:
            self.wire = None
            self._callbacks.on_lost(self.node_id)

    def _warn(self, reason: str) -> None:
        # A member that is down is dialled every second. Log each problem only once, until another one occurs.
        if reason != self._last_warning:
            self._last_warning = reason
            _logger.warning("no connection to a member: %s: node=%s address=%s", reason, self.node_id, self.address)
