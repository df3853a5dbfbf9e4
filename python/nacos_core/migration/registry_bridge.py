"""Shows the instances of each of two servers on the other one, while applications move.

A copy is an ephemeral instance with beats of its own and a mark in its metadata. Nothing with a mark is copied, so no
instance comes back to its origin. Copies outlive the bridge for some minutes, and the next run takes them over.
"""

from collections.abc import Callable
from typing import Final, NamedTuple, TypeAlias

import anyio
import msgspec

from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.errors import NacosCoreError
from nacos_core.migration import services
from nacos_core.migration.model import Instance, Key
from nacos_core.migration.server import Server, run_all

Place: TypeAlias = tuple[str, int, str]
"""Address and cluster of an instance."""

MARK: Final = "syncSource"
"""nacos-sync marks its copies with the same key."""
OWN_MARK: Final = "nacos-core-migrate"
BEAT_SECONDS: Final = 10.0
_TIMEOUTS: Final = {"preserved.heart.beat.timeout": "90000", "preserved.ip.delete.timeout": "300000"}
"""Copies stay healthy for 90 s and listed for 5 minutes after the last beat."""
_LOSS_COUNT_MIN: Final = 3
_LOSS_SECONDS: Final = 30.0
"""If most instances of a server disappear at once, it has probably restarted: their copies stay for this time."""


class Change(NamedTuple):
    """A copy that was registered, removed or refused."""

    is_added: bool
    service: Key
    instance: Instance
    refusal: str = ""


class _Side(NamedTuple):
    """The instances of a namespace on one server, by service and place."""

    own: dict[Key, dict[Place, Instance]]
    copies: dict[Key, dict[Place, Instance]]


class RegistryBridge:
    """Copies the instances of one namespace in both directions."""

    def __init__(
        self, servers: tuple[Server, Server], namespace: str, changed: Callable[[Server, Change], None]
    ) -> None:
        self._servers, self._namespace, self._changed = servers, namespace, changed
        self._copies: dict[Server, dict[tuple[Key, Place], Instance]] = {server: {} for server in servers}
        self._listed: dict[Server, dict[Key, list[Instance]]] = {server: {} for server in servers}
        self._refused: dict[Server, set[tuple[Key, Place]]] = {server: set() for server in servers}
        """Copies that a server has refused. Each comparison retries them, but reports them only once."""
        self._lost_since: dict[Server, float] = {}

    async def sync(self) -> None:
        """Compare both servers once.

        Raises:
            NacosCoreError: a server fails. Nothing was removed because of that.
        """
        first, second = await run_all(self._load, self._servers)
        await self._copy(first, second, *self._servers)
        await self._copy(second, first, *reversed(self._servers))

    async def beat(self) -> None:
        """Keep all copies alive."""
        for server, copies in self._copies.items():

            async def send(item: tuple[tuple[Key, Place], Instance], server: Server = server) -> None:
                (key, _), instance = item
                if instance.ephemeral:
                    await services.send_beat(server, self._namespace, key, instance)

            try:
                await run_all(send, list(copies.items()))
            except NacosCoreError:  # ``sync`` reports it; the next beats are in time
                continue

    async def _load(self, server: Server) -> _Side:
        side = _Side({}, {})
        self._listed[server] = await services.list_all_instances(server, self._namespace, self._listed[server])
        for key, instances in self._listed[server].items():
            for each in instances:
                part = side.copies if MARK in each.metadata else side.own
                part.setdefault(key, {})[each.place] = each
        return side

    async def _copy(self, origin: _Side, other: _Side, source: Server, target: Server) -> None:
        wanted = {
            (key, place): _mark(instance)
            for key, instances in origin.own.items()
            for place, instance in instances.items()
            if instance.healthy and place not in other.own.get(key, ())
        }
        present = {
            (key, place): instance
            for key, instances in other.copies.items()
            for place, instance in instances.items()
            if instance.metadata[MARK] == OWN_MARK
        }
        missing = [
            item for item, instance in wanted.items() if item not in present or _differs(present[item], instance)
        ]

        refused: set[tuple[Key, Place]] = set()

        async def register(item: tuple[Key, Place]) -> None:
            try:
                await services.register(target, self._namespace, item[0], wanted[item])
            except AccessDenied:
                raise
            except ServerRefused as error:
                refused.add(item)
                if item not in self._refused[target]:
                    self._changed(target, Change(True, item[0], wanted[item], str(error)))
            else:
                self._changed(target, Change(True, item[0], wanted[item]))

        await run_all(register, missing)
        self._refused[target] = refused
        surplus = [item for item in present if item not in wanted]
        if surplus and not self._is_restart(source, len(surplus), len(present)):
            await run_all(lambda item: self._remove(item, present[item], source, target), surplus)
        self._copies[target] = wanted | {item: present[item] for item in surplus if item in self._copies[target]}
        if not surplus:
            self._lost_since.pop(source, None)

    def _is_restart(self, source: Server, lost_count: int, count: int) -> bool:
        if lost_count < _LOSS_COUNT_MIN or lost_count * 2 <= count:
            return False
        since = self._lost_since.setdefault(source, anyio.current_time())
        return anyio.current_time() - since < _LOSS_SECONDS

    async def _remove(self, item: tuple[Key, Place], copy: Instance, source: Server, target: Server) -> None:
        """Remove a copy, unless its origin is still there and only a list that changed meanwhile lacked it."""
        key, place = item
        for each in await services.list_instances(source, self._namespace, key):
            if each.place == place and MARK not in each.metadata and each.healthy:
                return
        await services.deregister(target, self._namespace, key, copy)
        self._copies[target].pop(item, None)
        self._changed(target, Change(False, key, copy))


def _mark(instance: Instance) -> Instance:
    metadata = instance.metadata | {MARK: OWN_MARK} | (_TIMEOUTS if instance.ephemeral else {})
    return msgspec.structs.replace(instance, metadata=metadata, healthy=True)


def _differs(copy: Instance, wanted: Instance) -> bool:
    return services.attributes_of(copy) != services.attributes_of(wanted)


def is_copy(instance: Instance) -> bool:
    """Return whether an instance is a copy of a bridge, which a final run replaces."""
    return instance.metadata.get(MARK) == OWN_MARK
