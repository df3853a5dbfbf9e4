"""Declaration of endpoints.

One declaration contains everything about an endpoint: its routes, its parameters, its access, and the shape of its
response. Dispatch, permission checks, compatibility switches and the API document follow from it::

    class FindUsers(Parameters):
        part: str = text("username", "Part of the user name.", required=ALWAYS)

    @endpoint(
        GET("/nacos/v1/auth/users/search", audience=CONSOLE),
        GET("/nacos/v3/auth/user/search"),
        access="administrator",
        response=list[str],
    )
    def find_users(call: Call, asked: FindUsers) -> list[str]:
        \"\"\"Return the names of the users that contain a text.\"\"\"
        return [user for user in call.context.state[Accounts].users() if asked.part in user]

A handler returns the data of its response, a ``Reply`` or ``DEFERRED``, or raises an error. An ``async`` handler runs
in the background. The style of the route turns data and errors into the response of its API version
(response_styles.py), so a handler serves all versions. The first paragraph of its docstring is the summary in the API
document.
"""

import inspect
from collections.abc import Awaitable, Callable
from enum import Enum
from functools import partial
from typing import Any, Final, Literal, NamedTuple, TypeAlias, overload

from nacos_core._core import HttpRequest
from nacos_core.common.names import REQUEST_ID_HEADER
from nacos_core.replication.applied_requests import AppliedRequest
from nacos_core.replication.proposals import Unapplied
from nacos_core.server.call import Call, Deferred, Recall
from nacos_core.server.context import Context
from nacos_core.server.parameters import Declaration, Parameters, declarations, plan
from nacos_core.server.response_styles import EXPECTED_ERRORS, style_of
from nacos_core.server.responses import Reply, RestResult

type Outcome[T] = T | RestResult[T] | Reply | Deferred | Unapplied
"""Return value of a handler whose data has the type ``T``."""

type Access = Literal["open", "identity", "permission", "reader", "administrator"]
"""Who may call an endpoint when authentication is on: everyone, every user, users with the permission for the resource
that the request names (checked where the name is read, see authorization.py), administrators and users who may read
everything, or only administrators. ``reader`` is for endpoints that change nothing and return no secrets."""

Content: TypeAlias = Literal["data", "bare", "text", "archive"]
"""``data``: the style of the version wraps it; ``bare``: JSON or text of its own shape."""


class Audience(Enum):
    """Users of an old endpoint. The value is the end of the option that retires it, ``--api-compatibility-...``."""

    CLIENT = "client"
    ADMIN = "admin"
    CONSOLE = "console"


CLIENT, ADMIN, CONSOLE = Audience
PROBE: Final = "probe"
"""Audience of old endpoints that no option retires, because load balancers and supervisors call them."""


class Variant(Enum):
    """Parameter and value with which a request selects another endpoint under the same path.

    The first variant in this order that matches is taken. An empty value stands for any text.
    """

    SEARCH_ACCURATE = ("search", "accurate")
    SEARCH = ("search", "")
    SHOW_ALL = ("show", "all")
    EXPORT = ("export", "true")
    EXPORT_V2 = ("exportV2", "true")
    CLONE = ("clone", "true")
    IMPORT = ("import", "true")
    BY_IDS = ("delType", "ids")
    BETA = ("beta", "true")
    EXISTS = ("checkNamespaceIdExist", "true")

    def __init__(self, name: str, text: str) -> None:
        self._name, self._text = name, text

    def matches(self, parameters: dict[str, str]) -> bool:
        """Return whether a request selects it."""
        text = parameters.get(self._name)
        return text == self._text if self._text else bool(text)


class Route(NamedTuple):
    """Method and path of an endpoint."""

    method: str
    path: str
    audience: Audience | None
    variant: Variant | None
    has_effect: bool
    """It is a GET that changes something: pages of other sites must not send it."""

    @property
    def version(self) -> int:
        """Version of the API."""
        return 1 if self.path.startswith("/nacos/v1/") else 2 if self.path.startswith("/nacos/v2/") else 3


def _routes(
    method: str,
    paths: tuple[str, ...],
    audience: Audience | Literal["probe"] | None,
    variant: Variant | None = None,
    has_effect: bool = False,
) -> tuple[Route, ...]:
    is_old = paths[0].startswith(("/nacos/v1/", "/nacos/v2/"))
    if is_old != (audience is not None):
        raise ValueError(f"{method} {paths[0]}: paths of v1 and v2 need an audience, and only they have one")
    return tuple(Route(method, path, None if audience == PROBE else audience, variant, has_effect) for path in paths)


def GET(
    *paths: str,
    audience: Audience | Literal["probe"] | None = None,
    variant: Variant | None = None,
    has_effect: bool = False,
) -> tuple[Route, ...]:
    """Return the routes of these paths."""
    return _routes("GET", paths, audience, variant, has_effect)


def POST(*paths: str, audience: Audience | None = None, variant: Variant | None = None) -> tuple[Route, ...]:
    """Return the routes of these paths."""
    return _routes("POST", paths, audience, variant)


def PUT(*paths: str, audience: Audience | None = None) -> tuple[Route, ...]:
    """Return the routes of these paths."""
    return _routes("PUT", paths, audience)


def PATCH(*paths: str, audience: Audience | None = None) -> tuple[Route, ...]:
    """Return the routes of these paths."""
    return _routes("PATCH", paths, audience)


def DELETE(*paths: str, audience: Audience | None = None, variant: Variant | None = None) -> tuple[Route, ...]:
    """Return the routes of these paths."""
    return _routes("DELETE", paths, audience, variant)


