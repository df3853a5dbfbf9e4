"""The state that open changes will leave, on which a scheduled change builds (docs/reference/review.md).

A request stores the revision of each value that it builds on. If an earlier open change sets that value, the revision
is not known yet, so the request stores a *placeholder* that names that change. ``settle`` replaces it once the change
is applied. Version 0.5.0 has fixed its form: the number of the change as a negative revision.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from msgspec.structs import asdict, replace

from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import ATTRIBUTES, IS_TEMPLATE
from nacos_core.features.changes.review.edits import (
    Edit,
    UsedValue,
    find_edits,
    list_sharers,
    read_revision,
    with_revision,
)
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges, rebase_apply
from nacos_core.features.config.commands import PublishConfig, PublishWithValues
from nacos_core.features.config.releases import is_step
from nacos_core.features.config.versions import Version
from nacos_core.features.values.filling import has_references
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class OpenEdits(NamedTuple):
    """The edits of a change that is scheduled or being rolled out."""

    name: str
    """An id of the change, such as ``request-3``."""
    edits: list[Edit]


class Planned(msgspec.Struct, frozen=True):
    """The last edit of a configuration or a value before a time."""

    edit: Edit
    name: str
    """An id of the change that makes this edit, such as ``request-3``."""
    change_number: int
    """The number by which people know that change: 12 for ``change-12``."""

    @property
    def placeholder(self) -> int:
        """Stands for the revision that a value gets from this edit."""
        return -self.change_number

    @property
    def version(self) -> Version | None:
        """The version that it leaves."""
        after = self.edit.after
        return with_revision(after, self.placeholder) if after is not None and self.edit.is_of_value else after


def _read_placeholder(revision: int) -> int | None:
    """Return the number of the change that a placeholder names; None for a real revision."""
    return -revision if revision < 0 else None


def list_awaited_changes(edit: Edit) -> list[int]:
    """Return the numbers of the changes that the placeholders of a stored edit name."""
    revisions = [each.revision for each in edit.used_values]
    if edit.is_of_value and edit.before is not None:
        revisions.append(read_revision(edit.before))
    return [number for number in map(_read_placeholder, revisions) if number is not None]


def settle(store: ChangeStore, edit: Edit) -> Edit:
    """Return a stored edit with real revisions in place of the placeholders whose changes are applied by now."""
    used_values = tuple(UsedValue(name, _settle_revision(store, revision)) for name, revision in edit.used_values)
    before = edit.before
    if edit.is_of_value and before is not None:
        before = with_revision(before, _settle_revision(store, read_revision(before)))
    return replace(edit, before=before, used_values=used_values)


def _settle_revision(store: ChangeStore, stored: int) -> int:
    change_number = _read_placeholder(stored)
    record = None if change_number is None else store.find(f"change-{change_number}")
    if record is None or not record.apply_number:
        return stored
    return record.apply_number  # the revision of a value is the number of the apply that has set it


def list_used_keys(edits: Iterable[Edit]) -> set[Key]:
    """Return the configurations and values on which edits depend."""
    keys = set()
    for edit in edits:
        keys.add(edit.key)
        keys.update(key_of_value(each.reference) for each in edit.used_values)
    return keys


def list_rolling(state: StateMachine, keys: set[Key]) -> Iterator[OpenEdits]:
    """Yield the active rollouts of sets that change one of these keys."""
    for id, staged in state[Rollouts].staged.items():
        changed = [each.key for each in staged.apply.edits()]
        changed += (key_of_value(each.reference) for each in staged.apply.values)
        if not keys.isdisjoint(changed):
            yield OpenEdits(f"rollout-{id}", find_edits(state, [staged.apply]))


def collect(state: StateMachine, changes: Iterable[OpenEdits], keys: set[Key]) -> dict[Key, Planned]:
    """Return the last edits that concern these keys. ``changes`` has the order of their effect."""
    found: dict[Key, Planned] = {}
    has_values = any(not group for _, group, _ in keys)  # any configuration may begin or cease to use them
    for name, edits in changes:
        record = state[ChangeStore].find(name)
        for each in edits:
            is_formal = each.action not in ("value.fill", "ai.change", "gray.publish", "gray.remove")
            if is_formal and (has_values or each.key in keys):
                found[each.key] = Planned(each, name, record.number if record else 0)
    return found


def adapt(state: StateMachine, command: Command, plan: dict[Key, Planned]) -> Command:
    """Fit publications to configurations that will have been removed, or will have become templates."""
    if isinstance(command, StartChangeRollout):
        return replace(command, changes=adapt(state, command.changes, plan))
    if isinstance(command, ApplyChanges):
        return replace(command, changes=[replace(it, command=adapt(state, it.command, plan)) for it in command.changes])
    if isinstance(command, PublishConfig) and command.key in plan:
        return _adapt_publication(state, command, plan[command.key].version)
    return command


def _adapt_publication(state: StateMachine, command: PublishConfig, replaced: Version | None) -> PublishConfig:
    """Fit a publication to the planned version that it will replace."""
    if replaced is None:
        return _clear_omitted(command) if rules_of(state).drops_carried_attributes else command
    present = state.hub.configs.get(*command.key)
    becomes_template = "values" in replaced.fields and (present is None or not present.values)
    if isinstance(command, PublishWithValues) or not becomes_template:
        return command
    # At its time it replaces a template, so it must say whether it is one itself.
    is_template = has_references(command.key, command.content, command.type)
    return PublishWithValues(**asdict(command), values=IS_TEMPLATE if is_template else "")


def _clear_omitted(command: PublishConfig) -> PublishConfig:
    """Drop the present attributes that a publication carries in place of omitted ones. A creation would store them."""
    omitted = [field for field, each in ATTRIBUTES.items() if each.omitted and command.omitted & each.omitted]
    return replace(command, **{field: "" for field in omitted if getattr(command, field)})


def project(state: StateMachine, commands: Sequence[Command], plan: dict[Key, Planned]) -> list[Edit]:
    """Return the differences that commands will make after the planned edits."""
    edits = find_edits(state, commands, {key: each.version for key, each in plan.items()})
    if not plan:
        return edits
    own = [_with_placeholders(each, plan) for each in edits if each.action != "value.fill"]
    return own + _find_fills(state, own, plan)


def _with_placeholders(edit: Edit, plan: dict[Key, Planned]) -> Edit:
    """Return an edit whose planned values have placeholders as their revisions."""
    used_values = []
    for each in edit.used_values:
        earlier = plan.get(key_of_value(each.reference))
        used_values.append(each if earlier is None else UsedValue(each.reference, earlier.placeholder))
    return replace(edit, used_values=tuple(used_values))


class _Template(NamedTuple):
    key: Key
    release: str
    """The name of a gray release; empty for the formal version."""


def _find_fills(state: StateMachine, edits: list[Edit], plan: dict[Key, Planned]) -> list[Edit]:
    """Return the edits for the templates that ``ApplyChanges.find_refills`` will find."""
    references = {each.reference for each in edits if each.is_of_value and _concerns_users(each)}
    if not references:
        return []
    templates = list(_find_remaining_users(state, references, plan))
    templates += (_Template(key, "") for key, each in plan.items() if each.edit.uses_any(references))
    replaced = {each.key for each in edits}  # their formal versions have edits of their own
    filled = [each for each in sorted(templates) if each.release or each.key not in replaced]
    return [Edit(each.key, "value.fill", each.release, None, None) for each in filled]


def _find_remaining_users(state: StateMachine, references: set[str], plan: dict[Key, Planned]) -> Iterator[_Template]:
    """Yield the present templates of these values that are still there after the planned edits."""
    configs = state.hub.configs
    for namespace, group, data_id, release in configs.find_users(references):
        key = namespace, group, data_id
        # The releases of a rollout end with it. A planned edit replaces the formal version.
        will_be_gone = is_step(configs, key, release) if release else key in plan
        if not will_be_gone:
            yield _Template(key, release)


def _concerns_users(edit: Edit) -> bool:
    """Return whether the edit of a value may change or break the templates that refer to it."""
    before, after = edit.before, edit.after
    if before is None:
        return False
    if after is None or "secret" in after.fields:  # an edit has no text of a secret, so it may have changed
        return True
    return before.content != after.content or not list_sharers(before) <= list_sharers(after)


def rebase(state: StateMachine, command: Command) -> Command:
    """Give an apply the present revisions as its conditions. The caller has found its edits to be unchanged."""
    if isinstance(command, StartChangeRollout):
        return replace(command, changes=rebase(state, command.changes))
    return rebase_apply(state, command) if isinstance(command, ApplyChanges) else command


def key_of_value(reference: str) -> Key:
    """Return the key of a value, which has no group."""
    namespace, _, name = reference.partition("/")
    return namespace, "", name
