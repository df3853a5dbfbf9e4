"""Service discovery over gRPC: register, list and subscribe."""

import logging
import random
from collections.abc import AsyncIterator, Awaitable, Callable, Hashable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from functools import partial
from typing import Final

import anyio
import msgspec

from nacos_core import limits
from nacos_core.client.cache import Cache
from nacos_core.client.choice import EMPTY, Pool, check_metadata, pool_of
from nacos_core.client.errors import AccessDenied, ServerRefused, Unreachable
from nacos_core.client.outages import lengthen_pause
from nacos_core.client.own_writes import OwnWrites
from nacos_core.client.services import ServiceName, ServiceWatches
from nacos_core.client.session import NO_HANDLER, Connected, GrpcResponse, Requests, Session
from nacos_core.common.latest_value import LatestValue
from nacos_core.common.names import DEFAULT_GROUP, Key
from nacos_core.domain.config.reports import ABILITY
from nacos_core.domain.naming.local import LocalPublications
from nacos_core.domain.naming.model import DEFAULT_CLUSTER, Instance, Service, ServicePage
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.clock import monotonic_seconds

_logger = logging.getLogger(__name__)

_CACHE: Final = "naming"
_SELECTED_COUNT_MAX: Final = 500
"""Number of services to which ``select_one`` stays subscribed. A further one replaces the least recently used."""
_NO_BATCHES: Final = (
    "this server takes only one ephemeral instance of a service from each client: several need Nacos 2.1.1 or newer. "
    "Open a client for each instance"
)
_CLOSING_SECONDS: Final = 1.0
"""Time for the deregistrations of a client that closes."""
_RETURN_SECONDS: Final = 30.0
"""Time after a new connection in which an empty list may only mean that the providers have not reconnected yet."""


class _ServiceResponse(GrpcResponse, rename="camel"):
    service_info: Service


class _ServiceListResponse(GrpcResponse, rename="camel"):
    count: int = 0
    service_names: tuple[str, ...] = ()


class _Pushed(msgspec.Struct, rename="camel"):
    service_info: Service


class _Subscribed:
    def __init__(self) -> None:
        self.service: Service | None = None
        """None: no response has arrived yet."""
        self.connection_number = 0
        """The connection that delivered ``service``. The times of different servers cannot be compared."""
        self.values: list[LatestValue[Service]] = []
        self.is_saved = False
        """The cache has had a state of this subscription."""
        self.writes_count = 0
        """Number of changes that this client has made to the service."""
        self.seen_writes_count = 0
        """Number of these changes that ``service`` certainly contains. Their push may take a moment."""
        self.by_clusters: dict[str, Service] = {}
        """Responses for some clusters since the last change. The server applies the protection threshold to each."""
        self.awaited: tuple[Service, float] | None = None
        """The state before a new connection that has listed no instances yet, and the time until which it counts."""
        self.pools: dict[str, tuple[Service, Pool]] = {}

    def pool_of(self, service: Service, clusters: str = "") -> Pool:
        """Return the usable instances of a state. They are scanned once for each state."""
        known = self.pools.get(clusters)
        if known is None or known[0] is not service:
            known = self.pools[clusters] = service, pool_of(service)
        return known[1]


