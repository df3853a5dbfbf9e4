"""``client.naming``: the methods for operators, beside those for applications."""

from collections.abc import Mapping, Sequence
from copy import copy
from datetime import datetime
from typing import Final
from urllib.parse import quote

import msgspec

from nacos_core.client.administration.terms import Change, Force, submittable
from nacos_core.client.choice import check_metadata
from nacos_core.client.errors import DrainUnconfirmed, NoSuchRoute, NotFound, ServerRefused
from nacos_core.client.naming import NamingClient
from nacos_core.common.addresses import join_address
from nacos_core.common.items import Items, one_page
from nacos_core.common.names import DEFAULT_GROUP, Key, namespace_of
from nacos_core.common.wording import Parameter
from nacos_core.domain.naming.drain_limits import JAVA_CACHE_SECONDS, TIMEOUT_SECONDS_DEFAULT
from nacos_core.domain.naming.model import Instance
from nacos_core.errors import SettingsError
from nacos_core.results.naming import (
    Callers,
    DrainReport,
    History,
    NearestRules,
    ServiceShare,
    UncheckedInstances,
    Weights,
)

_PATH: Final = "/nacos/v3/admin/ns"
_PAGE_COUNT: Final = 1000
_ANSWER_SECONDS: Final = 15.0
"""Time for the server beyond the waits that it was asked for."""


class StoredInstance(Instance, frozen=True, kw_only=True):
    """An instance as operators see it. Only a cluster with two sites sets its further fields."""

    site: str | msgspec.UnsetType = msgspec.UNSET
    unreachable: bool | msgspec.UnsetType = msgspec.UNSET


class _Details(msgspec.Struct, rename="camel"):
    cluster_map: dict[str, object]


class _Target(msgspec.Struct):
    """An enabled instance in the list for Prometheus, which is the only one across services."""

    targets: list[str]
    labels: dict[str, str]

    @property
    def service(self) -> Key:
        return self.labels["__meta_namespaceId"], self.labels["__meta_groupName"], self.labels["__meta_serviceName"]


