"""The sessions that have ended before their tokens expire."""

from typing import TYPE_CHECKING, Final

import msgspec

if TYPE_CHECKING:
    from nacos_core._core import Hub

ENDED_PER_USER_MAX: Final = 200
"""With more, all sessions of the user end that are older than these."""
_KEPT_MS: Final = 86_400_000
"""After the expiry of a token. The clocks of members may differ by a day."""


class SavedSessions(msgspec.Struct):
    """The piece of a snapshot."""

    ended_sessions: dict[str, list[tuple[int, bytes]]] = {}


class EndedSessions:
    """The expiry and the digest of each ended token, by user and in order."""

    saved_type = SavedSessions

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._by_user: dict[str, list[tuple[int, bytes]]] = {}

    def has(self, user: str, expires_ms: int, digest: bytes) -> bool:
        """Return whether a session has ended."""
        ended = self._by_user.get(user, [])
        return (expires_ms, digest) in ended or (len(ended) > ENDED_PER_USER_MAX and expires_ms <= ended[0][0])

    def add(self, user: str, expires_ms: int, digest: bytes, now_ms: int) -> None:
        """End a session, and forget those that have long expired."""
        kept = [each for each in self._by_user.get(user, []) if each[0] > now_ms - _KEPT_MS]
        self._by_user = {name: each for name, each in self._by_user.items() if each[-1][0] > now_ms - _KEPT_MS}
        self._by_user[user] = sorted({*kept, (expires_ms, digest)})[-ENDED_PER_USER_MAX - 1 :]
        self._hub.access.forget_tokens(user)

    def save(self) -> SavedSessions:
        """See ``snapshot.Stored``."""
        return SavedSessions(dict(self._by_user))

    def restore(self, saved: SavedSessions) -> None:
        """See ``snapshot.Stored``."""
        self._by_user = saved.ended_sessions
        self._hub.access.end_tokens(None)
