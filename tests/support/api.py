"""The endpoints of the server and its API document, for tests that cover all of them."""

from typing import Any

import msgspec

from nacos_core.node.features import ROUTES as NODE_ROUTES
from nacos_core.server.openapi import document

Route = tuple[str, str]
"""Method and path."""

DOCUMENT: dict[str, Any] = msgspec.to_builtins(document(NODE_ROUTES.operations, "1.2.3"))
ROUTES = sorted(NODE_ROUTES.operations)
LOGOUT = ("POST", "/nacos/v3/auth/user/logout")
"""It ends its token, so that all later requests of a sweep would be refused."""
ACCESS = {route: operations.default.endpoint.access for route, operations in NODE_ROUTES.operations.items()}
AUDIENCES = {route: operations.default.route.audience for route, operations in NODE_ROUTES.operations.items()}
OPEN = {route for route, access in ACCESS.items() if access == "open"}


def operation(method: str, path: str) -> dict[str, Any]:
    return DOCUMENT["paths"][path][method.lower()]  # type: ignore[no-any-return]


def parameters(method: str, path: str) -> dict[str, bool]:
    """Return the names of the parameters of a route without headers, and whether each is required."""
    described = operation(method, path)
    found = {each["name"]: each.get("required", False) for each in described["parameters"] if each["in"] != "header"}
    content = described.get("requestBody", {}).get("content", {})
    form = content.get("application/x-www-form-urlencoded", {}).get("schema", {})
    return found | {name: name in form.get("required", ()) for name in form.get("properties", {})}


ALL_PARAMETERS = {name for route in ROUTES for name in parameters(*route)}
