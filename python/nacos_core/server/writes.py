"""The one way to the log: every write passes the stages of ``steps.py`` in order, and is then proposed to Raft.

A publication, for example: its handler builds a ``PublishConfig`` and calls ``Writes.propose``. The checking stages
refuse it, or add their findings. Then the sending stages hand it to the log, and the result comes back through
``Write.complete``. A bulk write passes the checking stages as a whole, and a dry run ends after them.

The checks read the state of this member, which may lag, and other writes come between them and the log. So an entry
carries the revisions that were read. If the members find other ones, the write begins again at the first stage.

Features declare the steps (``Feature.steps``). One that is switched off declares none, and so costs nothing.
"""

import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Final, TypedDict, Unpack, get_args

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.objections import Objection
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.consensus.raft.pending_writes import Observed
from nacos_core.errors import CheckOutdated, NacosCoreError, NothingChanges, NotReady, Overloaded
from nacos_core.replication.commands import Command, Outcome, encode
from nacos_core.replication.proposals import Complete, Consensus, Proposer, Result, Unapplied
from nacos_core.replication.versions import unwrap_entry
from nacos_core.results.keys import KeyEdit
from nacos_core.server.background import BUSY, Background
from nacos_core.server.forecasts import CHANGED_SINCE, Outdated, is_forecast, read_seen
from nacos_core.server.objections import require_confirmed, select_unconfirmed
from nacos_core.server.receipts import Receipts
from nacos_core.server.review_terms import wants_review
from nacos_core.server.steps import (
    CHECKING_STAGES,
    HELD,
    STAGES,
    Batch,
    Findings,
    Label,
    Origin,
    Pause,
    Request,
    Step,
    Work,
    Write,
    always,
)

CHECKS_COUNT_MAX: Final = 100
"""How often a write is checked while other writes change what the checks have read."""
_AT_ONCE_COUNT: Final = 20
"""Pauses that a write passes before its checks go on in slices."""
_TESTS_AT_ONCE_COUNT: Final = 256
"""Calls of ``Step.concerns`` between two pauses."""

type Divert = Callable[[Unapplied], None]

_logger = logging.getLogger(__name__)


class WriteOptions(TypedDict, total=False):
    """The fields of ``Write`` that a handler may give."""

    plan: RolloutPlan | None
    label: Label | None
    key_edits: tuple[KeyEdit, ...]
    known_objections: Sequence[Objection]
    is_forced: bool
    skips_unchanged: bool


class Encoded(Command, frozen=True):
    """A write that is a log entry already: a forwarded command, or a record of versions."""

    need = "nothing"

    entry: bytes | msgspec.Raw

    def parts(self, state: Any) -> Sequence[Command]:
        """Return the command in the entry."""
        try:
            return (state.decode_command(unwrap_entry(msgspec.Raw(self.entry))),)
        except DECODING_ERRORS:
            return ()  # it cannot be applied either


