"""Lets a program on asyncio call the methods of a node, which runs on trio in another thread."""

from annotationlib import Format
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import cache, wraps
from inspect import signature
from typing import Any, Concatenate

from nacos_core.common.latest_value import LatestValue
from nacos_core.errors import WordedError, for_python
from nacos_core.node.background import Background, find_background
from nacos_core.node.runtime import check_runs_on_trio


class Visited:
    """An object that belongs to the event loop in which it was created."""

    def __init__(self) -> None:
        self._home = find_background()

    def _find_other_loop(self) -> Background[Any] | None:
        return None if self._home is find_background() else self._home


def _check_arguments(method: Callable[..., object], named: Mapping[str, object]) -> None:
    """Refuse an unknown argument, which the method of the same name in the client may have."""
    if named and (unknown := named.keys() - _list_parameters(method)):
        raise TypeError(
            f"{method.__qualname__}() got an unexpected keyword argument {min(unknown)!r}: "
            "the methods of node.client() have further arguments"
        )


@cache
def _list_parameters(method: Callable[..., object]) -> set[str]:
    return set(signature(method, annotation_format=Format.FORWARDREF).parameters)


def awaited[Owner: "Visited", **Parameters, Result](
    method: Callable[Concatenate[Owner, Parameters], Coroutine[Any, Any, Result]],
) -> Callable[Concatenate[Owner, Parameters], Coroutine[Any, Any, Result]]:
    """Run an asynchronous method in the loop of its object."""

    @wraps(method)
    async def call(owner: Owner, /, *arguments: Parameters.args, **named: Parameters.kwargs) -> Result:
        _check_arguments(method, named)
        try:
            if home := owner._find_other_loop():
                return await home.run(method(owner, *arguments, **named))
            check_runs_on_trio("this node")  # otherwise a write would fail only after it was proposed
            return await method(owner, *arguments, **named)
        except WordedError as error:
            for_python(error)
            raise

    return call


def called[Owner: "Visited", **Parameters, Result](
    method: Callable[Concatenate[Owner, Parameters], Result],
) -> Callable[Concatenate[Owner, Parameters], Result]:
    """Do the same for a method that reads the memory of the node."""

    async def in_loop(owner: Owner, /, *arguments: Parameters.args, **named: Parameters.kwargs) -> Result:
        return method(owner, *arguments, **named)

    @wraps(method)
    def call(owner: Owner, /, *arguments: Parameters.args, **named: Parameters.kwargs) -> Result:
        _check_arguments(method, named)
        home = owner._find_other_loop()
        return home.wait_for(in_loop(owner, *arguments, **named)) if home else method(owner, *arguments, **named)

    return call


def watched[Owner: "Visited", **Parameters, Result](
    method: Callable[Concatenate[Owner, Parameters], AbstractAsyncContextManager[LatestValue[Result]]],
) -> Callable[Concatenate[Owner, Parameters], AbstractAsyncContextManager[LatestValue[Result]]]:
    """Do the same for a method whose block has an iterator."""

    @wraps(method)
    @asynccontextmanager
    async def visit(
        owner: Owner, /, *arguments: Parameters.args, **named: Parameters.kwargs
    ) -> AsyncIterator[LatestValue[Result]]:
        block = method(owner, *arguments, **named)
        if (home := owner._find_other_loop()) is None:  # a blocking caller enters the block in the node's own loop
            async with block as values:
                yield values
            return
        values = home.wait_for(block.__aenter__())  # neither end waits, and a cancellation must skip neither
        try:
            yield _FarValue(home, values)
        finally:
            home.wait_for(block.__aexit__(None, None, None))

    return visit


class _FarValue[Result](LatestValue[Result]):
    """The values of another loop. A cancelled wait must lose none, so the next one begins with the latest."""

    def __init__(self, home: Background[Any], values: LatestValue[Result]) -> None:
        super().__init__(values._new_event, values._read)
        self._home, self._values = home, values
        self._is_taken = False

    async def __anext__(self) -> Result:
        value = await self._home.run(self._take())
        self._is_taken = False
        return value

    async def _take(self) -> Result:
        value = self._read() if self._is_taken else await anext(self._values)
        self._is_taken = True
        return value
