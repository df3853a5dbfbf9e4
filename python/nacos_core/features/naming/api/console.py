"""The services of a namespace as the console lists them: those in trouble first."""

from typing import Final

import msgspec

from nacos_core import _core
from nacos_core.features.naming.api.parameters import GROUP_PART, PAGE_NO, PAGE_SIZE, SERVICE_PART, SERVICES_NAMESPACE
from nacos_core.features.naming.tasks.conditions import assess_services
from nacos_core.results.naming import State
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, flag

_PAGE_SIZE_MAX: Final = 500


class ServiceOverview(msgspec.Struct, rename="camel"):
    """A service with the numbers of its instances."""

    name: str
    group_name: str
    cluster_count: int
    ip_count: int
    healthy_instance_count: int
    serving_count: int
    """Instances that get requests: healthy, enabled, and with a weight above 0."""
    trigger_flag: str
    """`true`: so few instances are healthy that the protection threshold is reached."""
    state: State = "well"
    lost_count: int = 0
    """Instances that have failed and were not replaced."""


class ServicesOverview(msgspec.Struct, rename="camel"):
    """A page of services."""

    count: int
    """Number of all matches."""
    service_list: list[ServiceOverview]
    missing_members: list[str] = []
    """Members whose part of the history is missing, so that states may be wrong."""


class ServiceFilters(Parameters):
    namespace: str = SERVICES_NAMESPACE
    group: str = GROUP_PART
    service: str = SERVICE_PART
    skips_empty: bool = flag("ignoreEmptyService", "Leave out services without instances.")
    only_trouble: bool = flag("onlyTrouble", "Leave out services that have instances which all serve.")
    only_attention: bool = flag("onlyAttention", "Only services that are down, degraded or flapping.")
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE


@endpoint(GET("/nacos/v3/console/ns/service/overview"), access="permission", response=ServicesOverview)
async def list_services_by_trouble(call: Call, asked: ServiceFilters) -> ServicesOverview:
    """Return a page of services in this order: in trouble, no instance serves, some serve, none exists, all serve."""
    now = await assess_services(call.context, lambda key: key[0] == asked.namespace)
    search = _core.ServiceSearch(
        asked.namespace,
        asked.group,
        asked.service,
        with_empty=not asked.skips_empty,
        page_no=asked.page_no,
        page_size=min(asked.page_size, _PAGE_SIZE_MAX),
        only_unhealthy=asked.only_trouble,
        trouble_first=True,
        pinned=[key[1:] for key in now.list_troubled()],
        only_pinned=asked.only_attention,
    )
    await call.context.background.run_in_slices(lambda: call.context.hub.naming.search(search))
    page = msgspec.json.decode(search.to_json(), type=ServicesOverview)
    page.missing_members = now.missing_members
    for each in page.service_list:
        if condition := now.found.get((asked.namespace, each.group_name, each.name)):
            each.state, each.lost_count = condition.state, condition.lost_count
    return page
