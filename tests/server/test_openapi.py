"""The API document is valid and complete, and describes what the server reads and returns."""

import re
from collections.abc import Mapping
from types import SimpleNamespace
from typing import Any
from urllib.parse import urlencode

import msgspec
import pytest
from openapi_spec_validator import OpenAPIV31SpecValidator

from nacos_core import _core
from nacos_core.node.features import ROUTES
from nacos_core.server.openapi import document
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, flag, plan, text
from nacos_core.server.response_styles import InvalidFlag, MissingParameter
from support import api
from support.api import DOCUMENT, operation
from support.fuzz_words import DICTIONARY

ITEMS = [(path, method, each) for path, item in DOCUMENT["paths"].items() for method, each in item.items()]
RESULT = {"$ref": "#/components/schemas/Result"}


@pytest.mark.thorough
def test_document_is_valid() -> None:
    OpenAPIV31SpecValidator(DOCUMENT).validate()


def test_document_has_exactly_the_built_endpoints() -> None:
    described = {f"{method.upper()} {path}" for path, method, _ in ITEMS}
    assert described == {f"{route.method} {route.path}" for route in ROUTES}


def test_operations_have_unique_ids_and_summaries() -> None:
    ids = [each["operationId"] for _, _, each in ITEMS]
    assert len(set(ids)) == len(ids)
    assert all(re.fullmatch(r"[a-z][A-Za-z0-9]+", each) for each in ids)
    assert all(re.fullmatch(r"[A-Z].*\.", each["summary"]) for _, _, each in ITEMS)


def test_parameters_have_meanings() -> None:
    for path, method, each in ITEMS:
        form = each.get("requestBody", {}).get("content", {}).get("application/x-www-form-urlencoded", {})
        described = [*each["parameters"], *form.get("schema", {}).get("properties", {}).values()]
        assert all(parameter["description"].endswith(".") for parameter in described), (method, path)


def test_fuzzed_names_are_parameters() -> None:
    assert DICTIONARY.keys() - api.ALL_PARAMETERS == set()


def test_parameters_have_the_names_of_the_version() -> None:
    names = {
        version: {each["name"] for each in operation("DELETE", path)["parameters"]}
        for version, path in ((1, "/nacos/v1/cs/configs"), (2, "/nacos/v2/cs/config"), (3, "/nacos/v3/admin/cs/config"))
    }
    assert {"tenant", "group", "src_user"} <= names[1]
    assert names[2] == {"dataId", "group", "namespaceId", "tag", "srcUser", "changeMessage"}
    assert names[3] == {"dataId", "groupName", "namespaceId", "tag", "srcUser", "changeMessage"}


def test_publication_is_a_form_and_import_an_archive() -> None:
    form = operation("POST", "/nacos/v3/admin/cs/config")["requestBody"]
    schema = form["content"]["application/x-www-form-urlencoded"]["schema"]
    assert (form["required"], schema["required"]) == (True, ["dataId", "groupName", "content"])
    assert "grayLabels" in schema["properties"]
    assert "grayLabels" not in str(operation("POST", "/nacos/v2/cs/config")), "only version 3 has it"
    imported = operation("POST", "/nacos/v3/admin/cs/config/import")
    assert list(imported["requestBody"]["content"]) == ["multipart/form-data"]
    assert {"policy", "namespaceId"} <= {each["name"] for each in imported["parameters"]}
    shared = operation("POST", "/nacos/v1/cs/configs")["requestBody"]
    assert list(shared["content"]) == ["application/x-www-form-urlencoded", "application/json", "multipart/form-data"]


def test_parameters_can_be_required_in_some_versions() -> None:
    def required(path: str) -> set[str]:
        return {each["name"] for each in operation("GET", path)["parameters"] if each.get("required")}

    assert required("/nacos/v3/console/cs/config/searchDetail") == set()
    assert required("/nacos/v2/cs/config/searchDetail") == {"dataId", "group", "pageNo", "pageSize"}


