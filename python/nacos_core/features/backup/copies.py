"""The work that a restored copy does not do until someone allows it, because the original may still run."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.webhooks.state import Webhooks

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

RESUME_COMMAND: Final = "nacos-core cluster resume"


def find_paused(state: StateMachine) -> list[str]:
    """Return the names of the webhooks, scheduled changes and rollouts that a copy of this state pauses."""
    return [
        *(f"webhook {name}" for name in state[Webhooks].targets),
        *(f"scheduled request {each.id}" for each in state[Reviews] if each.stage == "scheduled"),
        *(f"rollout of {'/'.join(key)}" for key in state[Rollouts].active),
    ]


def explain_pause(paused: Sequence[str]) -> str:
    """Return the message of ``restore`` that lists the paused activities and explains how to resume them."""
    names = [*paused, "scheduled backups, if their folder has backups of another cluster"]
    remedy = f"If this cluster replaces the original, start it and run `{RESUME_COMMAND}`"
    return "\n".join(["Paused, because the original may still run:", *(f"  {each}" for each in names), remedy])
