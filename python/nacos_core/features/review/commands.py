"""Commands of the log for protections and requests. Their handlers have checked the rights of the users."""

from typing import TYPE_CHECKING, Any, Final

import msgspec
from msgspec.structs import astuple, replace

from nacos_core.domain.config.rules import MESSAGE_CHARACTERS_MAX
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.commands import AddToken
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.state import Resources
from nacos_core.features.change_log.records import RECORDS_VERSION
from nacos_core.features.change_log.state import ChangeLog
from nacos_core.features.config import commands as config
from nacos_core.features.review.bases import Base, check_bases, check_due, check_renewal
from nacos_core.features.review.conflicts import check_schedule
from nacos_core.features.review.edits import Edit, ReviewCommand, find_edits
from nacos_core.features.review.merging import check_conditions, merge
from nacos_core.features.review.planned import PLANNED_VERSION, rebase
from nacos_core.features.review.resources import ResourceChange
from nacos_core.features.review.state import BASES_VERSION, PENDING, RESOURCES_VERSION, Protection, Request, Reviews
from nacos_core.features.webhooks.events import Event, EventType
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.replication.commands import (
    Command,
    Growth,
    Incomplete,
    NotApplied,
    Parts,
    RawOutcome,
    Refusal,
    ResourceKey,
    digest_of,
    encode,
    sum_growth,
)
from nacos_core.replication.versions import VersionState
from nacos_core.results.reviews import Stage

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

REQUEST_LATE_MS_MAX: Final = 86_400_000
"""A scheduled request that is later than this needs a new approval: its state may come from an old backup."""

_REQUESTS: Final = ResourceKey("request")


class Protect(ReviewCommand, frozen=True, tag="namespace.protect"):
    """Protect a namespace, or change its exemptions. None keeps a list."""

    need = "reserve"

    namespace: str
    roles: list[str] | None = None
    groups: list[str] | None = None

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("protection", self.namespace),)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        old = state[Reviews].protections.get(self.namespace) or Protection(self.namespace, [], [])
        roles, groups = (
            old.roles if self.roles is None else self.roles,
            old.groups if self.groups is None else self.groups,
        )
        state[Reviews].protect(Protection(self.namespace, roles, groups))
        return None

    def describe(self) -> tuple[str, str]:
        lists = (("roles", self.roles), ("groups", self.groups))
        named = [f"exempt {kind}: {', '.join(names) or 'none'}" for kind, names in lists if names is not None]
        return f"namespace {self.namespace}", "; ".join(named)

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        protection = state[Reviews].protections.get(self.namespace)
        return digest_of((protection, "ai") if self.namespace in state[Reviews].protected_registries else protection)


class ProtectWithAi(Protect, frozen=True, tag="namespace.protect.ai"):
    """Protect a namespace, and set whether that covers all resources of its AI registry."""

    min_version = RESOURCES_VERSION

    covers_ai: bool = True

    def for_older_members(self) -> Command | None:
        return None if self.covers_ai else Protect(self.namespace, self.roles, self.groups)  # it cannot be on yet

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        super().apply(state, index, now_ms)
        if self.covers_ai:
            state[Reviews].protected_registries.add(self.namespace)
        else:
            state[Reviews].protected_registries.discard(self.namespace)
        return None

    def describe(self) -> tuple[str, str]:
        object, exemptions = super().describe()
        return object, "; ".join(filter(None, (f"AI registry: {'on' if self.covers_ai else 'off'}", exemptions)))


class Unprotect(ReviewCommand, frozen=True, tag="namespace.unprotect"):
    """End the protection of a namespace."""

    need = "nothing"

    namespace: str

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("protection", self.namespace),)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return state[Reviews].unprotect(self.namespace)

    def was_refused(self, outcome: RawOutcome) -> bool:
        return outcome is False or super().was_refused(outcome)

    def describe(self) -> tuple[str, str]:
        return f"namespace {self.namespace}", ""


class UnprotectAndAnnounce(ReviewCommand, frozen=True, tag="namespace.unprotect.announced"):
    """End the protection of a namespace, and report that to webhooks."""

    min_version = 3
    need = "nothing"

    change: Unprotect
    user: str

    def parts(self, state: "StateMachine") -> Parts:
        return (self.change,)

    def unwrap(self) -> Command:
        return self.change

    def for_older_members(self) -> Command | None:
        return self.change

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        if outcome := self.change.apply(state, index, now_ms):
            namespace = self.change.namespace
            text = f"{self.user or 'Somebody'} ended the protection of namespace {namespace}: changes need no review."
            state[Webhooks].announce(Event("review.unprotected", now_ms, namespace, text, {"user": self.user}))
        return outcome

    def was_refused(self, outcome: RawOutcome) -> bool:
        return self.change.was_refused(outcome)


