"""Watch which services exist: with a fuzzy watch, or by polling if the server has none.

Protocol: protocol/grpc.md section 5.1.
"""

import logging
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Hashable, Sequence
from contextlib import asynccontextmanager
from functools import partial
from typing import Final, NamedTuple

import anyio
import msgspec

from nacos_core import limits
from nacos_core.client.errors import ClientError, ServerRefused, Unreachable
from nacos_core.client.outages import lengthen_pause
from nacos_core.client.session import GrpcResponse, Session
from nacos_core.common.latest_value import LatestValue
from nacos_core.errors import NacosCoreError, SettingsError

CLIENT_SERVICES_SECONDS: Final = 2.0
"""Polling interval for the list of services, if the server does not push it."""


_logger = logging.getLogger(__name__)

_CANNOT_WATCH: Final = (302, 50310, 50311)
"""The server does not support fuzzy watch, or the limit of patterns or of matching services is reached."""
_FINISHED: Final = "FINISH_FUZZY_WATCH_INIT_NOTIFY"
_GONE: Final = "DELETE_SERVICE"


class ServiceName(NamedTuple):
    """A service of the client's namespace."""

    group: str
    name: str


Names = frozenset[ServiceName]
ListNames = Callable[[str], Awaitable[Sequence[str]]]
"""Function that returns all services of a group."""


class _Change(msgspec.Struct, rename="camel"):
    service_key: str
    changed_type: str


class _Sync(msgspec.Struct, rename="camel"):
    group_key_pattern: str
    sync_type: str = ""
    contexts: list[_Change] | None = None


class _Watched:
    def __init__(self, group: str, pattern: str) -> None:
        self.group = group
        self.pattern = pattern
        self.known: set[ServiceName] = set()
        self.is_complete = anyio.Event()
        """Set when the initial set of services is complete."""
        self.is_compared = True
        """False while a requested comparison with the server's set is under way."""
        self.is_pushed = True
        """False: this server does not push changes, so the client polls it."""
        self.renew_at = math.inf
        """When the server is asked to compare its services with ``known`` again."""
        self.values: list[LatestValue[Names]] = []

    def matches_pattern(self, found: ServiceName) -> bool:
        return matches_pattern(self.group, found.group) and matches_pattern(self.pattern, found.name)

    def replace(self, known: set[ServiceName]) -> None:
        if known != self.known:
            self.known = known
            for value in self.values:
                value.notify()


def matches_pattern(pattern: str, name: str) -> bool:
    """Return whether a name matches a pattern: a name, or a part of one with ``*`` before, after, or on both sides."""
    part = pattern.removeprefix("*").removesuffix("*")
    starts, ends = not pattern.startswith("*"), not pattern.endswith("*")
    if starts and ends:
        return name == part
    return name.startswith(part) if starts else name.endswith(part) if ends else part in name


def check_pattern(pattern: str) -> None:
    """Raise ``SettingsError`` if the pattern is invalid."""
    if not pattern or pattern == "**" or "*" in pattern.removeprefix("*").removesuffix("*"):
        raise SettingsError(f"invalid pattern {pattern!r}: * is allowed only at the beginning and at the end")


