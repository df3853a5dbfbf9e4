"""Slow salted password hashes: scrypt (RFC 7914). The hash text includes its costs, so that they can be raised."""

import base64
import hashlib
import hmac
from typing import Final

from nacos_core.features.accounts.bcrypt_hashes import is_bcrypt, verify_bcrypt

# Recommended by OWASP's Password Storage Cheat Sheet: N = 2^14, r = 8, p = 5. Hashing needs 16 MiB of memory.
LOG2_N: Final = 14
BLOCK_SIZE: Final = 8
PARALLEL: Final = 5
SALT_BYTES: Final = 16
_HASH_BYTES: Final = 32
_MEMORY_BYTES_MAX: Final = 64 * 1024 * 1024
_SCHEME: Final = "scrypt"


def hash_password(password: str, salt: bytes) -> str:
    """Hash a password; this takes some hundred milliseconds of one core. Each password needs a new random ``salt``."""
    digest = _digest(password, salt, LOG2_N, BLOCK_SIZE, PARALLEL)
    costs = f"{LOG2_N}${BLOCK_SIZE}${PARALLEL}"
    return f"{_SCHEME}${costs}${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}"


def verify_password(password: str, stored: str) -> bool:
    """Return whether the password is correct. The duration does not depend on the result.

    Raises:
        ValueError: ``stored`` was made neither by this module nor by Nacos.
    """
    if is_bcrypt(stored):
        return verify_bcrypt(password, stored)
    scheme, log2_n, block_size, parallel, salt, digest = stored.split("$")
    if scheme != _SCHEME:
        raise ValueError(f"unknown type of password hash {scheme!r}, expected {_SCHEME!r}")
    made = _digest(password, base64.b64decode(salt), int(log2_n), int(block_size), int(parallel))
    return hmac.compare_digest(made, base64.b64decode(digest))


def _digest(password: str, salt: bytes, log2_n: int, block_size: int, parallel: int) -> bytes:
    return hashlib.scrypt(
        password.encode("utf-8", "surrogatepass"),
        salt=salt,
        n=1 << log2_n,
        r=block_size,
        p=parallel,
        maxmem=_MEMORY_BYTES_MAX,
        dklen=_HASH_BYTES,
    )
