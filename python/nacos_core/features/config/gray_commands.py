"""Commands of the log for gray releases (docs/reference/rollouts.md)."""

from typing import TYPE_CHECKING, Any, Final

from nacos_core.common.wording import Message, Parameter, action
from nacos_core.domain.config.attributes import IS_TEMPLATE
from nacos_core.errors import CommandRefused
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit, NewVersion, OfConfig
from nacos_core.features.config.releases import find_release, is_step
from nacos_core.features.values.filling import Filling
from nacos_core.replication.commands import Command, Growth, RawOutcome, from_core, refuse_invalid

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView
    from nacos_core.replication.state_machine import StateMachine


"""The first version that knows a kind of gray rule."""


class _OfGray(ConfigEdit, frozen=True):
    """A change of one gray release."""

    name: str

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], f"release {self.name}: {self._message}".removesuffix(": ")

    @property
    def _flattening_remedy(self) -> Message:
        return t"publish the gray release with {Parameter('values', True, query='values=true')}"

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        release = find_release(state.hub.configs, self.key, self.name)
        return None if release is None else release.config.md5


class PublishGray(_OfGray, frozen=True, tag="gray.publish"):
    """Create or replace a gray release of a configuration, by its name (docs/reference/rollouts.md).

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

    def new_version(self, configs: Configs) -> NewVersion:
        return build_release_version(self, configs.get(*self.key))

    @property
    def values(self) -> str | None:
        """The attribute of the release: ``IS_TEMPLATE`` or None."""
        return None

    def replaced_versions(self, configs: Configs) -> list[ConfigView]:
        release = find_release(configs, self.key, self.name)
        return super().replaced_versions(configs) + ([] if release is None else [release.config])

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
        return self.store(state, now_ms, self._fill(state))

    def store(self, state: StateMachine, now_ms: int, filling: Filling | None) -> RawOutcome:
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

    @property
    def values(self) -> str:
        return IS_TEMPLATE

    def growth(self, state: StateMachine) -> Growth:
        return Growth(super().growth(state).bytes_count + self._finished_bytes(state))


class RemoveGray(_OfGray, frozen=True, tag="gray.remove"):
    """Remove a gray release. Removing a missing one has no effect."""

    need = "nothing"

    source_user: str | None = None
    source_ip: str | None = None
    message: str = ""

    def new_version(self, configs: Configs) -> None:
        return None

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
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

    def new_version(self, configs: Configs) -> NewVersion | None:
        release = find_release(configs, self.key, self.name)
        return None if release is None else build_release_version(release.config, configs.get(*self.key))

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
        if is_step(state.hub.configs, self.key, self.name):  # it may have values that are not stored yet
            remedy = t"let the rollout finish, or take it back with {action('changes undo')}"
            raise CommandRefused(t"the gray release {self.name} is one part of a rollout: {remedy}")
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

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return OfConfig.digest(self, state, now_ms)


class WithGray(Command, frozen=True):
    """Base of the commands of other features that publish a gray release, and promote it later by themselves."""

    release: PublishGray | PublishGrayTemplate

    def final_publication(self, configs: Configs) -> PublishConfig:
        """Return the publication that the promotion will amount to."""
        release, formal = self.release, configs.get(*self.release.key)
        type = release.type or (formal.type if formal else "text")
        kept: dict[str, Any] = formal.attributes() if formal else {}
        kept |= {"encrypted_data_key": release.encrypted_data_key}
        kept.pop("values", None)
        return PublishConfig(*release.key, release.content, type, **kept).with_values(release.values, formal)


def build_release_version(release: PublishGray | ConfigView, formal: ConfigView | None) -> NewVersion:
    """Return the version of a gray release. It has the schema of the formal version, and its type by default."""
    type, schema = (release.type, None) if formal is None else (release.type or formal.type, formal.schema)
    return NewVersion(release.content, type, release.encrypted_data_key, schema, "formal version", bool(release.values))


COMMANDS: Final = (
    PublishGray,
    PublishGrayTemplate,
    RemoveGray,
    PromoteGray,
)
