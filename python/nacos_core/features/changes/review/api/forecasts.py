"""Runs ``meetings.foresee`` for a request: before its write, and for its receipt."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from weakref import WeakKeyDictionary

import trio

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.meetings import list_conflicts
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.errors import CommandRefused, NacosCoreError
from nacos_core.features.changes.review.api.base_guard import find_bases
from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.api.viewers import build_viewer
from nacos_core.features.changes.review.api.wishes import find_later, list_keyed, read_wish
from nacos_core.features.changes.review.bases import Base
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.changes.review.meetings import Intent, foresee
from nacos_core.features.changes.review.objections import applies_folder, is_of_folder, object_to_meeting
from nacos_core.features.changes.review.state import PENDING, Reviews
from nacos_core.features.changes.review.survey import Items, Survey
from nacos_core.features.changes.review.wording import word
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.gray_commands import WithGray
from nacos_core.features.config.questioned import is_questioned
from nacos_core.results.meetings import Forecast
from nacos_core.server.context import Context, Request
from nacos_core.server.receipts import WAIT_SECONDS, Draft
from nacos_core.server.review_terms import read_terms, wants_review
from nacos_core.server.steps import Batch, Pause, Write


class Forecaster:
    """Tells the sender of a write which open changes it meets."""

    def __init__(self, context: Context) -> None:
        self._context, self._state = context, context.state
        self._watched = WeakKeyDictionary["Draft", tuple[Items, Survey]]()

    def concerns(self, pending: Write | Batch) -> bool:
        """Return whether somebody wants to know the effects of a write, or it may meet an open change."""
        if isinstance(pending, Batch):
            return pending.is_of_own_writer
        assert pending.request is not None, "only requests pass this stage"
        if pending.skips_unchanged or (pending.plan is not None and not read_terms(pending.request).get("reviewAt")):
            return True
        if isinstance(pending.command, ApproveRequest):
            return not pending.is_forced
        may_meet = is_questioned(pending) and self._has_open_changes()
        return (pending.is_dry_run or may_meet) and not wants_review(pending.request)  # the gate foresees the others

    def _has_open_changes(self) -> bool:
        return bool(self._state[Rollouts].active) or any(each.stage in PENDING for each in self._state[Reviews])

    def check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Give the findings the effects of writes, and the objections to the open changes that they meet."""
        is_calm = not (self._has_open_changes() or self._state.hub.configs.gray_count())
        if not (is_calm and len(writes) > CHANGES_COUNT_MAX):  # too large to be compared at once
            yield partial(self._check, writes)

    async def _check(self, writes: Sequence[Write]) -> None:
        first, request = writes[0], writes[0].request
        assert request is not None, "only requests pass this stage"
        if isinstance(first.command, ApproveRequest):
            forecast = await self._foresee_approval(request, first.command, is_dry_run=first.is_dry_run)
        else:
            forecast = await self.foresee(request, writes)
        findings, is_direct = first.findings, not wants_review(request)
        findings.is_unchanged, findings.meetings = forecast.is_unchanged, forecast.meetings
        if is_direct or forecast.is_unchanged:
            findings.objections += forecast.objections
        if is_direct and forecast.refusal:  # nobody is to confirm a write that the members refuse
            raise CommandRefused(forecast.refusal)

    async def foresee(self, request: Request, writes: Sequence[Write]) -> Forecast:
        """Return what writes would do, now or as the request that they ask for. Raise as ``meetings.foresee``."""
        context = self._context
        later = find_later(context, read_wish(context, request), list_keyed(writes)) if wants_review(request) else None
        items, bases = Items(), list["Base"]()

        def add(write: Write) -> None:
            items.add(self._state, write.command)
            items.has_steps |= write.plan is not None
            bases.extend(find_bases(write))

        await self._context.background.for_each(writes, add)
        return await self._tell(request, Intent(items, [each.command for each in writes], bases, later), WAIT_SECONDS)

    async def _foresee_approval(self, request: Request, approval: ApproveRequest, *, is_dry_run: bool) -> Forecast:
        """Return what an approval meets. The author of the request has confirmed the objections to its contents."""
        try:
            approved = approval.check(self._state, self._context.log_clock.agreed_ms())
        except CommandRefused:
            if is_dry_run:
                raise
            return Forecast()  # the members refuse it
        items, commands = Items(), self._state[Reviews].decode(approved)
        await self._context.background.for_each(commands, partial(items.add, self._state))
        own_id = self._state[ChangeStore].find_id(approved.name)
        forecast = await self._tell(request, Intent(items, commands), WAIT_SECONDS)
        meetings = [each for each in forecast.meetings if each.id != own_id]
        if forecast.refusal or approved.at_ms > self._context.log_clock.agreed_ms():  # it writes nothing yet
            return Forecast(False, [each for each in meetings if each.effect in ("hidden-by", "ends")])
        return Forecast(False, meetings, "", [each for each in forecast.objections if each.arguments["id"] != own_id])

    def watch(self, write: Write) -> None:
        """Note how the open changes stand before a write that gets a receipt. This is a step of ``results``."""
        if write.origin == "request" and (draft := self._context.writes.receipts.find(write.request)) is not None:
            if draft not in self._watched:
                self._watched[draft] = Items(), Survey(self._state)
            items, before = self._watched[draft]
            before.add(items.add(self._state, write.command))
            items.is_indirect |= write.label is not None

    async def warn(self, draft: Draft) -> list[Diagnostic]:
        """Give a receipt its meetings, and return their warnings."""
        items, before = self._watched.pop(draft)
        coming = [each for each in draft.commands if isinstance(each, WithGray | StartChangeRollout)]
        if "scheduled" in draft.changes.values():  # an approval that writes nothing yet
            items.written.clear()
            coming.clear()
        with trio.move_on_after(draft.wait_seconds), suppress(NacosCoreError):
            await self._context.own(KeyFollower).follow(items.keys)
        intent = Intent(items, coming, before=before, was_unchanged=not draft.changes)
        forecast = await self._tell(draft.request, intent, draft.wait_seconds / 2)
        draft.meetings = [each for each in forecast.meetings if each.id not in draft.changes]
        return list_conflicts(draft.meetings)

    async def _tell(self, request: Request, intent: Intent, wait_seconds: float) -> Forecast:
        found, verdicts = foresee(self._state, intent), dict[int, bool]()
        with trio.move_on_after(wait_seconds), suppress(NacosCoreError):  # the others stay "may-outdate"
            for each in found.doubts:
                holds = await self._context.own(KeyFollower).holds(each)
                verdicts[each.request_id] = holds and verdicts.get(each.request_id, True)
        if verdicts:
            found = foresee(self._state, intent, verdicts)
        viewer = build_viewer(self._context, request)
        forecast = Forecast(found.is_unchanged, [], found.refusal, [])
        is_due = intent.request is None or intent.request.at_ms  # otherwise its approval meets the objections
        is_folder = any(map(applies_folder, intent.commands))
        for met in found.met:
            for meeting in word(self._state, viewer, intent.items, [met]):
                forecast.meetings.append(meeting)
                if not is_due or isinstance(met.other, str) or (is_folder and is_of_folder(self._state, met.other)):
                    continue
                if objection := object_to_meeting(
                    met.other, meeting, is_unchanged=found.is_unchanged, is_folder=is_folder
                ):
                    forecast.objections.append(objection)
        return forecast
