"""The replicated commands, encoded as msgpack arrays that begin with a tag.

A command contains everything needed to apply it except its time, which the leader adds. New fields are only added at
the end and have a default, so that all existing logs remain readable.
"""

from enum import IntEnum
from typing import Final, TypeAlias

import msgspec


class _Command(msgspec.Struct, frozen=True, array_like=True, tag_field="command", gc=False):
    """Base of all commands."""


class Omitted(IntEnum):
    """Flags of attributes that a publication omits, in addition to those that are None. New attributes need no flag."""

    TYPE = 1
    DESCRIPTION = 2
    USE = 4
    EFFECT = 8


class PublishConfig(_Command, frozen=True, tag="config.publish"):
    """Create or replace a configuration. If ``cas_md5`` is not empty, the current content must have this md5.

    Omitted attributes keep their current value at the time when the command is applied. ``omitted`` names those that
    have a flag in ``Omitted``. All others are omitted if they are None; an empty text removes them.
    """

    namespace: str
    group: str
    data_id: str
    content: bytes
    type: str
    cas_md5: str = ""
    create_only: bool = False
    encrypted_data_key: str = ""
    description: str | None = None
    application: str | None = None
    tags: str | None = None
    use: str | None = None
    effect: str | None = None
    schema: str | None = None
    source_user: str | None = None
    source_ip: str | None = None
    omitted: int = 0
    """A sum of ``Omitted``. The fields of these attributes contain the values known to the proposing node. They are
    used for new configurations, and by members of the first release, which ignore this field.
    """


class RemoveConfig(_Command, frozen=True, tag="config.remove"):
    """Remove a configuration. Removing a missing one has no effect."""

    namespace: str
    group: str
    data_id: str
    source_user: str | None = None
    source_ip: str | None = None


class PublishGray(_Command, frozen=True, tag="gray.publish"):
    """Create or replace a gray release of a configuration, by its name (docs/gray.md).

    ``kind`` and ``rule`` select the clients, in the core's format. If ``type`` is empty, the type of the formal version
    applies. If ``cas_md5`` is not empty, the release must currently have this md5.
    """

    namespace: str
    group: str
    data_id: str
    name: str
    priority: int
    kind: str
    rule: str
    content: bytes
    type: str
    cas_md5: str = ""
    encrypted_data_key: str = ""
    application: str | None = None
    source_user: str | None = None
    source_ip: str | None = None


class RemoveGray(_Command, frozen=True, tag="gray.remove"):
    """Remove a gray release. Removing a missing one has no effect."""

    namespace: str
    group: str
    data_id: str
    name: str
    source_user: str | None = None
    source_ip: str | None = None


class PromoteGray(_Command, frozen=True, tag="gray.promote"):
    """Publish a gray release to all clients and remove it. Refused if it is missing or does not match ``cas_md5``."""

    namespace: str
    group: str
    data_id: str
    name: str
    cas_md5: str = ""
    source_user: str | None = None
    source_ip: str | None = None


class TrimHistory(_Command, frozen=True, tag="history.trim"):
    """Delete history events before ``before_ms``, except the last ``keep_count`` of each existing configuration.

    At most ``scan_count`` events after ``after_id`` are scanned. The outcome is the id of the last one, from which the
    next command continues, or empty at the end of the history.
    """

    before_ms: int
    keep_count: int
    after_id: int
    scan_count: int


class RollbackConfig(_Command, frozen=True, tag="config.rollback"):
    """Restore the state of a configuration before one of its history events. Refused if that state is unknown."""

    namespace: str
    group: str
    data_id: str
    event_id: int
    source_user: str | None = None
    source_ip: str | None = None


class DescribeConfig(_Command, frozen=True, tag="config.describe"):
    """Change description and tags of a configuration, but not its content.

    None keeps a value, an empty text removes it.
    """

    namespace: str
    group: str
    data_id: str
    description: str | None
    tags: str | None
    source_user: str | None = None
    source_ip: str | None = None


class SetConfigQuota(_Command, frozen=True, tag="quota.set"):
    """Set the quota of a namespace or group. None keeps a value, 0 restores the default."""

    namespace: str
    group: str
    """Empty: the quota applies to the namespace itself."""
    count_max: int | None
    content_bytes_max: int | None


class SetQuotaDefaults(_Command, frozen=True, tag="quota.defaults"):
    """Set the default quotas, and whether quotas are enforced."""

    is_enforced: bool
    cluster_count_max: int
    namespace_count_max: int
    content_bytes_max: int


class CreateNamespace(_Command, frozen=True, tag="namespace.create"):
    """Create a namespace. Refused if its id exists."""

    namespace: str
    name: str
    description: str | None = None


class UpdateNamespace(_Command, frozen=True, tag="namespace.update"):
    """Change name and description of a namespace. A missing namespace is not created."""

    namespace: str
    name: str
    description: str | None = None


class RemoveNamespace(_Command, frozen=True, tag="namespace.remove"):
    """Remove a namespace, but not its contents. Removing a missing one has no effect."""

    namespace: str


class RegisterPersistent(_Command, frozen=True, tag="instance.register"):
    """Register a persistent instance. ``instance`` is JSON that the core has validated."""

    namespace: str
    group: str
    service: str
    instance: bytes


class DeregisterPersistent(_Command, frozen=True, tag="instance.deregister"):
    """Deregister a persistent instance. A missing one has no effect."""

    namespace: str
    group: str
    service: str
    instance: bytes


