"""The routes of applications, which need no login with ``--auth console`` and ``--auth observe``.

They are the client APIs of versions 1 and 3 and all gRPC requests. All other routes are for people.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from nacos_core.server.endpoint import CLIENT, Route

if TYPE_CHECKING:
    from nacos_core._core import GrpcRequest, HttpRequest
    from nacos_core.server.context import Context
    from nacos_core.settings import Settings

LOGIN: Final = "a valid login"
_CLIENT_API: Final = "/nacos/v3/client/"


def is_for_applications(route: Route) -> bool:
    """Return whether applications use a route."""
    return route.audience is CLIENT or route.path.startswith(_CLIENT_API)


def has_open_routes(settings: "Settings") -> bool:
    """Return whether applications need no login, although people do."""
    return settings.auth in ("console", "observe")


def application_routes(routes: Iterable[Route]) -> list[tuple[str, str]]:
    """Return method and path of the routes of applications."""
    return [(route.method, route.path) for route in routes if route.variant is None and is_for_applications(route)]


def needs_no_login(context: "Context", request: "HttpRequest | GrpcRequest") -> bool:
    """Return whether a request is allowed without a user, except in enforced namespaces."""
    return context.authenticator is None or request.asker.is_open


def note_need(context: "Context", request: "HttpRequest | GrpcRequest", need: str, namespace: str = "") -> None:
    """Note for the report that ``--auth on`` would refuse a request, for lack of something other than a permission."""
    if context.settings.auth == "observe":
        context.hub.access.note_need(request.asker, namespace, need, context.wall_clock(), is_refused=False)


def note_missing_login(context: "Context", request: "HttpRequest | GrpcRequest") -> None:
    """Note for the report that a request without a user is refused, or would be."""
    if request.user is None and context.settings.auth in (True, "observe"):
        context.hub.access.note_need(request.asker, "", LOGIN, context.wall_clock(), is_refused=not request.authorized)
