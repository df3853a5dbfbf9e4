"""A start that waits blocks the program that embeds the node, and that program often logs only warnings."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from math import inf
from typing import Final

import trio

from nacos_core.errors import SettingsError, StartError
from nacos_core.node.node import Node

_FIRST_WARNING_SECONDS: Final = 3.0
_WARNING_PAUSE_SECONDS: Final = 30.0

_logger = logging.getLogger(__name__)


class StartWatch:
    """The deadline and the warnings of one start."""

    def __init__(self, timeout_seconds: float | None) -> None:
        if timeout_seconds is not None and not (isinstance(timeout_seconds, int | float) and timeout_seconds > 0):
            raise SettingsError(f"start_timeout_seconds must be a positive number or None, got {timeout_seconds!r}")
        self._timeout_seconds = timeout_seconds or inf
        self._deadline = trio.current_time() + self._timeout_seconds

    @contextmanager
    def __call__(self, node: Node) -> Iterator[None]:
        """Watch a block in which the node waits."""
        warnings = trio.CancelScope()
        if node.cluster is not None:
            node._nursery.start_soon(_warn, node, warnings)
        with trio.move_on_at(self._deadline) as wait:
            yield
        warnings.cancel()
        if wait.cancelled_caught:
            raise StartError(f"the node is not ready after {self._timeout_seconds:g} s: {_explain(node)}")


async def _warn(node: Node, scope: trio.CancelScope) -> None:
    with scope:
        await trio.sleep(_FIRST_WARNING_SECONDS)
        while True:
            _logger.warning("the start of the node takes long: %s; start_timeout_seconds limits it", _explain(node))
            await trio.sleep(_WARNING_PAUSE_SECONDS)


def _explain(node: Node) -> str:
    if node.cluster is None:
        return "loading its data"
    return node.cluster.waiting_for or "waiting for the other members and their data"
