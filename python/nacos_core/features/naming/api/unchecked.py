"""The endpoint for persistent instances whose health no member checks. Nacos has none."""

from typing import Final

from nacos_core.common.names import Key
from nacos_core.domain.ai.rules import ENDPOINTS_GROUP
from nacos_core.features.naming.api.history import routes
from nacos_core.features.naming.api.instances import has_no_check, read_instances
from nacos_core.features.naming.api.parameters import may_read_services
from nacos_core.features.naming.topics import UNCHECKED, UNCHECKED_COUNT_MAX
from nacos_core.results.naming import UncheckedInstance, UncheckedInstances
from nacos_core.server.call import Call
from nacos_core.server.endpoint import endpoint
from nacos_core.server.parameters import Parameters, text

_LOOK_COUNT: Final = 1000
_NO_CHECK: Final = "the check of its cluster is NONE"


class FindUnchecked(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: all).")
    name: str = text("name", "Only the services with this name.")


@endpoint(routes("unchecked"), access="identity", response=UncheckedInstances)
async def list_unchecked_instances(call: Call, params: FindUnchecked) -> UncheckedInstances:
    """Return the persistent instances whose health checks cannot run, as far as the user may read them."""
    answers = await call.context.cluster_query.ask_all(UNCHECKED, (params.namespace, params.name))
    parts = answers.by_id.values()
    readable = (
        each for part in parts for each in part if may_read_services(call, each.namespace, each.group, each.service)
    )
    is_complete = not answers.silent and all(len(each) < UNCHECKED_COUNT_MAX for each in parts)
    return UncheckedInstances(sorted(set(readable)), is_complete, await _list_endpoints(call, params))


async def _list_endpoints(call: Call, params: FindUnchecked) -> list[UncheckedInstance]:
    """Return the fixed addresses of MCP servers without a check. Every member has all of them."""
    naming, found = call.context.hub.naming, list[UncheckedInstance]()
    place: int | None = 0

    def is_wanted(key: Key) -> bool:
        is_named = key[1] == ENDPOINTS_GROUP and params.namespace in ("", key[0]) and params.name in ("", key[2])
        return is_named and may_read_services(call, *key)

    def scan() -> bool:
        nonlocal place
        keys, place = naming.service_keys(place or 0, _LOOK_COUNT)
        for key in filter(is_wanted, keys):
            for each in read_instances(naming.all_instances(*key)):
                if not each.ephemeral and has_no_check(call, key, each.cluster):
                    found.append(UncheckedInstance(*key, each.ip, each.port, each.cluster, _NO_CHECK))
        return place is None or len(found) >= UNCHECKED_COUNT_MAX

    await call.context.background.run_in_slices(scan)
    return sorted(found)
