"""Reports of ``nacos-core sync`` on its files (docs/reference/sync-and-run.md). Each member keeps its own in memory."""

from collections.abc import Callable
from math import inf
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.naming.file_states import Problem
from nacos_core.errors import InvalidParameter

RESTART_SECONDS: Final = 60
"""A drain waits for a file whose client has left within this time. Later it only warns, as the machine may be gone."""
KEPT_SECONDS: Final = 600
FILES_COUNT_MAX: Final = 5_000
FILES_BYTES_MAX: Final = 16 * 1024 * 1024
_INPUT_BYTES: Final = 400
"""The memory of one input of a file, without its texts."""


class FileReport(msgspec.Struct, kw_only=True):
    """The latest report on one file."""

    ip: str
    name: str
    application: str
    client: str
    """The id of its connection."""
    namespace: str
    addresses: dict[Key, str]
    """By service, with a space around each address. One text needs a fraction of the memory of a set."""
    is_known: bool
    has_all_inputs: bool
    problem: Problem
    seen_at: float
    """When its client was last known to be connected."""

    def may_use(self, service: Key) -> bool:
        """Return whether the file may be made from a service."""
        return service in self.addresses or (not self.has_all_inputs and service[0] == self.namespace)

    def may_have(self, service: Key, ip: str, port: int) -> bool:
        """Return whether the program may call an instance of such a service."""
        return not self.is_known or f" {ip.strip('[]')}:{port} " in self.addresses.get(service, "")

    def count_bytes(self) -> int:
        """Return the approximate memory of the addresses."""
        return sum(_INPUT_BYTES + sum(map(len, key)) + len(text) for key, text in self.addresses.items())


class FileReports:
    """A report outlasts its connection, because the program keeps its file while ``sync`` restarts."""

    def __init__(self) -> None:
        self.lost_at = -inf
        """When this member has lost its earlier reports by a restart."""
        self.by_file: dict[tuple[str, str], FileReport] = {}
        """By address and name."""
        self._bytes_count = 0

    def may_lack_some(self, now: float) -> bool:
        """Return whether this member would still have reports from before its restart."""
        return now < self.lost_at + KEPT_SECONDS

    def add(self, report: FileReport) -> FileReport | None:
        """Store a report, and return the one that it replaces."""
        earlier = self.by_file.get((report.ip, report.name))
        bytes_count = self._bytes_count + report.count_bytes() - (earlier.count_bytes() if earlier else 0)
        if bytes_count > FILES_BYTES_MAX or (earlier is None and len(self.by_file) >= FILES_COUNT_MAX):
            raise InvalidParameter("this member follows too many files of sync, so drains do not wait for all")
        self.by_file[report.ip, report.name], self._bytes_count = report, bytes_count
        return earlier

    def expire(self, is_connected: Callable[[str], bool], now: float) -> None:
        """Drop the reports whose clients have been away for ``KEPT_SECONDS``."""
        for key, each in list(self.by_file.items()):
            if is_connected(each.client):
                each.seen_at = now
            elif now - each.seen_at >= KEPT_SECONDS:
                self._bytes_count -= self.by_file.pop(key).count_bytes()
