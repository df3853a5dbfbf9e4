"""Commands for the services that hold the fixed (DIRECT) addresses of MCP servers."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core.domain.ai.rules import ENDPOINTS_GROUP, Reason, Refused, endpoints_service_name
from nacos_core.domain.naming.model import DEFAULT_CLUSTER, Instance, write_instances
from nacos_core.features.ai.documents import ServiceRef, Specification
from nacos_core.features.ai.release import Endpoint
from nacos_core.features.config.commands import RemoveConfig
from nacos_core.features.naming.changes import (
    Cluster,
    CreateService,
    DeleteService,
    HealthChecker,
    Selector,
    UpdateCluster,
    write_change,
)
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent, RegisterPersistent

if TYPE_CHECKING:
    from nacos_core._core import Hub

Other: TypeAlias = RemoveConfig | ChangeMetadata | RegisterPersistent | DeregisterPersistent

_DIRECT: Final = {"__nacos.ai.mcp.service__": "true"}
"""Metadata of the services that this module creates for the address of a server."""
_UNCHECKED: Final = Cluster(HealthChecker("NONE"), 80, True, {})


class _Service(msgspec.Struct):
    metadata: dict[str, str]


_read_service = msgspec.json.Decoder(_Service).decode
_read_instances = msgspec.json.Decoder(list[Instance]).decode


class Addresses:
    """Builder of the commands.

    Args:
        hub: provides the current state.
    """

    def __init__(self, hub: Hub) -> None:
        self._hub = hub

    def change(
        self, namespace: str, rest: Iterable[Specification], before: Specification | None, now: Endpoint | None
    ) -> Iterator[Other]:
        """Yield the commands that create, update or remove the service for the address of a version.

        A version may refer to any service as its endpoints. Only a service that this module created for this server
        is removed, once no version refers to it.

        Args:
            rest: the other versions, which stay.
        """
        own = None if before is None else self._find_own_service(namespace, before)
        is_kept = now is not None and (now.group, now.service) == (ENDPOINTS_GROUP, own)
        if own is not None and not is_kept and all(_referred_service(each) != own for each in rest):
            yield from self._deregister(namespace, own, self._list_others(namespace, own, None))
            yield ChangeMetadata(namespace, ENDPOINTS_GROUP, own, write_change(DeleteService()))
        if now is None or now.address is None:
            return
        from nacos_core._core import Naming  # commands load this module without the core

        key, address = (namespace, now.group, now.service), now.address
        instance = write_instances(Instance(ip=address[0], port=address[1], ephemeral=False))
        try:
            Naming.check_persistent(*key, instance)
        except ValueError as error:
            raise Refused(Reason.INVALID, str(error)) from None
        others = self._list_others(namespace, now.service, address)
        if is_kept:
            yield from self._deregister(namespace, now.service, others)
        elif others:
            found = f"service `{now.service}` of group {now.group} has the instance {others[0].ip}:{others[0].port}"
            text = f"{found}, which does not belong to this version: deregister it, or refer to the service with REF"
            raise Refused(Reason.EXISTS, text)
        else:
            yield ChangeMetadata(*key, write_change(CreateService(False, 0.0, _DIRECT, Selector("none"))))
            yield ChangeMetadata(*key, write_change(UpdateCluster(DEFAULT_CLUSTER, _UNCHECKED)))
        yield RegisterPersistent(*key, instance)

    def _find_own_service(self, namespace: str, stored: Specification) -> str | None:
        """Return the name of the service that a version refers to, if it was created for an address of its server."""
        name = _referred_service(stored)
        if not name.startswith(endpoints_service_name(stored.name, "")):
            return None
        found = self._hub.naming.service_detail(namespace, ENDPOINTS_GROUP, name)
        return name if found is not None and _read_service(found).metadata.items() >= _DIRECT.items() else None

    def _list_others(self, namespace: str, service: str, address: tuple[str, int] | None) -> list[Instance]:
        """Return the persistent instances of a service, except the one at ``address``."""
        instances = _read_instances(self._hub.naming.all_instances(namespace, ENDPOINTS_GROUP, service))
        return [each for each in instances if not each.ephemeral and (each.ip, each.port) != address]

    def _deregister(self, namespace: str, service: str, instances: list[Instance]) -> list[Other]:
        return [DeregisterPersistent(namespace, ENDPOINTS_GROUP, service, write_instances(each)) for each in instances]


def _referred_service(stored: Specification) -> str:
    """Return the name of the service with the endpoints of a version; empty unless it is in ``ENDPOINTS_GROUP``."""
    ref = stored.remote.service_ref or ServiceRef()
    return (ref.service_name or "") if ref.group_name == ENDPOINTS_GROUP else ""
