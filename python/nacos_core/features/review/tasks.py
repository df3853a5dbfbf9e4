"""Applies scheduled requests and deletes old ones. The leader proposes it; a repeated command has no effect."""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.errors import NacosCoreError
from nacos_core.features.accounts.external import LDAP, OIDC
from nacos_core.features.review.commands import RunDueRequest
from nacos_core.features.review.state import Request, Reviews

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Proposer
    from nacos_core.server.context import Context

CLOCK_CHECK_SECONDS: Final = 60.0
"""Longest sleep while a request exists, because the wall clock may be set."""
DUE_RETRY_SECONDS: Final = 1.0

_logger = logging.getLogger(__name__)


async def run_schedule(context: "Context", writes: "Proposer", is_leader: Callable[[], bool]) -> None:
    """Run until cancelled. Without requests it needs no timer."""
    reviews = context.state[Reviews]
    await context.cluster.wait_resumed()
    while True:
        changed = trio.Event()
        reviews.on_change = changed.set
        request = reviews.next_due()
        if request is None:
            await changed.wait()
            continue
        seconds = (request.due_ms - context.wall_clock()) / 1000
        if seconds <= 0 and is_leader():
            try:
                stage = await writes.apply(RunDueRequest(request.id, _find_lost_reviewer(context, request)))
            except NacosCoreError as error:
                _logger.debug("cannot apply request %d now: %s", request.id, error)
            else:
                if stage and context.auditor is not None:
                    detail = stage if stage != "open" else (reviews.get(request.id) or request).comment
                    context.auditor.note(None, "review.due", f"request {request.id}", str(detail))
                    for action, object, detail in request.describe_edits() if stage == "applied" else ():
                        context.auditor.note(None, action, object, detail)
        with trio.move_on_after(min(seconds, CLOCK_CHECK_SECONDS) if seconds > 0 else DUE_RETRY_SECONDS):
            await changed.wait()


def _find_lost_reviewer(context: "Context", request: Request) -> str:
    """Return the reviewer if that user may no longer approve. Only a login shows the rights of an external user."""
    user, denial_reason = request.reviewer, context.hub.access.denial_reason
    if request.stage != "scheduled" or context.authenticator is None or user.startswith((f"{OIDC} ", f"{LDAP} ")):
        return ""
    return user if any(denial_reason(user, "w", "config", *each.key) for each in request.edits) else ""