class Services(NamingClient):
    """The services of a namespace."""

    def names(self, *, group: str = DEFAULT_GROUP) -> Items[str]:
        """Iterate over the names of all services of a group."""
        from nacos_core.client.http.fallback import Fallback
        from nacos_core.client.paging import Listing, PagedList

        plain = copy(self)
        plain._requests = Fallback(self._session)

        async def request(page: dict[str, str]) -> dict[str, object]:
            found = await plain.services(group=group, page=int(page["pageNo"]), page_size=int(page["pageSize"]))
            return {"pageItems": found.names, "totalCount": found.count}

        return PagedList(request, Listing("services"), _PAGE_COUNT).iterate(str)

    @one_page
    async def stored(self, service: str, *, group: str = DEFAULT_GROUP, clusters: str = "") -> Sequence[StoredInstance]:
        """Iterate over all instances with their true health, also those that ``list`` hides from applications."""
        from nacos_core.client.answers import decode
        from nacos_core.client.any_server import services
        from nacos_core.client.any_server.server import AnyServer

        server, key = AnyServer(self._session.remote.admin, 3), (group, service)
        try:
            details = await services.load_service(server, self._namespace, key)
        except NoSuchRoute:
            server = AnyServer(server.admin, 1)
            details = await services.load_service(server, self._namespace, key)
        known = decode(details, _Details).cluster_map
        wanted = [name for part in clusters.split(",") if (name := part.strip())]
        found = []
        for cluster in sorted(known.keys() & (wanted or known)):  # Nacos lists one at a time, and refuses unknown ones
            found += decode(await services.load_cluster(server, self._namespace, key, cluster), list[StoredInstance])
        return found

    async def unchecked(self, service: str, *, group: str = DEFAULT_GROUP) -> UncheckedInstances:
        """Return the persistent instances whose health the server cannot check. Nacos reports none."""
        from nacos_core.results.naming import UncheckedInstances

        remote = self._session.remote
        if await remote.admin.identify() != "nacos-core":
            return UncheckedInstances([], is_complete=True)
        found = await remote.get(f"{_PATH}/unchecked", UncheckedInstances, namespaceId=self._namespace, name=service)
        found.instances = [each for each in found.instances if each.group == group]
        return found

    @submittable
    async def update(
        self,
        service: str,
        ip: str,
        port: int,
        *,
        group: str = DEFAULT_GROUP,
        cluster: str | None = None,
        weight: float | None = None,
        enabled: bool | None = None,
        metadata: Mapping[str, str] | None = None,
    ) -> Change[None]:
        """Change an instance that any client has registered. The given fields override those of its registration.

        Args:
            cluster: None for the one in which the address is registered.
            metadata: replaces the metadata of earlier updates. Other keys of the registration stay.

        Raises:
            NotFound: the instance is not registered.
        """
        if weight is None and enabled is None and metadata is None:
            raise SettingsError("nothing to update: give weight, enabled or metadata")
        instance = {**self._name(service, group), "ip": ip, "port": port, "clusterName": cluster}
        pairs = None if metadata is None else msgspec.json.encode(dict(metadata)).decode()
        remote = self._session.remote.on({})
        await remote.send(
            "PUT", f"{_PATH}/instance/partial", **instance, weight=weight, enabled=enabled, metadata=pairs
        )
        return remote.conclude(None)

    async def weights(self, service: str, *, group: str = DEFAULT_GROUP) -> Weights:
        """Return the share of a service, and for each instance its weight and whether an operator has set it."""
        return await self._session.remote.get(f"{_PATH}/weights", Weights, **self._name(service, group))

    @one_page
    async def shares(self) -> Sequence[ServiceShare]:
        """Iterate over the shares of the namespace, also those of services without instances."""
        return await self._session.remote.get(f"{_PATH}/shares", list[ServiceShare], namespaceId=self._namespace)

    @submittable
    async def share(
        self,
        service: str,
        percent: float,
        metadata: Mapping[str, str],
        *,
        group: str = DEFAULT_GROUP,
        force: Force = False,
    ) -> Change[None]:
        """Give the instances with this metadata ``percent`` of the calls, also those that start later.

        This replaces an earlier share of the service, which need not exist yet. 0 and 100 hold for every caller, and
        other percentages for callers that choose by weight (guides/canary.md).

        Raises:
            Objected: 0 would stop the only instances that serve.
        """
        pairs = msgspec.json.encode(check_metadata(metadata)).decode()
        remote = self._session.remote.on({"force": force})
        await remote.send("PUT", f"{_PATH}/shares", **self._name(service, group), percent=percent, metadata=pairs)
        return remote.conclude(None)

    @submittable
    async def reset_weights(self, service: str, *, group: str = DEFAULT_GROUP) -> Change[None]:
        """Remove the share. Give all instances their registered weights again, unless none would then get calls."""
        remote = self._session.remote.on({})
        await remote.send("DELETE", f"{_PATH}/weights", **self._name(service, group))
        return remote.conclude(None)

    async def remove_unreachable(self, service: str, ip: str, port: int, *, group: str = DEFAULT_GROUP) -> None:
        """Remove an ephemeral instance whose site cannot be reached."""
        instance = {"ip": ip, "port": port, "ephemeral": True}
        await self._session.remote.send("DELETE", f"{_PATH}/instance", **self._name(service, group), **instance)

    async def history(
        self,
        service: str,
        *,
        group: str = DEFAULT_GROUP,
        ip: str | None = None,
        port: int | None = None,
        since: datetime | None = None,
        limit: int = 100,
    ) -> History:
        """Return when and why the instances of a service, or one of them, have arrived, left or changed."""
        from nacos_core.results.naming import History

        filters = {"ip": ip, "port": port, "since": since or 0, "limit": limit}
        return await self._session.remote.get(f"{_PATH}/history", History, **self._name(service, group), **filters)

    async def callers(self, service: str, *, group: str = DEFAULT_GROUP) -> Callers:
        """Return who subscribes or subscribed to a service, and to what it subscribes."""
        from nacos_core.results.naming import Callers

        found = await self._session.remote.get(f"{_PATH}/callers", Callers, **self._name(service, group))
        is_known = found.is_registered or found.callers or found.callees or found.hidden_count
        if not is_known and not found.missing_members:  # a wrong name must not look like a service that nobody uses
            raise NotFound(f"no service {group}/{service} is known in {self._namespace}")
        return found

    async def dismiss(self, service: str, *, group: str = DEFAULT_GROUP) -> None:
        """Accept a service that is down, degraded or flapping, until its next failure."""
        await self._session.remote.send("DELETE", f"{_PATH}/attention", **self._name(service, group))

    async def drain(
        self,
        ip: str,
        port: int,
        *,
        service: str | None = None,
        group: str | None = None,
        namespace: str | None = None,
        timeout_seconds: float = TIMEOUT_SECONDS_DEFAULT,
        cache_seconds: float | None = None,
    ) -> DrainReport:
        """Take an address offline, and return once all subscribers have acknowledged a list without it.

        Args:
            service, group, namespace: None for all. A service is by default in the namespace of the client.
            cache_seconds: then also wait this long for the caches of callers. None: 35 if a Java client subscribes.

        Raises:
            DrainUnconfirmed: it is not known to be safe to stop the process.
        """
        from nacos_core.client.administration.notes import warn
        from nacos_core.client.answers import decode
        from nacos_core.results.naming import DrainReport

        query = self._name_address(ip, port, service, group, namespace)
        query["timeoutSeconds"] = str(timeout_seconds)
        if cache_seconds is not None:
            query["cacheSeconds"] = str(cache_seconds)
        longest_seconds = timeout_seconds + (JAVA_CACHE_SECONDS if cache_seconds is None else cache_seconds)
        try:
            found = await self._send_drain("POST", query, longest_seconds)
        except ServerRefused as error:
            if not isinstance(error.data, dict):
                raise
            found = error.data
        report = decode(found, DrainReport)
        warn(*report.diagnostics)
        report.warnings = list(map(self._session.remote.reader.render, report.diagnostics))
        if report.problems:
            raise DrainUnconfirmed(report)
        return report

    @one_page
    async def served_only_by(
        self, ip: str, port: int, *, service: str | None = None, group: str | None = None, namespace: str | None = None
    ) -> Sequence[Key]:
        """Iterate over namespace, group and name of the services that this ``drain`` would leave without instances."""
        if service is None:
            keys = [key for key in await self._find_services_at(ip, port, namespace) if not group or key[1] == group]
        else:
            keys = [
                (self._namespace if namespace is None else namespace_of(namespace), group or DEFAULT_GROUP, service)
            ]
        return [key for key in keys if await self._list_serving(key) == {(ip, port)}]

    async def _find_services_at(self, ip: str, port: int, namespace: str | None) -> Sequence[Key]:
        below = "" if namespace is None else f"/namespaceId/{quote(namespace_of(namespace), safe='')}"
        address = join_address(ip, port)
        found = await self._session.remote.get(f"/nacos/prometheus{below}", list[_Target])
        return sorted({each.service for each in found if address in each.targets})

    async def _list_serving(self, key: Key) -> set[tuple[str, int]]:
        name = {"namespaceId": key[0], "groupName": key[1], "serviceName": key[2]}
        found = await self._session.remote.get(f"{_PATH}/weights", Weights, **name)
        has_standby = found.share is not None and found.share.percent > 0
        serving = (
            it for it in found.instances if it.weight or (has_standby and it.is_withheld and it.registered_weight)
        )
        return {(each.ip, each.port) for each in serving if each.is_up}

    async def undrain(
        self, ip: str, port: int, *, service: str | None = None, group: str | None = None, namespace: str | None = None
    ) -> str:
        """Bring a drained address online again, and return the sentence of the server about it."""
        return str(await self._send_drain("DELETE", self._name_address(ip, port, service, group, namespace), 0))

    async def nearest(self, service: str | None = None, *, group: str = DEFAULT_GROUP) -> NearestRules:
        """Return when clients get only the instances of their own site, for a service or for the whole namespace."""
        from nacos_core.results.naming import NearestRules

        return await self._session.remote.get(f"{_PATH}/nearest", NearestRules, **self._name(service, group))

    async def set_nearest(self, service: str | None = None, *, minimum: int | None, group: str = DEFAULT_GROUP) -> None:
        """List only the own site while ``minimum`` instances serve there. 0 lists all sites; None unsets it."""
        method = "DELETE" if minimum is None else "PUT"
        await self._session.remote.send(method, f"{_PATH}/nearest", minimum=minimum, **self._name(service, group))

    def _name(self, service: str | None, group: str) -> dict[str, str]:
        if service is not None:
            return {"namespaceId": self._namespace, "groupName": group, "serviceName": service}
        if group != DEFAULT_GROUP:
            remedy = t"name a service, or omit {Parameter('group')}"
            raise SettingsError(t"a minimum applies to a service or a whole namespace: {remedy}")
        return {"namespaceId": self._namespace}

    def _name_address(
        self, ip: str, port: int, service: str | None, group: str | None, namespace: str | None
    ) -> dict[str, str]:
        query = {"ip": ip, "port": str(port)} | ({"groupName": group} if group else {})
        if service is not None:
            query |= {"namespaceId": self._namespace, "serviceName": service}
        return query if namespace is None else query | {"namespaceId": namespace_of(namespace)}

    async def _send_drain(self, method: str, query: dict[str, str], wait_seconds: float) -> object:
        remote, seconds = self._session.remote, wait_seconds + _ANSWER_SECONDS
        return await remote.explain(
            remote.admin.request(method, f"{_PATH}/instance/drain", query, read_seconds=seconds)
        )
