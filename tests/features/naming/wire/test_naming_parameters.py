"""Parameters of naming that are omitted, null, invalid, or spelled as in the API of configurations."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

V1, V2, V3 = "/nacos/v1/ns", "/nacos/v2/ns", "/nacos/v3/admin/ns"
CLUSTER_PATHS = [f"{V1}/cluster", f"{V3}/cluster", "/nacos/v3/console/ns/service/cluster"]
ADDRESS = {"ip": "10.3.0.1", "port": 80}
LABEL = {"type": "label", "expression": "x = y"}


class Service:
    """A service with a unique name."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.name = phrases.unique("service")

    def ask(self, method: str, path: str, **fields: Any) -> HttpAnswer:
        texts = {name: each if isinstance(each, str) else json.dumps(each) for name, each in fields.items()}
        return call_http(self.port, method, path, {"serviceName": self.name} | texts)

    def do(self, method: str, path: str, **fields: Any) -> None:
        answer = self.ask(method, path, **fields)
        assert answer.status == 200, answer.text

    def get(self, path: str = "service", **fields: Any) -> Any:
        return self.ask("GET", f"{V3}/{path}", **fields).json["data"]

    def set_check(self, checker: dict[str, Any], path: str = f"{V3}/cluster", **fields: Any) -> HttpAnswer:
        return self.ask(
            "PUT", path, clusterName="c", checkPort=81, useInstancePort4Check=False, healthChecker=checker, **fields
        )


@pytest.fixture
def service(node: NodeThread) -> Service:
    return Service(node.port)


@pytest.mark.parametrize("base", [V2, V3, "/nacos/v3/console/ns"])
def test_service_update_keeps_omitted_and_null_fields(service: Service, base: str) -> None:
    path = f"{base}/service"
    service.do("POST", path, protectThreshold=0.5, metadata={"a": "1"}, selector=LABEL)
    before = service.get()
    service.do("PUT", path)
    service.do("PUT", path, metadata=None, selector=None)
    assert service.get() == before
    service.do("PUT", path, metadata={"b": "2"})
    assert service.get() == before | {"metadata": {"b": "2"}}


@pytest.mark.parametrize(("metadata", "selector"), [("", ""), ({}, {"type": "none"})])
def test_service_update_clears_fields_that_are_empty(service: Service, metadata: object, selector: object) -> None:
    service.do("POST", f"{V3}/service", protectThreshold=0.5, metadata={"a": "1"}, selector=LABEL)
    service.do("PUT", f"{V3}/service", protectThreshold=0, metadata=metadata, selector=selector)
    shown = service.get()
    assert (shown["protectThreshold"], shown["metadata"], shown["selector"]["type"]) == (0, {}, "none")


def test_cluster_update_keeps_omitted_and_null_fields(service: Service) -> None:
    def update(checker: dict[str, Any], **fields: Any) -> tuple[Any, Any]:
        assert service.set_check(checker, **fields).status == 200
        cluster = service.get()["clusterMap"]["c"]
        return cluster["healthChecker"], cluster["metadata"]

    service.do("POST", f"{V3}/service", metadata=None, selector=None)
    assert update({"type": "MYSQL"}, metadata=None) == ({"type": "MYSQL", "user": "", "pwd": "", "cmd": ""}, {})
    whole = {"type": "MYSQL", "user": "u", "pwd": "p", "cmd": "select 1"}
    update(whole, metadata={"a": "1"})
    assert update({"type": "MYSQL", "cmd": "select 2", "user": None}) == (whole | {"cmd": "select 2"}, {"a": "1"})
    assert update({"type": "TCP"}, metadata=None) == ({"type": "TCP"}, {"a": "1"})
    assert update({"type": "MYSQL"}, metadata={}) == ({"type": "MYSQL", "user": "", "pwd": "", "cmd": ""}, {})


