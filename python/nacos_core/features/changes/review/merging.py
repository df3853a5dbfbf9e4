"""Adds commands to a request."""

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.config import commands as config
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray
from nacos_core.features.config.releases import find_release
from nacos_core.replication.commands import Command, Refusal

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

REQUEST_CHANGES_COUNT_MAX: Final = 1000
"""Configurations that one request changes."""
NOTHING_TO_REVIEW: Final = "there is nothing to review: no configuration would change"
_COMBINABLE: Final = (config.PublishConfig, config.RemoveConfig, config.DescribeConfig)
"""All that can refuse these is known beforehand, so that several of them are applied all or not at all."""


def check_conditions(state: StateMachine, command: Command) -> Refusal | None:
    """Return the refusal of a command whose condition does not hold. Later the base of the request replaces it."""
    if isinstance(command, config.PublishConfig):
        current = state.hub.configs.md5(*command.key)
        if current and command.create_only:
            return Refusal("exists")
    elif isinstance(command, PublishGray | PromoteGray):
        release = find_release(state.hub.configs, command.key, command.name)
        current = "" if release is None else release.config.md5
    else:
        return None
    return Refusal("cas") if current and command.cas_md5 not in ("", current) else None


def _without_conditions(command: Command) -> Command:
    if isinstance(command, config.PublishConfig):
        return replace(command, cas_md5="", create_only=False)
    return replace(command, cas_md5="") if isinstance(command, PublishGray | PromoteGray) else command


def merge(state: StateMachine, old: Request, new: list[Command]) -> tuple[list[Command], list[Edit]]:
    """Return the commands and edits of a request that gets new commands. Those that it keeps also keep their base."""
    kept, new = state[Reviews].decode(old), list(map(_without_conditions, new))
    if all(isinstance(each, _COMBINABLE) for each in (*kept, *new)):
        commands, edits = _combine(state, old, kept, new)
    else:
        commands, edits = _replace_single(state, old, kept, new)
    if all(each.is_empty for each in edits):
        raise CommandRefused(NOTHING_TO_REVIEW)
    count = len([each for each in edits if each.action != "value.fill"])
    if count > REQUEST_CHANGES_COUNT_MAX:
        raise CommandRefused(f"a request changes at most {REQUEST_CHANGES_COUNT_MAX} configurations, not {count}")
    return commands, edits


def _combine(
    state: StateMachine, old: Request, kept: list[Command], new: list[Command]
) -> tuple[list[Command], list[Edit]]:
    """Return the last command for each configuration, with its edit. One that changes nothing is left out."""
    _check_descriptions(state, old, new)
    new, new_edits = state[Reviews].project(old, new)
    latest = {edit.key: (command, edit) for command, edit in zip(kept + new, old.edits + new_edits, strict=True)}
    commands, edits = [], []
    for command, edit in latest.values():
        if not edit.is_empty:
            commands.append(command)
            edits.append(edit)
    return commands, edits


def _check_descriptions(state: StateMachine, old: Request, new: list[Command]) -> None:
    """Refuse a description that would take the place of a new content in a request."""
    with_content = {each.key for each in old.edits if each.action != "describe"}
    if any(isinstance(each, config.DescribeConfig) and each.key in with_content for each in new):
        name, remedy = state[Reviews].show_id(old.id), "send the description and the tags together with the content"
        raise CommandRefused(f"{name} changes the content of this configuration: {remedy}")


def _replace_single(
    state: StateMachine, old: Request, kept: list[Command], new: list[Command]
) -> tuple[list[Command], list[Edit]]:
    """Return a command that needs a request of its own. It may replace an earlier one of the same kind."""
    if len(new) != 1 or (kept and not _are_of_one_kind(kept[0], new[0])):
        raise CommandRefused("only publications and removals can share a request: open a new request")
    commands, edits = state[Reviews].project(old, new)
    if kept and isinstance(new[0], ConfigEdit) and edits[0].key != old.edits[0].key:
        raise CommandRefused(f"{state[Reviews].show_id(old.id)} is about another configuration: open a new request")
    return commands, edits


def _are_of_one_kind(one: Command, other: Command) -> bool:
    """Count a subclass as the same kind: it is a newer form of a command, such as the one for templates."""
    return isinstance(one, type(other)) or isinstance(other, type(one))
