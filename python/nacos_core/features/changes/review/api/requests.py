"""Endpoints that show and decide requests (reference/review.md). The routes that write configurations open them."""

from collections.abc import Callable
from typing import Final, get_args

import msgspec

from nacos_core.common.wording import Parameter
from nacos_core.domain.config.rules import read_message
from nacos_core.domain.rollouts.checks import Checks
from nacos_core.errors import CasMismatch, CommandRefused, ConfigRefused, Denied, NacosCoreError, OverQuota
from nacos_core.features.accounts.external import LDAP, OIDC
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.changes.review import differences
from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.api.gate import check_not_early, check_references
from nacos_core.features.changes.review.api.later_rights import find_author_obstacle, find_exempt_namespaces
from nacos_core.features.changes.review.api.viewers import build_viewer
from nacos_core.features.changes.review.api.wishes import check_time, require_user
from nacos_core.features.changes.review.commands.authoring import ReviseRequest, ScheduleRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest, RejectRequest, WithdrawRequest
from nacos_core.features.changes.review.edits import find_running
from nacos_core.features.changes.review.planned import settle
from nacos_core.features.changes.review.state import PENDING, Request, Reviews
from nacos_core.features.changes.review.used_values import show_values
from nacos_core.features.changes.review.visibility import Viewer, find_own_edits
from nacos_core.features.changes.rollouts.commands import StartChangeRollout, StartCheckedRollout, StartRollout
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import RollbackConfig
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.templates.extractions import find_suspect
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Result, Unapplied
from nacos_core.results.reviews import RequestedSteps, ReviewRequest, ShownRequest, Stage
from nacos_core.server.authorization import ANY, REFUSED, config_reader, is_administrator, may
from nacos_core.server.authorization import Action as Right
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import GET, POST, PUT, endpoint
from nacos_core.server.forecasts import Outdated
from nacos_core.server.numbers import PAGE_NO, PAGE_SIZE, integer
from nacos_core.server.parameters import ALWAYS, Parameters, flag, optional_flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, NOT_FOUND

APPROVALS_COUNT_MAX: Final = 100
"""How often the approval of a request for keys is tried while changes of other keys come first."""

_ID: Final = integer("id", "Number of the request.", required=ALWAYS)
_COMMENT: Final = text("comment", "Comment for the author.")
_READ: Final[int | None] = integer("revision", "Only if the request still has this revision.", default=None)
_STAGES: Final = get_args(Stage)


def _paths(end: str = "") -> tuple[str, str]:
    return f"/nacos/v3/admin/review/request{end}", f"/nacos/v3/console/review/request{end}"


class FoundRequests(msgspec.Struct, rename="camel"):
    """A page of requests, the newest first."""

    total_count: int
    page_items: list[ReviewRequest]


class FindRequests(Parameters):
    namespace: str = text("namespaceId", "Only requests that change this namespace (default: all).", strip=True)
    state: str = text("state", f"pending (default), all, or one of {', '.join(_STAGES)}.", default="pending")
    is_waiting: bool = flag("waiting", "Only requests that this user can approve now, or must renew as their author.")
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE


@endpoint(GET(*_paths("/list")), access="identity", response=FoundRequests)
async def list_requests(call: Call, asked: FindRequests) -> FoundRequests:
    """Return the requests whose configurations the user may view. Only authors and administrators see drafts."""
    stages = {"pending": PENDING, "all": _STAGES}.get(asked.state, (asked.state,))
    if stages[0] not in _STAGES:
        raise ConfigRefused(f"parameter 'state' must be pending, all, or one of {', '.join(_STAGES)}")
    found, first = FoundRequests(0, []), (asked.page_no - 1) * asked.page_size

    def add(each: Request) -> None:
        is_wanted = each.stage in stages and asked.namespace in ("", *each.namespaces)
        if is_wanted and _viewer(call).may_see(each) and (not asked.is_waiting or _waits_for_user(call, each)):
            if 0 <= found.total_count - first < asked.page_size:
                found.page_items.append(_summarize(call, each))
            found.total_count += 1

    await call.context.background.for_each(call.context.state[Reviews], add)
    return found


class OneRequest(Parameters):
    id: int = _ID
    reveal: bool = flag("reveal", "Show secrets. This needs the right to read, and is audited.")


