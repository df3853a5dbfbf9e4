"""Options that retire the endpoints of versions 1 and 2 (protocol/http.md section 1.1).

By default, all of them are answered. Each endpoint declares its audience (endpoint.py). Probes have no option, because
load balancers and supervisors must not lose a node with the API of its time. The core gets the retired routes, so that
it delegates their requests.
"""

from collections.abc import Iterable
from typing import Final

from nacos_core.server.endpoint import Audience, Route
from nacos_core.server.responses import DEPRECATED, Result, to_json
from nacos_core.settings import Settings


class Compatibility:
    """The old endpoints that a node does not answer.

    Args:
        routes: the routes of all endpoints.
    """

    def __init__(self, settings: Settings, routes: Iterable[Route]) -> None:
        is_answered = {
            Audience.CLIENT: settings.api_compatibility_client,
            Audience.ADMIN: settings.api_compatibility_admin,
            Audience.CONSOLE: settings.api_compatibility_console,
        }
        # Not a set: the hash of an enum runs Python code, and every request would need it.
        self._off = [audience for audience, is_on in is_answered.items() if not is_on]
        self.retired: Final = {
            (route.method, route.path) for route in routes if route.audience in self._off and route.variant is None
        }
        """Method and path, of which only requests for a variant may still be answered."""

    def retired_reason(self, route: Route) -> str | None:
        """Return the message for requests to a retired endpoint; None if it is answered."""
        if route.audience is None or route.audience not in self._off:
            return None
        text = (
            "Current API will be deprecated, and this node was started with "
            f"--api-compatibility-{route.audience.value} off. Version 3 is described under /nacos/v3/api-docs."
        )
        return to_json(Result(DEPRECATED, text, None)).decode()
