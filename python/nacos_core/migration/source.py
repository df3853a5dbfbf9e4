"""The source of a migration. A running server is read here; a database or a dump in ``database.py``."""

from collections.abc import AsyncIterator, Iterable
from typing import Protocol

import msgspec

from nacos_core.client.any_server import configs, services
from nacos_core.client.any_server.model import (
    Accounts,
    Config,
    Event,
    Gray,
    Instance,
    Key,
    Listed,
    Namespace,
    Quota,
    Remark,
    Service,
)
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.migration import accounts
from nacos_core.migration.resources import Found, load_resources


class Source(Protocol):
    """A source of a migration."""

    @property
    def kind(self) -> str:
        """Return a short description for reports."""

    @property
    def hidden(self) -> frozenset[str]:
        """Return the attributes of configurations that this source does not tell."""

    @property
    def has_services(self) -> bool:
        """Return whether the source knows services."""

    @property
    def is_partial(self) -> bool:
        """Return whether the source is only a selection from a server."""

    async def namespaces(self) -> list[Namespace]:
        """Return all namespaces that the source lists."""

    async def remarks(self) -> list[Remark]:
        """Return remarks on data that the source cannot supply."""

    def list_configs(self, namespace: str) -> AsyncIterator[dict[Key, Listed]]:
        """Yield the configurations of a namespace in parts."""

    async def load_configs(self, namespace: str, listed: dict[Key, Listed]) -> list[Config]:
        """Return these configurations with all attributes."""

    async def has_config(self, namespace: str, key: Key) -> bool:
        """Return whether a configuration exists now."""

    async def load_grays(self, namespace: str, keys: Iterable[Key]) -> list[Gray]:
        """Return the gray releases of these configurations."""

    async def load_history(self, namespace: str, key: Key, count: int) -> list[Event]:
        """Return up to ``count`` earlier versions of a configuration, oldest first."""

    async def load_quotas(self, namespaces: Iterable[str]) -> list[Quota]:
        """Return the quotas that differ from the default."""

    def services(self, namespace: str) -> AsyncIterator[list[tuple[Service, list[Instance]]]]:
        """Yield the services with their instances of both kinds in parts."""

    async def resources(self, namespace: str) -> Found:
        """Return the resources of the AI registry, and remarks about those that cannot be read."""

    async def accounts(self) -> Accounts:
        """Return users, roles and permissions."""


class RunningServer:
    """A running server as a source."""

    has_services = True
    is_partial = False

    def __init__(self, server: AnyServer) -> None:
        self.server = server
        self.kind = server.kind
        self.hidden = hidden_attributes(server)
        self.server_ids: dict[str, set[str] | None] = {}
        """By namespace, once ``resources`` has read it: see ``load_resources``."""

    async def namespaces(self) -> list[Namespace]:
        """Return the namespaces that were created. Clients can use others, too."""
        return await self.server.namespaces()

    async def remarks(self) -> list[Remark]:
        """Return nothing: a server shows such things only while it is read."""
        return []

    def list_configs(self, namespace: str) -> AsyncIterator[dict[Key, Listed]]:
        """Yield the configurations of a namespace in parts."""
        return configs.list_configs(self.server, namespace)

    async def load_configs(self, namespace: str, listed: dict[Key, Listed]) -> list[Config]:
        """Return these configurations with all attributes."""
        return await configs.load_configs(self.server, namespace, listed)

    async def has_config(self, namespace: str, key: Key) -> bool:
        """Return whether a configuration exists now."""
        return await configs.get_config(self.server, namespace, key) is not None

    async def load_grays(self, namespace: str, keys: Iterable[Key]) -> list[Gray]:
        """Return the gray releases of these configurations."""
        return await configs.load_grays(self.server, namespace, keys)

    async def load_history(self, namespace: str, key: Key, count: int) -> list[Event]:
        """Return up to ``count`` earlier versions of a configuration, oldest first."""
        return await configs.load_history(self.server, namespace, key, count)

    async def load_quotas(self, namespaces: Iterable[str]) -> list[Quota]:
        """Return the quotas that differ from the default."""
        return await configs.load_quotas(self.server, namespaces)

    async def services(self, namespace: str) -> AsyncIterator[list[tuple[Service, list[Instance]]]]:
        """Yield the services with their instances of both kinds in parts."""

        async def load(key: Key) -> tuple[Service, list[Instance]] | None:
            service = await services.get_service(self.server, namespace, key)
            if service is None:
                return None
            has_instances = service.clusters or self.server.is_rnacos
            instances = await services.list_instances(self.server, namespace, key) if has_instances else []
            own = [each for each in instances if not services.is_copy(each)]
            if not all(each.ephemeral for each in own):  # version 1 does not tell the kind of a service
                service = msgspec.structs.replace(service, ephemeral=False)
            return service, own

        async for keys in services.list_services(self.server, namespace):
            yield [each for each in await run_all(load, keys) if each is not None]

    async def resources(self, namespace: str) -> Found:
        """Return the resources of the AI registry that the user sees."""
        found, self.server_ids[namespace] = await load_resources(self.server, namespace)
        return found

    async def accounts(self) -> Accounts:
        """Return users, roles and permissions."""
        return await accounts.load_accounts(self.server)


def hidden_attributes(server: AnyServer) -> frozenset[str]:
    """Return the attributes that a server accepts but does not tell."""
    if server.is_rnacos:
        return frozenset(("type", *ATTRIBUTES, "encrypted_data_key")) - {"values"}
    is_nacos_3 = server.version == 3 and not server.is_own
    unshown = (field for field, each in ATTRIBUTES.items() if each.shown == "never")
    return frozenset(("schema", *unshown) if is_nacos_3 else ())  # only late releases tell the schema