class Permit(ReviewCommand, frozen=True, tag="review.permit"):
    """Apply a command of a user who needs no review for it. Of an access token it records the creator."""

    user: str
    change: Any
    """A command; after decoding, the list of its fields."""

    def parts(self, state: "StateMachine") -> Parts:
        return (self._decode(state),)

    def _decode(self, state: "StateMachine") -> Command:
        return self.change if isinstance(self.change, Command) else state.decode_command(encode(self.change))

    def unwrap(self) -> Command:
        return self.change  # type: ignore[no-any-return]

    def for_older_members(self) -> Command | None:
        older = self.unwrap().for_older_members()
        return None if older is None else replace(self, change=older)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        command = self._decode(state)
        creator = find_person(state, self.user) if isinstance(command, AddToken) else ""
        outcome = state.apply_command(command, index, now_ms)
        if isinstance(command, AddToken) and outcome is None:
            known, creators = state[Reviews].token_creators, {}
            for each in state[Accounts].tokens:  # removed ones are forgotten
                if each.name == command.name or each.user in known:
                    creators[each.user] = (now_ms, creator) if each.name == command.name else known[each.user]
            state[Reviews].token_creators = creators
        return outcome


class Override(Permit, frozen=True, tag="review.override"):
    """Apply a command without the review that it needs, for a user who may override the protection."""

    best_version = RECORDS_VERSION

    reason: str

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        blocking = state[Reviews].find_blocking(self._decode(state))
        outcome = super().apply(state, index, now_ms)
        if isinstance(outcome, NotApplied):
            return outcome
        if blocking and state[ChangeLog].is_numbering:
            state[ChangeLog].note(is_override=True)
        for each in blocking:
            text = f"{self.user} changed namespace {each.namespace} without a review: {self.reason}"
            details: dict[str, str | int] = {"state": "overridden", "author": self.user, "message": self.reason}
            state[Webhooks].announce(Event("review.decided", now_ms, each.namespace, text, details))
        return outcome

    def describe(self) -> tuple[str, str]:
        return (self.unwrap().describe() or ("", ""))[0], self.reason


class SaveRequest(ReviewCommand, frozen=True, tag="review.save"):
    """Store commands as a new request (``id`` 0), or in a pending one of the same author. The outcome is its id.

    There they replace the changes of the same configurations. An empty message and a time of None keep the old values.
    """

    best_version = BASES_VERSION

    id: int
    user: str
    message: str
    at_ms: int | None
    is_draft: bool
    changes: list[bytes]
    bases: tuple[Base, ...] = ()
    """Members of 0.5.0 ignore this field. So before ``BASES_VERSION``, only the proposer checks the bases."""

    def parts(self, state: "StateMachine") -> Parts:
        return _REQUESTS, *map(state.decode_command, self.changes)

    def growth(self, state: "StateMachine") -> Growth:
        new = [state.decode_command(each) for each in self.changes]
        edits_bytes = sum(each.bytes_count for each in find_edits(state, new))
        only_removes = not sum_growth(new, state).bytes_count
        return Growth(self.growth_by_size().bytes_count + edits_bytes, only_removes)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        new = [state.decode_command(each) for each in self.changes]
        old = self._find_or_create(state, now_ms)
        for each in new:
            if (refusal := check_conditions(state, each)) is not None:
                return refusal
        bases = self.bases if state[VersionState].used >= BASES_VERSION else ()
        if refusal := check_bases(state, _with_time(old, self), new, bases):
            return refusal
        commands, edits = merge(state, _with_time(old, self), new)
        replaced = {each.key for each in find_edits(state, new)} if old.computed_keys else set()
        computed = (set(old.computed_keys) - replaced) | {each.key for each in bases}
        old = replace(old, computed_keys=tuple(sorted(computed & {each.key for each in edits})))
        return _find_refusal(state, commands) or _revise(state, old, self, commands, edits, now_ms)

    def _find_or_create(self, state: "StateMachine", now_ms: int) -> Request:
        if self.id:
            return _find_own(state, self.id, self.user)
        return Request(state[Reviews].last_id + 1, self.user, find_person(state, self.user), now_ms)


