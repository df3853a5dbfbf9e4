"""HTTP as curl, browsers, probes, load balancers and monitoring send it."""

import socket
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

PROBES = [
    "/nacos/actuator/health",
    "/nacos/v1/console/health/readiness",
    "/nacos/v2/console/health/liveness",
    "/nacos/v3/admin/core/state/readiness",
]
CONFIG_V3 = "/nacos/v3/admin/cs/config"
MULTIPART = {"Content-Type": "multipart/form-data; boundary=mark"}


def parts(fields: Mapping[str, str]) -> bytes:
    """Build a multipart form as `curl -F` does."""
    each = [f'--mark\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{fields[name]}\r\n' for name in fields]
    return "".join([*each, "--mark--\r\n"]).encode()


def content(node: NodeThread, data_id: str, **more: str) -> HttpAnswer:
    return call_http(node.port, "GET", phrases.V1_CONFIG, {"dataId": data_id, "group": phrases.GROUP} | more)


def publish(node: NodeThread, data_id: str, text: str = "x", **headers: str) -> HttpAnswer:
    form = {"dataId": data_id, "group": phrases.GROUP, "content": text}
    return call_http(node.port, "POST", phrases.V1_CONFIG, form=form, headers=headers)


# --- forms


def test_multipart_forms_are_read_by_core_and_python(node: NodeThread) -> None:
    name, text = phrases.unique("parts"), '<a b="1&2">x + y %41</a>\r\n'
    body = parts({"dataId": name, "group": phrases.GROUP, "content": text, "type": "xml"})
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=body, headers=MULTIPART).text == "true"
    found = content(node, name)
    assert (found.text, found.headers["config-type"]) == (text, "xml")
    body = parts({"serviceName": name, "ip": "10.0.0.1", "port": "80"})
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=body, headers=MULTIPART).text == "ok"


def test_multipart_form_without_boundary_is_refused(node: NodeThread) -> None:
    headers = {"Content-Type": "multipart/form-data"}
    answer = call_http(node.port, "POST", phrases.V1_CONFIG, form=parts({"dataId": "a"}), headers=headers)
    assert (answer.status, "boundary" in answer.text) == (400, True)


@pytest.mark.parametrize("text", ["a: x?b=1&c=2", "db:\n  url: jdbc:x?a=b&c=d\nnext: 1", "a=1&  b: 2", "a&b\nc"])
def test_unencoded_content_is_refused_instead_of_truncated(node: NodeThread, text: str) -> None:
    name = phrases.unique("plain")
    body = f"dataId={name}&group={phrases.GROUP}&content={text}".encode()
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    answer = call_http(node.port, "POST", phrases.V1_CONFIG, form=body, headers=headers)
    assert (answer.status, "encode" in answer.text) == (400, True), answer
    assert content(node, name).status == 404


def test_unencoded_content_may_precede_known_parameters(node: NodeThread) -> None:
    name = phrases.unique("plain")
    body = f"dataId={name}&group={phrases.GROUP}&content=a: b=c&type=yaml&username=x&namespaceId=".encode()
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=body, headers=headers).text == "true"
    assert content(node, name).text == "a: b=c"


def test_parameter_names_of_all_versions_are_accepted(node: NodeThread) -> None:
    name, namespace = phrases.unique("names"), "other-names"
    v3 = {"dataId": name, "groupName": phrases.GROUP, "namespaceId": namespace}
    v1 = {"dataId": name, "group": phrases.GROUP, "tenant": namespace}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=v3 | {"content": "1"}).text == "true"
    assert content(node, name).status == 404, "the default namespace must not contain it"
    for names in (v1, v3):
        assert call_http(node.port, "GET", phrases.V1_CONFIG, names).text == "1"
        assert call_http(node.port, "GET", phrases.V3_CONFIG, names).json["data"]["content"] == "1"
        assert call_http(node.port, "GET", CONFIG_V3, names).json["data"]["content"] == "1"
    assert call_http(node.port, "DELETE", CONFIG_V3, v1).json["data"] is True
    assert call_http(node.port, "GET", phrases.V1_CONFIG, v1).status == 404


@pytest.mark.parametrize(
    "flag", [{"beta": "false"}, {"beta": "TRUE"}, {"export": "false"}, {"exportV2": "false"}, {"show": "one"}], ids=str
)
def test_disabled_flags_do_not_hide_the_content(node: NodeThread, flag: dict[str, str]) -> None:
    name = phrases.unique("flags")
    assert publish(node, name).text == "true"
    assert (content(node, name, **flag).status, content(node, name, **flag).text) == (200, "x")
    assert content(node, name + "-absent", **flag).status == 404


