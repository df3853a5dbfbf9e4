"""The direct way to the naming, configurations and locks of an embedded node: without a socket or a login."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from math import isfinite
from typing import Final

import trio

from nacos_core._core import ConfigView
from nacos_core.common.latest_value import LatestValue
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, Key, namespace_of
from nacos_core.common.tags import join_tags
from nacos_core.domain.config.contents import read_content
from nacos_core.domain.naming.local import LocalPublications
from nacos_core.domain.naming.model import (
    DEFAULT_CLUSTER,
    Instance,
    Service,
    ServicePage,
    check_address,
    read_service,
    write_instances,
)
from nacos_core.errors import InvalidParameter
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.locks import rules
from nacos_core.features.locks.state import Lock, Locks
from nacos_core.features.naming.commands import DeregisterPersistent, RegisterPersistent
from nacos_core.node.clients import PointsToClient
from nacos_core.node.visits import Visited, awaited, called, watched
from nacos_core.server.feature import Host

_EMBEDDED: Final = "(embedded)"
"""Owner of the locks that the program of a node acquires. No user has this name."""


class Naming(Visited, PointsToClient):
    """Service registration and discovery. Ephemeral instances registered here exist as long as the node."""

    _part = "naming"

    def __init__(self, host: Host) -> None:
        super().__init__()
        self._hub = host.hub
        self._proposer = host.context.writes.proposer("embedded")
        self._pushes = host.context.pushes
        self._wall_clock = host.wall_clock
        self._process_events = host.process_events
        self._publisher = host.hub.naming.open_publisher()
        self._local = LocalPublications()

    @awaited
    async def register(
        self,
        service: str,
        ip: str,
        port: int,
        *,
        namespace: str = DEFAULT_NAMESPACE,
        group: str = DEFAULT_GROUP,
        cluster: str = DEFAULT_CLUSTER,
        weight: float = 1.0,
        healthy: bool = True,
        enabled: bool = True,
        ephemeral: bool = True,
        metadata: Mapping[str, str] | None = None,
    ) -> None:
        """Register an instance. It replaces one with the same address and cluster.

        Raises:
            InvalidParameter: a value is invalid, or the service has instances of the other type.
            NotReady, Overloaded: a persistent instance was not written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        check_address(ip, port)
        if isinstance(weight, bool) or not isinstance(weight, int | float):
            raise InvalidParameter(f"weight must be a number from 0 to 10000, got {weight!r}")
        pairs = dict(metadata or {})
        if not all(isinstance(text, str) for pair in pairs.items() for text in pair):
            raise InvalidParameter(f"metadata must have str keys and str values, got {pairs!r}")
        instance = Instance(
            ip=ip,
            port=port,
            # JSON has no infinity and NaN. -1 is outside the allowed range, so the core refuses it as well.
            weight=weight if isfinite(weight) else -1.0,
            healthy=healthy,
            enabled=enabled,
            ephemeral=ephemeral,
            cluster=cluster,
            metadata=pairs,
        )
        key = (namespace_of(namespace), group, service)
        if ephemeral:
            await trio.lowlevel.checkpoint()
            self._publish(key, self._local.with_instance(key, instance))
        else:
            try:
                self._hub.naming.check_kind(*key, False, self._wall_clock())
            except ValueError as error:
                raise InvalidParameter(str(error)) from None
            await self._proposer.apply(RegisterPersistent(*key, write_instances(instance)))

    @awaited
    async def deregister(
        self,
        service: str,
        ip: str,
        port: int,
        *,
        namespace: str = DEFAULT_NAMESPACE,
        group: str = DEFAULT_GROUP,
        cluster: str = DEFAULT_CLUSTER,
        ephemeral: bool = True,
    ) -> None:
        """Remove an ephemeral instance that was registered here, or any persistent one. It need not exist.

        Raises:
            InvalidParameter: a value is invalid.
            NotReady, Overloaded: a persistent instance was not written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        check_address(ip, port)
        key = (namespace_of(namespace), group, service)
        if ephemeral:
            await trio.lowlevel.checkpoint()
            self._publish(key, self._local.without_instance(key, ip, port, cluster))
        else:
            instance = Instance(ip=ip, port=port, cluster=cluster, ephemeral=False)
            await self._proposer.apply(DeregisterPersistent(*key, write_instances(instance)))

    @called
    def list(
        self,
        service: str,
        *,
        namespace: str = DEFAULT_NAMESPACE,
        group: str = DEFAULT_GROUP,
        clusters: str = "",
        healthy_only: bool = False,
    ) -> Service:
        """Return a service with its instances, as clients see it. An unknown service has no instances.

        Raises:
            InvalidParameter: a name is invalid.
        """
        key = (namespace_of(namespace), group, service)
        try:
            return read_service(self._hub.naming.service_info(*key, clusters, healthy_only, self._wall_clock()))
        except ValueError as error:
            raise InvalidParameter(str(error)) from None

    @called
    def services(
        self, *, namespace: str = DEFAULT_NAMESPACE, group: str = DEFAULT_GROUP, page: int = 1, page_size: int = 1000
    ) -> ServicePage:
        """Return a page of the service names in a group."""
        return ServicePage(*self._hub.naming.list_services(namespace_of(namespace), group, page, page_size))

    @watched
    @asynccontextmanager
    async def subscribe(
        self, service: str, *, namespace: str = DEFAULT_NAMESPACE, group: str = DEFAULT_GROUP
    ) -> AsyncIterator[LatestValue[Service]]:
        """Iterate over the current service, and again after each change.

        A slow consumer skips intermediate values, but always gets the latest one.
        """
        key = (namespace_of(namespace), group, service)
        value = LatestValue(trio.Event, lambda: self.list(service, namespace=namespace, group=group))
        self._pushes.watch("service", key, value, value.notify)
        try:
            yield value
        finally:
            self._pushes.unwatch("service", key, value)

    def close(self) -> None:
        """Remove all ephemeral instances that were registered here."""
        for key in self._local.services():
            self._hub.naming.deregister(self._publisher, *key, self._wall_clock())
            self._local.keep(key, ())

    def _publish(self, key: Key, instances: Sequence[Instance]) -> None:
        try:
            if instances:
                self._hub.naming.register(self._publisher, *key, write_instances(instances), self._wall_clock())
            else:
                self._hub.naming.deregister(self._publisher, *key, self._wall_clock())
        except ValueError as error:
            raise InvalidParameter(str(error)) from None
        self._local.keep(key, instances)
        self._process_events()


class ConfigService(Visited, PointsToClient):
    """Publishes, reads and watches configurations."""

    _part = "config"

    def __init__(self, host: Host) -> None:
        super().__init__()
        self._hub = host.hub
        self._proposer = host.context.writes.proposer("embedded")
        self._pushes = host.context.pushes
        self._forcing_proposer = host.context.writes.proposer("embedded", is_forced=True)
        self._commands = host.context.own(ConfigCommands)

    @awaited
    async def publish(
        self,
        data_id: str,
        content: str | bytes,
        *,
        group: str = DEFAULT_GROUP,
        namespace: str = DEFAULT_NAMESPACE,
        type: str | None = None,
        cas_md5: str = "",
        create_only: bool = False,
        encrypted_data_key: str = "",
        description: str | None = None,
        application: str | None = None,
        tags: str | Sequence[str] | None = None,
        schema: str | None = None,
        values: bool | None = None,
        force: bool = False,
    ) -> str:
        """Publish a configuration, wait until it is durable and visible, and return its md5.

        Omitted attributes keep their value, and an empty text removes it. A new configuration gets the type that
        matches its file extension.

        Args:
            encrypted_data_key: key of content that the caller has encrypted. Readers receive it with the content.
            values: whether the content is a template (docs/reference/values.md). The md5 is then that of the template.
            force: publish a template even if one of its places cannot carry the text of its value.

        Raises:
            InvalidParameter: a value is invalid.
            CasMismatch: ``cas_md5`` is given and differs from the md5 of the current content.
            AlreadyExists: ``create_only`` is set, and the configuration exists.
            NotReady, Overloaded: nothing was written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        attributes = {"description": description, "application": application, "tags": join_tags(tags), "schema": schema}
        command = self._commands.build_publish(
            namespace,
            group,
            data_id,
            read_content(content),
            type,
            attributes | {"values": None if values is None else str(values).lower()},
            cas_md5=cas_md5,
            create_only=create_only,
            encrypted_data_key=encrypted_data_key,
        )
        md5 = await (self._forcing_proposer if force else self._proposer).apply(command)
        assert isinstance(md5, str), "the result of a publication is its md5"
        return md5

    @awaited
    async def remove(self, data_id: str, *, group: str = DEFAULT_GROUP, namespace: str = DEFAULT_NAMESPACE) -> bool:
        """Remove a configuration and its gray releases durably. Return False if it did not exist.

        Raises:
            InvalidParameter: a value is invalid.
            NotReady, Overloaded: nothing was written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        return bool(await self._proposer.apply(self._commands.build_remove(namespace, group, data_id)))

    @called
    def get(self, data_id: str, *, group: str = DEFAULT_GROUP, namespace: str = DEFAULT_NAMESPACE) -> ConfigView | None:
        """Return the current configuration as this node knows it, or None.

        It has the same attributes as the configurations that clients return. A template has its values filled in.
        """
        return self._hub.configs.served(namespace_of(namespace), group, data_id)

    @awaited
    async def get_linearizable(
        self, data_id: str, *, group: str = DEFAULT_GROUP, namespace: str = DEFAULT_NAMESPACE
    ) -> ConfigView | None:
        """Return the current configuration. It includes all writes that any node acknowledged before this call.

        Raises:
            NotReady: no leader could confirm it.
        """
        await self._proposer.confirm()
        return self.get(data_id, group=group, namespace=namespace)

    @watched
    @asynccontextmanager
    async def listen(
        self, data_id: str, *, group: str = DEFAULT_GROUP, namespace: str = DEFAULT_NAMESPACE
    ) -> AsyncIterator[LatestValue[ConfigView | None]]:
        """Iterate over the current configuration, and again after each change. None means that it does not exist.

        A slow consumer skips intermediate values, but always gets the latest one.
        """
        key = (namespace_of(namespace), group, data_id)
        value = LatestValue(trio.Event, lambda: self.get(data_id, group=group, namespace=namespace))
        self._pushes.watch("config", key, value, value.notify)
        try:
            yield value
        finally:
            self._pushes.unwatch("config", key, value)


class LockService(Visited, PointsToClient):
    """Cluster-wide locks. They are not re-entrant. Only the fencing token identifies who acquired a lock."""

    _part = "locks"

    def __init__(self, host: Host) -> None:
        super().__init__()
        self._locks = host.state[Locks]
        self._proposer = host.context.writes.proposer("embedded")
        self._wall_clock = host.context.log_clock

    @awaited
    async def acquire(self, key: str, *, expires_after_ms: int | None = None) -> int | None:
        """Acquire a lock without waiting. Return its fencing token, or None if the lock is held.

        Each token is higher than all earlier ones.

        Args:
            expires_after_ms: time until the lock expires. None and negative values select the default of the protocol.

        Raises:
            InvalidParameter: a value is invalid.
            NotReady, Overloaded: nothing was written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        token = await self._proposer.apply(rules.acquisition(key, rules.MUTEX, expires_after_ms, _EMBEDDED))
        assert isinstance(token, int), "the result of an acquisition is its token"
        return token or None

    @awaited
    async def release(self, key: str, *, token: int | None = None) -> bool:
        """Release a lock. Return False if it was free, or if it has another token.

        Args:
            token: the fencing token of the acquisition. None: release the lock no matter who acquired it.

        Raises:
            InvalidParameter: a value is invalid.
            NotReady, Overloaded: nothing was written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        if token is not None and (isinstance(token, bool) or not isinstance(token, int) or token < 1):
            raise InvalidParameter(f"token must be the result of `acquire`, got {token!r}")
        return bool(await self._proposer.apply(rules.release(key, rules.MUTEX, token or 0)))

    @called
    def holder(self, key: str) -> Lock | None:
        """Return the current lock as this node knows it, or None if it is free or has expired."""
        return self._locks.holder(key, self._wall_clock())
