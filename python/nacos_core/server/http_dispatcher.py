"""Routing of the HTTP requests that the core delegates: only method and path decide.

Parts of a path in braces stand for parameters. The core has normalized the path, and turned HEAD into GET. Requests
that the core answers itself come here only if the user is not known yet, the node is not ready, or the resource is
absent.
"""

import logging
from collections.abc import Iterable
from functools import cache, partial
from typing import Final
from urllib.parse import unquote

from nacos_core._core import HttpRequest
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import CONFIRM_HEADER, ERROR_HEADER
from nacos_core.errors import Denied
from nacos_core.results.meetings import Forecast
from nacos_core.server import responses
from nacos_core.server.access_notes import note_login, note_route_for_people
from nacos_core.server.applications import has_open_routes, is_open, is_used_by_applications
from nacos_core.server.authorization import check_administrator, check_reader, refuse_busy
from nacos_core.server.call import INTERNAL_ERROR, Call
from nacos_core.server.compatibility import Compatibility
from nacos_core.server.confirmation import run_confirmed
from nacos_core.server.context import Context
from nacos_core.server.endpoint import Operation, PathOperations, Route
from nacos_core.server.forecasts import FORECAST_PATH, is_forecast, read_seen
from nacos_core.server.response_styles import add_details, style_of
from nacos_core.server.responses import Reply
from nacos_core.server.routes import Routes

_logger = logging.getLogger(__name__)

_FOREIGN: Final = (
    "Pages of other sites must not send this request. To allow a page, or a browser under this host name, add its "
    "origin to --allowed-origins."
)
_CUT_OFF: Final = (
    "Parameter '{}' is unknown and follows a content that was not encoded, so it is probably the rest of it. Nothing "
    "was changed. Encode the content (curl: --data-urlencode 'content@FILE' or -F 'content=<FILE')."
)
_NO_DRY_RUN: Final = (
    "This route has no parameter 'dryRun'. Nothing was changed. For a dry run, send the request with "
    f"{FORECAST_PATH} in the place of /nacos/v3/."
)
_SHOWN_CHARACTERS_MAX: Final = 40
_CREDENTIALS: Final = ("accessToken", "Authorization", "username", "password")