class SaveResourceRequest(SaveRequest, frozen=True, tag="review.save.ai"):
    """Store one ``ChangeResource`` as a request that shows the resource. It replaces a change of the same resource."""

    min_version = RESOURCES_VERSION

    @property
    def _change(self) -> ChangeResource:
        return msgspec.msgpack.decode(self.changes[0], type=ChangeResource)

    def for_older_members(self) -> Command | None:
        return None if self._change.transaction is None else SaveRequest(*astuple(self))  # it shows the configurations

    def growth(self, state: "StateMachine") -> Growth:
        change = self._change
        edits_bytes = sum(each.bytes_count for each in ResourceChange(state, change).list_edits())
        return Growth(self.growth_by_size().bytes_count + edits_bytes, not change.growth(state).bytes_count)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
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

    def parts(self, state: "StateMachine") -> Parts:
        return (_REQUESTS,)

    def growth(self, state: "StateMachine") -> Growth:
        request = state[Reviews].get(self.id)
        renewed_bytes = request.bytes_count if self.renews and request is not None else 0
        return Growth(self.growth_by_size().bytes_count + renewed_bytes)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        old = _find_own(state, self.id, self.user)
        _check_revision(state, old, self.revision)
        commands, edits = state[Reviews].decode(old), old.edits
        if self.renews:
            if not all(isinstance(each, config.ConfigEdit) for each in commands):
                name = state[Reviews].show_id(old.id)
                id = name if state[VersionState].used >= BASES_VERSION else old.id
                text = f"repeat its operation with the option --request {id}, or the parameter reviewId"
                raise CommandRefused(f"{name} was computed from the old state: {text}")
            commands, edits = merge(state, replace(_with_time(old, self), commands=[], edits=[]), commands)
            check_renewal(state, _with_time(old, self), edits)
        return _revise(state, old, self, commands, edits, now_ms)

    def describe(self) -> tuple[str, str]:
        time = None if self.at_ms is None else f"time {self.at_ms}"
        named = ("draft" if self.is_draft else "open", "renewed" if self.renews else "", time, self.message)
        return f"request {self.id}", ", ".join(filter(None, named))


class ScheduleRequest(ReviewCommand, frozen=True, tag="review.schedule"):
    """Store a request as approved for its time, unless a protection needs a second person. The outcome is its id."""

    min_version = 4

    change: SaveRequest | SaveResourceRequest | ReviseRequest
    """It stores a draft with a time."""
    exempt_namespaces: list[str]
    """The protected namespaces in which the author has an exempt role."""

    def parts(self, state: "StateMachine") -> Parts:
        """Return the stored commands with a revision, because no approval will check them."""
        stored = _find_stored_parts(state, self.change.id) if isinstance(self.change, ReviseRequest) else ()
        return self.change, *stored

    def growth(self, state: "StateMachine") -> Growth:
        return self.change.growth(state)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        parts = (*_find_stored_parts(state, self.change.id), *self.change.parts(state))
        if namespace := _find_protected(state, parts, self.exempt_namespaces):
            remedy = "request it with --review MESSAGE --at TIME, or with review=open and reviewAt"
            raise CommandRefused(f"namespace {namespace} is protected, so a second person must approve this: {remedy}")
        outcome = self.change.apply(state, index, now_ms)
        if isinstance(outcome, int):
            request = replace(_find(state, outcome, PENDING), stage="scheduled")
            _publish(state, request, "review.decided", "is scheduled without a review", now_ms)
        return outcome

    def describe(self) -> tuple[str, str]:
        return f"request {self.change.id}", f"time {self.change.at_ms}"


class _Decision(ReviewCommand, frozen=True):
    id: int
    user: str
    revision: int
    comment: str

    def parts(self, state: "StateMachine") -> Parts:
        return (_REQUESTS,)

    def describe(self) -> tuple[str, str]:
        return f"request {self.id}", f"revision {self.revision}" + (f": {self.comment}" if self.comment else "")

    def _decide(self, state: "StateMachine", stage: Stage, now_ms: int, allowed: tuple[str, ...]) -> Request:
        request = _find(state, self.id, allowed)
        _check_revision(state, request, self.revision)
        return replace(request, stage=stage, reviewer=self.user, comment=self.comment, changed_ms=now_ms)


