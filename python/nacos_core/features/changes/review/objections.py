"""The meetings with open changes that are taken for mistakes (docs/reference/objections.md).

A request without a time is not among them: it still waits for a person, who sees that it is outdated.
"""

from typing import TYPE_CHECKING, Final

from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection
from nacos_core.common.wording import action
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts
from nacos_core.features.config.folders import ApplyFolder

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_ENDING: Final = ("aborts", "outdates", "may-outdate", "blocks", "overwrites", "competes")


def object_to_meeting(
    other: Request | Rollout, meeting: Meeting, *, is_unchanged: bool, is_folder: bool
) -> Objection | None:
    """Return the objection to a write that meets an open change."""
    if isinstance(other, Request) and not other.is_planned:
        return None
    if meeting.effect == "overwrites" and not (is_folder or (isinstance(other, Request) and other.computed_keys)):
        return None  # one whole content after the other, as for the begin and the end of a sale
    id, item, is_rollout = meeting.id, meeting.item, meeting.is_rollout
    end = action("changes undo" if is_rollout else "changes withdraw", id)
    arguments = {"id": id, "effect": meeting.effect}
    if meeting.effect in _ENDING and not is_unchanged:
        verb = {"overwrites": "would overwrite", "competes": "may end", "may-outdate": "may end"}
        text = f"this write {verb.get(meeting.effect, 'would end')} {id}, which "
        text += f"rolls out {item}" if is_rollout else f"is planned for {item}"
        return Objection.of("ends-change", text, t"wait for that change, or end it with {end}", item, arguments)
    if meeting.effect == "revives":
        text = f"{id} is outdated, but would be applied to {item} after this write"
        return Objection.of("ends-change", text, t"end it with {end} first", item, arguments | {"kind": "revives"})
    if meeting.effect == "overtaken-by" and is_rollout and is_unchanged:
        text = f"this write changes nothing, because {id} still rolls out another version of {item} to the clients"
        return Objection.of("ends-change", text, t"{end} aborts that", item, arguments | {"kind": "overtaken"})
    return None


def is_of_folder(state: StateMachine, change: Request | Rollout) -> bool:
    """Return whether an open change is the apply of a folder. The next apply replaces it on purpose."""
    if isinstance(change, Rollout):
        staged = state[Rollouts].staged.get(change.id)
        return staged is not None and isinstance(staged.apply, ApplyFolder)
    return any(map(applies_folder, state[Reviews].decode(change)))


def applies_folder(command: object) -> bool:
    """Return whether a command is the apply of a folder, at once or in steps."""
    return isinstance(command.changes if isinstance(command, StartChangeRollout) else command, ApplyFolder)
