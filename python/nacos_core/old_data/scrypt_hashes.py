"""Password hashes of the releases that used scrypt. A login renews them."""

import base64
import hashlib
import hmac
from typing import Final

_HASH_BYTES: Final = 32
_MEMORY_BYTES_MAX: Final = 64 * 1024 * 1024


def verify_scrypt(password: bytes, stored: str) -> bool:
    """Return whether the password is correct. Raise ``ValueError`` if ``stored`` is no such hash."""
    scheme, log2_n, block_size, parallel, *values = stored.split("$")
    if scheme != "scrypt":
        raise ValueError(f"unknown type of password hash {scheme!r}")
    salt, digest = (base64.b64decode(each + "=" * (-len(each) % 4)) for each in values)
    costs = {"n": 1 << int(log2_n), "r": int(block_size), "p": int(parallel)}
    made = hashlib.scrypt(password, salt=salt, maxmem=_MEMORY_BYTES_MAX, dklen=_HASH_BYTES, **costs)
    return hmac.compare_digest(made, digest)
