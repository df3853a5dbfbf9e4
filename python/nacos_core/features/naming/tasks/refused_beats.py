"""Tells the owners of addresses why their heartbeats are refused, so that the history does not call them missed.

Any member may refuse a heartbeat, and it forwards none of those.
"""

from contextlib import suppress
from typing import Final

import msgspec
import trio

from nacos_core import _core
from nacos_core._core import HttpRequest
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.features.naming.topics import REFUSED_BEATS, Address, RefusedBeat
from nacos_core.server.context import Context

_PAUSE_SECONDS: Final = 1.0
_SENT_COUNT_MAX: Final = 1000
"""Refusals in one message. Further ones wait for the next."""
_BEAT_PATHS: Final = ("/nacos/v1/ns/instance/beat", "/nacos/v2/ns/instance/beat")
_REGISTRATION_PATHS: Final = ("/nacos/v1/ns/instance", "/nacos/v2/ns/instance", "/nacos/v3/client/ns/instance")
"""Some clients send their heartbeats there."""


class _Sender(msgspec.Struct):
    ip: str
    port: int


class RefusedBeats:
    """The refusals that the other members have not been told yet."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._untold: dict[tuple[Key, Address], str] = {}
        self._has_news = trio.Event()

    def note(self, request: HttpRequest) -> None:
        """Note a request that lacks a login or a right, if it would have kept an instance."""
        context = self._context
        if (named := _read_instance(request)) is None or not context.hub.naming.has_beating(*named):
            return
        ended = context.authenticator and context.authenticator.find_end_cause(request)
        self._untold[named] = cause = "permission" if request.user else ended or "login"
        context.hub.naming.note_refused_beat(*named, cause)
        self._has_news.set()

    def learn(self, refusals: list[RefusedBeat]) -> bool:
        """Answer ``REFUSED_BEATS``."""
        for each in refusals:
            self._context.hub.naming.note_refused_beat(*each)
        return True

    async def run(self) -> None:
        """Send the refusals until cancelled."""
        while True:
            await self._has_news.wait()
            self._has_news = trio.Event()
            while count := min(len(self._untold), _SENT_COUNT_MAX):
                told = [self._untold.popitem() for _ in range(count)]
                refusals = [RefusedBeat(*named, cause) for named, cause in told]
                await self._context.cluster_query.ask_others(REFUSED_BEATS, refusals)
            await trio.sleep(_PAUSE_SECONDS)


def _read_instance(request: HttpRequest) -> tuple[Key, Address] | None:
    if request.path not in {"PUT": _BEAT_PATHS, "POST": _REGISTRATION_PATHS}.get(request.method, ()):
        return None

    def get(*names: str) -> str:
        return next(filter(None, map(request.parameters.get, names)), "")

    with suppress(ValueError, *DECODING_ERRORS):
        key = _core.service_key(
            get("namespaceId", "tenant", "namespace"), get("groupName", "group"), get("serviceName")
        )
        if get("beat") in ("", "null"):
            sender = _Sender(get("ip"), int(get("port")))
        else:
            sender = msgspec.json.decode(get("beat"), type=_Sender, strict=False)
        if sender.port in range(65536):
            return key, Address(sender.ip.strip(), sender.port)
    return None