@endpoint(GET(*_paths()), access="permission", response=ShownRequest, statuses=(404,))
async def get_request(call: Call, asked: OneRequest) -> ShownRequest:
    """Return a request with its difference, in which secrets are hidden."""
    request = _find(call, asked.id, "r")
    if asked.reveal:
        if not _may_all(call, request, "r"):
            raise Denied(f"{REFUSED} Secrets are revealed only to users who may read these configurations.")
        for _, *entry in request.describe_edits():
            call.note("config.reveal", *entry)
    summary, why = _summarize(call, request), _find_why_not_reviewer(call, request)
    changes, values = [], call.context.state[Values]
    own = {
        reference_of(*it.key[::2]): "secret" in it.after.fields for it in request.edits if it.is_of_value and it.after
    }
    for each, releases in zip(request.edits, find_running(call.context.hub.configs, request.edits), strict=True):
        if each.action != "value.fill":
            known = values.secret_texts(each.key[0])
            changes.append(await call.compute(differences.measure(each), differences.show, each, asked.reveal, known))
            reads = all(may(call.context, call.request, action, "config", each.key) for action in ("r", "w"))
            changes[-1].used_values = show_values(
                values, settle(call.context.state[ChangeStore], each), own, reads=reads
            )
        elif _viewer(call).may_view(each):
            changes.append(differences.show(each, reveals=True))
        else:
            continue
        if request.stage in PENDING:
            changes[-1].running_releases = releases
    commands, notes = call.context.state[Reviews].decode(request) if request.notes else [], request.notes
    for undo in (it for it in commands if isinstance(it, ApplyChanges)):  # the stored note has another id
        notes = [note.replace(undo.describe()[1], undo.describe_in(call.context.state)[1]) for note in notes]
    return ShownRequest(summary, changes, notes, why, _find_plan(commands))


def _find_plan(commands: list[Command]) -> RequestedSteps | None:
    for each in commands:
        if isinstance(each, StartRollout | StartChangeRollout):
            checks = each.checks if isinstance(each, StartCheckedRollout | StartChangeRollout) else Checks()
            targets = [checks.show(kind) for kind in checks.kinds]
            return RequestedSteps(each.steps, each.pause_seconds, each.tolerance_percent, targets)
    return None


class Revision(Parameters):
    id: int = _ID
    revision: int | None = _READ
    message: str = text("changeMessage", "New message (default: unchanged).")
    at_ms: int | None = integer(
        "scheduledTime", "Milliseconds since 1970; 0: when it is approved (default: unchanged).", default=None
    )
    is_draft: bool | None = optional_flag("draft", "False asks for the review of a draft (default: unchanged).")
    renews: bool = flag("renew", "Make the present state of its configurations and values its base.")
    is_unreviewed: bool | None = optional_flag(
        "withoutReview", "Apply it at its time without an approval, if no protection needs one (default: unchanged)."
    )


@endpoint(PUT(*_paths()), access="permission", response=ReviewRequest, statuses=(404, 409), has_forecast=True)
async def revise_request(call: Call, asked: Revision) -> Deferred:
    """Change, submit or renew a pending request of the user. It then needs a new approval, if it needs one at all."""
    context = call.context
    request, user = await _find_latest(call, asked.id, asked.revision, needs_user=False)
    is_unreviewed = request.is_unreviewed and not asked.is_draft if asked.is_unreviewed is None else asked.is_unreviewed
    if context.authenticator is None and is_unreviewed:
        user = request.author
    elif require_user(context, call.request) != request.author or not _may_all(call, request, "r", "w"):
        raise Denied(f"{REFUSED} Only its author changes a request, with the right to write its configurations.")
    check_time(context, asked.at_ms)
    await context.own(KeyFollower).follow_one(request.id)
    timed = request if asked.at_ms is None else msgspec.structs.replace(request, at_ms=asked.at_ms)
    await _check_later(call, timed)
    if asked.renews:
        commands = context.state[Reviews].decode(request)
        await check_references(context, call.request, commands)
        await _check_rollbacks(call, request, commands)
    is_draft = request.stage == "draft" if asked.is_draft is None else asked.is_draft
    message = read_message(asked.message)
    command = ReviseRequest(
        request.id, user, request.revision, message=message, at_ms=asked.at_ms, is_draft=is_draft, renews=asked.renews
    )
    if not is_unreviewed:
        return _propose(call, request, command)
    at_ms = request.at_ms if asked.at_ms is None else asked.at_ms
    if asked.is_draft or at_ms <= context.log_clock.agreed_ms():
        raise ConfigRefused("a change without a review is no draft, and needs a 'scheduledTime' in the future")
    if not asked.renews and context.state[Reviews].is_stale(request):
        why = context.state[Reviews].explain_stale(request, f"the base of {_id_of(call, request)}")
        raise RequestError(409, CONFLICT, f"{why}: renew it, or withdraw it and repeat its operation")
    draft = msgspec.structs.replace(command, at_ms=at_ms, is_draft=True)
    return _propose(call, request, ScheduleRequest(draft, find_exempt_namespaces(context, user)))


