"""Shows the instances of each of two servers on the other one, while applications move.

A copy is an ephemeral instance with beats of its own and a mark in its metadata. Nothing with a mark is copied, so no
instance comes back to its origin. Copies outlive the bridge for some minutes, and the next run takes them over.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple, TypeAlias

import anyio
import msgspec

from nacos_core.client.any_server import services
from nacos_core.client.any_server.model import Instance, Item, Key
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.any_server.services import LOSS_COUNT_MIN, MARK, OWN_MARK
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.errors import NacosCoreError
from nacos_core.migration.lasting_instances import LastingInstances, Listing
from nacos_core.migration.state import MARKED, Base, State

Place: TypeAlias = tuple[str, int, str]
"""Address and cluster of an instance."""

BEAT_SECONDS: Final = 10.0
_TIMEOUTS: Final = {"preserved.heart.beat.timeout": "90000", "preserved.ip.delete.timeout": "300000"}
"""Copies stay healthy for 90 s and listed for 5 minutes after the last beat."""
_LOSS_SECONDS: Final = 30.0
"""If most instances of a server disappear at once, it has probably restarted: their copies stay for this time."""
_SETTLE_COUNT: Final = 12
"""Comparisons after which a server must list a registration."""
_OVERRIDDEN: Final = "its copy has attributes that an operator has set there, which stay: change the original instead"


class _Spot(NamedTuple):
    """The identity of an instance in a namespace."""

    service: Key
    place: Place


class CopyEvent(NamedTuple):
    """A copy that was registered, removed or refused."""

    is_added: bool
    service: Key
    instance: Instance
    refusal: str = ""


@dataclass(slots=True)
class _Sent:
    """The last registration of a copy."""

    digest: str
    waiting_count: int = _SETTLE_COUNT
    """Comparisons in which the server may still list an older version."""
    is_reported: bool = False


class _Side(NamedTuple):
    """The instances of a namespace on one server, by service and place."""

    own: dict[Key, dict[Place, Instance]]
    copies: dict[Key, dict[Place, Instance]]


class RegistryBridge:
    """Copies the instances of one namespace in both directions."""

    def __init__(
        self,
        servers: tuple[AnyServer, AnyServer],
        namespace: str,
        changed: Callable[[AnyServer, CopyEvent], None],
        state: State,
    ) -> None:
        self._servers, self._namespace, self._changed = servers, namespace, changed
        self._copies: dict[AnyServer, dict[_Spot, Instance]] = {server: {} for server in servers}
        self._listed: dict[AnyServer, dict[Key, list[Instance]]] = {server: {} for server in servers}
        self._refused: dict[AnyServer, set[_Spot]] = {server: set() for server in servers}
        """Copies that a server has refused. Each comparison retries them, but reports them only once."""
        self._lost_since: dict[AnyServer, float] = {}
        self._sent: dict[AnyServer, dict[_Spot, _Sent]] = {server: {} for server in servers}
        self._states = {servers[1]: state, servers[0]: state.reversed()}
        self._lasting = {
            target: LastingInstances(source, target, namespace, self._states[target], partial(self._report, target))
            for source, target in (servers, servers[::-1])
        }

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

            async def send(item: tuple[_Spot, Instance], server: AnyServer = server) -> None:
                (key, _), instance = item
                if instance.ephemeral:
                    await services.send_beat(server, self._namespace, key, instance)

            try:
                await run_all(send, list(copies.items()))
            except NacosCoreError:  # ``sync`` reports it; the next beats are in time
                continue

    async def _load(self, server: AnyServer) -> _Side:
        side = _Side({}, {})
        self._listed[server] = await services.list_all_instances(server, self._namespace, self._listed[server])
        for key, instances in self._listed[server].items():
            for each in instances:
                part = side.copies if MARK in each.metadata else side.own
                part.setdefault(key, {})[each.place] = each
        return side

    async def _copy(self, origin: _Side, other: _Side, source: AnyServer, target: AnyServer) -> None:
        """Make the copies on the target match the instances of the source."""
        await self._lasting[target].sync(self._unmarked(origin), self._unmarked(other))
        wanted, present = self._list_wanted(origin, other, target), _list_own_copies(other)
        await self._add_missing(origin, wanted, present, target)
        surplus = [item for item in present if item not in wanted]
        if not surplus:
            self._lost_since.pop(source, None)
        elif not self._is_restart(source, len(surplus), len(present)):
            await run_all(lambda item: self._remove(item, present[item], source, target), surplus)
        # Surplus copies that were not removed still need beats.
        self._copies[target] = wanted | {item: present[item] for item in surplus if item in self._copies[target]}

    def _list_wanted(self, origin: _Side, other: _Side, target: AnyServer) -> dict[_Spot, Instance]:
        """Return the copies that the target should have: of the healthy instances that it does not have itself."""
        wanted = {}
        for key, instances in origin.own.items():
            for place, instance in instances.items():
                if not instance.healthy or place in other.own.get(key, ()):
                    continue
                if instance.ephemeral or not self._lasting[target].is_paired(instance.item(self._namespace, key)):
                    wanted[_Spot(key, place)] = _mark(instance)
        return wanted

    async def _add_missing(
        self, origin: _Side, wanted: dict[_Spot, Instance], present: dict[_Spot, Instance], target: AnyServer
    ) -> None:
        self._sent[target] = {item: each for item, each in self._sent[target].items() if item in wanted}
        missing = [item for item, copy in wanted.items() if self._is_due(target, item, copy, present.get(item))]
        refused: set[_Spot] = set()

        async def register(item: _Spot) -> None:
            try:
                await services.register(target, self._namespace, item.service, wanted[item])
            except AccessDenied:
                raise
            except ServerRefused as error:
                refused.add(item)
                if item not in self._refused[target]:
                    self._changed(target, CopyEvent(True, item.service, wanted[item], str(error)))
            else:
                self._note_registered(target, item, origin.own[item.service][item.place], wanted[item])

        await run_all(register, missing)
        self._refused[target] = refused

    def _note_registered(self, target: AnyServer, item: _Spot, original: Instance, copy: Instance) -> None:
        """Report a registration, unless it only repeats one that the target does not list yet."""
        last = self._sent[target].get(item)
        if last is None or last.digest != copy.digest() or not last.waiting_count:
            self._sent[target][item] = _Sent(copy.digest())
            self._changed(target, CopyEvent(True, item.service, copy))
        if not copy.ephemeral:  # a plain run removes it if the original is gone by then
            base = Base(original.digest(), copy.digest(), "", MARKED, "target")
            self._states[target].put(copy.item(self._namespace, item.service), base)

    def _unmarked(self, side: _Side) -> Listing:
        return {each.item(self._namespace, key): each for key, found in side.own.items() for each in found.values()}

    def _report(self, target: AnyServer, item: Item, instance: Instance, is_added: bool, refusal: str) -> None:
        self._changed(target, CopyEvent(is_added, item.pair, instance, refusal))

    def _is_due(self, target: AnyServer, item: _Spot, wanted: Instance, present: Instance | None) -> bool:
        """Return whether a copy needs a registration. One that cannot win against an operator is reported once."""
        digest, last = wanted.digest(), self._sent[target].get(item)
        if present is not None and present.digest() == digest:
            self._sent[target][item] = _Sent(digest, 0)
            return False
        if last is None or last.digest != digest:
            return True
        if present is not None and not last.waiting_count and not last.is_reported:
            last.is_reported = True
            self._changed(target, CopyEvent(True, item.service, wanted, _OVERRIDDEN))
        last.waiting_count = max(last.waiting_count - 1, 0)
        return present is None

    def _is_restart(self, source: AnyServer, lost_count: int, count: int) -> bool:
        if lost_count < LOSS_COUNT_MIN or lost_count * 2 <= count:
            return False
        since = self._lost_since.setdefault(source, anyio.current_time())
        return anyio.current_time() - since < _LOSS_SECONDS

    async def _remove(self, item: _Spot, copy: Instance, source: AnyServer, target: AnyServer) -> None:
        """Remove a copy, unless its origin is still there and only a list that changed meanwhile lacked it."""
        key, place = item
        for each in await services.list_instances(source, self._namespace, key):
            if each.place == place and MARK not in each.metadata and each.healthy:
                return
        await services.deregister(target, self._namespace, key, copy)
        self._copies[target].pop(item, None)
        if not copy.ephemeral and not self._lasting[target].is_paired(copy.item(self._namespace, key)):
            self._states[target].drop(copy.item(self._namespace, key))
        self._changed(target, CopyEvent(False, key, copy))


def _list_own_copies(side: _Side) -> dict[_Spot, Instance]:
    """Return the copies that a bridge of this program has made."""
    found = {}
    for key, instances in side.copies.items():
        for place, instance in instances.items():
            if instance.metadata[MARK] == OWN_MARK:
                found[_Spot(key, place)] = instance
    return found


def _mark(instance: Instance) -> Instance:
    metadata = instance.metadata | {MARK: OWN_MARK} | (_TIMEOUTS if instance.ephemeral else {})
    return msgspec.structs.replace(instance, metadata=metadata, healthy=True)
