"""The one place that foresees a write: whether it changes anything, and the fate of each open change that it meets.

It has no rules of its own about that fate. It asks those of the log (``survey``) with and without the write, and names
the difference. Nothing here is called while the log is applied, so an answer can be corrected in any release.
"""

from collections.abc import Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from nacos_core.common.meetings import Fate
from nacos_core.common.names import Key
from nacos_core.common.wording import action
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused, read_refusal
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.changes.review.bases import Base, check_bases, check_rollouts, without_planned_md5
from nacos_core.features.changes.review.conflicts import check_schedule
from nacos_core.features.changes.review.edits import Edit, find_edits
from nacos_core.features.changes.review.merging import check_conditions
from nacos_core.features.changes.review.overlay import lay_over
from nacos_core.features.changes.review.state import Behind, Keyed, Request, Reviews
from nacos_core.features.changes.review.survey import Items, RequestStanding, RolloutStanding, Survey
from nacos_core.features.changes.rollouts.commands import check_free
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.versions import Version
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.replication.commands import Command, walk

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Intent(NamedTuple):
    """A write, before or after it is made."""

    items: Items
    commands: Sequence[Command]
    """Those that have not taken effect. After the write, that is only the start of a rollout."""
    bases: Sequence[Base] = ()
    request: Request | None = None
    """The request that is to store it, with its new time. None: it is made now."""
    before: Survey | None = None
    """Set if it was made: the open changes as they stood then."""
    was_unchanged: bool = False
    """It was made without an effect."""


class Met(NamedTuple):
    """The fate of an open change, or of the gray release with a name."""

    other: Request | Rollout | str
    key: Key
    effect: Fate


class Doubt(NamedTuple):
    """Edits of keys whose configuration the write changes. Only a parser can tell whether they still hold."""

    request_id: int
    keyed: Keyed
    behind: Behind | None
    """None if they build on an earlier request, which follows the write first."""
    versions: tuple[Version, Version]
    """Before and after the write."""


class Foreseen(NamedTuple):
    """The result of ``foresee``."""

    is_unchanged: bool
    met: list[Met]
    doubts: Sequence[Doubt] = ()
    """Answer them, and ask again with the verdicts."""
    refusal: str = ""


def foresee(state: StateMachine, intent: Intent, verdicts: Mapping[int, bool] = MappingProxyType({})) -> Foreseen:
    """Return the effects of a write.

    Args:
        verdicts: by the id of a request, whether its keys can follow the write.

    Raises:
        CommandRefused: the write would revert a change that its author has not seen.
    """
    before = intent.before or _survey(state, intent.items)
    if intent.request is not None:
        return _foresee_later(state, intent, intent.request, before, verdicts)
    edits = find_edits(state, intent.commands)
    is_unchanged = intent.was_unchanged if intent.before else _has_no_effect(state, intent.commands, edits)
    if intent.bases and not is_unchanged and not any(check_conditions(state, each) for each in intent.commands):
        check_rollouts(state, intent.commands, [each.key for each in intent.bases])
    is_imagined = bool(edits) and not is_unchanged
    after = _survey(lay_over(state, edits, intent.items.values) if is_imagined else state, intent.items, before)
    comparison = _Comparison(intent.items, before, after, is_unchanged)
    doubts = [] if is_unchanged else list(_list_doubts(after.requests, edits))
    open_doubts = [each for each in doubts if each.request_id not in verdicts]
    met = [
        *comparison.meet_rollouts(state),
        *comparison.meet_requests(verdicts, {each.request_id for each in open_doubts}),
        *_meet_releases(intent.items, before),
    ]
    is_starting = intent.items.has_steps and not intent.before and not is_unchanged
    return Foreseen(is_unchanged, met, open_doubts, _find_start_refusal(state, intent.items) if is_starting else "")


def _find_start_refusal(state: StateMachine, items: Items) -> str:
    try:
        for key in items.written.keys() - items.removed:
            check_free(state, key)
    except CommandRefused as error:
        return str(error)
    return ""


def changes_nothing(state: StateMachine, command: Command) -> bool:
    """Return what ``foresee`` says of a command that is made now, without the open changes that it meets."""
    return _has_no_effect(state, [command], find_edits(state, [command]))


def _has_no_effect(state: StateMachine, commands: Sequence[Command], edits: Sequence[Edit]) -> bool:
    """Return whether commands leave everything as it is. One whose condition fails is refused instead."""
    parts = (part for each in commands for part in walk(each, state))
    if any(isinstance(each, ChangeResource | CreateNamespace) for each in parts):  # their edits do not show all
        return False
    return not any(check_conditions(state, each) for each in commands) and not any(each.has_effect for each in edits)


def _survey(state: StateMachine, items: Items, before: Survey | None = None) -> Survey:
    survey = Survey(state)
    survey.add(items.keys.union(*(each.written for each in before.rollouts.values())) if before else items.keys)
    return survey


