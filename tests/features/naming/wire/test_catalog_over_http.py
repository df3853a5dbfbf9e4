"""Catalog endpoints that consoles and scripts of 1.x and 2.x use."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

V1 = "/nacos/v1/ns"
V2 = "/nacos/v2/ns"
IP = "10.8.0.1"


def call(node: NodeThread, path: str, **query: Any) -> HttpAnswer:
    return call_http(node.port, "GET", path, query)


def register(node: NodeThread, name: str, port: int, **fields: Any) -> None:
    form = {"serviceName": name, "ip": IP, "port": port} | fields
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"


@pytest.fixture
def name(node: NodeThread) -> str:
    """Register two healthy instances, one of them disabled, and an unhealthy one in cluster c1; return the service."""
    name = phrases.unique("catalog")
    register(node, name, 80)
    register(node, name, 81, enabled="false")
    register(node, name, 82, healthy="false", clusterName="c1")
    return name


def test_instances_are_listed_in_pages(node: NodeThread, name: str) -> None:
    path = f"{V1}/catalog/instances"
    pages = [call(node, path, serviceName=name, pageNo=number, pageSize=2).json for number in (1, 2, 3)]
    assert [(page["count"], len(page["list"])) for page in pages] == [(3, 2), (3, 1), (3, 0)]
    shown = [host for page in pages for host in page["list"]]
    assert phrases.ports(shown) == [80, 81, 82], "the list includes the disabled instance"
    assert {host["port"]: host["healthy"] for host in shown} == {80: True, 81: True, 82: False}
    of_cluster = call(node, path, serviceName=name, clusterName="c1", pageNo=1, pageSize=10).json
    assert (of_cluster["count"], phrases.ports(of_cluster["list"])) == (1, [82])
    for wrong in ({"serviceName": name, "clusterName": "c2"}, {"serviceName": phrases.unique("absent")}):
        absent = call(node, path, pageNo=1, pageSize=10, **wrong)
        assert (absent.status, "is not found" in absent.text) == (404, True)
    assert call(node, path, serviceName=name, pageNo=1).status == 400


def test_v2_instance_list_filters_by_state(node: NodeThread, name: str) -> None:
    def listed(**query: Any) -> dict[str, Any]:
        answer = call(node, f"{V2}/catalog/instances", serviceName=name, pageNo=1, pageSize=10, **query).json
        assert (answer["code"], set(answer["data"])) == (0, {"instances", "count"})
        data: dict[str, Any] = answer["data"]
        assert data["count"] == len(data["instances"])
        return data

    assert phrases.ports(listed()["instances"]) == [80, 81, 82]
    assert phrases.ports(listed(healthyOnly="true", enabledOnly="true")["instances"]) == [80]
    assert phrases.ports(listed(healthyOnly="false")["instances"]) == [82]
    absent = call(node, f"{V2}/catalog/instances", serviceName=phrases.unique("absent"), pageNo=1, pageSize=1)
    assert (absent.status, absent.json["code"]) == (404, 21008)


def test_service_detail_contains_its_clusters(node: NodeThread, name: str) -> None:
    checker = json.dumps({"type": "HTTP", "path": "/x"})
    cluster = {"clusterName": "c1", "checkPort": 81, "useInstancePort4Check": "false", "healthChecker": checker}
    assert call_http(node.port, "PUT", f"{V1}/cluster", {"serviceName": name, **cluster}).text == "ok"
    update = {"serviceName": name, "protectThreshold": "0.5", "metadata": "a=1"}
    assert call_http(node.port, "PUT", f"{V1}/service", update).text == "ok"
    shown = call(node, f"{V1}/catalog/service", serviceName=name).json
    assert shown["service"] == {
        "name": name,
        "groupName": phrases.GROUP,
        "protectThreshold": 0.5,
        "selector": {"type": "none", "contextType": "NONE"},
        "metadata": {"a": "1"},
    }
    assert [cluster["name"] for cluster in shown["clusters"]] == ["DEFAULT", "c1"]
    assert shown["clusters"][1] == {
        "name": "c1",
        "serviceName": f"{phrases.GROUP}@@{name}",
        "healthChecker": {"type": "HTTP", "path": "/x", "headers": "", "expectedResponseCode": 200},
        "metadata": {},
        "defaultPort": 80,
        "defaultCheckPort": 81,
        "useIPPort4Check": False,
        "useIpPort4Check": False,
    }
    assert call(node, f"{V1}/catalog/service", serviceName=phrases.unique("absent")).status == 404


def test_service_names_are_found_by_substring(node: NodeThread, name: str) -> None:
    register(node, name, 80, namespaceId="names", groupName="g")
    register(node, phrases.unique("other"), 80, namespaceId="names")
    grouped = f"{phrases.GROUP}@@{name}"
    found = call(node, f"{V1}/service/names", expr=name).json
    assert found["services"] == {"public": [grouped], "names": [f"g@@{name}"]}
    assert (found["META-INF/services"], found["count"]) == (found["services"], 2)
    assert call(node, f"{V1}/service/names", namespaceId="public", expr=name).json["services"] == {"public": [grouped]}
    none = call(node, f"{V1}/service/names", namespaceId="nowhere").json
    assert (none["services"], none["count"]) == ({"nowhere": []}, 0)


def test_instance_health_is_listed_by_address(node: NodeThread, name: str) -> None:
    def health_of(key: str) -> list[str]:
        return sorted(call(node, f"{V1}/instance/statuses", key=key).json["ips"])

    expected = [f"{IP}:80_true", f"{IP}:81_true", f"{IP}:82_false"]
    assert (
        health_of(f"public##{phrases.GROUP}@@{name}")
        == health_of(f"{phrases.GROUP}@@{name}")
        == health_of(name)
        == expected
    )
    assert health_of(f"nowhere##{name}") == []
    for wrong in ("", "public##", "@@a"):
        assert call(node, f"{V1}/instance/statuses", key=wrong).status == 400, wrong


def test_naming_health_endpoint_answers(node: NodeThread, name: str) -> None:
    assert "healthy" in call(node, f"{V1}/health/server").json["msg"]
