"""Turns the methods of an object that lives in an event loop into blocking methods for other threads."""

from abc import ABC, abstractmethod
from annotationlib import Format
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, contextmanager, suppress
from functools import cache, wraps
from inspect import signature
from typing import Any, Concatenate, Protocol, Self, get_args

from nacos_core.common.items import Items
from nacos_core.common.latest_value import LatestValue
from nacos_core.errors import NacosCoreError


class Loop(Protocol):
    """An event loop in a thread of its own."""

    end_error: type[Exception]
    """``wait_for`` raises this once the loop has ended."""
    was_closed: bool
    """The program has ended the loop on purpose."""

    def wait_for[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Run a coroutine in the loop and return its result."""


class Part[Owned](ABC):
    """The blocking methods of one object."""

    @abstractmethod
    def _find(self) -> tuple[Loop, Owned]:
        """Return the object and its loop."""

    def _complete(self, method: Callable[..., object], named: dict[str, Any]) -> dict[str, Any]:
        """Return the named arguments of a call, with the defaults of this part."""
        return named


class FoundPart[Target](Part[Target]):
    """The blocking methods of the object that a function returns."""

    def __init__(self, find: Callable[[], tuple[Loop, Target]]) -> None:
        self._find_target = find

    def _find(self) -> tuple[Loop, Target]:
        return self._find_target()


class Changes[State]:
    """An iterator over a value that changes: the current one, then the latest after each change.

    A slow consumer skips intermediate values. The iteration ends when the ``with`` block or the client is closed.
    """

    def __init__(self, loop: Loop, values: LatestValue[State]) -> None:
        self._loop = loop
        self._values = values
        self._has_ended = False

    def __repr__(self) -> str:
        return f"<nacos_core.client.blocking.Changes of {self._values!r}>"

    def __iter__(self) -> Self:
        aiter(self._values)  # notes that a loop consumes the values
        return self

    def __next__(self) -> State:
        return self.next()

    def next(self, timeout_seconds: float | None = None) -> State:
        """Wait for the next change and return the new value, like ``next(changes)`` but with a time limit.

        Raises:
            TimeoutError: there was no change within ``timeout_seconds``. A server for tests counts on its own clock.
            StopIteration: the block or the client is closed.
            ClientClosed: this process was forked while the block was open.
        """
        try:
            state = self._loop.wait_for(self._wait(timeout_seconds))
        except self._loop.end_error as error:
            if self._loop.was_closed:
                raise StopIteration from None
            raise error.with_traceback(None) from error.__cause__
        except TimeoutError:
            raise TimeoutError(f"no change within {timeout_seconds:g} s") from None
        if self._has_ended:
            raise StopIteration
        return state

    async def _wait(self, timeout_seconds: float | None) -> State:
        import anyio  # a server for tests starts faster without it

        with anyio.fail_after(timeout_seconds):  # here, so that no value is lost when the time is over
            return await self._values.__anext__()

    async def _end(self) -> None:
        """Wake other threads that wait for a change."""
        self._has_ended = True
        self._values.notify()


def blocking[Target, **Parameters, Result](
    method: Callable[Concatenate[Target, Parameters], Coroutine[Any, Any, Result]],
    then: Callable[[Any, Any], None] = lambda part, result: None,
) -> Callable[Concatenate[Part[Target], Parameters], Result]:
    """Return a blocking method with the signature and the documentation of an asynchronous one.

    Args:
        then: called with the part and each result.
    """

    @wraps(method)
    def call(part: Part[Target], /, *arguments: Any, **named: Any) -> Result:
        loop, target = part._find()
        work = method(target, *arguments, **part._complete(method, named))
        try:
            result = loop.wait_for(work)
        except NacosCoreError as error:
            raise error.with_traceback(None) from None  # without the frames of the other thread
        then(part, result)
        return result

    return call


def calling[Target, **Parameters, Result](
    method: Callable[Concatenate[Target, Parameters], Result],
) -> Callable[Concatenate[Part[Target], Parameters], Result]:
    """Do the same for a method that does not wait."""

    @wraps(method)
    async def in_loop(target: Target, /, *arguments: Parameters.args, **named: Parameters.kwargs) -> Result:
        return method(target, *arguments, **named)

    return blocking(in_loop)


def blocking_items[Target, **Parameters, Result](
    method: Callable[Concatenate[Target, Parameters], Items[Result]],
) -> Callable[Concatenate[Part[Target], Parameters], Iterator[Result]]:
    """Do the same for a method that returns a list in pages."""

    @wraps(method)
    def iterate(part: Part[Target], /, *arguments: Any, **named: Any) -> Iterator[Result]:
        loop, target = part._find()
        items = method(target, *arguments, **named)
        try:
            while page := loop.wait_for(items._read_page()):
                yield from page
        except NacosCoreError as error:
            raise error.with_traceback(None) from None

    return iterate


def blocking_block[Target, **Parameters, Result](
    method: Callable[Concatenate[Target, Parameters], AbstractAsyncContextManager[Result]],
) -> Callable[Concatenate[Part[Target], Parameters], AbstractContextManager[Result]]:
    """Do the same for a method that returns an asynchronous context manager. An error of the block takes precedence."""

    @_in_place_of(method)
    @contextmanager
    def block(part: Part[Target], /, *arguments: Any, **named: Any) -> Iterator[Result]:
        loop, target = part._find()
        manager = method(target, *arguments, **part._complete(method, named))
        try:
            entered = loop.wait_for(_enter(manager))
        except NacosCoreError as error:
            raise error.with_traceback(None) from None
        try:
            yield entered
        except BaseException:
            with suppress(NacosCoreError, loop.end_error):
                loop.wait_for(_leave(manager))
            raise
        loop.wait_for(_leave(manager))

    original = signature(method, annotation_format=Format.FORWARDREF)
    shown = AbstractContextManager[get_args(original.return_annotation)[0]]  # type: ignore[misc,valid-type]
    block.__signature__ = original.replace(return_annotation=shown)  # type: ignore[attr-defined]
    return block


def blocking_iterator[Target, **Parameters, State](
    method: Callable[Concatenate[Target, Parameters], AbstractAsyncContextManager[LatestValue[State]]],
) -> Callable[Concatenate[Part[Target], Parameters], AbstractContextManager[Changes[State]]]:
    """Do the same for a method that returns an asynchronous context manager with an iterator."""

    @_in_place_of(method)
    @contextmanager
    def iterate(part: Part[Target], /, *arguments: Any, **named: Any) -> Iterator[Changes[State]]:
        loop, target = part._find()
        manager = method(target, *arguments, **part._complete(method, named))
        try:
            changes = Changes(loop, loop.wait_for(_enter(manager)))
        except NacosCoreError as error:
            raise error.with_traceback(None) from None
        failure = None
        try:
            yield changes
        except Exception as error:
            failure = error
            raise
        finally:
            with suppress(loop.end_error):
                loop.wait_for(changes._end())
                loop.wait_for(_leave(manager, failure))

    original = signature(method, annotation_format=Format.FORWARDREF)
    (state,) = [each for values in get_args(original.return_annotation)[:1] for each in get_args(values)] or [Any]
    iterate.__signature__ = original.replace(  # type: ignore[attr-defined]
        return_annotation=AbstractContextManager[Changes[state]]  # type: ignore[valid-type]
    )
    return iterate


def _in_place_of[Result](method: Callable[..., object]) -> Callable[[Callable[..., Result]], Callable[..., Result]]:
    """Work like ``wraps``, and refuse unknown arguments at the call.

    A context manager sees its arguments only at ``with``. So a callback, which other clients take, would be ignored.
    """
    read_signature = cache(lambda: signature(method, annotation_format=Format.FORWARDREF))

    def decorate(make_manager: Callable[..., Result]) -> Callable[..., Result]:
        @wraps(method)
        def call(part: object, /, *arguments: Any, **named: Any) -> Result:
            try:
                read_signature().bind_partial(part, *arguments, **named)
            except TypeError as error:
                raise TypeError(f"{method.__name__}(): {error}. Use its result in a `with` block") from None
            return make_manager(part, *arguments, **named)

        return call

    return decorate


async def _enter[Result](manager: AbstractAsyncContextManager[Result]) -> Result:
    return await manager.__aenter__()


async def _leave(manager: AbstractAsyncContextManager[object], failure: Exception | None = None) -> None:
    await manager.__aexit__(None if failure is None else type(failure), failure, None)
