"""The API document (OpenAPI 3.1), generated from the declarations of the endpoints."""

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec

from nacos_core.common.names import READER_ROLE
from nacos_core.server.endpoint import Access, Endpoint, Operation, PathOperations
from nacos_core.server.parameters import Input
from nacos_core.server.responses import ErrorPage, Page, Result

type _Json = dict[str, Any]

_AREAS: Final = {
    "ns": "naming",
    "cs": "configuration",
    "auth": "authentication",
    "ai": "AI registry",
    "ops": "operations",
}
_WITH_BODY: Final = ("POST", "PUT", "PATCH")

_TEXT: Final[_Json] = {"type": "string"}
_TYPES: Final[dict[str, _Json]] = {
    "string": _TEXT,
    "integer": {"type": "integer"},
    "number": {"type": "number"},
    "boolean": {"type": "boolean"},
    "json": {**_TEXT, "contentMediaType": "application/json"},
}
_ANYTHING: Final[_Json] = {"*/*": {}}
_REFERENCE: Final = "#/components/schemas/{name}"
_STATUSES: Final = {
    302: "Redirect to the address in the Location header.",
    304: "The client has the current version.",
    400: "The request is invalid. The response says why: a result, an error page or a text.",
    403: "The user is unknown or lacks the permission, or the id belongs to another resource.",
    404: "The resource does not exist.",
    409: "The resource exists already.",
    410: "An option of this node retires these old endpoints. The message of the error page is a JSON text.",
    429: "Too many logins. The Retry-After header says when to try again.",
    500: (
        "The protocol uses this status if `casMd5` is not the MD5 of the current content, if metadata cannot be parsed "
        "(v1), and if the node is not ready."
    ),
    501: "This server does not support the operation. The response names the alternative.",
    503: "The node is starting, stopping or busy, or there is no leader. Nothing was written.",
    504: "The outcome of the write is unknown.",
}
_ALWAYS_RESULTS: Final = (404, 409, 501)
"""Statuses with which v2 and v3 always return a result. Others may come from before the endpoint."""
_ACCESS: Final[dict[Access, str]] = {
    "administrator": "With authentication on, only administrators may call this.",
    "reader": f"With authentication on, only administrators and users with the role {READER_ROLE} may call this.",
    "permission": "With authentication on, this needs the permission for the resource that the request names.",
    "identity": "With authentication on, every user may call this.",
}
_SECURITY: Final[_Json] = {
    "basic": {"type": "http", "scheme": "basic"},
    "bearer": {"type": "http", "scheme": "bearer", "description": "The accessToken of a login."},
    "header": {"type": "apiKey", "in": "header", "name": "accessToken"},
    "parameter": {"type": "apiKey", "in": "query", "name": "accessToken"},
}
_ABOUT: Final = (
    "Service discovery and configuration over the Nacos protocol. All methods take parameters in the query and in a "
    "form; those in the query take precedence. Without authentication the security schemes are ignored."
)
_ARCHIVE: Final[_Json] = {
    "type": "object",
    "required": ["file"],
    "properties": {"file": {"type": "string", "contentMediaType": "application/zip"}},
    "additionalProperties": {"type": "string", "description": "A parameter that is not in the query."},
}


def document(operations: Mapping[tuple[str, str], PathOperations], version: str) -> _Json:
    """Return the document. ``version``: of the server; the API only changes with its first two numbers."""
    schemas = _Schemas(each for operation in operations.values() for each in _endpoints(operation))
    paths: dict[str, _Json] = {}
    for method, path in sorted(operations, key=lambda each: (each[1], each[0])):
        paths.setdefault(path, {})[method.lower()] = _operation(operations[method, path], schemas)
    return {
        "openapi": "3.1.0",
        "info": {"title": "nacos-core", "version": ".".join(version.split(".")[:2]), "description": _ABOUT},
        "security": [{name: []} for name in _SECURITY],
        "paths": paths,
        "components": {
            "schemas": schemas.components,
            "securitySchemes": _SECURITY,
            "responses": {
                **{f"status{each}": {"description": text, "content": _ANYTHING} for each, text in _STATUSES.items()},
                **{
                    f"result{each}": {"description": _STATUSES[each], "content": schemas.result(None)}
                    for each in _ALWAYS_RESULTS
                },
            },
        },
    }


