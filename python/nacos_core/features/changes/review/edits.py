"""Finds out what commands change: which configurations, and from which version to which."""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

import msgspec

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused
from nacos_core.features.config import commands as config
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, PublishGrayTemplate, RemoveGray, WithGray
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.releases import find_release, find_unchanged
from nacos_core.features.config.templates.value_uses import list_new_references
from nacos_core.features.config.versions import DATA_KEY, Version, build_version, predict_publication, read_version
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Value, Values, reference_of
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command, walk
from nacos_core.results.reviews import Action

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView, GrayView
    from nacos_core.replication.state_machine import StateMachine


REQUESTS_BYTES_MAX: Final = 64 * 1024 * 1024
"""Commands and differences of all requests. Closed ones make room for new ones."""


_ACTIONS: Final[dict[type, Action]] = {
    config.PublishConfig: "publish",
    config.PublishWithValues: "publish",
    config.RemoveConfig: "remove",
    config.DescribeConfig: "describe",
    config.RollbackConfig: "rollback",
    PublishGray: "gray.publish",
    PublishGrayTemplate: "gray.publish",
    RemoveGray: "gray.remove",
    PromoteGray: "gray.promote",
}
_OF_CONTENT: Final = ("publish", "remove", "rollback", "value.fill")


class ReviewCommand(Command, frozen=True):
    """A command of the review itself. The commands inside it wait for a review, have had one, or are exempt."""

    has_authorized_parts = True


class UsedValue(NamedTuple):
    """A named value to which a template refers."""

    reference: str
    """Namespace and name."""
    revision: int


class Edit(msgspec.Struct, frozen=True, array_like=True):
    """The difference that a command makes to one configuration. For a gray release: as its clients see it.

    With the action ``ai.change`` it is about a resource of the AI registry (``resources``). With ``value.set`` and
    ``value.remove`` it is about a named value, and has no group. ``value.fill`` names a user of it, without versions.
    """

    key: Key
    action: Action
    release: str
    """Name of the gray release, or empty."""
    before: Version | None
    after: Version | None
    used_values: tuple[UsedValue, ...] = ()
    """The values of the new version. They belong to the base. Members of 0.3.0 ignore this field, so it stays empty
    until the upgrade is finished."""

    @property
    def reference(self) -> str:
        """The name by which templates refer to it, if it is about a value."""
        namespace, _, name = self.key
        return reference_of(namespace, name)

    def uses_any(self, references: Container[str]) -> bool:
        """Return whether the new version refers to one of these values."""
        return any(each.reference in references for each in self.used_values)

    @property
    def resource_kind(self) -> str:
        """The kind of its resource; empty for a configuration."""
        return self.key[1].removeprefix("ai-") if self.action == "ai.change" else ""

    @property
    def is_of_value(self) -> bool:
        """Whether it is about a named value."""
        return self.action in ("value.set", "value.remove")

    @property
    def permission_kind(self) -> Literal["config", "value"]:
        """The type of ``permission_key``."""
        return "value" if self.is_of_value else "config"

    @property
    def permission_key(self) -> tuple[str, str, str]:
        """The key that the permissions of its author and its reviewer must cover."""
        if self.is_of_value:
            return self.key[0], "*", self.key[2]
        return permission_key(self.key[0], self.resource_kind, self.key[2]) if self.resource_kind else self.key

    @property
    def is_empty(self) -> bool:
        """Whether nothing changes."""
        return self.before == self.after and self.action not in ("gray.promote", "value.fill")  # they do more

    @property
    def has_effect(self) -> bool:
        """Whether more changes than the revision of a plain value. A secret always counts: nobody may test a guess."""
        before, after = self.before, self.after
        if not self.is_of_value or before is None or after is None or "secret" in after.fields:
            return not self.is_empty
        return after != with_revision(before, read_revision(after))

    @property
    def bytes_count(self) -> int:
        """The size of its texts."""
        versions = [each for each in (self.before, self.after) if each is not None]
        names = (*self.key, *(reference for reference, _ in self.used_values))
        return sum(map(len, names)) + sum(len(it.content) + sum(map(len, it.fields.values())) for it in versions)


def permission_key(namespace: str, kind: str, name: str) -> tuple[str, str, str]:
    """Return the key that permissions must cover for a resource. MCP servers need the whole namespace."""
    return (namespace, "*", "*") if kind == "mcp" else (namespace, f"ai-{kind}", name)


def needs_no_review(command: Command) -> bool:
    """Return whether the protections leave a command alone, with all that it contains."""
    return command.is_follow_up or isinstance(command, ReviewCommand)


def find_plain(state: StateMachine, command: Command) -> list[ConfigEdit]:
    """Return the plain commands for configurations that a reviewer of a command is shown."""
    plain: list[ConfigEdit] = []
    for each in walk(command, state, stop=lambda it: needs_no_review(it) or isinstance(it, WithGray)):
        if isinstance(each, WithGray):
            plain.append(each.final_publication(state.hub.configs))
        elif isinstance(each, ConfigEdit):
            plain.append(each)
    return plain


def find_edits(
    state: StateMachine, commands: Iterable[Command], planned: Mapping[Key, Version | None] | None = None
) -> list[Edit]:
    """Return the differences that commands would make now. Their conditions, such as ``cas_md5``, are not checked.

    Args:
        planned: versions that stand for the present ones.

    Raises:
        CommandRefused: the history event or the gray release that a command names does not exist, or the differences
            are too large to be stored.
    """
    edits, room = [], REQUESTS_BYTES_MAX
    for edit in (edit for each in commands for edit in _find_edits_of(state, each, planned or {})):
        edits.append(edit)
        room -= edit.bytes_count
        if room < 0:
            raise CommandRefused(f"the old and new contents exceed {REQUESTS_BYTES_MAX >> 20} MiB: split the change")
    return edits


