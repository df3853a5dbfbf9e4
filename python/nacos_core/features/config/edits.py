"""The base of the commands that change one configuration, and the filling in of their templates."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.common.wording import Message, Parameter, action
from nacos_core.errors import CommandRefused
from nacos_core.features.values.filling import Filler, Filling
from nacos_core.features.values.state import Values
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey, walk

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView
    from nacos_core.replication.state_machine import StateMachine

CONFIGURATION: Final = "configuration"
"""The kind of resource of a configuration with its gray releases and its history."""

FINISHED_BYTES_MAX: Final = 32 * 1024 * 1024
"""Finished contents of one command. A member does nothing else while it fills them in."""


class NewVersion(NamedTuple):
    """A content that a command would give to clients, with the schema that then applies to it."""

    content: bytes
    type: str
    encrypted_data_key: str
    schema: str | None
    schema_source: Literal["command", "formal version", "history"]
    is_template: bool = False


class OfConfig(Command, frozen=True):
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

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return state.hub.configs.md5(*self.key) or None


class ConfigEdit(OfConfig, frozen=True):
    """A plain change of one configuration. Each has a field ``message``: the reason that its author gave."""

    @property
    def _message(self) -> str:
        return self.message  # type: ignore[attr-defined, no-any-return]  # a field of this class would come first

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey(CONFIGURATION, self.namespace, self.group, self.data_id),)

    def new_version(self, configs: Configs) -> NewVersion | None:
        """Return the version that clients would get, for validation and protections; None if there is none."""
        raise TypeError(f"{type(self).__name__} must declare its new version")

    def replaced_versions(self, configs: Configs) -> list[ConfigView]:
        """Return the stored versions whose clients would get the new one."""
        formal = configs.get(*self.key)
        return [] if formal is None else [formal]

    def fill(self, configs: Configs, filler: Filler) -> Filling | None:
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
            text = (
                t"{'/'.join(self.key)} is a template, and this content has no references to values. Clients get the "
                t"finished content, so do not write that back: edit {action('config get', template=True)}, or {remedy}"
            )
            raise CommandRefused(refusal("is-template", text, name=self.data_id))
        return None

    @property
    def _flattening_remedy(self) -> Message:
        """How to replace a template on purpose; empty if this command may do that."""
        return t"publish it with {Parameter('values', False, query='values=false')} to end the filling in"

    def _fill(self, state: StateMachine) -> Filling | None:
        return self.fill(state.hub.configs, Filler(state[Values]))

    def _finished_bytes(self, state: StateMachine) -> int:
        with suppress(CommandRefused):  # its values may come with the same apply, whose size is limited
            if (filling := self._fill(state)) is not None:
                return len(filling.content)
        return 0

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], self._message

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if not self._message:
            return self._edit(state, now_ms)
        last_id = state.hub.configs.last_event_id
        outcome = self._edit(state, now_ms)
        state.hub.configs.annotate(last_id, self._message)
        return outcome

    def _edit(self, state: StateMachine, now_ms: int) -> RawOutcome:
        raise TypeError(f"{type(self).__name__} must define its change")


def find_config_edits(command: Command, state: StateMachine) -> Sequence[ConfigEdit]:
    """Return the edits in a command that need validation and protections: all, except those of follow-ups."""
    if isinstance(command, ConfigEdit):  # the frequent case
        return (command,)
    inside = walk(command, state, stop=lambda each: each.is_follow_up)
    return [each for each in inside if isinstance(each, ConfigEdit)]


def fill_all(
    edits: Iterable[ConfigEdit], configs: Configs, filler: Filler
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


def check_fillings(edits: Iterable[ConfigEdit], state: StateMachine) -> None:
    """Raise ``CommandRefused`` if one of several edits would, for its values or for replacing a template."""
    for _ in fill_all(edits, state.hub.configs, Filler(state[Values])):
        pass
