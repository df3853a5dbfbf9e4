"""Lets a request wait until the leader has confirmed the data of this member (docs/reference/clusters.md).

Only a request with ``CONFIRM_HEADER`` waits. Its handler has not run when it is refused, so the sender may repeat
even a write at another member.
"""

from collections.abc import Callable
from typing import Final

import trio

from nacos_core.common.names import ERROR_HEADER, UNCONFIRMED_KIND
from nacos_core.errors import NacosCoreError
from nacos_core.server import responses
from nacos_core.server.call import DEFERRED, Call
from nacos_core.server.context import Context
from nacos_core.server.readiness.troubles import makes_out_of_date
from nacos_core.server.responses import Reply

_STEP_SECONDS: Final = 0.02
_STEPS_COUNT: Final = 150
"""Together they outlast the wait of Raft, which never ends while a test has stopped the clock."""
_NO_LEADER: Final = "this member knows no leader"


def run_confirmed(call: Call, handle: Callable[[], None]) -> None:
    """Call ``handle`` once this member has all changes that were committed before, or refuse the request."""
    context, request = call.context, call.request

    async def wait() -> object:
        if reason := await _confirm(context):
            headers = (*responses.JSON, (ERROR_HEADER, UNCONFIRMED_KIND))
            return Reply(503, headers, responses.failure(responses.SERVER_ERROR, reason))
        if context.hub.connections.is_awaited(request.connection, request.call):  # its sender may have given up
            handle()
            return DEFERRED
        return Reply(503, responses.JSON, responses.failure(responses.SERVER_ERROR, "the client has left"))

    if context.cluster.stands_alone:
        handle()
    else:
        call.start(wait, is_waiting=True)


async def _confirm(context: Context) -> str:
    """Return why the data is not confirmed; empty if it is. Without a leader, another member may answer sooner."""
    if not context.cluster.leader_id:
        return next((each.text for each in context.standing.troubles() if makes_out_of_date(each)), _NO_LEADER)
    reason = "the leader has not answered"

    async def limit() -> None:
        for _ in range(_STEPS_COUNT):
            await context.background.pause(_STEP_SECONDS)
        nursery.cancel_scope.cancel()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(limit)
        try:
            await context.writes.confirm()
            reason = ""
        except NacosCoreError as error:
            reason = str(error)
        nursery.cancel_scope.cancel()
    return reason
