"""Entries of the audit log: which user changed which object. They contain names and digests, but no contents and no
secrets.
"""

from functools import lru_cache
from typing import Final

import msgspec

from nacos_core.replication import commands as c
from nacos_core.system.clock import timestamp

_FORMAT: Final = "{}:{}:{}/{}"
"""Namespace, group, type and name, as in permissions."""
_PUBLISH: Final = "config.publish"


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


class Publication(msgspec.Struct, frozen=True, gc=False):
    """A published configuration until it is written.

    Applications publish often, so the event loop only stores what it has at hand, and a thread makes the entry.
    """

    id: int
    user: str
    address: str
    forwarded_for: str
    key: tuple[str, str, str]
    """Namespace, group and data id."""
    before: str | None
    after: str | None

    def entry(self) -> AuditEntry:
        """Return the line for the log."""
        namespace, group, data_id = self.key
        name = _FORMAT.format(namespace, group, "config", data_id)
        time = time_of(self.id)
        address = self.address, self.forwarded_for
        return AuditEntry(self.id, time, self.user, address[0], _PUBLISH, name, "", address[1], self.before, self.after)


class AuditQuery(msgspec.Struct, frozen=True):
    """A search in the audit log. Empty texts match everything, others match a part of the field."""

    before_id: int
    """Only older entries."""
    count: int
    """Maximum number of entries, the newest first."""
    user: str = ""
    action: str = ""
    object: str = ""

    def matches(self, entry: AuditEntry) -> bool:
        """Return whether the search finds an entry."""
        return (
            entry.id < self.before_id
            and self.user in entry.user
            and self.action in entry.action
            and self.object in entry.object
        )


def time_of(id: int) -> str:
    """Return the time of an entry."""
    seconds, rest = divmod(id, 1_000_000)
    return _second(seconds).format(rest // 1000)


@lru_cache(maxsize=8)
def _second(seconds: int) -> str:
    """Return the time with a place for the milliseconds. Entries of the same second share this slow step."""
    return timestamp(seconds * 1000).replace(".000", ".{:03d}")


def describe(command: c.Command) -> tuple[str, str, str]:
    """Return the action, the object and the details of a command."""
    action = str(type(command).__struct_config__.tag)
    match command:
        case c.PublishGray(namespace, group, data_id, name) | c.RemoveGray(namespace, group, data_id, name):
            return action, _FORMAT.format(namespace, group, "config", data_id), f"release {name}"
        case c.PromoteGray(namespace, group, data_id, name):
            return action, _FORMAT.format(namespace, group, "config", data_id), f"release {name}"
        case c.PublishConfig() | c.RemoveConfig() | c.RollbackConfig() | c.DescribeConfig() | c.Transaction():
            return action, _FORMAT.format(command.namespace, command.group, "config", command.data_id), ""
        case c.ChangeMetadata(namespace, group, service, change):
            return action, _FORMAT.format(namespace, group, "naming", service), _kind_of(change)
        case c.RegisterPersistent(namespace, group, service, instance):
            return action, _FORMAT.format(namespace, group, "naming", service), _address_of(instance)
        case c.DeregisterPersistent(namespace, group, service, instance):
            return action, _FORMAT.format(namespace, group, "naming", service), _address_of(instance)
        case c.CreateNamespace(namespace, name) | c.UpdateNamespace(namespace, name):
            return action, f"namespace {namespace}", name
        case c.RemoveNamespace(namespace):
            return action, f"namespace {namespace}", ""
        case c.SetConfigQuota(namespace, group, count_max, content_bytes_max):
            place = f"namespace {namespace}" + (f", group {group}" if group else "")
            return action, place, f"count {count_max}, bytes {content_bytes_max}"
        case c.SetAdministrator(user) | c.CreateUser(user) | c.SetPassword(user) | c.RemoveUser(user):
            return action, f"user {user}", ""
        case c.BindRole(role, user) | c.UnbindRole(role, user):
            return action, f"role {role}", f"user {user}" if user else "all users"
        case c.PermitRole(role, resource, letters) | c.ForbidRole(role, resource, letters):
            return action, f"role {role}", f"{letters} {resource}"
        case c.AddToken(name, role):
            return action, f"token {name}", f"role {role}" if role else ""
        case c.RemoveToken(name):
            return action, f"token {name}", ""
        case c.AcquireLock(key) | c.ReleaseLock(key):
            return action, f"lock {key}", ""
        case c.SetSwitch(entry, value):
            return action, f"switch {entry}", value
        case _:  # nodes propose the others themselves
            return action, "", ""


def _kind_of(change: bytes) -> str:
    """Return the kind of a change of metadata. The rest may contain the password of a health check."""
    return _read_change(change).change


def _address_of(instance: bytes) -> str:
    found = _read_instance(instance)
    return f"{found.ip}:{found.port}"


class _Change(msgspec.Struct):
    change: str = ""


class _Instance(msgspec.Struct):
    ip: str = ""
    port: int = 0


_read_change: Final = msgspec.json.Decoder(_Change).decode
_read_instance: Final = msgspec.json.Decoder(_Instance).decode
