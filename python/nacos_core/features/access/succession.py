"""Passes on the AI resources and the requests of removed users, and the private resources of nobody."""

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.errors import CasMismatch, NacosCoreError, Overloaded
from nacos_core.features.access.commands import DisownRequests
from nacos_core.features.ai import ownership
from nacos_core.features.changes.review.commands.protections import Permit
from nacos_core.features.changes.review.state import Reviews
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Proposer
    from nacos_core.replication.state_machine import StateMachine

_TRIES_COUNT: Final = 10


async def end_ownership(state: StateMachine, proposer: Proposer, user: str) -> None:
    """Give the AI resources of a name to the administrator, and end its grants."""
    for _ in range(_TRIES_COUNT):
        with suppress(CasMismatch):
            for command in ownership.build_handovers(state, user):
                await proposer.apply(_permit(state, command.namespace, command))
            return
    raise Overloaded(f"the AI resources of {user} are being changed by other requests, try again later")


async def end_authorship(state: StateMachine, proposer: Proposer, user: str) -> None:
    """Take the name of a removed user out of the requests for review."""
    requests = state[Reviews]
    if any(user in (each.author, each.reviewer) or any(it.resource_kind for it in each.edits) for each in requests):
        await proposer.apply(DisownRequests(user))


async def adopt(state: StateMachine, proposer: Proposer, needs_login: Callable[[str], bool]) -> None:
    """Give the administrator the private resources without an owner, in the namespaces that need a login."""
    for each in ownership.list_ownerless(state):
        with suppress(NacosCoreError):  # the next call tries again
            if needs_login(each.namespace) and (command := ownership.build_adoption(state, each.key)) is not None:
                await proposer.apply(_permit(state, each.namespace, command))


def _permit(state: StateMachine, namespace: str, command: Command) -> Command:
    """Let the end of a right pass without a review."""
    return Permit(ADMINISTRATOR, command) if namespace in state[Reviews].protections else command
