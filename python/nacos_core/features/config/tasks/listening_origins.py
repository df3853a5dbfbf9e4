"""Keeps the origins that have listened (``server/push/cancellations.py``) through restarts, and on all members."""

from contextlib import suppress
from typing import Final

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.server.feature import Host

TOPIC: Final = json_topic("listening-origins", dict[str, int], dict[str, int])
"""Tells the times of some origins, and asks for the other member's."""
ORIGINS_FILE: Final = "listening-origins.json"
_PAUSE_SECONDS: Final = 0.5


class OriginKeeper:
    """The work of one member for these origins. A member that has heard of none runs no task, and writes no file."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._origins = host.context.pushes.reconnections.cancellations.origins
        with suppress(OSError, *DECODING_ERRORS):
            self._origins.times = msgspec.json.decode(host.storage.read(ORIGINS_FILE), type=dict[str, int])
        self._news: trio.Event | None = None
        self._origins.on_news = self._note_news
        host.context.cluster_query.answer(TOPIC, self._origins.merge)

    def _note_news(self) -> None:
        if self._news is None:
            self._host.keep_running("origins", self._run)
        else:
            self._news.set()
        self._news = trio.Event()

    async def _run(self) -> None:
        while True:
            news = self._news
            assert news is not None, "the first news has started this task"
            await self._save()  # first, because a silent member delays the answers
            if times := self._origins.take_to_exchange():
                for answer in (await self._host.context.cluster_query.ask_others(TOPIC, times)).by_id.values():
                    self._origins.merge(answer)
            await trio.sleep(_PAUSE_SECONDS)
            await news.wait()

    async def _save(self) -> None:
        if not self._origins.is_saved:
            self._origins.is_saved, content = True, msgspec.json.encode(self._origins.times)
            try:
                await self._host.run_in_thread(self._host.storage.replace, ORIGINS_FILE, content)
            except OSError:  # the node reports a full disk by itself
                self._origins.is_saved = False
