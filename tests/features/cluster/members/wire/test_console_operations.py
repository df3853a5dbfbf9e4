"""Endpoints of the web console for operators and administrators."""

import time
from typing import TYPE_CHECKING, Any

from nacos_core import __version__
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

CLUSTER = "/nacos/v3/console/core/cluster"


def get(node: NodeThread, path: str, **query: object) -> Any:
    answer = call_http(node.port, "GET", path, query)
    assert answer.json["code"] == 0, answer
    return answer.json["data"]


def test_members_are_described(node: NodeThread) -> None:
    found = get(node, f"{CLUSTER}/overview")
    assert (found["standsAlone"], found["isReady"], found["seesMajority"]) == (True, True, True)
    (member,) = found["members"]
    assert (member["isThis"], member["isLeader"], member["version"]) == (True, True, __version__)
    assert member["appliedIndex"] >= 1
    assert member["memoryBytes"] > 10_000_000


def test_samples_show_the_load_of_the_node(new_node: NodeThread) -> None:
    for _ in range(3):
        get(new_node, f"{CLUSTER}/samples")
        new_node.advance(seconds=5)
    last = get(new_node, f"{CLUSTER}/samples")[-1]
    assert last["httpRequests"] > 0
    assert abs(last["time"] / 1000 - time.time()) < 60
    assert last["processors"] > 0
    assert last["memoryBytes"] > 10_000_000


def test_namespaces_have_the_number_of_their_resources(node: NodeThread) -> None:
    created, used = phrases.unique("created"), phrases.unique("used")
    form = {"customNamespaceId": created, "namespaceName": "Created", "namespaceDesc": "for tests"}
    assert call_http(node.port, "POST", "/nacos/v3/console/core/namespace", form=form).json["data"]
    form = {"namespaceId": created, "groupName": "g", "dataId": "d", "content": "x"}
    assert call_http(node.port, "POST", "/nacos/v3/admin/cs/config", form=form).json["code"] == 0
    for namespace in (created, used):
        form = {"namespaceId": namespace, "serviceName": "orders"}
        assert call_http(node.port, "POST", "/nacos/v3/admin/ns/service", form=form).json["code"] == 0
    found = {each["namespace"]: each for each in get(node, "/nacos/v3/console/core/namespace/usage")["namespaces"]}
    assert found[created] == {
        "namespace": created,
        "name": "Created",
        "description": "for tests",
        "isCreated": True,
        "configs": 1,
        "services": 1,
        "values": 0,
    }
    assert (found[used]["isCreated"], found[used]["services"]) == (False, 1)
    assert found["public"]["isCreated"] is False


def test_quotas_are_listed_with_their_usage(node: NodeThread) -> None:
    namespace = phrases.unique("limited")
    form = {"namespaceId": namespace, "groupName": "g", "quota": 7}
    assert call_http(node.port, "POST", "/nacos/v3/admin/cs/capacity", form=form).json["data"]
    found = get(node, "/nacos/v3/console/cs/quotas")
    assert (found["isEnforced"], found["countMax"]) == (False, 100_000)
    expected = {"group": "g", "usage": 0, "countMax": 7, "bytesMax": 102_400, "ownCountMax": 7, "ownBytesMax": 0}
    assert {"namespace": namespace} | expected in found["quotas"]
    assert ("public", "", 0) in {(each["namespace"], each["group"], each["ownCountMax"]) for each in found["quotas"]}


def test_held_lock_is_listed_and_released(node: NodeThread, connection: GrpcConnection) -> None:
    key = phrases.unique("report")
    lock = {"key": key, "lockType": "NACOS_LOCK", "expiredTime": 60_000}
    request = {"lockInstance": lock, "lockOperationEnum": "ACQUIRE"}
    assert connection.call("LockOperationRequest", request).body["result"]
    found = get(node, "/nacos/v3/console/core/lock/list", key=key)
    assert found["totalCount"] == 1
    (held,) = found["locks"]
    assert (held["key"], held["owner"], held["expires"] - held["since"]) == (key, "127.0.0.1", 60_000)
    answer = call_http(node.port, "DELETE", "/nacos/v3/console/core/lock", {"key": key})
    assert answer.json["data"] is True
    assert get(node, "/nacos/v3/console/core/lock/list", key=key) == {"totalCount": 0, "locks": []}
