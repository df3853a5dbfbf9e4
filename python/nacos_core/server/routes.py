"""The endpoints of all features, by method and path or by request type."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from types import ModuleType

from nacos_core._core import RESPONSE_TYPES, __version__
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, Endpoint, Operation, PathOperations, Route, Variant, endpoint
from nacos_core.server.feature import Feature
from nacos_core.server.grpc_endpoint import GrpcEndpoint
from nacos_core.server.openapi import document
from nacos_core.server.responses import Reply


class Routes:
    """The endpoints of some features."""

    def __init__(self, features: Sequence[Feature]) -> None:
        values = [*_list_values(module for each in features for module in each.endpoints), self._document]
        self.operations = _sort_operations(each for each in values if isinstance(each, Endpoint))
        """By method and path."""
        self.grpc_endpoints = {each.request_type: each for each in values if isinstance(each, GrpcEndpoint)}
        """By request type."""
        self.response_types = {
            **RESPONSE_TYPES,
            **{kind: each.response_type for kind, each in self.grpc_endpoints.items()},
        }
        """By request type."""
        self.methods: dict[str, tuple[str, ...]] = {}
        """By path, in the order of their declarations, those of the core first."""
        for method, path in sorted(
            self.operations, key=lambda key: bool(self.operations[key].default.endpoint.handler)
        ):
            self.methods[path] = (*self.methods.get(path, ()), method)
        self.templates = [(path, path.split("/")) for path in self.methods if "{" in path]
        """Paths with parameters, and their parts."""
        self.abilities = {name: value for each in features for name, value in each.abilities.items()}

    def __iter__(self) -> Iterator[Route]:
        for default, variants in self.operations.values():
            yield from (each.route for each in (default, *variants))

    def find_template(self, path: str) -> str | None:
        """Return the declared path with parameters that a path fits."""
        parts = path.split("/")
        for template, names in self.templates:
            pairs = zip(names, parts, strict=False)
            if len(names) == len(parts) and all(part if name.startswith("{") else part == name for name, part in pairs):
                return template
        return None

    def measured(self) -> list[tuple[str, str]]:
        """Return all routes that metrics distinguish.

        Each is a method with a path, or an empty method with the type of a gRPC request.
        """
        types = ("ServerCheckRequest", "HealthCheckRequest", *self.response_types)
        return [*dict.fromkeys((each.method, each.path) for each in self), *(("", each) for each in types)]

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
        return responses.to_json(document(self.operations, __version__))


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
