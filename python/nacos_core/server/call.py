"""One HTTP request while a handler works on it, and all ways to answer it."""

import logging
from collections.abc import Awaitable, Callable
from functools import partial
from inspect import isawaitable
from typing import Final

import msgspec
import trio

from nacos_core._core import HttpRequest
from nacos_core.common.names import ERROR_HEADER, namespace_of
from nacos_core.common.partial_writes import PartlyWritten
from nacos_core.consensus.membership.answers import Answers
from nacos_core.consensus.membership.topics import Topic
from nacos_core.errors import Denied, NacosCoreError, OutcomeUnknown
from nacos_core.replication.applied_requests import AppliedRequest
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Result
from nacos_core.results.receipts import Receipt
from nacos_core.server.access_notes import note_invalid
from nacos_core.server.background import BUSY
from nacos_core.server.context import Context
from nacos_core.server.forecasts import NO_WRITE, is_forecast
from nacos_core.server.masking import Masks, has_free_texts
from nacos_core.server.objections import Doubted
from nacos_core.server.receipts import Draft
from nacos_core.server.response_styles import EXPECTED_ERRORS, RequestError, ResponseStyle, add_details
from nacos_core.server.responses import JSON, SERVER_ERROR, Headers, Reply, RestResult, failure, to_json
from nacos_core.server.retries import Attempt
from nacos_core.server.review_terms import Submitted, wants_review
from nacos_core.server.steps import Findings
from nacos_core.server.streaming import Parts, join_lists, send_in_parts

INTERNAL_ERROR: Final = "Internal error, see the log of the server."
MISSING_HEADER: Final = "X-Missing-Members"
"""Names the members whose part an answer lacks. The bodies of Nacos have no place for that."""
CLOSED_GRACE_SECONDS: Final = 1.0
"""Computations for a request begin for this long even if its client has stopped sending: it may still read."""

_logger = logging.getLogger(__name__)


class Deferred:
    """Return value of handlers whose response is sent later, or was sent already."""


DEFERRED: Final = Deferred()


type Recall = Callable[[Call, AppliedRequest], object]