class SetAdministrator(_Command, frozen=True, tag="administrator.set"):
    """Set the only administrator. ``password_hash`` is created by ``auth.passwords``.

    ``token_key`` signs tokens. All nodes of the cluster share it, and a new password invalidates all tokens.
    """

    user: str
    password_hash: str
    token_key: bytes
    only_if_none: bool = False
    """Refuse the command if there is an administrator."""


class CreateUser(_Command, frozen=True, tag="user.create"):
    """Create a user without permissions. Refused if the name exists."""

    user: str
    password_hash: str


class SetPassword(_Command, frozen=True, tag="user.password"):
    """Change the password of a user and invalidate tokens issued for the old one.

    Refused if the user does not exist.
    """

    user: str
    password_hash: str
    old_password_hash: str = ""
    """Refuse the command if the user has another password by now; empty: do not check."""


class RemoveUser(_Command, frozen=True, tag="user.remove"):
    """Remove a user and its role bindings. Removing a missing one has no effect."""

    user: str


class BindRole(_Command, frozen=True, tag="role.bind"):
    """Assign a role to a user and create the role if necessary. Refused if the user does not exist or has the role."""

    role: str
    user: str
    is_built_in: bool = False
    """The role is the built-in ROLE_READ_ALL. In logs of the first release, that name belongs to an ordinary role."""


class UnbindRole(_Command, frozen=True, tag="role.unbind"):
    """Remove a role from a user. If ``user`` is empty, remove the role from all users and delete its permissions."""

    role: str
    user: str


class PermitRole(_Command, frozen=True, tag="permission.add"):
    """Add a permission to a role. Refused if the role does not exist, unless ``creates_role`` is set."""

    role: str
    resource: str
    """``namespace:group:type/name``; ``*`` matches any text."""
    action: str
    """r, w or rw."""
    creates_role: bool = False


class ForbidRole(_Command, frozen=True, tag="permission.remove"):
    """Remove exactly this permission from a role. A missing one has no effect."""

    role: str
    resource: str
    action: str


class AddToken(_Command, frozen=True, tag="token.add"):
    """Add an access token, and its role if necessary. Refused if there is a valid token of this name.

    Members of the first release refuse this command and ``RemoveToken`` as unknown, and continue.
    """

    name: str
    role: str
    """Empty: it has no permissions."""
    digest: bytes
    """Digest of the secret, which only the creator knows."""
    expires_ms: int


class RemoveToken(_Command, frozen=True, tag="token.remove"):
    """Remove an access token. The outcome tells whether it existed."""

    name: str


class ChangeMetadata(_Command, frozen=True, tag="metadata.change"):
    """Change metadata of a service, a cluster or instances. ``change`` is JSON (``naming.changes``)."""

    namespace: str
    group: str
    service: str
    change: bytes


class Transaction(_Command, frozen=True, tag="transaction"):
    """Apply several changes at once, provided that a configuration has not changed since the caller read it.

    The whole transaction is refused if that configuration has changed, or if the publications exceed a quota.
    """

    namespace: str
    group: str
    data_id: str
    md5: str
    """Expected md5 of the configuration; empty: it must not exist."""
    publications: list[PublishConfig]
    """Publications without conditions of their own."""
    others: list[RemoveConfig | ChangeMetadata | RegisterPersistent | DeregisterPersistent]
    """Further changes, applied in this order after the publications. An invalid one does not prevent the others."""


class AcquireLock(_Command, frozen=True, tag="lock.acquire"):
    """Acquire a lock for ``held_ms`` if it is free. The outcome is its fencing token, or 0."""

    key: str
    held_ms: int
    owner: str = ""
    """Who acquires it, for operators."""


class ReleaseLock(_Command, frozen=True, tag="lock.release"):
    """Release a lock. The outcome tells whether it was held."""

    key: str
    token: int = 0
    """Release it only if this is its fencing token; 0: regardless of its owner. The first release ignores it."""


class ExpireLocks(_Command, frozen=True, tag="lock.expire"):
    """Delete up to ``count_max`` expired locks. The outcome is their number."""

    count_max: int


class SetSwitch(_Command, frozen=True, tag="switch.set"):
    """Set one of the cluster-wide switches (``naming.switches``)."""

    entry: str
    value: str
    """The value as text, as in requests."""


Command: TypeAlias = (
    PublishConfig
    | RemoveConfig
    | PublishGray
    | RemoveGray
    | PromoteGray
    | TrimHistory
    | RollbackConfig
    | DescribeConfig
    | SetConfigQuota
    | SetQuotaDefaults
    | CreateNamespace
    | UpdateNamespace
    | RemoveNamespace
    | RegisterPersistent
    | DeregisterPersistent
    | SetAdministrator
    | CreateUser
    | SetPassword
    | RemoveUser
    | BindRole
    | UnbindRole
    | PermitRole
    | ForbidRole
    | AddToken
    | RemoveToken
    | ChangeMetadata
    | Transaction
    | AcquireLock
    | ReleaseLock
    | ExpireLocks
    | SetSwitch
)

_DECODER: Final = msgspec.msgpack.Decoder(Command)

encode = msgspec.msgpack.Encoder().encode


def decode(payload: bytes | msgspec.Raw) -> Command:
    """Decode a command. Raise ``msgspec.DecodeError`` if it is unknown or invalid."""
    command: Command = _DECODER.decode(payload)
    return command
