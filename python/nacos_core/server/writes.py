"""The one way to the log: every write passes the stages of ``STAGES`` in order, and is then proposed to Raft.

A publication, for example: its handler builds a ``PublishConfig`` and calls ``Writes.propose``. ``Write.proceed`` hands
it to each step, and the last one to the log. The result comes back through ``Write.complete``, to the handler.

Features declare the steps (``Feature.steps``). One that is switched off declares none, and so costs nothing.

Plain publications pass the same steps in batches (``PlainWrites``). If one step has a doubt about a batch, its
requests go to their handler one by one. So only ``Step.handle`` refuses, holds or changes a write.
"""

import logging
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final, Literal, TypeAlias, get_args

import msgspec
import trio

from nacos_core._core import GrpcRequest, HttpRequest, Publications
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import RECEIPT_HEADER
from nacos_core.common.objections import ALL, Objection
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.consensus.raft.pending_writes import Observed
from nacos_core.errors import NacosCoreError, NotReady, Overloaded
from nacos_core.replication.commands import Command, Outcome, encode
from nacos_core.replication.proposals import Complete, Consensus, Proposer, Result
from nacos_core.replication.versions import unwrap_entry
from nacos_core.results.keys import KeyEdit
from nacos_core.results.meetings import Forecast
from nacos_core.server.background import BUSY, Background
from nacos_core.server.forecasts import is_forecast
from nacos_core.server.objections import read_confirmed, require_confirmed, select_unconfirmed
from nacos_core.server.receipts import Receipts, Warn
from nacos_core.server.review_terms import REVIEW_HEADER

Request: TypeAlias = HttpRequest | GrpcRequest

Origin: TypeAlias = Literal[
    "request",  # an HTTP or gRPC request, which has a user if authentication is on
    "client",  # made for a client, but neither reviewed nor audited: locks, persistent instances, saving a review
    "embedded",  # the program that embeds the node
    "node",  # tasks of the node, and its records of versions
    "consequence",  # completes a write that was applied
    "forwarded",  # at the leader: a write that has passed the stages of another member
]

STAGES: Final[Mapping[str, Sequence[Origin]]] = {
    # Refuses a write that has waited through a long pause of this member, before review can store it.
    "age": ("request",),
    # Refuses references to secrets without the right to them, and masks that would replace stored secrets. Objects to
    # texts that their places in templates cannot carry. It comes early, because review may keep the write.
    "secrets": ("request", "client", "embedded"),
    # Adds the reasons to take the write of an own writer for a mistake (``objections.py``).
    "objections": ("request",),
    # Turns an apply that has a plan into the start of its rollout.
    "steps": ("request",),
    # Lets a change of a protected namespace pass, refuses it, or stores it for review. A write of another origin gets
    # no permit, so the state refuses it when it is applied.
    "review": ("request", "consequence"),
    # Adds spans to the trace of the request.
    "traces": ("request", "client"),
    # Plays the faults of ``nacos_core.testing``.
    "faults": ("request", "client"),
    # Refuses to remove the encryption or the schema of a configuration as a side effect.
    "protections": ("request", "client", "embedded"),
    # Checks contents against their types and schemas. Writes that need no check overtake those that wait here.
    "validation": ("request", "client", "embedded"),
    # Refuses a write with objections that its sender has not confirmed. It comes late, so that one answer has them
    # all, and nobody confirms a write that is refused anyway. Review does the same before it stores a write.
    # Before that, it ends a forecast, and refuses a write whose forecast is outdated (``forecasts.py``).
    "confirmation": ("request", "client", "embedded"),
    # After the write: ends the gray releases of removed configurations.
    "orphans": ("request", "embedded", "node"),
    # Refuses data for which the memory has no room. It keeps the order of the writes.
    "memory": ("request", "client", "embedded", "node", "consequence", "forwarded"),
    # As "age", after all steps that may hold a write. The program that embeds the node was paused together with it.
    "age-again": ("request", "client", "forwarded"),
    # Encodes the command so that all members can apply it, or refuses it.
    "version": ("request", "client", "embedded", "node", "consequence"),
    # After the write: names its change and finds its warnings, if the sender asks for them (``receipts.py``).
    "receipt": ("request",),
    # After the write: records it in the audit log.
    "audit": ("request",),
    # After the write: measures how long it took.
    "timing": ("request", "client"),
}
"""The stages in their order, each with the origins whose writes pass it."""

type Label = Callable[[Command], Command]
type Handle = Callable[[Write], bool]
type CheckAll = Callable[[Request | None, Sequence[Write]], Awaitable[None]]

_logger = logging.getLogger(__name__)


