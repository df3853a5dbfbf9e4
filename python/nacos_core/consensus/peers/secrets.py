"""The secrets that a member accepts, and the state that outlasts a change of the secret (docs/reference/tls.md).

All members need the same key for the digests of instances. It is derived from the secret, but members that restart
one by one cannot switch it together. So they keep the key of the old secret, and pass it on in each handshake.
"""

import hmac
import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Annotated, Final, Literal

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import HandshakeRefused
from nacos_core.system.keys import DIGEST_KEY_BYTES
from nacos_core.system.secret import digest_key

if TYPE_CHECKING:
    from nacos_core.consensus.peers.handshake import Handshake
    from nacos_core.system.clock import WallClock
    from nacos_core.system.storage import Storage

_logger = logging.getLogger(__name__)

SECRET_CHANGE_FILE: Final = "secret-change.json"


class _KeptKey(msgspec.Struct, frozen=True, order=True, array_like=True):
    """A key of digests from an earlier secret. Of two such keys, all members choose the one that was kept first."""

    since_ms: int
    key: Annotated[bytes, msgspec.Meta(min_length=DIGEST_KEY_BYTES, max_length=DIGEST_KEY_BYTES)]


class _Notes(msgspec.Struct, frozen=True, array_like=True):
    kept: _KeptKey | None = None
    retired_id: str = ""


class Overlap(msgspec.Struct, frozen=True):
    """The last change of the secret on this member."""

    old_id: str
    new_id: str
    began_ms: int
    state: Literal["accepted", "retired", "expired", "removed"] = "accepted"
    """That of the old secret."""


class _Saved(msgspec.Struct, frozen=True):
    secret_ids: frozenset[str]
    """A start with none of these secrets, as after a leak, keeps nothing."""
    kept: _KeptKey | None
    overlap: Overlap | None


def identify(secret: bytes | None) -> str:
    """Return a short name of a secret; empty for none."""
    return "" if secret is None else hmac.digest(secret, b"id", "sha256")[:4].hex()


