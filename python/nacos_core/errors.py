"""Errors, grouped by how the caller can react."""

from collections.abc import Callable
from enum import Enum
from typing import ClassVar, Self

from nacos_core.common.diagnostics import Diagnostic, to_diagnostic
from nacos_core.common.wording import HTTP, PYTHON, Message, Parts, Reader


class WordedError(Exception):
    """An error whose message may have a code, and name parameters and actions as data (``common/wording.py``)."""

    diagnostic: Diagnostic | None = None
    """Its message as data; None if it has only a text."""
    _reader: ClassVar[Reader] = HTTP
    """The one for whom its text is spelled. A node stores and sends the texts of its refusals."""

    def __init__(self, message: Message = "", /, *details: object, **named: object) -> None:
        if not isinstance(message, str):
            self.diagnostic = to_diagnostic(message, "error")
        super().__init__(*([self._reader.render(message), *details] if message else ()), **named)

    @property
    def parts(self) -> Parts:
        """Its message, for other readers and for longer messages."""
        return self.diagnostic.parts if self.diagnostic else (str(self),)


def for_python[Error: WordedError](error: Error) -> Error:
    """Spell the text of an error for the Python program that gets it, and return it."""
    if error.diagnostic:
        error.args = (PYTHON.render(error.diagnostic),)
    return error


class NacosCoreError(WordedError):
    """Base class of all errors that this package raises deliberately."""

    wire_kind: ClassVar[str] = ""
    """Its name for our own client, where the codes of Nacos do not tell it from other errors."""

    def __reduce__(self) -> tuple[Callable[..., Self], tuple[object, ...], dict[str, object]]:
        """Let an error cross processes, although most constructors take other arguments than ``args``."""
        return _restore, (type(self), self.args), {name: it for name, it in vars(self).items() if not callable(it)}


def _restore[Error: BaseException](kind: type[Error], arguments: tuple[object, ...]) -> Error:
    error = kind.__new__(kind)
    error.args = arguments
    return error


class ClientError(NacosCoreError):
    """Base class of the errors of a client's requests."""

    _reader = PYTHON


class ServerRefused(ClientError):
    """The server refused a request. The message is the server's own.

    ``code`` is the error code of the server (protocol/grpc.md section 1.2, protocol/http.md section 8).
    """

    def __init__(self, message: Message, code: int = 0, data: object = None) -> None:
        super().__init__(message)
        self.code = code
        self.data = data
        """Details for programs, if the response has any."""


class SettingsError(NacosCoreError):
    """A setting is unknown, invalid, or in conflict with another one. The message names it."""

    _reader = PYTHON


class StartError(NacosCoreError):
    """The node cannot start. An address may be in use, or a file in the data folder unusable."""

    _reader = PYTHON
    is_port_in_use = False


class FolderDamaged(StartError):
    """The identity of a node is damaged or missing, or its log is gone."""

    peers: tuple[str, ...] = ()
    """The other members, if the log has named them."""


class CoreMissing(NacosCoreError, ImportError):
    """This installation is the wheel for any platform, which has no Rust core and therefore no node."""

    @classmethod
    def of(cls, subject: str) -> CoreMissing:
        """Build the error for something that needs the core, such as "a node"."""
        return cls(
            f"{subject} needs the Rust core, but this installation of nacos-core has only the client and the commands "
            "for a running server: use a native wheel for this system, or the container image",
            name="nacos_core._core",
        )


class WrongAddress(SettingsError, ValueError):
    """The address of a member, or the list of members, is invalid. The message says why."""


class FrameError(NacosCoreError):
    """A peer sent an invalid frame. Its connection is closed."""


class PeerUnreachable(NacosCoreError):
    """There is no connection to the peer. Nothing was sent. Try again later."""


class HandshakeRefused(PeerUnreachable):
    """One side refused the other during the handshake. The message says why."""


class CallRefused(NacosCoreError):
    """The peer refused a request. The message is the peer's."""


class InvalidParameter(NacosCoreError, ValueError):
    """A name or value is invalid. The message is the one that clients of the protocol know."""


class ParameterRefused(InvalidParameter):
    """The parameter filter, which runs before any handler, refuses a name.

    ``detail`` has the wrong value and the allowed ones, which the text of the protocol does not mention.
    """

    def __init__(self, text: str, detail: str = "") -> None:
        super().__init__(text)
        self.detail = detail


