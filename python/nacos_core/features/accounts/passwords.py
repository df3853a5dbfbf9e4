"""Slow salted password hashes. A hash names its scheme and its costs, so that both can change."""

import base64
import hmac
import re
from typing import Final, NamedTuple

from nacos_core._core import argon2id
from nacos_core.features.accounts.bcrypt_hashes import is_bcrypt, verify_bcrypt
from nacos_core.old_data.scrypt_hashes import verify_scrypt
from nacos_core.replication.commands import encode, md5

SALT_BYTES: Final = 16

# These costs are among those that OWASP's Password Storage Cheat Sheet recommends.
MEMORY_KIB: Final = 12 * 1024
PASSES: Final = 3

_HASH_BYTES: Final = 32
_read_argon2 = re.compile(r"\$argon2id\$v=19\$m=(\d+),t=(\d+),p=1\$([^$]+)\$(\S+)").match


class Heritage(NamedTuple):
    """The part of a former hash that follows the renewed one, after spaces. Neither field helps to guess a password."""

    fingerprint: str
    seal: str
    """That of the user's tokens. Running applications would be refused for hours if a renewal ended those."""


def hash_password(password: str, salt: bytes) -> str:
    """Hash with Argon2id (RFC 9106), in the usual text form. This takes some ten milliseconds of one processor."""
    return _write_argon2(salt, argon2id(_to_bytes(password), salt, MEMORY_KIB, PASSES))


def make_decoy() -> str:
    """Return a hash of no password, whose check takes as long as that of a new one."""
    return _write_argon2(bytes(SALT_BYTES), bytes(_HASH_BYTES))


def is_argon2(stored: str) -> bool:
    """Return whether a hash has the present scheme."""
    return stored.startswith("$argon2id$")


def verify_password(password: str, stored: str) -> bool:
    """Return whether the password is correct. The duration does not depend on the result.

    Raises:
        ValueError: ``stored`` was made neither by this module nor by Nacos.
    """
    if is_bcrypt(stored):
        return verify_bcrypt(password, stored)
    if not (found := _read_argon2(stored)):
        return verify_scrypt(_to_bytes(password), stored)
    memory_kib, passes, salt, digest = found.groups()
    made = argon2id(_to_bytes(password), _decode(salt), int(memory_kib), int(passes))
    return hmac.compare_digest(made, _decode(digest))


def add_heritage(renewed: str, heritage: Heritage) -> str:
    """Return the stored form of a renewed hash."""
    return " ".join((renewed, *heritage))


def read_heritage(stored: str) -> Heritage | None:
    """Return None unless the hash was renewed."""
    return Heritage(*stored.split(" ")[1:]) if is_argon2(stored) and " " in stored else None


def fingerprint(stored: str | None) -> str:
    """Return a text that changes with each new password, but not when its hash is renewed."""
    heritage = read_heritage(stored or "")
    return md5(encode(stored)) if heritage is None else heritage.fingerprint


def _write_argon2(salt: bytes, digest: bytes) -> str:
    values = (base64.b64encode(each).decode().rstrip("=") for each in (salt, digest))
    return "$".join((f"$argon2id$v=19$m={MEMORY_KIB},t={PASSES},p=1", *values))


def _decode(text: str) -> bytes:
    return base64.b64decode(text + "=" * (-len(text) % 4))


def _to_bytes(password: str) -> bytes:
    return password.encode("utf-8", "surrogatepass")
