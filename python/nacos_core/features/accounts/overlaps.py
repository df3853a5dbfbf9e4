"""Old passwords and keys, and what a login depends on (docs/reference/users.md)."""

import hashlib
from typing import Final, NamedTuple

import msgspec

from nacos_core.results.access import EndCause
from nacos_core.system.clock import timestamp

LAPSED_KEYS_COUNT_MAX: Final = 1000
FORMER_PASSWORDS_COUNT_MAX: Final = 8
"""Before 0.8.0. Later versions keep all."""
SIGNING_MARGIN_MS: Final = 10_000
"""Members sign with the old key until they have applied the rotation."""


class OldPassword(msgspec.Struct, frozen=True, array_like=True):
    """A password that holds beside the new one."""

    password_hash: str
    sealed_by: str
    """See ``Accounts.list_seals``."""
    until_ms: int


class OldKey(msgspec.Struct, frozen=True, array_like=True):
    """A key whose tokens still hold. It signs no new ones."""

    key: bytes
    until_ms: int


class FormerPassword(msgspec.Struct, frozen=True, array_like=True):
    """An earlier password of the administrator. Members may still have it in their settings."""

    password_hash: str
    may_return: bool
    """False after a change by a command, which must outlast the settings of all members."""


class Login(NamedTuple):
    """The credentials behind a request. An access token has neither a key nor a password."""

    user: str
    key_id: str = ""
    """Empty: the request has no signed token."""
    fingerprint: str = ""
    """That of the password. Empty: the cluster does not store the user."""
    expired_ms: int = 0
    """The expiry of a token that was refused for it."""

    @property
    def label(self) -> str:
        """The text that the core keeps for a connection."""
        return f"{self.key_id} {self.fingerprint} {self.expired_ms} {self.user}"


class Verdict(NamedTuple):
    """The state of a login."""

    cause: EndCause | None = None
    """None: it holds."""
    has_old_password: bool = False
    has_old_key: bool = False


def read_label(label: str) -> Login:
    """Return the login of ``Login.label``."""
    key_id, fingerprint, expired_ms, user = label.split(" ", 3)
    return Login(user, key_id, fingerprint, int(expired_ms))


def name_key(key: bytes) -> str:
    """Return the id of a key, which is no secret."""
    return hashlib.sha256(b"id of a signing key " + key).hexdigest()[:16]


def format_utc(time_ms: int) -> str:
    """Return a time as the commands print it."""
    return timestamp(time_ms).partition(".")[0] + "Z"
