"""Endpoints of the console that list instances, and that explain why an instance is listed."""

from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

CONSOLE = "/nacos/v3/console/ns"


def get(node: NodeThread, path: str, **fields: Any) -> Any:
    answer = call_http(node.port, "GET", f"{CONSOLE}/{path}", fields)
    assert (answer.status, answer.json["code"]) == (200, 0), answer.text
    return answer.json["data"]


def register(node: NodeThread, name: str, **fields: Any) -> None:
    form = {"serviceName": name, "ip": "10.4.0.1", "port": 80} | fields
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"


def explain(node: NodeThread, name: str) -> Any:
    (found,) = get(node, "instance/registrations", serviceName=name, ip="10.4.0.1", port=80)
    return found


def test_instances_are_omitted_if_unchanged(node: NodeThread) -> None:
    name = phrases.unique("listed")
    register(node, name)
    first = get(node, "instance/all", serviceName=name)
    assert [each["ip"] for each in first["instances"]] == ["10.4.0.1"]
    assert get(node, "instance/all", serviceName=name, digest=first["digest"]) == first | {"instances": None}
    register(node, name, weight=2)
    (changed,) = get(node, "instance/all", serviceName=name, digest=first["digest"])["instances"]
    assert changed["weight"] == 2


def test_instance_names_its_client_and_its_end(node: NodeThread) -> None:
    beating, staying, persistent = phrases.unique("beats"), phrases.unique("stays"), phrases.unique("kept")
    register(node, beating)
    found = explain(node, beating)
    assert (found["kind"], found["state"], found["clientAddress"]) == ("beats", "present", "10.4.0.1:80")
    assert found["nodeAddress"] == node.address
    assert found["removedInMs"] + found["heardMsAgo"] == 30_000
    assert found["removedInMs"] - found["unhealthyInMs"] == 15_000
    register(node, staying, metadata='{"enableClientBeat":"true"}')
    assert explain(node, staying)["removedInMs"] is None
    register(node, persistent, ephemeral="false")
    assert explain(node, persistent)["kind"] == "persistent"
    with GrpcConnection(node.grpc_port) as client:
        client_id = client.set_up(version="Nacos-Go-Client:v2.2.7", labels={"AppName": "shop"})
        name = phrases.unique("connected")
        client.call("InstanceRequest", phrases.register(name, ip="10.4.0.1"))
        found = explain(node, name)
        assert (found["kind"], found["state"], found["clientId"]) == ("connection", "present", client_id)
        assert (found["version"], found["appName"]) == ("Nacos-Go-Client:v2.2.7", "shop")
        assert client_id.endswith(f"_{found['clientAddress'].rpartition(':')[2]}")
        assert found["removedInMs"] is None
        assert found["heardMsAgo"] < 60_000
    assert get(node, "instance/registrations", serviceName="missing", ip="10.4.0.1", port=80) == []


@pytest.mark.parametrize("only_unhealthy", [False, True])
def test_services_with_unhealthy_instances_are_found(node: NodeThread, only_unhealthy: bool) -> None:
    namespace = phrases.unique("health")
    for name, healthy in (("a", "true"), ("b", "false"), ("c", "true"), ("d", "false")):
        register(node, name, namespaceId=namespace, healthy=healthy, ephemeral="false")
    query = {"namespaceId": namespace, "onlyUnhealthy": only_unhealthy, "pageNo": 2, "pageSize": 1}
    found = get(node, "service/list", **query)
    assert (found["totalCount"], found["pageItems"][0]["name"]) == ((2, "d") if only_unhealthy else (4, "b"))
