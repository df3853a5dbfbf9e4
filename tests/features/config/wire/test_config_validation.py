"""`--config-validation error` refuses content that is expensive to parse, in every API."""

from collections.abc import Iterator

import pytest

from features.config.wire.test_config_copies_over_http import ADMIN, PATHS, V1, ConfigNamespace, clone_entry
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

BOMBS = {"yaml": "[" * 60_000, "toml": "a." * 6000 + "a = 1"}
DEEP = "it is nested too deeply"


@pytest.fixture(scope="module")
def stored(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ConfigNamespace]:
    """Return a namespace of a strict node. Its contents were published while validation was off."""
    with NodeThread(tmp_path_factory.mktemp("validation")) as node:
        space = ConfigNamespace(node)
        for type, content in BOMBS.items():
            for data_id, each in ((type, content), (type, "a = 1"), (f"{type}-now", content)):
                form = {"dataId": data_id, "groupName": "G", "namespaceId": space.namespace, "type": type}
                assert call_http(node.port, "POST", ADMIN, form=form | {"content": each}).status == 200
        node.stop()
        node.arguments = ["--config-validation", "error"]
        node.start()
        yield space
        assert call_http(node.port, "GET", "/nacos/v1/console/health/readiness").status == 200
        assert "Traceback" not in node.errors


@pytest.mark.sweep(1)
@pytest.mark.parametrize("type", BOMBS)
@pytest.mark.parametrize("path", [V1, "/nacos/v2/cs/config", ADMIN])
def test_http_publication_is_refused(stored: ConfigNamespace, path: str, type: str) -> None:
    form = {"dataId": "b", "group": "G", "groupName": "G", "content": BOMBS[type], "type": type}
    answer = call_http(stored.node.port, "POST", path, form=form)
    assert (answer.status, f"content is not {type}: {DEEP}" in answer.text) == (400, True)


@pytest.mark.parametrize("type", BOMBS)
def test_grpc_publication_is_refused(stored: ConfigNamespace, type: str) -> None:
    with GrpcConnection(stored.node.grpc_port) as connection:
        connection.set_up()
        request = phrases.config("b", content=BOMBS[type], additionMap={"type": type})
        refused = connection.call("ConfigPublishRequest", request).body
    assert (refused["success"], refused["errorCode"]) == (False, 400)
    assert f"content is not {type}: {DEEP}" in refused["message"]


@pytest.mark.parametrize("type", BOMBS)
def test_gray_release_is_refused(stored: ConfigNamespace, type: str) -> None:
    key = {"dataId": type, "groupName": "G", "namespaceId": stored.namespace}
    answer = call_http(stored.node.port, "POST", ADMIN, form=key | {"content": BOMBS[type], "grayPercent": "10"})
    assert (answer.status, DEEP in answer.text) == (400, True)


@pytest.mark.parametrize("type", BOMBS)
def test_rollback_is_refused(stored: ConfigNamespace, type: str) -> None:
    key = {"dataId": type, "groupName": "G", "namespaceId": stored.namespace}
    history = "/nacos/v3/admin/cs/history"
    newest = call_http(stored.node.port, "GET", f"{history}/list", key).json["data"]["pageItems"][0]
    answer = call_http(stored.node.port, "POST", f"{history}/rollback", form=key | {"nid": newest["id"]})
    assert (answer.status, DEEP in answer.text) == (400, True)


@pytest.mark.thorough
@pytest.mark.parametrize("path", PATHS)
def test_clone_is_refused_with_the_config_name(stored: ConfigNamespace, path: str) -> None:
    target = ConfigNamespace(stored.node)
    for type in BOMBS:
        (item,) = [each for each in stored.listed() if each["dataId"] == f"{type}-now"]
        refused = target.clone(path, [clone_entry(path, item)])
        assert (refused.status, DEEP in refused.text, f"G/{type}-now" in refused.text) == (400, True, True)
    assert target.listed() == []


@pytest.mark.thorough
@pytest.mark.parametrize("path", PATHS)
def test_import_is_refused_with_the_config_name(
    stored: ConfigNamespace, path: str, tmp_path_factory: pytest.TempPathFactory
) -> None:
    with NodeThread(tmp_path_factory.mktemp("lax")) as node:
        source = ConfigNamespace(node)
        source.publish("a", BOMBS["yaml"])
        archive = source.export(f"{ADMIN}/export").content
    target = ConfigNamespace(stored.node)
    refused = target.upload(path, archive)
    assert refused.json["code"] == 100004
    assert DEEP in refused.json["message"]
    assert "G/a" in refused.json["message"]
    assert target.listed() == []
