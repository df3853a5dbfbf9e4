"""Entries of the audit log: which user changed which object. They contain names and digests, but no contents and no
secrets.
"""

from collections.abc import Iterable
from functools import lru_cache
from typing import Final

import msgspec

from nacos_core.errors import DECODING_ERRORS
from nacos_core.features.naming import changes as n
from nacos_core.replication import commands as c
from nacos_core.system.clock import timestamp

_FORMAT: Final = "{}:{}:{}/{}"
"""Namespace, group, type and name, as in permissions."""
_PUBLISH: Final = "config.publish"
_LISTED_COUNT_MAX: Final = 20
"""Maximum number of addresses or metadata keys that an entry names."""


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
            return action, _FORMAT.format(namespace, group, "naming", service), _describe_change(change)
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


def _describe_change(encoded: bytes) -> str:
    """Return the kind of a change of metadata, its instances or cluster, and the values that it sets."""
    kind = _read_kind(encoded).change
    try:
        return " ".join([kind, *_list_details(_read_change(encoded))])
    except DECODING_ERRORS:
        return kind


def _list_details(change: n.Change) -> list[str]:
    """Return the details without values of metadata and fields of health checks, which may contain passwords."""
    match change:
        case n.CreateService(_, threshold, metadata, selector) | n.UpdateService(_, threshold, metadata, selector):
            return _pairs(protectThreshold=threshold, selector=selector.type, metadataKeys=_join(metadata))
        case n.UpdateCluster(name, cluster):
            return _pairs(
                cluster=name,
                healthChecker=cluster.health_checker.type,
                checkPort=cluster.healthy_check_port,
                useInstancePort4Check=cluster.use_instance_port_for_check,
                metadataKeys=_join(cluster.metadata),
            )
        case n.UpdateInstance(instance, enabled, weight, overrides):
            keys = None if overrides is None else _join(overrides)
            values = _pairs(cluster=instance.cluster_name, enabled=enabled, weight=weight, metadataKeys=keys)
            return [_address(instance), *values]
        case n.SetHealth(instance, healthy):
            return [_address(instance), *_pairs(cluster=instance.cluster_name, healthy=healthy)]
        case n.MergeMetadata(instances, names) | n.StripMetadata(instances, names):
            return [_join(map(_address, instances)), *_pairs(metadataKeys=_join(names))]
        case _:
            return []


def _pairs(**values: str | float | None) -> list[str]:
    """Return ``name=value`` for each value that is not None, with the words of the API for booleans."""
    texts = {name: str(value).lower() if isinstance(value, bool) else value for name, value in values.items()}
    return [f"{name}={text}" for name, text in texts.items() if text is not None]


def _join(items: Iterable[str]) -> str:
    listed = list(items)
    rest_count = len(listed) - _LISTED_COUNT_MAX
    return "[" + ",".join(listed[:_LISTED_COUNT_MAX]) + (f" and {rest_count} more]" if rest_count > 0 else "]")


def _address(instance: "n.InstanceName | _Instance") -> str:
    return f"{instance.ip}:{instance.port}"


def _address_of(instance: bytes) -> str:
    return _address(_read_instance(instance))


class _Kind(msgspec.Struct):
    change: str = ""


class _Instance(msgspec.Struct):
    ip: str = ""
    port: int = 0


_read_kind: Final = msgspec.json.Decoder(_Kind).decode
_read_change: Final = msgspec.json.Decoder(n.Change).decode
_read_instance: Final = msgspec.json.Decoder(_Instance).decode
