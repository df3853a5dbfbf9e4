"""Commands of the log for configurations, gray releases, their history and quotas."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import IS_TEMPLATE, Omitted
from nacos_core.errors import CommandRefused
from nacos_core.features.config.quotas import QuotaDefaults, Quotas
from nacos_core.features.config.releases import find_release, is_step
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent, RegisterPersistent
from nacos_core.features.values.filling import Filler, Filling
from nacos_core.features.values.state import VALUES_VERSION, Values
from nacos_core.formats.content_types import ENV_TYPE, ENV_VERSION
from nacos_core.replication.commands import (
    ITEM_BYTES,
    Command,
    Growth,
    Incomplete,
    Parts,
    Problem,
    RawOutcome,
    Refusal,
    ResourceKey,
    digest_of,
    encode,
    from_core,
    md5,
    refuse_invalid,
    walk,
)
from nacos_core.replication.versions import WIDE_INPUT_VERSION

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView
    from nacos_core.replication.state_machine import StateMachine

CONFIGURATION: Final = "configuration"
"""The kind of resource of a configuration with its gray releases and its history."""

FINISHED_BYTES_MAX: Final = 32 * 1024 * 1024
"""Finished contents of one command. A member does nothing else while it fills them in."""

_MESSAGES_VERSION: Final = 2
_KIND_VERSIONS: Final = {"tagv2": 2, "tagv2-multi": 2}
"""The first version that knows a kind of gray rule."""
_WITHOUT_MESSAGE: Final = b"\xdc\x00\x12"
"""Start of a msgpack array of 18 items: the tag of a publication and its fields before the message."""


class NewVersion(NamedTuple):
    """A content that a command would give to clients, with the schema that then applies to it."""

    content: bytes
    type: str
    encrypted_data_key: str
    schema: str | None
    schema_source: Literal["command", "formal version", "history"]
    is_template: bool = False


class _OfConfig(Command, frozen=True):
    """A change of one configuration."""

    namespace: str
    group: str
    data_id: str

    @property
    def key(self) -> Key:
        """Namespace, group and data id."""
        return self.namespace, self.group, self.data_id

    def needed_version(self) -> int:
        return max(self.min_version, 0 if (self.group + self.data_id).isascii() else WIDE_INPUT_VERSION)

    def describe(self) -> tuple[str, str]:
        return f"{self.namespace}:{self.group}:config/{self.data_id}", ""

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        return state.hub.configs.md5(*self.key) or None


class ConfigEdit(_OfConfig, frozen=True):
    """A plain change of one configuration. Each has a field ``message``: the reason that its author gave."""

    @property
    def _message(self) -> str:
        return self.message  # type: ignore[attr-defined, no-any-return]  # a field of this class would come first

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey(CONFIGURATION, self.namespace, self.group, self.data_id),)

    def new_version(self, configs: "Configs") -> NewVersion | None:
        """Return the version that clients would get, for validation and protections; None if there is none."""
        raise TypeError(f"{type(self).__name__} must declare its new version")

    def replaced_versions(self, configs: "Configs") -> list["ConfigView"]:
        """Return the stored versions whose clients would get the new one."""
        formal = configs.get(*self.key)
        return [] if formal is None else [formal]

    def fill(self, configs: "Configs", filler: Filler) -> Filling | None:
        """Return the finished content of the new version, if that is a template.

        Raises:
            CommandRefused: it cannot be filled in, or a plain content would replace a template by accident.
        """
        new = self.new_version(configs)
        if new is None:
            return None
        if new.is_template:
            if new.encrypted_data_key or self.data_id.startswith("cipher-"):
                raise CommandRefused(f"{'/'.join(self.key)} is encrypted by its clients, so it cannot refer to values")
            return filler.fill(self.key, new.content, new.type)
        if (remedy := self._flattening_remedy) and any(each.values for each in self.replaced_versions(configs)):
            raise CommandRefused(
                f"{'/'.join(self.key)} is a template, and this content has no references to values. Clients get the "
                f"finished content, so do not write that back: edit `nacos-core config get --template`, or {remedy}"
            )
        return None

    @property
    def _flattening_remedy(self) -> str:
        """How to replace a template on purpose; empty if this command may do that."""
        return "publish it with --no-values (parameter values=false) to end the filling in"

    def _fill(self, state: "StateMachine") -> Filling | None:
        return self.fill(state.hub.configs, Filler(state[Values]))

    def _finished_bytes(self, state: "StateMachine") -> int:
        with suppress(CommandRefused):  # its values may come with the same apply, whose size is limited
            if (filling := self._fill(state)) is not None:
                return len(filling.content)
        return 0

    def needed_version(self) -> int:
        is_env = getattr(self, "type", "") == ENV_TYPE
        return max(super().needed_version(), _MESSAGES_VERSION if self._message else 0, ENV_VERSION if is_env else 0)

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


class _OfGray(ConfigEdit, frozen=True):
    """A change of one gray release."""

    name: str

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], f"release {self.name}: {self._message}".removesuffix(": ")

    @property
    def _flattening_remedy(self) -> str:
        return "publish the gray release with --values (parameter values=true)"

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        release = find_release(state.hub.configs, self.key, self.name)
        return None if release is None else release.config.md5


class PublishConfig(ConfigEdit, frozen=True, tag="config.publish"):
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

    @property
    def values(self) -> str | None:
        """The attribute of ``PublishWithValues``, which this command omits."""
        return None

    def with_values(self, values: str | None, current: "ConfigView | None") -> "PublishConfig":
        """Return this publication with the attribute ``values``. It gets the newer tag only if that is needed."""
        if values == IS_TEMPLATE or (values == "" and current is not None and current.values):
            return PublishWithValues(**msgspec.structs.asdict(self), values=values)
        return self

    def new_version(self, configs: "Configs") -> NewVersion:
        is_kept, is_template = self.schema is None and not self.create_only, bool(self.values)
        if is_kept and (kept := configs.kept_schema(*self.key, self.type)):
            type, schema = kept
            return NewVersion(self.content, type, self.encrypted_data_key, schema, "formal version", is_template)
        return NewVersion(self.content, self.type, self.encrypted_data_key, self.schema, "command", is_template)

    def replaced_versions(self, configs: "Configs") -> list["ConfigView"]:
        return [] if self.create_only else super().replaced_versions(configs)

    def growth(self, state: "StateMachine") -> Growth:
        return Growth(len(self.content) + len(self.schema or "") + len(self.encrypted_data_key) + 2 * ITEM_BYTES)

    def encode_for_older_members(self) -> bytes:
        """Leave out an empty message, because the core of 0.1.0 passes a publication with a new field to Python."""
        encoded = encode(self)
        return encoded if self.message else _WITHOUT_MESSAGE + encoded[len(_WITHOUT_MESSAGE) : -1]

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        outcome, has_changed = state.hub.configs.publish(now_ms, encode(self._for_core()), self._fill(state))
        if has_changed:
            state.note_config(self.key)
        return outcome if isinstance(outcome, str) else Refusal(*outcome)

    def _for_core(self) -> "PublishConfig":
        return msgspec.structs.replace(self, message="") if self.message else self  # the core takes no message

    def digest_after(self, state: "StateMachine", now_ms: int) -> str | None:
        return md5(self.content)  # the store may already hold a later publication


class PublishWithValues(PublishConfig, frozen=True, tag="config.publish.values"):
    """Publish a template, or replace one with a plain content (docs/reference/values.md).

    This is no field of ``PublishConfig``: requests for review store that, and members compare its bytes.
    """

    min_version = VALUES_VERSION

    values: str = IS_TEMPLATE
    """Empty: the content is plain."""

    @property
    def _flattening_remedy(self) -> str:
        return ""

    def growth(self, state: "StateMachine") -> Growth:
        return Growth(super().growth(state).bytes_count + self._finished_bytes(state))

    def encode_for_older_members(self) -> bytes:
        return encode(self)

    def _for_core(self) -> PublishConfig:
        """Return it with its own type, which the finished content is quoted for."""
        plain = PublishConfig(*msgspec.structs.astuple(self)[:-1])
        return msgspec.structs.replace(plain, omitted=self.omitted & ~Omitted.TYPE, message="")


class RemoveConfig(ConfigEdit, frozen=True, tag="config.remove"):
    """Remove a configuration. Removing a missing one has no effect."""

    need = "nothing"

    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: "Configs") -> None:
        return None

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        is_removed = state.hub.configs.remove(
            *self.key, now_ms=now_ms, source_user=self.source_user, source_ip=self.source_ip
        )
        if is_removed:
            state.note_config(self.key)
        return is_removed


class PublishGray(_OfGray, frozen=True, tag="gray.publish"):
    """Create or replace a gray release of a configuration, by its name (docs/reference/gray.md).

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

    def new_version(self, configs: "Configs") -> NewVersion:
        return _new_release(self, configs.get(*self.key))

    @property
    def values(self) -> str | None:
        """The attribute of the release: ``IS_TEMPLATE`` or None."""
        return None

    def replaced_versions(self, configs: "Configs") -> list["ConfigView"]:
        release = find_release(configs, self.key, self.name)
        return super().replaced_versions(configs) + ([] if release is None else [release.config])

    def needed_version(self) -> int:
        return max(super().needed_version(), _KIND_VERSIONS.get(self.kind, 0))

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        return self.store(state, now_ms, self._fill(state))

    def store(self, state: "StateMachine", now_ms: int, filling: Filling | None) -> RawOutcome:
        """Store the release, with this finished content if it is a template."""
        with refuse_invalid():  # the rule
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
                filling=filling,
            )
        if isinstance(outcome, str):
            state.note_gray(self.key)
        return from_core(outcome)


