"""Keys of the node, created at the first start and stored in its data folder."""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from nacos_core.system.secret import digest_key

if TYPE_CHECKING:
    from nacos_core.system.storage import Storage

_logger = logging.getLogger(__name__)

_DIGEST_KEY_FILE: Final = "digest.key"
DIGEST_KEY_BYTES: Final = 16


def load_or_create(storage: Storage, name: str, bytes_count: int, random_bytes: Callable[[int], bytes]) -> bytes:
    """Load a key from a file, or create it. It is durable when this returns. No stored data may depend on the key."""
    try:
        if len(key := storage.read(name)) == bytes_count:
            return key
        _logger.warning("%s has a wrong length, and gets a new key", storage.place / name)
    except FileNotFoundError:
        pass
    except OSError as error:
        _logger.warning("%s cannot be read, and gets a new key: %s", storage.place / name, error.strerror)
    key = random_bytes(bytes_count)
    storage.replace(name, key)
    return key


def load_digest_key(
    storage: Storage, cluster_secret: bytes | None, random_bytes: Callable[[int], bytes], *, is_alone: bool
) -> bytes:
    """Return the key for the core's digests: the node's own, or the same on all members of a cluster."""
    if is_alone:
        return load_or_create(storage, _DIGEST_KEY_FILE, DIGEST_KEY_BYTES, random_bytes)
    return digest_key(cluster_secret, DIGEST_KEY_BYTES)
