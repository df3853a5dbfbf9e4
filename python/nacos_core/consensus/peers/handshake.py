"""Mutual authentication: two nodes prove that they know the cluster secret without sending it.

```
dialling                                accepting
  Hello(nonce, who I am)          →
                                  ←       Challenge(nonce)
  Proof(mac)                      →                            the dialling side is proven
                                  ←       Welcome(who I am, mac)
```

Each mac is an HMAC-SHA256 over the name of the side that created it, both nonces, and the identities sent so far. A
proof that is reflected, or replayed on another connection, is therefore invalid. The accepting node reveals its
identity only to an authenticated peer. Either side may send ``Refused`` instead and close the connection. The data
after the handshake is not protected against an attacker who can modify packets, and neither are the version and the
IP address in an identity, which no mac covers.

During a change of the secret, the accepting side also takes a proof of the old one, and answers with the same. After a
change, both proofs carry sealed notes (``secrets.py``).
"""

import hashlib
import hmac
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Annotated, Final, TypeAlias

import msgspec

from nacos_core.consensus.peers.frames import FrameReader, encode
from nacos_core.domain.releases import OLDEST_VERSION, explain_too_old_to_share
from nacos_core.errors import FrameError

PEER_HANDSHAKE_BYTES_MAX: Final = 4096
"""Maximum number of bytes read from a connection before the peer is authenticated."""


VERSION: Final = 1
NONCE_BYTES: Final = 32

SECRET_DIFFERS: Final = "the cluster secret differs"
_ONLY_DIALLING: Final = "the dialling side has a cluster secret and the accepting side has none"
_ONLY_ACCEPTING: Final = "the accepting side has a cluster secret and the dialling side has none"
SECRET_REFUSALS: Final = (SECRET_DIFFERS, _ONLY_DIALLING, _ONLY_ACCEPTING)
"""Released versions send these texts and no codes, so they must never change."""
_MAC_BYTES: Final = hashlib.sha256().digest_size
_TOO_LONG: Final = f"the handshake is not over after {PEER_HANDSHAKE_BYTES_MAX} bytes"
_TOO_MUCH: Final = "more was sent than the handshake needs"

# Printable characters only: these texts appear in logs and responses.
_Name = Annotated[str, msgspec.Meta(pattern=r"\A[!-~]{1,255}\Z")]
_NameOrNothing = Annotated[str, msgspec.Meta(pattern=r"\A[!-~]{0,255}\Z")]
_Line = Annotated[str, msgspec.Meta(pattern=r"\A[ -~]{1,800}\Z")]
_Nonce = Annotated[bytes, msgspec.Meta(min_length=NONCE_BYTES, max_length=NONCE_BYTES)]
_Mac = Annotated[bytes, msgspec.Meta(max_length=_MAC_BYTES)]


