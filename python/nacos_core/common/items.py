"""A list that is read from a server page by page, while a program iterates over it."""

from annotationlib import Format
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from functools import wraps
from inspect import signature
from typing import NamedTuple, Self, get_args


class Page[Item](NamedTuple):
    """A part of a list."""

    items: Sequence[Item]
    next: str | None = None
    """Where the next part begins; None after the last one."""


class Items[Item]:
    """An asynchronous iterator that reads its next page when it needs it. A loop may leave it at any time.

    Args:
        read: returns the page at a position. That of the first page is empty.
    """

    def __init__(self, read: Callable[[str], Awaitable[Page[Item]]]) -> None:
        self._read = read
        self._position: str | None = ""
        self._unread = deque[Item]()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        if not self._unread:
            self._unread.extend(await self._read_page())
        if not self._unread:
            raise StopAsyncIteration
        return self._unread.popleft()

    async def _read_page(self) -> Sequence[Item]:
        """Return the next page that has items; none at the end."""
        items: Sequence[Item] = ()
        while not items and self._position is not None:
            items, self._position = await self._read(self._position)
        return items


def one_page[**Parameters, Item](
    method: Callable[Parameters, Awaitable[Sequence[Item]]],
) -> Callable[Parameters, Items[Item]]:
    """Give a list that the server sends whole the form of all other lists."""

    @wraps(method)
    def iterate(*arguments: Parameters.args, **named: Parameters.kwargs) -> Items[Item]:
        async def read(position: str) -> Page[Item]:
            return Page(await method(*arguments, **named))

        return Items(read)

    original = signature(method, annotation_format=Format.FORWARDREF)
    shown = Items[get_args(original.return_annotation)[0]]  # type: ignore[misc,valid-type]
    iterate.__signature__ = original.replace(return_annotation=shown)  # type: ignore[attr-defined]
    return iterate
