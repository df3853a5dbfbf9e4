"""Words the fate of an open change for the sender of a write, and hides those that this user may not see."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from nacos_core.common.meetings import Fate, Meeting
from nacos_core.common.names import Key
from nacos_core.common.wording import Action, Message, action, join
from nacos_core.features.changes.review.meetings import Met
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.review.survey import Items
from nacos_core.features.changes.review.visibility import Viewer
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.old_data.rules import rules_of
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_OF_ROLLOUTS: Final[dict[Fate, tuple[str, str]]] = {
    "aborts": ("this write aborts it: {command} shows its undelivered difference", "show"),
    "finishes": ("this write finishes it, because all clients get its content", ""),
    "overtaken-by": ("it goes on, and will replace this version: {command} aborts it", "undo"),
    "hides": ("the clients of this gray release neither get it nor test it: see {command}", "show"),
    "builds-on": ("this change builds on it", ""),
    "repeats": ("it has this change already, so nothing was stored. If it is taken back, repeat this write", ""),
    "overwrites": ("at its own time, this change replaces that content as a whole: see {command}", "show"),
    "competes": ("the first of the two changes that is done may end the other: see {command}", "show"),
}
_OUTDATED: Final = "outdated: it will not be applied while its base differs"
_OF_REQUESTS: Final[dict[Fate, tuple[str, str]]] = {
    "may-outdate": (
        "and changes keys of {item}: it is outdated if this write changes the same. See {command}",
        "show",
    ),
    "revives": ("is valid again, because {item} is back at its base: {command} cancels it", "withdraw"),
    "follows": ("still makes its keys in {item}, on the new content", ""),
    "blocks": ("but is not applied if this rollout of {item} still runs then: {command} cancels it", "withdraw"),
    "overtaken-by": ("and will change {item} again: {command} cancels it", "withdraw"),
    "builds-on": ("and this change builds on it", ""),
    "repeats": ("and has this change already, so nothing was stored. If it is cancelled, repeat this write", ""),
    "hides": ("but the clients of this gray release will not get its version of {item}: see {command}", "show"),
    "overwrites": ("and afterwards this change replaces its version of {item} as a whole: see {command}", "show"),
    "competes": ("and concerns {item} too: the first that is done may end the other. See {command}", "show"),
}


def word(state: StateMachine, viewer: Viewer, items: Items, met: Iterable[Met]) -> list[Meeting]:
    """Return the meetings that a user may know of."""
    is_key_obvious = len(items.written) == 1 and not items.is_indirect
    meetings = []
    for other, key, effect in met:
        if isinstance(other, Request):
            if viewer.may_see(other):
                meetings.append(_word_request(state, other, key, effect, has_steps=items.has_steps))
        elif viewer.may_view_key(key):
            if isinstance(other, Rollout):
                meetings.append(_word_rollout(state, other, key, effect))
            else:
                meetings.append(_word_release(other, key, effect, is_key_obvious=is_key_obvious))
    return meetings


def _name(key: Key) -> str:
    return "/".join(filter(None, key))


def _show(key: Key) -> str:
    return _name(key) if key[1] else f"the value {_name(key)}"


def _fill(fate: str, key: Key, command: Action | None) -> Message:
    """Return a text of the tables above with its item and its command."""
    return join(command or "", (each.format(item=_show(key)) for each in fate.split("{command}")))


def _word_rollout(state: StateMachine, rollout: Rollout, key: Key, effect: Fate) -> Meeting:
    id, (fate, verb) = state[ChangeStore].find_id(rollout.name), _OF_ROLLOUTS[effect]
    command = action(f"changes {verb}", id) if verb else None
    text = t"{id} rolls out {_show(key)}; {_fill(fate, key, command)}"
    return Meeting.build(id, _name(key), effect, text, command, is_rollout=True)


def _word_request(state: StateMachine, request: Request, key: Key, effect: Fate, *, has_steps: bool) -> Meeting:
    id = state[ChangeStore].find_id(request.name)
    fate, verb = _OF_REQUESTS.get(effect) or _advise_on_outdated(state, request)
    if effect == "outdates":
        fate = f"and after this write it is {fate}"
    if effect in ("revives", "follows"):
        fate = f"and once this rollout is done it {fate}" if has_steps else f"and {fate}"
    command = action(f"changes {verb}", id) if verb else None
    stage = "a draft" if request.stage == "draft" else request.stage
    due = f" for {timestamp(request.at_ms).partition('.')[0]}Z" if request.at_ms else ""
    text = t"{id} is {stage}{due}, {_fill(fate, key, command)}"
    return Meeting.build(id, _name(key), effect, text, command)


def _advise_on_outdated(state: StateMachine, request: Request) -> tuple[str, str]:
    """Advise a renewal only for whole contents. Until the upgrade is finished, requests do not mark them."""
    is_whole = not request.computed_keys and all(isinstance(it, ConfigEdit) for it in state[Reviews].decode(request))
    if is_whole and rules_of(state).knows_bases:
        return _OUTDATED + ". After {command}, it replaces the new version", "renew"
    return _OUTDATED + ". Withdraw it with {command}, and repeat its operation if that is still needed", "withdraw"


def _word_release(name: str, key: Key, effect: Fate, *, is_key_obvious: bool) -> Meeting:
    id, item = f"gray:{name}", _name(key)
    if effect == "ends":
        return Meeting.build(id, item, effect, f"the gray release {name} of {item} ends with the removal")
    text = t"the gray release {name} of {item} runs, and its clients keep its content"
    if is_key_obvious:
        see = action("config gray list", key[2])
        text = t"the gray release {name} is running, and its clients do not get this version (see {see})"
    return Meeting.build(id, item, effect, text, action("config gray list", key[2], group=key[1], namespace=key[0]))
