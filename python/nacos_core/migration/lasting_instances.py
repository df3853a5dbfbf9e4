"""Follows the persistent instances that both servers have without a mark, as a plain run leaves them.

The state file tells the copy from the original. Neither is ever copied to a server that has removed the other.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final, TypeAlias

from nacos_core.client.any_server import services
from nacos_core.client.any_server.model import Instance, Item
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.migration.state import MARKED, UNKNOWN, Base, State

type Listing = dict[Item, Instance]
"""The instances of a server that have no mark."""
Notify: TypeAlias = Callable[[Item, Instance, bool, str], None]
"""Takes an instance, whether it is registered or removed, and the reason if that is refused."""

_CONFLICT: Final = "both servers have changed it: each keeps its version"


class LastingInstances:
    """One direction between two servers."""

    def __init__(self, source: AnyServer, target: AnyServer, namespace: str, state: State, notify: Notify) -> None:
        self._namespace = namespace
        self._source, self._target, self._state, self._notify = source, target, state, notify
        self._named: dict[Item, str] = {}
        """The last refusal of each instance, so that it is reported once."""
        self._paired: set[Item] = set()
        """The paired instances that the target had at the last comparison."""

    def is_paired(self, item: Item) -> bool:
        """Return whether both servers have had an instance without a mark."""
        base = self._state.find(item)
        return base is not None and MARKED not in (base.source_stamp, base.target_stamp)

    async def sync(self, originals: Listing, present: Listing) -> None:
        """Copy the changes and the removals of the source."""
        persistent = {item: each for item, each in present.items() if not each.ephemeral}
        for item in persistent.keys() & originals.keys():
            if not originals[item].ephemeral:
                await self._compare(item, originals[item], persistent[item])
        paired = {item for item in persistent if self.is_paired(item)}
        for item in self._paired - paired - originals.keys():  # only now, because Nacos lists removals with a delay
            self._state.drop(item)
        self._paired = paired
        self._named = {item: reason for item, reason in self._named.items() if item in paired}
        missing = sorted(paired - originals.keys())
        is_most = len(missing) >= services.LOSS_COUNT_MIN and len(missing) * 2 > len(paired)
        for item in (each for each in missing if self._named.get(each, _CONFLICT) == _CONFLICT):
            await self._remove(item, persistent[item], is_doubted=is_most or await self._may_be_replaced())

    async def _may_be_replaced(self) -> bool:
        """Return whether another or an emptied server has the address of the source."""
        if self._source.is_own:
            return not self._state.is_about_source(await self._source.cluster_id())
        return not any([page async for page in services.list_services(self._source, self._namespace)])

    async def _compare(self, item: Item, original: Instance, current: Instance) -> None:
        base, digests = self._state.find(item), (original.digest(), current.digest())
        if digests[0] == digests[1]:
            self._named.pop(item, None)
            if (agreed := Base.of_equal(*digests, base)) != base:
                self._state.put(item, agreed)
        elif base is None or not self.is_paired(item):
            self._state.put(item, UNKNOWN)
        elif digests[0] == base.source_digest:
            return  # the other direction handles a change of the target
        elif digests[1] != base.target_digest:
            self._refuse(item, original, True, _CONFLICT)
        elif self._named.get(item) is None:
            write = partial(services.write_instance, self._target, item.namespace, item.pair, original, current)
            if await self._attempt(item, original, True, write):
                # Until the target lists the change, its old version must not count as a newer one.
                self._state.put(item, base._replace(source_digest=digests[0]))

    async def _remove(self, item: Item, current: Instance, *, is_doubted: bool) -> None:
        listed = await services.list_instances(self._source, item.namespace, item.pair)
        if (base := self._state.find(item)) is None or any(each.place == current.place for each in listed):
            return
        if base.copy != "target":
            reason = "it is not known to be a copy"
        elif base.target_digest != current.digest():
            reason = "it was changed here"
        elif is_doubted or base.is_doubted:
            self._state.put(item, base._replace(is_doubted=True))
            reason = "that server may have lost its data"
        else:
            remove = partial(services.deregister, self._target, item.namespace, item.pair, current)
            if await self._attempt(item, current, False, remove):
                self._named[item] = "removed"  # Nacos lists it for a moment longer
            return
        self._refuse(item, current, False, f"the other server no longer has it, but {reason}: it stays")

    async def _attempt(
        self, item: Item, shown: Instance, is_added: bool, change: Callable[[], Awaitable[None]]
    ) -> bool:
        try:
            await change()
        except AccessDenied:
            raise
        except ServerRefused as error:
            self._refuse(item, shown, is_added, str(error))
            return False
        self._notify(item, shown, is_added, "")
        return True

    def _refuse(self, item: Item, shown: Instance, is_added: bool, reason: str) -> None:
        if self._named.get(item) != reason:
            self._named[item] = reason
            self._notify(item, shown, is_added, reason)
