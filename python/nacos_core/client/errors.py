"""Errors of the client. Those that a node raises too, and their bases, are in ``nacos_core.errors``."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress

import msgspec

from nacos_core.common.diagnostics import Diagnostic, reword
from nacos_core.common.objections import OBJECTED, Objection, explain_objections
from nacos_core.common.wording import PYTHON, Message
from nacos_core.errors import CasMismatch, NacosCoreError, NothingChanges, OutcomeUnknown, for_python
from nacos_core.errors import ClientError as ClientError
from nacos_core.errors import ServerRefused as ServerRefused
from nacos_core.results.applies import Plan
from nacos_core.results.naming import DrainReport


class Unreachable(ClientError):
    """No server responds, and nothing was changed. The message lists the error of each server."""

    _reasons: Sequence[str] = ()
    """Those errors, if all servers were tried over HTTP."""

    @classmethod
    def _of_all(cls, reasons: Sequence[str]) -> Unreachable:
        """Build the error for a request that has failed at each server."""
        error = cls(f"no server answers: {'; '.join(reasons)}")
        error._reasons = reasons
        return error


class ClientClosed(ClientError):
    """The client was closed before the response. A write that was already sent may have been applied."""


class AccessDenied(ServerRefused):
    """The user name or password is wrong, or the user does not have the permission."""

    is_anonymous: bool = False
    """The request was sent without a login."""


class NotFound(ServerRefused):
    """The requested object does not exist."""


class NoSuchRoute(NotFound):
    """The server does not have a path of the HTTP API. ``explain`` identifies the server for a better message."""

    def __init__(self, message: str, explain: Callable[[], Awaitable[str]]) -> None:
        super().__init__(message, 404)
        self.explain = explain


class NotSupported(ServerRefused):
    """The server lacks this function: it is Nacos, or has turned the function off."""


class Unchanged(NothingChanges, ServerRefused):
    """The refusal that a write turns into the state ``unchanged``."""


class Objected(ServerRefused):
    """A write looks like a mistake, so nothing was written. ``force`` confirms its ``objections``."""

    def __init__(self, objections: Sequence[Objection], confirmed: Collection[str] = ()) -> None:
        super().__init__(explain_objections(objections, confirmed), OBJECTED)
        self.objections = tuple(reword(each, PYTHON) for each in objections)
        self.codes = sorted({*confirmed, *(each.code for each in objections)})
        """The ``force`` that a repeated write needs: these codes, and those of its confirmed objections."""


class ChangeFailed(ClientError):
    """A change was taken back, aborted, rejected or withdrawn while the program waited for it."""


class NeedsPerson(ClientError):
    """A change does not go on by itself: it is a draft or outdated, or a step has no evidence."""


class PlanRefused(ClientError):
    """Nothing was applied, because ``plan`` has errors or was not confirmed."""

    def __init__(self, message: Message, plan: Plan) -> None:
        super().__init__(message)
        self.plan = plan


class DrainUnconfirmed(OutcomeUnknown):
    """It is not known to be safe to stop a drained process. ``report`` names the subscribers in doubt."""

    def __init__(self, report: DrainReport) -> None:
        super().__init__("; ".join(report.problems))
        self.report = report


class InvalidSettings(ClientError, ValueError):
    """A configuration cannot be parsed, or does not fit the class of the settings."""


class LockTimeout(ClientError, TimeoutError):
    """Another holder has kept a lock for the whole waiting time."""


class LockLost(ClientError):
    """A lock has ended or was in doubt before the end of its block, so another holder may have had it meanwhile."""


def read_message(text: str, answer: object) -> Message:
    """Return the message of a refusal: the diagnostic in its answer, or else its text."""
    found = answer.get("diagnostic") if isinstance(answer, dict) else None
    with suppress(msgspec.ValidationError):  # a later release may name things that this one does not know
        return text if found is None else msgspec.convert(found, Diagnostic)
    return text


def refine(refusal: ServerRefused, kind: str | None) -> NacosCoreError:
    """Return the error of the ``wire_kind`` that a server has named; without one, the refusal itself."""
    if isinstance(refusal.data, dict) and "objections" in refusal.data:
        return Objected(msgspec.convert(refusal.data["objections"], list[Objection]))
    match kind:
        case OutcomeUnknown.wire_kind:
            return for_python(OutcomeUnknown(refusal))
        case CasMismatch.wire_kind:
            return CasMismatch(refusal, refusal.code)
        case Unchanged.wire_kind:
            return Unchanged(refusal, refusal.code)
        case _:
            return refusal


def reason_of(error: BaseException) -> str:
    """Return the text of an error, or of its first cause with a text: errors of failed TLS handshakes have none."""
    cause: BaseException | None = error
    while cause is not None:
        if cause is not error and not isinstance(cause, Exception):  # a cancellation, whose text names only internals
            return "timed out"
        if text := str(cause):
            return text
        cause = cause.__cause__ or cause.__context__
    return type(error).__name__
