"""Endpoint to find out which node owns which instances, and why an instance is still listed. Nacos has none for it."""

import msgspec

from nacos_core import _core
from nacos_core.common.names import DEFAULT_GROUP, namespace_of
from nacos_core.consensus.distro.view import Consistency
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION


class OwnersOf(Parameters):
    name: str = text("serviceName", "Service name, optionally with its group: show the publishers of this service.")
    group: str = text("groupName", "Group (default: DEFAULT_GROUP).")
    namespace: str = text("namespaceId", "Namespace id (default: public).")


@endpoint(GET("/nacos/v3/admin/core/distro/consistency"), access="reader")
def get_consistency(call: Call, asked: OwnersOf) -> object:
    """Return how far this node has the instances of the other members, or the publishers of one service."""
    if not asked.name:
        return _consistency(call)
    namespace = namespace_of(asked.namespace)
    try:
        _, group, service = _core.service_key(namespace, asked.group or DEFAULT_GROUP, asked.name)
        publishers = call.context.distro.publishers(namespace, group, service)
    except ValueError as error:
        raise RequestError(400, VALIDATION, str(error)) from None
    return {"namespaceId": namespace, "groupName": group, "serviceName": service, "publishers": publishers}


def _consistency(call: Call) -> Consistency:
    context = call.context
    seen = context.distro.consistency()
    if not context.cluster.stands_alone:
        return seen
    return msgspec.structs.replace(
        seen,
        is_serving=context.is_serving(),
        reason="this node stands alone",
        responsible=[context.cluster.node_id],
    )
