"""The endpoint that releases the work which waits after a restore or a forced promotion."""

from nacos_core.common.wording import action, join
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.api.later_rights import (
    find_author_obstacle,
    find_exempt_namespaces,
    find_lost_reviewer,
)
from nacos_core.features.changes.review.commands.authoring import ReviseRequest, ScheduleRequest
from nacos_core.features.changes.review.commands.decisions import REQUEST_LATE_MS_MAX, ApproveRequest
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.rollouts.commands import ContinueRollout
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT


@endpoint(POST("/nacos/v3/admin/core/cluster/resume"), access="administrator", response=str, statuses=(409,))
async def resume_copy(call: Call) -> str:
    """End the pause of a restored cluster, and release the schedules and rollouts that a forced promotion holds."""
    context, state = call.context, call.context.state
    was_paused = await context.cluster.resume()
    if context.cluster.configuration.primary_site:
        await context.writes.confirm()  # this member may not know of the promotion yet
    held: list[Request | Rollout] = [*state[Reviews].list_held(), *state[Rollouts].list_held()]
    if was_paused or held:
        call.note("cluster.resume", "cluster")
    refusals = []
    for each in held:
        try:
            if isinstance(each, Request):
                await _schedule_again(call, each)
            else:
                await context.writes.apply(ContinueRollout(each.key, each.id, call.request.user), call.request)
        except CommandRefused as error:
            refusals.append(f"{state[ChangeStore].find_id(each.name)} stays held: {error}")
    if refusals:
        remedy = t"Renew, approve, schedule or withdraw each with {action('changes')}. Nothing else is held"
        raise RequestError(409, CONFLICT, join(". ", (*refusals, remedy)))
    return "ok"


async def _schedule_again(call: Call, request: Request) -> None:
    """Repeat the command that has scheduled a request. Raise ``CommandRefused`` if it may no longer be applied."""
    context = call.context
    if obstacle := _find_obstacle(context, request):
        raise CommandRefused(obstacle)
    if request.is_unreviewed:
        draft = ReviseRequest(request.id, request.author, request.revision, "", None, is_draft=True, renews=False)
        exempt_namespaces = find_exempt_namespaces(context, request.author)
        await context.writes.apply(ScheduleRequest(draft, exempt_namespaces), call.request)
        return
    approval = ApproveRequest(request.id, request.reviewer, request.revision, request.comment_before_hold)
    if await context.writes.apply(approval, call.request, is_forced=True) == "applied":
        for entry in request.describe_edits():
            call.note(*entry)


def _find_obstacle(context: Context, request: Request) -> str:
    reviews = context.state[Reviews]
    if context.log_clock() - request.at_ms > REQUEST_LATE_MS_MAX:
        return "it is more than a day late"
    if context.log_clock.schedule_ms() < request.at_ms <= context.log_clock():
        return "the clocks do not agree that its time has come"
    if reviews.is_stale(request):
        return reviews.explain_stale(request)
    if reviewer := find_lost_reviewer(context, request):
        return f"{reviewer} has lost the right to approve it"
    return find_author_obstacle(context, request)
