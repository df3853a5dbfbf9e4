"""Warnings that take requests or checks of their own: about gaps in lists, and about writes whose receipt lacks them.

No call depends on these requests, and Nacos lacks their routes. So their errors are ignored.
"""

from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from datetime import datetime
from typing import Final

from nacos_core.client.administration.notes import format_time, respell, warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote, to_ms
from nacos_core.client.administration.terms import SUBMITTED
from nacos_core.client.errors import ServerRefused
from nacos_core.domain.config import warnings
from nacos_core.domain.values.references import find_reference
from nacos_core.errors import NacosCoreError
from nacos_core.formats.content_types import DEFAULT_TYPE, format_of
from nacos_core.results.changes import ChangePage, ChangeRow
from nacos_core.results.values import ValueUser

PAIR_PATH: Final = "/nacos/v3/console/cs/history/pair"


def _quiet(remote: Remote) -> Remote:
    """Return a client that sends no further request to explain a missing route."""
    return remote.lacking("this server has no such list")


async def _list_changes(remote: Remote, **filters: object) -> ChangePage | None:
    with suppress(NacosCoreError):
        return await _quiet(remote).get(f"{CHANGE_PATH}/list", ChangePage, **filters)
    return None


async def list_earlier(remote: Remote, key: dict[str, str], at: datetime | None) -> list[str]:
    """Return the ids of the open changes of a configuration that take effect before a write with this time."""
    page = None if at is None else await _list_changes(remote, **key, open=True)
    return select_earlier(page.changes, at) if page and at else []


def select_earlier(open_changes: Iterable[ChangeRow], at: datetime) -> list[str]:
    """Return the ids of the rollouts, and of the schedules up to a time."""
    return [
        each.change_id
        for each in open_changes
        if each.percent is not None or (each.due_time and each.due_time <= to_ms(at) and not each.is_stale)
    ]


def warn_of_reach(page: ChangePage, since_ms: int | None = None) -> None:
    """Warn if a list of changes does not reach back to ``since_ms``, or else for the retention time."""
    if page.complete_since is not None and (since_ms < page.complete_since if since_ms else page.is_shortened):
        warn(f"changes before {format_time(page.complete_since)} may be missing")


async def warn_of_gaps(remote: Remote, key: dict[str, str]) -> None:
    """Warn if the history of a configuration is shorter than the retention time."""
    if page := await _list_changes(remote, **key, pageSize=1):
        warn_of_reach(page)


async def warn_of_releases(remote: Remote, key: dict[str, str]) -> None:
    """Name the gray releases that hide a version from their clients."""
    with suppress(NacosCoreError, KeyError, TypeError):
        for each in await _quiet(remote).send("GET", "/nacos/v3/admin/cs/config/gray/list", **key):
            warn(warnings.describe_release(each["grayName"]))


async def check_syntax(data_id: str, type: str, content: str, *, outcome: str = "published") -> list[str]:
    """Return the warning about the syntax of a content or a template, if it needs one."""
    from nacos_core.client.administration.folders import validation  # it takes long to import
    from nacos_core.formats.references import number_references

    verdict, why = await validation.check_syntax(type, number_references(content))
    return warnings.describe_syntax(data_id, type, verdict, why, outcome=outcome)


@asynccontextmanager
async def checking_syntax(
    remote: Remote, key: dict[str, str], content: str, type: str | None, *, is_encrypted: bool
) -> AsyncIterator[None]:
    """Check the content that the block publishes, if the server has not: it was too busy, or the write waits."""
    data_id = key["dataId"]
    try:
        yield
    except ServerRefused as error:
        if error.code == SUBMITTED and not is_encrypted:
            type = type or format_of(data_id, await _read_type(remote, key))
            warn(*await check_syntax(data_id, type, content, outcome="submitted"))
        raise
    for receipt in remote.receipts[-1:]:
        if overdue := receipt.overdue:
            others = [each for each in receipt.warnings if each != overdue.warning]
            receipt.warnings = await check_syntax(data_id, overdue.type, content) + others


async def _read_type(remote: Remote, key: dict[str, str]) -> str:
    with suppress(NacosCoreError, KeyError, TypeError):
        return str((await _quiet(remote).send("GET", "/nacos/v3/admin/cs/config", **key))["type"])
    return DEFAULT_TYPE


def describe_hidden(users: Iterable[ValueUser]) -> list[str]:
    """Return a warning for each gray release whose clients do not get the change of a value with these users."""
    return [warnings.describe_release_of(each.key, name) for each in users for name in each.hidden_by]


async def warn_if_unfilled(remote: Remote, key: dict[str, str], content: str, release: str = "") -> None:
    """Warn if a published content has references, but is no template."""
    if reference := find_reference(content):
        with suppress(NacosCoreError):
            pair = await _quiet(remote).send("GET", PAIR_PATH, **key, new=f"gray:{release}" if release else "current")
            if pair["new"]["attributes"].get("values") == "":
                warn(respell(warnings.describe_unfilled(reference)))
