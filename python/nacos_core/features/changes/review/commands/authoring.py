"""Commands by which an author stores, revises or schedules a request."""

from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from nacos_core.common.diagnostics import refusal
from nacos_core.common.wording import Parameter
from nacos_core.errors import CommandRefused
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.state import Resources
from nacos_core.features.changes.review.bases import Base, check_bases, check_renewal
from nacos_core.features.changes.review.commands.shared import (
    REQUESTS,
    check_revision,
    find_person,
    find_protected,
    find_refusal,
    find_request,
    find_stored_parts,
    publish_request,
)
from nacos_core.features.changes.review.conflicts import check_schedule
from nacos_core.features.changes.review.edits import Edit, ReviewCommand, find_edits
from nacos_core.features.changes.review.merging import check_conditions, merge
from nacos_core.features.changes.review.resources import ResourceChange
from nacos_core.features.changes.review.state import PENDING, REVIEW, Keyed, Request, Reviews
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.transactions import Transaction
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command, Growth, Parts, RawOutcome, Refusal, encode, sum_growth
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class SaveRequest(ReviewCommand, frozen=True, tag="review.save"):
    """Store commands as a new request (``id`` 0), or in a pending one of the same author. The outcome is its id.

    There they replace the changes of the same configurations. An empty message and a time of None keep the old values.
    """

    id: int
    user: str
    message: str
    at_ms: int | None
    is_draft: bool
    changes: list[bytes]
    bases: tuple[Base, ...] = ()
    """Members of 0.5.0 ignore this field. So before ``Rules.knows_bases``, only the proposer checks the bases."""
    keyed: tuple[Keyed, ...] = ()
    """The edits of keys from which contents were computed. Before ``Rules.knows_bases``, the members forget them."""

    def parts(self, state: StateMachine) -> Parts:
        return REQUESTS, *map(state.decode_command, self.changes)

    def growth(self, state: StateMachine) -> Growth:
        new = [state.decode_command(each) for each in self.changes]
        edits_bytes = sum(each.bytes_count for each in find_edits(state, new))
        only_removes = not sum_growth(new, state).bytes_count
        return Growth(self.growth_by_size().bytes_count + edits_bytes, only_removes)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        new = [state.decode_command(each) for each in self.changes]
        old = self._find_or_create(state, now_ms)
        for each in new:
            if (refusal := check_conditions(state, each)) is not None:
                return refusal
        bases = self.bases if rules_of(state).knows_bases else ()
        if refusal := check_bases(state, _with_time(old, self), new, bases):
            return refusal
        commands, edits = merge(state, _with_time(old, self), new)
        replaced = {each.key for each in find_edits(state, new)} if old.computed_keys else set()
        computed = (set(old.computed_keys) - replaced) | {each.key for each in bases}
        old = replace(old, computed_keys=tuple(sorted(computed & {each.key for each in edits})))
        new_keyed = {each.key: each for each in self.keyed if bases}
        keyed = [*(each for each in old.keyed if each.key not in replaced), *new_keyed.values()]
        if any(each.before is None and each.key in new_keyed for each in edits):
            return Refusal("cas")  # the MD5 of its base also suits a configuration that was removed meanwhile
        old = replace(old, keyed=tuple(each for each in keyed if each.key in old.computed_keys))
        return find_refusal(state, commands) or _revise(state, old, self, commands, edits, now_ms)

    def _find_or_create(self, state: StateMachine, now_ms: int) -> Request:
        if self.id:
            return find_own(state, self.id, self.user)
        return Request(state[Reviews].last_id + 1, self.user, find_person(state, self.user), now_ms)


class SaveResourceRequest(SaveRequest, frozen=True, tag="review.save.ai"):
    """Store one ``ChangeResource`` as a request that shows the resource. It replaces a change of the same resource."""

    @property
    def _change(self) -> ChangeResource:
        return msgspec.msgpack.decode(self.changes[0], type=ChangeResource)

    def growth(self, state: StateMachine) -> Growth:
        change = self._change
        edits_bytes = sum(each.bytes_count for each in ResourceChange(state, change).list_edits())
        return Growth(self.growth_by_size().bytes_count + edits_bytes, not change.growth(state).bytes_count)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        old, command = self._find_or_create(state, now_ms), self._change
        for kept in state[Reviews].decode(old):
            if not isinstance(kept, ChangeResource) or kept.key != command.key:
                name = state[Reviews].show_id(old.id)
                raise CommandRefused(f"{name} is about another resource or configuration: open a new request")
        change = ResourceChange(state, command)
        if change.is_outdated:
            return Refusal("cas", "")
        edits = change.list_edits()
        if len(edits) == 1 and not change.concerns_clients():
            raise CommandRefused("there is nothing to review: clients would not notice this change")
        state[Resources].check(command.key, command.resource)
        return _revise(state, old, self, [command], edits, now_ms)


