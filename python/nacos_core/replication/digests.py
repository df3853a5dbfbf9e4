"""Digests of the parts of the replicated state that Python holds."""

import hashlib
from collections.abc import Iterable
from typing import Final

import msgspec

_DIGEST_BYTES: Final = 16

_encode: Final = msgspec.msgpack.Encoder(order="deterministic").encode


def digest(value: object) -> bytes:
    """Return the digest of a value of a snapshot.

    The order within its outermost lists, sets and dictionaries does not count. It may depend on hashing, or on whether
    a member has loaded a snapshot, and must not cause an alarm. Their items are hashed one by one, so a thread that
    runs this does not block the others.
    """
    match value:
        case msgspec.Struct():
            return digest(msgspec.structs.astuple(value))
        case tuple():
            return _hash(b"".join(map(digest, value)))
        case dict():
            return _sum(value.items())
        case list() | set() | frozenset():
            return _sum(value)
        case _:
            return _hash(_encode(value))


def _sum(items: Iterable[object]) -> bytes:
    total = sum(int.from_bytes(_hash(_encode(item))) for item in items)
    return (total % 256**_DIGEST_BYTES).to_bytes(_DIGEST_BYTES)


def _hash(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=_DIGEST_BYTES).digest()
