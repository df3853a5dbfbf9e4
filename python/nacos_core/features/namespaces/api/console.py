"""Namespaces with the number of their configurations, services and values."""

from collections import Counter

import msgspec

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.features.values.state import Values
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.scans import count_services


class NamespaceUsage(msgspec.Struct, rename="camel"):
    """A namespace."""

    namespace: str
    name: str
    description: str | None
    is_created: bool
    """False for the default one, and for those that clients use although nobody has created them."""
    configs: int
    services: int
    values: int


class NamespacesUsage(msgspec.Struct, rename="camel"):
    """All namespaces."""

    namespaces: list[NamespaceUsage]
    other_configs: int
    """Configurations in namespaces that nobody has created and that have neither services nor values."""


@endpoint(GET("/nacos/v3/console/core/namespace/usage"), access="reader", response=NamespacesUsage)
async def get_usage(call: Call) -> NamespacesUsage:
    """Return all namespaces with the number of their configurations, services and values."""
    context, configs = call.context, call.context.hub.configs
    services = await count_services(context)
    values = Counter(each.namespace for each in context.state[Values])
    known = {each.namespace: each for each in context.own(NamespaceService).all()}
    found = [
        NamespaceUsage(
            namespace=id,
            name=known[id].name if id in known else id,
            description=known[id].description if id in known and id != DEFAULT_NAMESPACE else None,
            is_created=id in known and id != DEFAULT_NAMESPACE,
            configs=configs.count(id),
            services=services[id],
            values=values[id],
        )
        for id in [*known, *sorted((services.keys() | values.keys()) - known.keys())]
    ]
    return NamespacesUsage(found, configs.count() - sum(each.configs for each in found))
