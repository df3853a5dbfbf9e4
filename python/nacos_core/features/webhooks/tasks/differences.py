"""The keys and the differences of recent changes. Each is computed once for all targets."""

import logging
from collections.abc import Awaitable, Callable
from typing import Final

import trio
from msgspec.structs import replace

from nacos_core._core import HistoryEvent
from nacos_core.errors import ConfigRefused, NotReady
from nacos_core.features.config.versions import to_stored
from nacos_core.features.values.state import Values
from nacos_core.features.webhooks import changes
from nacos_core.features.webhooks.events import ConfigEvent
from nacos_core.formats.content_types import find_keyed_format
from nacos_core.formats.keys.messages import NameChanges, Named
from nacos_core.server.context import Context
from nacos_core.server.key_reader import KeyReader

NAMED_KEYS_COUNT_MAX: Final = 20
_KEY_CHARACTERS_MAX: Final = 200
KEPT_COUNT_MAX: Final = 256
"""A target that is further behind the others has its differences computed again."""

_logger = logging.getLogger(__name__)


class _Kept[Result]:
    """Computes one result at a time, and keeps the last ones."""

    def __init__(self, compute: Callable[[HistoryEvent], Awaitable[Result]]) -> None:
        self._compute = compute
        self._results: dict[tuple[int, int], Result] = {}
        """By id and time of the change: a repair may give an id to another change."""
        self._turn = trio.Lock()

    async def find(self, change: HistoryEvent) -> Result:
        key = change.id, change.stamped_ms
        async with self._turn:
            if key not in self._results:
                self._results[key] = await self._compute(change)
            if len(self._results) > KEPT_COUNT_MAX:
                del self._results[next(iter(self._results))]
            return self._results[key]


class Differences:
    """Finds out what a change has done to its content."""

    def __init__(self, context: Context) -> None:
        self._context, self._values, self._background = context, context.state[Values], context.background
        self._keys, self._differences = _Kept(self._name_keys), _Kept(self._compute)

    async def describe(self, change: HistoryEvent, *, has_difference: bool) -> ConfigEvent:
        """Return the event with the names of its keys, and on request with its masked difference."""
        event, (keys, keys_count) = changes.describe(change), await self._keys.find(change)
        event.details["keysCount"] = keys_count
        if has_difference:
            event.details["difference"] = await self._differences.find(change)
        return replace(event, keys=keys)

    async def _name_keys(self, change: HistoryEvent) -> tuple[tuple[str, ...], int]:
        old, new = change.config, change.updated
        if change.operation != "U" or new is None or not find_keyed_format(change.data_id, new.type):
            return (), 0
        if max(len(old.content), len(new.content)) > changes.COMPARED_BYTES_MAX:
            return (), 0
        known = self._values.secret_texts(change.namespace)
        question = NameChanges(change.data_id, known, to_stored(old), to_stored(new), NAMED_KEYS_COUNT_MAX)
        try:
            named = await self._context.own(KeyReader).ask(question, Named)
        except ConfigRefused, NotReady:  # the event counts more than its keys
            return (), 0
        return tuple(each[:_KEY_CHARACTERS_MAX] for each in named.keys), named.count

    async def _compute(self, change: HistoryEvent) -> str:
        size = sum(len(each.content) for each in (change.config, change.updated) if each is not None)
        known = self._values.secret_texts(change.namespace)
        try:
            return await self._background.compute(size, changes.compare, change, known)
        except Exception as error:  # a restart would meet this change again; the text may quote its content
            _logger.error("cannot compare the contents of history event %d: %s", change.id, type(error).__name__)
            return ""
