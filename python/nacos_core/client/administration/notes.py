"""Warnings of administration, and wording that it shares with the commands."""

import logging
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.common.diagnostics import OLD_DATA, Diagnostic, to_diagnostic
from nacos_core.common.objections import Objection
from nacos_core.common.wording import PYTHON, Action, Message, action

if TYPE_CHECKING:
    from nacos_core.results.changes import ChangeRow
    from nacos_core.results.config import GrayVersion, Place

LOGGER: Final = logging.getLogger("nacos_core.client.administration")
PENDING: Final = ("draft", "open", "scheduled")

_PLACES_COUNT: Final = 5
"""Places in one message."""


class Collected(NamedTuple):
    """What the calls of a block have reported."""

    warnings: list[Diagnostic]
    overridden: list[Objection]


_COLLECTED: Final = ContextVar[tuple[Collected, ...]]("collected_warnings", default=())


@contextmanager
def collect_warnings() -> Iterator[Collected]:
    """Also add the warnings of the block to a list."""
    collected = Collected([], [])
    token = _COLLECTED.set((*_COLLECTED.get(), collected))
    try:
        yield collected
    finally:
        _COLLECTED.reset(token)


def warn(*messages: Message) -> None:
    """Tell the user what a call has not done, or what limits its effect. A command prints these to stderr."""
    for each in map(to_diagnostic, messages):
        _log(each)
        _collect(each)


def report_overridden(objections: Iterable[Objection]) -> None:
    """Name the objections that a confirmation without codes has covered. Nobody has seen them before."""
    for each in objections:
        text = t"overrode the objection {each.code}: {each.text_parts or each.text}"
        warning = Diagnostic.of("overridden", text, item=each.item, arguments={"code": each.code})
        _log(warning, objection=each)
        _collect(warning)
        for collected in _COLLECTED.get():
            collected.overridden.append(each)


def warn_of_old_data(server: object, *, is_logged: bool) -> None:
    """Warn that an answer is not confirmed."""
    text = f"no leader has confirmed this answer: the data of {server} may lack the latest changes"
    warning = Diagnostic(OLD_DATA, text)
    if is_logged:
        _log(warning)
    _collect(warning)


def _log(warning: Diagnostic, **more: object) -> None:
    """The record has the text for a Python program, and the data for a handler with another reader."""
    LOGGER.warning("%s", PYTHON.render(warning), extra={"diagnostic": warning, **more})


def _collect(warning: Diagnostic) -> None:
    for collected in _COLLECTED.get():
        if warning not in collected.warnings:
            collected.warnings.append(warning)


def format_time(stamp: int | str) -> str:
    """Return milliseconds since 1970 as a time in UTC. Texts stay as they are."""
    if isinstance(stamp, str):
        return stamp
    return datetime.fromtimestamp(stamp / 1000, tz=UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def describe_setting(namespace: str, name: str) -> Action:
    """Return the action that sets a secret."""
    return action("value set", name, secret=True, namespace=namespace)


def describe_state(change: ChangeRow) -> str:
    """Return the state of a change, with its time or the share of the clients in its step."""
    if change.due_time:
        return f"{change.state} for {format_time(change.due_time)}" + (", outdated" if change.is_stale else "")
    return change.state if change.percent is None else f"{change.state} at {change.percent} %"


def describe_formal_change(gray: GrayVersion) -> str:
    """Return how the formal version has changed during a gray release; an empty text if it has not."""
    change, start = gray.formal_change, f"after the gray release {gray.release.name} began"
    if change is None:
        return ""
    user = f" by {change.user}" if change.user else ""
    return f"the formal version was changed{user} at {format_time(change.time)}, {start}"


def count_of(count: int, noun: str) -> str:
    """Return a number with its noun, as in "2 secrets"."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def describe_places(places: Sequence[Place], asked: Place) -> str:
    """Name the first places."""
    rest = f", and {len(places) - _PLACES_COUNT} more" if len(places) > _PLACES_COUNT else ""
    return ", ".join(each.describe(asked) for each in places[:_PLACES_COUNT]) + rest
