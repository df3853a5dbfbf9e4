"""Watch a value that changes."""

from collections.abc import Awaitable, Callable
from typing import Protocol, Self


class Event(Protocol):
    """An event of trio or anyio."""

    def set(self) -> object:
        """Wake all waiting tasks."""

    def is_set(self) -> bool:
        """Return whether the event is set."""

    def wait(self) -> Awaitable[object]:
        """Wait until the event is set."""


class LatestValue[State]:
    """An endless asynchronous iterator over a value: the current one, then the latest after each change.

    A slow consumer skips intermediate values.

    Args:
        new_event: creates an event of the caller's event loop.
        read: returns the current value.
    """

    def __init__(self, new_event: Callable[[], Event], read: Callable[[], State]) -> None:
        self._new_event = new_event
        self._read = read
        self._changed = new_event()
        self._changed.set()
        self._is_in_loop = False
        self._is_waiting = False
        self.on_ask: Callable[[], None] = lambda: None
        """Called when the consumer asks for the next value, so it has finished with the last one."""
        self.on_take: Callable[[State], None] = lambda state: None

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._read()!r}>"

    @property
    def is_pending(self) -> bool:
        """Return whether a ``for`` loop has yet to finish with the latest value. Other consumers may never ask."""
        return self._is_in_loop and (self._changed.is_set() or not self._is_waiting)

    def notify(self) -> None:
        """Report a change to the consumer."""
        self._changed.set()

    def __aiter__(self) -> Self:
        self._is_in_loop = True
        return self

    async def __anext__(self) -> State:
        self._is_waiting = True
        try:
            self.on_ask()
            await self._changed.wait()
        finally:
            self._is_waiting = False
        self._changed = self._new_event()
        state = self._read()
        self.on_take(state)
        return state