class Secrets:
    """The current secret of a member, and the old one during an overlap.

    Args:
        overlap_ms: how long the old secret counts after the first start with both.
        storage: None: nothing outlasts this object.
        rekey: gets each key of digests that replaces the one of ``current``.
    """

    def __init__(
        self,
        current: bytes | None,
        old: bytes | None = None,
        *,
        overlap_ms: int = 0,
        storage: Storage | None = None,
        wall_clock: WallClock = lambda: 0,
        rekey: Callable[[bytes], None] = lambda key: None,
    ) -> None:
        self.current, self._old = current, old
        self._ids = frozenset(filter(None, map(identify, (current, old))))
        self._overlap_ms, self._storage, self._wall_clock, self._rekey = overlap_ms, storage, wall_clock, rekey
        self.overlap: Overlap | None = None
        self.unaudited: list[Overlap] = []
        """The states that the overlap has had in this run: three at most. The audit log takes them."""
        self.listeners: list[Callable[[], None]] = []
        """Called when connections may have become invalid; see ``is_valid``."""
        self._kept: _KeptKey | None = None
        self._saved: _Saved | None = None
        self._load()
        self._resume_overlap()

    @property
    def old(self) -> bytes | None:
        """The old secret, as long as it is accepted."""
        return self._old if self.overlap is not None and self.overlap.state == "accepted" else None

    @property
    def ends_ms(self) -> int:
        """When the overlap expires."""
        return 0 if self.overlap is None else self.overlap.began_ms + self._overlap_ms

    @property
    def digest_key(self) -> bytes:
        """The key that this member uses for digests."""
        return digest_key(self.current, DIGEST_KEY_BYTES) if self._kept is None else self._kept.key

    def is_valid(self, secret: bytes | None, key: bytes) -> bool:
        """Return whether a connection that has proven this secret and agreed on this key may go on."""
        return secret in (self.current, self.old or self.current) and key == self.digest_key

    def write_notes(self) -> bytes:
        """Return the notes for a handshake. They are empty unless the secret has changed."""
        retired_id = self.overlap.old_id if self.overlap is not None and self.overlap.state == "retired" else ""
        return msgspec.msgpack.encode(_Notes(self._kept, retired_id)) if self._kept or retired_id else b""

    def settle(self, handshake: Handshake) -> bytes:
        """Follow the notes of a successful handshake. Return the key of digests, which the other side chooses too.

        Raises:
            HandshakeRefused: the connection must not be used.
        """
        assert handshake.peer is not None, "a successful handshake identifies the peer"
        own, other = _read_notes(handshake.notes), _read_notes(handshake.peer_notes)
        kept = min(filter(None, (own.kept, other.kept)), default=None)
        key = digest_key(handshake.secret, DIGEST_KEY_BYTES) if kept is None else kept.key
        if self.is_valid(handshake.secret, self.digest_key):
            if kept is not None or handshake.secret != self.current:
                self._keep(kept or _KeptKey(self._wall_clock(), key))
            if other.retired_id and handshake.secret == self.current:  # this member was away then
                self.retire(other.retired_id)
        if not self.is_valid(handshake.secret, key):
            raise HandshakeRefused("the secrets of this member have changed during the handshake")
        return key

    def retire(self, old_id: str) -> bool:
        """Refuse the old secret for good, if it has this id. Return False if a restart would forget that."""
        if self.overlap is None or self.overlap.old_id != old_id:
            return True
        return self._set_overlap(msgspec.structs.replace(self.overlap, state="retired"))

    def expire(self) -> None:
        """End the overlap if its time is over."""
        if self.overlap is not None and self.old is not None and self._wall_clock() >= self.ends_ms:
            self._set_overlap(msgspec.structs.replace(self.overlap, state="expired"))

    def _resume_overlap(self) -> None:
        known, ids = self.overlap, (identify(self._old), identify(self.current))
        if self._old is None:
            if known is not None and known.state == "accepted":
                self._set_overlap(msgspec.structs.replace(known, state="removed"))
        elif known is None or (known.old_id, known.new_id) != ids or known.state == "removed":
            self._set_overlap(Overlap(*ids, self._wall_clock()))
        elif known.state == "expired" and self._wall_clock() < self.ends_ms:  # the operator has given more time
            self._set_overlap(msgspec.structs.replace(known, state="accepted"))
        elif known.state != "accepted":
            _logger.warning("ignoring the old cluster secret, which is %s: remove it from the settings", known.state)
        self.expire()

    def _set_overlap(self, overlap: Overlap) -> bool:
        if overlap != self.overlap:
            self.overlap = overlap
            self.unaudited.append(overlap)
            _logger.info("the old cluster secret is %s: old=%s new=%s", overlap.state, overlap.old_id, overlap.new_id)
        return self._save()

    def _keep(self, kept: _KeptKey) -> None:
        if self._kept is None or kept < self._kept:
            if kept.key != self.digest_key:
                self._rekey(kept.key)
            self._kept = kept
            self._save()

    def _save(self) -> bool:
        """Apply the state to the connections and store it. Return whether it is stored."""
        for listener in self.listeners:
            listener()
        saved = _Saved(self._ids, self._kept, self.overlap)
        if self._storage is not None and saved != self._saved:
            try:
                self._storage.replace(SECRET_CHANGE_FILE, msgspec.json.encode(saved, order="deterministic"))
            except OSError as error:
                _logger.warning(
                    "cannot save %s, so the next start depends on the others: %s", SECRET_CHANGE_FILE, error
                )
                return False
            self._saved = saved
        return True

    def _load(self) -> None:
        if self._storage is None:
            return
        try:
            self._saved = saved = msgspec.json.decode(self._storage.read(SECRET_CHANGE_FILE), type=_Saved)
        except FileNotFoundError:
            return
        except (OSError, *DECODING_ERRORS) as error:
            _logger.warning("ignoring %s, which the other members will supply: %s", SECRET_CHANGE_FILE, error)
            return
        if saved.secret_ids & self._ids:
            self._kept, self.overlap = saved.kept, saved.overlap
            self._rekey(self.digest_key)


def _read_notes(notes: bytes) -> _Notes:
    try:
        return msgspec.msgpack.decode(notes, type=_Notes) if notes else _Notes()
    except DECODING_ERRORS:
        raise HandshakeRefused("the notes of the handshake are invalid") from None
