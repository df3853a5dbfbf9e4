"""The steps that only dry runs need, and the one that binds a write to its forecast.

A real write leaves conditions, quotas and fillings to the members, which check them in the order of the log. A dry run
never gets there, so it asks the same rules on this member.
"""

from collections.abc import Iterator, Sequence

from nacos_core.common.names import SEEN_HEADER, Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import read_refusal
from nacos_core.features.changes.review.commands.authoring import ReviseRequest, ScheduleRequest, find_own
from nacos_core.features.changes.review.commands.shared import find_refusal
from nacos_core.features.changes.review.edits import find_plain
from nacos_core.features.changes.review.meetings import changes_nothing
from nacos_core.features.changes.review.merging import check_conditions
from nacos_core.features.changes.review.survey import Items, Survey
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.config.change_sets import ApplyChanges, revision_of
from nacos_core.features.config.edits import ConfigEdit, OfConfig, check_fillings
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.config.releases import find_release
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import Command, digest_of, walk
from nacos_core.replication.state_machine import StateMachine
from nacos_core.results.meetings import ForeseenItem
from nacos_core.server.authorization import may, may_view
from nacos_core.server.context import Context, Request
from nacos_core.server.forecasts import CHANGED_SINCE, Outdated, is_forecast, read_seen
from nacos_core.server.review_terms import wants_review
from nacos_core.server.steps import Batch, Write


def is_direct_dry_run(pending: Write | Batch) -> bool:
    """Return whether ``refuse_as_members`` concerns a write. The gate does the same for those that it would store."""
    if isinstance(pending, Batch) or not pending.is_dry_run:
        return False
    return pending.request is not None and not wants_review(pending.request)


def refuse_as_members(state: StateMachine, writes: Sequence[Write]) -> Iterator[None]:
    """Raise the refusal that the members would give. This is a step of the stage ``validation``."""
    commands = [each.command.unwrap() for each in writes]
    revision = commands[0].change if isinstance(commands[0], ScheduleRequest) else commands[0]
    if isinstance(revision, ReviseRequest):
        revision.rebuild(state, find_own(state, revision.id, revision.user))
    check_stored(state, commands)
    for each in commands:
        if isinstance(each, StartChangeRollout):
            each.prepare(state)
        elif isinstance(each, ApplyChanges):
            yield from (None for _ in each.fill_all(state))


def has_forecast(pending: Write | Batch) -> bool:
    """Return whether a write asks for a forecast, or is bound to one."""
    if isinstance(pending, Batch):
        return pending.publications.has_header(SEEN_HEADER)
    return is_forecast(pending.request) or bool(read_seen(pending.request))


class Conclusion:
    """The step of the stage ``conclusion``."""

    def __init__(self, context: Context) -> None:
        self._context, self._state = context, context.state

    def check(self, writes: Sequence[Write]) -> Iterator[None]:
        """Give a forecast its items and its `seen`. Raise ``Outdated`` if a write is bound to another one."""
        request, findings = writes[0].request, writes[0].findings
        assert request is not None, "only requests pass this stage"
        if (draft := self._context.writes.receipts.find(request)) and draft.commands:  # its own earlier writes
            return
        items, states = Items(), list[object]()
        yield from self._read(request, writes, items, states)
        findings.seen = digest_of(states) or ""
        if not is_forecast(request):
            if findings.seen != read_seen(request):
                raise Outdated(CHANGED_SINCE)
            return
        # "Unchanged" would confirm a guess of the contents.
        may_compare = all(may(self._context, request, "r", "config", key) for key in items.keys if key[1])
        findings.is_unchanged &= may_compare and bool(items.written)
        found: list[ForeseenItem] = []
        yield from self._list_items(request, writes, items, found)
        findings.items = [it for it in found if may_view(self._context, request, (it.namespace, it.group, it.data_id))]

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


def check_stored(state: StateMachine, commands: list[Command], *, has_conditions: bool = True) -> None:
    """Raise the refusal that the members would give for conditions, values or quotas."""
    for each in commands:
        quota = each.find_quota_refusal(state.hub) if isinstance(each, ApplyChanges) else None
        if refusal := (check_conditions(state, each) if has_conditions else None) or quota:
            raise read_refusal(refusal.kind, refusal.text)
    check_fillings((each for each in commands if isinstance(each, ConfigEdit)), state)  # its error has a reason
    if refusal := find_refusal(state, commands):
        raise read_refusal(refusal.kind, refusal.text)
