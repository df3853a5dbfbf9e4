"""Instances as targets for the HTTP service discovery of Prometheus."""

from typing import TYPE_CHECKING, Any
from urllib.parse import quote

import pytest

from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

ALL = "/nacos/prometheus"


def register(node: NodeThread, namespace: str, service: str, ip: str, **more: str) -> None:
    form = {"namespaceId": namespace, "serviceName": service, "ip": ip, "port": "80"} | more
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"


def ask(node: NodeThread, *names: str) -> HttpAnswer:
    words = ("namespaceId", "service")
    path = "".join(f"/{word}/{quote(name, safe='')}" for word, name in zip(words, names, strict=False))
    return call_http(node.port, "GET", ALL + path)


def targets(node: NodeThread, *names: str) -> dict[str, dict[str, Any]]:
    """Return the labels of each target."""
    answer = ask(node, *names)
    assert answer.status == 200
    assert answer.headers["content-type"].replace(" ", "").lower() == "application/json;charset=utf-8"
    assert all(each.keys() == {"targets", "labels"} and len(each["targets"]) == 1 for each in answer.json)
    return {each["targets"][0]: each["labels"] for each in answer.json}


def test_prometheus_targets_have_labels(node: NodeThread) -> None:
    namespace = phrases.unique("scraped")
    metadata = '{"__metrics_path__":"/m","app.kubernetes.io/name":"shop","0day":"x","__meta_serviceName":"forged"}'
    register(node, namespace, "orders", "10.9.0.1", metadata=metadata, clusterName="c1", groupName="g")
    register(node, namespace, "orders", "fe80::1", healthy="false")
    register(node, namespace, "orders", "10.9.0.2", enabled="false")
    register(node, namespace, "orders", "10.9.0.3", port="0")
    assert targets(node, namespace) == {
        "10.9.0.1:80": {
            "__metrics_path__": "/m",
            "app_kubernetes_io_name": "shop",
            "_0day": "x",
            "__meta_clusterName": "c1",
            "__meta_namespaceId": namespace,
            "__meta_groupName": "g",
            "__meta_serviceName": "orders",
            "__meta_healthy": "true",
        },
        "[fe80::1]:80": {
            "__meta_clusterName": "DEFAULT",
            "__meta_namespaceId": namespace,
            "__meta_groupName": "DEFAULT_GROUP",
            "__meta_serviceName": "orders",
            "__meta_healthy": "false",
        },
    }


def test_prometheus_targets_are_filtered(node: NodeThread) -> None:
    one, other = phrases.unique("scraped"), phrases.unique("scraped")
    for number in range(50):  # more than the server scans in one slice
        register(node, one, f"s{number}", f"10.9.1.{number}")
    register(node, one, "s1", "10.9.2.1", groupName="g")
    register(node, other, "s1", "10.9.3.1")
    assert len(targets(node, one)) == 51
    assert targets(node, other).keys() == {"10.9.3.1:80"}
    assert targets(node).keys() >= {*targets(node, one), *targets(node, other)}
    assert targets(node, one, "s1").keys() == {"10.9.1.1:80", "10.9.2.1:80"}
    assert targets(node, one, "g@@s1").keys() == {"10.9.2.1:80"}
    assert targets(node, one, "s").keys() == targets(node, phrases.unique("scraped")).keys() == set()
    assert list(targets(node, one)) == list(targets(node, one)), "the order is stable"


@pytest.mark.parametrize("path", ["/namespaceId", "/namespaceId/", "/namespaceId/a/service", "/namespaceId/a/service/"])
def test_incomplete_path_is_not_found(node: NodeThread, path: str) -> None:
    assert call_http(node.port, "GET", ALL + path).status == 404


def test_targets_refuse_post(node: NodeThread) -> None:
    for path in (ALL, f"{ALL}/namespaceId/a", f"{ALL}/namespaceId/a/service/b"):
        answer = call_http(node.port, "POST", path)
        assert (answer.status, answer.headers["allow"]) == (405, "GET, HEAD, OPTIONS")
