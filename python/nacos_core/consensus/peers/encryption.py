"""Encryption of the connections between members.

Both sides prove with their TLS handshake that they know the cluster secret (``_core.MemberTls``). Only a connection
within one machine may be plain. The accepting side recognizes that by its first byte.
"""

import hmac
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final

import trio

from nacos_core._core import MemberTls, TlsSession
from nacos_core.consensus.peers.dialler import make_refusal
from nacos_core.consensus.peers.mismatches import SecretDiffers
from nacos_core.consensus.peers.tcp_stream import SendNowait, find_send_nowait, receive_all
from nacos_core.errors import HandshakeRefused
from nacos_core.limits import PEER_RECEIVE_BYTES

if TYPE_CHECKING:
    from nacos_core.consensus.peers.addresses import PeerAddress
    from nacos_core.consensus.peers.network import Connection, Handler, Listener, Network
    from nacos_core.consensus.peers.secrets import Secrets

_RECORD_TYPES: Final = range(0x14, 0x18)
"""First byte of a TLS record. Frames without encryption begin with 0 or 1, the highest byte of their length."""
_NOT_ENCRYPTED: Final = "it does not encrypt its connections: give all members the same cluster secret"
_ENCRYPTION_REQUIRED: Final = (
    "this member accepts only encrypted connections: if the peer dials through a local proxy, give it "
    "--cluster-tls required"
)


class EncryptedNetwork:
    """A network that encrypts connections, except those within one machine.

    Args:
        is_required: encrypt even within one machine, and accept no plain connection there.
    """

    def __init__(self, network: Network, secrets: Secrets, *, is_required: bool) -> None:
        self._network = network
        assert secrets.current is not None, "the keys are derived from a secret"
        self._secrets = secrets
        self._tls = self._old_tls = self._both_tls = MemberTls(_derive_seed(secrets.current))
        if secrets.old is not None:
            self._old_tls = MemberTls(_derive_seed(secrets.old))
            self._both_tls = MemberTls(_derive_seed(secrets.current), _derive_seed(secrets.old))
        self._is_required = is_required

    async def dial(self, address: PeerAddress) -> Connection:
        """See ``Network.dial``.

        Raises:
            HandshakeRefused: the other side has another secret, or does not encrypt.
        """
        try:
            return await self._dial(address, self._tls)
        except SecretDiffers:
            if self._secrets.old is None:
                raise
        return (await self._dial(address, self._old_tls))._replace(has_old_secret=True)

    async def _dial(self, address: PeerAddress, tls: MemberTls) -> Connection:
        connection = await self._network.dial(address)
        if connection.is_local and not self._is_required:
            return connection
        stream = TlsStream(connection.stream, tls.open(dialling=True), plain_refusal=_NOT_ENCRYPTED)
        try:
            await stream.prove()
        except HandshakeRefused as error:
            await trio.aclose_forcefully(stream)
            raise type(error)(f"{address}: refused: {error}") from None
        except trio.BrokenResourceError as error:
            await trio.aclose_forcefully(stream)
            raise OSError(0, str(error)) from None
        except BaseException:
            await trio.aclose_forcefully(stream)
            raise
        return connection._replace(stream=stream)

    def listen(self, address: PeerAddress) -> EncryptedListener:
        """See ``Network.listen``."""
        return EncryptedListener(self._network.listen(address), self._accept, is_required=self._is_required)

    def _accept(self) -> TlsSession:
        return (self._tls if self._secrets.old is None else self._both_tls).open(dialling=False)


def _derive_seed(secret: bytes) -> bytes:
    return hmac.digest(secret, b"member tls", "sha256")


class EncryptedListener:
    """Accepts encrypted connections, and plain ones from this machine unless ``is_required``."""

    def __init__(self, listener: Listener, new_session: Callable[[], TlsSession], *, is_required: bool) -> None:
        self._listener = listener
        self._new_session = new_session
        self._is_required = is_required

    @property
    def address(self) -> PeerAddress:
        """See ``Listener.address``."""
        return self._listener.address

    async def serve(self, handler: Handler) -> None:
        """See ``Listener.serve``."""

        async def serve_one(connection: Connection) -> None:
            refusal = "" if connection.is_local and not self._is_required else _ENCRYPTION_REQUIRED
            stream = TlsStream(connection.stream, self._new_session(), plain_refusal=refusal)
            await handler(connection._replace(stream=stream))

        await self._listener.serve(serve_one)

    def close(self) -> None:
        """See ``Listener.close``."""
        self._listener.close()