class Identity(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The identity that a node claims."""

    node_id: _Name
    address: _NameOrNothing
    """The ``host:port`` at which others should reach it; empty for clients such as the command line."""
    cluster_id: _NameOrNothing = ""
    """Empty: it is not in a cluster yet."""
    version: Annotated[int, msgspec.Meta(ge=0)] = 0
    """The cluster version that its program supports; 0 if it announces none."""
    listening_ip: _NameOrNothing = ""
    """The IP address on which it accepts peers, if that is a single one. Its connections may come from another one."""


class _Frame(msgspec.Struct, frozen=True, array_like=True, tag_field="handshake", gc=False):
    """Base of all frames of the handshake."""


class Hello(_Frame, frozen=True, tag="hello"):
    """The first frame, from the dialling side."""

    version: int
    has_secret: bool
    nonce: _Nonce
    identity: Identity


class Challenge(_Frame, frozen=True, tag="challenge"):
    """The response of the accepting side, which requests a proof."""

    version: int
    has_secret: bool
    nonce: _Nonce


class Proof(_Frame, frozen=True, tag="proof"):
    """The proof of the dialling side; empty if no secret is used."""

    mac: _Mac
    notes: bytes | None = None


class Welcome(_Frame, frozen=True, tag="welcome"):
    """The identity and proof of the accepting side, sent after it has verified the other proof."""

    identity: Identity
    mac: _Mac
    notes: bytes | None = None


class Refused(_Frame, frozen=True, tag="refused"):
    """A refusal. The sender closes the connection."""

    reason: _Line


Frame: TypeAlias = Hello | Challenge | Proof | Welcome | Refused


@dataclass(slots=True, kw_only=True)
class Handshake:
    """One side of a handshake: bytes in, bytes out. It is over once ``peer`` or ``refusal`` is set.

    Args:
        identity: the identity of this node.
        secret: the cluster secret, or None.
        old_secret: the accepting side takes this one too. It then becomes ``secret``.
        notes: bytes that only a peer with the secret can read.
        nonce: 32 unpredictable bytes that were never used before.
        is_dialling: whether this is the dialling side.
        is_local: whether both ends of the connection are loopback addresses, so that no secret is needed.
        version_min: peers with a lower version are refused.
    """

    identity: Identity
    secret: bytes | None = field(repr=False)
    nonce: bytes
    is_dialling: bool
    is_local: bool
    version_min: int = 0
    old_secret: bytes | None = field(default=None, repr=False)
    notes: bytes = field(default=b"", repr=False)

    peer_notes: bytes = field(default=b"", init=False, repr=False)
    peer: Identity | None = field(default=None, init=False)
    """The identity of the other side, once it is authenticated."""
    refusal: str = field(default="", init=False)
    """Why the handshake failed. The text is valid for both sides."""
    _hello: Hello | None = field(default=None, init=False)
    _challenge: Challenge | None = field(default=None, init=False)
    _reader: FrameReader = field(init=False)
    _bytes_count: int = field(default=0, init=False)

    def __post_init__(self) -> None:
        if len(self.nonce) != NONCE_BYTES:
            raise ValueError(f"a nonce must have {NONCE_BYTES} bytes, got {len(self.nonce)}")
        if self.secret is not None and not self.secret:
            raise ValueError("the secret must not be empty; use None for no secret")
        self._reader = FrameReader(Frame, PEER_HANDSHAKE_BYTES_MAX)

    @property
    def is_over(self) -> bool:
        """Whether the peer has been accepted or refused."""
        return self.peer is not None or bool(self.refusal)

    @property
    def bytes_left(self) -> int:
        """How many more bytes may be read; positive until the handshake is over."""
        return PEER_HANDSHAKE_BYTES_MAX - self._bytes_count

    @property
    def bytes_wanted(self) -> int:
        """How many bytes to read next. They never reach beyond a frame, because messages may follow the last one."""
        return min(self._reader.missing_bytes, self.bytes_left)

    def start(self) -> bytes:
        """Return the first bytes to send; empty on the accepting side."""
        if not self.is_dialling:
            return b""
        self._hello = Hello(VERSION, self.secret is not None, self.nonce, self.identity)
        return encode(self._hello)

    def feed(self, data: bytes | bytearray) -> bytes:
        """Handle received bytes and return the bytes to send, which may be a refusal."""
        if self.is_over:
            return b""
        self._bytes_count += len(data)
        if self.bytes_left < 0:
            return self._refuse(_TOO_LONG)
        output = b""
        try:
            for frame in self._reader.feed(data):
                if self.is_over:
                    return self._refuse(_TOO_MUCH)
                output += self._handle_frame(frame)
        except FrameError as error:
            return self._refuse(_TOO_MUCH if self.is_over else str(error))
        if self.is_over:
            return self._refuse(_TOO_MUCH) if self._reader.pending_bytes else output
        return output if self.bytes_left else self._refuse(_TOO_LONG)

    def _handle_frame(self, frame: Frame) -> bytes:
        if isinstance(frame, Refused):
            self.refusal = frame.reason
            return b""
        handler = self._accepted_frames().get(type(frame))
        if handler is None:
            return self._refuse(f"{type(frame).__name__} was not expected")
        return handler(frame)

    def _accepted_frames(self) -> dict[type, Callable[..., bytes]]:
        """Return the frames that this side accepts now, with their handlers."""
        if self.is_dialling:
            return {Challenge: self._handle_challenge} if self._challenge is None else {Welcome: self._handle_welcome}
        return {Hello: self._handle_hello} if self._hello is None else {Proof: self._handle_proof}

    def _handle_hello(self, hello: Hello) -> bytes:
        self._hello = hello
        self._challenge = Challenge(VERSION, self.secret is not None, self.nonce)
        if reason := self._reason_against(hello, self._challenge):
            return self._refuse(reason)
        return encode(self._challenge)

    def _handle_challenge(self, challenge: Challenge) -> bytes:
        assert self._hello is not None, "the dialling side sends a hello first"
        self._challenge = challenge
        # The dialling side checks this too, so that a node with a secret can never be persuaded to connect without one.
        if reason := self._reason_against(self._hello, challenge):
            return self._refuse(reason)
        return _encode_proof(Proof(self._mac("dialling", None), self._seal("dialling", self.notes)))

    def _handle_proof(self, proof: Proof) -> bytes:
        assert self._hello is not None, "a proof is accepted only after a hello"
        if self.old_secret is not None and not hmac.compare_digest(proof.mac, self._mac("dialling", None)):
            self.secret = self.old_secret
        if not hmac.compare_digest(proof.mac, self._mac("dialling", None)) or not self._unseal("dialling", proof.notes):
            return self._refuse(SECRET_DIFFERS)
        if reason := self._reason_against_identity(self._hello.identity):
            return self._refuse(reason)
        self.peer = self._hello.identity
        mac = self._mac("accepting", self.identity)
        return _encode_proof(Welcome(self.identity, mac, self._seal("accepting", self.notes)))

    def _handle_welcome(self, welcome: Welcome) -> bytes:
        is_proven = hmac.compare_digest(welcome.mac, self._mac("accepting", welcome.identity))
        if not is_proven or not self._unseal("accepting", welcome.notes):
            return self._refuse(SECRET_DIFFERS)
        if reason := self._reason_against_identity(welcome.identity):
            return self._refuse(reason)
        self.peer = welcome.identity
        return b""

    def _reason_against(self, hello: Hello, challenge: Challenge) -> str:
        """Return why the two sides do not match, before authentication; "" if they do."""
        if hello.version != challenge.version:
            return (
                f"the dialling side speaks version {hello.version} of the peer protocol, "
                f"the accepting side version {challenge.version}"
            )
        match hello.has_secret, challenge.has_secret:
            case True, False:
                return _ONLY_DIALLING
            case False, True:
                return _ONLY_ACCEPTING
            case False, False if not self.is_local:
                return "there is no cluster secret, and the connection does not stay on one machine"
        return ""

    def _reason_against_identity(self, other: Identity) -> str:
        """Return why an authenticated peer is refused; "" if it is accepted."""
        if other.node_id == self.identity.node_id:
            return f"both sides are node {other.node_id}: a node has met itself, or a copy of its data folder"
        own, its = self.identity.cluster_id, other.cluster_id
        if own and its and own != its:
            dialling, accepting = (own, its) if self.is_dialling else (its, own)
            return f"the dialling side belongs to cluster {dialling}, the accepting side to cluster {accepting}"
        if other.version < min(self.version_min, OLDEST_VERSION):
            return explain_too_old_to_share(other.address or f"node {other.node_id}")
        if other.version < self.version_min:
            return f"the cluster uses commands of cluster version {self.version_min}: upgrade node {other.node_id}"
        return ""

    def _mac(self, side: str, accepting: Identity | None) -> bytes:
        if self.secret is None:
            return b""
        # A single msgpack value contains the length of every part, so different conversations never have the same
        # bytes.
        assert self._hello is not None, "a mac is computed only after a hello"
        hello = msgspec.to_builtins(self._hello, builtin_types=(bytes,))
        hello = (*hello[:-1], _proven_fields(self._hello.identity))
        conversation = msgspec.msgpack.encode((side, hello, self._challenge, accepting and _proven_fields(accepting)))
        return hmac.digest(self.secret, conversation, "sha256")

    def _seal(self, side: str, notes: bytes) -> bytes | None:
        """Encrypt and sign notes, with keys for this side of this connection alone."""
        if not notes:
            return None
        hidden = self._apply_pad(side, notes)
        return hmac.digest(self._mac(f"seal of {side}", None), hidden, "sha256") + hidden

    def _unseal(self, side: str, sealed: bytes | None) -> bool:
        """Set ``peer_notes``. Return whether they are genuine."""
        self.peer_notes = self._apply_pad(side, sealed[_MAC_BYTES:]) if sealed else b""
        return hmac.compare_digest(sealed or b"", self._seal(side, self.peer_notes) or b"")

    def _apply_pad(self, side: str, data: bytes) -> bytes:
        pad = hashlib.shake_256(self._mac(f"pad of {side}", None)).digest(len(data))
        return bytes(one ^ other for one, other in zip(data, pad, strict=True))

    def _refuse(self, reason: str) -> bytes:
        self.peer = None
        self.refusal = reason
        return encode(Refused(_printable(reason)))


def _encode_proof(frame: Proof | Welcome) -> bytes:
    """Return a frame. Without notes it has the same bytes as in earlier versions."""
    return encode(frame if frame.notes else msgspec.to_builtins(frame, builtin_types=(bytes,))[:-1])


def _proven_fields(identity: Identity) -> tuple[str, str, str]:
    return identity.node_id, identity.address, identity.cluster_id


def _printable(text: str) -> str:
    return "".join(character if " " <= character <= "~" else "?" for character in text)[:800]
