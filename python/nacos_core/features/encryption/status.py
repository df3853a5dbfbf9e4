"""How far the stored data of a member is encrypted."""

from collections import Counter
from collections.abc import Sequence

from nacos_core.results.cluster import EncryptionStatus, KeyUse


def summarize(key_ids: Sequence[str], stored: Sequence[tuple[str, str | None]]) -> EncryptionStatus:
    """Return the status of a member with these keys, given the key of each of its files."""
    counts = Counter(key_id for _, key_id in stored)
    keys = [KeyUse(each, counts.pop(each, 0)) for each in key_ids]
    plain_count = counts.pop(None, 0)
    is_left = plain_count or any(each.files for each in keys[1:])
    return EncryptionStatus("rewriting" if is_left else "encrypted", keys, plain_count, counts.total())
