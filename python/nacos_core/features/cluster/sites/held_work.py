"""The work that waits for a person after a forced promotion, because the former primary may have cancelled it."""

from typing import TYPE_CHECKING, Final

from nacos_core.common.wording import Action, Parameter, action
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_OPEN_CHANGES: Final = Action("changes", parameters=(Parameter("open_only", True, "--open"),))
_NAMED_COUNT_MAX: Final = 10


def list_open_work(state: StateMachine) -> list[str]:
    """Describe the changes that wait for a person after a forced promotion."""
    store, found = state[ChangeStore], []
    for request in state[Reviews]:
        if request.stage in ("open", "scheduled"):
            kind = "scheduled change" if request.stage == "scheduled" or request.is_held else "open request"
            first, *others = ("/".join(filter(None, each.key)) for each in request.edits)
            more = f" and {len(others)} more" if others else ""
            found.append(f"{store.find_id(request.name)}: {kind} of {first}{more}")
    found += (f"{store.find_id(each.name)}: rollout of {'/'.join(key)}" for key, each in state[Rollouts].active.items())
    return found


def report_held(state: StateMachine) -> list[Trouble]:
    """Return the trouble of the work that a forced promotion holds. It names only ids, because anyone can read it."""
    store = state[ChangeStore]
    held = [f"scheduled {store.find_id(each.name)}" for each in state[Reviews].list_held()]
    held += (f"rollout {store.find_id(each.name)}" for each in state[Rollouts].list_held())
    if not held:
        return []
    more = f" and {len(held) - _NAMED_COUNT_MAX} more" if len(held) > _NAMED_COUNT_MAX else ""
    text = (
        t"a forced promotion holds work that may have been cancelled at the former primary "
        t"({', '.join(held[:_NAMED_COUNT_MAX])}{more}): see {_OPEN_CHANGES}, withdraw or undo the "
        t"unwanted changes, and run {action('cluster resume')}"
    )
    return [Trouble.of("work_held", text)]
