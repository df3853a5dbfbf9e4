"""The revisions that the checks of a write have read. The members compare them when they apply it (``Checked``).

The member that receives a write takes a ``Reading`` before the first check, and puts its digest into the entry. Every
member takes another one at that entry, and refuses the write if the two differ. Its member then checks it again.

A write names only the revisions on which its checks depend. With all contents among them, a program that publishes
often would keep everybody else from writing its configuration, even from attaching a schema.

These functions run while the log is applied, so a change of them needs a gate in ``domain/releases.py``.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.commands.authoring import ReviseRequest
from nacos_core.features.changes.review.planned import key_of_value
from nacos_core.features.changes.review.state import PENDING, Request, Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.config.change_sets import revision_of
from nacos_core.features.config.edits import CONFIGURATION, ConfigEdit
from nacos_core.features.config.templates.value_uses import list_new_references
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import Command, digest_of

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, GrayView
    from nacos_core.replication.state_machine import StateMachine


class Revisions(msgspec.Struct, frozen=True, array_like=True):
    """What must be as it was when a write was checked."""

    digest: str
    """Always of the schemas, the encryption and the templates of its configurations, and of its values."""
    has_types: bool = False
    """The digest also covers their types, and whether their namespaces exist."""
    has_contents: bool = False
    """It also covers their contents, attributes and gray releases."""
    open_changes: tuple[str, ...] | None = None
    """No other open change may concern them. One that has ended meanwhile is no reason to refuse anything."""
    others_count: int | None = None
    """See ``OtherChanges``."""


class Resources(msgspec.Struct):
    """The resources of a command."""

    keys: set[Key] = set()
    """The configurations that it changes, and the values that it changes or uses. The key of a value has no group."""
    has_others: bool = False

    def add(self, state: StateMachine, command: Command) -> Resources:
        """Take in a command with all its parts, and return these resources."""
        if isinstance(command, ConfigEdit):
            with suppress(CommandRefused):  # the command itself is refused for a malformed template
                self.keys.update(map(key_of_value, list_new_references(state.hub.configs, command)))
        elif isinstance(command, ReviseRequest) and (request := state[Reviews].get(command.id)):
            self.keys.update(each.key for each in request.edits)  # a renewal makes their present state its base
        for part in command.parts(state):
            if isinstance(part, Command):
                self.add(state, part)
            elif part.kind in (CONFIGURATION, "value"):
                self.keys.add((part.namespace, part.group, part.name))
            else:
                self.has_others = True
        return self


class SavedCount(msgspec.Struct):
    """The piece of a snapshot."""

    other_changes_count: int = 0


class OtherChanges:
    """Counts the writes of requests that change anything but configurations and values.

    It is the one revision of users, services and all the rest. Their digests for `seen` may have ephemeral instances,
    in which members differ. After a mismatch the member compares `seen` itself again, so nothing is refused in vain.
    """

    saved_type = SavedCount

    def __init__(self) -> None:
        self.count = 0

    def save(self) -> SavedCount:
        """Return the state for a snapshot."""
        return SavedCount(self.count)

    def restore(self, saved: SavedCount) -> None:
        """Replace the state by that of a snapshot."""
        self.count = saved.other_changes_count


class Reading:
    """Configurations, values and open changes as they were at one moment. It keeps them, and computes digests later."""

    def __init__(self, state: StateMachine, *, has_open_changes: bool) -> None:
        self._state = state
        self._configs: dict[Key, tuple[ConfigView | None, list[GrayView], bool]] = {}
        self._values: dict[Key, int] = {}
        self.others_count = state[OtherChanges].count
        self._rollouts = list(_list_rollouts(state)) if has_open_changes else []
        self._requests = [each for each in state[Reviews] if each.stage in PENDING] if has_open_changes else []

    def add(self, key: Key) -> None:
        """Read a configuration or a value, unless that was done before."""
        state, configs = self._state, self._state.hub.configs
        if not key[1]:
            self._values.setdefault(key, state[Values].find_revision(reference_of(key[0], key[2])))
        elif key not in self._configs:
            releases = [it for it in configs.grays(*key) if it.name != RELEASE] if configs.gray_count() else []
            self._configs[key] = configs.get(*key), releases, state[Namespaces].get(key[0]) is not None

    def find_formal(self, key: Key) -> ConfigView | None:
        """Return the formal version of a configuration that was read."""
        return self._configs[key][0]

    def digest(self, keys: Iterable[Key], *, has_types: bool, has_contents: bool) -> str:
        """Return ``Revisions.digest``. A key that was not read counts as absent."""
        marks = ((key, self._mark(key, has_types, has_contents)) for key in sorted(keys))
        return digest_of([(key, mark) for key, mark in marks if any(mark)]) or ""

    def _mark(self, key: Key, has_types: bool, has_contents: bool) -> list[object]:
        if not key[1]:
            return [self._values.get(key, 0)]
        formal, releases, has_namespace = self._configs.get(key, (None, [], False))
        mark: list[object] = [[each.name for each in releases if each.config.encrypted_data_key]]
        if formal is not None:
            mark += formal.schema and (formal.schema, formal.type), bool(formal.encrypted_data_key)
            mark.append(formal.values and revision_of(formal))
        if has_types:
            mark += formal and formal.type, has_namespace
        if has_contents:
            mark += revision_of(formal), formal and formal.last_modified_ms
            mark += ((each.name, each.priority, each.rule, revision_of(each.config)) for each in releases)
        return mark

    def list_open_changes(self, keys: set[Key]) -> tuple[str, ...]:
        """Return a text for each open change that concerns these keys. It differs once that change has moved on."""
        requests = (f"{it.name} {it.revision} {it.stage}" for it in self._requests if _concerns(it, keys))
        return *(name for name, own in self._rollouts if not keys.isdisjoint(own)), *requests


def holds(state: StateMachine, revisions: Revisions, resources: Resources) -> bool:
    """Return whether the present state still has the revisions of a command."""
    now = Reading(state, has_open_changes=revisions.open_changes is not None)
    for key in resources.keys:
        now.add(key)
    digest = now.digest(resources.keys, has_types=revisions.has_types, has_contents=revisions.has_contents)
    has_news = not set(now.list_open_changes(resources.keys)).issubset(revisions.open_changes or ())
    return digest == revisions.digest and not has_news and revisions.others_count in (None, now.others_count)


def _list_rollouts(state: StateMachine) -> Iterator[tuple[str, list[Key]]]:
    rollouts = state[Rollouts]
    for each in rollouts.active.values():
        keys = list(rollouts.find_keys(each))
        if (staged := rollouts.staged.get(each.id)) is not None:
            keys += (*(edit.key for edit in staged.apply.edits()), *map(key_of_value, staged.value_revisions))
        yield f"{each.name} {each.phase} {each.step}", keys


def _concerns(request: Request, keys: set[Key]) -> bool:
    used = (key_of_value(value.reference) for edit in request.edits for value in edit.used_values)
    return any(edit.key in keys for edit in request.edits) or not keys.isdisjoint(used)