def _recall_flag(call: Call, first: AppliedRequest) -> bool:
    return first.outcome is not False


class Endpoint:
    """A handler with its declaration. Endpoints that the core answers itself have no handler."""

    __slots__ = (
        *("access", "content", "foresee", "handler", "has_forecast", "is_async"),
        *("parameters", "recall", "response", "routes", "statuses", "summary"),
    )

    def __init__(
        self,
        routes: tuple[Route, ...],
        handler: Callable[..., Any] | None,
        parameters: type[Parameters] | None,
        *,
        summary: str,
        access: Access,
        response: Any,
        content: Content,
        statuses: tuple[int, ...],
        has_forecast: bool = False,
        foresee: Callable[..., Any] | None = None,
        recall: Recall | None = None,
    ) -> None:
        self.routes = routes
        self.handler = handler
        self.parameters = parameters
        self.summary = " ".join(summary.strip().partition("\n\n")[0].split())
        self.access = access
        self.response = response
        self.content = content
        self.statuses = statuses
        self.has_forecast = has_forecast or foresee is not None
        self.foresee = foresee
        self.recall = recall or (_recall_flag if response is bool else None)
        self.is_async = inspect.iscoroutinefunction(handler)

    @property
    def declarations(self) -> tuple[Declaration, ...]:
        """The declarations of its parameters."""
        return () if self.parameters is None else declarations(self.parameters)


@overload
def endpoint[T](
    *routes: tuple[Route, ...],
    access: Access,
    response: type[T],
    content: Content = "data",
    statuses: tuple[int, ...] = (),
    has_forecast: bool = False,
    recall: Recall | None = None,
) -> Callable[[Callable[..., Outcome[T] | Awaitable[Outcome[T]]]], Endpoint]: ...


@overload
def endpoint(
    *routes: tuple[Route, ...],
    access: Access,
    content: Content = "data",
    statuses: tuple[int, ...] = (),
    has_forecast: bool = False,
    recall: Recall | None = None,
) -> Callable[[Callable[..., object]], Endpoint]: ...


def endpoint(
    *routes: tuple[Route, ...],
    access: Access,
    response: Any = None,
    content: Content = "data",
    statuses: tuple[int, ...] = (),
    has_forecast: bool = False,
    recall: Recall | None = None,
) -> Callable[[Callable[..., Any]], Endpoint]:
    """Declare the function below it as the handler of these routes.

    Args:
        response: type of the data in v2 and v3 responses, for the API document.
        statuses: HTTP statuses of its own errors, beside those that every endpoint may answer with. 200: Nacos sends
            some errors of this endpoint with the status of a success.
        has_forecast: its handler may run for a forecast (``forecasts.py``), because it changes nothing except through
            writes of the origin ``request``.
        recall: builds the answer to a repeated request if no member has the first one (``retries.py``).
    """

    def declare(handler: Callable[..., object]) -> Endpoint:
        taken = (each for each in handler.__annotations__.values() if isinstance(each, type))
        return Endpoint(
            sum(routes, ()),
            handler,
            next((each for each in taken if issubclass(each, Parameters)), None),
            summary=handler.__doc__ or "",
            access=access,
            response=response,
            content=content,
            statuses=statuses,
            has_forecast=has_forecast,
            recall=recall,
        )

    return declare


def core_endpoint(
    summary: str,
    *routes: tuple[Route, ...],
    parameters: type[Parameters],
    response: Any = None,
    content: Content = "data",
    statuses: tuple[int, ...] = (),
    foresee: Callable[..., Any] | None = None,
) -> Endpoint:
    """Declare an endpoint that the core answers itself, and checks the permission for (rust/core/src/serve).

    Args:
        foresee: the handler of its forecasts.
    """
    return Endpoint(
        sum(routes, ()),
        None,
        parameters,
        summary=summary,
        access="permission",
        response=response,
        content=content,
        statuses=statuses,
        foresee=foresee,
    )


class Operation:
    """An endpoint under one of its routes, ready to handle requests."""

    __slots__ = ("_style", "_version", "endpoint", "route")

    def __init__(self, endpoint: Endpoint, route: Route) -> None:
        self.endpoint = endpoint
        self.route = route
        self._version = route.version
        self._style = style_of(route.path)

    def handle(self, context: Context, request: HttpRequest) -> None:
        """Answer a request, now or once its work is done."""
        endpoint, handler, parameters = (
            self.endpoint,
            self.endpoint.handler or self.endpoint.foresee,
            self.endpoint.parameters,
        )
        assert handler is not None, "the core answers the others"
        call = Call(context, request, self._version, self._style)
        if request.method != "GET":
            call.draft = context.writes.receipts.begin(request)
            if REQUEST_ID_HEADER in request.headers and call.begin_attempt(endpoint.recall):
                return
        try:
            arguments = (call,) if parameters is None else (call, plan(parameters, self._version).read(call))
            if endpoint.is_async:
                call.start(partial(handler, *arguments))
                return
            outcome = handler(*arguments)
        except EXPECTED_ERRORS as error:
            call.fail(error)
        else:
            call.answer(outcome)


class PathOperations(NamedTuple):
    """The endpoints under one method and path."""

    default: Operation
    variants: tuple[Operation, ...]

    def select(self, parameters: dict[str, str]) -> Operation:
        """Return the one that a request is for."""
        for each in self.variants:
            if each.route.variant is not None and each.route.variant.matches(parameters):
                return each
        return self.default
