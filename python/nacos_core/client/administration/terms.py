"""The arguments and the result that all changes of configurations, values and AI resources have."""

from collections.abc import Awaitable, Callable, Collection, Coroutine, Sequence
from datetime import datetime
from functools import wraps
from typing import Any, Final, Literal, Protocol, TypeAlias, TypedDict

import msgspec

from nacos_core.client.administration.notes import Collected, collect_warnings, warn
from nacos_core.client.errors import NoSuchRoute, NotFound, NotSupported, ServerRefused, Unchanged, read_message
from nacos_core.client.http.confirmation import requiring_confirmation
from nacos_core.common.diagnostics import Diagnostic, pair_warnings, reword
from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection, ObjectionCode, Typed
from nacos_core.common.rollout_defaults import PAUSE_SECONDS_DEFAULT, TOLERANCE_PERCENT_DEFAULT
from nacos_core.common.wording import PYTHON, Message
from nacos_core.errors import InvalidParameter, SettingsError, WordedError, for_python

Progress: TypeAlias = Callable[[int, int | None], object]
"""Gets how much is done, and the total; None if that is unknown."""
type Confirm[Shown] = Callable[[Shown], bool | Awaitable[bool]]
"""Gets a plan, and returns whether it is to be applied."""
type Force = bool | Collection[ObjectionCode] | Confirm[Sequence[Objection]]
"""Confirms the objections with some codes, those for which a function returns True, or all, which it then reports."""

SUBMITTED: Final = 20202
"""The code with which a server has stored a change for a review or a later time."""
NOTE_CODE: Final = "submitted"
"""The code of the diagnostic that is the ``note`` of such a change."""


class OfChange(Protocol):
    """A result that belongs to a change."""

    @property
    def change_id(self) -> str | None:
        """The id of that change."""


type AnyChange = str | OfChange
"""An id such as ``change-812``, or any result that belongs to a change."""


def id_of(change: AnyChange) -> str:
    """Return the id of a change. Raise ``NotFound`` for the result of a write that has none."""
    if isinstance(change, str | int):
        id = str(change).strip()
    elif hasattr(change, "change_id"):
        id = change.change_id or ""
    else:
        raise SettingsError(f"expected the id of a change, or a result that has one, got a {type(change).__name__}")
    if not id:
        raise NotFound("the id of the change is empty: nothing was changed, or the server has not named it")
    return id


class Steps(msgspec.Struct, frozen=True):
    """How a change reaches its clients in steps (rollouts.md). Invalid ones raise ``SettingsError``."""

    percents: Sequence[int] | str
    """Rising shares of the clients, as in ``[5, 25, 100]``."""
    pause_seconds: int = PAUSE_SECONDS_DEFAULT
    """How long each step is watched."""
    tolerance_percent: int = TOLERANCE_PERCENT_DEFAULT
    """The share of a step's addresses that may fail without consequence."""
    health_path: str = ""
    """``/PATH`` or ``:PORT/PATH``, which must stay good on the instances of a step."""
    health_service: str = ""
    """Only the instances of this service have the health path."""
    prometheus_url: str = ""
    prometheus_query: str = ""
    """Its result must stay 1."""
    check_url: str = ""
    """Its status must stay 2xx."""

    def __post_init__(self) -> None:
        from nacos_core.domain.rollouts import checks, plan

        outside = self.health_path, self.health_service, self.prometheus_url, self.prometheus_query, self.check_url
        try:
            plan.parse_plan(self._to_fields().get("steps", ""), self.pause_seconds, self.tolerance_percent)
            checks.validate(checks.Checks(*outside))
        except InvalidParameter as error:
            raise SettingsError(str(error)) from None

    def _to_fields(self) -> dict[str, Any]:
        fields = {
            "steps": self.percents if isinstance(self.percents, str) else ",".join(map(str, self.percents)),
            "pauseSeconds": self.pause_seconds,
            "tolerancePercent": self.tolerance_percent,
            "healthPath": self.health_path,
            "healthService": self.health_service,
            "prometheusUrl": self.prometheus_url,
            "prometheusQuery": self.prometheus_query,
            "checkUrl": self.check_url,
        }
        return {name: each for name, each in fields.items() if each != ""}


class Terms(TypedDict, total=False):
    """The named arguments of each method that returns a ``Change``. Without any, the change is made at once."""

    message: str
    """The reason, for the history and for reviewers."""
    review: bool | str | None
    """Change nothing yet, but ask a second person. A text is the message of the request."""
    draft: bool
    """Save the request without asking for its review."""
    request: AnyChange | None
    """Put the change into this pending change of yours."""
    override: str | None
    """Change a protected namespace without a review, for this reason."""
    at: datetime | None
    """Make the change at this time, after its review if it has one. Without a zone, the time is local."""
    steps: Steps | Sequence[int] | None
    """Give it to the clients in steps, and take it back if they fail."""
    force: Force
    """Confirm the objections to the write (objections.md). It skips neither a review nor a right."""
    typed: Typed
    """For a command line: the content was an argument, so it may be meant as one key, or as the name of a file."""


