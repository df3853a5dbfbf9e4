"""Applies scheduled requests and deletes old ones. The leader proposes it; a repeated command has no effect."""

import logging
from collections.abc import Callable
from typing import Final

import trio

from nacos_core.errors import NacosCoreError
from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.api.later_rights import (
    find_author_obstacle,
    find_exempt_namespaces,
    find_lost_reviewer,
)
from nacos_core.features.changes.review.commands.decisions import REQUEST_LATE_MS_MAX, RunCheckedRequest, RunDueRequest
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.replication.proposals import Proposer
from nacos_core.server.context import Context

CLOCK_CHECK_SECONDS: Final = 60.0
"""Longest sleep while a request exists, because the time may be corrected."""
DUE_RETRY_SECONDS: Final = 1.0

_logger = logging.getLogger(__name__)


async def run_schedule(context: Context, writes: Proposer, is_leader: Callable[[], bool]) -> None:
    """Run until cancelled. Without requests it needs no timer."""
    reviews, clock = context.state[Reviews], context.log_clock
    await context.cluster.wait_resumed()
    while True:
        changed = trio.Event()
        reviews.on_change = changed.set
        schedule_ms, deletion_ms = clock.schedule_ms(), clock.deletion_ms()
        request = reviews.next_due(schedule_ms - deletion_ms)
        if request is None:
            await changed.wait()
            continue
        seconds = (request.due_ms - (schedule_ms if request.stage == "scheduled" else deletion_ms)) / 1000
        # A log that is this far ahead would take the request for missed. It waits for the correction.
        if seconds <= 0 and is_leader() and clock() - clock.agreed_ms() < REQUEST_LATE_MS_MAX // 2:
            try:
                if request.stage == "scheduled":
                    await context.own(KeyFollower).follow_one(request.id)
                stage = await writes.apply(_build_run(context, reviews.get(request.id) or request))
            except NacosCoreError as error:
                _logger.debug("cannot apply request %d now: %s", request.id, error)
            else:
                if stage and context.auditor is not None:
                    detail = stage if stage != "open" else (reviews.get(request.id) or request).comment
                    context.auditor.note(None, "review.due", request.name, str(detail))
                    if stage == "applied":
                        for entry in request.describe_edits():
                            context.auditor.note(None, *entry)
        with trio.move_on_after(min(seconds, CLOCK_CHECK_SECONDS) if seconds > 0 else DUE_RETRY_SECONDS):
            await changed.wait()


def _build_run(context: Context, request: Request) -> RunDueRequest:
    if request.stage != "scheduled":
        return RunDueRequest(request.id)
    lost_reviewer, obstacle = find_lost_reviewer(context, request), find_author_obstacle(context, request)
    if not obstacle and not request.is_unreviewed:
        return RunDueRequest(request.id, lost_reviewer)
    exempt = find_exempt_namespaces(context, request.author)
    return RunCheckedRequest(request.id, lost_reviewer, obstacle, exempt, request.reviewer)
