"""Updates that omit attributes of a configuration keep them, in every API."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

    Publish = Callable[..., None]

ADMIN = "/nacos/v3/admin/cs/config"
APIS = {
    "v1": ("/nacos/v1/cs/configs", "group", "config_tags"),
    "v2": ("/nacos/v2/cs/config", "group", "configTags"),
    "v3": (ADMIN, "groupName", "configTags"),
}
NAMED = {"type": "json", "desc": "limits of the shop", "use": "by the shop", "effect": "at once", "appName": "shop"}
SDK_DEFAULTS = {"tag": "", "betaIps": "", "appName": "", "config_tags": "", "src_user": "", "encryptedDataKey": ""}


@pytest.fixture(params=[*APIS, "grpc"])
def publish(request: pytest.FixtureRequest, node: NodeThread, connection: GrpcConnection) -> Publish:
    """Return a function that publishes over one of the APIs; it maps ``tags`` to the parameter name of that API."""

    def over_http(data_id: str, content: str, tags: str | None = None, **more: str) -> None:
        path, group, tags_name = APIS[request.param]
        form = {"dataId": data_id, group: phrases.GROUP, "content": content} | more
        form |= {} if tags is None else {tags_name: tags}
        assert call_http(node.port, "POST", path, form=form).status == 200

    def over_grpc(data_id: str, content: str, tags: str | None = None, **more: str) -> None:
        more |= {} if tags is None else {"config_tags": tags}
        asked = phrases.config(data_id, content=content, additionMap=more)
        assert connection.call("ConfigPublishRequest", asked).body["success"] is True

    return over_grpc if request.param == "grpc" else over_http


def stored(node: NodeThread, data_id: str) -> dict[str, Any]:
    key = {"dataId": data_id, "group": phrases.GROUP, "show": "all"}
    data: dict[str, Any] = call_http(node.port, "GET", phrases.V1_CONFIG, key).json
    return {name: data[name] for name in (*NAMED, "configTags", "content")}


def test_omitted_attributes_keep_their_value(node: NodeThread, publish: Publish) -> None:
    data_id = phrases.unique("kept")
    publish(data_id, "{}", tags="a,b", **NAMED)
    publish(data_id, '{"a": 1}')
    assert stored(node, data_id) == NAMED | {"configTags": "a,b", "content": '{"a": 1}'}


def test_empty_attributes_are_removed(node: NodeThread, publish: Publish) -> None:
    data_id = phrases.unique("emptied")
    publish(data_id, "{}", tags="a,b", **NAMED)
    publish(data_id, "{}", tags="", desc="", use="", effect="", appName="")
    left = stored(node, data_id)
    assert (left.pop("type"), left.pop("content")) == ("json", "{}")
    assert not any(left.values()), left


def test_publishing_plain_content_removes_encrypted_data_key(node: NodeThread, publish: Publish) -> None:
    data_id = phrases.unique("encrypted")
    publish(data_id, "secret", encryptedDataKey="k")
    publish(data_id, "plain")
    key = {"dataId": data_id, "groupName": phrases.GROUP}
    assert not call_http(node.port, "GET", ADMIN, key).json["data"]["encryptedDataKey"]


@pytest.mark.parametrize(
    ("ending", "type"),
    [("yaml", "yaml"), ("yml", "yaml"), ("JSON", "json"), ("properties", "properties"), ("d", "text")],
)
def test_new_configuration_gets_type_from_data_id(node: NodeThread, publish: Publish, ending: str, type: str) -> None:
    data_id = f"{phrases.unique('named')}.{ending}"
    publish(data_id, "a")
    assert stored(node, data_id)["type"] == type
    publish(data_id, "a", type="yml")
    assert stored(node, data_id)["type"] == "yaml"


def test_sdk_default_attributes_remove_nothing(node: NodeThread, connection: GrpcConnection) -> None:
    data_id = phrases.unique("sdk")
    whole = phrases.config(data_id, content="{}", additionMap=NAMED | {"config_tags": "a,b"})
    connection.call("ConfigPublishRequest", whole)
    for content, type in (("1", "text"), ("2", "")):  # Java; Go and Python
        defaults = SDK_DEFAULTS | {"type": type}
        connection.call("ConfigPublishRequest", phrases.config(data_id, content=content, additionMap=defaults))
        assert stored(node, data_id) == NAMED | {"configTags": "a,b", "content": content}
    connection.call("ConfigPublishRequest", phrases.config(data_id, content="3", additionMap={"type": "text"}))
    assert stored(node, data_id)["type"] == "text", "a type without the other defaults was set on purpose"