class _Schemas:
    """The schemas of all types in requests and responses."""

    def __init__(self, endpoints: Iterable[Endpoint]) -> None:
        types: list[Any] = [Result, ErrorPage, Page]
        for endpoint in endpoints:
            types += [endpoint.response] if endpoint.response is not None else []
            types += [each.body.schema for each in endpoint.declarations if each.body is not None and each.body.schema]
        found, components = msgspec.json.schema_components(
            types, ref_template=_REFERENCE, schema_hook=lambda type: {"description": "Any JSON value."}
        )
        # A default may be a tuple, which is no array for a validator.
        self.components: _Json = msgspec.json.decode(msgspec.json.encode(components))
        self._schemas = {str(type): schema for type, schema in zip(types, found, strict=True)}

    def of(self, type: Any) -> _Json:
        """Return the schema of a type."""
        return self._schemas[str(type)]

    def result(self, type: Any) -> _Json:
        """Return the content of a v2 or v3 response with data of this type."""
        return {"application/json": {"schema": self._result(type)}}

    def result_or_failure(self, type: Any) -> _Json:
        """Return the content of a v2 or v3 response that also reports errors with status 200."""
        failure = {"allOf": [self.of(Result)], "properties": {"code": {"not": {"const": 0}}}}
        return {"application/json": {"schema": {"anyOf": [self._result(type), failure]}}}

    def _result(self, type: Any) -> _Json:
        schema = self.of(Result)
        return schema if type is None else {"allOf": [schema], "properties": {"data": self.of(type)}}


def _endpoints(operations: PathOperations) -> list[Endpoint]:
    return [each.endpoint for each in (operations.default, *operations.variants)]


class _Named:
    """A parameter under one of its names."""

    def __init__(self, name: str, input: Input) -> None:
        self.name = name
        self.meaning = input.meaning
        self.schema = _TYPES[input.type]
        self.in_query = input.in_query
        self.is_required = False


def _parameters(operations: PathOperations) -> dict[str, _Named]:
    """Return the parameters of all endpoints under a path. Those that all of them require are required."""
    version = operations.default.route.version
    found: dict[str, _Named] = {}
    required: list[set[str]] = []
    for endpoint in _endpoints(operations):
        inputs = [input for each in endpoint.declarations for input in each.inputs]
        required.append({input.name_in(version) for input in inputs if version in input.required})
        for input in inputs:
            for name in input.names_in(version):
                found.setdefault(name, _Named(name, input))
    for name in set.intersection(*required):
        found[name].is_required = True
    for each in operations.variants:
        if each.route.variant is not None:
            name, value = each.route.variant.value
            summary = each.endpoint.summary[0].lower() + each.endpoint.summary[1:]
            chosen = f"`{value}`" if value else "Any text"
            more = f" {found[name].meaning}" if name in found else ""
            meaning = f"{chosen} selects another operation: {summary}{more}"
            found[name] = _Named(name, Input(name, meaning, in_query=True))
    return found


