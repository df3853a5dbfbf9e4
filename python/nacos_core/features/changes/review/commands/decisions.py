"""Commands that decide on a request: those of people, and those of the leader when its time has come."""

from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from nacos_core.common.diagnostics import refusal
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.bases import check_due
from nacos_core.features.changes.review.commands.shared import (
    REQUESTS,
    check_revision,
    find_protected,
    find_refusal,
    find_request,
    find_stored_parts,
    publish_request,
)
from nacos_core.features.changes.review.conflicts import check_schedule
from nacos_core.features.changes.review.edits import ReviewCommand
from nacos_core.features.changes.review.planned import rebase
from nacos_core.features.changes.review.state import PENDING, Request, Reviews
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.limits import CHANGE_MESSAGE_CHARACTERS_MAX
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command, Incomplete, NotApplied, Parts, RawOutcome, Refusal
from nacos_core.results.reviews import Stage

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

REQUEST_LATE_MS_MAX: Final = 86_400_000
"""A scheduled request that is later than this needs a new approval: its state may come from an old backup."""


class _Decision(ReviewCommand, frozen=True):
    id: int
    user: str
    revision: int
    comment: str

    def parts(self, state: StateMachine) -> Parts:
        return (REQUESTS,)

    def describe(self) -> tuple[str, str]:
        return f"request-{self.id}", f"revision {self.revision}" + (f": {self.comment}" if self.comment else "")

    def _decide(self, state: StateMachine, stage: Stage, now_ms: int, allowed: tuple[str, ...]) -> Request:
        request = find_request(state, self.id, allowed)
        check_revision(state, request, self.revision)
        return replace(request, stage=stage, reviewer=self.user, comment=self.comment, changed_ms=now_ms)


class ApproveRequest(_Decision, frozen=True, tag="review.approve"):
    """Apply a revision of an open request, or schedule it if its time is in the future. The outcome is its stage."""

    need = "nothing"

    def parts(self, state: StateMachine) -> Parts:
        return find_stored_parts(state, self.id)

    def check(self, state: StateMachine, now_ms: int) -> Request:
        """Return the request as approved. Raise ``CommandRefused`` if its stage, base or time forbids that."""
        request = self._decide(state, "scheduled", now_ms, ("open",))
        if state[Reviews].is_stale(request, is_due=request.at_ms <= now_ms):
            why = state[Reviews].explain_stale(request, f"the base of {state[Reviews].show_id(request.id)}")
            raise CommandRefused(refusal("stale", f"{why}: {request.author} must renew it", author=request.author))
        if request.at_ms > now_ms:
            check_schedule(state, request, now_ms)
        return request

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        request = self.check(state, now_ms)
        if request.at_ms <= now_ms:
            if state[Reviews].list_behind(request, is_due=True):
                return Refusal("cas")
            return _carry_out(state, request, index, now_ms) or "applied"
        publish_request(state, request, "review.decided", f"was approved by {self.user} and is scheduled", now_ms)
        return "scheduled"


class RejectRequest(_Decision, frozen=True, tag="review.reject"):
    """Close an open or scheduled request without applying it."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        request = self._decide(state, "rejected", now_ms, ("open", "scheduled"))
        publish_request(state, request, "review.decided", f"was rejected by {self.user}", now_ms)
        return "rejected"


class WithdrawRequest(_Decision, frozen=True, tag="review.withdraw"):
    """Close a pending request without a review. Others do not learn of a draft, so that is deleted."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        request = self._decide(state, "withdrawn", now_ms, PENDING)
        if find_request(state, self.id, PENDING).stage == "draft":
            state[Reviews].delete(self.id)
        else:
            publish_request(state, request, "review.decided", f"was withdrawn by {self.user or 'somebody'}", now_ms)
        return "withdrawn"


