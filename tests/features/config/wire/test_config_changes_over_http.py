"""Configurations are published, read and removed with v2 and v3, and removed in bulk by id."""

from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

V1 = phrases.V1_CONFIG
V2 = "/nacos/v2/cs/config"
ADMIN = "/nacos/v3/admin/cs/config"
CONSOLE = "/nacos/v3/console/cs/config"
V3 = (ADMIN, CONSOLE)
DONE = {"code": 0, "message": "success", "data": True}
MD5_OF_1 = "c4ca4238a0b923820dcc509a6f75849b"


class Config:
    """A configuration with a unique data id."""

    def __init__(self, node: NodeThread) -> None:
        self.node = node
        self.data_id = phrases.unique("change")

    def ask(self, method: str, path: str, headers: dict[str, str] | None = None, **fields: Any) -> HttpAnswer:
        group = "groupName" if "/v3/" in path else "group"
        whole = {"dataId": self.data_id, group: phrases.GROUP} | fields
        whole = {name: value for name, value in whole.items() if value is not None}
        if method == "POST":
            return call_http(self.node.port, method, path, form=whole, headers=headers)
        return call_http(self.node.port, method, path, whole, headers=headers)

    def detail(self) -> dict[str, Any]:
        shown: dict[str, Any] = self.ask("GET", ADMIN).json["data"]
        return shown


def is_absent(config: Config, path: str) -> bool:
    """Return whether a route answers that there is no configuration. The console gets null, as from Nacos."""
    answer = config.ask("GET", path)
    if "/console/" in path:
        return (answer.status, answer.json["data"]) == (200, None)
    return answer.status == 404


@pytest.fixture
def config(node: NodeThread) -> Config:
    return Config(node)


@pytest.mark.parametrize("path", [V2, *V3])
def test_published_configuration_keeps_its_attributes(config: Config, path: str) -> None:
    attributes = {"type": "yaml", "appName": "shop", "configTags": "a,b", "desc": "what for", "srcUser": "ann"}
    answer = config.ask("POST", path, content="a: ä", encryptedDataKey="k", **attributes)
    assert (answer.status, answer.json) == (200, DONE)
    shown = config.detail()
    assert (shown["content"], shown["type"], shown["appName"], shown["configTags"]) == ("a: ä", "yaml", "shop", "a,b")
    assert (shown["desc"], shown["createUser"], shown["encryptedDataKey"]) == ("what for", "ann", "k")
    for _ in range(2):
        assert config.ask("DELETE", path).json == DONE, "removing an absent configuration succeeds"
    assert is_absent(config, path)
    key = {"dataId": config.data_id, "groupName": phrases.GROUP}
    events = call_http(config.node.port, "GET", "/nacos/v3/admin/cs/history/list", key).json["data"]["pageItems"]
    assert [(event["opType"], event["srcIp"]) for event in events] == [("D", "127.0.0.1"), ("I", "127.0.0.1")]


@pytest.mark.parametrize("path", [V1, V2, *V3])
def test_new_content_keeps_the_attributes(config: Config, path: str) -> None:
    """Applications publish only contents; operators maintain the attributes."""
    config.ask("POST", ADMIN, content="1", appName="shop", configTags="a,b", desc="what for")
    assert config.ask("POST", path, content="2").status == 200
    shown = config.detail()
    assert (shown["content"], shown["appName"], shown["configTags"], shown["desc"]) == ("2", "shop", "a,b", "what for")
    tags = "config_tags" if path == V1 else "configTags"
    assert config.ask("POST", path, content="2", appName="", **{tags: ""}).status == 200
    shown = config.detail()
    assert (shown["appName"], shown["configTags"]) == ("", None)


def test_source_user_is_truncated_to_256_characters(config: Config) -> None:
    config.ask("POST", ADMIN, content="1", srcUser="a" * 10_000)
    assert config.detail()["createUser"] == "a" * 256


@pytest.mark.parametrize("path", [V1, V2, "/nacos/v3/client/cs/config"])
def test_misspelt_linearizable_value_is_refused(config: Config, path: str) -> None:
    config.ask("POST", V2, content="1")
    assert config.ask("GET", path, linearizable="1").status == 200
    answer = config.ask("GET", path, linearizable="ture")
    assert answer.status == 400
    assert "'linearizable' is illegal" in answer.text


@pytest.mark.parametrize("path", [V1, V2, "/nacos/v3/client/cs/config"])
@pytest.mark.parametrize("name", ["tenant", "namespaceId"])
@pytest.mark.parametrize("linearizable", ["false", "true"])
def test_read_of_a_namespace_never_answers_from_public(config: Config, path: str, name: str, linearizable: str) -> None:
    config.ask("POST", V2, content="of-public")
    asked = {name: "dev", "linearizable": linearizable}
    assert "of-public" not in config.ask("GET", path, **asked).text
    config.ask("POST", V2, content="of-dev", namespaceId="dev")
    assert "of-dev" in config.ask("GET", path, **asked).text