class HttpDispatcher:
    """Answers the HTTP requests of one node."""

    def __init__(self, context: Context, routes: Routes, compatibility: Compatibility) -> None:
        self._routes = routes
        self._context = context
        self._compatibility = compatibility

    def handle(self, request: HttpRequest) -> None:
        """Answer a request, now or once its work is done. An unexpected error becomes its status 500."""
        try:
            self._route(request)
        except Denied as error:
            self._context.note_refusal(request, str(error))
            page = responses.error_page(403, str(error), request.path, self._context.wall_clock())
            self._send(request, add_details(page, error) if ERROR_HEADER in request.headers else page)
        except Exception:
            _logger.exception("%s %s failed", request.method, request.path)
            self._refuse(request, 500, INTERNAL_ERROR)

    def _route(self, request: HttpRequest) -> None:
        context, routes = self._context, self._routes
        path, operations = _find(routes, request)
        operation = None if operations is None else operations.select(request.parameters)
        reason = None if operation is None else self._compatibility.retired_reason(operation.route)
        if reason is not None:
            self._refuse(request, 410, reason)
        elif operation is not None and operation.endpoint.access == "open" and not is_forecast(request):
            operation.handle(context, request)
        elif request.method == "OPTIONS" and _is_open(routes, path):
            self._answer_options(request, path)
        elif why := context.standing.refusal(request.method, path):
            self._refuse(request, 503, why)
        elif not request.authorized or (operation is not None and self._is_for_people(request, operation)):
            self._admit(request, None if operation is None else operation.route)
        elif request.denied is not None:
            raise Denied(refusal("no-right", request.denied))
        elif (
            operation is not None
            and operations is not None
            and (operation.endpoint.handler is not None or is_forecast(request))
        ):
            self._run(request, operations, operation)
        elif request.method == "OPTIONS" and path in routes.methods:
            self._answer_options(request, path)
        elif path in routes.methods:
            text = f"Method '{request.method}' is not supported."
            self._refuse(request, 405, text, ("Allow", _allow(routes.methods[path])))
        else:
            self._refuse(request, 404, f"No endpoint {request.method} {request.path}.")

    def _is_for_people(self, request: HttpRequest, operation: Operation) -> bool:
        """Return whether a request selects an operation for people under an open path of applications."""
        settings = self._context.settings
        return has_open_routes(settings) and request.asker.is_open and not is_open(settings, operation.route)

    def _admit(self, request: HttpRequest, route: Route | None) -> None:
        context = self._context
        assert context.authenticator is not None, "without authentication the core authorizes everything"

        def refuse(reason: str) -> None:
            if route is not None and is_used_by_applications(route):
                note_login(context, request)
            elif route is not None:
                note_route_for_people(context, request, route.path)
            context.note_refusal(request, reason)
            self._refuse(request, 403, reason)

        if route is not None and is_open(context.settings, route):
            context.authenticator.admit_open(request, request.parameters)
        else:
            busy = partial(refuse_busy, context, request)
            context.authenticator.admit(request, parameters=request.parameters, refuse=refuse, busy=busy)

    def _run(self, request: HttpRequest, operations: PathOperations, operation: Operation) -> None:
        if request.user is not None and not request.asker.is_open:
            note_route_for_people(self._context, request, operation.route.path)
        if operation.endpoint.access == "administrator":
            check_administrator(self._context, request, f"{request.method} {request.path}")
        elif operation.endpoint.access == "reader":
            check_reader(self._context, request, f"{request.method} {request.path}")
        elif operation.endpoint.access == "identity":
            note_login(self._context, request)
        if request.is_foreign and operation.route.has_effect:
            self._refuse(request, 403, _FOREIGN)
        elif (name := _find_cut_off(request, operations)) is not None:
            self._refuse(request, 400, _CUT_OFF.format(name[:_SHOWN_CHARACTERS_MAX]))
        elif _lacks_dry_run(request, operations):
            self._refuse(request, 400, _NO_DRY_RUN)
        elif is_forecast(request) and not operation.endpoint.has_forecast:
            self._send(request, Reply(200, responses.JSON, responses.success(Forecast())))
        elif CONFIRM_HEADER in request.headers or is_forecast(request) or read_seen(request):
            call = Call(self._context, request, operation.route.version, style_of(operation.route.path))
            run_confirmed(call, partial(operation.handle, self._context, request))
        else:
            operation.handle(self._context, request)

    def _answer_options(self, request: HttpRequest, path: str) -> None:
        """Return the methods of a path. Load balancers check health with it, so the status says if the node serves."""
        is_well = self._context.standing.is_ready or path.endswith("/liveness")
        headers = (*responses.TEXT, ("Allow", _allow(self._routes.methods[path])))
        self._send(request, Reply(200 if is_well else 503, headers, b""))

    def _refuse(self, request: HttpRequest, status: int, message: str, *more_headers: tuple[str, str]) -> None:
        page = responses.error_page(status, message, request.path, self._context.wall_clock())
        self._send(request, page._replace(headers=(*page.headers, *more_headers)))

    def _send(self, request: HttpRequest, reply: Reply) -> None:
        self._context.hub.connections.reply_http(request.connection, request.call, *reply)


def _find(routes: Routes, request: HttpRequest) -> tuple[str, PathOperations | None]:
    """Return the path as endpoints declare it, and its endpoints. Add the parameters in the path to the request."""
    path = request.path.replace(FORECAST_PATH, "/nacos/v3/", 1) if is_forecast(request) else request.path
    found = routes.operations.get((request.method, path))
    if found is not None:
        return path, found
    if (template := routes.find_template(path)) is None:
        return path, None
    pairs = zip(template.split("/"), path.split("/"), strict=True)
    request.parameters.update({name[1:-1]: unquote(part) for name, part in pairs if name.startswith("{")})
    return template, routes.operations.get((request.method, template))


def _is_open(routes: Routes, path: str) -> bool:
    found = (routes.operations[method, path] for method in routes.methods.get(path, ()))
    return any(each.default.endpoint.access == "open" for each in found)


def _allow(methods: Iterable[str]) -> str:
    methods = tuple(methods)
    return ", ".join([*methods, *(["HEAD"] if "GET" in methods else []), "OPTIONS"])


def _find_cut_off(request: HttpRequest, operations: PathOperations) -> str | None:
    """Return the first unknown parameter after a content that was not encoded: it is the rest of the content."""
    if not request.names_after_content:
        return None
    known = _known_names(operations)
    return next((name for name in request.names_after_content if name not in known), None)


def _lacks_dry_run(request: HttpRequest, operations: PathOperations) -> bool:
    """Return whether a request asks for a dry run, and would be made for real."""
    is_asked = request.parameters.get("dryRun", "false") != "false" and request.method != "GET"
    return is_asked and not is_forecast(request) and "dryRun" not in _known_names(operations)


@cache
def _known_names(operations: PathOperations) -> frozenset[str]:
    names = set(_CREDENTIALS)
    for operation in (operations.default, *operations.variants):
        version = operation.route.version
        for input in (input for each in operation.endpoint.declarations for input in each.inputs):
            names.update(input.names_in(version), input.foreign_names(version, ()))
    return frozenset(names)
