"""Base of the replicated commands, which features declare. They are encoded as msgpack arrays that begin with a tag.

A command contains everything needed to apply it except its time, which the leader adds. New fields are only added at
the end and have a default, so that all existing logs remain readable.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, ClassVar, Final, Literal, TypeAlias

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.wording import HTTP, Message
from nacos_core.domain.releases import REFUSALS_HAVE_DIAGNOSTICS
from nacos_core.errors import CheckOutdated, CommandRefused, OutcomeUnknown, read_refusal
from nacos_core.replication import footprint

_FAILED: Final = "failed"


class Problem(msgspec.Struct, frozen=True):
    """An outcome other than success. It is stored and sent as the list of its fields."""

    kind: str
    text: str = ""


class Refusal(Problem, frozen=True, kw_only=True):
    """The command was refused on purpose, and has changed nothing. Its kind selects the error that callers get."""

    diagnostic: Diagnostic | None = None

    @classmethod
    def of(cls, message: Message) -> Refusal:
        """Return the refusal for which callers get a plain ``CommandRefused``."""
        error = message if isinstance(message, CommandRefused) else CommandRefused(message)
        return cls("refused", HTTP.render(error), diagnostic=error.diagnostic)


class Failure(Problem, frozen=True):
    """The command has met an unexpected error, so this member may differ from the others."""

    kind: str = _FAILED


class Incomplete(Problem, frozen=True):
    """The command was applied, except for one of its parts. Callers learn that its outcome is unknown."""

    kind: str = _FAILED


OUTDATED: Final = Refusal("outdated")
"""The command was checked against other revisions than the present ones."""

NotApplied: TypeAlias = Refusal | Failure

RawOutcome: TypeAlias = str | int | bool | Problem | None
"""The result of ``Command.apply``: the md5 of a publication, the token of a lock, whether something changed."""

type StoredOutcome = str | int | bool | list[str] | None
"""The same as plain data, as snapshots contain it and the core returns it."""

Outcome: TypeAlias = str | int | bool | CommandRefused | CheckOutdated | OutcomeUnknown | None
"""The same for the callers of a command."""

encode = msgspec.msgpack.Encoder().encode

ITEM_BYTES: Final = 1024
"""Memory that a new item may need beyond its own values."""


class Growth(msgspec.Struct, frozen=True, gc=False):
    """An estimate of the memory that a command adds to the state. A command that adds none is never refused."""

    bytes_count: int = 0
    may_use_reserve: bool = False


class ResourceKey(msgspec.Struct, frozen=True, gc=False):
    """Something that a command may change. Features define the kinds. Empty fields do not narrow it."""

    kind: str
    namespace: str = ""
    group: str = ""
    name: str = ""


type Parts = Sequence[Command | ResourceKey]


class Command(msgspec.Struct, frozen=True, array_like=True, tag_field="command", gc=False):
    """A change of the replicated state. Its tag is also its action in the audit log.

    In all methods, ``state`` is the ``StateMachine``.
    """

    min_version: ClassVar[int] = 0
    """A command that the last release lacks sets this to its gate in ``domain/releases.py``, and gets a row in
    docs/scripts/tables.py. It is refused until the upgrade is finished."""

    need: ClassVar[Literal["room", "reserve", "nothing"]] = "room"
    """Its need of the memory for stored data (docs/reference/limits.md). Commands that keep applications and accounts
    working may use the reserve. Removals and upkeep of a bounded size need nothing."""

    shown_tag: ClassVar[str] = ""
    """Its action in the audit log, if that is not its tag."""

    is_follow_up: ClassVar[bool] = False
    """Whether it only continues the work of an earlier command, which has already passed the checks."""

    has_authorized_parts: ClassVar[bool] = False
    """Whether the commands inside it are those of another request, whose user's rights were checked then."""

    def parts(self, state: Any) -> Parts:
        """Return the commands that it contains, and the resources that it may change apart from them.

        Every command defines this. Its checks, its need of memory and the version that it needs follow from it.
        """
        raise TypeError(f"{type(self).__name__} must declare its parts")

    def growth(self, state: Any) -> Growth:
        """Return the growth of the state: that of the contained commands, or else the size of this one."""
        contained = [each for each in self.parts(state) if isinstance(each, Command)]
        return sum_growth(contained, state) if contained else self.growth_by_size()

    def growth_by_size(self) -> Growth:
        """Return the growth that follows from ``need`` and its own size."""
        if self.need == "nothing":
            return Growth()
        return Growth(footprint.of_value(self) + ITEM_BYTES, self.need == "reserve")

    def needed_version(self) -> int:
        """Return the version that its own fields need. ``find_needed_version`` adds that of its parts."""
        return self.min_version

    def for_older_members(self) -> Command | None:
        """Return the command to use until the upgrade is finished: the same change without an optional part."""
        return None

    def apply(self, state: Any, index: int, now_ms: int) -> RawOutcome:
        """Change the state, with the same result on every member.

        Args:
            index, now_ms: of its entry in the log.

        Raises:
            CommandRefused: like the outcome ``Refusal``. Any other error is a ``Failure``.
        """
        raise TypeError(f"{type(self).__name__} must define how it is applied")

    def unwrap(self) -> Command:
        """Return the command that the audit log names: this one, unless it only carries another one."""
        return self

    def describe(self) -> tuple[str, str] | None:
        """Return object and details for the audit log, without contents and secrets. None: it is not recorded."""
        return None

    def describe_in(self, state: Any) -> tuple[str, str] | None:
        """Return ``describe`` with the ids that people see. Requests store ``describe``, so that must not change."""
        return self.describe()

    def digest(self, state: Any, now_ms: int) -> str | None:
        """Return the digest of its object for the audit log; None if the object does not exist or has none."""
        return None

    def read_seen(self, state: Any, now_ms: int) -> str | None:
        """Return the digest of what must stay the same between its forecast and its write."""
        return self.digest(state, now_ms)

    def digest_after(self, state: Any, now_ms: int) -> str | None:
        """Return the same once the command is applied."""
        return self.digest(state, now_ms)