class PublishGrayTemplate(PublishGray, frozen=True, tag="gray.publish.values"):
    """Create or replace a gray release whose content is a template."""

    min_version = VALUES_VERSION

    @property
    def values(self) -> str:
        return IS_TEMPLATE

    def growth(self, state: "StateMachine") -> Growth:
        return Growth(super().growth(state).bytes_count + self._finished_bytes(state))


class Refill(ConfigEdit, frozen=True, tag="value.fill"):
    """Fill in a stored template again. It is never in the log: an apply that changes values finds these parts."""

    need = "nothing"

    release: str
    """Name of the gray release; empty for the formal version."""
    message: str = ""

    def replaced_versions(self, configs: "Configs") -> list["ConfigView"]:
        release = find_release(configs, self.key, self.release)
        return super().replaced_versions(configs) if release is None else [release.config]

    def new_version(self, configs: "Configs") -> NewVersion | None:
        version = formal = configs.get(*self.key)
        if self.release:
            release = find_release(configs, self.key, self.release)
            version = None if release is None else release.config
        return None if version is None or not version.values else _new_release(version, formal)


class WithGray(Command, frozen=True):
    """Base of the commands of other features that publish a gray release, and promote it later by themselves."""

    release: PublishGray | PublishGrayTemplate

    def final_publication(self, configs: "Configs") -> PublishConfig:
        """Return the publication that the promotion will amount to."""
        release, formal = self.release, configs.get(*self.release.key)
        type = release.type or (formal.type if formal else "text")
        kept: dict[str, Any] = formal.attributes() if formal else {}
        kept |= {"encrypted_data_key": release.encrypted_data_key}
        kept.pop("values", None)
        return PublishConfig(*release.key, release.content, type, **kept).with_values(release.values, formal)


