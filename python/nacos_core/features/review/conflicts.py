"""Refuses a scheduled change at once if it, or another one, is already known to fail at its time."""

from typing import TYPE_CHECKING

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused
from nacos_core.features.change_log.state import ChangeLog
from nacos_core.features.review.edits import Edit
from nacos_core.features.review.planned import PLANNED_VERSION, Planned, list_used_keys
from nacos_core.features.review.state import BASES_VERSION, Request, Reviews
from nacos_core.features.rollouts.commands import StartChangeRollout, StartRollout
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.features.values.state import reference_of
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


def check_schedule(state: "StateMachine", request: Request, now_ms: int) -> None:
    """Raise ``CommandRefused`` unless a request, as it is about to be stored, fits between the other changes."""
    if state[VersionState].used < PLANNED_VERSION or request.at_ms <= now_ms:
        return
    reviews, find_id = state[Reviews], state[ChangeLog].find_id
    keys, plan = list_used_keys(request.edits), reviews.find_plan(request)
    for edit in request.edits:
        if edit.key in plan and _changes_access(state, edit, plan[edit.key]):
            what = f"{edit.key[2]} first, with another secrecy or sharing"
            raise CommandRefused(f"{find_id(plan[edit.key].name)} changes {what}: schedule this after it is applied")
        if (rollout := state[Rollouts].find_active(edit.key)) is not None:
            rest_ms = (len(rollout.steps) - rollout.step) * rollout.pause_seconds * 1000
            step_end_ms = max(now_ms, rollout.round_ms + rollout.pause_seconds * 1000)
            if rollout.id not in state[Rollouts].staged or step_end_ms + rest_ms >= request.at_ms:
                raise CommandRefused(f"{find_id(rollout.name)} rolls out {edit.key[2]}: wait for its end, or abort it")

    if state[VersionState].used >= BASES_VERSION:
        _check_references(state, request, plan)

    earlier = {each.name for key, each in plan.items() if key in keys}
    old = reviews.get(request.id)
    is_displaced = old is not None and not reviews.is_stale(old) and reviews.is_stale(request)
    for other in reviews:
        if other.id == request.id or not other.is_planned or keys.isdisjoint(list_used_keys(other.edits)):
            continue
        if other.stage == "open" and other.author != request.author:  # its approval is checked
            continue
        id, is_stale = find_id(other.name), reviews.is_stale(other)
        if other.name in earlier and is_stale:
            raise CommandRefused(f"{id} comes before this change, but is outdated: renew or withdraw it first")
        if other.name in earlier and _find_end_ms(reviews, other) >= request.at_ms:
            raise CommandRefused(f"{id} changes the same, and is not done before this time: choose a later one")
        if is_displaced or (not is_stale and reviews.is_stale(other, beside=request)):
            remedy = "withdraw it, and schedule the changes in the order of their times"
            raise CommandRefused(f"{id} changes the same, and one of the two would fail at its time: {remedy}")
        if not is_stale and state[VersionState].used >= BASES_VERSION:
            first, second = sorted((other, request), key=lambda it: (it.at_ms, it.id))
            if key := _find_plain_release(first, second, reviews.find_plan(second, beside=request)):
                why = f"a gray release of {key[2]} would be plain, although the configuration is a template by then"
                raise CommandRefused(f"together with {id}, {why}: give the release references too")
            if key := _find_shared_release(state, first, second):
                why = f"also concerns a gray release of {key[2]}, and the later change would fail at its time"
                raise CommandRefused(f"{id} {why}: schedule that one after the earlier one is applied")


def _check_references(state: "StateMachine", request: Request, plan: dict[Key, Planned]) -> None:
    """Refuse a request that, together with a planned change, would leave a template without its value."""
    own = {each.key: each for each in request.edits if each.action != "value.fill"}
    edits = {key: each.edit for key, each in plan.items()} | own
    values = {reference_of(key[0], key[2]): each for key, each in edits.items() if each.is_of_value}
    for template in edits.values():
        for reference, _ in template.used_values:
            value = values.get(reference)
            if value is None or (value.key in own) == (template.key in own) or _is_known_in(value, template.key[0]):
                continue
            id = state[ChangeLog].find_id(plan[value.key if template.key in own else template.key].name)
            why = f"{template.key[2]} would then refer to the missing value {reference}"
            raise CommandRefused(f"{id} comes before this change, and {why}: withdraw {id} first")


def _is_known_in(value: Edit, namespace: str) -> bool:
    after = value.after
    return after is not None and namespace in (value.key[0], *after.fields.get("sharedWith", "").split(","))


def _find_plain_release(first: Request, second: Request, plan: dict[Key, Planned]) -> Key | None:
    """Return a configuration that one request makes a template, and of which the next has a plain release."""
    edit = second.edits[0]  # a gray release shares no request
    if edit.action not in ("gray.publish", "gray.promote") or edit.key not in plan or plan[edit.key].name != first.name:
        return None
    formal, release = plan[edit.key].version, edit.after
    return edit.key if formal and release and "values" in formal.fields and "values" not in release.fields else None


def _find_shared_release(state: "StateMachine", first: Request, second: Request) -> Key | None:
    """Return a configuration through whose gray release one request will outdate the next. The plan has no releases."""
    changed = {(each.key, each.release): each for each in second.edits if each.action != "value.fill"}
    filled = {(each.key, each.release) for each in second.edits if each.action == "value.fill"}
    references = {reference_of(each.key[0], each.key[2]) for each in second.edits if each.is_of_value}
    for edit in first.edits:
        if edit.action == "remove":
            names = [each.name for each in state.hub.configs.grays(*edit.key)]
        else:
            names = [edit.release] if edit.action.startswith("gray.") else []
        will_be_filled = edit.action == "gray.publish" and not references.isdisjoint(dict(edit.used_values))
        for name in names:
            later = changed.get((edit.key, name))
            if (later and not _promotes_same(edit, later)) or ((edit.key, name) in filled) != will_be_filled:
                return edit.key
    return None


def _promotes_same(edit: Edit, later: Edit) -> bool:
    """Return whether a release gets another rule and is then promoted, which does not depend on the rule."""
    if (edit.action, later.action) != ("gray.publish", "gray.promote"):
        return False
    return edit.after is not None and later.after is not None and edit.after.content == later.after.content


def _changes_access(state: "StateMachine", edit: Edit, earlier: Planned) -> bool:
    """Return whether a change of a value may undo a planned one unasked: it takes omitted fields from the present."""
    first, second = earlier.edit.after, edit.after
    if not edit.is_of_value or second is None:
        return False
    if first is None:  # the removal ends the sharing
        return state[VersionState].used >= BASES_VERSION and "sharedWith" in second.fields
    return first.fields != second.fields


def _find_end_ms(reviews: Reviews, request: Request) -> int:
    """Return the earliest time at which a scheduled request has taken effect."""
    starts = (each for each in reviews.decode(request) if isinstance(each, StartRollout | StartChangeRollout))
    return request.at_ms + sum(len(each.steps) * each.pause_seconds * 1000 for each in starts)
