"""Commands of the log for the formal version of a configuration and for its history."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.domain.config.attributes import IS_TEMPLATE, Omitted
from nacos_core.features.config.edits import ConfigEdit, NewVersion
from nacos_core.replication.commands import (
    ITEM_BYTES,
    Command,
    Growth,
    Parts,
    RawOutcome,
    Refusal,
    ResourceKey,
    encode,
    from_core,
    md5,
    refuse_invalid,
)

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView
    from nacos_core.replication.state_machine import StateMachine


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

    def with_values(self, values: str | None, current: ConfigView | None) -> PublishConfig:
        """Return this publication with the attribute ``values``. It gets the newer tag only if that is needed."""
        if values == IS_TEMPLATE or (values == "" and current is not None and current.values):
            return PublishWithValues(**msgspec.structs.asdict(self), values=values)
        return self

    def new_version(self, configs: Configs) -> NewVersion:
        is_kept, is_template = self.schema is None and not self.create_only, bool(self.values)
        if is_kept and (kept := configs.kept_schema(*self.key, self.type)):
            return NewVersion(self.content, kept[0], self.encrypted_data_key, kept[1], "formal version", is_template)
        # An omitted type is the one at the time of the entry. A write that is checked again may find another one.
        current = configs.get(*self.key) if self.omitted & Omitted.TYPE and type(self) is PublishConfig else None
        kept_type = self.type if current is None else current.type
        return NewVersion(self.content, kept_type, self.encrypted_data_key, self.schema, "command", is_template)

    def replaced_versions(self, configs: Configs) -> list[ConfigView]:
        return [] if self.create_only else super().replaced_versions(configs)

    def growth(self, state: StateMachine) -> Growth:
        return Growth(len(self.content) + len(self.schema or "") + len(self.encrypted_data_key) + 2 * ITEM_BYTES)

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
        outcome, has_changed = state.hub.configs.publish(now_ms, encode(self._for_core()), self._fill(state))
        if has_changed:
            state.note_config(self.key)
        return outcome if isinstance(outcome, str) else Refusal(*outcome)

    def _for_core(self) -> PublishConfig:
        return msgspec.structs.replace(self, message="") if self.message else self  # the core takes no message

    def digest_after(self, state: StateMachine, now_ms: int) -> str | None:
        return md5(self.content)  # the store may already hold a later publication


class PublishWithValues(PublishConfig, frozen=True, tag="config.publish.values"):
    """Publish a template, or replace one with a plain content (docs/reference/values.md).

    This is no field of ``PublishConfig``: requests for review store that, and members compare its bytes.
    """

    values: str = IS_TEMPLATE
    """Empty: the content is plain."""

    @property
    def _flattening_remedy(self) -> str:
        return ""

    def growth(self, state: StateMachine) -> Growth:
        return Growth(super().growth(state).bytes_count + self._finished_bytes(state))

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

    def new_version(self, configs: Configs) -> None:
        return None

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
        is_removed = state.hub.configs.remove(
            *self.key, now_ms=now_ms, source_user=self.source_user, source_ip=self.source_ip
        )
        if is_removed:
            state.note_config(self.key)
        return is_removed


class DescribeConfig(ConfigEdit, frozen=True, tag="config.describe"):
    """Change description and tags of a configuration, but not its content.

    None keeps a value, an empty text removes it.
    """

    description: str | None
    tags: str | None
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: Configs) -> None:
        return None

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
        return state.hub.configs.describe(
            *self.key,
            description=self.description,
            tags=self.tags,
            now_ms=now_ms,
            source_user=self.source_user,
            source_ip=self.source_ip,
        )


class RollbackConfig(ConfigEdit, frozen=True, tag="config.rollback"):
    """Restore the state of a configuration before one of its history events. Refused if that state is unknown."""

    event_id: int
    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: Configs) -> NewVersion | None:
        event = configs.history_event(self.event_id)
        if event is None or event.operation == "I":
            return None  # it will be refused, or removes the configuration
        old = event.config
        return NewVersion(old.content, old.type, old.encrypted_data_key, old.schema, "history", bool(old.values))

    @property
    def _flattening_remedy(self) -> str:
        return ""

    def growth(self, state: StateMachine) -> Growth:
        event = state.hub.configs.history_event(self.event_id)
        return Growth(ITEM_BYTES + (0 if event is None else len(event.config.content)) + self._finished_bytes(state))

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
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

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("history"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return str(
            state.hub.configs.trim_history(self.before_ms, self.keep_count, self.after_id, self.scan_count) or ""
        )


COMMANDS: Final = (
    PublishConfig,
    PublishWithValues,
    RemoveConfig,
    DescribeConfig,
    RollbackConfig,
    TrimHistory,
)
