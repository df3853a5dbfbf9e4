"""A write on its way to the log, and the form in which features declare their steps on that way.

A step is declared once, and ``Writes`` derives from it what happens to a single write, a bulk write and a batch::

    def check(writes: Sequence[Write]) -> Iterator[Pause]:
        for write in writes:
            if is_blank(write.command):
                raise ConfigRefused("the content is blank")
            yield
        yield partial(ask_a_helper_process, writes)

    Step("validation", concerns=is_not_plain, check=check)

``check`` is a generator, because most writes pass most steps without waiting. A single write then needs no task and
keeps its place among the others, while a bulk write runs in slices between other requests.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from enum import Enum
from typing import ClassVar, Final, Literal, TypeAlias, get_args

import msgspec

from nacos_core._core import GrpcRequest, HttpRequest, Publications
from nacos_core.common.diagnostics import Diagnostic, to_diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.names import RECEIPT_HEADER
from nacos_core.common.objections import ALL, Objection, ObjectionCode
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.common.wording import HTTP, Message
from nacos_core.errors import NacosCoreError
from nacos_core.replication.commands import Command, Outcome
from nacos_core.replication.proposals import Complete, Unapplied
from nacos_core.results.keys import KeyEdit
from nacos_core.results.meetings import Forecast, ForeseenItem
from nacos_core.server.objections import Doubted, is_own_writer, read_confirmed
from nacos_core.server.review_terms import REVIEW_HEADER, ReviewNeeded, Submitted

Request: TypeAlias = HttpRequest | GrpcRequest

Origin: TypeAlias = Literal[
    "request",  # an HTTP or gRPC request, which has a user if authentication is on
    "client",  # made for a client, but neither reviewed nor audited: locks, persistent instances, saving a review
    "embedded",  # the program that embeds the node
    "node",  # tasks of the node, and its records of versions
    "consequence",  # completes a write that was applied
    "forwarded",  # at the leader: a write that has passed the stages of another member
]

CHECKING_STAGES: Final[Mapping[str, Sequence[Origin]]] = {
    # Refuses a write that has waited through a long pause of this member, and plays the faults of tests. Then it notes
    # the revisions that the later stages check against.
    "admission": ("request", "client", "embedded", "node"),
    # Finds the effects of the write of an own writer, and the reasons to take it for a mistake (``objections.py``).
    "objections": ("request",),
    # Refuses references to secrets without the permission, and masks that would replace stored secrets. Objects to
    # texts that their places in templates cannot carry.
    "secrets": ("request", "client", "embedded"),
    # Turns an apply that has a plan into the start of its rollout.
    "rollout": ("request",),
    # Checks conditions, and contents against their encryption, types and schemas.
    "validation": ("request", "client", "embedded"),
    # Lets a change of a protected namespace pass, refuses it, or has it stored for review. A write of another origin
    # gets no permit, so the state refuses it when it is applied.
    "review": ("request", "consequence"),
    # Refuses a write whose dry run is outdated (``forecasts.py``).
    "conclusion": ("request",),
}
"""All writes of a request pass these stages together, before the first is made. A dry run ends after them, and so does
a write with objections that its sender has not confirmed: one answer has them all, and nobody confirms a write that is
refused anyway."""

SENDING_STAGES: Final[Mapping[str, Sequence[Origin]]] = {
    # After the write: ends the gray releases of removed configurations.
    "orphans": ("request", "embedded", "node"),
    # Refuses data for which the memory has no room. It keeps the order of the writes.
    "memory": ("request", "client", "embedded", "node", "consequence", "forwarded"),
    # Checks the age again, because no later step waits. Encodes the command so that all members can apply it.
    "entry": ("request", "client", "embedded", "node", "consequence", "forwarded"),
    # After the write: names its change in the receipt (``receipts.py``), and adds to the audit log, traces and metrics.
    "results": ("request", "client"),
}
"""Each write passes these stages alone, when it is its turn."""

STAGES: Final = {**CHECKING_STAGES, **SENDING_STAGES}
"""The stages in their order, each with the origins whose writes pass it."""


class Held(Enum):
    """The type of ``HELD``."""

    HELD = 0


HELD: Final = Held.HELD

type Work = Callable[[], Awaitable[object]]
type Pause = Work | Held | None
"""What a check yields. None: other tasks may run here. Work: it goes on once that has ended. ``HELD``, only in a
sending stage: the step keeps the write, and calls ``Writes.resume`` later."""
type Label = Callable[[Command], Command]


class Submission(msgspec.Struct, frozen=True):
    """The command that stores writes for a review or for later. It goes to the log in their place."""

    saving: Command
    conclude: Callable[[Outcome], Submitted]
    """Gets its outcome, and returns the answer."""


class Findings(Unapplied):
    """What the checks have found out about all writes of a request. It is the result of their dry run."""

    objections: list[Objection] = msgspec.field(default_factory=list)
    """At the end of the checks, only those that the sender has not confirmed."""
    confirmed: frozenset[str] = frozenset()
    """The codes of the others."""
    warnings: list[str] = msgspec.field(default_factory=list)
    meetings: list[Meeting] = msgspec.field(default_factory=list)
    is_unchanged: bool = False
    """They would leave all their items as they are. Only dry runs and some writes find that out."""
    items: list[ForeseenItem] = msgspec.field(default_factory=list)
    seen: str = ""
    refusal: NacosCoreError | None = None
    """Only ``Writes.dry_run`` sets it. The other ways raise it."""
    submission: Submission | None = None
    if_unchanged: Command | None = None
    """It goes to the log in the place of writes that are skipped, so that a retry is skipped too."""

    @property
    def obstacle(self) -> NacosCoreError | None:
        """The refusal, unless a review would get past it."""
        return None if isinstance(self.refusal, ReviewNeeded) else self.refusal

    @property
    def protection(self) -> Diagnostic | None:
        """The refusal, if a review would get past it.

        The answers to `dryRun` have it as a field. The console and the commands of 0.8.0 show a diff first, and
        choose the review afterwards.
        """
        return self.refusal.diagnostic if isinstance(self.refusal, ReviewNeeded) else None

    def require_passed(self) -> None:
        """Raise the error with which the real write would be answered, unless that is ``protection``."""
        if self.obstacle is not None:
            raise self.obstacle
        if self.objections and self.refusal is None:
            raise Doubted(self.objections, self.confirmed)

    def show(self, refusal: Message = "") -> Forecast:
        """Return them as an answer."""
        refusals = [to_diagnostic(refusal, "error")] if refusal else []
        every = [*refusals, *self.objections, *self.meetings, *map(to_diagnostic, self.warnings)]
        text = HTTP.render(refusal)
        return Forecast(
            self.is_unchanged, self.meetings, text, self.objections, self.warnings, self.items, self.seen, every
        )


class Write(msgspec.Struct, eq=False):
    """A command on its way to the log. The fields before ``command`` stay when it is checked again."""

    given: Command
    origin: Origin
    request: Request | None
    """That of the origin ``request``, or the one that a write for a client belongs to."""
    plan: RolloutPlan | None = None
    """The steps in which it is to reach the clients."""
    label: Label | None = None
    """Wraps the command for the log, so that it names the change that it belongs to."""
    key_edits: tuple[KeyEdit, ...] = ()
    """Its content was computed by these. A request for review remembers them."""
    known_objections: Sequence[Objection] = ()
    """Those that only its handler can find."""
    is_forced: bool = False
    """It confirms all objections, whatever its request says."""
    is_dry_run: bool = False
    skips_unchanged: bool = False
    """It ends like a dry run if it would change nothing."""
    is_part: bool = False
    """Its request has further entries in the log."""

    command: Command = Command()
    """The given one, until a step replaces it."""
    findings: Findings = msgspec.field(default_factory=Findings)
    """Shared by all writes of its request."""
    complete: Complete = lambda result: None
    """Gets the result. A step that needs it too puts its own callback here, which calls the earlier one."""
    remaining: Iterator[Pause] = iter(())
    guards: tuple[Label, ...] = ()
    """They wrap it, so that the members repeat the checks that protect the writes of others."""
    seen_md5: str | None = None
    """The formal content that must still be there when it is applied. Empty: there must be none."""
    envelope: Callable[[Write, Command], Command] | None = None
    """Wraps it last, with the revisions that the checks have read."""
    reads_content: bool = False
    """A check might judge it otherwise if its configurations had other contents."""
    entry: bytes = b""
    """The encoded command, from the stage ``entry`` on."""
    observers: tuple[Callable[[], None], ...] = ()
    """They see the state right after the entry of this write. See ``Observed``."""

    def begin(self, findings: Findings | None = None) -> Write:
        """Return this write as it was before the first step."""
        given = msgspec.structs.astuple(self)[:_GIVEN_COUNT]
        return Write(*given, self.given, findings or Findings(list(self.known_objections)))  # type: ignore[call-arg]

    @property
    def confirmed(self) -> frozenset[str]:
        """The codes of the objections that its sender has confirmed."""
        if self.is_forced:
            return frozenset([ALL])
        return frozenset() if self.request is None else read_confirmed(self.request)

    @property
    def forced(self) -> tuple[str, ...]:
        """The codes of the objections that its sender has overridden. Our clients name those that they have found."""
        if not (confirmed := self.confirmed):
            return ()
        codes = {each.code for each in self.findings.objections} if ALL in confirmed else confirmed
        return tuple(sorted(_CODES.intersection(codes)))

    @property
    def is_computed(self) -> bool:
        """Whether the node has computed its content from the present one."""
        return isinstance(self.request, HttpRequest) and self.request.path.endswith("/cs/config/key")

    @property
    def is_of_own_writer(self) -> bool:
        """See ``is_own_writer``."""
        return self.request is not None and is_own_writer(self.request)


_CODES: Final[frozenset[str]] = frozenset(get_args(ObjectionCode.__value__))
_GIVEN_COUNT: Final = Write.__struct_fields__.index("command")


class Batch(msgspec.Struct, eq=False):
    """Plain publications, whose commands the core has built (``features/config/api/plain.py``)."""

    command: ClassVar[None] = None

    publications: Publications
    entries: list[bytes]
    """Their entries for the log."""
    completes: list[Complete]
    """See ``Write.complete``."""
    is_of_own_writer: bool = False
    """Whether any of them is."""

    def __post_init__(self) -> None:
        has_header = self.publications.has_header
        self.is_of_own_writer = has_header(RECEIPT_HEADER) or has_header(REVIEW_HEADER)


class Step(msgspec.Struct, frozen=True):
    """The work of one feature in a stage. Steps of the same stage run in the order of the features."""

    stage: str
    concerns: Callable[[Write | Batch], bool]
    """A cheap test. The publications of a batch that it concerns go to their handler one by one, so only ``check``
    ever refuses, holds or changes a write."""
    check: Callable[[Sequence[Write]], Iterable[Pause] | None]
    """Gets the writes of a request that it concerns, at least one. It raises a ``NacosCoreError`` to refuse all."""
    take_batch: Callable[[Batch], bool] | None = None
    """For a step that only counts, wraps or observes: does that for a batch that it concerns, or returns False."""


def always(pending: Write | Batch) -> bool:
    """Stand for ``Step.concerns``. Without ``take_batch``, a node with such a step takes no batches."""
    return True


def is_not_plain(pending: Write | Batch) -> bool:
    """Stand for ``Step.concerns`` of a step that no plain publication concerns."""
    return type(pending) is Write


def is_of_own_writer(pending: Write | Batch) -> bool:
    """Stand for ``Step.concerns`` of a step that concerns no client of Nacos."""
    return pending.is_of_own_writer


def one_by_one(check: Callable[[Write], object]) -> Callable[[Sequence[Write]], Iterator[None]]:
    """Return the ``Step.check`` that calls a quick function for each write."""

    def check_each(writes: Sequence[Write]) -> Iterator[None]:
        for write in writes:
            check(write)
            if len(writes) > 1:
                yield

    return check_each
