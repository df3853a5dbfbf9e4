"""Computes the content of a request for some keys again when other keys have changed (docs/reference/keys.md).

Members do not parse while they apply the log. They only see that such a request is *behind*, and do not apply it until
a ``RebaseRequest`` has brought its new content, or the finding that it is outdated. Any member may propose that.
"""

import logging
import math
from collections.abc import Callable, Container
from typing import Final

import trio
from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused, ConfigRefused, NacosCoreError
from nacos_core.features.changes.review.commands.following import RebaseRequest
from nacos_core.features.changes.review.conflicts import refuse_conflict
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.meetings import Doubt
from nacos_core.features.changes.review.state import Behind, Keyed, Request, Reviews
from nacos_core.features.config.versions import Version, to_stored
from nacos_core.formats.keys.messages import CompareKeys, Differing, EditedKeys, RepeatEdits
from nacos_core.replication.commands import md5
from nacos_core.server.context import Context
from nacos_core.server.key_reader import KeyReader, asking

FOLLOW_CHECK_SECONDS: Final = 60.0
"""Longest sleep while a request for keys exists. A new leader and the end of a rollout do not wake the task."""

_logger = logging.getLogger(__name__)


class KeyFollower:
    """Keeps the requests for keys on their present bases."""

    def __init__(self, context: Context) -> None:
        self._context, self._reviews = context, context.state[Reviews]
        self._turn = trio.Lock()

    async def run(self, is_leader: Callable[[], bool]) -> None:
        """Follow each change at once, so that people see the difference that will be applied. Run until cancelled."""
        await self._context.cluster.wait_resumed()
        while True:
            changed = trio.Event()
            keys = {each.key for request in self._reviews.list_keyed() for each in request.keyed}
            self._reviews.on_stored = changed.set
            self._context.state.watch_keys(keys, changed.set)
            if keys and is_leader():
                try:
                    await self.follow(keys)
                except NacosCoreError as error:
                    _logger.debug("cannot compute the requests for keys again now: %s", error)
            with trio.move_on_after(FOLLOW_CHECK_SECONDS if keys else math.inf):
                await changed.wait()

    async def follow(self, keys: Container[Key]) -> None:
        """Follow the changes of these configurations in all requests. Each builds on those with an earlier time."""
        for request in self._reviews.list_keyed():
            if any(each.key in keys for each in request.keyed):
                await self.follow_one(request.id)

    async def follow_one(self, id: int) -> None:
        """Follow the changes in one request. It may be behind again afterwards."""
        if (request := self._reviews.get(id)) is None or not request.keyed:
            return
        async with self._turn:
            request = self._reviews.get(id) or request
            is_due = request.at_ms <= self._context.log_clock()
            for behind in self._reviews.list_behind(request, is_due=is_due):
                with asking():  # the validation of the new content has a process too
                    await self._rebase(request, behind, is_due=is_due)

    async def holds(self, doubt: Doubt) -> bool:
        """Return whether the edits of a request could follow a write, without storing anything."""
        if doubt.behind is None:
            return not await self._differs(doubt.keyed, *doubt.versions)
        try:
            await self._repeat(doubt.behind)
        except ConfigRefused:
            return False
        return True

    async def _repeat(self, behind: Behind) -> EditedKeys:
        before, after, base = map(to_stored, (behind.before, behind.after, behind.base))
        question = RepeatEdits(behind.keyed.key[2], frozenset(), before, after, behind.keyed.edits, base)
        return await self._context.own(KeyReader).ask(question, EditedKeys)

    async def _rebase(self, request: Request, behind: Behind, *, is_due: bool) -> None:
        key, proposer = behind.keyed.key, self._context.writes.proposer("client")
        outdating = RebaseRequest(request.id, request.revision, key, md5(behind.base.content), is_due, content=None)
        try:
            edited = await self._repeat(behind)
            await proposer.apply(replace(outdating, content=edited.content.encode()))
        except ConfigRefused, CommandRefused:  # also if the new content does not pass its schema
            await proposer.apply(outdating)

    async def check_later(self, request: Request) -> None:
        """Raise ``CommandRefused`` if a request, as it is about to be scheduled, changes a key of a later one.

        The members see that only if both name their keys. For a whole content, the proposer must find it out.
        """
        request, stored = replace(request, stage="scheduled"), self._reviews.get(request.id)
        for other in self._reviews.list_keyed():
            if not other.is_planned or (other.stage == "open" and other.author != request.author):
                continue
            for keyed in other.keyed:
                edit = request.find_edit(keyed.key)
                if edit is None or request.find_keyed(keyed.key) is not None:
                    continue
                old, new = (_find_left(each, other, edit) for each in (stored, request))
                if old and new and old != new and await self._differs(keyed, old, new):
                    raise refuse_conflict(self._context.state, other)

    async def _differs(self, keyed: Keyed, old: Version, new: Version) -> bool:
        names = [each.key for each in keyed.edits]
        question = CompareKeys(keyed.key[2], frozenset(), to_stored(old), to_stored(new), names)
        try:
            return bool((await self._context.own(KeyReader).ask(question, Differing)).keys)
        except ConfigRefused:
            return True


def _find_left(request: Request | None, later: Request, edit: Edit) -> Version | None:
    """Return the version that a request leaves for a later one: the base of ``edit`` if it does not come first."""
    own = request.find_edit(edit.key) if request is not None and request.precedes(later) else None
    return edit.before if own is None else own.after
