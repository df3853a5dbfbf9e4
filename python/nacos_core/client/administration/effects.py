"""Looks at the list of changes: for its gaps, and for the open changes that come before a write.

No call depends on these requests, and Nacos lacks their routes. So their errors are ignored.
"""

from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime

from nacos_core.client.administration.notes import format_time, warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote, to_ms
from nacos_core.errors import NacosCoreError
from nacos_core.results.changes import ChangePage, ChangeRow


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
