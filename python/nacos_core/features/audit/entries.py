"""Entries of the audit log: which user changed which object. They contain names and digests, but no contents and no
secrets.
"""

import re
from functools import lru_cache

import msgspec

from nacos_core.system.clock import timestamp


class AuditEntry(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """One line of the audit log."""

    id: int
    """Milliseconds since 1970, times 1000, plus a number for entries of the same millisecond."""
    time: str
    user: str
    address: str
    """Address of the connection. Behind a proxy this is the proxy."""
    action: str
    object: str
    detail: str = ""
    forwarded_for: str = msgspec.field(default="", name="forwardedFor")
    """Address of the client as a proxy, or the client itself, reports it."""
    before: str | None = None
    """Digest of the object before the change; None if it did not exist or has none."""
    after: str | None = None
    unconfirmed: bool = False
    """The server stopped waiting for the outcome, so the change may be missing."""
    change_id: str = msgspec.field(default="", name="changeId")
    """The id of its change in the list of changes; empty if it belongs to none."""
    forced: tuple[str, ...] = ()
    """The codes of the objections that the user has overridden."""


class AuditQuery(msgspec.Struct, frozen=True):
    """A search in the audit log. Empty texts match everything, others match a part of the field."""

    before_id: int
    """Only older entries."""
    count: int
    """Maximum number of entries, the newest first."""
    user: str = ""
    action: str = ""
    object: str = ""

    def find_needle(self) -> bytes:
        """Return bytes that the line of each match contains: the longest part that JSON does not escape."""
        action = "" if "," in self.action else self.action
        parts: list[str] = re.findall(r"[\w.:/@*-]+", f"{self.user} {action} {self.object}", re.ASCII)
        return max(parts, key=len, default="{").encode()

    def matches(self, entry: AuditEntry) -> bool:
        """Return whether the search finds an entry."""
        return (
            entry.id < self.before_id
            and self.user in entry.user
            and any(each in entry.action for each in self.action.split(","))
            and (self.object in entry.object or self.object == entry.change_id)
        )


def time_of(id: int) -> str:
    """Return the time of an entry."""
    seconds, rest = divmod(id, 1_000_000)
    return _second(seconds).format(rest // 1000)


@lru_cache(maxsize=8)
def _second(seconds: int) -> str:
    """Return the time with a place for the milliseconds. Entries of the same second share this slow step."""
    return timestamp(seconds * 1000).replace(".000", ".{:03d}")
