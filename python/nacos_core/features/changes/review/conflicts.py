"""Refuses a scheduled change at once if it, or another one, is already known to fail at its time."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.edits import Edit, list_sharers
from nacos_core.features.changes.review.planned import Planned, list_used_keys
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.rollouts.commands import StartChangeRollout, StartRollout
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.old_data.rules import rules_of

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


def check_schedule(state: StateMachine, request: Request, now_ms: int) -> None:
    """Raise ``CommandRefused`` unless a request, as it is about to be stored, fits between the other changes."""
    if not rules_of(state).builds_on_schedules or request.at_ms <= now_ms:
        return
    plan = state[Reviews].find_plan(request)
    for edit in request.edits:
        if edit.key in plan:
            _check_access(state, edit, plan[edit.key])
        _check_rollout(state, edit, request.at_ms, now_ms)
    if rules_of(state).knows_bases:
        _check_references(state, request, plan)
    _check_other_requests(state, request, plan)
    _check_followers(state, request)


def refuse_conflict(state: StateMachine, other: Request) -> CommandRefused:
    """Return the refusal of a request that cannot be applied together with another one."""
    id = state[ChangeStore].find_id(other.name)
    remedy = "withdraw it, and schedule the changes in the order of their times"
    return CommandRefused(f"{id} changes the same, and one of the two would fail at its time: {remedy}")


def _check_access(state: StateMachine, edit: Edit, earlier: Planned) -> None:
    if _changes_access(state, edit, earlier):
        id, what = state[ChangeStore].find_id(earlier.name), f"{edit.key[2]} first, with another secrecy or sharing"
        raise CommandRefused(f"{id} changes {what}: schedule this after it is applied")


def _check_rollout(state: StateMachine, edit: Edit, at_ms: int, now_ms: int) -> None:
    """Refuse an edit of a configuration that is rolled out, unless it can build on the result."""
    rollout = state[Rollouts].find_active(edit.key)
    if rollout is None:
        return
    pause_ms = rollout.pause_seconds * 1000
    step_end_ms = max(now_ms, rollout.round_ms + pause_ms)
    earliest_end_ms = step_end_ms + (len(rollout.steps) - rollout.step) * pause_ms
    is_in_plan = rollout.id in state[Rollouts].staged  # see ``planned.list_rolling``
    if not is_in_plan or earliest_end_ms >= at_ms:
        id = state[ChangeStore].find_id(rollout.name)
        raise CommandRefused(f"{id} rolls out {edit.key[2]}: wait for its end, or abort it")


def _check_other_requests(state: StateMachine, request: Request, plan: dict[Key, Planned]) -> None:
    """Refuse a request unless it and each other request for the same keys can both be applied at their times."""
    reviews, keys = state[Reviews], list_used_keys(request.edits)
    earlier_names = {each.name for key, each in plan.items() if key in keys}
    stored = reviews.get(request.id)
    outdates_itself = stored is not None and not reviews.is_stale(stored) and reviews.is_stale(request)
    for other in _list_competing(reviews, request, keys):
        is_stale = reviews.is_stale(other)
        if other.name in earlier_names:
            _check_earlier(state, other, request, is_stale=is_stale)
        if outdates_itself or (not is_stale and reviews.is_stale(other, beside=request)):
            raise refuse_conflict(state, other)
        if not is_stale:
            _check_releases(state, other, request)


def _check_followers(state: StateMachine, request: Request) -> None:
    """Refuse a request that gives later edits of keys a new base, unless all later changes can follow it."""
    reviews = state[Reviews]
    stored = reviews.get(request.id)
    competing = _list_competing(reviews, request, list_used_keys(request.edits))
    later = [each for each in competing if request.precedes(each) or (stored is not None and stored.precedes(each))]
    moved: set[Key] = set()
    for other in later:
        already = reviews.list_behind(other)
        moved.update(each.keyed.key for each in reviews.list_behind(other, beside=request) if each not in already)
    for other in later:
        shared = [key for key in moved if other.find_edit(key) is not None]
        if not shared or reviews.is_stale(other):
            continue
        can_follow = all(other.find_keyed(key) and not _name_same_key(request, other, key) for key in shared)
        if not can_follow or (request.precedes(other) and not _ends_in_time(reviews, request, other)):
            raise refuse_conflict(state, other)


def _name_same_key(one: Request, other: Request, key: Key) -> bool:
    """Return whether two requests name the same key of a configuration. A whole content names none."""
    own, others = one.find_keyed(key), other.find_keyed(key)
    if own is None or others is None:
        return False
    return not {each.key for each in own.edits}.isdisjoint(each.key for each in others.edits)


def _ends_in_time(reviews: Reviews, first: Request, second: Request) -> bool:
    """Return whether a request has taken effect when the next one is due. Different keys may share a time."""
    end_ms = _find_end_ms(reviews, first)
    if not first.at_ms == end_ms == second.at_ms:
        return end_ms < second.at_ms
    shared = list_used_keys(second.edits) & {each.key for each in first.edits}
    both = (first, second)
    return all(each.find_keyed(key) and not _name_same_key(*both, key) for key in shared for each in both)


def _list_competing(reviews: Reviews, request: Request, keys: set[Key]) -> Iterator[Request]:
    """Yield the other requests that wait for their time, and depend on one of these keys."""
    for other in reviews:
        if other.id == request.id or not other.is_planned or keys.isdisjoint(list_used_keys(other.edits)):
            continue
        # An open request of another author is checked when it is approved.
        if other.stage != "open" or other.author == request.author:
            yield other


def _check_earlier(state: StateMachine, earlier: Request, request: Request, *, is_stale: bool) -> None:
    """Refuse to build on a request that will not have taken effect in time."""
    id = state[ChangeStore].find_id(earlier.name)
    if is_stale:
        raise CommandRefused(f"{id} comes before this change, but is outdated: renew or withdraw it first")
    if not _ends_in_time(state[Reviews], earlier, request):
        raise CommandRefused(f"{id} changes the same, and is not done before this time: choose a later one")


def _check_releases(state: StateMachine, other: Request, request: Request) -> None:
    """Refuse a request that collides with another in a gray release. The plan has no releases, so it misses that."""
    if not rules_of(state).knows_bases:
        return
    id = state[ChangeStore].find_id(other.name)
    first, second = sorted((other, request), key=lambda it: (it.at_ms, it.id))
    if key := _find_plain_release(first, second, state[Reviews].find_plan(second, beside=request)):
        why = f"a gray release of {key[2]} would be plain, although the configuration is a template by then"
        raise CommandRefused(f"together with {id}, {why}: give the release references too")
    if key := _find_shared_release(state, first, second):
        why = f"also concerns a gray release of {key[2]}, and the later change would fail at its time"
        raise CommandRefused(f"{id} {why}: schedule that one after the earlier one is applied")


def _check_references(state: StateMachine, request: Request, plan: dict[Key, Planned]) -> None:
    """Refuse a request that, together with a planned change, would leave a template without its value."""
    own = {each.key: each for each in request.edits if each.action != "value.fill"}
    edits = {key: each.edit for key, each in plan.items()} | own
    for template, value in _find_broken_references(list(edits.values())):
        planned_keys = [each.key for each in (template, value) if each.key not in own]
        if len(planned_keys) == 1:  # otherwise this request has both parts, or neither
            id = state[ChangeStore].find_id(plan[planned_keys[0]].name)
            why = f"{template.key[2]} would then refer to the missing value {value.reference}"
            raise CommandRefused(f"{id} comes before this change, and {why}: withdraw {id} first")


def _find_broken_references(edits: list[Edit]) -> Iterator[tuple[Edit, Edit]]:
    """Yield the edit of a template with that of a value that it uses, if the value is removed or not shared with it."""
    values = {each.reference: each for each in edits if each.is_of_value}
    for template in edits:
        for used in template.used_values:
            value = values.get(used.reference)
            if value is not None and not _is_known_in(value, template.key[0]):
                yield template, value


def _is_known_in(value: Edit, namespace: str) -> bool:
    return value.after is not None and namespace in (value.key[0], *list_sharers(value.after))


def _find_plain_release(first: Request, second: Request, plan: dict[Key, Planned]) -> Key | None:
    """Return a configuration that one request makes a template, and of which the next has a plain release."""
    edit = second.edits[0]  # a gray release shares no request
    if edit.action not in ("gray.publish", "gray.promote") or edit.key not in plan or plan[edit.key].name != first.name:
        return None
    formal, release = plan[edit.key].version, edit.after
    return edit.key if formal and release and "values" in formal.fields and "values" not in release.fields else None


def _find_shared_release(state: StateMachine, first: Request, second: Request) -> Key | None:
    """Return a configuration through whose gray release one request will outdate the next."""
    changed = {(each.key, each.release): each for each in second.edits if each.action != "value.fill"}
    filled = {(each.key, each.release) for each in second.edits if each.action == "value.fill"}
    references = {each.reference for each in second.edits if each.is_of_value}
    for edit in first.edits:
        will_be_filled = edit.action == "gray.publish" and edit.uses_any(references)
        for name in _list_changed_releases(state, edit):
            later = changed.get((edit.key, name))
            if later is not None and not _promotes_same(edit, later):
                return edit.key
            is_filled_now = (edit.key, name) in filled
            if is_filled_now != will_be_filled:  # the second request would fill in other templates than it shows
                return edit.key
    return None


def _list_changed_releases(state: StateMachine, edit: Edit) -> list[str]:
    if edit.action == "remove":  # the releases end with their configuration
        return [each.name for each in state.hub.configs.grays(*edit.key)]
    return [edit.release] if edit.action.startswith("gray.") else []


def _promotes_same(edit: Edit, later: Edit) -> bool:
    """Return whether a release gets another rule and is then promoted, which does not depend on the rule."""
    if (edit.action, later.action) != ("gray.publish", "gray.promote"):
        return False
    return edit.after is not None and later.after is not None and edit.after.content == later.after.content


def _changes_access(state: StateMachine, edit: Edit, earlier: Planned) -> bool:
    """Return whether a change of a value may undo a planned one unasked: it takes omitted fields from the present."""
    first, second = earlier.edit.after, edit.after
    if not edit.is_of_value or second is None:
        return False
    if first is None:  # the removal ends the sharing
        return rules_of(state).knows_bases and "sharedWith" in second.fields
    return first.fields != second.fields


def _find_end_ms(reviews: Reviews, request: Request) -> int:
    """Return the earliest time at which a scheduled request has taken effect."""
    starts = (each for each in reviews.decode(request) if isinstance(each, StartRollout | StartChangeRollout))
    return request.at_ms + sum(len(each.steps) * each.pause_seconds * 1000 for each in starts)