def test_metadata_with_malformed_json_is_refused(node: NodeThread) -> None:
    form = {"serviceName": phrases.unique("metadata"), "ip": "10.0.0.1", "port": "80"}
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
    answer = call_http(node.port, "PUT", phrases.V1_INSTANCE, form=form | {"metadata": "{bad"})
    assert (answer.status, "metadata format incorrect" in answer.text) == (400, True)


# --- methods, paths and the start page


@pytest.mark.parametrize("path", [*PROBES, "/nacos", "/nacos/v3/api-docs", "/nacos/v1/ns/unknown"])
def test_head_returns_the_headers_of_get(node: NodeThread, path: str) -> None:
    got, headed = (call_http(node.port, method, path) for method in ("GET", "HEAD"))
    assert (headed.status, headed.content) == (got.status, b"")
    assert headed.headers["content-length"] == str(len(got.content))


@pytest.mark.parametrize("path", [*PROBES, "/"])
def test_options_lists_the_methods_without_cors(node: NodeThread, path: str) -> None:
    answer = call_http(node.port, "OPTIONS", path)
    assert (answer.status, answer.content, answer.headers["allow"]) == (200, b"", "GET, HEAD, OPTIONS")
    assert not [name for name in answer.headers if name.startswith("access-control")]


@pytest.mark.parametrize("path", ["{}/", "/{}", "{}//", "/nacos/%61ctuator/health"])
def test_extra_slashes_and_encoded_paths_are_accepted(node: NodeThread, path: str) -> None:
    assert call_http(node.port, "GET", path.format(PROBES[0])).json == {"status": "UP"}


def test_front_page_is_html_or_json(node: NodeThread) -> None:
    assert call_http(node.port, "GET", "/").headers["location"] == "./nacos/"
    page = call_http(node.port, "GET", "/nacos/")
    assert (page.status, page.headers["content-type"]) == (200, "text/html;charset=UTF-8")
    links = call_http(node.port, "GET", "/nacos", headers={"Accept": "application/json"}).json
    assert links["name"] == "nacos-core"
    for path in links["links"].values():
        assert call_http(node.port, "GET", path).status == 200
        assert f'href=".{path.removeprefix("/nacos")}"' in page.text


# --- requests from other web sites


@pytest.mark.parametrize(
    "headers",
    [
        {"Origin": "http://192.0.2.5"},
        {"Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site"},
        {"Origin": "null"},
    ],
    ids=str,
)
def test_requests_from_other_sites_are_refused(node: NodeThread, headers: dict[str, str]) -> None:
    name = phrases.unique("foreign")
    refused: list[tuple[str, str, dict[str, Any]]] = [
        ("POST", phrases.V1_CONFIG, {"dataId": name, "group": phrases.GROUP, "content": "x"}),
        ("POST", phrases.V1_INSTANCE, {"serviceName": name, "ip": "10.0.0.1", "port": "80"}),
        ("POST", "/nacos/v3/auth/user/admin", {"password": "of the page"}),
        ("GET", "/nacos/v2/core/loader/smartReloadCluster", {}),
    ]
    for method, path, fields in refused:
        answer = call_http(node.port, method, path, fields, headers=headers)
        assert (answer.status, "ages of " in answer.json["message"]) == (403, True), (method, path)
    assert content(node, name).status == 404


def test_requests_from_own_pages_are_accepted(node: NodeThread) -> None:
    for headers in ({"Origin": f"http://127.0.0.1:{node.port}"}, {"Sec-Fetch-Site": "same-origin"}):
        assert publish(node, phrases.unique("own"), **headers).text == "true"


# --- connections


def test_client_can_read_the_refusal_of_a_large_body(node: NodeThread) -> None:
    """Closing a connection with unread data would reset it while the client still writes."""
    size = 40 * 1024 * 1024
    with socket.create_connection(("127.0.0.1", node.port), 60) as raw:
        raw.sendall(b"POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n" % size)
        for _ in range(40):
            raw.sendall(bytes(size // 40))
        received = b""
        while part := raw.recv(65536):
            received += part
    assert received.startswith(b"HTTP/1.1 413 ")


def test_node_listens_on_both_loopback_addresses(node: NodeThread) -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    assert call_http(node.port, "GET", PROBES[0], host="::1").status == 200
    with GrpcConnection(node.grpc_port, "::1") as connection:
        assert connection.call("ServerCheckRequest", {}).body["success"] is True


def test_server_list_has_the_line_ends_of_each_client(node: NodeThread) -> None:
    address = f"127.0.0.1:{node.port}"
    assert call_http(node.port, "GET", "/nacos/serverlist").text == f"{address}\n"
    node_js = {"User-Agent": "Nacos-Java-Client:v1.0.0"}
    assert call_http(node.port, "GET", "/nacos/serverlist", headers=node_js).text.split("\r\n") == [address]