class ConfigRefused(InvalidParameter):
    """A content, or a change of it, is refused before anything is written."""


class Coded(WordedError):
    """An error for which the protocol has a result code of its own. Features derive such errors from it."""

    status: int
    """HTTP status. It is also the error code over gRPC."""
    code: tuple[int, str]
    """Number and text in the results of versions 2 and 3."""


class Denied(NacosCoreError):
    """The user lacks a permission. The message names it."""


class NotReady(NacosCoreError):
    """No leader accepts writes at the moment. Nothing was written. Try again later."""


class Overloaded(NacosCoreError):
    """Too many writes are pending. Nothing was written. Try again later."""


class Busy(Overloaded):
    """A check has no result yet, and nothing was written. Our clients repeat the request within their timeout."""

    wire_kind = "busy"


class DiskFull(NotReady):
    """The disk is full. Nothing was written. The node accepts writes again when there is free space."""


class MemberWasPaused(NotReady):
    """The write may have waited through a long pause of the member. Nothing was written. Try again."""

    wire_kind = "paused"


class ApplyFailed(NacosCoreError):
    """An entry of the log could not be applied. The state no longer matches the log, so the node must stop."""


class DataTooLarge(ApplyFailed):
    """The stored data does not fit into the memory of this process. The message names the memory that it needs."""


class StoreDamaged(NacosCoreError):
    """A panic of the core interrupted a change. The stores may be half changed, so the node must stop."""

    def __init__(self, reason: str) -> None:
        super().__init__(
            f"the node stopped, because an internal error may have left its data in memory half changed: {reason}. "
            "The data on disk is intact. Start the node again, and report the error with the lines before this one"
        )


class OutcomeUnknown(NacosCoreError):
    """The node stopped or the connection ended before the result was known. The write may or may not take effect."""

    wire_kind = "outcome-unknown"


class MembershipRefused(NacosCoreError):
    """The membership of the cluster cannot be changed like this, or not now. The message says why."""


class CommandRefused(NacosCoreError):
    """A committed command was refused when it was applied. It changed nothing."""


class MemoryFull(CommandRefused):
    """A write would exceed the share of the memory for stored data. Nothing was written. Removals make room."""


class NothingChanges(CommandRefused):
    """A write with a review, a time or steps would leave everything as it is, so nothing was stored."""

    wire_kind = "unchanged"


class CheckOutdated(NacosCoreError):
    """The members have found other revisions than those that a write was checked against. Nothing was written."""


class CasMismatch(CommandRefused, ServerRefused):
    """Compare-and-set failed: the configuration has changed since the caller read it."""

    wire_kind = "conflict"

    def __init__(self, message: Message = "Cas publish fail, server md5 may have changed.", code: int = 0) -> None:
        super().__init__(message, code)

    @classmethod
    def after(cls, change_id: str, data_id: str, *, is_removed: bool) -> CasMismatch:
        """Build the error that names the other change. It begins with the text of Nacos, which programs look for."""
        return cls(f"{cls()} {data_id} was {'removed' if is_removed else 'last changed'} by {change_id}")


class TooManyGrays(CommandRefused):
    """A configuration has the maximum number of gray releases. The message names the limit."""


class GrayAbsent(CommandRefused):
    """There is no gray release with this name. The message names it."""


class QuotaLevel(Enum):
    """Scope of a quota."""

    CLUSTER = "cluster"
    NAMESPACE = "namespace"
    GROUP = "group"
    SIZE = "size"
    """Size of one content."""


class OverQuota(CommandRefused):
    """A write would exceed a quota for the number or the size of configurations. The message names limit and value."""

    def __init__(self, level: QuotaLevel, text: Message) -> None:
        super().__init__(text)
        self.level = level


class AlreadyExists(CommandRefused, ServerRefused):
    """A configuration, a namespace, a user, a token or a webhook was to be created, but exists."""

    def __init__(self, message: Message = "config already exist", code: int = 0) -> None:
        super().__init__(message, code)


def read_refusal(kind: str, text: Message) -> CommandRefused:
    """Return the error for a refusal in its stored form."""
    match kind.partition("."):
        case "cas", _, _:
            return CasMismatch()
        case "exists", _, _:
            return AlreadyExists()
        case "grays", _, _:
            return TooManyGrays(text)
        case "absent", _, _:
            return GrayAbsent(text)
        case "quota", _, level:
            return OverQuota(QuotaLevel(level), text)
        case _:
            return CommandRefused(text)
