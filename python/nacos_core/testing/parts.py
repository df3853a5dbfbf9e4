"""The methods of ``node.config``, ``node.naming`` and ``node.locks`` for other threads: they block."""

from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, contextmanager, suppress
from functools import partial, wraps
from inspect import signature
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar

import trio

from nacos_core.latest_value import LatestValue
from nacos_core.node.embedded import ConfigService, LockService, Naming
from nacos_core.testing.background import Background

Parameters = ParamSpec("Parameters")
Result = TypeVar("Result")
State = TypeVar("State")
Target = TypeVar("Target")


class _Part(Generic[Target]):
    """Blocking methods of one part of a node.

    Args:
        namespace: default value of the parameter ``namespace``.
    """

    def __init__(self, background: Background[Any], target: Target, namespace: str = "") -> None:
        self._background = background
        self._target = target
        self._namespace = namespace


class Changes(Generic[State]):
    """An iterator over a value that changes: the current one, then the latest after each change."""

    def __init__(self, background: Background[Any], values: LatestValue[State]) -> None:
        self._background = background
        self._values = values

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> State:
        return self.next()

    def next(self, timeout_seconds: float | None = None) -> State:
        """Wait for the next change and return the new value, like ``next(changes)`` but with a time limit.

        Raises:
            TimeoutError: there was no change within ``timeout_seconds`` on the clock of the server.
        """
        try:
            return self._background.wait_for(self._wait(timeout_seconds))
        except trio.TooSlowError:
            raise TimeoutError(f"no change within {timeout_seconds:g} s") from None

    async def _wait(self, timeout_seconds: float | None) -> State:
        with trio.fail_after(float("inf") if timeout_seconds is None else timeout_seconds):
            return await self._values.__anext__()


def _bind(method: Callable[..., Result]) -> Callable[..., Callable[[], Result]]:
    """Return a function that binds a method to the object of a part, and fills in the namespace of the part."""
    has_namespace = "namespace" in signature(method).parameters

    def bind(part: _Part[Any], *arguments: object, **named: object) -> Callable[[], Result]:
        if has_namespace and part._namespace:
            named.setdefault("namespace", part._namespace)
        return partial(method, part._target, *arguments, **named)

    return bind


def _calling(
    method: Callable[Concatenate[Target, Parameters], Result],
) -> Callable[Concatenate[_Part[Target], Parameters], Result]:
    """Return a method for any thread, with the signature and the documentation of a method of the node."""
    bind = _bind(method)

    @wraps(method)
    def call(part: _Part[Target], /, *arguments: Parameters.args, **named: Parameters.kwargs) -> Result:
        return part._background.call(bind(part, *arguments, **named))

    return call


def _waiting(
    method: Callable[Concatenate[Target, Parameters], Coroutine[Any, Any, Result]],
) -> Callable[Concatenate[_Part[Target], Parameters], Result]:
    """Do the same for an asynchronous method."""
    bind = _bind(method)

    @wraps(method)
    def wait(part: _Part[Target], /, *arguments: Parameters.args, **named: Parameters.kwargs) -> Result:
        return part._background.wait_for(bind(part, *arguments, **named)())

    return wait


def _iterating(
    method: Callable[Concatenate[Target, Parameters], AbstractAsyncContextManager[LatestValue[State]]],
) -> Callable[Concatenate[_Part[Target], Parameters], AbstractContextManager[Changes[State]]]:
    """Do the same for a method that returns an asynchronous context manager with an iterator."""
    bind = _bind(method)

    @wraps(method)
    @contextmanager
    def iterate(
        part: _Part[Target], /, *arguments: Parameters.args, **named: Parameters.kwargs
    ) -> Iterator[Changes[State]]:
        background, manager = part._background, bind(part, *arguments, **named)()

        async def enter() -> LatestValue[State]:
            return await manager.__aenter__()

        async def leave() -> None:
            await manager.__aexit__(None, None, None)

        changes = Changes(background, background.wait_for(enter()))
        try:
            yield changes
        finally:
            with suppress(RuntimeError):  # the server has stopped
                background.wait_for(leave())

    shown = signature(method).replace(return_annotation=AbstractContextManager[Changes[Any]])
    iterate.__signature__ = shown  # type: ignore[attr-defined]
    return iterate


class ServerConfig(_Part[ConfigService]):
    """The configurations of a server. The default namespace is that of the server object."""

    get = _calling(ConfigService.get)
    get_linearizable = _waiting(ConfigService.get_linearizable)
    publish = _waiting(ConfigService.publish)
    remove = _waiting(ConfigService.remove)
    listen = _iterating(ConfigService.listen)


class ServerNaming(_Part[Naming]):
    """The services of a server. Instances that are registered here exist until they are removed, without beats."""

    list = _calling(Naming.list)
    services = _calling(Naming.services)
    register = _waiting(Naming.register)
    deregister = _waiting(Naming.deregister)
    subscribe = _iterating(Naming.subscribe)


class ServerLocks(_Part[LockService]):
    """The locks of a server. They belong to no namespace."""

    holder = _calling(LockService.holder)
    acquire = _waiting(LockService.acquire)
    release = _waiting(LockService.release)
