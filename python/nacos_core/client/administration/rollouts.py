"""Starts a change in steps, and follows a change to its end (docs/reference/rollouts.md)."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final, TypeAlias

import anyio
import msgspec

from nacos_core.client.administration.notes import PENDING, warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote, encode
from nacos_core.client.administration.terms import AnyChange, Change
from nacos_core.client.answers import decode
from nacos_core.client.errors import ChangeFailed, NeedsPerson, NotFound, Unreachable
from nacos_core.common.wording import Parameter, action
from nacos_core.errors import OutcomeUnknown
from nacos_core.results.changes import ChangeRow
from nacos_core.results.reviews import ReviewRequest
from nacos_core.results.rollouts import RolloutStatus

Status: TypeAlias = ReviewRequest | RolloutStatus | ChangeRow

OUTAGE_SECONDS: Final = 120
"""How long a command that waits tries to reach a server, such as during a restart."""
ROLLOUT_PATH: Final = "/nacos/v3/admin/cs/rollout"
NOT_SUPPORTED: Final = t"nothing was changed, because this server has no {Parameter('steps')}: it is Nacos"
_REFRESH_SECONDS: Final = 0.5
REQUEST_PATH: Final = "/nacos/v3/admin/review/request"
_LISTED_COUNT: Final = 2000
"""More than a server keeps."""


async def start(remote: Remote, changes: dict[str, Any], **query: str) -> Change[Any]:
    """Start the rollout of a set of changes in the form of an apply."""
    body = msgspec.json.encode(changes | {"plan": remote.steps})
    query |= encode(changeMessage=remote.reason or None)
    return await _begin(remote, remote.admin.send_json(f"{CHANGE_PATH}/rollout", query, body))


async def start_undo(remote: Remote, id: str) -> Change[Any]:
    """Start the rollout that takes a change back."""
    form = encode(id=id, changeMessage=remote.reason or None, **remote.steps)
    return await _begin(remote, remote.admin.request("POST", f"{CHANGE_PATH}/undo/rollout", form))


async def _begin(remote: Remote, request: Awaitable[Any]) -> Change[Any]:
    try:
        started = await remote.lacking(NOT_SUPPORTED).explain(request)
    except OutcomeUnknown as error:
        raise OutcomeUnknown(t"{str(error).rstrip('.')}. {action('changes')} shows whether it has begun") from None
    warn(*started.get("warnings", ()))
    return msgspec.structs.replace(remote.conclude(None, started["changeId"]), state="running")


async def load(remote: Remote, key: dict[str, str] | None = None) -> list[RolloutStatus]:
    """Return all rollouts, or those that match the parameters of a key."""
    remote = remote.lacking("this server has no rollouts: it is Nacos")
    return await remote.get(f"{ROLLOUT_PATH}/list", list[RolloutStatus], **key or {"namespaceId": "*"})


async def steer(remote: Remote, number: int, order: str) -> RolloutStatus:
    """Let a rollout "pause", "continue" or "abort"."""
    return await remote.post(
        f"{ROLLOUT_PATH}/{order}", RolloutStatus, id=number, **_key_of(await _find(remote, number))
    )


async def _find(remote: Remote, number: int, key: dict[str, str] | None = None) -> RolloutStatus:
    for each in await load(remote, key):
        if each.id == number:
            return each
    raise NotFound(f"the server no longer knows rollout {number}")


def _key_of(rollout: RolloutStatus) -> dict[str, str]:
    return {"namespaceId": rollout.namespace, "groupName": rollout.group, "dataId": rollout.data_id}


async def refresh[Answer](read: Callable[[], Awaitable[Answer]]) -> Answer:
    """Wait a moment, and return the result of ``read``. Try again during an outage."""
    began_at = anyio.current_time()
    while True:
        await anyio.sleep(_REFRESH_SECONDS)
        try:
            return await read()
        except Unreachable, NotFound:  # a member that starts may not have applied the change yet
            if anyio.current_time() - began_at > OUTAGE_SECONDS:
                raise


async def read_status(remote: Remote, id: AnyChange) -> Status:
    """Return the request or the rollout of a change; the change itself if it has neither, or hides it."""
    change = (await remote.read_change(id)).change
    if change.state in PENDING:
        return await _find_pending(remote, change.request_id, change.namespaces[0]) or change
    rollouts = [] if change.rollout_id is None else await load(remote)
    return next((each for each in rollouts if each.id == change.rollout_id), change)


async def _find_pending(remote: Remote, number: int | None, namespace: str) -> ReviewRequest | None:
    """Return a pending request. Unlike a change, the list costs the server no question to other members."""
    page = await remote.send(
        "GET", f"{REQUEST_PATH}/list", namespaceId=namespace, state="pending", pageSize=_LISTED_COUNT
    )
    return next((each for each in decode(page["pageItems"], list[ReviewRequest]) if each.id == number), None)


async def follow(remote: Remote, status: Status, progress: Callable[[Status], object] | None) -> None:
    """Report each new status until a change is done. Raise ``ChangeFailed`` or ``NeedsPerson`` otherwise."""
    reported = None
    while True:
        if progress and status != reported:
            progress(reported := status)
        if status.state in ("done", "finished"):
            return
        _check(status)
        status = await refresh(partial(_read_again, remote, status))


def _check(status: Status) -> None:
    reason = status.comment if isinstance(status, ReviewRequest) else status.reason
    text = f"{status.change_id} is {status.state}" + (f": {reason}" if reason else "")
    if status.state in ("taken-back", "aborted", "rejected", "withdrawn"):
        raise ChangeFailed(text)
    if isinstance(status, ReviewRequest) and status.is_stale:
        raise NeedsPerson(f"{status.change_id} is outdated: withdraw it, and repeat its operation")
    has_missed_time = status.state == "open" and reason
    if has_missed_time or status.state in ("waiting", "draft"):
        raise NeedsPerson(text)


async def _read_again(remote: Remote, status: Status) -> Status:
    if isinstance(status, RolloutStatus):
        return await _find(remote, status.id, _key_of(status))
    if isinstance(status, ReviewRequest) and (request := await _find_pending(remote, status.id, status.namespaces[0])):
        return request
    return await read_status(remote, status.change_id)
