"""Finds where a name exists, and who waits for it elsewhere. The wrong namespace or group is a common mistake.

These searches run only after a miss, and only for commands. Servers list only what the user may read.
"""

from contextlib import suppress
from typing import Final

import msgspec

from nacos_core.client.administration.namespaces import explain_missing
from nacos_core.client.administration.notes import describe_places
from nacos_core.client.administration.remote import Remote
from nacos_core.client.errors import AccessDenied, NotSupported
from nacos_core.client.http.fallback import Fallback
from nacos_core.client.session import Session
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.common.objections import Objection
from nacos_core.common.wording import action
from nacos_core.domain.config.objections import object_to_namespace
from nacos_core.errors import NacosCoreError
from nacos_core.results.config import Delivery, DeliverySummary, FoundDeliveries, Place, Waiting

SEARCH_PATH: Final = "/nacos/v3/console/cs/config/search"
_DELIVERY_PATH: Final = "/nacos/v3/console/cs/config/delivery"
_PAGE_COUNT: Final = 500
_PAGES_COUNT_MAX: Final = 10
_NAMED_COUNT: Final = 5
"""Misplaced listeners that are named."""
_SEARCHES_COUNT_MAX: Final = 200


class _Found(Place, frozen=True, rename="camel"):
    data_id: str


class FoundPage(msgspec.Struct, rename="camel"):
    """A page of the search over all namespaces."""

    total_count: int
    page_items: list[_Found]


