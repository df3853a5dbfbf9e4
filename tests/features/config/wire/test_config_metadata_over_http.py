"""Updates of description and tags alone, and publications that only create."""

from typing import TYPE_CHECKING

import pytest

from features.config.wire.test_config_changes_over_http import ADMIN, CONSOLE, DONE, V1, V2, V3, Config
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread


@pytest.fixture
def config(node: NodeThread) -> Config:
    return Config(node)


@pytest.mark.parametrize("path", [f"{ADMIN}/metadata", f"{CONSOLE}/metadata"])
def test_metadata_update_keeps_the_content(config: Config, path: str) -> None:
    config.ask("POST", ADMIN, content="1", type="json", appName="shop", desc="old", configTags="a")
    before = config.detail()
    assert config.ask("PUT", path, desc="new", configTags="b,c", srcUser="ann").json == DONE
    shown = config.detail()
    assert (shown["desc"], shown["configTags"], shown["createUser"]) == ("new", "b,c", "ann")
    for name in ("id", "content", "md5", "type", "appName", "createTime"):
        assert shown[name] == before[name]
    assert config.ask("PUT", path, desc="newer").json == DONE
    assert (config.detail()["desc"], config.detail()["configTags"]) == ("newer", "b,c"), "omitted tags stay"
    form = {"dataId": config.data_id, "groupName": phrases.GROUP, "configTags": ""}
    assert call_http(config.node.port, "PUT", path, form=form).json == DONE
    assert (config.detail()["desc"], config.detail()["configTags"]) == ("newer", None), "empty tags are removed"
    key = {"dataId": config.data_id, "groupName": phrases.GROUP}
    events = call_http(config.node.port, "GET", "/nacos/v3/admin/cs/history/list", key).json["data"]["pageItems"]
    assert [event["opType"] for event in events] == ["U", "U", "U", "I"]


@pytest.mark.parametrize("path", [f"{ADMIN}/metadata", f"{CONSOLE}/metadata"])
def test_invalid_metadata_updates_are_refused(config: Config, path: str) -> None:
    answer = config.ask("PUT", path, desc="new")
    text = "Config not exist, please publish Config first."
    assert (answer.status, answer.json) == (404, {"code": 20004, "message": "resource not found", "data": text})
    assert config.ask("GET", ADMIN).status == 404, "the update must not create it"
    config.ask("POST", ADMIN, content="1", desc="old")
    for fields, code, words in (
        ({}, 20002, "neither description nor tags are given: there is nothing to change"),
        ({"desc": "x" * 129}, 20002, "too long desc, over 128"),
        ({"configTags": "1,2,3,4,5,6"}, 20002, "too much config_tags, over 5"),
        ({"configTags": "x" * 65}, 20002, "too long tag, over 64"),
        ({"desc": "new", "dataId": None}, 10000, "Required parameter 'dataId' type String is not present"),
    ):
        answer = config.ask("PUT", path, **fields)
        assert (answer.status, answer.json["code"], answer.json["data"]) == (400, code, words)
    assert config.detail()["desc"] == "old"


def test_metadata_updates_do_not_notify_listeners(config: Config, connection: GrpcConnection) -> None:
    before, loud = phrases.unique("before"), phrases.unique("loud")
    config.ask("POST", ADMIN, content="1")
    for data_id in (config.data_id, before, loud):
        context = {"dataId": data_id, "group": phrases.GROUP, "tenant": "", "md5": ""}
        listen = {"listen": True, "configListenContexts": [context]}
        connection.call("ConfigBatchListenRequest", listen)
    connection.call("ConfigPublishRequest", phrases.config(before, content="a"))
    connection.wait_push("ConfigChangeNotifyRequest", where=lambda body: body["dataId"] == before)
    connection.pushes.clear()  # the first publication may have caused one
    assert config.ask("PUT", f"{ADMIN}/metadata", desc="new").json == DONE
    connection.call("ConfigPublishRequest", phrases.config(loud, content="a"))
    push = connection.wait_push("ConfigChangeNotifyRequest")
    assert push.body["dataId"] == loud, "the only push is for the later publication"


@pytest.mark.parametrize("path", [V2, *V3])
def test_create_only_publish_refuses_existing_config(config: Config, path: str) -> None:
    assert config.ask("POST", path, content="1", createOnly="true").json == DONE
    answer = config.ask("POST", path, content="2", createOnly="true")
    text = "config already exist"
    assert (answer.status, answer.json) == (409, {"code": 410, "message": text, "data": text})
    assert config.detail()["content"] == "1"
    assert config.ask("POST", path, content="2", createOnly="false").json == DONE


@pytest.mark.parametrize("path", [V1, V2, *V3])
def test_create_only_accepts_several_spellings_of_true(config: Config, path: str) -> None:
    assert config.ask("POST", path, content="1").status == 200
    for text, status in (("1", 409), ("yes", 409), ("TRUE", 409), ("ture", 400)):
        answer = config.ask("POST", path, content="2", createOnly=text)
        assert answer.status == status, text
        assert config.detail()["content"] == "1"
    assert "'createOnly' is illegal, it should be true or false" in answer.text
    assert config.ask("POST", path, content="2", createOnly="no").status == 200
    assert config.detail()["content"] == "2"


def test_v1_create_only_error_contains_the_code(config: Config) -> None:
    assert config.ask("POST", V1, content="1", createOnly="true").text == "true"
    answer = config.ask("POST", V1, content="2", createOnly="true")
    assert (answer.status, answer.text) == (409, "caused: errCode: 410, errMsg: config already exist;")
    assert config.detail()["content"] == "1"
    assert config.ask("POST", V1, content="2").text == "true"


def test_grpc_create_only_is_in_the_addition_map(config: Config, connection: GrpcConnection) -> None:
    asked = phrases.config(config.data_id, content="1") | {"additionMap": {"createOnly": "true"}}
    assert connection.call("ConfigPublishRequest", asked).body["success"]
    answer = connection.call("ConfigPublishRequest", asked | {"content": "2"}).body
    assert (answer["resultCode"], answer["errorCode"], answer["message"]) == (500, 410, "config already exist")
    assert config.detail()["content"] == "1"
    assert connection.call("ConfigPublishRequest", phrases.config(config.data_id, content="2")).body["success"]
