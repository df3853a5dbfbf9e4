"""Access tokens: secrets for programs such as scrapers and pipelines, with a role and an end.

Only the digest of a secret is stored. It needs no slow hash, because the secret is random and cannot be guessed.
"""

import base64
import hashlib
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.wording import action
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.rules import ADMINISTRATOR_ROLE
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core._core import Hub

ACCESS_TOKENS_COUNT_MAX: Final = 1000
WARNING_DAYS: Final = 14
_DAY_MS: Final = 86_400_000
_REFUSED_MS: Final = 3_600_000
"""An expired token counts as in use for this long after a request with it."""


_SECRET_BYTES: Final = 32
_SECRET_PREFIX: Final = "nacos-core-token-"
"""Lets people and scanners for secrets recognize a token."""
_USER_PREFIX: Final = "token "
"""User names have no spaces, so that no user can be mistaken for a token."""


class AccessToken(msgspec.Struct, frozen=True, array_like=True):
    """An access token without its secret."""

    name: str
    role: str
    """Empty: it has no permissions, but may read metrics."""
    digest: bytes
    created_ms: int
    expires_ms: int

    @property
    def user(self) -> str:
        """The user name of its requests, in messages and in the history."""
        return name_user(self.name)

    def is_expired(self, now_ms: int) -> bool:
        """Return whether its end has passed."""
        return self.expires_ms <= now_ms


def name_user(name: str) -> str:
    """Return ``AccessToken.user`` for the name of a token."""
    return _USER_PREFIX + name


def create_secret(random_bytes: Callable[[int], bytes]) -> str:
    """Return a new secret."""
    return _SECRET_PREFIX + base64.urlsafe_b64encode(random_bytes(_SECRET_BYTES)).rstrip(b"=").decode()


def is_secret(text: str) -> bool:
    """Return whether a text has the form of the secret of an access token."""
    return text.startswith(_SECRET_PREFIX)


def digest_of(secret: str) -> bytes:
    """Return the digest that is stored for a secret."""
    return hashlib.sha256(secret.encode("utf-8", "surrogatepass")).digest()


class AccessTokens:
    """The access tokens of the cluster. Each change is passed to the core and takes effect at once."""

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._by_name: dict[str, AccessToken] = {}
        self._by_digest: dict[bytes, AccessToken] = {}
        self._removed: dict[bytes, AccessToken] = {}
        """The latest removed tokens by digest, so that reports can name them. It is not part of the state."""
        self._ended: set[str] = set()
        """Users of the expired tokens that the core knows to be expired."""
        self._seen_ms: dict[str, int] = {}
        """When this member has last checked each token. The core remembers a valid one, so it may be used later."""

    def __iter__(self) -> Iterator[AccessToken]:
        """Return all tokens by name."""
        return iter(sorted(self._by_name.values(), key=lambda each: each.name))

    def find(self, secret: str) -> AccessToken | None:
        """Return the token with this secret, which may be expired."""
        return self._by_digest.get(digest_of(secret))

    def find_removed(self, secret: str, now_ms: int) -> AccessToken | None:
        """Return the removed token with this secret, if it is remembered. It ends no later than the first call."""
        if (found := self._removed.get(digest_of(secret))) is not None and not found.is_expired(now_ms):
            self._removed[found.digest] = found = msgspec.structs.replace(found, expires_ms=now_ms)
        return found

    def note_use(self, token: AccessToken, now_ms: int) -> None:
        """Remember that a program has sent a token to this member."""
        self._seen_ms[token.name] = now_ms

    def count_days_left(self, now_ms: int) -> dict[str, float]:
        """Return the days until the end of each token in use, by name. They are negative after its end."""
        days = {}
        for name, seen_ms in sorted(self._seen_ms.items()):
            token = self._by_name[name]
            if not token.is_expired(now_ms) or (token.is_expired(seen_ms) and now_ms - seen_ms < _REFUSED_MS):
                days[name] = (token.expires_ms - now_ms) / _DAY_MS
        return days

    def find_troubles(self, now_ms: int) -> list[Trouble]:
        """Return the warning, if a token in use is near its end. It names none, because it needs no login."""
        days = min(self.count_days_left(now_ms).values(), default=WARNING_DAYS)
        if days >= WARNING_DAYS:
            return []
        state = f"expires within {WARNING_DAYS} days" if days > 0 else "has expired"
        remedy = t"find it with {action('token list')}, give its program a new one, and remove it"
        return [Trouble.of("token_expires", t"an access token that is in use {state}: {remedy}")]

    def find_displaced(self, name: str, now_ms: int) -> AccessToken | None:
        """Return the expired token that must go to make room for one with this name, if any."""
        if name in self._by_name or len(self._by_name) < ACCESS_TOKENS_COUNT_MAX:
            return None
        oldest = min(self, key=lambda each: each.expires_ms)
        return oldest if oldest.is_expired(now_ms) else None

    def role_of(self, user: str) -> str | None:
        """Return the role of the token whose requests have this user name, or None if there is no such token."""
        found = self._by_name.get(user.removeprefix(_USER_PREFIX)) if user.startswith(_USER_PREFIX) else None
        return None if found is None else found.role

    def has_role(self, role: str) -> bool:
        """Return whether a token has this role."""
        return any(each.role == role for each in self._by_name.values())

    def add(self, token: AccessToken) -> AccessToken | None:
        """Add a token. Return the expired one of the same name that it replaces, or None.

        Raises:
            CommandRefused: there is a valid token of this name, or the limit of tokens is reached.
        """
        before = self._by_name.get(token.name)
        if before is not None and not before.is_expired(token.created_ms):
            raise CommandRefused(f"token '{token.name}' exists; remove it first")
        if before is None and len(self._by_name) >= ACCESS_TOKENS_COUNT_MAX:
            text = f"too many tokens: {len(self._by_name)}, at most {ACCESS_TOKENS_COUNT_MAX} are allowed"
            raise CommandRefused(f"{text}; remove some first")
        self.remove(token.name)
        self._store(token)
        return before

    def remove(self, name: str) -> AccessToken | None:
        """Remove a token, close its connections, and return it. Return None if there is no such token."""
        removed = self._by_name.pop(name, None)
        if removed is not None:
            del self._by_digest[removed.digest]
            self._removed[removed.digest] = removed
            if len(self._removed) > ACCESS_TOKENS_COUNT_MAX:
                del self._removed[next(iter(self._removed))]
            self._seen_ms.pop(name, None)
            self._ended.discard(removed.user)
            self._hub.access.remove_user(removed.user)
        return removed

    def remove_role(self, role: str) -> None:
        """Remove all tokens with a role."""
        for each in [each.name for each in self._by_name.values() if each.role == role]:
            self.remove(each)

    def replace(self, tokens: Iterable[AccessToken]) -> None:
        """Replace all tokens by those of a snapshot. Connections of unchanged tokens stay open."""
        wanted = {each.name: each for each in tokens}
        for before in list(self._by_name.values()):
            if wanted.get(before.name) != before:
                self.remove(before.name)
        for each in wanted.values():
            self._store(each)

    def end_expired(self, now_ms: int) -> None:
        """Stop pushes to the connections of expired tokens. The core refuses their requests by itself."""
        expired = {each.user for each in self._by_name.values() if each.is_expired(now_ms)}
        for user in expired - self._ended:
            self._hub.access.end_tokens(user)
        self._ended = expired

    def _store(self, token: AccessToken) -> None:
        self._by_name[token.name] = token
        self._by_digest[token.digest] = token
        roles = [token.role] if token.role else []
        self._hub.access.set_user(token.user, None if ADMINISTRATOR_ROLE in roles else roles)