def test_responses_have_the_shape_of_the_version() -> None:
    def shape(method: str, path: str) -> object:
        return operation(method, path)["responses"]["200"]["content"]

    detail = {"data": {"$ref": "#/components/schemas/ServiceDetail"}}
    result = {"application/json": {"schema": {"allOf": [RESULT], "properties": detail}}}
    assert shape("GET", "/nacos/v3/admin/ns/service") == result
    assert shape("GET", "/nacos/v1/ns/service") == {"*/*": {}}
    assert shape("GET", "/nacos/v3/admin/cs/config/export") == {"application/octet-stream": {}}


def test_not_found_is_a_result_for_generated_clients() -> None:
    def absent(method: str, path: str) -> object:
        name = operation(method, path)["responses"]["404"]["$ref"].rpartition("/")[2]
        return DOCUMENT["components"]["responses"][name]["content"]

    result = {"application/json": {"schema": RESULT}}
    assert absent("GET", "/nacos/v3/admin/cs/config") == absent("GET", "/nacos/v2/cs/config") == result
    assert absent("GET", "/nacos/v1/cs/configs") == {"*/*": {}}, "a text"


def test_only_open_routes_need_no_security() -> None:
    without = {(method.upper(), path) for path, method, each in ITEMS if each.get("security") == []}
    assert without == api.OPEN
    assert ("GET", "/nacos/v3/api-docs") in api.OPEN
    assert DOCUMENT["security"] == [{"basic": []}, {"bearer": []}, {"header": []}, {"parameter": []}]


@pytest.mark.thorough
def test_version_omits_the_patch_release() -> None:
    assert document(ROUTES.operations, "1.2.3")["info"]["version"] == "1.2"


def test_old_routes_are_deprecated_and_may_be_gone() -> None:
    deprecated = {(method.upper(), path) for path, method, each in ITEMS if each.get("deprecated")}
    assert deprecated == {route for route, audience in api.AUDIENCES.items() if audience is not None}
    assert {(method.upper(), path) for path, method, each in ITEMS if "410" in each["responses"]} == deprecated
    assert ("GET", "/nacos/v1/cs/configs") in deprecated
    assert ("GET", "/nacos/v3/admin/cs/config") not in deprecated


# --- parameters of the endpoints that the core answers itself

CORE_ROUTES = [route for route, operations in ROUTES.operations.items() if operations.default.endpoint.handler is None]
VALID = {
    **dict.fromkeys(("pageNo", "pageSize"), "1"),
    "serviceName": "orders",
    "ip": "10.0.0.1",
    "port": "80",
    "Listening-Configs": "a\x02G\x02202cb962ac59075b964b07152d234b70\x01",
}
ODD = ("a b", "other", "false", "true", "7", "{", "t")
"""Values of which at least one changes the response to a request, if the core reads the parameter."""
HEADERS = ("Long-Pulling-Timeout", "Long-Pulling-Timeout-No-Hangup", "Vipserver-Tag")


def send(
    hub: _core.Hub, method: str, path: str, query: Mapping[str, str], headers: Mapping[str, str]
) -> tuple[bytes, list[object]]:
    """Return the response of the core, and the events that it passes to Python."""
    connection = hub.connections.open("127.0.0.1", 1, grpc=False, now_ms=1)
    lines = [f"{method} {path}?{urlencode(query)} HTTP/1.1", "Host: a", "User-Agent: Nacos-Java-Client:v1.4.1"]
    lines += [f"{name}: {value}" for name, value in headers.items()]
    lines += [] if method == "GET" else ["Content-Length: 0"]
    events = hub.connections.feed(connection, "\r\n".join([*lines, "", ""]).encode(), 2)
    return hub.connections.take_output(connection), [
        (type(event).__name__, {name: getattr(event, name) for name in dir(event) if name[0] != "_"})
        for event in events
    ]