class Scope(TypedDict, total=False):
    """The named arguments of ``config.plan`` and ``config.apply`` (reference/git.md)."""

    namespace: str | None
    """Only this namespace of the folder. The default is all, whatever the namespace of the client."""
    group: str
    """Only this group."""
    prune: bool
    """Remove what the folder lacks, within its namespaces."""
    reveal: bool
    """Show secrets in the differences. The audit log records this."""
    check: bool
    """False skips the checks of the contents. The server still enforces schemas."""
    line_ends: str
    """``auto`` or ``exact``."""
    stop_on_drift: bool
    """It is an error, and no objection, to undo a change that was made on the server, also if Nacos cannot tell."""
    accept_drift: str
    """Undo the changes with this ``drift.code`` of a plan."""
    progress: Progress | None
    """Counts the namespaces that were compared."""


class ScopeAndTerms(Scope, Terms):
    """The named arguments of ``config.apply``."""


class Change[Details](msgspec.Struct, frozen=True):
    """The result of a write."""

    id: str
    """For the methods of ``client.changes``. Empty if nothing has changed, or if the server does not name it."""
    state: Literal["done", "unchanged", "checked", "draft", "open", "scheduled", "running"]
    """``checked``: a dry run has passed. ``changes.wait`` follows the last four."""
    details: Details | None = None
    """What the method has done; None while the change waits or takes its steps."""
    request_id: int | None = None
    """The number of its request, if it waits for a review or a time."""
    note: str = ""
    """What the server says about that request."""
    warnings: tuple[str, ...] = ()
    """What limits its effect, such as a gray release."""
    cluster: str = ""
    """The id of its cluster. Any other one refuses this result, because it has another change with this id."""
    meetings: tuple[Meeting, ...] = ()
    """The open changes and gray releases that it meets, each with its fate."""
    diagnostics: tuple[Diagnostic, ...] = ()
    """Its note and its warnings, with their codes."""
    overridden: tuple[Objection, ...] = ()
    """The objections that ``force=True`` has confirmed. They are also among the warnings."""

    @property
    def change_id(self) -> str:
        """The same as ``id``, under the name that all other results use."""
        return self.id


def submittable[**Parameters, Details](
    write: Callable[Parameters, Coroutine[Any, Any, Change[Details]]],
) -> Callable[Parameters, Coroutine[Any, Any, Change[Details]]]:
    """Complete the result of a write: with its warnings, and with the states that servers report as errors."""

    @wraps(write)
    async def call(*arguments: Parameters.args, **named: Parameters.kwargs) -> Change[Details]:
        with collect_warnings() as collected, requiring_confirmation():
            change = await _read_state(write(*arguments, **named))
        return _complete(change, collected)

    return call


def _complete[Details](change: Change[Details], collected: Collected) -> Change[Details]:
    """Return a change with all its diagnostics, and with the fields that show them to a Python program."""
    every = (reword(each, PYTHON) for each in (*collected.warnings, *change.diagnostics))
    diagnostics = tuple({str(each): each for each in every}.values())
    return msgspec.structs.replace(
        change,
        note=next((str(each) for each in diagnostics if each.code == NOTE_CODE), ""),
        warnings=tuple(str(each) for each in diagnostics if each.code != NOTE_CODE),
        meetings=tuple(reword(each, PYTHON) for each in change.meetings),
        diagnostics=diagnostics,
        overridden=tuple(reword(each, PYTHON) for each in collected.overridden),
    )


def note_request(message: Message) -> Diagnostic:
    """Return the note of a change that waits for a review or a time."""
    return Diagnostic.of(NOTE_CODE, message, severity="note")


async def _read_state[Details](write: Awaitable[Change[Details]]) -> Change[Details]:
    try:
        return await write
    except NoSuchRoute as error:
        raise NotSupported(await error.explain()) from None
    except Unchanged as why:
        warn(why)  # its caller expects a review, a schedule or a rollout, and gets none
        return Change("", "unchanged")
    except ServerRefused as error:
        if error.code != SUBMITTED or not isinstance(error.data, dict):
            raise
        # A waiting change is an error, so that old clients do not take it for done.
        request = msgspec.convert(error.data, _Request)
        id, diagnostics = (
            request.change_id or f"request-{request.id}",
            (note_request(read_message(str(error), error.data)), *request.diagnostics),
        )
        return Change(
            id,
            request.state,
            None,
            request.id,
            cluster=request.cluster,
            meetings=request.meetings,
            diagnostics=diagnostics,
        )
    except WordedError as error:  # of a check that the client shares with the node
        for_python(error)
        raise


class _Request(msgspec.Struct, rename="camel"):
    """The data of the answer to a write that waits for a review or a time."""

    id: int
    state: Literal["draft", "open", "scheduled"]
    change_id: str = ""
    cluster: str = ""
    meetings: tuple[Meeting, ...] = ()
    warnings: list[str] = []
    diagnostics: list[Diagnostic] = []

    def __post_init__(self) -> None:
        pair_warnings(self.warnings, self.diagnostics)