def _operation(operations: PathOperations, schemas: _Schemas) -> _Json:
    route, endpoint = operations.default.route, operations.default.endpoint
    is_open = endpoint.access == "open"
    named = _parameters(operations)
    in_path = re.findall(r"{(\w+)}", route.path)
    in_form = [each for each in named.values() if route.method in _WITH_BODY and not each.in_query]
    in_query = [each for each in named.values() if each not in in_form and each.name not in in_path]
    operation: _Json = {
        "operationId": _operation_id(route.method, route.path),
        "summary": endpoint.summary,
        **({} if is_open else {"description": _ACCESS[endpoint.access]}),
        "tags": [next((area for word, area in _AREAS.items() if f"/{word}/" in route.path), "operations")],
        "parameters": [
            *(_parameter(named[name], "path", is_required=True) for name in in_path),
            *(_parameter(each, "query", is_required=each.is_required) for each in in_query),
            *_headers(operations),
        ],
    }
    if body := _body(operations, in_form, schemas):
        operation["requestBody"] = body
    operation["responses"] = _responses(operations.default, _endpoints(operations), {*named}, schemas)
    if is_open:
        operation["security"] = []
    if route.audience is not None:
        operation["deprecated"] = True
    return operation


def _operation_id(method: str, path: str) -> str:
    is_file = "." in path  # index.html exists at the root and below /nacos
    words = re.split(r"[/{}.-]+", path if is_file else path.removeprefix("/nacos/"))
    return method.lower() + "".join(word[:1].upper() + word[1:] for word in words)


def _parameter(named: _Named, place: str, *, is_required: bool) -> _Json:
    described = {"name": named.name, "in": place, "description": named.meaning, "schema": named.schema}
    return described | {"required": True} if is_required else described


def _headers(operations: PathOperations) -> list[_Json]:
    inputs = (input for endpoint in _endpoints(operations) for each in endpoint.declarations for input in each.inputs)
    headers = {input.header: input for input in inputs if input.header}
    return [
        {"name": name, "in": "header", "description": input.meaning, "schema": _TYPES[input.type]}
        for name, input in headers.items()
    ]


def _body(operations: PathOperations, in_form: list[_Named], schemas: _Schemas) -> _Json:
    content: _Json = {}
    required = [each.name for each in in_form if each.is_required]
    if in_form:
        properties = {each.name: each.schema | {"description": each.meaning} for each in in_form}
        form: _Json = {"type": "object", "properties": properties}
        content["application/x-www-form-urlencoded"] = {"schema": form | ({"required": required} if required else {})}
    for body in (each.body for endpoint in _endpoints(operations) for each in endpoint.declarations):
        if body is not None and body.schema is None:
            content["multipart/form-data"] = {"schema": _ARCHIVE}
        elif body is not None:
            content["application/json"] = {"schema": schemas.of(body.schema)}
    return {"required": bool(required) or not in_form, "content": content} if content else {}


def _responses(default: Operation, endpoints: list[Endpoint], names: set[str], schemas: _Schemas) -> _Json:
    route, endpoint = default.route, default.endpoint
    statuses = {400, *(status for each in endpoints for status in each.statuses)}
    if any(each.has_forecast for each in endpoints):  # something has changed since the sender has seen it
        statuses.add(409)
    if route.audience is not None:
        statuses.add(410)
    if endpoint.access != "open":
        statuses |= {403, 429, 503}
        if route.method != "GET" or "linearizable" in names:
            statuses.add(504)
    results = () if route.version == 1 or endpoint.content == "bare" else _ALWAYS_RESULTS
    references = {each: f"result{each}" if each in results else f"status{each}" for each in sorted(statuses - {200})}
    return {
        "200": {"description": "Success.", "content": _content(default, schemas)},
        **{str(each): {"$ref": f"#/components/responses/{name}"} for each, name in references.items()},
    }


def _content(operation: Operation, schemas: _Schemas) -> _Json:
    endpoint = operation.endpoint
    match endpoint.content:
        case "archive":
            return {"application/octet-stream": {}}
        case "text":
            return {"text/plain": {}}
        case "bare" if endpoint.response is not None:
            return {"application/json": {"schema": schemas.of(endpoint.response)}}
        case "data" if operation.route.version != 1 and "/v2/core/loader/" not in operation.route.path:
            return (schemas.result_or_failure if 200 in endpoint.statuses else schemas.result)(endpoint.response)
        case _:
            return _ANYTHING