def _list_doubts(after: Mapping[int, RequestStanding], edits: Sequence[Edit]) -> Iterator[Doubt]:
    changed = {each.key: each for each in edits}
    following = [(each.request, it.keyed.key) for each in after.values() for it in each.behind]
    for id, standing in after.items():
        if standing.is_stale:
            continue
        behind = {each.keyed.key: each for each in standing.behind}
        for keyed in standing.request.keyed:
            edit = changed.get(keyed.key)
            if found := behind.get(keyed.key):
                yield Doubt(id, keyed, found, (found.before, found.base))
            elif edit and edit.before and edit.after and _builds_on_any(standing.request, keyed.key, following):
                yield Doubt(id, keyed, None, (edit.before, edit.after))


def _builds_on_any(request: Request, key: Key, others: list[tuple[Request, Key]]) -> bool:
    return any(other_key == key and other.precedes(request) for other, other_key in others)


def _name_item(items: Items, standing: RequestStanding | RolloutStanding) -> Key:
    """Return the item in which a write meets an open change: at best one that both write."""
    shared = (standing.written & items.written.keys(), standing.used & items.keys, standing.written, standing.used)
    return min(next(filter(None, shared)))


class _Comparison(NamedTuple):
    """The open changes without and with a write that is made now."""

    items: Items
    before: Survey
    after: Survey
    is_unchanged: bool

    def _shares_item(self, standing: RequestStanding | RolloutStanding) -> bool:
        return not standing.written.isdisjoint(self.items.written)

    def meet_rollouts(self, state: StateMachine) -> Iterator[Met]:
        phases = {each.id: each.phase for each in state[Rollouts] if each.id in self.before.rollouts}
        for id, standing in (self.before.rollouts | self.after.rollouts).items():
            # The leader may have noticed the write already, and ended the rollout.
            ending = standing.ending if id in self.after.rollouts else phases.get(id)
            key = _name_item(self.items, standing)
            earlier = self.before.rollouts.get(id)
            if earlier.ending if earlier else self.items.has_steps:  # it was lost already, or is that of the write
                continue
            if ending in ("aborted", "finished"):
                yield Met(standing.rollout, key, "aborts" if ending == "aborted" else "finishes")
            elif ending is None and self._shares_item(standing):
                yield Met(standing.rollout, key, "overtaken-by")
            elif ending is None and not standing.written.isdisjoint(self.items.released):
                yield Met(standing.rollout, key, "hides")

    def meet_requests(self, verdicts: Mapping[int, bool], doubted_ids: set[int]) -> Iterator[Met]:
        for id, standing in sorted(self.after.requests.items()):
            was_stale = id in self.before.requests and self.before.requests[id].is_stale
            is_stale = standing.is_stale or not verdicts.get(id, True)
            effect = "may-outdate" if id in doubted_ids else self._judge(standing, was_stale, is_stale)
            if effect is not None:
                yield Met(standing.request, _name_item(self.items, standing), effect)

    def _judge(self, standing: RequestStanding, was_stale: bool, is_stale: bool) -> Fate | None:
        if is_stale and not was_stale and self.items.has_steps and not standing.request.computed_keys:
            return "competes"  # a whole content wins if it is applied before the rollout has ended
        if was_stale != is_stale:
            return "outdates" if is_stale else "revives"
        if is_stale:
            return None if standing.used.isdisjoint(self.items.written) else "outdated"
        if not self._shares_item(standing):
            return None if standing.written.isdisjoint(self.items.released) else "hides"
        request = standing.request
        if self.is_unchanged or all(each.key not in self.items.written for each in request.keyed):
            return "overtaken-by"
        return "blocks" if self.items.has_steps and request.is_planned else "follows"  # see ``check_due``


def _meet_releases(items: Items, survey: Survey) -> Iterator[Met]:
    for key in items.written:
        for name in survey.releases.get(key, ()):
            if (key, name) not in items.releases:
                yield Met(name, key, "ends" if key in items.removed else "hidden-by")


# --- a write that waits for a review or a time


