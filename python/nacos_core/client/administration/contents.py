"""Reads many configurations of nacos-core in pages, because a request for each would wait for each round trip."""

from collections.abc import AsyncGenerator, Collection
from contextlib import aclosing
from typing import Any, Final

from nacos_core.client.http.api import AdminApi

CONTENTS_PATH: Final = "/nacos/v3/console/cs/config/contents"
_CONFIGS_PER_REQUEST: Final = 10
"""A single request costs about as much as this many configurations in a page."""
WANTED_COUNT_MIN: Final = 20
"""Fewer configurations are read one by one, because a page may be far longer than they are."""

type Name = tuple[str, str]
"""Group and data id."""


async def read_pages(admin: AdminApi, namespace: str, **filters: str) -> AsyncGenerator[tuple[dict[Name, Any], int]]:
    """Yield the matching configurations that the user may read, page by page, and the number of those that follow."""
    first: int | None = 0
    while first is not None:
        page = await admin.request("GET", CONTENTS_PATH, {"namespaceId": namespace, **filters, "first": str(first)})
        first = page["next"]
        configs = {(each["groupName"], each["dataId"]): each for each in page["configs"]}
        yield configs, 0 if first is None else page["totalCount"] - first


async def read_most(
    admin: AdminApi, namespace: str, names: Collection[Name], **options: str
) -> dict[Name, dict[str, Any]]:
    """Return the current versions of these configurations, as far as pages are quicker than single requests.

    The caller reads the others one by one. So nothing is lost if a change shifts the rows between two pages.
    """
    found: dict[Name, dict[str, Any]] = {}
    wanted = set(names)
    if len(wanted) >= WANTED_COUNT_MIN:
        groups = {group for group, _ in wanted}
        group = "" if len(groups) > 1 else groups.pop()
        async with aclosing(read_pages(admin, namespace, groupName=group, **options)) as pages:
            async for configs, rest_count in pages:
                found |= {name: configs[name]["version"] for name in wanted & configs.keys()}
                if rest_count > (len(wanted) - len(found)) * _CONFIGS_PER_REQUEST:
                    break
    return found