class RunDueRequest(ReviewCommand, frozen=True, tag="review.due"):
    """Apply a scheduled request or delete an old one, if its time has come. The outcome is its stage, or empty."""

    need = "nothing"
    is_follow_up = True

    id: int
    lost_reviewer: str = ""
    """The reviewer, if the leader has found that this user no longer has the rights."""

    def parts(self, state: StateMachine) -> Parts:
        return find_stored_parts(state, self.id)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        reviews = state[Reviews]
        request = reviews.get(self.id)
        if request is None or request.due_ms > now_ms:
            return ""
        if request.stage != "scheduled":
            reviews.delete(self.id)
            return "deleted"
        if now_ms - request.at_ms > REQUEST_LATE_MS_MAX:
            why = "the cluster did not run at its time or in the following day"
        elif obstacle := self._find_obstacle(state, request):
            why = obstacle
        elif reviews.is_stale(request, is_due=True):
            why = reviews.explain_stale(request)
        elif reviews.list_behind(request, is_due=True):
            return ""  # the leader computes its content again, and then repeats this command
        elif not isinstance(outcome := _carry_out(state, request, index, now_ms), NotApplied):
            return outcome or "applied"
        elif outcome.kind.startswith("quota."):
            why = "a quota would be exceeded"
        else:
            why = outcome.text or "its base has changed"
        request = replace(request, stage="open", reviewer="", comment=f"not applied: {why}", changed_ms=now_ms)
        publish_request(
            state, request, "review.requested", f"needs a new approval, because it was {request.comment}", now_ms
        )
        return "open"

    def _find_obstacle(self, state: StateMachine, request: Request) -> str:
        if request.is_unreviewed:
            return "the rights of its author were not checked"
        return f"{request.reviewer} has lost the right to approve it" if self.lost_reviewer == request.reviewer else ""


class RunCheckedRequest(RunDueRequest, frozen=True, tag="review.due.checked"):
    """Apply a scheduled request, of which the leader has also checked the author."""

    obstacle: str = ""
    """The right that the author lacks."""
    exempt_namespaces: list[str] = msgspec.field(default_factory=list)
    """See ``ScheduleRequest``."""
    reviewer: str = ""

    def _find_obstacle(self, state: StateMachine, request: Request) -> str:
        if self.obstacle or not request.is_unreviewed:
            return self.obstacle or super()._find_obstacle(state, request)
        namespace = find_protected(state, state[Reviews].decode(request), self.exempt_namespaces)
        return namespace and f"namespace {namespace} is protected"


class ForgetRequests(Command, frozen=True, tag="requests.forget"):
    """Delete closed requests, because their memory is needed."""

    need = "nothing"

    ids: list[int]

    def parts(self, state: StateMachine) -> Parts:
        return (REQUESTS,)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        reviews = state[Reviews]
        for id in self.ids:
            if (request := reviews.get(id)) is not None and request.stage not in PENDING:
                reviews.delete(id)
        return None


def _carry_out(state: StateMachine, request: Request, index: int, now_ms: int) -> NotApplied | Incomplete | None:
    """Apply the commands of an approved request. Return the problem, if there was one."""
    try:
        check_due(state, request)
    except CommandRefused as error:
        return Refusal.of(error)
    commands = state[Reviews].decode(request)
    if request.at_ms and rules_of(state).builds_on_schedules:
        commands = [rebase(state, each) for each in commands]
    if refusal := find_refusal(state, commands):
        return refusal
    origin = request.describe_origin(state[ChangeStore].name_in_messages(request.name))
    message = {"message": request.message[: max(0, CHANGE_MESSAGE_CHARACTERS_MAX - len(origin))] + origin}
    incomplete = None
    for each in commands:
        command = replace(each, **message) if "message" in each.__struct_fields__ else each
        outcome = state.apply_command(command, index, now_ms)
        if isinstance(outcome, NotApplied):
            return outcome
        if isinstance(outcome, Incomplete):
            incomplete = outcome
    request = replace(request, stage="applied", changed_ms=now_ms)
    news = f"was approved by {request.reviewer} and applied" if request.reviewer else "was applied at its time"
    publish_request(state, request, "review.decided", news, now_ms)
    return incomplete


COMMANDS: Final = (
    ApproveRequest,
    RejectRequest,
    WithdrawRequest,
    RunDueRequest,
    RunCheckedRequest,
    ForgetRequests,
)