class ApproveRequest(_Decision, frozen=True, tag="review.approve"):
    """Apply a revision of an open request, or schedule it if its time is in the future. The outcome is its stage."""

    need = "nothing"

    def parts(self, state: "StateMachine") -> Parts:
        return _find_stored_parts(state, self.id)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        request = self._decide(state, "scheduled", now_ms, ("open",))
        if state[Reviews].is_stale(request, is_due=request.at_ms <= now_ms):
            why = state[Reviews].explain_stale(request, f"the base of {state[Reviews].show_id(request.id)}")
            raise CommandRefused(f"{why}: {request.author} must renew it")
        if request.at_ms <= now_ms:
            return _carry_out(state, request, index, now_ms) or "applied"
        check_schedule(state, request, now_ms)
        _publish(state, request, "review.decided", f"was approved by {self.user} and is scheduled", now_ms)
        return "scheduled"


class RejectRequest(_Decision, frozen=True, tag="review.reject"):
    """Close an open or scheduled request without applying it."""

    need = "nothing"

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        request = self._decide(state, "rejected", now_ms, ("open", "scheduled"))
        _publish(state, request, "review.decided", f"was rejected by {self.user}", now_ms)
        return "rejected"


class WithdrawRequest(_Decision, frozen=True, tag="review.withdraw"):
    """Close a pending request without a review. Others do not learn of a draft, so that is deleted."""

    need = "nothing"

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        request = self._decide(state, "withdrawn", now_ms, PENDING)
        if _find(state, self.id, PENDING).stage == "draft":
            state[Reviews].delete(self.id)
        else:
            _publish(state, request, "review.decided", f"was withdrawn by {self.user or 'somebody'}", now_ms)
        return "withdrawn"


class RunDueRequest(ReviewCommand, frozen=True, tag="review.due"):
    """Apply a scheduled request or delete an old one, if its time has come. The outcome is its stage, or empty."""

    need = "nothing"
    is_follow_up = True

    id: int
    lost_reviewer: str = ""
    """The reviewer, if the leader has found that this user no longer has the rights."""

    def parts(self, state: "StateMachine") -> Parts:
        return _find_stored_parts(state, self.id)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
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
        elif not isinstance(outcome := _carry_out(state, request, index, now_ms), NotApplied):
            return outcome or "applied"
        elif outcome.kind.startswith("quota."):
            why = "a quota would be exceeded"
        else:
            why = outcome.text or "its base has changed"
        request = replace(request, stage="open", reviewer="", comment=f"not applied: {why}", changed_ms=now_ms)
        _publish(state, request, "review.requested", f"needs a new approval, because it was {request.comment}", now_ms)
        return "open"

    def _find_obstacle(self, state: "StateMachine", request: Request) -> str:
        if request.is_unreviewed:
            return "the rights of its author were not checked"
        return f"{request.reviewer} has lost the right to approve it" if self.lost_reviewer == request.reviewer else ""


class RunCheckedRequest(RunDueRequest, frozen=True, tag="review.due.checked"):
    """Apply a scheduled request, of which the leader has also checked the author."""

    min_version = 4

    obstacle: str = ""
    """The right that the author lacks."""
    exempt_namespaces: list[str] = msgspec.field(default_factory=list)
    """See ``ScheduleRequest``."""
    reviewer: str = ""

    def for_older_members(self) -> Command | None:
        return RunDueRequest(self.id, self.reviewer if self.obstacle else self.lost_reviewer)

    def _find_obstacle(self, state: "StateMachine", request: Request) -> str:
        if self.obstacle or not request.is_unreviewed:
            return self.obstacle or super()._find_obstacle(state, request)
        namespace = _find_protected(state, state[Reviews].decode(request), self.exempt_namespaces)
        return namespace and f"namespace {namespace} is protected"


class ForgetRequests(Command, frozen=True, tag="requests.forget"):
    """Delete closed requests, because their memory is needed."""

    min_version = 3
    need = "nothing"

    ids: list[int]

    def parts(self, state: "StateMachine") -> Parts:
        return (_REQUESTS,)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        reviews = state[Reviews]
        for id in self.ids:
            if (request := reviews.get(id)) is not None and request.stage not in PENDING:
                reviews.delete(id)
        return None


def _find_stored_parts(state: "StateMachine", id: int) -> Parts:
    request = state[Reviews].get(id)
    return (_REQUESTS,) if request is None else (_REQUESTS, *state[Reviews].decode(request))


def _find_protected(state: "StateMachine", parts: Parts, exempt_namespaces: list[str]) -> str:
    """Return a namespace whose protection demands a review of these commands; empty if there is none."""
    blocking = (it for each in parts if isinstance(each, Command) for it in state[Reviews].find_blocking(each))
    return next((each.namespace for each in blocking if each.namespace not in exempt_namespaces), "")


