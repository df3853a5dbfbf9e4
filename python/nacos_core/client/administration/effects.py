"""What a write has caused beyond its response: its id, the clients that it misses, and the plans that it outdates.

The write does not depend on these requests, and Nacos lacks their routes. So their errors are ignored.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from typing import Final

from nacos_core.client import values
from nacos_core.client.administration.notes import describe_state, format_time, warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote
from nacos_core.common.names import Key
from nacos_core.errors import NacosCoreError
from nacos_core.features.config.templates.references import find_reference
from nacos_core.results.changes import ChangePage
from nacos_core.results.config import GrayRelease
from nacos_core.results.values import ValueUser

PAIR_PATH: Final = "/nacos/v3/console/cs/history/pair"


def _quiet(remote: Remote) -> Remote:
    """Return a client that sends no further request to explain a missing route."""
    return remote.lacking("this server has no such list")


async def _list_changes(remote: Remote, **filters: object) -> ChangePage | None:
    with suppress(NacosCoreError):
        return await _quiet(remote).get(f"{CHANGE_PATH}/list", ChangePage, **filters)
    return None


async def track(remote: Remote, filters: dict[str, str]) -> Callable[[], Awaitable[str]]:
    """Return a function for the id of the only change from now on. The responses of Nacos have no place for it."""
    before = await _list_changes(remote, **filters, pageSize=10) if remote.finds_ids else None

    async def find_id() -> str:
        if before is None or (after := await _list_changes(remote, **filters, pageSize=10)) is None:
            return ""
        old, new = ({each.change_id for each in page.changes if not each.is_open} for page in (before, after))
        return min(new - old) if len(new - old) == 1 else ""

    return find_id


async def warn_of_outdated(remote: Remote, filters: dict[str, str]) -> None:
    """Name the scheduled changes that a direct write has outdated."""
    if (page := await _list_changes(remote, **filters, open=True)) is None:
        return
    for each in page.changes:
        if each.due_time and each.is_stale:
            remedy = "it will not be applied unless you renew it, or schedule it again"
            warn(f"{each.change_id} is {describe_state(each)}: {remedy}")


def warn_of_reach(page: ChangePage, since_ms: int | None = None) -> None:
    """Warn if a list of changes does not reach back to ``since_ms``, or else for the retention time."""
    if page.complete_since is not None and (since_ms < page.complete_since if since_ms else page.is_shortened):
        warn(f"changes before {format_time(page.complete_since)} may be missing")


async def warn_of_gaps(remote: Remote, key: dict[str, str]) -> None:
    """Warn if the history of a configuration is shorter than the retention time."""
    if page := await _list_changes(remote, **key, pageSize=1):
        warn_of_reach(page)


async def warn_of_releases(remote: Remote, key: dict[str, str], own_name: str = "") -> None:
    """Name the gray releases that hide a version from their clients. ``own_name`` is the release that carries it."""
    effect = "its clients do not get this version (see `config gray list`)"
    with suppress(NacosCoreError, KeyError, TypeError):
        for each in await _quiet(remote).send("GET", "/nacos/v3/admin/cs/config/gray/list", **key):
            if (name := each["grayName"]) != own_name:
                warn(f"the gray release {name} is running, and {effect}")


async def warn_of_configs(remote: Remote, namespace: str, keys: Collection[Key] | None = None) -> None:
    """Name the gray releases of a namespace, or only those of some configurations."""
    with suppress(NacosCoreError):
        path = "/nacos/v3/console/cs/config/gray/all"
        for each in await _quiet(remote).get(path, list[GrayRelease], namespaceId=namespace):
            key = each.namespace_id, each.group_name, each.data_id
            if keys is None or key in keys:
                warn(_describe_running(key, each.gray_name))


async def warn_of_values(remote: Remote, changed: Iterable[tuple[str, str]]) -> None:
    """Name the gray releases that hide a change of the values with these namespaces and names."""
    for namespace, name in changed:
        with suppress(NacosCoreError):
            warn(*describe_hidden((await values.read_value(remote.admin, namespace, name)).users))


def describe_hidden(users: Iterable[ValueUser]) -> list[str]:
    """Return a warning for each gray release whose clients do not get the change of a value with these users."""
    return [_describe_running(each.key, name) for each in users for name in each.hidden_by]


def _describe_running(key: Key, name: str) -> str:
    return f"the gray release {name} of {'/'.join(key)} runs, and its clients keep its content"


async def warn_if_unfilled(remote: Remote, key: dict[str, str], content: str, release: str = "") -> None:
    """Warn if a published content has references, but is no template."""
    if reference := find_reference(content):
        with suppress(NacosCoreError):
            pair = await _quiet(remote).send("GET", PAIR_PATH, **key, new=f"gray:{release}" if release else "current")
            if pair["new"]["attributes"].get("values") == "":
                warn(
                    f"clients get {reference} as it is written: --values fills it in, and --no-values confirms the text"
                )