def find_running(configs: Configs, edits: Sequence[Edit]) -> Iterator[list[str]]:
    """Yield for each edit the gray releases whose clients would not get it, or that would end with its removal."""
    changed = {(each.key, each.release) for each in edits}
    for each in edits:
        is_formal = each.action == "gray.promote" or (each.action in _OF_CONTENT and not each.release)
        yield find_unchanged(configs, each.key, changed) if is_formal else []


def _find_edits_of(state: StateMachine, command: Command, planned: Mapping[Key, Version | None]) -> Iterator[Edit]:
    for part in walk(command, state, stop=lambda it: needs_no_review(it) or isinstance(it, ApplyChanges)):
        if isinstance(part, ApplyChanges):
            for change in part.values:
                old = state[Values].get(change.reference)
                present = read_value(old, old.current.revision) if old else None
                yield find_value_edit(planned.get((change.namespace, "", change.name), present), change)
    configs, records_values = state.hub.configs, rules_of(state).records_used_values
    for each in find_plain(state, command):
        edit = _find_edit(configs, each, planned)
        if records_values and edit.after is not None and (references := list_new_references(configs, each)):
            used = tuple(UsedValue(reference, state[Values].find_revision(reference)) for reference in references)
            edit = msgspec.structs.replace(edit, used_values=used)
        yield edit


def read_value(value: Value | None, revision: int) -> Version | None:
    """Return a version of a value; None if it is not kept, or if the value did not exist."""
    if value is None or (found := value.find_version(revision)) is None:
        return None
    return _build_value(found.text, value.is_secret, found.shared_with, revision)


def read_revision(version: Version) -> int:
    """Return the revision in the version of a value. Like all fields of a version, it is stored as a text."""
    return int(version.fields["revision"])


def with_revision(version: Version, revision: int) -> Version:
    """Return the version of a value with another revision."""
    return Version(version.content, version.fields | {"revision": str(revision)})


def list_sharers(version: Version) -> set[str]:
    """Return the other namespaces that may refer to the version of a value."""
    return set(version.fields.get("sharedWith", "").split(",")) - {""}


def _build_value(text: str | None, is_secret: bool, shared_with: tuple[str, ...], revision: int) -> Version | None:
    if text is None:
        return None
    fields = {"secret": "true" if is_secret else "", "sharedWith": ",".join(shared_with), "revision": str(revision)}
    return build_version(b"" if is_secret else text.encode(), None, {**fields})


def find_value_edit(before: Version | None, change: ValueChange) -> Edit:
    """Return the difference of a value. It has no text of a secret, so that no view of a request can show one."""
    if before is not None and change.is_secret:
        before = Version(b"", before.fields)
    after = _build_value(change.text, change.is_secret, change.shared_with, revision=0)
    action: Action = "value.remove" if after is None else "value.set"
    return Edit((change.namespace, "", change.name), action, "", before, after)


def _find_edit(configs: Configs, command: ConfigEdit, planned: Mapping[Key, Version | None]) -> Edit:
    if isinstance(command, Refill):
        return Edit(command.key, "value.fill", command.release, None, None)
    before = formal = planned.get(command.key, read_version(configs.get(*command.key)))
    name, after = "", None
    match command:
        case config.PublishConfig():
            after = predict_publication(formal, command)
        case config.DescribeConfig() if formal is not None:
            given = {"desc": command.description, "configTags": command.tags}
            after = build_version(
                formal.content, formal, {name: text for name, text in given.items() if text is not None}
            )
        case config.RollbackConfig():
            event = configs.history_event(command.event_id)
            if event is None or event.gray or (event.namespace, event.group, event.data_id) != command.key:
                raise CommandRefused(f"the formal version of {command.data_id} has no event {command.event_id}")
            after = None if event.operation == "I" else read_version(event.config)
        case PublishGray() | RemoveGray() | PromoteGray():
            name = command.name
            before, after = _change_gray(find_release(configs, command.key, name), formal, command)
    return Edit(command.key, _ACTIONS[type(command)], name, before, after)


def _change_gray(
    release: GrayView | None,
    formal: Version | None,
    command: PublishGray | RemoveGray | PromoteGray,
) -> tuple[Version | None, Version | None]:
    if isinstance(command, PromoteGray):
        if release is None:
            raise CommandRefused(f"there is no gray release '{command.name}' of {command.data_id}")
        view = release.config
        own = {"type": view.type, DATA_KEY: view.encrypted_data_key, "values": view.values}
        return formal, build_version(view.content, formal or read_version(view), own)
    before = formal if release is None else _release(formal, release.config, release)
    return before, formal if isinstance(command, RemoveGray) else _release(formal, command, command)


def _release(formal: Version | None, own: ConfigView | PublishGray, terms: GrayView | PublishGray) -> Version:
    fields = {
        "type": own.type or (DEFAULT_TYPE if formal is None else formal.fields.get("type")),
        DATA_KEY: own.encrypted_data_key,
        "values": own.values,
        "grayRule": f"{terms.kind} {terms.rule}",
        "grayPriority": str(terms.priority),
        "grayAppName": own.application,
    }
    return build_version(own.content, formal, fields)