def _foresee_later(
    state: StateMachine, intent: Intent, request: Request, survey: Survey, verdicts: Mapping[int, bool]
) -> Foreseen:
    """Return the same for a request. The members check its bases again, but only once the upgrade is finished."""
    reviews, commands = state[Reviews], list(intent.commands)
    if outdated := check_bases(state, request, commands, intent.bases):
        raise read_refusal(outdated.kind, outdated.text)
    if any(isinstance(each, ChangeResource) for each in commands):
        return Foreseen(False, [])
    edits = reviews.project(request, commands)[1]
    kept = [each for each in request.edits if each.key not in intent.items.keys]
    later = _Later(replace(request, edits=kept + edits), {each.key for each in intent.bases}, intent.items)
    stored = [without_planned_md5(state, each) for each in commands]
    is_unchanged = _has_no_effect(state, stored, _list_news(state, request, edits)) and _stays(reviews, request)
    later = later._replace(is_unchanged=is_unchanged)
    met = [later.meet_rollout(each) for each in survey.rollouts.values() if later.concerns(each)]
    before = {id: each for id, each in sorted(survey.requests.items()) if id != request.id}
    after = before if is_unchanged else {id: later.affect(reviews, each) for id, each in before.items()}
    doubts = [] if is_unchanged else [each for each in _list_doubts(after, edits) if each.request_id not in verdicts]
    for id, standing in before.items():
        if is_unchanged and standing.is_stale and later.concerns(standing) and standing.request.precedes(request):
            raise _refuse_repetition(state, standing.request)
        is_stale = after[id].is_stale or not verdicts.get(id, True)
        if any(each.request_id == id for each in doubts):
            met.append(Met(standing.request, _name_item(intent.items, standing), "may-outdate"))
        elif is_stale != standing.is_stale or later.concerns(standing):
            met.append(later.meet_request(standing, is_stale=is_stale))
    refusal = "" if is_unchanged else _find_schedule_refusal(state, later.request)
    return Foreseen(is_unchanged, [*met, *_meet_releases(intent.items, survey)], doubts, refusal)


def _refuse_repetition(state: StateMachine, outdated: Request) -> CommandRefused:
    """Return the refusal of a write that seems needless only because of a request that will not be applied."""
    id = state[ChangeStore].find_id(outdated.name)
    remedy = t"withdraw it with {action('changes withdraw', id)}, and repeat this write"
    return CommandRefused(t"{id} has this change already, but is outdated: {remedy}")


def _find_schedule_refusal(state: StateMachine, request: Request) -> str:
    """Return the refusal of a new request. For an existing one, only the members merge the commands."""
    try:
        if request.stage != "draft" and state[Reviews].get(request.id) is None:
            check_schedule(state, request, request.changed_ms)
    except CommandRefused as error:
        return str(error)
    return ""


def _list_news(state: StateMachine, request: Request, edits: list[Edit]) -> list[Edit]:
    """Return edits as differences from those that their request has already."""
    stored = state[Reviews].get(request.id)
    own = {(each.key, each.release): each for each in stored.edits} if stored else {}
    kept = ((each, own.get((each.key, each.release))) for each in edits)
    return [each if old is None else replace(each, before=old.after) for each, old in kept]


def _stays(reviews: Reviews, request: Request) -> bool:
    """Return whether a request needs no saving for its own sake: it is new, or keeps its time and is not outdated."""
    stored = reviews.get(request.id)
    return stored is None or (stored.at_ms == request.at_ms and not reviews.is_stale(stored))


class _Later(NamedTuple):
    """A request as it is about to be stored."""

    request: Request
    computed_keys: set[Key]
    items: Items
    is_unchanged: bool = False

    def concerns(self, other: RequestStanding | RolloutStanding) -> bool:
        return not (other.written.isdisjoint(self.items.keys) and other.used.isdisjoint(self.items.written))

    def affect(self, reviews: Reviews, other: RequestStanding) -> RequestStanding:
        """Return how another request will stand once this one is stored."""
        is_stale = reviews.is_stale(other.request, beside=self.request)
        return other._replace(is_stale=is_stale, behind=reviews.list_behind(other.request, beside=self.request))

    def meet_rollout(self, other: RolloutStanding) -> Met:
        is_of_its_release = any(each.release == RELEASE for each in self.request.edits)  # that ends with the rollout
        effect = self._come_after(other) if self.request.at_ms and not is_of_its_release else "competes"
        return Met(other.rollout, _name_item(self.items, other), effect)

    def meet_request(self, other: RequestStanding, *, is_stale: bool) -> Met:
        effect: Fate = "competes"
        if is_stale != other.is_stale:  # it builds on this request from now on
            effect = "outdates" if is_stale else "revives"
        elif is_stale:
            effect = "outdated"
        elif other.request.precedes(self.request):
            effect = self._come_after(other)
        elif replace(self.request, stage="scheduled").precedes(other.request) and self.request.at_ms:
            effect = "follows" if other.request.keyed else "overtaken-by"
        return Met(other.request, _name_item(self.items, other), effect)

    def _come_after(self, other: RequestStanding | RolloutStanding) -> Fate:
        """Tell a whole content, which replaces that of an earlier change, from an edit that was computed from it."""
        if self.is_unchanged and not other.written.isdisjoint(self.items.written):
            return "repeats"
        whole = (each for each in self.request.edits if each.key not in self.computed_keys and each.has_effect)
        replaced = {each.key for each in whole if each.key in self.items.written and each.action != "value.fill"}
        return "builds-on" if replaced.isdisjoint(other.written) else "overwrites"
