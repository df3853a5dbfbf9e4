"""Adds commands to a request."""

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.errors import CommandRefused
from nacos_core.features.config import commands as config
from nacos_core.features.config.releases import find_release
from nacos_core.features.review.edits import Edit
from nacos_core.features.review.state import Request, Reviews
from nacos_core.replication.commands import Command, Refusal

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

REQUEST_CHANGES_COUNT_MAX: Final = 1000
"""Configurations that one request changes."""
NOTHING_TO_REVIEW: Final = "there is nothing to review: no configuration would change"
_COMBINABLE: Final = (config.PublishConfig, config.RemoveConfig, config.DescribeConfig)
"""All that can refuse these is known beforehand, so that several of them are applied all or not at all."""


def check_conditions(state: "StateMachine", command: Command) -> Refusal | None:
    """Return the refusal of a command whose condition does not hold. Later the base of the request replaces it."""
    if isinstance(command, config.PublishConfig):
        current = state.hub.configs.md5(*command.key)
        if current and command.create_only:
            return Refusal("exists")
    elif isinstance(command, config.PublishGray | config.PromoteGray):
        release = find_release(state.hub.configs, command.key, command.name)
        current = "" if release is None else release.config.md5
    else:
        return None
    return Refusal("cas") if current and command.cas_md5 not in ("", current) else None


def _without_conditions(command: Command) -> Command:
    if isinstance(command, config.PublishConfig):
        return replace(command, cas_md5="", create_only=False)
    return replace(command, cas_md5="") if isinstance(command, config.PublishGray | config.PromoteGray) else command


def merge(state: "StateMachine", old: Request, new: list[Command]) -> tuple[list[Command], list[Edit]]:
    """Return the commands and edits of a request that gets new commands. Those that it keeps also keep their base."""
    kept, new = state[Reviews].decode(old), list(map(_without_conditions, new))
    name = state[Reviews].show_id(old.id)
    if all(isinstance(each, _COMBINABLE) for each in (*kept, *new)):
        taken = {each.key for each in old.edits if each.action != "describe"}
        if any(isinstance(each, config.DescribeConfig) and each.key in taken for each in new):
            remedy = "send the description and the tags together with the content"
            raise CommandRefused(f"{name} changes the content of this configuration: {remedy}")
        pairs = (*zip(kept, old.edits, strict=True), *zip(*state[Reviews].project(old, new), strict=True))
        effective = [pair for pair in {pair[1].key: pair for pair in pairs}.values() if not pair[1].is_empty]
        commands, edits = [command for command, _ in effective], [edit for _, edit in effective]
    elif len(new) == 1 and (not kept or isinstance(kept[0], type(new[0])) or isinstance(new[0], type(kept[0]))):
        commands, edits = state[Reviews].project(old, new)
        if kept and isinstance(new[0], config.ConfigEdit) and edits[0].key != old.edits[0].key:
            raise CommandRefused(f"{name} is about another configuration: open a new request")
    else:
        raise CommandRefused("only publications and removals can share a request: open a new request")
    if all(each.is_empty for each in edits):
        raise CommandRefused(NOTHING_TO_REVIEW)
    if (count := sum(each.action != "value.fill" for each in edits)) > REQUEST_CHANGES_COUNT_MAX:
        raise CommandRefused(f"a request changes at most {REQUEST_CHANGES_COUNT_MAX} configurations, not {count}")
    return commands, edits
