"""``client.changes``."""

from collections.abc import Callable, Sequence
from datetime import datetime
from functools import partial
from typing import Unpack

import anyio

from nacos_core.client.administration import effects, rollouts
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote, require_unprotected, to_ms
from nacos_core.client.administration.rollouts import REQUEST_PATH, Status
from nacos_core.client.administration.terms import AnyChange, Change, Force, Terms, id_of, submittable
from nacos_core.client.answers import decode
from nacos_core.client.errors import NotFound, ServerRefused, Unreachable
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.diagnostics import reword
from nacos_core.common.items import Items, Page
from nacos_core.common.meetings import list_conflicts
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.wording import Parameter
from nacos_core.errors import SettingsError
from nacos_core.results.changes import ChangeDetails, ChangeDifferences, ChangePage, ChangeRow, NewChange
from nacos_core.results.reviews import ReviewRequest, ShownRequest
from nacos_core.results.rollouts import RolloutStatus


class Changes:
    """The changes of configurations, values and instances in all namespaces, each with an id such as ``change-812``.

    In place of an id, each method takes any result that has a ``change_id``, such as that of a write or of ``list``.
    """

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    def list(
        self,
        *,
        namespace: str = "",
        data_id: str = "",
        group: str = DEFAULT_GROUP,
        since: datetime | None = None,
        until: datetime | None = None,
        user: str = "",
        name: str = "",
        kind: Sequence[str] = (),
        open_only: bool = False,
        with_clients: bool = False,
        with_keys: bool = False,
        page_size: int = 100,
    ) -> Items[ChangeRow]:
        """Iterate over the pending requests and active rollouts, and then over the other changes, newest first.

        Args:
            namespace: empty for all; with ``data_id``, for that of the client.
            data_id, group: only the changes of this configuration and of the values that it uses.
            user, name: a part of the name of the author or reviewer, and of the name of an item.
            kind: only these kinds of a ``ChangeRow``.
            with_clients: count who has received each change. The server asks all members for that.
            with_keys: name the changed keys of each listed configuration.
        """
        filters = {"namespaceId": namespace, "since": since, "until": until, "user": user, "name": name, "kind": kind}
        if data_id:
            filters |= {"namespaceId": namespace or self._remote.namespace, "groupName": group, "dataId": data_id}
        wanted = {**filters, "keys": with_keys}
        query = {"open": open_only, "clients": with_clients, **{field: it for field, it in wanted.items() if it}}

        async def read(position: str) -> Page[ChangeRow]:
            found = await self._remote.send(
                "GET", f"{CHANGE_PATH}/list", cursor=position or None, pageSize=page_size, **query
            )
            page = decode(found, ChangePage)
            if page.next is None and not open_only:
                effects.warn_of_reach(page, to_ms(since) if since else None)
            return Page(page.changes, page.next)

        return Items(read)

    async def get(self, id: AnyChange) -> ChangeDetails:
        """Return a change with its items, and whether it can be taken back."""
        found, reader = await self._remote.read_change(id), self._remote.reader
        found.objections = [reword(each, reader) for each in found.objections]
        if found.obstacle and found.obstacle.diagnostic:
            found.obstacle.text = reader.render(found.obstacle.diagnostic)
        return found

    async def diff(self, id: AnyChange) -> ChangeDifferences:
        """Return the difference of each item, with secrets masked."""
        return await self._remote.get(f"{CHANGE_PATH}/difference", ChangeDifferences, id=id_of(id))

    async def status(self, id: AnyChange) -> Status:
        """Return how far a change is: its request while it is pending, its rollout if it has steps, or else itself."""
        return await rollouts.read_status(self._remote, id)

    async def wait(
        self,
        change: AnyChange,
        *,
        progress: Callable[[Status], object] | None = None,
        timeout_seconds: float | None = None,
    ) -> None:
        """Follow a change through its review, its time and its steps. Return only if it has taken effect.

        Args:
            progress: gets each new ``status``.

        Raises:
            ChangeFailed: it was taken back, aborted, rejected or withdrawn.
            NeedsPerson: it is a draft or outdated, or a step has no evidence.
            TimeoutError: the time is over, and the change goes on.
            Unreachable: no server has answered for two minutes.
        """
        if isinstance(change, Change) and change.state in ("done", "unchanged"):
            return
        id = id_of(change)
        with anyio.fail_after(timeout_seconds):
            try:
                status = await self.status(change)
            except NotFound, Unreachable:
                if not isinstance(change, Change):
                    raise
                status = await rollouts.refresh(partial(self.status, id))  # it exists, so it has not failed
            await rollouts.follow(self._remote, status, progress)

    @submittable
    async def undo(self, id: AnyChange, *, dry_run: bool = False, **terms: Unpack[Terms]) -> Change[NewChange]:
        """Take a change back as a whole, by a new change. An active rollout is aborted instead, and keeps its id.

        The undo of a write that was ``unchanged`` is ``unchanged`` too.
        """
        remote = self._remote.on(terms, has_steps=True)
        if isinstance(id, Change) and id.state == "unchanged":
            return Change("", "unchanged")
        if dry_run and remote.steps:
            dry = Parameter("dry_run", True)
            raise SettingsError(t"{dry} changes nothing, and takes no steps: omit {dry} or {Parameter('steps')}")
        found = await remote.read_meant_change(id)
        id = found.change.change_id
        warn(*found.warnings)
        if dry_run:
            checked = await remote.post(
                f"{CHANGE_PATH}/undo", NewChange, id=id, changeMessage=remote.message, dryRun=True
            )
            require_unprotected(checked.refusal)
            checked.meetings = [reword(each, remote.reader) for each in checked.meetings]
            warn(*list_conflicts(checked.meetings))
            return Change("", "checked", checked, meetings=tuple(checked.meetings))
        if remote.steps:
            return await rollouts.start_undo(remote, id)
        done = await remote.post(f"{CHANGE_PATH}/undo", NewChange, id=id, changeMessage=remote.message)
        return remote.conclude(done, done.change_id or "")

    async def pause(self, id: AnyChange) -> RolloutStatus:
        """Take no further step. The change is still taken back if its clients fail."""
        return await self._steer(id, "pause")

    async def resume(self, id: AnyChange) -> RolloutStatus:
        """Continue paused steps, or allow the next step if it waits for a person."""
        return await self._steer(id, "continue")

    async def abort(self, id: AnyChange) -> RolloutStatus:
        """End the steps, and return their clients to the formal version. Unlike ``undo``, it fails after them."""
        return await self._steer(id, "abort")

    async def review(self, id: AnyChange, *, reveal: bool = False) -> ShownRequest:
        """Return the request of a change with its revision and its difference. The audit log records ``reveal``."""
        return await self._remote.get(REQUEST_PATH, ShownRequest, id=await self._remote.find_request(id), reveal=reveal)

    async def approve(self, id: AnyChange, *, revision: int, message: str = "", force: Force = False) -> ReviewRequest:
        """Approve the request of another person, if it still has the revision that ``review`` has shown."""
        return await self._edit("POST", "/approve", id, force=force, revision=revision, comment=message)

    async def reject(self, id: AnyChange, *, message: str = "") -> ReviewRequest:
        """Reject a request."""
        return await self._edit("POST", "/reject", id, comment=message)

    async def withdraw(self, id: AnyChange, *, message: str = "") -> ReviewRequest:
        """Withdraw a request of yours."""
        return await self._edit("POST", "/withdraw", id, comment=message)

    async def submit(self, id: AnyChange, *, message: str = "") -> ReviewRequest:
        """Ask for the review of a draft."""
        return await self._edit("PUT", "", id, draft=False, changeMessage=message)

    async def renew(self, id: AnyChange, *, message: str = "") -> ReviewRequest:
        """Compare an outdated request with the present configurations and values."""
        return await self._edit("PUT", "", id, renew=True, changeMessage=message)

    async def schedule(self, id: AnyChange, *, at: datetime | None) -> ReviewRequest:
        """Set the time of a request; None: as soon as it is approved. A reviewed one then needs a new approval."""
        return await self._edit("PUT", "", id, scheduledTime=0 if at is None else to_ms(at))

    async def _edit(
        self, method: str, path: str, id: AnyChange, *, force: Force = False, **fields: object
    ) -> ReviewRequest:
        number, remote = await self._remote.find_request(id), self._remote.on({"force": force})
        edited = decode(await remote.send(method, REQUEST_PATH + path, id=number, **fields), ReviewRequest)
        remote.conclude(None)
        return edited

    async def _steer(self, id: AnyChange, order: str) -> RolloutStatus:
        change = (await self._remote.read_meant_change(id)).change
        if change.rollout_id is None or not change.is_open:
            raise ServerRefused(f"{change.change_id} takes no steps now: its state is {change.state}")
        remote = self._remote.on({})
        status = await rollouts.steer(remote, change.rollout_id, order)
        remote.conclude(None)
        return status


class BlockingChanges(FoundPart[Changes]):
    """The methods of ``Changes`` for any thread."""

    list = blocking_items(Changes.list)
    get = blocking(Changes.get)
    diff = blocking(Changes.diff)
    status = blocking(Changes.status)
    wait = blocking(Changes.wait)
    undo = blocking(Changes.undo)
    pause = blocking(Changes.pause)
    resume = blocking(Changes.resume)
    abort = blocking(Changes.abort)
    review = blocking(Changes.review)
    approve = blocking(Changes.approve)
    reject = blocking(Changes.reject)
    withdraw = blocking(Changes.withdraw)
    submit = blocking(Changes.submit)
    renew = blocking(Changes.renew)
    schedule = blocking(Changes.schedule)