class Step(msgspec.Struct, frozen=True):
    """The work of one feature in a stage. Steps of the same stage run in the order of the features."""

    stage: str
    handle: Handle | None
    """Returns True to pass a write on, and raises a ``NacosCoreError`` to refuse it. False: the step holds the write,
    and calls its ``resume`` later. None: the step only checks bulk writes, or warns."""
    check_all: CheckAll | None = None
    """Replaces ``handle`` for a bulk write, and gets its request and all its writes before the first is made. It
    raises an error to refuse them all."""
    stop: Callable[[], None] | None = None
    """Resumes the writes that the step holds, because the node stops."""
    passes_batch: Callable[[PlainWrites], bool] | None = None
    """Returns True if ``handle`` would pass all writes of a batch on. None: the node warns and takes no batches."""
    warn: Warn | None = None
    """Returns warnings for the receipt of a request, after its last write."""
    foresee: Callable[[Request, Sequence[Write]], Awaitable[Forecast]] | None = None
    """Answers ``Writes.foresee``. One step has it."""


class PlainWrites(msgspec.Struct, eq=False):
    """A batch of plain publications on its way to the log."""

    publications: Publications
    entries: list[bytes]
    """Their encoded commands."""
    completes: list[Complete]
    """See ``Write.complete``."""


def passes_every_batch(batch: PlainWrites) -> bool:
    """Stand for ``Step.passes_batch`` of a step that never concerns a plain publication."""
    return True


def has_no_own_writer(batch: PlainWrites) -> bool:
    """Stand for ``Step.passes_batch`` of a step that concerns only requests for which ``is_own_writer`` holds."""
    return not (batch.publications.has_header(RECEIPT_HEADER) or batch.publications.has_header(REVIEW_HEADER))


def passes_no_batch(batch: PlainWrites) -> bool:
    """Stand for ``Step.passes_batch`` of a step that must see each write. A node with this step takes no batches."""
    return False


class Write(msgspec.Struct, eq=False):
    """A command on its way to the log."""

    command: Command
    origin: Origin
    request: Request | None
    """Only the origin ``request`` has one."""
    complete: Complete
    """Gets the result. A step that needs it too puts its own callback here, which calls the earlier one."""
    remaining: Iterator[Handle]
    entry: bytes = b""
    """The encoded command, from the stage ``version`` on."""
    is_forced: bool = False
    """Stands for the parameter ``force`` if it has no request."""
    plan: RolloutPlan | None = None
    """The steps in which it is to reach the clients."""
    label: Label | None = None
    """Wraps the command for the log, so that it names the change that it belongs to."""
    guard: Label | None = None
    """Wraps it, so that the members repeat the checks that protect the writes of others."""
    seen_md5: str | None = None
    """The formal content that must still be there when it is applied. Empty: there must be none."""
    warnings: tuple[str, ...] = ()
    """For the sender of a write with a plan."""
    key_edits: tuple[KeyEdit, ...] = ()
    """Its content was computed by these. A request for review remembers them."""
    on_applied: Callable[[], None] | None = None
    """Sees the state right after the entry of this write. See ``Observed``."""
    objections: tuple[Objection, ...] = ()
    """Those that the steps have found so far, whether confirmed or not."""

    @property
    def confirmed(self) -> frozenset[str]:
        """The codes of the objections that its sender has confirmed."""
        if self.request is None:
            return frozenset([ALL] if self.is_forced else [])
        return read_confirmed(self.request)

    @property
    def is_computed(self) -> bool:
        """Whether the node has computed its content from the present one."""
        return isinstance(self.request, HttpRequest) and self.request.path.endswith("/cs/config/key")

    def proceed(self) -> None:
        """Pass the remaining steps, until one refuses or holds this write. The log is a step that holds it."""
        try:
            for handle in self.remaining:
                if not handle(self):
                    return
        except NacosCoreError as error:
            self.complete(error.with_traceback(None))
        else:
            self.complete(None)  # a forwarded write, which Raft appends itself

    def resume(self, refusal: NacosCoreError | None = None) -> None:
        """Go on after a step has held this write, or end it. It raises nothing into the task of that step."""
        try:
            if refusal is None:
                self.proceed()
            else:
                self.complete(refusal)
        except Exception:
            _logger.exception("a waiting write failed")


def confirm_all(writes: Sequence[Write]) -> None:
    """Raise ``Doubted`` unless the sender of these writes has confirmed all their objections."""
    if objections := [each for write in writes for each in write.objections]:
        require_confirmed(objections, writes[0].confirmed)


def _confirm_one(write: Write) -> bool:
    if write.objections:
        confirm_all([write])
    return True


