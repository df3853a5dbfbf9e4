"""Lists that servers return in pages."""

from collections.abc import AsyncGenerator, Awaitable, Callable
from typing import Any


async def read_pages(
    request: Callable[[dict[str, str]], Awaitable[Any]], size: int
) -> AsyncGenerator[tuple[list[Any], int]]:
    """Yield the items of each page that has some, with the total number of items.

    Args:
        request: sends a request with the parameters of a page.
    """
    number = 1
    while True:
        page = await request({"pageNo": str(number), "pageSize": str(size)}) or {}
        items = page.get("pageItems") or []
        if items:
            yield items, int(page.get("totalCount") or 0)
        if not items or number >= int(page.get("pagesAvailable") or 0):
            return
        number += 1