class NamingClient:
    """The services of a namespace. ``run`` restores registrations and subscriptions after each new connection."""

    def __init__(self, session: Session, cache: Cache, namespace: str, rng: random.Random) -> None:
        self._session = session
        self._requests: Requests = session
        self._cache = cache
        self._namespace = namespace
        self._rng = rng
        self._registered = LocalPublications()
        self._subscribed: dict[Key, _Subscribed] = {}
        self._selected: dict[Key, None] = {}
        """The subscriptions of ``select_one``, the least recently used first."""
        self._lock = anyio.Lock()
        self._moved_to = 0
        """Number of the connection over which all instances were registered before the session changed to it."""
        self._has_crashed = False
        self._has_unsent = False
        """Some instances wait for their first registration."""
        self._idle = anyio.CancelScope()
        """Cancelled to wake ``run``."""
        self._to_save: dict[Key, Service] = {}
        self._has_pushes = anyio.Event()
        self._own_writes = OwnWrites[Service](session)
        self.watches = ServiceWatches(session, namespace, self._all_names)

    def __repr__(self) -> str:
        return f"<nacos_core.client.NamingClient namespace={self._namespace!r}>"

    async def register(
        self,
        service: str,
        ip: str,
        port: int,
        *,
        group: str = DEFAULT_GROUP,
        cluster: str = DEFAULT_CLUSTER,
        weight: float = 1.0,
        healthy: bool = True,
        enabled: bool = True,
        ephemeral: bool = True,
        metadata: Mapping[str, str] | None = None,
        or_later: bool = False,
    ) -> None:
        """Register an instance. It replaces an instance with the same address and cluster.

        An ephemeral instance stays registered while this client is open, even if servers fail.

        Args:
            or_later: if no server responds, return without an error, and register as soon as one does. Only for
                ephemeral instances.

        Raises:
            SettingsError: an argument has the wrong type.
            Unreachable: no server responds; the instance is not registered.
            OutcomeUnknown: the request for a persistent instance was sent but not confirmed.
            ServerRefused: the server refused the request.
        """
        instance = Instance(
            ip=ip,
            port=port,
            weight=weight,
            healthy=healthy,
            enabled=enabled,
            ephemeral=ephemeral,
            cluster=cluster,
            metadata=dict(metadata or {}),
        )
        if ephemeral:
            await self._add((self._namespace, group, service), [instance], or_later)
        elif or_later:
            raise SettingsError("or_later is only for ephemeral instances")
        else:
            check_types(instance)
            await self._persist("registerInstance", service, group, instance)

    async def register_batch(self, service: str, instances: Sequence[Instance], *, group: str = DEFAULT_GROUP) -> None:
        """Register several ephemeral instances of a service in one request. Instances registered earlier remain.

        Raises:
            SettingsError, Unreachable, ServerRefused: as ``register``; no instance is registered.
        """
        await self._add((self._namespace, group, service), instances, False)

    async def _add(self, key: Key, instances: Sequence[Instance], or_later: bool) -> None:
        for instance in instances:
            check_types(instance)

        async def send() -> None:
            async with self._lock:
                whole = self._registered.with_instances(key, instances)
                await self._publish(key, whole)
                self._expect(key, instances, is_removal=False)
                self._registered.keep(key, whole)

        try:
            await self._session.keep_trying(send, is_needed=not or_later)
        except Unreachable as error:
            if not or_later:
                raise
            async with self._lock:
                self._registered.keep(key, self._registered.with_instances(key, instances))
            _logger.warning("will register with service %s as soon as a server responds: %s", key[2], error)
            self._session.outages.lose([self], error, None)
            self._has_unsent = True
            self._idle.cancel()

    async def deregister(
        self,
        service: str,
        ip: str,
        port: int,
        *,
        group: str = DEFAULT_GROUP,
        cluster: str = DEFAULT_CLUSTER,
        ephemeral: bool = True,
    ) -> None:
        """Remove an instance that this client registered, or any persistent instance.

        Raises:
            Unreachable: no server responds. An ephemeral instance then disappears when the lost connection expires.
            OutcomeUnknown: the request for a persistent instance was sent but not confirmed.
            ServerRefused: the server refused the request.
        """
        instance = Instance(ip=ip, port=port, cluster=cluster, ephemeral=ephemeral)
        if not ephemeral:
            await self._persist("deregisterInstance", service, group, instance)
            return
        key = (self._namespace, group, service)
        async with self._lock:
            count = len(self._registered.of(key))
            rest = self._registered.without_instance(key, ip, port, cluster)
            self._registered.keep(key, rest)
            if rest:
                await self._publish(key, rest)
            else:
                await self._change("InstanceRequest", key, {"type": "deregisterInstance", "instance": instance})
            if len(rest) < count:
                self._expect(key, [instance], is_removal=True)

    async def _deregister_all(self) -> None:
        """Remove the ephemeral instances before the connection closes, so that the server sees a planned stop."""
        keeps_reasons = self._session.find_connection(ABILITY) is not None  # Nacos does not
        if not self._registered.services() or not keeps_reasons or self._has_crashed:
            return
        with anyio.move_on_after(_CLOSING_SECONDS, shield=True), suppress(NacosCoreError):
            async with self._lock:
                for key in tuple(self._registered.services()):
                    fields: dict[str, object] = {"type": "deregisterInstance", "instance": self._registered.of(key)[0]}
                    self._registered.keep(key, [])
                    await self._change("InstanceRequest", key, fields)  # it removes a whole batch

    def _note_end(self, error: BaseException | None) -> None:
        """Take the exception that ends the program. After a failure, the server must see its instances fail."""
        self._has_crashed |= isinstance(error, Exception) or (isinstance(error, SystemExit) and bool(error.code))

    async def list(
        self, service: str, *, group: str = DEFAULT_GROUP, clusters: str = "", healthy_only: bool = False
    ) -> Service:
        """Return the enabled instances of a service. If no server responds, return the last known ones.

        An unknown service has no instances.

        Args:
            clusters: names separated by commas; empty: all.

        Raises:
            Unreachable: no server responds, and the service is neither subscribed to nor in the cache.
            ServerRefused: the server refused the request.
        """
        key = (self._namespace, group, service)

        async def recall() -> Service | None:
            known = await self._recall(key)
            if known is None:
                return None
            return msgspec.structs.replace(_filter_instances(known, clusters, healthy_only), is_stale=True)

        query = partial(self._query, key, clusters, healthy_only)
        ask = query if clusters or healthy_only else partial(self._own_writes.read, key, query)
        if (found := await self._session.keep_trying(ask, recall)).is_stale:
            return found
        if not clusters and not healthy_only:
            await self._cache.save(_CACHE, key, found)
        elif self._cache.is_on and key not in self._subscribed:  # the cache has whole services, for any later filter
            with suppress(Unreachable, ServerRefused):
                await self._cache.save(_CACHE, key, await self._query(key, "", False))
        return found

    async def services(self, *, group: str = DEFAULT_GROUP, page: int = 1, page_size: int = 1000) -> ServicePage:
        """Return the names of the services of a group.

        Raises:
            Unreachable, ServerRefused: as ``list``; service names are not cached.
        """
        fields = self._names((self._namespace, group, "")) | {"pageNo": page, "pageSize": page_size, "selector": ""}
        ask = partial(self._requests.request, "ServiceListRequest", fields, _ServiceListResponse)
        listed = await self._session.keep_trying(ask)
        return ServicePage(listed.count, list(listed.service_names))

    async def select_one(
        self, service: str, *, group: str = DEFAULT_GROUP, clusters: str = "", metadata: Mapping[str, str] | None = None
    ) -> Instance | None:
        """Return a random healthy and enabled instance, weighted by ``weight``; None if there is none.

        The first call subscribes to the service. Later calls choose from the pushed instances, so they need no request
        and go on working while no server responds. They see a change by this client at once, and a change by another
        one after its push.

        Args:
            metadata: choose only among instances with all these pairs, also if they name a version with a share of 0.

        Raises:
            Unreachable, ServerRefused: as ``list``, if the instances are not known yet.
        """
        wanted = check_metadata(metadata)
        return (await self._find_usable(service, group, clusters)).having(wanted).choose(self._rng)

    def _peek_usable(self, service: str, group: str) -> Pool:
        """Return the instances for calls by service name, if pushes tell. Any thread may call this."""
        key = (self._namespace, group, service)
        if key not in self._selected or (subscribed := self._subscribed.get(key)) is None:
            return EMPTY
        known, awaited = subscribed.service, subscribed.awaited
        if awaited is not None and monotonic_seconds() < awaited[1]:
            known = awaited[0]
        elif subscribed.seen_writes_count < subscribed.writes_count:
            return EMPTY
        return EMPTY if known is None else subscribed.pool_of(known)

    async def _find_usable(self, service: str, group: str, clusters: str = "") -> Pool:
        key = (self._namespace, group, service)
        subscribed = self._subscribed.setdefault(key, _Subscribed())
        self._selected.pop(key, None)
        self._selected[key] = None
        try:
            return await self._find_candidates(key, subscribed, clusters)
        finally:
            if subscribed.service is None and self._subscribed.get(key) is subscribed:
                self._selected.pop(key, None)
                if not subscribed.values:
                    del self._subscribed[key]

    async def _find_candidates(self, key: Key, subscribed: _Subscribed, clusters: str) -> Pool:
        """Return the instances from which ``select_one`` chooses. Ask the server only if pushes do not tell.

        Queries include unhealthy instances, because servers apply the protection threshold only to such lists.
        """
        is_new = subscribed.service is None
        if is_new:
            try:
                await self._begin(key, subscribed)
            except AccessDenied:
                raise
            except ServerRefused:  # a server that limits subscriptions may still answer queries
                return pool_of(await self.list(key[2], group=key[1], clusters=clusters))
            await self._keep_selected(key, subscribed)
        try:
            if self._session.server is not None:
                if _current_service(subscribed).is_stale or subscribed.seen_writes_count < subscribed.writes_count:
                    await self._catch_up(key, subscribed)
                responses = subscribed.by_clusters  # a change during the request replaces this dict
                known = responses.get(clusters) if clusters else subscribed.service
                # An instance may have come before its push.
                if known is None or not (is_new or subscribed.pool_of(known, clusters)):
                    known = responses[clusters] = await self._query(key, clusters, False)
                return subscribed.pool_of(known, clusters)
        except AccessDenied:
            raise
        except (Unreachable, ServerRefused) as error:
            _logger.info("choosing from the last known instances of service %s: %s", key[2], error)
        if known := subscribed.by_clusters.get(clusters):
            return subscribed.pool_of(known, clusters)
        return subscribed.pool_of(_current_service(subscribed)).in_clusters(_split_clusters(clusters))

    async def _keep_selected(self, key: Key, subscribed: _Subscribed) -> None:
        """Keep a new subscription of ``select_one``, and end the oldest ones above the limit."""
        self._subscribed.setdefault(key, subscribed)  # a concurrent call that failed may have removed it
        self._selected[key] = None
        while len(self._selected) > _SELECTED_COUNT_MAX:
            oldest = next(iter(self._selected))
            del self._selected[oldest]
            await self._release(oldest, self._subscribed[oldest])

    @asynccontextmanager
    async def subscribe(self, service: str, *, group: str = DEFAULT_GROUP) -> AsyncIterator[LatestValue[Service]]:
        """Iterate inside the block over the service: its current state, then the latest after each change.

        A slow consumer skips intermediate states. Changes made while no server is reachable are reported after the next
        connection.

        Raises:
            Unreachable, ServerRefused: as ``list``, on entering the block.
        """
        key = (self._namespace, group, service)
        # Register the subscription before the request: the first push may arrive together with the response.
        subscribed = self._subscribed.setdefault(key, _Subscribed())
        value = LatestValue(anyio.Event, lambda: _current_service(subscribed))
        subscribed.values.append(value)
        try:
            await self._begin(key, subscribed)
            yield value
        finally:
            subscribed.values.remove(value)
            await self._release(key, subscribed)

    def watch(
        self, pattern: str = "*", *, group: str = DEFAULT_GROUP
    ) -> AbstractAsyncContextManager[LatestValue[frozenset[ServiceName]]]:
        """Iterate inside the block over the existing services: the current set, then the latest after each change.

        A slow consumer skips intermediate sets. If a server does not support fuzzy watch, or reaches its limit for it,
        the client polls the list of services instead.

        Args:
            pattern, group: names, or parts of names with ``*`` before, after, or on both sides. Polling requires an
                exact group.

        Raises:
            SettingsError: a pattern is invalid.
            Unreachable, ServerRefused: as ``services``, on entering the block.
        """
        return self.watches.watch(pattern, group)

    async def _all_names(self, group: str) -> Sequence[str]:
        names: Sequence[str] = ()
        number = 1
        while (page := await self.services(group=group, page=number)).names:
            names = (*names, *page.names)
            if len(names) >= page.count:
                break
            number += 1
        return names

    def pushed(self, body: bytes) -> None:
        """Handle a push with the new state of a service."""
        found = msgspec.json.decode(body, type=_Pushed).service_info
        key = (self._namespace, found.group, found.name.rpartition("@@")[2])
        if (subscribed := self._subscribed.get(key)) and self._update(subscribed, found):
            self._to_save[key] = found
            self._has_pushes.set()

    async def run(self) -> None:
        """Restore registrations and subscriptions after each new connection, and refresh subscriptions regularly."""
        number, pause_seconds = 0, 0.0
        while True:
            is_new = False
            if self._has_unsent:
                number, self._moved_to, self._has_unsent = 0, 0, False
            with anyio.move_on_after(limits.CLIENT_REFRESH_SECONDS) as self._idle:
                number, is_new = await self._session.connected_after(number), True
            if self._has_unsent:
                continue
            refused_count = 0
            if is_new and number != self._moved_to:
                for key in self._registered.services():
                    refused_count += not await self._try_restore(self._register_again, key)
            for key in tuple(self._subscribed):
                refused_count += not await self._try_restore(self._subscribe_again, key)
            if refused_count:
                pause_seconds = lengthen_pause(pause_seconds)
                with anyio.move_on_after(pause_seconds):
                    await self._session.connected_after(number)
                number = 0
            elif not self._has_unsent:
                pause_seconds = 0.0
                self._session.outages.regain(self)

    def _list_parts(self) -> Sequence[Hashable]:
        """Return the parts that need a connection. The registrations and subscriptions count as one."""
        is_used = self._registered.services() or any(each.service is not None for each in self._subscribed.values())
        return [self] if is_used else []

    async def _renew_subscriptions(self) -> None:
        for key in tuple(self._subscribed):
            await self._subscribe_again(key)

    def _list_pending(self) -> Sequence[str]:
        """Return the services whose latest instances the program is still handling."""
        return [
            f"the service {key[2]}"
            for key, subscribed in self._subscribed.items()
            if any(each.is_pending for each in subscribed.values)
        ]

    async def run_saving(self) -> None:
        """Save pushed services to the cache, forever."""
        while True:
            await self._has_pushes.wait()
            self._has_pushes = anyio.Event()
            while self._to_save:
                key, service = self._to_save.popitem()
                await self._cache.save(_CACHE, key, service)

    async def _try_restore(self, restore: Callable[[Key], Awaitable[None]], key: Key) -> bool:
        try:
            await restore(key)
        except NacosCoreError as error:
            self._session.outages.lose(self._list_parts(), error, f"the service {key[2]}")
            return False
        return True

    async def _register_again(self, key: Key) -> None:
        async with self._lock:
            if instances := self._registered.of(key):
                await self._publish(key, instances)

    async def _subscribe_again(self, key: Key) -> None:
        if (subscribed := self._subscribed.get(key)) is None:
            return
        try:
            await self._subscribe(key, subscribed)
        except AccessDenied:
            if subscribed.values:
                raise
            self._selected.pop(key, None)  # the next ``select_one`` reports the error
            await self._release(key, subscribed)

    @asynccontextmanager
    async def register_before_move(self, target: Connected) -> AsyncIterator[None]:
        """Register all instances over another connection. They do not change until the block ends.

        Raises:
            ClientError: an instance was not registered.
        """
        async with self._lock:
            for key in self._registered.services():
                await self._publish(key, self._registered.of(key), at=target)
            self._moved_to = target.number
            yield

    async def _publish(self, key: Key, instances: Sequence[Instance], at: Connected | None = None) -> None:
        """Send all instances of a service. A connection has one publication per service: an instance or a batch."""
        fields: dict[str, object]
        if len(instances) == 1:
            type, fields = "InstanceRequest", {"type": "registerInstance", "instance": instances[0]}
        else:
            type, fields = "BatchInstanceRequest", {"type": "batchRegisterInstance", "instances": instances}
        await self._change(type, key, fields, at)

    async def _change(self, type: str, key: Key, fields: dict[str, object], at: Connected | None = None) -> None:
        """Change the instances of this client, also at the servers that it has just left."""
        fields = self._names(key) | fields
        if not at:
            for previous in tuple(self._session.previous):
                with suppress(NacosCoreError):  # that server removes the instances when the connection ends
                    await self._session.request(type, fields, GrpcResponse, at=previous)
        await self._write(type, key, fields, at)

    async def _persist(self, type: str, service: str, group: str, instance: Instance) -> None:
        key = (self._namespace, group, service)
        fields = self._names(key) | {"type": type, "instance": instance}
        await self._session.keep_trying(partial(self._write, "PersistentInstanceRequest", key, fields))
        self._expect(key, [instance], is_removal=type == "deregisterInstance")

    def _expect(self, key: Key, instances: Sequence[Instance], *, is_removal: bool) -> None:
        for each in instances:
            is_shown = partial(_lacks if is_removal or not each.enabled else _has, each)
            self._own_writes.note(key, is_shown, (each.ip, each.port, each.cluster))

    async def _write(self, type: str, key: Key, fields: dict[str, object], at: Connected | None = None) -> None:
        try:  # others may have changed a persistent instance since, but an ephemeral one belongs to this client
            is_repeatable = type != "PersistentInstanceRequest"
            await self._session.request(type, fields, GrpcResponse, is_repeatable=is_repeatable, at=at)
        except ServerRefused as error:
            if error.code == NO_HANDLER and type == "BatchInstanceRequest":
                raise ServerRefused(_NO_BATCHES, error.code) from None
            if error.code != NO_HANDLER or type != "PersistentInstanceRequest":
                raise
            from nacos_core.client.http.fallback import change_instance  # only Nacos before 2.3 needs it

            await change_instance(self._session.remote.admin, msgspec.to_builtins(fields))
        finally:  # a request that has failed may have been applied, too
            if subscribed := self._subscribed.get(key):
                subscribed.writes_count += 1
                subscribed.by_clusters = {}

    async def _query(self, key: Key, clusters: str, healthy_only: bool) -> Service:
        fields = self._names(key) | {"cluster": clusters, "healthyOnly": healthy_only, "udpPort": 0}
        return (await self._session.request("ServiceQueryRequest", fields, _ServiceResponse)).service_info

    async def _catch_up(self, key: Key, subscribed: _Subscribed) -> None:
        """Subscribe, and wait until the instances show the changes of this client."""
        writes_count = subscribed.writes_count
        await self._own_writes.read(key, partial(self._subscribe, key, subscribed))
        subscribed.seen_writes_count = max(subscribed.seen_writes_count, writes_count)

    async def _subscribe(self, key: Key, subscribed: _Subscribed) -> Service:
        fields = self._names(key) | {"subscribe": True, "clusters": ""}
        found = (await self._session.request("SubscribeServiceRequest", fields, _ServiceResponse)).service_info
        is_changed = self._update(subscribed, found)
        if is_changed or not subscribed.is_saved:  # now, because a short program may end right after its first call
            subscribed.is_saved = True
            self._to_save.pop(key, None)
            await self._cache.save(_CACHE, key, subscribed.service)
        return _current_service(subscribed)

    async def _begin(self, key: Key, subscribed: _Subscribed) -> None:
        """Subscribe, or start with the last known instances."""

        async def ask() -> Service:
            await self._catch_up(key, subscribed)
            return _current_service(subscribed)

        known = await self._session.keep_trying(ask, partial(self._recall, key))
        if subscribed.service is None:
            subscribed.service = msgspec.structs.replace(known, is_stale=True)

    async def _recall(self, key: Key) -> Service | None:
        """Return the last known state of a service: that of its subscription, or else that of the cache."""
        subscribed = self._subscribed.get(key)
        if subscribed is not None and subscribed.service is not None:
            return subscribed.service
        return await self._cache.load(_CACHE, key, Service)

    async def _release(self, key: Key, subscribed: _Subscribed) -> None:
        """End a subscription unless a ``subscribe`` block or ``select_one`` still uses it."""
        if not subscribed.values and key not in self._selected and self._subscribed.get(key) is subscribed:
            del self._subscribed[key]
            await self._unsubscribe(key)

    async def _unsubscribe(self, key: Key) -> None:
        if self._session.server is None:
            return
        fields = self._names(key) | {"subscribe": False, "clusters": ""}
        try:
            await self._session.request("SubscribeServiceRequest", fields, _ServiceResponse)
        except NacosCoreError as error:  # the subscription ends with the connection anyway
            _logger.info("cannot unsubscribe from service %s: %s", key[2], error)

    def _update(self, subscribed: _Subscribed, found: Service) -> bool:
        """Take the state of a push or a response. Return whether the instances have changed."""
        known, number = subscribed.service, self._session.connection_number
        is_comparable = known is not None and not known.is_stale and subscribed.connection_number == number
        if known is not None and is_comparable and found.last_ref_time < known.last_ref_time:
            return False  # a newer push arrived earlier (protocol/grpc.md section 5)
        if found.hosts or found.withheld:
            subscribed.awaited = None
        elif known is not None and known.hosts and not is_comparable:
            subscribed.awaited = (known, monotonic_seconds() + _RETURN_SECONDS)
        subscribed.service, subscribed.connection_number, subscribed.by_clusters = found, number, {}
        subscribed.pools = {}
        if known is None:
            return True
        is_changed = any(getattr(found, it) != getattr(known, it) for it in ("hosts", "share", "withheld", "is_stale"))
        if is_changed:
            for value in subscribed.values:
                value.notify()
        return is_changed

    def _names(self, key: Key) -> dict[str, object]:
        namespace, group, service = key
        return {"module": "naming", "namespace": namespace, "groupName": group, "serviceName": service}


