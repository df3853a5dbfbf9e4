"""The former name of ``LatestValue``."""

from collections.abc import Callable

import anyio

from nacos_core.common.latest_value import LatestValue


class States[State](LatestValue[State]):
    """Watch a value that changes, on the event loop of the caller."""

    def __init__(self, read: Callable[[], State]) -> None:
        super().__init__(anyio.Event, read)

    def note(self) -> None:
        """Report a change; ``notify`` does the same."""
        self.notify()