class RemoveGray(_OfGray, frozen=True, tag="gray.remove"):
    """Remove a gray release. Removing a missing one has no effect."""

    need = "nothing"

    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: "Configs") -> None:
        return None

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

    def new_version(self, configs: "Configs") -> NewVersion | None:
        release = find_release(configs, self.key, self.name)
        return None if release is None else _new_release(release.config, configs.get(*self.key))

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        if is_step(state.hub.configs, self.key, self.name):  # it may have values that are not stored yet
            remedy = "let the rollout finish, or take it back with `nacos-core changes undo`"
            raise CommandRefused(f"the gray release {self.name} is one part of a rollout: {remedy}")
        self._fill(state)  # only to refuse a plain release of a template: the core moves the finished content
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
        return from_core(outcome)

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

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("history"),)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return str(
            state.hub.configs.trim_history(self.before_ms, self.keep_count, self.after_id, self.scan_count) or ""
        )


class RollbackConfig(ConfigEdit, frozen=True, tag="config.rollback"):
    """Restore the state of a configuration before one of its history events. Refused if that state is unknown."""

    event_id: int
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: "Configs") -> NewVersion | None:
        event = configs.history_event(self.event_id)
        if event is None or event.operation == "I":
            return None  # it will be refused, or removes the configuration
        old = event.config
        return NewVersion(old.content, old.type, old.encrypted_data_key, old.schema, "history", bool(old.values))

    @property
    def _flattening_remedy(self) -> str:
        return ""

    def growth(self, state: "StateMachine") -> Growth:
        event = state.hub.configs.history_event(self.event_id)
        return Growth(ITEM_BYTES + (0 if event is None else len(event.config.content)) + self._finished_bytes(state))

    def _edit(self, state: "StateMachine", now_ms: int) -> RawOutcome:
        filling = self._fill(state)
        with refuse_invalid():
            outcome, is_changed = state.hub.configs.roll_back(
                *self.key,
                self.event_id,
                now_ms=now_ms,
                source_user=self.source_user,
                source_ip=self.source_ip,
                filling=filling,
            )
        if is_changed:
            state.note_config(self.key)
        return is_changed if outcome is None else from_core(outcome)


