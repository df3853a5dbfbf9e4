"""The protocol of locks has neither namespaces nor leaders, so the key and the owner carry them.

A key of the namespace ``dev`` is ``@dev/nightly``. Keys of ``public`` are bare.
"""

import re
from typing import Final

from nacos_core.common.names import DEFAULT_NAMESPACE

LEADER_PREFIX: Final = "leader@"
"""The owner of a leader's lock begins with it. That lock ends only with its lease, or when the leader releases it."""
_PREFIX: Final = re.compile(r"@([^/]{1,128})/")


def qualify_key(namespace: str, key: str) -> str:
    """Return the key that the server knows."""
    return key if namespace == DEFAULT_NAMESPACE else f"@{namespace}/{key}"


def split_key(key: str) -> tuple[str | None, str]:
    """Return the namespace of a key, or None for a bare one, and the rest."""
    found = _PREFIX.match(key)
    return (found[1], key[found.end() :]) if found else (None, key)