def test_null_keeps_the_metadata_of_instances(service: Service) -> None:
    service.do("POST", f"{V3}/instance", **ADDRESS, ephemeral=False)
    batch = f"{V3}/instance/metadata/batch"
    service.do("PUT", batch, metadata={"a": "1"}, instances=None, consistencyType="persistent")
    for method, path in (
        ("PUT", f"{V3}/instance"),
        ("PUT", f"{V3}/instance/partial"),
        ("PUT", batch),
        ("DELETE", batch),
    ):
        service.do(method, path, **ADDRESS, metadata=None)
        assert service.get("instance", **ADDRESS)["metadata"] == {"a": "1"}


@pytest.mark.parametrize("base", [V1, V2, V3])
def test_core_registers_an_instance_with_null_metadata(service: Service, base: str) -> None:
    service.do("POST", f"{base}/instance", **ADDRESS, metadata=None)
    assert service.get("instance", **ADDRESS)["metadata"] == {}


@pytest.mark.parametrize("path", CLUSTER_PATHS)
def test_http_check_that_cannot_be_sent_is_refused(service: Service, path: str) -> None:
    service.do("POST", f"{V3}/service")
    paths = ("http://localhost/health", "HTTPS://a", " //localhost/x", "/a#b", "/a\r\nB: c")
    headers = ("A:b\r\nC:d", "A:b\n", "A:b|content-length: 3", "Transfer-Encoding:chunked", "no colon", "A B:c")
    for fields in [*({"path": each} for each in paths), *({"headers": each} for each in headers)]:
        answer = service.set_check({"type": "HTTP"} | fields, path)
        assert (answer.status, "'healthChecker'" in answer.text, f"`{next(iter(fields))}`" in answer.text) == (
            400,
            True,
            True,
        ), fields
        assert path.startswith(V1) or answer.json["code"] == 20002
    assert service.get()["clusterMap"] == {}
    assert service.set_check({"type": "HTTP", "headers": "{}"}, path).status == 200
    for good in ("", "health", "/é", "/h?a=b c", "/a//b?next=http://localhost/&c=%23"):
        assert service.set_check({"type": "HTTP", "path": good, "headers": "A: b:c|Host:d|"}, path).status == 200


@pytest.mark.parametrize("name", ["tenant", "namespace"])
@pytest.mark.parametrize("base", [V1, V2, V3])
def test_other_names_select_namespace_and_group(service: Service, base: str, name: str) -> None:
    namespace = phrases.unique("ns")
    place = {name: namespace, "group": "g", "namespaceId": ""}
    service.do("POST", f"{base}/service", **place)
    assert service.ask("GET", f"{V3}/service").status == 404
    service.do("POST", f"{V3}/service", protectThreshold=0.25)
    service.do("PUT", f"{base}/service", **place, protectThreshold=0.5)
    assert service.get(namespaceId=namespace, groupName="g")["protectThreshold"] == 0.5
    assert service.get("service/list", **place)["totalCount"] == 1
    service.do("DELETE", f"{base}/service", **place)
    assert service.get(namespaceId="public", **{name: namespace})["protectThreshold"] == 0.25, "the own name wins"


@pytest.mark.parametrize("name", ["tenant", "namespace"])
@pytest.mark.parametrize("base", [V1, V2, V3])
def test_core_takes_other_names_of_namespace_and_group(service: Service, base: str, name: str) -> None:
    namespace = phrases.unique("ns")
    place, own = {name: namespace, "group": "g"}, {"namespaceId": namespace, "groupName": "g"}
    service.do("POST", f"{base}/instance", **ADDRESS, **place)
    assert (service.get("instance/list"), len(service.get("instance/list", **own))) == ([], 1)
    assert len(service.ask("GET", phrases.V1_LIST, **place).json["hosts"]) == 1
    service.do("DELETE", f"{base}/instance", **ADDRESS, **place)
    assert service.get("instance/list", **own) == []
