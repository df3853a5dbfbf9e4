"""Configuration quotas are shown, set and enforced in every API (docs/reference/schemas.md)."""

import io
import json
import zipfile
from collections.abc import Iterator
from typing import Any

import pytest

from features.config.wire.test_config_copies_over_http import PATHS, ConfigNamespace, clone_entry, copy_result
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

V1 = phrases.V1_CONFIG
V2 = "/nacos/v2/cs/config"
V3 = "/nacos/v3/admin/cs/config"
CAPACITY_V1 = "/nacos/v1/cs/capacity"
CAPACITY = "/nacos/v3/admin/cs/capacity"
DONE = {"code": 0, "message": "success", "data": True}


@pytest.fixture(scope="module")
def strict(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    """Start a node with a quota of three configurations per namespace and 20 bytes per configuration."""
    folder = tmp_path_factory.mktemp("quotas")
    settings = ("--config-quota", "on", "--config-quota-namespace", "3", "--config-quota-bytes", "20")
    with NodeThread(folder, *settings) as running:
        yield running
    assert "Traceback" not in running.errors


def fill(node: NodeThread) -> str:
    """Create a namespace that has reached its quota."""
    space = ConfigNamespace(node)
    for data_id in ("a", "b", "c"):
        space.publish(data_id, "1")
    return space.namespace


def publish(node: NodeThread, path: str, namespace: str, data_id: str, content: str = "1") -> HttpAnswer:
    namespace_field = "tenant" if path == V1 else "namespaceId"
    group = "groupName" if path == V3 else "group"
    form = {"dataId": data_id, group: "G", namespace_field: namespace, "content": content}
    return call_http(node.port, "POST", path, form=form)


def capacity(node: NodeThread, **query: str) -> dict[str, Any]:
    shown: dict[str, Any] = call_http(node.port, "GET", CAPACITY, query).json["data"]
    return shown


@pytest.mark.parametrize("path", [V2, V3])
def test_exceeded_quota_is_refused_with_its_code(strict: NodeThread, path: str) -> None:
    namespace = fill(strict)
    answer = publish(strict, path, namespace, "d")
    text = f"namespace '{namespace}' has 3 configurations, and its quota is 3"
    assert (answer.status, answer.json) == (400, {"code": 5033, "message": "namespace is over its quota", "data": text})
    answer = publish(strict, path, namespace, "a", "x" * 21)
    text = f"the content has 21 bytes, and a configuration of group 'G' of namespace '{namespace}' may have 20"
    assert (answer.status, answer.json) == (400, {"code": 5034, "message": "content is over its limit", "data": text})
    assert publish(strict, path, namespace, "a", "x" * 20).json == DONE, (
        "an update does not count as a new configuration"
    )
    form = {"namespaceId": namespace, "groupName": "G", "quota": "1"}
    call_http(strict.port, "DELETE", V3, {"dataId": "a", "groupName": "G", "namespaceId": namespace})
    assert call_http(strict.port, "POST", CAPACITY, form=form).json == DONE
    answer = publish(strict, path, namespace, "a")
    text = f"group 'G' of namespace '{namespace}' has 2 configurations, and its quota is 1"
    assert (answer.status, answer.json) == (400, {"code": 5032, "message": "group is over its quota", "data": text})


def test_v1_quota_error_is_a_text(strict: NodeThread) -> None:
    namespace = fill(strict)
    answer = publish(strict, V1, namespace, "d")
    text = f"caused: errCode: 5033, errMsg: namespace '{namespace}' has 3 configurations, and its quota is 3;"
    assert (answer.status, answer.text) == (400, text)
    assert publish(strict, V1, namespace, "a", "2").text == "true"


def test_grpc_quota_error_has_the_quota_code(strict: NodeThread) -> None:
    namespace = fill(strict)
    with GrpcConnection(strict.grpc_port) as connection:
        connection.set_up()
        fields = {"dataId": "d", "group": "G", "tenant": namespace, "content": "1"}
        answer = connection.call("ConfigPublishRequest", fields).body
        assert (answer["resultCode"], answer["errorCode"], answer["success"]) == (500, 5033, False)
        assert answer["message"] == f"namespace '{namespace}' has 3 configurations, and its quota is 3"
        answer = connection.call("ConfigPublishRequest", fields | {"dataId": "a", "content": "x" * 21}).body
        assert answer["errorCode"] == 5034
        assert connection.call("ConfigPublishRequest", fields | {"dataId": "a"}).body["success"]


def test_promotion_and_rollback_respect_the_quota(strict: NodeThread) -> None:
    namespace = fill(strict)
    over = {"code": 5033, "message": "namespace is over its quota"}
    over["data"] = f"namespace '{namespace}' has 3 configurations, and its quota is 3"
    key = {"dataId": "d", "groupName": "G", "namespaceId": namespace}
    release = key | {"content": "1", "betaIps": "10.0.0.1"}
    assert call_http(strict.port, "POST", V3, form=release).json == DONE, "gray releases do not use the quota"
    answer = call_http(strict.port, "POST", f"{V3}/gray/promote", form=key | {"grayName": "beta"})
    assert (answer.status, answer.json) == (400, over)
    answer = call_http(strict.port, "POST", V3, form=release | {"content": "x" * 21})
    assert (answer.status, answer.json["code"]) == (400, 5034)
    a = key | {"dataId": "a"}
    assert call_http(strict.port, "DELETE", V3, a).json == DONE
    assert publish(strict, V3, namespace, "e").json == DONE
    removed = call_http(strict.port, "GET", "/nacos/v3/admin/cs/history/list", a).json["data"]["pageItems"][0]
    assert removed["opType"].strip() == "D"
    rollback = ("POST", "/nacos/v3/admin/cs/history/rollback")
    answer = call_http(strict.port, *rollback, form=a | {"nid": removed["id"]})
    assert (answer.status, answer.json) == (400, over)
    assert call_http(strict.port, "DELETE", V3, key | {"dataId": "e"}).json == DONE
    assert call_http(strict.port, *rollback, form=a | {"nid": removed["id"]}).status == 200


@pytest.mark.parametrize("path", PATHS)
def test_clone_over_the_quota_writes_nothing(strict: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(strict), ConfigNamespace(strict)
    for data_id in ("a", "b", "c"):
        source.publish(data_id, "1")
    for data_id in ("a", "x"):
        target.publish(data_id, "mine")
    clones = [clone_entry(path, item) for item in source.listed()]
    for policy in ("SKIP", "OVERWRITE"):
        answer = target.clone(path, clones, policy=policy)
        assert (answer.status, "its quota is 3" in answer.text) == (400, True)
    assert target.contents() == {"a": "mine", "x": "mine"}
    assert copy_result(path, target.clone(path, clones[:2], policy="SKIP"))["succCount"] == 1


@pytest.mark.parametrize("path", PATHS)
def test_import_over_the_quota_writes_nothing(strict: NodeThread, path: str) -> None:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for data_id in ("a", "b", "c", "large", "d"):
            archive.writestr(f"G/{data_id}", "x" * 21 if data_id == "large" else "1")
    target = ConfigNamespace(strict)
    target.publish("x", "mine")
    for policy in ("ABORT", "OVERWRITE"):
        assert target.upload(path, packed.getvalue(), policy=policy).status == 400
    assert set(target.contents()) == {"x"}


@pytest.mark.parametrize("policy", ["ABORT", "SKIP"])
@pytest.mark.parametrize("path", PATHS)
def test_import_reports_failed_and_skipped_configs(strict: NodeThread, path: str, policy: str) -> None:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for data_id in ("a", "b", "c"):
            archive.writestr(f"G/{data_id}", "1")
    target = ConfigNamespace(strict)
    target.publish("b", "mine")
    copied = copy_result(path, target.upload(path, packed.getvalue(), policy=policy))
    b, c = {"dataId": "b", "group": "G"}, {"dataId": "c", "group": "G"}
    if policy == "ABORT":
        assert copied == {"succCount": 1, "skipCount": 1, "failData": [b], "skipData": [c]}
        assert target.contents() == {"a": "1", "b": "mine"}
    else:
        assert copied == {"succCount": 2, "skipCount": 1, "skipData": [b]}


def test_quota_and_usage_are_read_and_set(strict: NodeThread) -> None:
    namespace = fill(strict)
    shown = {"namespaceId": namespace, "groupName": None, "quota": 3, "usage": 3, "maxSize": 20}
    shown |= {"maxAggrCount": 0, "maxAggrSize": 0, "enforced": True}
    assert capacity(strict, namespaceId=namespace) == shown
    form = {"namespaceId": namespace, "quota": "4", "maxSize": "30", "maxAggrCount": "1"}
    assert call_http(strict.port, "POST", CAPACITY, form=form).json == DONE
    assert capacity(strict, namespaceId=namespace) == shown | {"quota": 4, "maxSize": 30}
    assert publish(strict, V3, namespace, "d", "x" * 30).json == DONE
    in_group = shown | {"groupName": "G", "quota": 4, "maxSize": 30, "usage": 4}
    assert capacity(strict, namespaceId=namespace, groupName="G") == in_group
    assert capacity(strict, namespaceId=namespace, groupName="H") == in_group | {"groupName": "H", "usage": 0}
    detail = call_http(strict.port, "GET", "/nacos/v3/admin/core/namespace", {"namespaceId": namespace}).json["data"]
    assert (detail["quota"], detail["configCount"]) == (4, 4)
    call_http(strict.port, "POST", CAPACITY, form={"namespaceId": namespace, "quota": "0", "maxSize": "0"})
    assert capacity(strict, namespaceId=namespace) == shown | {"usage": 4}, "0 restores the default"
    assert publish(strict, V3, namespace, "d", "2").json == DONE, "updates are allowed above the quota"


def test_v1_capacity_api_uses_v1_names(strict: NodeThread) -> None:
    namespace = fill(strict)
    answer = call_http(strict.port, "POST", CAPACITY_V1, form={"tenant": namespace, "group": "G", "quota": "9"})
    assert answer.json == {"code": 200, "message": None, "data": True}
    answer = call_http(strict.port, "GET", CAPACITY_V1, {"tenant": namespace, "group": "G"})
    shown = answer.json["data"]
    assert (answer.json["code"], shown["tenant"], shown["group"]) == (200, namespace, "G")
    assert (shown["quota"], shown["usage"], shown["maxSize"]) == (9, 3, 20)


def test_cluster_quota_is_shown_and_enforced(tmp_path: Any) -> None:
    settings = ("--config-quota", "on", "--config-quota-cluster", "2")
    with NodeThread(tmp_path, *settings) as node:
        for namespace in ("one", "two"):
            assert publish(node, V3, namespace, "a").json == DONE
        answer = publish(node, V3, "three", "a")
        text = "the cluster has 2 configurations, and its quota is 2"
        assert (answer.status, answer.json) == (
            400,
            {"code": 5031, "message": "cluster is over its quota", "data": text},
        )
        shown = capacity(node)
        assert (shown["namespaceId"], shown["quota"], shown["usage"]) == (None, 2, 2)
        assert (shown["maxSize"], shown["enforced"]) == (100 * 1024, True)


def test_quotas_survive_a_restart_and_can_be_disabled(tmp_path: Any) -> None:
    with NodeThread(tmp_path, "--config-quota", "on") as node:
        call_http(node.port, "POST", CAPACITY, form={"namespaceId": "dev", "quota": "1"})
        assert publish(node, V3, "dev", "a").json == DONE
        assert publish(node, V3, "dev", "b").json["code"] == 5033
        node.stop()
        node.start()
        assert publish(node, V3, "dev", "b").json["code"] == 5033
        node.stop()
        node.arguments = []
        node.start()
        assert publish(node, V3, "dev", "b").json == DONE
        shown = capacity(node, namespaceId="dev")
        assert (shown["quota"], shown["usage"], shown["enforced"]) == (1, 2, False), "usage is still counted"


@pytest.mark.parametrize("path", [CAPACITY_V1, CAPACITY])
def test_invalid_quotas_are_refused(strict: NodeThread, path: str) -> None:
    namespace_field = "tenant" if path == CAPACITY_V1 else "namespaceId"
    for form, words in (
        ({"quota": "1"}, "the quota of the cluster is a setting"),
        ({namespace_field: "dev"}, "'quota' or 'maxSize' is wanted"),
        ({namespace_field: "dev", "maxAggrSize": "1"}, "there are no aggregated configurations"),
        ({namespace_field: "dev", "quota": "-1"}, "Failed to convert 'quota' with value: '-1'"),
        ({namespace_field: "dev", "maxSize": str(2**31)}, "Failed to convert 'maxSize'"),
        ({namespace_field: "a b?", "quota": "1"}, "Param 'namespaceId/tenant' is illegal"),
    ):
        answer = call_http(strict.port, "POST", path, form=form)
        assert answer.status == 400
        message = answer.text
        if path == CAPACITY_V1 and message.startswith("{"):
            message = json.loads(message)["message"]
        assert words in message, form
    assert call_http(strict.port, "GET", path, {namespace_field: "a b?"}).status == 400


def test_quotas_are_not_enforced_by_default(node: NodeThread) -> None:
    space = ConfigNamespace(node)
    call_http(node.port, "POST", CAPACITY, form={"namespaceId": space.namespace, "quota": "1", "maxSize": "1"})
    for data_id in ("a", "b"):
        space.publish(data_id, "more than one byte")
    shown = capacity(node, namespaceId=space.namespace)
    assert (shown["quota"], shown["usage"], shown["maxSize"], shown["enforced"]) == (1, 2, 1, False)
    assert capacity(node, namespaceId="nobody")["quota"] == 200
