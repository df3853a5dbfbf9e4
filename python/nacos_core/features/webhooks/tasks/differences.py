"""The differences of recent changes. Each is computed once for all targets."""

import logging
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.features.webhooks import changes
from nacos_core.formats.masking.hiding import make_finder

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent
    from nacos_core.features.values.state import Values
    from nacos_core.server.background import Background

KEPT_COUNT_MAX: Final = 256
"""A target that is further behind the others has its differences computed again."""
SEARCHED_COUNT_MAX: Final = 16
"""Contents whose secrets are remembered: the new version of one change is the old version of the next."""

_logger = logging.getLogger(__name__)


class Differences:
    """Computes one difference at a time, and keeps the last ones."""

    def __init__(self, background: "Background", values: "Values") -> None:
        self._values = values
        self._background = background
        self._kept: dict[tuple[int, int], str] = {}
        """By id and time of the change: a repair may give an id to another change."""
        self._find_secrets = make_finder(SEARCHED_COUNT_MAX)
        self._turn = trio.Lock()

    async def find(self, change: "HistoryEvent") -> str:
        """Return the difference of a change, with its secrets hidden; empty if there is none to show."""
        key = change.id, change.stamped_ms
        async with self._turn:
            if key not in self._kept:
                self._kept[key] = await self._compute(change)
            if len(self._kept) > KEPT_COUNT_MAX:
                del self._kept[next(iter(self._kept))]
            return self._kept[key]

    async def _compute(self, change: "HistoryEvent") -> str:
        size = sum(len(each.content) for each in (change.config, change.updated) if each is not None)
        known = self._values.secret_texts(change.namespace)
        try:
            return await self._background.compute(size, changes.compare, change, known, self._find_secrets)
        except Exception as error:  # a restart would meet this change again; the text may quote its content
            _logger.error("cannot compare the contents of history event %d: %s", change.id, type(error).__name__)
            return ""
