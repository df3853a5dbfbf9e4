"""Merges the two oldest files of the audit log into one, by the rule of docs/reference/changes.md."""

from collections.abc import Iterable
from typing import Final

import msgspec

from nacos_core._core import Past
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.features.audit.entries import AuditEntry
from nacos_core.replication.retention import WARNING_PERCENT, OldRecord, Tiers

_decode: Final = msgspec.json.Decoder(AuditEntry).decode


class AuditReach(msgspec.Struct, frozen=True):
    """The losses of all merges so far."""

    lost_ms: int = 0
    """The time of the latest deleted entry."""
    crowded_ms: int = 0
    """The time of the latest merged entry if those of the retention time nearly filled the file; otherwise 0."""


def thin(files: Iterable[bytes], bytes_max: int, since_ms: int, reach: AuditReach) -> tuple[bytes, AuditReach]:
    """Return the lines that stay, and the new reach. The oldest file comes first."""
    # A crash between the merge and the renaming of the files leaves lines in both.
    lines = list(dict.fromkeys(line for each in files for line in each.splitlines(keepends=True) if line[-1:] == b"\n"))
    times_ms: list[int] = []

    def read(line: bytes) -> OldRecord:
        record = _describe(line)
        times_ms.append(record.time_ms)
        return record

    past = Past(map(read, lines), since_ms)
    tiers = Tiers(*past.count_bytes())
    deleted = set(past.select(max(0, sum(tiers) - bytes_max))[1])
    is_crowded = tiers.promised * 100 >= bytes_max * WARNING_PERCENT
    reach = AuditReach(max([reach.lost_ms, *(times_ms[at] for at in deleted)]), max(times_ms) if is_crowded else 0)
    return b"".join(line for at, line in enumerate(lines) if at not in deleted), reach


def _describe(line: bytes) -> OldRecord:
    try:
        entry = _decode(line)
    except DECODING_ERRORS:  # an incomplete line
        return OldRecord("", "", 0, len(line))
    return OldRecord(entry.user, entry.object, max(0, entry.id // 1000), len(line))