def walk(command: Command, state: Any, stop: Callable[[Command], bool] | None = None) -> Iterator[Command]:
    """Yield a command and all commands inside it. Those that ``stop`` selects are yielded without their parts."""
    yield command
    if stop is None or not stop(command):
        for part in command.parts(state):
            if isinstance(part, Command):
                yield from walk(part, state, stop)


def find_resources(
    command: Command, state: Any, stop: Callable[[Command], bool] | None = None
) -> Iterator[ResourceKey]:
    """Yield the resources that a command may change, except through the commands that ``stop`` selects."""
    if stop is None or not stop(command):
        for part in command.parts(state):
            if isinstance(part, Command):
                yield from find_resources(part, state, stop)
            else:
                yield part


def find_needed_version(command: Command, state: Any) -> int:
    """Return the highest version that a command needs, or any command inside it."""
    needed = command.needed_version()
    for part in command.parts(state):
        if isinstance(part, Command):
            needed = max(needed, find_needed_version(part, state))
    return needed


def sum_growth(parts: Iterable[Command], state: Any) -> Growth:
    """Return what several commands add together."""
    adding = [growth for each in parts if (growth := each.growth(state)).bytes_count]
    return Growth(sum(each.bytes_count for each in adding), all(each.may_use_reserve for each in adding))


@contextmanager
def refuse_invalid() -> Iterator[None]:
    """Turn a ``ValueError`` into a refusal. Use it only around a check that reports invalid input in this way."""
    try:
        yield
    except ValueError as error:
        raise CommandRefused(str(error)) from None


def md5(content: bytes) -> str:
    """Return the digest of bytes for the audit log."""
    return hashlib.md5(content, usedforsecurity=False).hexdigest()


def digest_of(value: object) -> str | None:
    """Return the digest of a value for the audit log; None for an empty value."""
    return md5(encode(value)) if value else None


def from_core(outcome: StoredOutcome) -> RawOutcome:
    """Convert an outcome of the core, which returns a refusal in its stored form."""
    return Refusal(*outcome) if isinstance(outcome, list) else outcome


def store_problem(problem: Problem, used_version: int) -> StoredOutcome:
    """Return the stored form of an outcome other than success."""
    if isinstance(problem, Refusal) and problem.diagnostic and used_version >= REFUSALS_HAVE_DIAGNOSTICS:
        return [problem.kind, problem.text, msgspec.json.encode(problem.diagnostic).decode()]
    return [problem.kind, problem.text]


def read_outcome(stored: StoredOutcome) -> Outcome:
    """Convert a stored outcome for the callers of a command."""
    if not isinstance(stored, list):
        return stored
    kind, text, *more = stored
    if kind == OUTDATED.kind:
        return CheckOutdated()
    if kind == _FAILED:
        return OutcomeUnknown(f"outcome unknown: {text}")
    return read_refusal(kind, msgspec.json.decode(more[0], type=Diagnostic) if more else text)
