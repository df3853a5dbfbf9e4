"""Commands of the log for configurations, gray releases, their history and quotas."""

from enum import IntEnum
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.config.quotas import QuotaDefaults, Quotas
from nacos_core.features.config.releases import find_release
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent, RegisterPersistent
from nacos_core.replication.commands import ITEM_BYTES, Command, Growth, RawOutcome, digest_of, encode, md5, sum_growth

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_MESSAGES_VERSION: Final = 2
_KIND_VERSIONS: Final = {"tagv2": 2, "tagv2-multi": 2}
"""The first version that knows a kind of gray rule."""
_WITHOUT_MESSAGE: Final = b"\xdc\x00\x12"
"""Start of a msgpack array of 18 items: the tag of a publication and its fields before the message."""


class Omitted(IntEnum):
    """Flags of attributes that a publication omits, in addition to those that are None. New attributes need no flag."""

    TYPE = 1
    DESCRIPTION = 2
    USE = 4
    EFFECT = 8


class _OfConfig(Command, frozen=True):
    """A change of one configuration."""

    namespace: str
    group: str
    data_id: str

    @property
    def key(self) -> Key:
        """Namespace, group and data id."""
        return self.namespace, self.group, self.data_id

    def describe(self) -> tuple[str, str]:
        return f"{self.namespace}:{self.group}:config/{self.data_id}", ""

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        return state.hub.configs.md5(*self.key) or None


class _Edit(_OfConfig, frozen=True):
    """A change that the history records. Its last field is ``message``: the reason that its author gave."""

    @property
    def _message(self) -> str:
        return self.message  # type: ignore[attr-defined, no-any-return]  # a field of this class would come first

    def needed_version(self) -> int:
        return _MESSAGES_VERSION if self._message else 0

    def for_older_members(self) -> Command | None:
        return msgspec.structs.replace(self, message="") if self._message else None

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], self._message

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        if not self._message:
            return self._edit(state, now_ms)
        last_id = state.hub.configs.last_event_id
        outcome = self._edit(state, now_ms)
        state.hub.configs.annotate(last_id, self._message)
        return outcome

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        raise TypeError(f"{type(self).__name__} must define its change")


class _OfGray(_Edit, frozen=True):
    """A change of one gray release."""

    name: str

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], f"release {self.name}: {self._message}".removesuffix(": ")

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        release = find_release(state.hub.configs, self.key, self.name)
        return None if release is None else release.config.md5


class PublishConfig(_Edit, frozen=True, tag="config.publish"):
    """Create or replace a configuration. If ``cas_md5`` is not empty, the current content must have this md5.

    Omitted attributes keep their current value at the time when the command is applied. ``omitted`` names those that
    have a flag in ``Omitted``. All others are omitted if they are None; an empty text removes them.
    """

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
    message: str = ""

    def growth(self, state: "StateMachine") -> Growth:
        return Growth(len(self.content) + len(self.schema or "") + len(self.encrypted_data_key) + 2 * ITEM_BYTES)

    def encode_for_older_members(self) -> bytes:
        """Leave out an empty message, because the core of 0.1.0 passes a publication with a new field to Python."""
        encoded = encode(self)
        return encoded if self.message else _WITHOUT_MESSAGE + encoded[len(_WITHOUT_MESSAGE) : -1]

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        plain = msgspec.structs.replace(self, message="") if self.message else self  # the core takes no other
        outcome, has_changed = state.hub.configs.publish(now_ms, encode(plain))
        if has_changed:
            state.note_config(self.key)
        return outcome

    def digest_after(self, state: "StateMachine", now_ms: int) -> str | None:
        return md5(self.content)  # the store may already hold a later publication


class RemoveConfig(_Edit, frozen=True, tag="config.remove"):
    """Remove a configuration. Removing a missing one has no effect."""

    need = "nothing"

    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        is_removed = state.hub.configs.remove(
            *self.key, now_ms=now_ms, source_user=self.source_user, source_ip=self.source_ip
        )
        if is_removed:
            state.note_config(self.key)
        return is_removed


class PublishGray(_OfGray, frozen=True, tag="gray.publish"):
    """Create or replace a gray release of a configuration, by its name (docs/gray.md).

    ``kind`` and ``rule`` select the clients, in the core's format. If ``type`` is empty, the type of the formal version
    applies. If ``cas_md5`` is not empty, the release must currently have this md5.
    """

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
    message: str = ""

    def needed_version(self) -> int:
        return max(super().needed_version(), _KIND_VERSIONS.get(self.kind, 0))

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        outcome = state.hub.configs.publish_gray(
            *self.key,
            self.name,
            self.priority,
            self.kind,
            self.rule,
            self.content,
            self.type,
            now_ms=now_ms,
            cas_md5=self.cas_md5,
            encrypted_data_key=self.encrypted_data_key,
            application=self.application,
            source_user=self.source_user,
            source_ip=self.source_ip,
        )
        if isinstance(outcome, str):
            state.note_gray(self.key)
        return outcome


class WithGray(Command, frozen=True):
    """Base of the commands of other features that publish a gray release. They are validated like that release."""

    release: PublishGray


