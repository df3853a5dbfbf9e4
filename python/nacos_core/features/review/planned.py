"""The state that open changes will leave, on which a scheduled change builds (docs/reference/review.md).

The next revision of a value is not known in advance. In its place an edit stores the negative number of the change that
will make it, and ``find_revision`` replaces that once the change is applied.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import asdict, replace

from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import ATTRIBUTES, IS_TEMPLATE
from nacos_core.features.change_log.state import ChangeLog
from nacos_core.features.config.change_sets import ApplyChanges, revision_of
from nacos_core.features.config.commands import PublishConfig, PublishWithValues
from nacos_core.features.config.releases import is_step
from nacos_core.features.config.versions import Version
from nacos_core.features.review.edits import Edit, find_edits
from nacos_core.features.rollouts.commands import StartChangeRollout
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.features.values.filling import has_references
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import Command
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

PLANNED_VERSION: Final = 5
"""The first cluster version in which a scheduled change builds on earlier ones."""
_FRESH_ATTRIBUTES_VERSION: Final = 6


class Planned(msgspec.Struct, frozen=True):
    """The last edit of a configuration or a value before a time."""

    edit: Edit
    name: str
    """An id of its change."""
    number: int
    """That of its change."""

    @property
    def version(self) -> Version | None:
        """The version that it leaves."""
        after = self.edit.after
        if after is None or not self.edit.is_of_value:
            return after
        return replace(after, fields=after.fields | {"revision": str(-self.number)})


def list_used_keys(edits: Iterable[Edit]) -> set[Key]:
    """Return the configurations and values on which edits depend."""
    return {key for each in edits for key in (each.key, *(_key_of(name) for name, _ in each.used_values))}


def list_rolling(state: "StateMachine", keys: set[Key]) -> Iterator[tuple[str, list[Edit]]]:
    """Yield name and edits of the active rollouts of sets that change one of these keys."""
    for id, staged in state[Rollouts].staged.items():
        changed = (*(it.key for it in staged.apply.edits()), *(_key_of(it.reference) for it in staged.apply.values))
        if not keys.isdisjoint(changed):
            yield f"rollout-{id}", find_edits(state, [staged.apply])


def collect(state: "StateMachine", changes: Iterable[tuple[str, list[Edit]]], keys: set[Key]) -> dict[Key, Planned]:
    """Return the last edits that concern these keys. ``changes`` has the order of their effect."""
    found: dict[Key, Planned] = {}
    has_values = any(not group for _, group, _ in keys)  # any configuration may begin or cease to use them
    for name, edits in changes:
        number = record.number if (record := state[ChangeLog].find(name)) else 0
        for each in edits:
            is_formal = each.action not in ("value.fill", "ai.change", "gray.publish", "gray.remove")
            if is_formal and (has_values or each.key in keys):
                found[each.key] = Planned(each, name, number)
    return found


def adapt(state: "StateMachine", command: Command, plan: dict[Key, Planned]) -> Command:
    """Fit publications to configurations that will have been removed, or will have become templates."""
    if isinstance(command, StartChangeRollout):
        return replace(command, changes=adapt(state, command.changes, plan))
    if isinstance(command, ApplyChanges):
        return replace(command, changes=[replace(it, command=adapt(state, it.command, plan)) for it in command.changes])
    if isinstance(command, PublishConfig) and command.key in plan and plan[command.key].version is None:
        return _clear_omitted(command) if state[VersionState].used >= _FRESH_ATTRIBUTES_VERSION else command
    if type(command) is not PublishConfig or command.key not in plan:
        return command
    present, later = state.hub.configs.get(*command.key), plan[command.key].version
    if later is None or "values" not in later.fields or (present is not None and present.values):
        return command
    is_template = has_references(command.key, command.content, command.type)
    return PublishWithValues(**asdict(command), values=IS_TEMPLATE if is_template else "")


def _clear_omitted(command: PublishConfig) -> PublishConfig:
    """Drop the present attributes that a publication carries in place of omitted ones. A creation would store them."""
    omitted = [field for field, each in ATTRIBUTES.items() if each.omitted and command.omitted & each.omitted]
    return replace(command, **{field: "" for field in omitted if getattr(command, field)})


def project(state: "StateMachine", commands: Sequence[Command], plan: dict[Key, Planned]) -> list[Edit]:
    """Return the differences that commands will make after the planned edits."""
    edits = find_edits(state, commands, {key: each.version for key, each in plan.items()})
    if not plan:
        return edits

    def foresee(reference: str, revision: int) -> tuple[str, int]:
        return reference, -plan[_key_of(reference)].number if _key_of(reference) in plan else revision

    own = [each for each in edits if each.action != "value.fill"]
    own = [replace(each, used_values=tuple(foresee(*used) for used in each.used_values)) for each in own]
    return own + _find_fills(state, own, plan)


def _find_fills(state: "StateMachine", edits: list[Edit], plan: dict[Key, Planned]) -> list[Edit]:
    """Return the edits for the templates that ``ApplyChanges.find_refills`` will find."""
    references = {reference_of(*each.key[::2]) for each in edits if each.is_of_value and _concerns_users(each)}
    configs, replaced = state.hub.configs, {each.key for each in edits}
    users = [(each[:3], each[3]) for each in configs.find_users(references)] if references else []
    users = [(key, gray) for key, gray in users if (not is_step(configs, key, gray) if gray else key not in plan)]
    users += ((key, "") for key, each in plan.items() if not references.isdisjoint(dict(each.edit.used_values)))
    return [Edit(key, "value.fill", gray, None, None) for key, gray in sorted(users) if gray or key not in replaced]


def _concerns_users(edit: Edit) -> bool:
    before, after = edit.before, edit.after
    if before is None or after is None:
        return before is not None
    old, new = ({*each.fields.get("sharedWith", "").split(","), ""} for each in (before, after))
    return "secret" in after.fields or before.content != after.content or not old <= new


def find_revision(log: ChangeLog, stored: int) -> int:
    """Return the revision of a value that an edit has stored. It stays negative while its change is not applied."""
    record = log.find(f"change-{-stored}") if stored < 0 else None
    return (record.apply_number if record else 0) or stored


def settle(log: ChangeLog, edit: Edit) -> Edit:
    """Return a stored edit with the revisions that are known by now."""
    edit = replace(edit, used_values=tuple((name, find_revision(log, number)) for name, number in edit.used_values))
    if not edit.is_of_value or edit.before is None:
        return edit
    revision = str(find_revision(log, int(edit.before.fields["revision"])))
    return replace(edit, before=replace(edit.before, fields=edit.before.fields | {"revision": revision}))


def rebase(state: "StateMachine", command: Command) -> Command:
    """Give an apply the present revisions as its conditions. The caller has found its edits to be unchanged."""
    if isinstance(command, StartChangeRollout):
        return replace(command, changes=rebase(state, command.changes))
    if not isinstance(command, ApplyChanges):
        return command
    changes = [replace(each, base=revision_of(state.hub.configs.get(*each.command.key))) for each in command.changes]
    values = [replace(each, base=state[Values].find_revision(each.reference)) for each in command.values]
    return replace(command, changes=changes, **{"values": values} if values else {})


def _key_of(reference: str) -> Key:
    namespace, _, name = reference.partition("/")
    return namespace, "", name