class Call(msgspec.Struct, eq=False):
    """A request with the style for its API version."""

    context: Context
    request: HttpRequest
    version: int
    """1, 2 or 3."""
    style: ResponseStyle
    started_at: float = 0.0
    """When its work in the background began."""
    missing_members: tuple[str, ...] = ()
    has_revealed: bool = False
    """The audit log says that its user sees secrets, so the answer gets no further masks."""
    draft: Draft | None = None
    """Of the receipt that the request has asked for."""
    attempt: tuple[Attempt, Recall | None] | None = None
    """If the request has an id, until it is answered."""

    def begin_attempt(self, recall: Recall | None) -> bool:
        """Note the id of the request. Return True if that was applied before, so that its handler must not run."""
        self.attempt = self.context.retries.begin(self.request, self.context.name_action()), recall
        return self._answer_repetition()

    def _answer_repetition(self) -> bool:
        assert self.attempt is not None, "only a request with an id can be repeated"
        attempt, recall = self.attempt
        if (first := self.context.retries.find_first(attempt)) is None:
            return False
        self.attempt = None
        self.start(partial(self._find_first_answer, first, recall), is_waiting=True)
        return True

    async def _find_first_answer(self, first: AppliedRequest, recall: Recall | None) -> object:
        if (reply := await self.context.retries.find_reply(first)) is not None:
            return reply
        name = first.change_id or "this request"
        if first.is_whole and wants_review(self.request):
            assert isinstance(first.outcome, int), "that is the number of the stored request"
            return Submitted.of(first.outcome, first.state, first.change_id, f"{name} is {first.state}")
        if recall is None or not first.is_whole:
            done = "was applied" if first.is_whole else "was applied, perhaps only in part"
            raise OutcomeUnknown(f"outcome unknown: {name} {done}, but no member has its answer any more")
        data = recall(self, first)
        data = await data if isawaitable(data) else data
        if self.draft is None:
            return data
        self._send_with_receipt(data, Receipt(first.change_id, first.state))
        return DEFERRED

    async def ask_all[T, Q](self, topic: Topic[Q, T], question: Q) -> Answers[T]:
        """Ask all members. The response names the silent ones in a header."""
        return self._note_silent(await self.context.cluster_query.ask_all(topic, question))

    async def ask_others[T, Q](self, topic: Topic[Q, T], question: Q) -> Answers[T]:
        """Ask all members except this one. The response names the silent ones in a header."""
        return self._note_silent(await self.context.cluster_query.ask_others(topic, question))

    def _note_silent[T](self, answers: Answers[T]) -> Answers[T]:
        self.missing_members = tuple(sorted({*self.missing_members, *answers.silent}))
        return answers

    def answer(self, outcome: object) -> None:
        """Send the return value of a handler."""
        if isinstance(outcome, Deferred):
            return
        if isinstance(outcome, Reply):
            self._send(outcome)
        elif isinstance(outcome, Findings):
            self._send(self.style.success(self._hide(outcome.show())))
        elif isinstance(outcome, Submitted):  # it has the same form in all versions
            cluster = {} if self.draft is None else {"cluster": self.context.cluster.cluster_id}
            self._send(Reply(outcome.status, JSON, failure((outcome.code, outcome.text), outcome.data | cluster)))
        elif is_forecast(self.request):
            self._send(self.style.success(NO_WRITE))
        elif self.draft is not None and self.draft.commands:
            self.context.writes.receipts.finish(self.draft, partial(self._send_with_receipt, outcome))
        elif self.draft is not None and self.draft.is_needless:
            self._send_with_receipt(outcome, self.draft.build([]))
        else:
            self._send(self.style.success(self._hide(outcome)))

    def _hide(self, data: object) -> object:
        if self.has_revealed or not has_free_texts(data):
            return data
        return self.context.own(Masks).hide(data, namespace_of(self.request.parameters.get("namespaceId", "")))

    def _send_with_receipt(self, outcome: object, receipt: Receipt) -> None:
        """Answer in the form of version 3, because that of version 1 has no place for a receipt."""
        receipt.cluster = self.context.cluster.cluster_id
        data = self._hide(outcome.data if isinstance(outcome, RestResult) else outcome)
        self._send(Reply(200, JSON, to_json({"code": 0, "message": "success", "data": data, "change": receipt})))

    def fail(self, error: Exception) -> None:
        """Send the response for an error."""
        note_invalid(self.context, self.request, error)
        if isinstance(error, Denied) and not is_forecast(self.request):
            self.context.note_refusal(self.request, str(error))
        if isinstance(error, PartlyWritten | Doubted):  # they have the same form in all versions
            reply = Reply(error.status, JSON, failure((error.code[0], str(error)), error.data))
        else:
            reply = self.style.failure(error, self.request.path, self.context.wall_clock())
        self._send(add_details(reply, error) if ERROR_HEADER in self.request.headers else reply)

    def when_done[T](
        self, show: Callable[[T], object], explain: Callable[[NacosCoreError], Exception] | None = None
    ) -> Callable[[T | NacosCoreError], None]:
        """Return a callback that answers with ``show(result)``, or with the error that it gets instead of a result.

        Args:
            explain: replaces errors that mean something special for this request.
        """

        # The quotes save the evaluation of the type for every request.
        def complete(result: T | NacosCoreError) -> None:
            if isinstance(result, NacosCoreError):
                self.fail(result if explain is None else explain(result))
                return
            try:
                outcome = show(result)
            except EXPECTED_ERRORS as error:
                self.fail(error)
            else:
                self.answer(outcome)

        return complete

    def propose(
        self,
        command: Command,
        show: Callable[[Result], object] = lambda _: True,
        explain: Callable[[NacosCoreError], Exception] | None = None,
    ) -> Deferred:
        """Append a command to the log and answer with ``show(outcome)`` once it is applied."""
        self.context.writes.propose(command, self.when_done(show, explain), self.request, self.answer)
        return DEFERRED

    def note(self, action: str, object: str, detail: str = "", change: str = "") -> None:
        """Record an operation that needs no command in the audit log."""
        self.has_revealed |= action.endswith(".reveal")
        self.context.note(self.request, action, object, detail, change)

    def start(self, work: Callable[[], Awaitable[object]], *, is_waiting: bool = False) -> Deferred:
        """Do work that takes long in the background, and answer with its return value. See ``Background.start``."""

        async def run() -> None:
            try:
                self.answer(await work())
            except EXPECTED_ERRORS as error:
                # The traceback would keep everything alive that the frames refer to, and the error itself.
                self.fail(error.with_traceback(None))
            except Exception:
                _logger.exception("%s %s failed", self.request.method, self.request.path)
                self.fail(RequestError(500, SERVER_ERROR, INTERNAL_ERROR))

        self.started_at = trio.current_time()
        if not self.context.background.start(run, is_waiting=is_waiting):
            self.fail(RequestError(503, SERVER_ERROR, BUSY))
        return DEFERRED

    async def compute[*Arguments, T](
        self, input_bytes: int, call: Callable[[*Arguments], T], *arguments: *Arguments
    ) -> T:
        """Run a pure function like ``Background.compute``, unless the client has left. That ends the request."""
        return await self.context.background.compute(input_bytes, call, *arguments, check_wanted=self._check_awaited)

    def _check_awaited(self) -> None:
        is_awaited = self.context.hub.connections.is_awaited(self.request.connection, self.request.call)
        if not is_awaited and trio.current_time() - self.started_at > CLOSED_GRACE_SECONDS:
            raise RequestError(503, SERVER_ERROR, "the client has closed its side of the connection")

    async def stream(self, headers: Headers, parts: Parts) -> Deferred:
        """Answer with a body that is produced in parts."""
        await send_in_parts(self.context, self.request, self._add_missing(headers), parts)
        return DEFERRED

    async def stream_list(self, parts: Parts, around: tuple[bytes, bytes] | None = None) -> Deferred:
        """Answer with a list that is produced in parts, each a JSON array.

        Args:
            around: the bytes before and after the list, if it is only a part of the data.
        """
        return await self.stream(self.style.headers, join_lists(parts, *(around or self.style.around_list())))

    def _send(self, reply: Reply) -> None:
        if self.attempt is not None:
            if self._answer_repetition():  # another attempt has come first while the handler ran
                return
            self.context.retries.keep(self.attempt[0], reply)
            self.attempt = None
        request, headers = self.request, self._add_missing(reply.headers)
        self.context.hub.connections.reply_http(request.connection, request.call, reply.status, headers, reply.body)

    def _add_missing(self, headers: Headers) -> Headers:
        return (*headers, (MISSING_HEADER, ",".join(self.missing_members))) if self.missing_members else headers
