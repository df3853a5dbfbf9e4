"""The last look at a write: it ends a forecast, and refuses a write whose forecast is outdated."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial

from msgspec.structs import replace

from nacos_core.common.names import SEEN_HEADER, Key
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused, read_refusal
from nacos_core.features.changes.review.api.forecasts import Forecaster
from nacos_core.features.changes.review.commands.authoring import ReviseRequest, ScheduleRequest, find_own
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.changes.review.commands.shared import find_refusal
from nacos_core.features.changes.review.edits import find_plain
from nacos_core.features.changes.review.meetings import changes_nothing
from nacos_core.features.changes.review.merging import check_conditions
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.review.survey import Items, Survey
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.config.change_sets import ApplyChanges, revision_of
from nacos_core.features.config.edits import ConfigEdit, OfConfig, check_fillings
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.config.releases import find_release
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import Command, digest_of, walk
from nacos_core.replication.state_machine import StateMachine
from nacos_core.results.meetings import Forecast, ForeseenItem, Picture
from nacos_core.server.authorization import may, may_view
from nacos_core.server.context import Context, Request
from nacos_core.server.forecasts import Foreseen, Outdated, is_forecast, read_seen
from nacos_core.server.objections import select_unconfirmed
from nacos_core.server.writes import PlainWrites, Write


class Pictures:
    """A step of the stage ``confirmation``. The gate calls it for the writes that it stores."""

    def __init__(self, context: Context) -> None:
        self._context, self._state = context, context.state

    def check(self, write: Write) -> bool:
        """Hold a write that asks for a forecast or is bound to one."""
        if not (is_forecast(write.request) or read_seen(write.request)):
            return True
        return self._context.writes.hold(write, partial(self.check_all, write.request, [write]))

    def passes_batch(self, batch: PlainWrites) -> bool:
        """See ``Step.passes_batch``."""
        return not batch.publications.has_header(SEEN_HEADER)

    async def check_all(self, request: Request | None, writes: Sequence[Write]) -> None:
        """Raise ``Foreseen`` or ``Outdated``, if the request asks for that. ``Writes.check`` does not end here."""
        if request is not None and writes and writes[0].origin == "request":
            await self.conclude(request, writes, partial(self._foresee, request, writes))

    async def conclude(
        self, request: Request, writes: Sequence[Write], foresee: Callable[[], Awaitable[Forecast]]
    ) -> None:
        """See ``check_all``. ``foresee`` raises the refusals that would come later."""
        draft = self._context.writes.receipts.find(request)
        if not (is_forecast(request) or read_seen(request)) or (draft and draft.commands):  # its own earlier writes
            return
        items, states = Items(), list[object]()
        await self._context.background.run_steps(self._read(request, writes, items, states))
        seen = digest_of(states) or ""
        if not is_forecast(request):
            if seen != read_seen(request):
                raise Outdated("nothing was written, because something has changed since the forecast")
            return
        forecast = await foresee()
        if forecast.refusal:
            raise CommandRefused(forecast.refusal)
        objections = [*(each for write in writes for each in write.objections), *forecast.objections]
        # "Unchanged" would confirm a guess of the contents.
        may_compare = all(may(self._context, request, "r", "config", key) for key in items.keys if key[1])
        found: list[ForeseenItem] = []
        await self._context.background.run_steps(self._list_items(request, writes, items, found))
        picture = Picture(
            seen,
            is_unchanged=forecast.is_unchanged and may_compare and bool(items.written),
            items=[it for it in found if may_view(self._context, request, (it.namespace, it.group, it.data_id))],
            meetings=forecast.meetings,
            objections=select_unconfirmed(objections, writes[0].confirmed),
            warnings=[text for each in writes for text in each.warnings],
        )
        raise Foreseen(picture)

    def _read(self, request: Request, writes: Sequence[Write], items: Items, states: list[object]) -> Iterator[None]:
        """Collect the present state of all that the writes concern. It is the same with a review, a time or steps."""
        state, now_ms, digests = self._state, self._context.log_clock(), set[str | None]()
        for write in writes:
            items.add(state, write.command)
            others = (each for each in walk(write.command, state) if not isinstance(each, OfConfig))
            digests.update(each.read_seen(state, now_ms) for each in others)
            yield
        for key in sorted(items.keys):
            states.append((key, self._read_item(request, key)))
            yield
        survey = Survey(state)
        survey.add(items.keys)
        requests = [(id, each.request.revision, each.request.stage) for id, each in sorted(survey.requests.items())]
        states += sorted(filter(None, digests)), sorted(survey.rollouts), requests

    def _read_item(self, request: Request, key: Key) -> object:
        if not key[1]:
            return self._state[Values].find_revision(reference_of(key[0], key[2]))
        configs, may_read = self._state.hub.configs, may(self._context, request, "r", "config", key)
        releases = [each for each in configs.grays(*key) if each.name != RELEASE]  # that changes with each step
        versions = filter(None, (configs.get(*key), *(each.config for each in releases)))
        # A digest of a content would confirm a guess.
        marks = [revision_of(each) if may_read else each.last_modified_ms for each in versions]
        return marks, [(each.name, each.priority, each.rule) for each in releases]

    def _list_items(
        self, request: Request, writes: Sequence[Write], items: Items, found: list[ForeseenItem]
    ) -> Iterator[None]:
        state, configs, equal_keys = self._state, self._state.hub.configs, set[Key]()
        for each in (part for write in writes for part in find_plain(state, write.command)):
            if isinstance(each, PublishGray) and each.key in items.released:
                exists = find_release(configs, each.key, each.name) is not None
                found.append(ForeseenItem(*each.key, "changes" if exists else "creates", each.name))
            elif may(self._context, request, "r", "config", each.key) and changes_nothing(state, each):
                equal_keys.add(each.key)
            yield
        for key in items.written:
            if key[1] and key not in equal_keys:
                exists = bool(configs.md5(*key))
                found.append(
                    ForeseenItem(*key, "removes" if key in items.removed else "changes" if exists else "creates")
                )
            yield

    async def _foresee(self, request: Request, writes: Sequence[Write]) -> Forecast:
        """Return the forecast of direct writes, or raise the refusal that the members would give."""
        state, first = self._state, writes[0].command
        if isinstance(first, ApproveRequest):
            approved = first.check(state, self._context.log_clock.agreed_ms())
            return await self._context.own(Forecaster).foresee_approval(request, approved)
        revision = first.change if isinstance(first, ScheduleRequest) else first
        if isinstance(revision, ReviseRequest):
            revision.rebuild(state, find_own(state, revision.id, revision.user))
        commands = [each.command.unwrap() for each in writes]
        check_stored(state, commands)
        for start in (each for each in commands if isinstance(each, StartChangeRollout)):
            start.prepare(state)
        is_calm = not (state[Rollouts].active or state.hub.configs.gray_count() or any(state[Reviews]))
        if is_calm and len(writes) > CHANGES_COUNT_MAX:  # too large to be compared at once
            return Forecast(False, [])
        direct = [replace(write, command=command) for write, command in zip(writes, commands, strict=True)]
        return await self._context.own(Forecaster).foresee(request, direct, None)


def check_stored(state: StateMachine, commands: list[Command], *, has_conditions: bool = True) -> None:
    """Raise the refusal that the members would give for conditions, values or quotas."""
    for each in commands:
        quota = each.find_quota_refusal(state.hub) if isinstance(each, ApplyChanges) else None
        if refusal := (check_conditions(state, each) if has_conditions else None) or quota:
            raise read_refusal(refusal.kind, refusal.text)
    check_fillings((each for each in commands if isinstance(each, ConfigEdit)), state)  # its error has a reason
    if refusal := find_refusal(state, commands):
        raise read_refusal(refusal.kind, refusal.text)
