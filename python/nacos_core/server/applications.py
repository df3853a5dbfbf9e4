"""The routes of applications, which need no login with ``--auth console`` and ``--auth observe``.

They are the client APIs of versions 1 and 3 and all gRPC requests. Under ``observe`` there are some more.
"""

from collections.abc import Iterable
from typing import Final

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.server.context import Context
from nacos_core.server.endpoint import CLIENT, Route, Variant
from nacos_core.settings import Settings

_CLIENT_API: Final = "/nacos/v3/client/"
_OBSERVED_PATHS: Final = frozenset(
    f"/nacos/{version}/{path}"
    for version in ("v1", "v2")
    for path in (
        *("cs/config", "ns/instance", "ns/instance/beat", "ns/instance/list", "ns/instance/metadata/batch"),
        *("ns/health", "ns/health/instance", "ns/service", "ns/service/list"),
        *("ns/catalog/services", "ns/catalog/service", "ns/catalog/instances"),
    )
)
"""Nacos 3 assigns them to operators. But older clients, PHP frameworks, gateways and scripts use them."""


def is_for_applications(route: Route) -> bool:
    """Return whether a route belongs to the client APIs."""
    return route.audience is CLIENT or route.path.startswith(_CLIENT_API)


def is_used_by_applications(route: Route) -> bool:
    """Return whether real applications use a route. The Python and Go clients also search for configurations."""
    is_search = (route.path, route.variant) == ("/nacos/v1/cs/configs", Variant.SEARCH)
    return is_for_applications(route) or route.path in _OBSERVED_PATHS or is_search


def has_open_routes(settings: Settings) -> bool:
    """Return whether applications need no login, although people do."""
    return settings.auth in ("console", "observe")


def is_open(settings: Settings, route: Route) -> bool:
    """Return whether a route needs no login, although others do."""
    if settings.auth == "observe":
        return is_used_by_applications(route)
    return settings.auth == "console" and is_for_applications(route)


def name_routes(routes: Iterable[Route]) -> list[tuple[str, str]]:
    """Return methods and paths for the core, which knows no variants."""
    return [(route.method, route.path) for route in routes if route.variant is None]


def needs_no_login(context: Context, request: HttpRequest | GrpcRequest) -> bool:
    """Return whether a request is allowed without a user, except in enforced namespaces."""
    return context.authenticator is None or request.asker.is_open