class Writes:
    """Takes all writes of a node. It accepts them once ``open`` has given it the steps of the features."""

    def __init__(self, raft: Consensus, background: Background) -> None:
        self._raft = raft
        self._background = background
        self.receipts = Receipts(background)
        self._checking: dict[Origin, list[Step]] = {}
        self._sending: dict[Origin, list[Step]] = {}
        self._of_batches: list[Step] = []
        self._held: dict[Write, None] = {}
        self._is_stopped = False
        self.takes_batches = False
        """False if a step must see each write."""
        self.batched_count = 0
        """Number of publications that went to the log in batches."""

    def open(self, steps: Iterable[Step]) -> None:
        """Sort the steps into the way of each origin. Raise ``ValueError`` for a stage that ``STAGES`` lacks."""
        steps = list(steps)
        if unknown := {step.stage for step in steps}.difference(STAGES):
            raise ValueError(f"unknown stages of writes: {', '.join(sorted(unknown))}")
        steps.sort(key=lambda step: list(STAGES).index(step.stage))
        for origin in get_args(Origin):
            own = [step for step in steps if origin in STAGES[step.stage]]
            self._checking[origin] = [step for step in own if step.stage in CHECKING_STAGES]
            self._sending[origin] = [step for step in own if step.stage not in CHECKING_STAGES]
        # No step takes a batch before all that could send it back have passed it.
        of_requests = (*self._checking["request"], *self._sending["request"])
        self._of_batches = sorted(of_requests, key=lambda step: step.take_batch is not None)
        self.takes_batches = not any(step.concerns is always and step.take_batch is None for step in of_requests)

    def stop(self) -> None:
        """End the writes that a step holds. Call this after Raft has stopped, which then refuses them."""
        self._is_stopped = True
        for write in list(self._held):
            self.resume(write)

    # --- single writes

    def propose(self, command: Command, complete: Complete, request: Request, divert: Divert) -> None:
        """Start the write of a request.

        Args:
            complete: gets the outcome once it is applied, or an error.
            divert: gets the answer instead, if the request asks for a dry run or a review.
        """
        self._start(Write(command, "request", request, is_dry_run=is_forecast(request)), complete, divert)

    def propose_as(self, origin: Origin, command: Command, complete: Complete, *, is_forced: bool = False) -> None:
        """Start a write that has no request."""
        self._start(Write(command, origin, None, is_forced=is_forced), complete)

    def admit_forwarded(self, entry: msgspec.Raw, decided: Callable[[Any], None]) -> None:
        """Call ``decided`` with None if the leader may append the write of another member, or with the refusal."""
        self.propose_as("forwarded", Encoded(entry), decided)

    async def apply(self, command: Command, request: Request, **options: Unpack[WriteOptions]) -> Outcome | Unapplied:
        """Make the write of a request, and return its outcome. It raises as ``apply_all`` and ``Proposer.apply``."""
        results = await self.apply_all([command], request, 1, **options)
        if isinstance(results, Unapplied):
            return results
        if isinstance(results[0], NacosCoreError):
            raise results[0]
        return results[0]

    def proposer(self, origin: Origin, *, is_forced: bool = False) -> Proposer:
        """Return this way to the log for a caller whose writes all have one origin."""
        return Proposer(self._raft, partial(self.propose_as, origin, is_forced=is_forced))

    async def confirm(self) -> None:
        """Wait until this node has applied all writes that were committed before. See ``Proposer.confirm``."""
        await self.proposer("node").confirm()

    def resume(self, write: Write, refusal: NacosCoreError | None = None) -> None:
        """Go on with a write that a step has held, or refuse it. It raises nothing into the task of that step."""
        if write in self._held:
            del self._held[write]
            self._go_on(write, refusal)

    def _start(self, given: Write, complete: Complete, divert: Divert | None = None, checks_count: int = 1) -> None:
        def finish(result: Result) -> None:
            if type(result) is not CheckOutdated:
                complete(result)
            elif checks_count < CHECKS_COUNT_MAX:
                self._start(given, complete, divert, checks_count + 1)
            else:
                complete(_give_up())

        write = given.begin()
        write.complete, write.remaining = finish, self._pass(write, divert)
        self._proceed(write)

    def _pass(self, write: Write, divert: Divert | None) -> Iterator[Pause]:
        if self._checking[write.origin]:
            checks = self._check([write])
            while (work := self._advance(checks)) is not None:
                yield work
        if _ends_early(write):
            assert divert is not None, "only requests ask for that"

            async def conclude() -> None:
                divert(await self._conclude([write]))

            yield conclude
        else:
            yield from self._send(write)

    def _proceed(self, write: Write) -> None:
        """Run the remaining steps of a write until one refuses it, or must wait."""
        try:
            for pause in write.remaining:
                if pause is HELD and not self._is_stopped:
                    self._held[write] = None
                    return
                if callable(pause):
                    if not self._background.start(partial(self._wait, write, pause), is_waiting=True):
                        raise Overloaded(BUSY)
                    return
        except NacosCoreError as error:
            _refuse(write, error.with_traceback(None))

    async def _wait(self, write: Write, work: Work) -> None:
        refusal: NacosCoreError | None = NotReady("the node is stopping")
        try:
            await work()
            refusal = None
        except NacosCoreError as error:
            refusal = error.with_traceback(None)
        finally:
            self._go_on(write, refusal)

    def _go_on(self, write: Write, refusal: NacosCoreError | None) -> None:
        try:
            if refusal is None:
                self._proceed(write)
            else:
                _refuse(write, refusal)
        except Exception:
            _logger.exception("a waiting write failed")

    # --- the stages

    def _check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Pass the checking stages. Raise ``Doubted`` if a real write has objections that are not confirmed."""
        first = writes[0]
        findings = first.findings
        for step in self._checking[first.origin]:
            if len(writes) > 1:
                concerned: list[Write] = []
                for start in range(0, len(writes), _TESTS_AT_ONCE_COUNT):
                    concerned += filter(step.concerns, writes[start : start + _TESTS_AT_ONCE_COUNT])
                    yield None
                yield from (concerned and step.check(concerned)) or ()
            elif step.concerns(first):
                yield from step.check(writes) or ()
            if first.skips_unchanged and findings.is_unchanged:
                break
        if findings.objections and not first.is_dry_run:
            confirm_all(writes)

    def _send(self, write: Write) -> Iterator[Pause]:
        """Pass the sending stages, and hand the write to the log."""
        writes = (write,)
        for step in self._sending[write.origin]:
            if step.concerns(write):
                yield from step.check(writes) or ()
        if write.origin == "forwarded":  # Raft appends it itself
            write.complete(None)
        else:
            self._append(write)

    def _append(self, write: Write) -> None:
        complete = Observed(write.complete, partial(_observe, write.observers)) if write.observers else write.complete
        self._raft.propose(write.entry or encode(write.command), complete)

    def _advance(self, steps: Iterator[Pause]) -> Pause:
        """Run steps until they must wait, and return for what; None at their end."""
        for count, pause in enumerate(steps):
            if pause is not None:
                return pause
            if count == _AT_ONCE_COUNT:
                return partial(self._advance_in_slices, steps)
        return None

    async def _advance_in_slices(self, steps: Iterator[Pause]) -> None:
        """Run the checks up to their next work, and do that."""
        work: Pause = None

        def piece() -> bool:
            nonlocal work
            work = next(steps, _do_nothing)
            return work is not None

        await self._background.run_in_slices(piece)
        assert callable(work), "only sending stages hold a write"
        await work()

    async def _check_all(self, writes: Sequence[Write]) -> None:
        steps = self._check(writes)
        while (work := self._advance(steps)) is not None:
            assert work is not HELD, "only sending stages hold a write"
            await work()

    async def _conclude(self, writes: Sequence[Write]) -> Unapplied:
        """Return the answer for checked writes that do not go to the log themselves."""
        first = writes[0]
        findings = first.findings
        if first.is_dry_run or findings.submission is None:
            if findings.if_unchanged is not None:
                await self.proposer("node").apply(findings.if_unchanged)
            findings.confirmed = first.confirmed.intersection(each.code for each in findings.objections)
            findings.objections = select_unconfirmed(findings.objections, first.confirmed)
            return findings
        saving = Write(findings.submission.saving, "client", first.request).begin(findings)
        saving.envelope, saving.reads_content = first.envelope, any(each.reads_content for each in writes)
        if isinstance(result := await self._send_and_wait(saving), NacosCoreError):
            raise result
        return findings.submission.conclude(result)

    async def _send_and_wait(self, write: Write) -> Result:
        def send(complete: Complete) -> None:
            write.complete, write.remaining = complete, self._send(write)
            self._proceed(write)

        return await self._wait_for_result(send)

    async def _wait_for_result(self, start: Callable[[Complete], None]) -> Result:
        try:
            return await Proposer(self._raft, lambda _, complete: start(complete)).apply(Command())
        except NacosCoreError as error:
            return error.with_traceback(None)  # the traceback would keep this frame alive, and with it the command

    # --- batches

    def propose_batch(self, batch: Batch) -> bool:
        """Start all writes of a batch. Return False and start none if a step must see them one by one."""
        for step in self._of_batches:
            if step.concerns(batch) and not (step.take_batch and step.take_batch(batch)):
                return False
        self._raft.propose_all(batch.entries, batch.completes)
        self.batched_count += len(batch.entries)
        return True

    # --- bulk writes

    async def apply_all(
        self,
        commands: Iterable[Command],
        request: Request,
        at_once_count: int,
        is_last: Callable[[Result], bool] = lambda result: False,
        *,
        warnings: list[str] | None = None,
        **options: Unpack[WriteOptions],
    ) -> list[Result] | Unapplied:
        """Check all commands of a request, then apply up to ``at_once_count`` at a time, and return their results.

        Args:
            is_last: returns True for a result after which no further command is started. Those have no result.
            warnings: gets those of the checks.

        Raises:
            NacosCoreError: a step has refused them all. None was applied.
        """
        if is_dry_run := is_forecast(request):
            options["skips_unchanged"] = False  # its answer is the same for all writes
        writes = await self._begin_all(commands, Write(Command(), "request", request, is_dry_run=is_dry_run, **options))
        if not writes:
            if wants_review(request):
                raise NothingChanges("there is nothing to review: this operation changes no configuration")
            return []
        for _ in range(CHECKS_COUNT_MAX):
            await self._check_all(writes)
            findings = writes[0].findings
            try:
                if _ends_early(writes[0]):
                    return await self._conclude(writes)
                if len(writes) > 1:
                    return await self._send_all(writes, at_once_count, is_last)
                if type(result := await self._send_and_wait(writes[0])) is not CheckOutdated:
                    if warnings is not None:
                        warnings += findings.warnings
                    return [result]
            except CheckOutdated:
                pass
            writes = await self._begin_all([each.given for each in writes], writes[0])
        raise _give_up()

    async def dry_run(
        self, commands: Iterable[Command], request: Request | None, **options: Unpack[WriteOptions]
    ) -> Findings:
        """Run the checks of ``apply_all``, and write nothing. The findings have its refusal.

        Without a request, these are the checks of a write for a client.

        Raises:
            NotReady, Overloaded: this node could not check them.
        """
        origin: Origin = "client" if request is None else "request"
        writes = await self._begin_all(commands, Write(Command(), origin, request, is_dry_run=True, **options))
        if not writes:
            return Findings(is_unchanged=True)
        try:
            await self._check_all(writes)
        except NotReady, Overloaded:
            raise
        except NacosCoreError as error:
            writes[0].findings.refusal = error.with_traceback(None)
        await self._conclude(writes)
        return writes[0].findings

    async def _begin_all(self, commands: Iterable[Command], model: Write) -> list[Write]:
        writes, model = list[Write](), model.begin()

        def add(command: Command) -> None:
            writes.append(msgspec.structs.replace(model, given=command, command=command))

        if isinstance(commands, list) and len(commands) == 1:
            add(commands[0])
        else:
            await self._background.for_each(commands, add)
        return writes

    async def _send_all(
        self, waiting: list[Write], at_once_count: int, is_last: Callable[[Result], bool]
    ) -> list[Result]:
        waiting.reverse()  # each write is freed once it is made: freeing all at once would block other tasks
        results: list[Result] = []
        has_ended = False

        async def apply_some() -> None:
            nonlocal has_ended
            while waiting and not has_ended:
                number = len(results)
                results.append(None)
                results[number] = await self._send_part(waiting.pop())
                has_ended = has_ended or is_last(results[number])

        async with trio.open_nursery() as nursery:
            for _ in range(min(at_once_count, len(waiting))):
                nursery.start_soon(apply_some)
        return results

    async def _send_part(self, write: Write) -> Result:
        """Make one of several writes. If its checks are outdated, it is checked again alone: others may be made."""
        write.is_part = True
        if type(result := await self._send_and_wait(write)) is not CheckOutdated:
            return result
        if read_seen(write.request):
            return Outdated(CHANGED_SINCE)
        return await self._wait_for_result(partial(self._start, write))


def confirm_all(writes: Sequence[Write]) -> None:
    """Raise ``Doubted`` unless the sender of these writes has confirmed all their objections."""
    require_confirmed(writes[0].findings.objections, writes[0].confirmed)


def _ends_early(write: Write) -> bool:
    findings = write.findings
    return write.is_dry_run or findings.submission is not None or (write.skips_unchanged and findings.is_unchanged)


def _refuse(write: Write, error: NacosCoreError) -> None:
    write.remaining = iter(())  # they refer to the write, so only the garbage collector would free its content
    write.complete(error)


def _observe(observers: Iterable[Callable[[], None]]) -> None:
    for observe in observers:
        observe()


def _give_up() -> Outdated:
    return Outdated(f"nothing was written, because other writers came first {CHECKS_COUNT_MAX} times: try again")


async def _do_nothing() -> None:
    """Stand for the work at the end of the checks."""
