"""Tokens of logins: JWT (RFC 7519), signed with HMAC-SHA256 and a key of the cluster.

docs/development/dependencies.md says why no library does this. The module accepts only its own tokens: the header
must equal ``_HEADER`` byte for byte, so there is no algorithm to negotiate and no header to interpret.
"""

import base64
import hashlib
import hmac
from typing import Final

import msgspec

from nacos_core.features.accounts.limits import EXTERNAL_TOKEN_TTL_SECONDS, TOKEN_TTL_SECONDS
from nacos_core.features.accounts.overlaps import name_key
from nacos_core.features.accounts.passwords import read_heritage
from nacos_core.limits import KEY_BYTES_MIN

_HEADER: Final = base64.urlsafe_b64encode(b'{"alg":"HS256"}').rstrip(b"=").decode()

KNOWN_KEYS: Final = (
    b"SecretKey012345678901234567890123456789012345678901234567890123456789",
    b"SecretKey01234567890123456789012345345678999987654901234567890123456789",
    base64.b64decode("VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg="),
)
"""Keys that were published as defaults. They are no secret."""


SEAL_BYTES: Final = 12


TOKEN_EXPIRED: Final = "token expired!"
_LIFE_MS_MAX: Final = (TOKEN_TTL_SECONDS + 86_400) * 1000
"""A token with a longer life comes from a clock that was ahead. The clocks of members may differ by a day."""


class TokenRefused(Exception):
    """A token is invalid or expired. Clients know the texts ``token invalid!`` and ``token expired!``."""


class Claims(msgspec.Struct, frozen=True, omit_defaults=True):
    """Content of a token."""

    sub: str
    exp: int
    """Expiry in seconds since 1970."""
    seal: str = ""
    """Digest of the password for which the token was issued. A new password invalidates the token."""
    roles: list[str] | None = None
    """Roles of an external user (features/accounts/external.py); None for stored users."""
    jti: str = ""
    """Distinguishes sessions of the same second, so that each can be ended alone."""


class Tokens:
    """Issues and verifies tokens.

    Raises:
        ValueError: the key is too short, or a published default.
    """

    def __init__(self, key: bytes) -> None:
        if len(key) < KEY_BYTES_MIN:
            raise ValueError(f"the token key has {len(key)} bytes, at least {KEY_BYTES_MIN} are needed")
        if any(key in (known, base64.b64encode(known)) for known in KNOWN_KEYS):
            raise ValueError("the token key is a published default and therefore no secret")
        self._key = key
        self.key_id = name_key(key)

    def issue(
        self, user: str, now_ms: int, password_hash: str = "", *, seconds: int = TOKEN_TTL_SECONDS, id: str = ""
    ) -> str:
        """Return a token for ``user``. It expires after ``seconds``, or when the password changes."""
        return self._issue(Claims(user, now_ms // 1000 + seconds, self.seal(password_hash), jti=id))

    def issue_external(
        self, user: str, now_ms: int, roles: list[str], *, seconds: int = EXTERNAL_TOKEN_TTL_SECONDS, id: str = ""
    ) -> str:
        """Return a token for an external user. Its life is shorter, because its roles cannot be revoked."""
        return self._issue(Claims(user, now_ms // 1000 + seconds, roles=roles, jti=id))

    def sign_note(self, purpose: str, content: bytes) -> str:
        """Return a signed text that ``read_note`` accepts for the same purpose. It is no token, and not encrypted."""
        note = _encode(content)
        return f"{note}.{self._sign(f'{purpose} {note}')}"

    def read_note(self, purpose: str, text: str) -> bytes | None:
        """Return the content of a signed text; None if it is not valid."""
        note, _, signature = text.partition(".")
        expected = self._sign(f"{purpose} {note}")
        return _decode(note) if hmac.compare_digest(signature.encode("utf-8", "replace"), expected.encode()) else None

    def _issue(self, claims: Claims) -> str:
        signed = f"{_HEADER}.{_encode(msgspec.json.encode(claims))}"
        return f"{signed}.{self._sign(signed)}"

    def check(self, token: str, now_ms: int) -> Claims:
        """Return the content of a valid token. The caller compares its password with ``is_of``.

        Raises:
            TokenRefused: the token is invalid or expired.
        """
        claims = read_claims(token) if self.has_signed(token) else None
        if claims is None:  # also with a correct signature, if the key was used for other data
            raise TokenRefused("token invalid!")
        if not 0 < claims.exp * 1000 - now_ms <= _LIFE_MS_MAX:
            raise TokenRefused(TOKEN_EXPIRED)
        return claims

    def has_signed(self, token: str) -> bool:
        """Return whether a token has the signature of this key."""
        signed, _, signature = token.rpartition(".")
        return hmac.compare_digest(signature.encode("utf-8", "replace"), self._sign(signed).encode())

    def is_of(self, claims: Claims, password_hash: str) -> bool:
        """Return whether the token was issued for the password with this hash."""
        return hmac.compare_digest(claims.seal.encode(), self.seal(password_hash).encode())

    def seal(self, password_hash: str) -> str:
        """Return the seal of the tokens for the password with this hash."""
        if not password_hash:
            return ""
        if (heritage := read_heritage(password_hash)) is not None:
            return heritage.seal
        return _encode(hmac.digest(self._key, password_hash.encode(), hashlib.sha256)[:SEAL_BYTES])

    def _sign(self, signed: str) -> str:
        return _encode(hmac.digest(self._key, signed.encode("utf-8", "replace"), hashlib.sha256))


def read_claims(token: str) -> Claims | None:
    """Return the content of a token without any check; None if it has another form."""
    header, _, payload = token.rpartition(".")[0].partition(".")
    try:
        return msgspec.json.decode(_decode(payload), type=Claims) if header == _HEADER else None
    except ValueError, RecursionError:
        return None


def _encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def _decode(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))
