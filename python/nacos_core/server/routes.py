"""All endpoints by method and path. A module that declares endpoints must be listed here.

The methods of a path are shown in the order of their declarations, those of the core first.
"""

from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from types import ModuleType
from typing import Final

from nacos_core.features.accounts.api import access_tokens, login, oidc, roles, users
from nacos_core.features.accounts.api import console as console_accounts
from nacos_core.features.ai.api import grpc as ai_grpc
from nacos_core.features.ai.api import servers, tools
from nacos_core.features.audit import api as audit_log
from nacos_core.features.backup import api as backup
from nacos_core.features.config.api import (
    archives,
    changes,
    clones,
    console_history,
    console_quotas,
    contents,
    delivery,
    gray,
    history,
    listeners,
    queries,
    quotas,
    schemas,
    search,
)
from nacos_core.features.config.api import console_gray as gray_releases
from nacos_core.features.config.api import console_search as console_configs
from nacos_core.features.config.api import grpc as config_grpc
from nacos_core.features.config.api import import_preview as imports
from nacos_core.features.console.api import front_page, pages, session
from nacos_core.features.locks.api import console as console_locks
from nacos_core.features.locks.api import grpc as locks
from nacos_core.features.members.api import console as console_cluster
from nacos_core.features.members.api import distro, health, loader, members, operations, state
from nacos_core.features.namespaces.api import console as console_namespaces
from nacos_core.features.namespaces.api import namespaces
from nacos_core.features.naming.api import (
    batches,
    catalog,
    clients,
    clusters,
    connected,
    explanations,
    instances,
    registration,
    services,
    subscribers,
    targets,
)
from nacos_core.features.naming.api import console as console_services
from nacos_core.features.naming.api import operations as naming_operations
from nacos_core.features.telemetry.api import metrics
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, Endpoint, Operation, PathOperations, Route, Variant, endpoint
from nacos_core.server.grpc_endpoint import GrpcEndpoint
from nacos_core.server.responses import Reply

_MODULES: Final = (
    *(front_page, health, state, metrics),
    *(pages, session, console_configs, console_cluster, console_accounts),
    *(console_namespaces, console_quotas, console_locks, console_services),
    *(console_history, delivery, contents, gray_releases, imports),
    *(login, users, roles, access_tokens, audit_log, oidc, servers, tools),
    *(backup, distro, loader, members, namespaces, operations),
    *(queries, search, changes, clones, archives, gray, history, listeners, quotas, schemas),
    *(registration, services, clusters, instances, batches, catalog, clients, subscribers, naming_operations, targets),
    *(explanations, connected),
)
_GRPC_MODULES: Final = (config_grpc, ai_grpc, locks)


def _endpoints(*modules: ModuleType) -> Iterator[tuple[Endpoint, Route]]:
    values = (value for module in modules for value in vars(module).values())
    for value in (*values, get_api_document):
        if isinstance(value, Endpoint):
            yield from ((value, route) for route in value.routes)


def _operations() -> dict[tuple[str, str], PathOperations]:
    found: defaultdict[tuple[str, str], list[Operation]] = defaultdict(list)
    for declared, route in _endpoints(*_MODULES):
        found[route.method, route.path].append(Operation(declared, route))
    order = [None, *Variant]
    table = {}
    for path, under_path in found.items():
        default, *variants = sorted(under_path, key=lambda each: order.index(each.route.variant))
        assert default.route.variant is None, f"{path} needs an endpoint for requests without a variant"
        assert all(each.route.variant is not None for each in variants), f"{path} is declared twice"
        table[path] = PathOperations(default, tuple(variants))
    return table


@endpoint(GET("/nacos/v3/api-docs"), access="open", content="bare")
def get_api_document(call: Call) -> Reply:
    """Return this document.

    Everyone may read it, because generators of clients have no token. It is made of the sources alone, so it reveals
    nothing of this node, its data or its settings.
    """
    return Reply(200, responses.JSON, _document(call.context.version))


@cache
def _document(version: str) -> bytes:
    from nacos_core.server.openapi import document  # most nodes are never asked for it

    return responses.to_json(document(OPERATIONS, version))


OPERATIONS: Final = _operations()
"""By method and path."""
GRPC_ENDPOINTS: Final = {
    endpoint.request_type: endpoint
    for module in _GRPC_MODULES
    for endpoint in vars(module).values()
    if isinstance(endpoint, GrpcEndpoint)
}
"""By request type."""
RESPONSE_TYPES: Final = {
    "ConfigBatchListenRequest": "ConfigChangeBatchListenResponse",
    "InstanceRequest": "InstanceResponse",
    "BatchInstanceRequest": "BatchInstanceResponse",
    "PersistentInstanceRequest": "InstanceResponse",
    "SubscribeServiceRequest": "SubscribeServiceResponse",
    "ServiceQueryRequest": "QueryServiceResponse",
    "ServiceListRequest": "ServiceListResponse",
    "NamingFuzzyWatchRequest": "NamingFuzzyWatchResponse",
    "ConfigFuzzyWatchRequest": "ConfigFuzzyWatchResponse",
    **{endpoint.request_type: endpoint.response_type for endpoint in GRPC_ENDPOINTS.values()},
}
"""By request type; the core answers the first ones."""


def all_routes() -> Iterator[Route]:
    """Yield the routes of all endpoints."""
    for default, variants in OPERATIONS.values():
        yield from (each.route for each in (default, *variants))


def measured_routes() -> list[tuple[str, str]]:
    """Return all routes that metrics distinguish.

    Each is a method with a path, or an empty method with the type of a gRPC request.
    """
    types = ("ServerCheckRequest", "HealthCheckRequest", *RESPONSE_TYPES)
    return [*dict.fromkeys((each.method, each.path) for each in all_routes()), *(("", each) for each in types)]