async def _confirm_bulk(request: Request | None, writes: Sequence[Write]) -> None:
    confirm_all(writes)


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
        self._steps: list[Step] = []
        self._single: dict[Origin, list[Handle]] = {}
        self._bulk_checks: dict[Origin, list[CheckAll]] = {}
        self._after_bulk_checks: dict[Origin, list[Handle]] = {}
        self._batch_checks: list[Callable[[PlainWrites], bool]] = []
        self.takes_batches = False
        """Whether every step of a request can check a batch."""
        self.batched_count = 0
        """Number of publications that went to the log in batches."""

    def open(self, steps: Iterable[Step]) -> None:
        """Sort the steps into the way of each origin. Raise ``ValueError`` for a stage that ``STAGES`` lacks."""
        self._steps = [*steps, Step("confirmation", _confirm_one, _confirm_bulk, passes_batch=passes_every_batch)]
        if unknown := {step.stage for step in self._steps}.difference(STAGES):
            raise ValueError(f"unknown stages of writes: {', '.join(sorted(unknown))}")
        self._steps.sort(key=lambda step: list(STAGES).index(step.stage))
        for origin in get_args(Origin):
            self._lay_way(origin)
        self.receipts.warners = [step.warn for step in self._steps if step.warn]
        self._collect_batch_checks()

    def _lay_way(self, origin: Origin) -> None:
        """Collect the steps that single writes and bulk writes of an origin pass."""
        single: list[Handle] = []
        bulk_checks: list[CheckAll] = []
        after_bulk_checks: list[Handle] = []
        for step in self._steps:
            if origin not in STAGES[step.stage]:
                continue
            if step.handle:
                single.append(step.handle)
            if step.check_all:
                bulk_checks.append(step.check_all)
            elif step.handle:
                after_bulk_checks.append(step.handle)
        if origin != "forwarded":  # Raft appends those itself
            single.append(self._append)
            after_bulk_checks.append(self._append)
        self._single[origin] = single
        self._bulk_checks[origin] = bulk_checks
        self._after_bulk_checks[origin] = after_bulk_checks

    def _collect_batch_checks(self) -> None:
        of_requests = [step for step in self._steps if step.handle and "request" in STAGES[step.stage]]
        stages = [step.stage for step in of_requests if step.passes_batch is None]
        if stages:
            _logger.warning("publications are slower, because a step lacks passes_batch: stages=%s", ",".join(stages))
        batch_checks = [step.passes_batch or passes_no_batch for step in of_requests]
        self.takes_batches = passes_no_batch not in batch_checks
        self._batch_checks = [check for check in batch_checks if check is not passes_every_batch]

    def stop(self) -> None:
        """End the writes that wait in a step. Call this after Raft has stopped."""
        for step in self._steps:
            if step.stop is not None:
                step.stop()

    # --- single writes

    def propose(self, command: Command, complete: Complete, request: Request) -> None:
        """Start the write of a request. ``complete`` gets the outcome once it is applied, or an error."""
        Write(command, "request", request, complete, iter(self._single["request"])).proceed()

    def propose_as(self, origin: Origin, command: Command, complete: Complete, *, is_forced: bool = False) -> None:
        """Start a write that has no request."""
        Write(command, origin, None, complete, iter(self._single[origin]), is_forced=is_forced).proceed()

    def admit_forwarded(self, entry: msgspec.Raw, decided: Callable[[Any], None]) -> None:
        """Call ``decided`` with None if the leader may append the write of another member, or with the refusal."""
        self.propose_as("forwarded", Encoded(entry), decided)

    async def apply(self, command: Command, request: Request) -> Outcome:
        """Make the write of a request, and return its outcome. See ``Proposer.apply``."""
        return await Proposer(self._raft, partial(self.propose, request=request)).apply(command)

    def proposer(self, origin: Origin, *, is_forced: bool = False) -> Proposer:
        """Return this way to the log for a caller whose writes all have one origin."""
        return Proposer(self._raft, partial(self.propose_as, origin, is_forced=is_forced))

    async def confirm(self) -> None:
        """Wait until this node has applied all writes that were committed before. See ``Proposer.confirm``."""
        await self.proposer("node").confirm()

    def hold(self, write: Write, work: Callable[[], Awaitable[None]]) -> bool:
        """Hold a write for a step until ``work`` has ended. A ``NacosCoreError`` of that refuses the write."""

        async def decide() -> None:
            refusal: NacosCoreError | None = NotReady("the node is stopping")
            try:
                await work()
                refusal = None
            except NacosCoreError as error:
                refusal = error.with_traceback(None)
            finally:
                write.resume(refusal)

        if not self._background.start(decide, is_waiting=True):
            raise Overloaded(BUSY)
        return False

    def _append(self, write: Write) -> bool:
        if is_forecast(write.request):  # no step has ended it
            raise NotReady("this node has no forecasts")
        complete = write.complete if write.on_applied is None else Observed(write.complete, write.on_applied)
        self._raft.propose(write.entry or encode(write.command), complete)
        return False

    # --- batches

    def propose_batch(self, batch: PlainWrites) -> bool:
        """Start all writes of a batch. Return False and start none if a step must see them one by one."""
        for passes in self._batch_checks:
            if not passes(batch):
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
        plan: RolloutPlan | None = None,
        label: Label | None = None,
        warnings: list[str] | None = None,
        key_edits: tuple[KeyEdit, ...] = (),
        objections: Sequence[Objection] = (),
    ) -> list[Result]:
        """Check all commands of a request, then apply up to ``at_once_count`` at a time, and return their results.

        Args:
            is_last: returns True for a result after which no further command is started. Those have no result.
            plan, label, key_edits: as in ``Write``.
            warnings: gets those of the writes.
            objections: those that only the handler can find.

        Raises:
            NacosCoreError: a step has refused them all, or stored them for review. None was applied.
        """
        waiting = await self._check_all(commands, "request", request, plan, label, key_edits, objections)
        if warnings is not None:
            warnings += (text for each in waiting for text in each.warnings)
        waiting.reverse()  # each write is freed once it is made: freeing all at once would block other tasks
        results: list[Result] = []
        has_ended = False

        async def apply_some() -> None:
            nonlocal has_ended
            while waiting and not has_ended:
                number = len(results)
                results.append(None)
                results[number] = await self._apply_checked(waiting.pop())
                has_ended = has_ended or is_last(results[number])

        async with trio.open_nursery() as nursery:
            for _ in range(min(at_once_count, len(waiting))):
                nursery.start_soon(apply_some)
        return results

    async def check(
        self, commands: Iterable[Command], request: Request | None = None, objections: Sequence[Objection] = ()
    ) -> None:
        """Raise the error with which a bulk write of these commands would be refused, apart from their review.

        Args:
            objections: from ``find_objections``, because this does not pass that stage.
        """
        await self._check_all(commands, "client", request, objections=objections)

    async def find_objections(
        self, command: Command, request: Request, plan: RolloutPlan | None = None, known: Sequence[Objection] = ()
    ) -> list[Objection]:
        """Return the unconfirmed objections to a write, together with the known ones, and write nothing."""
        write = Write(command, "request", request, _ignore, iter(()), plan=plan, objections=tuple(known))
        for step in self._steps:
            if step.stage == "objections" and step.check_all:
                await step.check_all(request, [write])
        return select_unconfirmed(write.objections, write.confirmed)

    async def foresee(
        self,
        command: Command,
        request: Request,
        plan: RolloutPlan | None = None,
        key_edits: tuple[KeyEdit, ...] = (),
    ) -> Forecast:
        """Return whether a write changes anything, and the open changes that it meets. Call ``confirm`` first.

        Raises:
            CommandRefused: it would revert a change that its author has not seen.
        """
        (foresee,) = (step.foresee for step in self._steps if step.foresee)
        return await foresee(
            request, [Write(command, "request", request, _ignore, iter(()), plan=plan, key_edits=key_edits)]
        )

    async def _check_all(
        self,
        commands: Iterable[Command],
        origin: Origin,
        request: Request | None,
        plan: RolloutPlan | None = None,
        label: Label | None = None,
        key_edits: tuple[KeyEdit, ...] = (),
        objections: Sequence[Objection] = (),
    ) -> list[Write]:
        writes: list[Write] = []
        later = self._after_bulk_checks[origin]

        def add(command: Command) -> None:
            write = Write(command, origin, request, _ignore, iter(later), plan=plan, label=label, key_edits=key_edits)
            writes.append(write)

        await self._background.for_each(commands, add)
        if writes:
            writes[0].objections = tuple(objections)
        for check_all in self._bulk_checks[origin]:
            await check_all(request, writes)
        return writes

    async def _apply_checked(self, write: Write) -> Result:
        def proceed(_: Command, complete: Complete) -> None:
            write.complete = complete
            write.proceed()

        try:
            return await Proposer(self._raft, proceed).apply(write.command)
        except NacosCoreError as error:
            return error.with_traceback(None)  # the traceback would keep this frame alive, and with it the command


def _ignore(result: Result) -> None:
    """Stand for the callback of a write that has not begun."""
