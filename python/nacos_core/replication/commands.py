"""Base of the replicated commands, which features declare. They are encoded as msgpack arrays that begin with a tag.

A command contains everything needed to apply it except its time, which the leader adds. New fields are only added at
the end and have a default, so that all existing logs remain readable.
"""

import hashlib
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal, NamedTuple, TypeAlias

import msgspec

from nacos_core.errors import (
    AlreadyExists,
    CasMismatch,
    CommandRefused,
    GrayAbsent,
    OutcomeUnknown,
    OverQuota,
    QuotaLevel,
    TooManyGrays,
)
from nacos_core.replication import footprint

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

Outcome: TypeAlias = str | int | bool | CommandRefused | OutcomeUnknown | None
"""The outcome of a command: the md5 of a publication, the token of a lock, whether something changed, or a refusal."""

RawOutcome: TypeAlias = str | int | bool | list[str] | None
"""An outcome as plain data, as stored in snapshots. A refusal is a list of its kind and message."""

encode = msgspec.msgpack.Encoder().encode

_PLAIN: Final = frozenset({str, bytes, int, bool, type(None)})


ITEM_BYTES: Final = 1024
"""Memory that a new item may need beyond its own values."""


class Growth(NamedTuple):
    """An estimate of the memory that a command adds to the state. A command that adds none is never refused."""

    bytes_count: int = 0
    may_use_reserve: bool = False


class Command(msgspec.Struct, frozen=True, array_like=True, tag_field="command", gc=False):
    """A change of the replicated state. Its tag is also its action in the audit log.

    In all methods, ``state`` is the ``StateMachine``.
    """

    min_version: ClassVar[int] = 0
    """The first version that knows this command. A new command sets it to the present number of ``versions.VERSION``,
    and gets a row in docs/tables.py."""

    need: ClassVar[Literal["room", "reserve", "nothing"]] = "room"
    """What it needs of the memory for stored data (docs/limits.md). Commands that keep applications and accounts
    working may use the reserve. Removals and upkeep of a bounded size need nothing."""

    def growth(self, state: Any) -> Growth:
        """Return what it adds to the state. Override this if that does not follow from ``need`` and its own size."""
        if self.need == "nothing":
            return Growth()
        return Growth(footprint.of_value(self) + ITEM_BYTES, self.need == "reserve")

    def needed_version(self) -> int:
        """Return the version that all members must have. Override this if a later version has added a field."""
        return self.min_version

    def encoded_parts(self) -> "Sequence[bytes]":
        """Return the commands that this one carries as bytes. They need their versions too."""
        return ()

    def was_refused(self, outcome: RawOutcome) -> bool:
        """Return whether an outcome means that nothing has changed, so that older programs may skip this command."""
        return isinstance(outcome, list) and outcome[0] != "failed"

    def for_older_members(self) -> "Command | None":
        """Return the command to use while the cluster refuses this one: the same change without an optional part."""
        return None

    def encode_for_older_members(self) -> bytes:
        """Return an equivalent encoding that members of 0.1.0 apply faster."""
        return encode(self)

    def apply(self, state: Any, index: int, now_ms: int) -> RawOutcome:
        """Change the state, with the same result on every member.

        Args:
            index, now_ms: of its entry in the log.

        Raises:
            CommandRefused, ValueError: the command is refused, and has changed nothing.
        """
        raise TypeError(f"{type(self).__name__} must define how it is applied")

    def config_changes(self, state: Any) -> "Sequence[Command] | None":
        """Return the plain commands for configurations that this one amounts to, for their review (docs/review.md).

        None: unknown, so protected namespaces refuse it.
        """
        return None

    def unwrap(self) -> "Command":
        """Return the command that is validated and audited: this one, unless it only carries another one."""
        return self

    def describe(self) -> tuple[str, str] | None:
        """Return object and details for the audit log, without contents and secrets. None: it is not recorded."""
        return None

    def digest(self, state: Any, now_ms: int) -> str | None:
        """Return the digest of its object for the audit log; None if the object does not exist or has none."""
        return None

    def digest_after(self, state: Any, now_ms: int) -> str | None:
        """Return the same once the command is applied."""
        return self.digest(state, now_ms)


def sum_growth(parts: "Iterable[Command]", state: Any) -> Growth:
    """Return what several commands add together."""
    adding = [growth for each in parts if (growth := each.growth(state)).bytes_count]
    return Growth(sum(each.bytes_count for each in adding), all(each.may_use_reserve for each in adding))


def find_needed_version(value: object, decode: "Callable[[bytes], Command]") -> int:
    """Return the highest version that a command needs, or any command inside it."""
    own = 0
    parts: Sequence[object] = ()
    if isinstance(value, msgspec.Struct):
        parts = msgspec.structs.astuple(value)
        if isinstance(value, Command):
            own = value.needed_version()
            if encoded := value.encoded_parts():
                parts = [*parts, *map(decode, encoded)]
    elif isinstance(value, list | tuple):
        parts = value
    elif isinstance(value, dict):
        parts = list(value.values())
    if _PLAIN.issuperset(map(type, parts)):  # nearly every write ends here
        return own
    return max(own, *(find_needed_version(each, decode) for each in parts if type(each) not in _PLAIN))


def md5(content: bytes) -> str:
    """Return the digest of bytes for the audit log."""
    return hashlib.md5(content, usedforsecurity=False).hexdigest()


def digest_of(value: object) -> str | None:
    """Return the digest of a value for the audit log; None for an empty value."""
    return md5(encode(value)) if value else None


def read_outcome(raw: RawOutcome) -> Outcome:
    """Convert a stored outcome for the callers of a command."""
    match raw:
        case ["cas", _]:
            return CasMismatch()
        case ["exists", _]:
            return AlreadyExists()
        case ["grays", text]:
            return TooManyGrays(text)
        case ["absent", text]:
            return GrayAbsent(text)
        case [str(kind), text] if kind.startswith("quota."):
            return OverQuota(QuotaLevel(kind.removeprefix("quota.")), text)
        case ["failed", text]:
            return OutcomeUnknown(f"outcome unknown: {text}")
        case [_, text]:
            return CommandRefused(text)
        case str() | int() | None:
            return raw
        case _:
            raise ValueError(f"not an outcome: {raw!r}")