def find_person(state: "StateMachine", user: str) -> str:
    """Return the user, or the creator of an access token; empty if that is unknown."""
    token = next((each for each in state[Accounts].tokens if each.user == user), None)
    if token is None:
        return user
    created_ms, creator = state[Reviews].token_creators.get(user, (0, ""))
    return creator if created_ms == token.created_ms else ""


def _find(state: "StateMachine", id: int, allowed: tuple[str, ...]) -> Request:
    request = state[Reviews].get(id)
    if request is None:
        raise CommandRefused(f"there is no request {id}")
    if request.stage not in allowed:
        stage = "a draft" if request.stage == "draft" else request.stage
        raise CommandRefused(f"{state[Reviews].show_id(id)} is {stage}")
    return request


def _find_own(state: "StateMachine", id: int, user: str) -> Request:
    request = state[Reviews].get(id)
    if request is None or (request.author, request.person) != (user, find_person(state, user)):
        raise CommandRefused(f"{user} has no request {id}: only its author changes a request")
    return _find(state, id, PENDING)


def _check_revision(state: "StateMachine", request: Request, seen: int) -> None:
    if seen != request.revision:
        name = state[Reviews].show_id(request.id)
        raise CommandRefused(f"{name} has revision {request.revision}, not {seen}: read it again")


def _with_time(old: Request, asked: SaveRequest | ReviseRequest) -> Request:
    return old if asked.at_ms is None else replace(old, at_ms=asked.at_ms)


def _revise(
    state: "StateMachine",
    old: Request,
    asked: SaveRequest | ReviseRequest,
    commands: list[Command],
    edits: list[Edit],
    now_ms: int,
) -> int:
    others = [each for each in commands if not isinstance(each, config.ConfigEdit)]
    others += [it for each in others if isinstance(each, config.Transaction) for it in each.others]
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
        _publish(state, request, "review.requested", "waits for review", now_ms)
    return request.id


def _find_refusal(state: "StateMachine", commands: list[Command]) -> Refusal | None:
    """Return the refusal that one of the commands would get for a quota or for its values."""
    edits = [each.release if isinstance(each, config.WithGray) else each for each in commands]
    try:
        config.check_fillings((each for each in edits if isinstance(each, config.ConfigEdit)), state)
    except CommandRefused as error:
        return Refusal("refused", str(error))
    publications = [(*each.key, each.content) for each in commands if isinstance(each, config.PublishConfig)]
    refusal = state.hub.configs.check_quotas(publications)
    return None if refusal is None else Refusal(*refusal)


def _carry_out(state: "StateMachine", request: Request, index: int, now_ms: int) -> NotApplied | Incomplete | None:
    """Apply the commands of an approved request. Return the problem, if there was one."""
    try:
        check_due(state, request)
    except CommandRefused as error:
        return Refusal("refused", str(error))
    commands = state[Reviews].decode(request)
    if request.at_ms and state[VersionState].used >= PLANNED_VERSION:
        commands = [rebase(state, each) for each in commands]
    if refusal := _find_refusal(state, commands):
        return refusal
    origin = request.origin
    message = {"message": request.message[: max(0, MESSAGE_CHARACTERS_MAX - len(origin))] + origin}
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
    _publish(state, request, "review.decided", news, now_ms)
    return incomplete


def _publish(state: "StateMachine", request: Request, type: EventType, news: str, now_ms: int) -> None:
    """Store a request and announce that."""
    state[Reviews].store(request)
    details: dict[str, str | int] = {
        "id": request.id,
        "revision": request.revision,
        "state": request.stage,
        "author": request.author,
        "reviewer": request.reviewer,
        "message": request.message,
    }
    if state[ChangeLog].is_numbering:
        details["changeId"] = state[ChangeLog].identify()
    for namespace in request.namespaces:
        author = request.author and f" of {request.author}"
        text = f"Request {request.id}{author} for namespace {namespace} {news}: {request.message}"
        state[Webhooks].announce(Event(type, now_ms, namespace, text, details))


COMMANDS: Final = (
    Protect,
    ProtectWithAi,
    Unprotect,
    UnprotectAndAnnounce,
    Permit,
    Override,
    SaveRequest,
    SaveResourceRequest,
    ReviseRequest,
    ScheduleRequest,
    ApproveRequest,
    RejectRequest,
    WithdrawRequest,
    RunDueRequest,
    RunCheckedRequest,
    ForgetRequests,
)