def test_v2_query_returns_content_and_v1_headers(config: Config) -> None:
    config.ask("POST", V2, content="1", type="json")
    answer = config.ask("GET", V2)
    assert answer.json == {"code": 0, "message": "success", "data": "1"}
    v1 = config.ask("GET", V1)
    for name in ("config-type", "content-md5", "last-modified", "encrypted-data-key", "pragma", "expires"):
        assert answer.headers[name] == v1.headers[name]
    assert answer.headers["content-type"] == "application/json"
    assert config.ask("GET", V2, linearizable="true").json["data"] == "1"
    absent = Config(config.node).ask("GET", V2)
    text = {"code": 20004, "message": "resource not found", "data": "config data not exist"}
    assert (absent.status, absent.json) == (404, text)


@pytest.mark.parametrize("path", [V2, *V3])
def test_compare_and_set(config: Config, path: str) -> None:
    config.ask("POST", path, content="1")
    answer = config.ask("POST", path, content="2", headers={"casMd5": "0" * 32})
    text = "Cas publish fail, server md5 may have changed."
    assert (answer.status, answer.json) == (500, {"code": 20005, "message": "resource conflict", "data": text})
    assert config.detail()["content"] == "1"
    assert config.ask("POST", path, content="2", casMd5=MD5_OF_1).json == DONE
    assert config.detail()["content"] == "2"


@pytest.mark.parametrize("path", [V2, *V3])
def test_publish_error_names_the_wrong_parameter(config: Config, path: str) -> None:
    group = "groupName" if "/v3/" in path else "group"
    for fields, code, words in (
        ({"dataId": None}, 10000, "Required parameter 'dataId' type String is not present"),
        ({group: None}, 10000, f"Required parameter '{group}' type String is not present"),
        ({"content": None}, 10000, "Required parameter 'content' type String is not present"),
        ({"content": " "}, 20002, "content is blank : "),
        ({"desc": "x" * 129}, 20002, "too long desc, over 128"),
        ({"configTags": "1,2,3,4,5,6"}, 20002, "too much config_tags, over 5"),
    ):
        answer = config.ask("POST", path, **({"content": "1"} | fields))
        assert (answer.status, answer.json["code"], answer.json["data"]) == (400, code, words)
    for method in ("GET", "POST", "DELETE"):
        answer = config.ask(method, path, content="1", dataId="a b?")
        text = answer.json["data"] if "/v3/" in path else answer.text
        assert (answer.status, text[:22]) == (400, "Param 'dataId' is ille")
    assert is_absent(config, path), "nothing was published"


@pytest.mark.parametrize(
    ("path", "done"),
    [
        (f"{ADMIN}/batch", DONE),
        (f"{CONSOLE}/batchDelete", DONE),
        (V1, {"code": 200, "message": None, "data": True}),
    ],
)
def test_configurations_are_removed_by_ids(node: NodeThread, path: str, done: dict[str, Any]) -> None:
    configs = [Config(node) for _ in range(4)]
    for config in configs:
        config.ask("POST", ADMIN, content="1")
    ids = [config.detail()["id"] for config in configs[:3]]
    query = {"ids": ",".join([*ids, "9223372036854775807"]), "delType": "ids", "srcUser": "bob", "src_user": "bob"}
    answer = call_http(node.port, "DELETE", path, query)
    assert (answer.status, answer.json) == (200, done)
    assert [config.ask("GET", ADMIN).status for config in configs] == [404, 404, 404, 200]
    key = {"dataId": configs[0].data_id, "groupName": phrases.GROUP}
    event = call_http(node.port, "GET", "/nacos/v3/admin/cs/history/list", key).json["data"]["pageItems"][0]
    assert (event["opType"], event["srcUser"], event["srcIp"]) == ("D", "bob", "127.0.0.1")
    assert call_http(node.port, "DELETE", path, query).json == done, "removing absent configurations succeeds"


@pytest.mark.parametrize("path", [f"{ADMIN}/batch", f"{CONSOLE}/batchDelete", V1])
def test_invalid_ids_are_refused(node: NodeThread, path: str) -> None:
    for ids in ("", "1,x", "-1", "9223372036854775808", ",".join(["1"] * 10_001)):
        answer = call_http(node.port, "DELETE", path, {"ids": ids, "delType": "ids"})
        assert answer.status == 400, ids[:20]
        assert "ids" in answer.text
