"""Instance lists have the fields that clients of Nacos 1 and 2 need. The recordings come from those servers."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

RECORDED = json.loads((Path(__file__).parent / "answers" / "older_lists.json").read_text())


def list_fields(service: dict[str, Any]) -> set[tuple[str, type]]:
    of_hosts = {(f"hosts.{name}", type(value)) for host in service["hosts"] for name, value in host.items()}
    return {(name, type(value)) for name, value in service.items()} | of_hosts


def test_grpc_lists_have_exactly_the_fields_of_nacos_2(node: NodeThread, connection: GrpcConnection) -> None:
    """The Rust client up to 0.5.1 refuses a missing field, and Hyperf an unknown one."""
    name = phrases.unique("older")
    connection.call("SubscribeServiceRequest", phrases.subscribe(name))
    connection.call("InstanceRequest", phrases.register(name))
    call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": name})  # the node caches this other form
    answers = {
        "push": connection.wait_push("NotifySubscriberRequest", where=lambda body: bool(body["serviceInfo"]["hosts"])),
        "query": connection.call("ServiceQueryRequest", phrases.query(name)),
        "subscription": connection.call("SubscribeServiceRequest", phrases.subscribe(name)),
    }
    for kind, answer in answers.items():
        assert list_fields(answer.body["serviceInfo"]) == list_fields(RECORDED["2.4.3"][kind]), kind


def test_http_lists_have_the_fields_of_nacos_1_and_2(node: NodeThread) -> None:
    """Older clients for Go, Java and PHP take the health from `valid`, and the name from `dom`."""
    name = phrases.unique("older")
    for port, healthy in ((1, "true"), (2, "false")):
        form = {"serviceName": name, "ip": "10.3.0.1", "port": port, "healthy": healthy}
        assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
    second = call_http(node.port, "GET", "/nacos/v2/ns/instance/list", {"serviceName": name}).json["data"]
    assert list_fields(second) == list_fields(RECORDED["2.4.3"]["list"])

    first = call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": name}).json
    assert list_fields(first) >= list_fields(RECORDED["2.4.3"]["list"])
    lacking = {field for field, _ in list_fields(RECORDED["1.4.8"]["list"]) - list_fields(first)}
    assert lacking == {"env", "useSpecifiedURL", "metadata", "hosts.marked"}, "as docs/reference/differences.md says"
    assert (first["dom"], {host["port"]: host["valid"] for host in first["hosts"]}) == (name, {1: True, 2: False})

    query = {"serviceNameParam": name, "withInstances": "true", "pageNo": 1, "pageSize": 1}
    [catalog] = call_http(node.port, "GET", "/nacos/v1/ns/catalog/services", query).json
    assert {host["port"]: host["valid"] for host in catalog["clusterMap"]["DEFAULT"]["hosts"]} == {1: True, 2: False}