class TlsStream(trio.abc.Stream):
    """Encrypts another stream.

    Args:
        plain_refusal: the text of ``HandshakeRefused`` if the other side does not speak TLS. Empty: pass on everything
            unchanged then.
    """

    def __init__(self, stream: trio.abc.Stream, session: TlsSession, *, plain_refusal: str) -> None:
        self._stream = stream
        self._session: TlsSession | None = session
        """None: the other side does not encrypt."""
        self._plain_refusal = plain_refusal
        self._is_new = True
        self._received = b""
        self._writing = trio.Lock()
        send_nowait = find_send_nowait(stream)
        self.send_nowait = None if send_nowait is None else partial(self._send_nowait, send_nowait)
        """See ``TcpStream.send_nowait``; None if the other stream has none."""
        self._has_rest = False
        """Whether the other stream keeps a rest of ``send_nowait``."""

    async def prove(self) -> None:
        """Run the handshake of the dialling side.

        Raises:
            HandshakeRefused: the other side has another secret.
            trio.BrokenResourceError: the connection was closed.
        """
        await self._write(b"")
        while self._session is not None and self._session.is_handshaking:
            if not await self._read():
                raise trio.BrokenResourceError("closed by the other side during the handshake")

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        """See ``trio.abc.SendStream``."""
        await self._write(bytes(data))

    async def wait_send_all_might_not_block(self) -> None:
        """See ``trio.abc.SendStream``."""
        await self._stream.wait_send_all_might_not_block()

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        """See ``trio.abc.ReceiveStream``."""
        while not self._received:
            if not await self._read():
                return b""
        size = len(self._received) if max_bytes is None else max_bytes
        taken, self._received = self._received[:size], self._received[size:]
        return taken

    async def receive_all(self, take: Callable[[bytes], None]) -> None:
        """See ``tcp_stream.receive_all``. Call it after the handshake. TLS's own answers leave with the next data."""
        session = self._session
        if self._received:
            received, self._received = self._received, b""
            take(received)
        if session is None:
            await receive_all(self._stream, take)
            return

        def decrypt(data: bytes) -> None:
            try:
                plain = session.receive(data)
            except ValueError as error:
                raise trio.BrokenResourceError(str(error)) from None
            if plain:
                take(plain)

        await receive_all(self._stream, decrypt)

    async def aclose(self) -> None:
        """See ``trio.abc.AsyncResource``."""
        await self._stream.aclose()

    def _send_nowait(self, send_nowait: SendNowait, data: bytes) -> bool:
        self._has_rest = not send_nowait(data if self._session is None else self._session.send(data))
        return not self._has_rest

    async def _read(self) -> bool:
        """Read once. Return False at the end of the input."""
        data = bytes(await self._stream.receive_some(PEER_RECEIVE_BYTES))
        if not data:
            return False
        if self._is_new:
            self._is_new = False
            if data[0] not in _RECORD_TYPES:
                if self._plain_refusal:
                    raise HandshakeRefused(self._plain_refusal)
                self._session = None
        if self._session is None:
            self._received += data
            return True
        was_handshaking = self._session.is_handshaking
        try:
            self._received += self._session.receive(data)
        except ValueError as error:
            await self._write(b"")  # tells the other side
            raise (make_refusal if was_handshaking else trio.BrokenResourceError)(str(error)) from None
        if not self._has_rest:  # otherwise the writer is due, and this reader must not wait for the other side
            await self._write(b"")
        return True

    async def _write(self, data: bytes) -> None:
        if self._session is None:
            await self._stream.send_all(data)
            return
        try:
            self._writing.acquire_nowait()
        except trio.WouldBlock:
            await self._writing.acquire()
        try:
            # Records must leave in the order in which they were encrypted.
            output = self._session.send(data)
            if output or self._has_rest:
                self._has_rest = False
                await self._stream.send_all(output)
        finally:
            self._writing.release()
