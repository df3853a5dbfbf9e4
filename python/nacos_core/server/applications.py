"""The routes of applications, which need no login with ``--auth console``.

They are the client APIs of versions 1 and 3 and all gRPC requests. All other routes are for people.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from nacos_core.server.endpoint import CLIENT, Route

if TYPE_CHECKING:
    from nacos_core._core import GrpcRequest, HttpRequest
    from nacos_core.server.context import Context
    from nacos_core.settings import Settings

_CLIENT_API: Final = "/nacos/v3/client/"


def is_for_applications(route: Route) -> bool:
    """Return whether applications use a route."""
    return route.audience is CLIENT or route.path.startswith(_CLIENT_API)


def application_routes(settings: "Settings", routes: Iterable[Route]) -> list[tuple[str, str]] | None:
    """Return method and path of the routes that need no login although others do; None if there is no difference."""
    if settings.auth != "console":
        return None
    return [(route.method, route.path) for route in routes if route.variant is None and is_for_applications(route)]


def needs_no_login(context: "Context", request: "HttpRequest | GrpcRequest") -> bool:
    """Return whether a request is allowed without a user, and therefore without permissions."""
    return context.authenticator is None or (
        context.settings.auth == "console" and request.authorized and request.user is None
    )
