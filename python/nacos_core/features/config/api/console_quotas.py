"""All quotas with their usage (docs/reference/schemas.md)."""

import msgspec

from nacos_core.features.config.quotas import Quotas
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint


class QuotaUsage(msgspec.Struct, rename="camel"):
    """The quota of a namespace or a group, and the configurations that it has."""

    namespace: str
    group: str
    """Empty: the quota is for the whole namespace."""
    usage: int
    count_max: int
    bytes_max: int
    own_count_max: int
    """0: the quota of the next higher level applies."""
    own_bytes_max: int


class QuotasOverview(msgspec.Struct, rename="camel"):
    """The quota of the cluster, and those of its namespaces and groups."""

    is_enforced: bool
    usage: int
    count_max: int
    quotas: list[QuotaUsage]


@endpoint(GET("/nacos/v3/console/cs/quotas"), access="reader", response=QuotasOverview)
def list_quotas(call: Call) -> QuotasOverview:
    """Return the usage of all namespaces, and of the groups that have a quota of their own."""
    context, configs = call.context, call.context.hub.configs
    own = {(each.namespace, each.group): (each.count_max, each.content_bytes_max) for each in context.state[Quotas]}
    places = own.keys() | {(each.namespace, "") for each in context.own(NamespaceService).all()}

    def describe(namespace: str, group: str) -> QuotaUsage:
        usage, count_max, bytes_max = configs.quota(namespace, group or None)
        own_count_max, own_bytes_max = own.get((namespace, group), (0, 0))
        return QuotaUsage(
            namespace,
            group,
            usage=usage,
            count_max=count_max,
            bytes_max=bytes_max,
            own_count_max=own_count_max,
            own_bytes_max=own_bytes_max,
        )

    return QuotasOverview(
        context.state[Quotas].defaults.is_enforced,
        configs.count(),
        context.state[Quotas].defaults.cluster_count_max,
        [describe(namespace, group) for namespace, group in sorted(places)],
    )