async def _check_rollbacks(call: Call, request: Request, commands: list[Command]) -> None:
    """Raise ``ConfigRefused`` for a rollback that would undo an extraction of values, which may be newer than it."""
    state = call.context.state
    for each in commands:
        event = state.hub.configs.history_event(each.event_id) if isinstance(each, RollbackConfig) else None
        if event is not None and (suspect := find_suspect(state, event, may_read=True)):
            into = Parameter("request", _id_of(call, request))
            remedy = t"repeat the rollback with {Parameter('values', False)} and {into}"
            await call.compute(len(event.config.content), suspect.check, remedy)


class Approval(Parameters):
    id: int = _ID
    revision: int = integer("revision", "Revision that the user has read.", required=ALWAYS)
    comment: str = _COMMENT


@endpoint(
    POST(*_paths("/approve")), access="permission", response=ReviewRequest, statuses=(404, 409), has_forecast=True
)
async def approve_request(call: Call, asked: Approval) -> Deferred | Unapplied:
    """Approve the request of another person. It is applied at once, or at its time."""
    request, user = await _find_latest(call, asked.id)
    if why := _find_why_not_reviewer(call, request):
        raise Denied(f"{REFUSED} User '{user}' cannot approve {_id_of(call, request)}: {why}.")
    if asked.revision > request.revision:  # the rights were checked for the known one
        raise RequestError(409, CONFLICT, f"{_id_of(call, request)} has no revision {asked.revision}")
    check_not_early(call.context, request.at_ms)
    if request.stage == "open" and (why := find_author_obstacle(call.context, request)):
        raise RequestError(409, CONFLICT, f"{_id_of(call, request)} cannot be approved: {why}")

    def record(stage: Result) -> None:
        if stage == "applied":
            for entry in request.describe_edits():
                call.note(*entry)

    await _check_later(call, request)
    approval = ApproveRequest(request.id, user, asked.revision, read_message(asked.comment))
    if not request.keyed:
        return _propose(call, request, approval, record)
    if isinstance(result := await _approve_keys(call, approval), Unapplied):
        return result
    _when_decided(call, request, record)(result)
    return DEFERRED


async def _approve_keys(call: Call, approval: ApproveRequest) -> Result | Unapplied:
    """Approve a request for keys on its latest base. Repeat that while changes of other keys come first."""
    for _ in range(APPROVALS_COUNT_MAX):
        try:
            await call.context.own(KeyFollower).follow_one(approval.id)
            return await call.context.writes.apply(approval, call.request)
        except CasMismatch:
            continue
        except NacosCoreError as error:
            return error.with_traceback(None)
    return CommandRefused(f"changes of other keys came first {APPROVALS_COUNT_MAX} times: approve it again")


async def _check_later(call: Call, request: Request) -> None:
    """Refuse to give a request a place before a change of keys that it would outdate."""
    if request.stage in PENDING and request.at_ms > call.context.log_clock():
        try:
            await call.context.own(KeyFollower).check_later(request)
        except CommandRefused as error:
            raise RequestError(409, CONFLICT, error) from None


class Closing(Parameters):
    id: int = _ID
    revision: int | None = _READ
    comment: str = _COMMENT


@endpoint(POST(*_paths("/reject")), access="permission", response=ReviewRequest, statuses=(404, 409), has_forecast=True)
async def reject_request(call: Call, asked: Closing) -> Deferred:
    """Reject an open or scheduled request. This needs the right to write its configurations."""
    request, user = await _find_latest(call, asked.id, asked.revision)
    if not _may_all(call, request, "w"):
        raise Denied(f"{REFUSED} User '{user}' may not write the configurations of {_id_of(call, request)}.")
    return _propose(call, request, RejectRequest(request.id, user, request.revision, read_message(asked.comment)))


@endpoint(
    POST(*_paths("/withdraw")), access="permission", response=ReviewRequest, statuses=(404, 409), has_forecast=True
)
async def withdraw_request(call: Call, asked: Closing) -> Deferred:
    """Withdraw a pending request, as its author or an administrator. Without authentication, anybody may."""
    request, user = await _find_latest(call, asked.id, asked.revision, needs_user=False)
    if call.context.authenticator is not None and user != request.author and not _is_administrator(call):
        raise Denied(f"{REFUSED} Only its author or an administrator withdraws a request.")
    return _propose(call, request, WithdrawRequest(request.id, user, request.revision, read_message(asked.comment)))


