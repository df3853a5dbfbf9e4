"""The endpoints of all features, by method and path or by request type."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import copy
from functools import cached_property, partial
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, Final

from nacos_core._core import RESPONSE_TYPES, __version__
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, Endpoint, Operation, PathOperations, Route, Variant, endpoint
from nacos_core.server.grpc_endpoint import GrpcEndpoint
from nacos_core.server.responses import Reply

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.server.background import Background
    from nacos_core.server.feature import Feature

HELD_REQUESTS_COUNT_MAX: Final = 1000
"""Requests that wait while a worker thread imports the rare endpoints. One more makes the node itself wait."""


class Routes:
    """The endpoints of some features. Their ``rare_endpoints`` are missing until ``load``."""

    def __init__(self, features: Sequence["Feature"]) -> None:
        self.operations: dict[tuple[str, str], PathOperations] = {}
        """By method and path."""
        self.grpc_endpoints: dict[str, GrpcEndpoint] = {}
        """By request type."""
        self.response_types = dict(RESPONSE_TYPES)
        """By request type."""
        self.methods: dict[str, tuple[str, ...]] = {}
        """By path, in the order of their declarations, those of the core first."""
        self.templates: list[tuple[str, list[str]]] = []
        """Paths with parameters, and their parts."""
        self.abilities = {name: value for each in features for name, value in each.abilities.items()}
        self._unloaded = [name for each in features for name in each.rare_endpoints]
        self._held: list[Callable[[], None]] | None = None
        """The requests that wait for the import. None before it has begun, empty once it has ended."""
        self._add([*_list_values(module for each in features for module in each.endpoints), self._document])

    def __iter__(self) -> Iterator[Route]:
        for default, variants in self.operations.values():
            yield from (each.route for each in (default, *variants))

    def measured(self) -> list[tuple[str, str]]:
        """Return all routes that metrics distinguish.

        Each is a method with a path, or an empty method with the type of a gRPC request.
        """
        types = ("ServerCheckRequest", "HealthCheckRequest", *self.response_types)
        return [*dict.fromkeys((each.method, each.path) for each in self), *(("", each) for each in types)]

    def copy(self, *, is_loaded: bool) -> "Routes":
        """Return a copy that can load without a change of this one."""
        own = copy(self)
        if is_loaded:
            own.load(None)
        return own

    def hold(self, background: "Background", resume: Callable[[], None]) -> bool:
        """Import the rare endpoints in a thread, then call ``resume``. Return False if the caller must ``load``."""
        if self._unloaded and self._held is None and background.start(partial(self._import, background)):
            self._held = [resume]
            return True
        if self._held and len(self._held) < HELD_REQUESTS_COUNT_MAX:
            self._held.append(resume)
            return True
        return False

    async def _import(self, background: "Background") -> None:
        with suppress(Exception):  # each request imports again, and reports the error
            await background.run_in_thread(lambda: [import_module(name) for name in self._unloaded])
        held, self._held = self._held or [], []
        for resume in held:
            resume()

    def load(self, hub: "Hub | None") -> bool:
        """Add the rare endpoints, also to the metrics of the hub. Return whether any were missing."""
        if not self._unloaded:
            return False
        self._add(_list_values(map(import_module, self._unloaded)))
        self._unloaded = []
        if hub is not None:
            hub.connections.measure(self.measured())
        return True

    def _add(self, values: list[object]) -> None:
        """Add the endpoints among some values. The tables are replaced, because copies share them."""
        operations = _sort_operations(each for each in values if isinstance(each, Endpoint))
        grpc = {each.request_type: each for each in values if isinstance(each, GrpcEndpoint)}
        self.operations = self.operations | operations
        self.grpc_endpoints = self.grpc_endpoints | grpc
        self.response_types = self.response_types | {kind: each.response_type for kind, each in grpc.items()}
        self.methods = methods = dict(self.methods)
        for (method, path), _ in sorted(operations.items(), key=lambda each: bool(each[1].default.endpoint.handler)):
            if method not in methods.get(path, ()):
                methods[path] = (*methods.get(path, ()), method)
        self.templates = [(path, path.split("/")) for path in methods if "{" in path]

    @property
    def _document(self) -> Endpoint:
        @endpoint(GET("/nacos/v3/api-docs"), access="open", content="bare")
        def get_api_document(call: Call) -> Reply:
            """Return this document.

            Everyone may read it, because generators of clients have no token. It is made of the sources alone, so it
            reveals nothing of this node or its data. It omits the features that are off.
            """
            return Reply(200, responses.JSON, self._encoded_document)

        return get_api_document

    @cached_property
    def _encoded_document(self) -> bytes:
        from nacos_core.server.openapi import document  # most nodes are never asked for it

        return responses.to_json(document(self.copy(is_loaded=True).operations, __version__))


class Catalog:
    """All endpoints, for tests and documents. The first use of its tables imports every module."""

    def __init__(self, routes: Routes) -> None:
        self._routes = routes

    def __iter__(self) -> Iterator[Route]:
        return iter(self._all)

    @property
    def operations(self) -> Mapping[tuple[str, str], PathOperations]:
        """By method and path."""
        return self._all.operations

    @property
    def methods(self) -> Mapping[str, tuple[str, ...]]:
        """By path."""
        return self._all.methods

    @property
    def response_types(self) -> Mapping[str, str]:
        """By request type."""
        return self._all.response_types

    @cached_property
    def _all(self) -> Routes:
        return self._routes.copy(is_loaded=True)


def _list_values(modules: Iterable[ModuleType]) -> list[object]:
    """Return the values of modules. A list or tuple named ``ENDPOINTS`` adds those that a function has declared."""
    return [value for each in modules for value in (*vars(each).values(), *getattr(each, "ENDPOINTS", ()))]


def _sort_operations(endpoints: Iterable[Endpoint]) -> dict[tuple[str, str], PathOperations]:
    found: defaultdict[tuple[str, str], list[Operation]] = defaultdict(list)
    for declared in endpoints:
        for route in declared.routes:
            found[route.method, route.path].append(Operation(declared, route))
    order = [None, *Variant]
    table = {}
    for path, under_path in found.items():
        default, *variants = sorted(under_path, key=lambda each: order.index(each.route.variant))
        assert default.route.variant is None, f"{path} needs an endpoint for requests without a variant"
        assert all(each.route.variant is not None for each in variants), f"{path} is declared twice"
        table[path] = PathOperations(default, tuple(variants))
    return table
