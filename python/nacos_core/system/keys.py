"""Keys of the node, created at the first start and stored in its data folder."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from nacos_core.errors import StartError
from nacos_core.system.secret import digest_key

if TYPE_CHECKING:
    from nacos_core.system.storage import Storage

_DIGEST_KEY_FILE: Final = "digest.key"
_DIGEST_KEY_BYTES: Final = 16


def load_or_create(storage: "Storage", name: str, bytes_count: int, random_bytes: Callable[[int], bytes]) -> bytes:
    """Load a key from a file, or create it. It is durable when this returns.

    Raises:
        StartError: the file exists but is not a key of this length.
    """
    try:
        key = storage.read(name)
    except FileNotFoundError:
        key = random_bytes(bytes_count)
        storage.replace(name, key)
        return key
    if len(key) != bytes_count:
        raise StartError(
            f"{storage.place / name} has {len(key)} bytes instead of {bytes_count}: restore it, or remove it for a new "
            "key"
        )
    return key


def load_digest_key(
    storage: "Storage", cluster_secret: bytes | None, random_bytes: Callable[[int], bytes], *, is_alone: bool
) -> bytes:
    """Return the key for the core's digests: the node's own, or the same on all members of a cluster."""
    if is_alone:
        return load_or_create(storage, _DIGEST_KEY_FILE, _DIGEST_KEY_BYTES, random_bytes)
    return digest_key(cluster_secret, _DIGEST_KEY_BYTES)