class ServiceWatches:
    """All watches of a client. ``run`` keeps them up to date."""

    def __init__(self, session: Session, namespace: str, list_names: ListNames) -> None:
        self._session = session
        self._namespace = namespace
        self._list_names = list_names
        self._watched: dict[str, _Watched] = {}

    @asynccontextmanager
    async def watch(self, pattern: str, group: str) -> AsyncIterator[LatestValue[Names]]:
        """Watch services as described in ``NamingClient.watch``."""
        for each in (pattern, group):
            check_pattern(each)
        text = f"{self._namespace}>>{group}>>{pattern}"
        watched = self._watched.setdefault(text, _Watched(group, pattern))
        value = LatestValue(anyio.Event, lambda: frozenset(watched.known))
        watched.values.append(value)
        try:
            if not watched.is_complete.is_set():
                await self._session.keep_trying(partial(self._send_watch, text, watched))
                with anyio.move_on_after(limits.CLIENT_REQUEST_SECONDS) as waited:
                    await watched.is_complete.wait()
                if waited.cancelled_caught:
                    seconds = f"{limits.CLIENT_REQUEST_SECONDS:g} s"
                    raise Unreachable(f"the server did not send the services that match {pattern} within {seconds}")
            yield value
        finally:
            watched.values.remove(value)
            if not watched.values and self._watched.get(text) is watched:
                del self._watched[text]
                self._session.outages.forget(watched)
                await self._cancel(text)

    def synced(self, body: bytes) -> None:
        """Handle a push with existing services."""
        sync = msgspec.json.decode(body, type=_Sync)
        if watched := self._watched.get(sync.group_key_pattern):
            known = set(watched.known)
            for change in sync.contexts or ():
                _apply(known, change)
            if known != watched.known:
                # Nacos delays such a difference longer than the pushes of later changes, so it may have undone those.
                watched.renew_at = anyio.current_time()
            watched.replace(known)
            if sync.sync_type == _FINISHED:
                watched.is_compared = True
                watched.is_complete.set()

    def changed(self, body: bytes) -> None:
        """Handle a push with an added or removed service."""
        change = msgspec.json.decode(body, type=_Change)
        for watched in self._watched.values():
            if watched.matches_pattern(_name(change)):
                known = set(watched.known)
                _apply(known, change)
                watched.replace(known)

    async def run(self) -> None:
        """Restore the watches after each new connection, renew them, and poll servers that do not push, forever."""
        number, pause_seconds = 0, 0.0
        while True:
            is_new = has_failed = False
            with anyio.move_on_after(CLIENT_SERVICES_SECONDS):
                number, is_new = await self._session.connected_after(number), True
            for text, watched in list(self._watched.items()):
                is_due = watched.is_complete.is_set() and anyio.current_time() >= watched.renew_at
                if self._watched.get(text) is not watched or (watched.is_pushed and not (is_new or is_due)):
                    continue
                try:
                    await self._send_watch(text, watched, try_push=is_new or watched.is_pushed)
                except NacosCoreError as error:
                    if watched in self._list_parts():
                        self._session.outages.lose([watched], error, f"the services that match {watched.pattern}")
                    watched.renew_at, has_failed = anyio.current_time(), True
                else:
                    self._session.outages.regain(watched)
            pause_seconds = lengthen_pause(pause_seconds) if has_failed else 0.0
            if has_failed:
                with anyio.move_on_after(pause_seconds):
                    await self._session.connected_after(number)
                number = 0 if is_new else number

    def _list_parts(self) -> list[Hashable]:
        return [watched for watched in self._watched.values() if watched.is_complete.is_set()]

    async def _compare_all(self) -> None:
        """Ask the server for the differences of all watches. They are pending until it has sent the last one."""
        for text, watched in list(self._watched.items()):
            if self._watched.get(text) is watched:
                watched.is_compared = False
                await self._send_watch(text, watched, try_push=watched.is_pushed)

    def _list_pending(self) -> list[str]:
        return [
            f"the services that match {watched.pattern}"
            for watched in self._watched.values()
            if not watched.is_compared or any(each.is_pending for each in watched.values)
        ]

    async def _send_watch(self, text: str, watched: _Watched, *, try_push: bool = True) -> None:
        if try_push:
            keys = ["@@".join((self._namespace, *each)) for each in sorted(watched.known)]
            fields = self._fields(text, "WATCH") | {
                "receivedGroupKeys": keys,
                "initializing": not (watched.is_complete.is_set() and watched.is_compared),
            }
            watched.renew_at = anyio.current_time() + limits.CLIENT_REFRESH_SECONDS
            try:
                await self._session.request("NamingFuzzyWatchRequest", fields, GrpcResponse)
                watched.is_pushed = True
                return
            except ServerRefused as error:
                if error.code not in _CANNOT_WATCH or "*" in watched.group:
                    raise
                watched.is_pushed = False
        names = await self._list_names(watched.group)
        found = (ServiceName(watched.group, name) for name in names)
        watched.replace({each for each in found if watched.matches_pattern(each)})
        watched.is_compared = True
        watched.is_complete.set()

    async def _cancel(self, text: str) -> None:
        if self._session.server is None:
            return
        try:
            await self._session.request("NamingFuzzyWatchRequest", self._fields(text, "CANCEL_WATCH"), GrpcResponse)
        except ClientError as error:  # the watch ends with the connection anyway
            _logger.info("cannot cancel the watch of services that match %s: %s", text, error)

    def _fields(self, text: str, type: str) -> dict[str, object]:
        return {"module": "naming", "namespace": self._namespace, "groupKeyPattern": text, "watchType": type}


def _name(change: _Change) -> ServiceName:
    _, _, rest = change.service_key.partition("@@")
    group, _, name = rest.partition("@@")
    return ServiceName(group, name)


def _apply(known: set[ServiceName], change: _Change) -> None:
    if change.changed_type == _GONE:
        known.discard(_name(change))
    else:
        known.add(_name(change))
