"""The endpoint for persistent instances whose health no member checks. Nacos has none."""

from nacos_core.features.naming.api.history import routes
from nacos_core.features.naming.api.parameters import may_read_services
from nacos_core.features.naming.topics import UNCHECKED, UNCHECKED_COUNT_MAX
from nacos_core.results.naming import UncheckedInstances
from nacos_core.server.call import Call
from nacos_core.server.endpoint import endpoint
from nacos_core.server.parameters import Parameters, text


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
    return UncheckedInstances(sorted(set(readable)), is_complete)
