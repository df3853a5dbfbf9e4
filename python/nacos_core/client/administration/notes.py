"""Warnings of administration, and wording that it shares with the commands."""

import logging
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from nacos_core.client.spelling import option
from nacos_core.common.patterns import compile_later

if TYPE_CHECKING:
    from nacos_core.results.changes import ChangeRow
    from nacos_core.results.config import GrayVersion, Place

LOGGER: Final = logging.getLogger("nacos_core.client.administration")
PENDING: Final = ("draft", "open", "scheduled")

_PLACES_COUNT: Final = 5
"""Places in one message."""
_OLD_DATA: Final = "no leader has confirmed this answer"
_COLLECTED: Final = ContextVar[tuple[list[str], ...]]("collected_warnings", default=())

_SWITCHES: Final = (
    "ai",
    "create-only",
    "draft",
    "dry-run",
    "exact",
    "finished",
    "force",
    "missing",
    "prune",
    "secret",
    "values",
)
_WITH_VALUE: Final = (
    *("at", "description", "enabled", "file", "folder", "group", "groups", "ips", "labels", "name", "namespace"),
    *("override", "owner", "percent", "request", "review", "scope", "steps", "tag", "tags", "username", "version"),
)
_ARGUMENTS: Final = {
    **{f"--{name}": f"{name.replace('-', '_')}=True" for name in _SWITCHES},
    **{f"--{name}": f"`{name}`" for name in _WITH_VALUE},
    "--all": "version=None",
    "--as": "the spelling",
    "--cas": "`cas_md5`",
    "--no-values": "values=False",
    "--same-content": "content=None",
}
"""The argument for each option of a command. Options of servers, such as ``--auth``, have none."""
_OPTION: Final = compile_later(r"`[^`]*`|(?<!\S)(--[a-z-]+)(?: MESSAGE| TIME| \(parameter [^)]*\))?")
"""An option with its placeholder. A whole command in backticks matches too, so that it stays as it is."""
_ON_CHANGE: Final = compile_later(r"nacos-core changes (renew|show|submit|undo|withdraw) ([a-z]+-\d+)")
"""Pasted from the log of a program, such a command could reach another cluster."""


def respell(text: str) -> str:
    """Return a message that names options, for its reader: Python callers get the arguments instead."""
    in_python = _OPTION.sub(lambda found: _ARGUMENTS.get(found[1], found[0]), text)
    in_python = _ON_CHANGE.sub(lambda found: f'changes.{found[1].replace("show", "get")}("{found[2]}")', in_python)
    return option(text, in_python)


@contextmanager
def collect_warnings() -> Iterator[list[str]]:
    """Also add the warnings of the block to a list."""
    texts: list[str] = []
    token = _COLLECTED.set((*_COLLECTED.get(), texts))
    try:
        yield texts
    finally:
        _COLLECTED.reset(token)


def warn(*texts: str) -> None:
    """Tell the user what a call has not done, or what limits its effect. A command prints these to stderr."""
    for text in texts:
        LOGGER.warning("%s", text)
    for collected in _COLLECTED.get():
        collected += texts


def warn_of_old_data(server: object, *, is_logged: bool) -> None:
    """Warn that an answer is not confirmed. The record is marked, because it decides the exit code of some commands."""
    text = f"{_OLD_DATA}: the data of {server} may lack the latest changes"
    if is_logged:
        LOGGER.warning("%s", text, extra={"is_unconfirmed": True})
    for collected in _COLLECTED.get():
        collected += [] if text in collected else [text]


def is_about_old_data(text: str) -> bool:
    """Return whether a warning is one of ``warn_of_old_data``."""
    return text.startswith(_OLD_DATA)


def format_time(stamp: int | str) -> str:
    """Return milliseconds since 1970 as a time in UTC. Texts stay as they are."""
    if isinstance(stamp, str):
        return stamp
    return datetime.fromtimestamp(stamp / 1000, tz=UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def describe_setting(namespace: str, name: str) -> str:
    """Return the command that sets a secret."""
    return f"nacos-core value set {name} --secret --namespace {shlex.quote(namespace)}"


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
