"""Keeps private resources private when users come and go, and in the history of their configurations."""

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.domain.ai import rules
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.kinds import KINDS
from nacos_core.features.ai.lifecycle import may_read
from nacos_core.features.ai.state import Resource, Resources
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

COPY_GROUPS: Final = (*rules.MCP_GROUPS, rules.LATEST_GROUP)
"""The groups in which gateways read public resources."""


def build_handovers(state: StateMachine, user: str) -> Iterator[ChangeResource]:
    """Yield the commands that give the resources of a user to the administrator, and end its grants."""
    for each in [it for it in state[Resources] if it.owner == user or user in it.grants]:
        grants = {name: action for name, action in each.grants.items() if name != user}
        after = replace(each, owner=ADMINISTRATOR if each.owner == user else each.owner, grants=grants)
        yield ChangeResource(*each.key, each.revision, after, f"{user} was removed")


def list_ownerless(state: StateMachine) -> list[Resource]:
    """Return the private resources that were made without a login. Their configurations still show them."""
    return [each for each in state[Resources] if each.scope == "PRIVATE" and not each.owner]


def build_adoption(state: StateMachine, key: Key) -> Command | None:
    """Return the command that gives such a resource to the administrator; None if it needs none by now."""
    kind = KINDS[key[1]]
    with suppress(rules.Unreadable):  # it has no usable configurations
        if (found := kind.find(state, key[0], key[2])) is not None and found.scope == "PRIVATE" and not found.owner:
            after = replace(found, owner=ADMINISTRATOR)
            return kind.build(state, found, after, "it had no owner", Actor(ADMINISTRATOR))
    return None


def is_withheld(state: StateMachine, key: Key, actor: Actor) -> bool:
    """Return whether the past of a configuration in ``COPY_GROUPS`` is hidden from a user with the permission.

    A deleted resource may have been private, so only those who read everything see its past.
    """
    namespace, group, data_id = key
    resources, configs = state[Resources], state.hub.configs
    if actor.reads_all:
        return False
    if group == rules.LATEST_GROUP:
        resource = resources.get((namespace, "prompt", data_id.removesuffix(".json")))
    else:
        ids = [data_id[:at] for at, each in enumerate(data_id) if each == "-"]
        resource = next(filter(None, (resources.get_by_id(namespace, each) for each in ids)), None)
        if resource is None and state[McpIndex].find_owner(key):
            return False  # a public server that has only configurations
    if resource is not None:
        return not may_read(resource, actor)
    return not configs.md5(*key) and configs.history(*key, 0, 1)[0] > 0