def outcome(method: str, path: str, query: Mapping[str, str], headers: Mapping[str, str]) -> object:
    """Return everything that a request leads to in a new core: response, events and registered instances."""
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    hub.set_ready(True)
    hub.configs.put("public", "G", "a", b"123", type="text", now_ms=1)
    hub.configs.publish_gray("public", "G", "a", "tag_t", 1, "tag", "t", b"4", "text", now_ms=1)
    for instance in ({"ip": "10.0.0.1", "healthy": "false"}, {"ip": "10.0.0.2", "clusterName": "other"}):
        send(hub, "POST", "/nacos/v1/ns/instance", {"serviceName": "orders", "port": "80", **instance}, {})
    response = send(hub, method, path, query, headers)
    keys, _ = hub.naming.service_keys(0, 100)
    return response, [hub.naming.all_instances(*key) for key in keys]


@pytest.mark.thorough
@pytest.mark.parametrize(("method", "path"), CORE_ROUTES)
def test_core_reads_exactly_the_declared_parameters(method: str, path: str) -> None:
    declared = api.parameters(method, path)
    valid = {name: VALID[name] for name in declared if name in VALID}
    headers = {"Long-Pulling-Timeout": "30000"}
    plain = outcome(method, path, valid, headers)
    read = {
        name
        for name in api.ALL_PARAMETERS
        if any(outcome(method, path, valid | {name: value}, headers) != plain for value in ODD)
    }
    assert read == declared.keys()
    read_headers = {
        name for name in HEADERS if any(outcome(method, path, valid, headers | {name: value}) != plain for value in ODD)
    }
    described = operation(method, path)["parameters"]
    assert read_headers == {each["name"] for each in described if each["in"] == "header"}


# --- parameters of the endpoints in Python


def read(parameters: type[Parameters], version: int, query: dict[str, str], **headers: str) -> list[object]:
    call: Any = SimpleNamespace(version=version, request=SimpleNamespace(parameters=query, headers=headers))
    return list(msgspec.structs.astuple(plan(parameters, version).read(call)))


class Example(Parameters):
    namespace: str = text("namespaceId", "Namespace.", v1="tenant")
    group: str = text("groupName", "Group.", v1="group", v2="group", required=(3,))
    cluster: str = text("clusterName", "Cluster.", also=("cluster",), default="DEFAULT")
    md5: str = text("casMd5", "MD5.", header="casMd5")
    both: str = composed(lambda call, new, old: f"{new} {old}", Input("new", "", versions=(3,)), Input("old", ""))
    tag: str = composed(lambda call, tag: f"tag {tag}", Input("", "", header="Client-Tag"), default="no tag")


def test_parameters_are_read_under_the_names_of_all_versions() -> None:
    query = {"tenant": "n", "group": "g", "new": "x", "old": "y"}
    assert read(Example, 1, query) == ["n", "g", "DEFAULT", "", "None y", "no tag"]
    assert read(Example, 3, query) == ["n", "g", "DEFAULT", "", "x y", "no tag"]
    own = {"namespaceId": "own", "groupName": "g", "cluster": "c", "casMd5": "1"}
    assert read(Example, 3, query | own, casmd5="2")[:4] == ["own", "g", "c", "2"]
    assert read(Example, 3, {"groupName": "", "group": "g", "Client-Tag": "t"})[1:] == [
        "g",
        "DEFAULT",
        "",
        "None None",
        "no tag",
    ]


def test_headers_are_read_without_parameters() -> None:
    assert read(Example, 1, {}, **{"client-tag": "t", "casmd5": "2"})[3:] == ["2", "None None", "tag t"]
    assert read(Example, 1, {"casMd5": "1"}, **{"client-tag": "", "casmd5": ""})[3:] == ["1", "None None", "tag "]


def test_first_wrong_field_decides_the_error() -> None:
    class Two(Parameters):
        first: bool = flag("first", "")
        second: str = text("second", "", required=ALWAYS)

    with pytest.raises(MissingParameter, match="'second'"):
        read(Two, 1, {})
    with pytest.raises(InvalidFlag, match="'first'"):
        read(Two, 1, {"first": "x"})


def test_missing_parameter_is_named_as_in_the_version() -> None:
    assert read(Example, 2, {})[1] == ""
    with pytest.raises(MissingParameter, match="'groupName'"):
        read(Example, 3, {"groupName": ""})
