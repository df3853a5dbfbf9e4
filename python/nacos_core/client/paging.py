"""Lists that servers return in pages.

A page is a range of positions. So each change between two requests shifts rows, and a reading can skip a row that
nobody has touched. Nacos on PostgreSQL does not even keep the order. A removal and an addition leave the total as it
was, so a list of several pages counts as whole only when two sound readings have the same rows.
"""

from collections.abc import Awaitable, Callable, Hashable, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import anyio

from nacos_core.client.errors import ServerRefused
from nacos_core.common.items import Items, Page

FAILED_READINGS_MAX: Final = 6
_FIRST_PAUSE_SECONDS: Final = 0.05
"""It doubles after each failed reading, so that a burst of changes can end."""

type PageRequest = Callable[[dict[str, str]], Awaitable[Any]]
"""Sends a request with the parameters of a page."""


class IncompleteList(ServerRefused):
    """No reading of a list was whole."""


class Listing(NamedTuple):
    """The form of a list."""

    title: str
    """Names it in errors, such as "configurations"."""
    key: Sequence[str] = ()
    """The fields that identify a row. Without any, the rows are texts."""
    rows_field: str = "pageItems"
    total_field: str = "totalCount"

    def identify(self, row: Any) -> Hashable:
        """Return the identity of a row."""
        return tuple(row.get(each) for each in self.key) if self.key else str(row)


CONFIGS: Final = Listing("configurations", ("namespaceId", "tenant", "groupName", "group", "dataId"))
ACCOUNTS: Final = Listing("accounts", ("username", "name", "role", "resource", "action"))
"""Users, bindings of roles, permissions, and access tokens, which have a ``name``."""
RESOURCES: Final = Listing("AI resources", ("resourceType", "name"))


@dataclass
class _Reading:
    """One pass over the pages."""

    rows: dict[Hashable, Any] = field(default_factory=dict)
    totals: set[int] = field(default_factory=set)
    pages_count: int = 0
    rows_count: int = 0
    """With the repetitions within a page. Those are real: some queries of Nacos join tables."""
    has_repetition: bool = False


class PagedList:
    """Reads a list until it is known to be whole.

    Args:
        size: rows of a page.
        is_enough: tells whether the first rows are all that the caller needs.
    """

    def __init__(
        self,
        request: PageRequest,
        listing: Listing,
        size: int,
        is_enough: Callable[[Sequence[Any]], bool] | None = None,
    ) -> None:
        self._request, self._listing, self._size, self._is_enough = request, listing, size, is_enough
        self._reading = _Reading()
        self._sound_keys: set[Hashable] | None = None
        """Of the last reading that agreed with itself."""
        self._failures_count = 0
        self._is_whole = False

    async def read(self, keep: Callable[[Any], Any] | None = None) -> list[Any]:
        """Return each row once. Raise ``IncompleteList``, or as the request does.

        Args:
            keep: returns the needed part of a row, because some lists have whole contents.
        """
        while not self._is_whole:
            await self._read_page(keep)
        return list(self._reading.rows.values())

    def iterate[Item](
        self, read_item: Callable[[Any], Item], progress: Callable[[int, int], object] | None = None
    ) -> Items[Item]:
        """Iterate over the rows as they arrive, each once. Skipped ones come last. It raises as ``read`` does."""
        seen = set[Hashable]()

        async def read(position: str) -> Page[Item]:
            rows, total = await self._read_page(lambda _: None)
            new = [each for key, each in rows.items() if key not in seen]
            seen.update(rows)
            if progress and new and total:
                progress(min(len(seen), total), total)
            return Page([read_item(each) for each in new], None if self._is_whole else "next")

        return Items(read)

    async def _read_page(self, keep: Callable[[Any], Any] | None) -> tuple[dict[Hashable, Any], int]:
        """Return the rows of the next page, and the total that the server names."""
        reading = self._reading
        size = max(self._size - self._failures_count, 1)  # a real repetition must not always lie across two pages
        page = await self._request({"pageNo": str(reading.pages_count + 1), "pageSize": str(size)}) or {}
        listed, total = page.get(self._listing.rows_field) or [], int(page.get(self._listing.total_field) or 0)
        rows = {self._listing.identify(each): each for each in listed}
        reading.has_repetition |= not reading.rows.keys().isdisjoint(rows)
        reading.rows |= rows if keep is None else {key: keep(each) for key, each in rows.items()}
        reading.totals.add(total)
        reading.pages_count += 1
        reading.rows_count += len(listed)
        is_cut = self._is_enough is not None and self._is_enough(list(reading.rows.values()))
        is_last = not listed or (reading.rows_count >= total and (total > 0 or len(listed) < size))
        if reading.has_repetition or len(reading.totals) > 1:
            await self._fail("rows have moved between its pages")
        elif is_last and reading.rows_count < total:
            await self._fail(f"the server counts {total} rows, and has returned {reading.rows_count}")
        elif is_last or is_cut:
            await self._conclude(is_one_query=reading.pages_count == 1 and (is_cut or len(listed) < size))
        return rows, total

    async def _conclude(self, *, is_one_query: bool) -> None:
        keys, earlier = set(self._reading.rows), self._sound_keys
        self._sound_keys = keys
        if is_one_query or keys == earlier:
            self._is_whole = True
        elif earlier is None:
            self._reading = _Reading()
        else:
            await self._fail("each reading has other rows")

    async def _fail(self, reason: str) -> None:
        self._failures_count += 1
        self._reading = _Reading()
        if self._failures_count >= FAILED_READINGS_MAX:
            raise IncompleteList(
                f"the list of {self._listing.title} is incomplete after {FAILED_READINGS_MAX} attempts: {reason}. "
                "Try again when it changes less"
            )
        await anyio.sleep(_FIRST_PAUSE_SECONDS * 2 ** (self._failures_count - 1))