class DescribeConfig(ConfigEdit, frozen=True, tag="config.describe"):
    """Change description and tags of a configuration, but not its content.

    None keeps a value, an empty text removes it.
    """

    description: str | None
    tags: str | None
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: "Configs") -> None:
        return None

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

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("quota", self.namespace, self.group),)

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

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("quota"),)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        state[Quotas].set_defaults(QuotaDefaults(**msgspec.structs.asdict(self)))
        return None


class Transaction(_OfConfig, frozen=True, tag="transaction"):
    """Apply several changes at once, provided that a configuration has not changed since the caller read it.

    The whole transaction is refused if that configuration has changed, or if the publications exceed a quota.
    """

    need = "nothing"

    md5: str
    """Expected md5 of the configuration; empty: it must not exist."""
    publications: list[PublishConfig]
    """Publications without conditions of their own."""
    others: list[RemoveConfig | ChangeMetadata | RegisterPersistent | DeregisterPersistent]
    """Further changes, applied in this order after the publications. A refused one does not prevent the others.

    Changes of metadata are only attempts: a service that exists is not created, and one that is in use is not deleted.
    """

    def parts(self, state: "StateMachine") -> Parts:
        return *self.publications, *self.others

    def needed_version(self) -> int:
        """Return that of its parts. Unlike the other commands that have parts, it needs no version itself."""
        return max((each.needed_version() for each in (*self.publications, *self.others)), default=0)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        if state.hub.configs.md5(*self.key) != self.md5:
            return Refusal("cas")
        if refusal := state.hub.configs.check_quotas([(*each.key, each.content) for each in self.publications]):
            return Refusal(*refusal)
        check_fillings(self.publications, state)
        incomplete = None
        for each in (*self.publications, *self.others):
            outcome = state.apply_command(each, index, now_ms)
            is_vain_attempt = isinstance(each, ChangeMetadata) and isinstance(outcome, Refusal)
            if isinstance(outcome, Problem) and not is_vain_attempt:
                incomplete = report_part(state, index, each, outcome)
        return incomplete


def report_part(state: "StateMachine", index: int, part: Command, problem: Problem) -> Incomplete:
    """Return the outcome of a command that was applied except for one part.

    Edits are checked before the first part is applied. The refusal of one is therefore unexpected, and a failure.
    """
    name = " ".join((str(part.__struct_config__.tag), *(part.describe() or ())[:1]))
    # The text of a quota has figures that not every writer may read.
    why = "a quota would be exceeded" if problem.kind.startswith("quota.") else problem.text or problem.kind
    text = f"the change was made without its part {name}: {why}"
    if isinstance(part, ConfigEdit) and isinstance(problem, Refusal):
        state.fail(index, CommandRefused(text))
    return Incomplete(text=text)


def find_config_edits(command: Command, state: "StateMachine") -> Sequence[ConfigEdit]:
    """Return the edits in a command that need validation and protections: all, except those of follow-ups."""
    if isinstance(command, ConfigEdit):  # the frequent case
        return (command,)
    inside = walk(command, state, stop=lambda each: each.is_follow_up)
    return [each for each in inside if isinstance(each, ConfigEdit)]


def fill_all(
    edits: Iterable[ConfigEdit], configs: "Configs", filler: Filler
) -> Iterator[tuple[ConfigEdit, Filling | None]]:
    """Yield each edit with the result of its ``fill``. Raise ``CommandRefused`` if they are too large together."""
    room_bytes = FINISHED_BYTES_MAX
    for edit in edits:
        filling = edit.fill(configs, filler)
        room_bytes -= 0 if filling is None else len(filling.content)
        if room_bytes < 0:
            remedy = "change fewer at once, or let a part of the configurations refer to a second value"
            raise CommandRefused(
                f"the finished contents of this change exceed {FINISHED_BYTES_MAX >> 20} MiB: {remedy}"
            )
        yield edit, filling


def check_fillings(edits: Iterable[ConfigEdit], state: "StateMachine") -> None:
    """Raise ``CommandRefused`` if one of several edits would, for its values or for replacing a template."""
    for _ in fill_all(edits, state.hub.configs, Filler(state[Values])):
        pass


def _new_release(release: "PublishGray | ConfigView", formal: "ConfigView | None") -> NewVersion:
    type, schema = (release.type, None) if formal is None else (release.type or formal.type, formal.schema)
    return NewVersion(release.content, type, release.encrypted_data_key, schema, "formal version", bool(release.values))


COMMANDS: Final = (
    PublishConfig,
    PublishWithValues,
    RemoveConfig,
    PublishGray,
    PublishGrayTemplate,
    RemoveGray,
    PromoteGray,
    TrimHistory,
    RollbackConfig,
    DescribeConfig,
    SetConfigQuota,
    SetQuotaDefaults,
    Transaction,
)