class ReviseRequest(ReviewCommand, frozen=True, tag="review.revise"):
    """Change message, time or stage of a pending request. ``renews`` makes the present state its base."""

    id: int
    user: str
    revision: int
    message: str
    at_ms: int | None
    is_draft: bool
    renews: bool

    def parts(self, state: StateMachine) -> Parts:
        return (REQUESTS,)

    def growth(self, state: StateMachine) -> Growth:
        request = state[Reviews].get(self.id)
        renewed_bytes = request.bytes_count if self.renews and request is not None else 0
        return Growth(self.growth_by_size().bytes_count + renewed_bytes)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        old = find_own(state, self.id, self.user)
        check_revision(state, old, self.revision)
        return _revise(state, old, self, *self.rebuild(state, old), now_ms)

    def rebuild(self, state: StateMachine, old: Request) -> tuple[list[Command], list[Edit]]:
        """Return the new commands and edits of the request. Raise ``CommandRefused`` if it cannot be renewed."""
        commands, edits = state[Reviews].decode(old), old.edits
        if self.renews:
            if not all(isinstance(each, ConfigEdit) for each in commands):
                name = state[Reviews].show_id(old.id)
                text = t"repeat its operation with {Parameter('request', name, query='reviewId')}"
                raise CommandRefused(refusal("not-renewable", t"{name} was computed from the old state: {text}"))
            commands, edits = merge(state, replace(_with_time(old, self), commands=[], edits=[]), commands)
            check_renewal(state, _with_time(old, self), edits)
        return commands, edits

    def describe(self) -> tuple[str, str]:
        time = None if self.at_ms is None else _describe_time(self.at_ms)
        named = ("draft" if self.is_draft else "open", "renewed" if self.renews else "", time, self.message)
        return f"request-{self.id}", ", ".join(filter(None, named))


class ScheduleRequest(ReviewCommand, frozen=True, tag="review.schedule"):
    """Store a request as approved for its time, unless a protection needs a second person. The outcome is its id."""

    change: SaveRequest | SaveResourceRequest | ReviseRequest
    """It stores a draft with a time."""
    exempt_namespaces: list[str]
    """The protected namespaces in which the author has an exempt role."""

    def parts(self, state: StateMachine) -> Parts:
        """Return the stored commands with a revision, because no approval will check them."""
        stored = find_stored_parts(state, self.change.id) if isinstance(self.change, ReviseRequest) else ()
        return self.change, *stored

    def growth(self, state: StateMachine) -> Growth:
        return self.change.growth(state)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        parts = (*find_stored_parts(state, self.change.id), *self.change.parts(state))
        if namespace := find_protected(state, parts, self.exempt_namespaces):
            remedy = t"request it with {REVIEW} and {Parameter('at', option='--at TIME', query='reviewAt')}"
            raise CommandRefused(t"namespace {namespace} is protected, so a second person must approve this: {remedy}")
        outcome = self.change.apply(state, index, now_ms)
        if isinstance(outcome, int):
            request = replace(find_request(state, outcome, PENDING), stage="scheduled")
            publish_request(state, request, "review.decided", "is scheduled without a review", now_ms)
        return outcome

    def describe(self) -> tuple[str, str]:
        return f"request-{self.change.id}", _describe_time(self.change.at_ms)


def find_own(state: StateMachine, id: int, user: str) -> Request:
    request = state[Reviews].get(id)
    if request is None or (request.author, request.person) != (user, find_person(state, user)):
        raise CommandRefused(f"{user} has no request {id}: only its author changes a request")
    return find_request(state, id, PENDING)


def _with_time(old: Request, asked: SaveRequest | ReviseRequest) -> Request:
    return old if asked.at_ms is None else replace(old, at_ms=asked.at_ms)


def _revise(
    state: StateMachine,
    old: Request,
    asked: SaveRequest | ReviseRequest,
    commands: list[Command],
    edits: list[Edit],
    now_ms: int,
) -> int:
    others = [each for each in commands if not isinstance(each, ConfigEdit)]
    others += [it for each in others if isinstance(each, Transaction) for it in each.others]
    if edits[0].resource_kind:  # its edit shows all that the command does
        others = []
    request = replace(
        _with_time(old, asked),
        changed_ms=now_ms,
        revision=old.revision + 1,
        stage="draft" if asked.is_draft else "open",
        message=asked.message or old.message,
        commands=list(map(encode, commands)),
        edits=edits,
        notes=[" ".join((str(each.__struct_config__.tag), *(each.describe() or ()))).strip() for each in others],
        reviewer="",
        comment="",
    )
    # ``ScheduleRequest`` stores a draft first, and could not refuse it afterwards.
    check_schedule(state, replace(request, stage="scheduled"), now_ms)
    if asked.is_draft or (old.stage == "open" and isinstance(asked, SaveRequest)):  # an action may add many changes
        state[Reviews].store(request)
    else:
        publish_request(state, request, "review.requested", "waits for review", now_ms)
    return request.id


def _describe_time(at_ms: int | None) -> str:
    return f"time {timestamp(at_ms)}" if at_ms else "no time"


COMMANDS: Final = (
    SaveRequest,
    SaveResourceRequest,
    ReviseRequest,
    ScheduleRequest,
)
