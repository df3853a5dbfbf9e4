"""Recognizes the refusal of a name that is taken. Servers give it the same code as any invalid parameter."""

from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Protocol

from nacos_core.errors import AlreadyExists, ClientError, ServerRefused


class _Named(Protocol):
    name: str


@contextmanager
def by_nacos_text(text: str) -> Iterator[None]:
    """Raise ``AlreadyExists`` for a refusal with this text, which the protocol of Nacos has fixed."""
    try:
        yield
    except ServerRefused as error:
        if text in str(error):
            raise AlreadyExists(str(error), error.code) from None
        raise


@asynccontextmanager
async def by_list(name: str, list_all: Callable[[], AsyncIterable[_Named]]) -> AsyncIterator[None]:
    """Raise ``AlreadyExists`` for a refusal without a type of its own, if the server lists the name."""
    try:
        yield
    except ServerRefused as error:
        if type(error) is ServerRefused and await _is_listed(name, list_all()):
            raise AlreadyExists(str(error), error.code) from None
        raise


async def _is_listed(name: str, items: AsyncIterable[_Named]) -> bool:
    try:
        return name in [each.name async for each in items]
    except ClientError:
        return False