def _propose(
    call: Call, request: Request, command: Command, record: Callable[[Result], None] = lambda _: None
) -> Deferred:
    call.context.writes.propose(command, _when_decided(call, request, record), call.request, call.answer)
    return DEFERRED


def _when_decided(call: Call, request: Request, record: Callable[[Result], None]) -> Callable[[Result], None]:
    """Return the callback that answers with the result of a command for a request."""

    def show(outcome: Result) -> ReviewRequest:
        record(outcome)
        now = call.context.state[Reviews].get(request.id)
        return _summarize(call, now or msgspec.structs.replace(request, stage="withdrawn"))  # a deleted draft

    def explain(error: NacosCoreError) -> Exception:
        if isinstance(error, OverQuota):
            namespace = request.namespaces[0] if len(request.namespaces) == 1 else ANY
            return hide_usage(config_reader(call.context, call.request), namespace, error)
        if isinstance(error, CasMismatch):
            remedy = t"{request.author} must repeat its operation with {Parameter('request', _id_of(call, request))}"
            return RequestError(409, CONFLICT, t"the base of {_id_of(call, request)} has changed: {remedy}")
        if isinstance(error, CommandRefused):
            return RequestError(409, CONFLICT, error)
        return error

    return call.when_done(show, explain)


def _find(call: Call, id: int, action: Right) -> Request:
    """Return a request that the user may see. Others cannot tell it from one that does not exist."""
    request = call.context.state[Reviews].get(id)
    if request is not None and _viewer(call).may_see(request):
        return request
    if may(call.context, call.request, action, "config", (ANY, ANY, ANY)):
        raise RequestError(404, NOT_FOUND, f"there is no request {id}")
    raise Denied(f"{REFUSED} There is no request {id} that user '{call.request.user}' may see.")


async def _find_latest(
    call: Call, id: int, revision: int | None = None, *, needs_user: bool = True
) -> tuple[Request, str]:
    """Return a request and the user. Unless ``needs_user``, the user is empty while authentication is off."""
    user = require_user(call.context, call.request) if needs_user or call.context.authenticator is not None else ""
    await call.context.writes.confirm()
    request = _find(call, id, "w")
    if revision is not None and (revision != request.revision or request.stage not in PENDING):
        raise Outdated(f"{_id_of(call, request)} is {request.stage}, with revision {request.revision}: read it again")
    return request, user


def _id_of(call: Call, request: Request) -> str:
    return call.context.state[ChangeStore].find_id(request.name)


def _is_administrator(call: Call) -> bool:
    return is_administrator(call.context, call.request)


def _viewer(call: Call) -> Viewer:
    return build_viewer(call.context, call.request)


def _may_all(call: Call, request: Request, *actions: Right) -> bool:
    return all(
        may(call.context, call.request, action, each.permission_kind, each.permission_key)
        for each in find_own_edits(request, call.request.user)
        for action in actions
    )


def _find_why_not_reviewer(call: Call, request: Request) -> str:
    user = call.request.user
    if user is None:
        return "the server does not know its users"
    if call.context.state[Accounts].tokens.role_of(user) is not None:
        return "an access token is not a person"
    if _plain_name(user) == _plain_name(request.person):
        return "a second person must do that" + (
            "" if request.person == request.author else ", not the token's creator"
        )
    if not request.person and _is_administrator(call):
        return (
            f"{request.author} was created before any namespace was protected, so each administrator may be its "
            "owner; ask another user, or create the token again"
        )
    return "" if _may_all(call, request, "r", "w") else "that needs the right to read and write all its configurations"


def _waits_for_user(call: Call, request: Request) -> bool:
    if request.stage in ("open", "scheduled") and call.context.state[Reviews].is_stale(request):
        return request.author == call.request.user
    return request.stage == "open" and not _find_why_not_reviewer(call, request)


def _plain_name(user: str) -> str:
    """Return the same for a stored user and for an external one of that name. Directories ignore the case."""
    return user.removeprefix(f"{OIDC} ").removeprefix(f"{LDAP} ").strip().casefold()


def _summarize(call: Call, request: Request) -> ReviewRequest:
    return ReviewRequest(
        request.id,
        request.revision,
        state=request.stage,
        is_stale=call.context.state[Reviews].is_stale(request),
        user=request.author,
        message=request.message,
        namespaces=request.namespaces,
        first_data_id=request.edits[0].key[2],
        changes_count=len(request.edits),
        create_time=request.created_ms,
        modify_time=request.changed_ms,
        scheduled_time=request.at_ms,
        reviewer=request.reviewer,
        comment=request.comment,
        change_id=_id_of(call, request),
    )