def check_types(instance: Instance) -> None:
    """Check the types of the fields, for example of a port read from the environment. Servers report this unclearly."""
    try:
        msgspec.convert(msgspec.to_builtins(instance), Instance)
    except msgspec.ValidationError as error:
        raise SettingsError(f"invalid instance: {error}") from None


def _find_listed(instance: Instance, service: Service) -> list[Instance]:
    place = instance.ip, instance.port, instance.cluster
    return [each for each in service.hosts if (each.ip, each.port, each.cluster) == place]


def _lacks(instance: Instance, service: Service) -> bool:
    return not _find_listed(instance, service)


def _has(instance: Instance, service: Service) -> bool:
    return any(
        (each.weight, each.healthy) == (instance.weight, instance.healthy)
        and each.metadata.items() >= instance.metadata.items()
        for each in _find_listed(instance, service)
    )


def _split_clusters(clusters: str) -> frozenset[str]:
    return frozenset(name for part in clusters.split(",") if (name := part.strip()))


def _current_service(subscribed: _Subscribed) -> Service:
    assert subscribed.service is not None, "subscribe() sets the first state before it yields"
    return subscribed.service


def _filter_instances(service: Service, clusters: str, healthy_only: bool) -> Service:
    """Filter a cached service like a server would."""
    wanted = _split_clusters(clusters)
    hosts, withheld = (
        tuple(each for each in part if (not wanted or each.cluster in wanted) and (each.healthy or not healthy_only))
        for part in (service.hosts, service.withheld)
    )
    return msgspec.structs.replace(service, clusters=clusters, hosts=hosts, withheld=withheld)
