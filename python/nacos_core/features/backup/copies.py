"""The work that waits for a person after a restore or a forced promotion, because someone may have cancelled it."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from nacos_core.features.change_log.state import ChangeLog
from nacos_core.features.review.state import Reviews
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

RESUME_COMMAND: Final = "nacos-core cluster resume"
_NAMED_COUNT_MAX: Final = 10


def find_paused(state: "StateMachine") -> list[str]:
    """Return the names of the webhooks, scheduled changes and rollouts that a copy of this state pauses."""
    return [
        *(f"webhook {name}" for name in state[Webhooks].targets),
        *(f"scheduled request {each.id}" for each in state[Reviews] if each.stage == "scheduled"),
        *(f"rollout of {'/'.join(key)}" for key in state[Rollouts].active),
    ]


def list_open_work(state: "StateMachine") -> list[str]:
    """Describe the changes that wait for a person after a forced promotion."""
    log, found = state[ChangeLog], []
    for request in state[Reviews]:
        if request.stage in ("open", "scheduled"):
            kind = "scheduled change" if request.stage == "scheduled" or request.is_held else "open request"
            first, *others = ("/".join(filter(None, each.key)) for each in request.edits)
            more = f" and {len(others)} more" if others else ""
            found.append(f"{log.find_id(request.name)}: {kind} of {first}{more}")
    found += (f"{log.find_id(each.name)}: rollout of {'/'.join(key)}" for key, each in state[Rollouts].active.items())
    return found


def report_held(state: "StateMachine") -> list[Trouble]:
    """Return the trouble of the work that a forced promotion holds. It names only ids, because anyone can read it."""
    log = state[ChangeLog]
    held = [f"scheduled {log.find_id(each.name)}" for each in state[Reviews].list_held()]
    held += (f"rollout {log.find_id(each.name)}" for each in state[Rollouts].list_held())
    if not held:
        return []
    more = f" and {len(held) - _NAMED_COUNT_MAX} more" if len(held) > _NAMED_COUNT_MAX else ""
    text = (
        "a forced promotion holds work that may have been cancelled at the former primary "
        f"({', '.join(held[:_NAMED_COUNT_MAX])}{more}): see `nacos-core changes --open`, withdraw or undo the "
        f"unwanted changes, and run `{RESUME_COMMAND}`"
    )
    return [Trouble("work_held", text)]


def explain_pause(paused: Sequence[str]) -> str:
    """Return the message of ``restore`` that lists the paused activities and explains how to resume them."""
    names = [*paused, "scheduled backups, if their folder has backups of another cluster"]
    remedy = f"If this cluster replaces the original, start it and run `{RESUME_COMMAND}`"
    return "\n".join(["Paused, because the original may still run:", *(f"  {each}" for each in names), remedy])