class RemoveGray(_OfGray, frozen=True, tag="gray.remove"):
    """Remove a gray release. Removing a missing one has no effect."""

    need = "nothing"

    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        is_removed = state.hub.configs.remove_gray(
            *self.key, self.name, now_ms=now_ms, source_user=self.source_user, source_ip=self.source_ip
        )
        if is_removed:
            state.note_gray(self.key)
        return is_removed


class PromoteGray(_OfGray, frozen=True, tag="gray.promote"):
    """Publish a gray release to all clients and remove it. Refused if it is missing or does not match ``cas_md5``."""

    need = "reserve"

    cas_md5: str = ""
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        outcome = state.hub.configs.promote_gray(
            *self.key,
            self.name,
            now_ms=now_ms,
            cas_md5=self.cas_md5,
            source_user=self.source_user,
            source_ip=self.source_ip,
        )
        if isinstance(outcome, str):
            state.note_config(self.key)
        return outcome

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        return _OfConfig.digest(self, state, now_ms)


class TrimHistory(Command, frozen=True, tag="history.trim"):
    """Delete history events before ``before_ms``, except the last ``keep_count`` of each existing configuration.

    At most ``scan_count`` events after ``after_id`` are scanned. The outcome is the id of the last one, from which the
    next command continues, or empty at the end of the history.
    """

    need = "nothing"

    before_ms: int
    keep_count: int
    after_id: int
    scan_count: int

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return str(
            state.hub.configs.trim_history(self.before_ms, self.keep_count, self.after_id, self.scan_count) or ""
        )


class RollbackConfig(_Edit, frozen=True, tag="config.rollback"):
    """Restore the state of a configuration before one of its history events. Refused if that state is unknown."""

    event_id: int
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def growth(self, state: "StateMachine") -> Growth:
        event = state.hub.configs.history_event(self.event_id)
        return Growth(ITEM_BYTES + (0 if event is None else len(event.config.content)))

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        outcome, is_changed = state.hub.configs.roll_back(
            *self.key, self.event_id, now_ms=now_ms, source_user=self.source_user, source_ip=self.source_ip
        )
        if is_changed:
            state.note_config(self.key)
        return is_changed if outcome is None else outcome


class DescribeConfig(_Edit, frozen=True, tag="config.describe"):
    """Change description and tags of a configuration, but not its content.

    None keeps a value, an empty text removes it.
    """

    description: str | None
    tags: str | None
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        return state.hub.configs.describe(
            *self.key,
            description=self.description,
            tags=self.tags,
            now_ms=now_ms,
            source_user=self.source_user,
            source_ip=self.source_ip,
        )


class SetConfigQuota(Command, frozen=True, tag="quota.set"):
    """Set the quota of a namespace or group. None keeps a value, 0 restores the default."""

    need = "reserve"

    namespace: str
    group: str
    """Empty: the quota applies to the namespace itself."""
    count_max: int | None
    content_bytes_max: int | None

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        state[Quotas].set(self.namespace, self.group, self.count_max, self.content_bytes_max)
        return None

    def describe(self) -> tuple[str, str]:
        place = f"namespace {self.namespace}" + (f", group {self.group}" if self.group else "")
        return place, f"count {self.count_max}, bytes {self.content_bytes_max}"

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        return digest_of([each for each in state[Quotas] if each.namespace == self.namespace])


class SetQuotaDefaults(Command, frozen=True, tag="quota.defaults"):
    """Set the default quotas, and whether quotas are enforced."""

    need = "nothing"

    is_enforced: bool
    cluster_count_max: int
    namespace_count_max: int
    content_bytes_max: int

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        state[Quotas].set_defaults(QuotaDefaults(*msgspec.structs.astuple(self)))
        return None


class Transaction(_OfConfig, frozen=True, tag="transaction"):
    """Apply several changes at once, provided that a configuration has not changed since the caller read it.

    The whole transaction is refused if that configuration has changed, or if the publications exceed a quota.
    """

    md5: str
    """Expected md5 of the configuration; empty: it must not exist."""
    publications: list[PublishConfig]
    """Publications without conditions of their own."""
    others: list[RemoveConfig | ChangeMetadata | RegisterPersistent | DeregisterPersistent]
    """Further changes, applied in this order after the publications. An invalid one does not prevent the others."""

    def growth(self, state: "StateMachine") -> Growth:
        return sum_growth((*self.publications, *self.others), state)

    def needed_version(self) -> int:
        return max((each.needed_version() for each in (*self.publications, *self.others)), default=0)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        if state.hub.configs.md5(*self.key) != self.md5:
            return ["cas", ""]
        refusal = state.hub.configs.check_quotas([(*each.key, each.content) for each in self.publications])
        if refusal is not None:
            return refusal
        for each in (*self.publications, *self.others):
            state.apply_command(each, index, now_ms)
        return None


COMMANDS: Final = (
    PublishConfig,
    RemoveConfig,
    PublishGray,
    RemoveGray,
    PromoteGray,
    TrimHistory,
    RollbackConfig,
    DescribeConfig,
    SetConfigQuota,
    SetQuotaDefaults,
    Transaction,
)