class Places:
    """The places beyond the namespace of a client at which a name exists or is awaited."""

    def __init__(self, remote: Remote, session: Session | None = None) -> None:
        self._remote, self._session = remote, session

    async def is_own_server(self, *, over_grpc: bool = False) -> bool:
        """Return whether the server is nacos-core. Nacos has none of the searches over all namespaces.

        Args:
            over_grpc: judge by the gRPC connection alone, which the caller needs anyway.
        """
        if over_grpc and self._session:
            return bool(await Fallback(self._session).announces_itself())
        return await self._remote.admin.identify() == "nacos-core"

    async def explain_missing_namespace(self) -> str:
        """Return a text if the client's namespace does not exist. The list omits those without a permission, too."""
        missing = await explain_missing(self._remote, self._remote.namespace)
        return "" if missing and await self.is_denied() else missing

    async def object_to_namespace(self) -> list[Objection]:
        """Return the objection to a write if the client's namespace was not created, and is not in use."""
        missing = await self.explain_missing_namespace()
        return [object_to_namespace(self._remote.namespace, missing)] if missing and not await self.is_used() else []

    async def is_used(self) -> bool:
        """Return whether the client's namespace has configurations or services, as far as the user may see."""
        remote = self._remote
        with suppress(NacosCoreError):
            if [each async for each in remote.configs.search(count=1)]:
                return True
        with suppress(NacosCoreError):
            path = "/nacos/v3/admin/ns/service/list"
            return bool(
                (await remote.send("GET", path, namespaceId=remote.namespace, pageNo=1, pageSize=1))["totalCount"]
            )
        return False

    async def is_denied(self) -> bool:
        """Return whether the user is known to have no permission in the client's namespace."""
        if not await self.is_own_server():  # Nacos lists all namespaces to every user
            return False
        try:
            await self._remote.send("GET", "/nacos/v3/admin/core/namespace/check", namespaceId=self._remote.namespace)
        except NacosCoreError as error:
            return isinstance(error, AccessDenied)
        return False

    async def find(self, data_id: str, group: str) -> list[Place]:
        """Return the places with this data id: those in the group first. It is empty if the server cannot tell."""
        places: list[Place] = []
        is_announced = await Fallback(self._session).announces_itself() if self._session else None
        if not (await self.is_own_server() if is_announced is None else is_announced):
            return places
        with suppress(NacosCoreError):  # a hint must not replace the error that it explains
            for number in range(1, _PAGES_COUNT_MAX + 1):
                fields = {"namespaceId": "*", "dataId": f"{data_id}*", "pageNo": number, "pageSize": _PAGE_COUNT}
                page = await self._remote.get(SEARCH_PATH, FoundPage, **fields)
                places += [Place(it.namespace, it.group) for it in page.page_items if it.data_id == data_id]
                if number * _PAGE_COUNT >= page.total_count:
                    break
        return sorted(places, key=lambda it: (it.namespace != self._remote.namespace, it.group != group))

    async def explain_miss(self, data_id: str, group: str) -> str:
        """Say where a missing configuration exists; an empty text if it exists here, or nowhere."""
        asked, places = Place(self._remote.namespace, group), await self.find(data_id, group)
        return f"it exists in {describe_places(places, asked)}" if places and asked not in places else ""

    async def list_waiting(self, data_id: str, group: str) -> list[Waiting]:
        """Return the listeners of this data id at other places that lack it."""
        asked, waiting = Place(self._remote.namespace, group), []
        for each in (await self._list_deliveries("*", data_id)).items:
            place = Place(each.namespace, each.group)
            if each.data_id == data_id and not (each.exists or each.gray_count) and place != asked:
                key = {"namespaceId": each.namespace, "groupName": each.group, "dataId": data_id}
                clients = (await self._remote.get(_DELIVERY_PATH, Delivery, **key)).clients
                names = {it.client_ip + (f" ({it.application})" if it.application else "") for it in clients}
                waiting += [Waiting(each.namespace, each.group, sorted(names))] if names else []
        return waiting

    async def explain_listeners(self) -> list[str]:
        """Name the listeners of missing configurations that exist elsewhere.

        Other listeners of missing ones are ordinary: Spring listens to every name that it could use.
        """
        if not await self.is_own_server():
            return []
        try:
            found = await self._list_deliveries("*", "")
        except AccessDenied, NotSupported:
            return []
        missing = [each for each in found.items if not (each.exists or each.gray_count)]
        missing.sort(key=lambda each: each.namespace != self._remote.namespace)
        served = {each.namespace for each in found.items if each.exists}
        missing.sort(key=lambda each: each.namespace in served)  # those that get nothing are the likely mistakes
        texts, searched = list[str](), 0
        while searched < min(len(missing), _SEARCHES_COUNT_MAX) and len(texts) < _NAMED_COUNT:
            texts += await self._explain_listener(missing[searched])
            searched += 1
        if searched < len(missing) or len(found.items) < found.total_count:  # the health names silent members
            check = self._remote.reader.mention(action("config delivery", rest="DATA_ID"))
            texts.append(f"not all listeners were checked: {check} checks those of a name")
        return texts

    async def _explain_listener(self, listened: DeliverySummary) -> list[str]:
        asked = Place(listened.namespace, listened.group)
        places = await self.find(listened.data_id, listened.group)
        if not places or asked in places:
            return []
        who = "1 client listens" if listened.client_count == 1 else f"{listened.client_count} clients listen"
        name = f"{listened.data_id} of group {asked.group} in namespace {asked.namespace}"
        return [f"{who} to {name}, which lacks it; it exists in {describe_places(places, asked)}"]

    async def _list_deliveries(self, namespace: str, data_id: str) -> FoundDeliveries:
        return await self._remote.get(f"{_DELIVERY_PATH}/list", FoundDeliveries, namespaceId=namespace, dataId=data_id)


class BlockingPlaces(FoundPart[Places]):
    """The methods of ``Places`` for any thread."""

    explain_missing_namespace = blocking(Places.explain_missing_namespace)
    object_to_namespace = blocking(Places.object_to_namespace)
    is_used = blocking(Places.is_used)
    is_own_server = blocking(Places.is_own_server)
    is_denied = blocking(Places.is_denied)
    explain_listeners = blocking(Places.explain_listeners)
    find = blocking(Places.find)
    explain_miss = blocking(Places.explain_miss)
    list_waiting = blocking(Places.list_waiting)
