"""No write removes a configuration, its encryption or its schema unless the request names it."""

import io
import json
import zipfile
from typing import TYPE_CHECKING, Any

import pytest

import nacos_core
import nacos_core.testing
from features.config.wire.test_config_attributes import SDK_DEFAULTS
from features.config.wire.test_config_copies_over_http import (
    ADMIN,
    CONSOLE,
    PATHS,
    V1,
    ConfigNamespace,
    clone_entry,
    copy_result,
)
from nacos_core.domain.config.rules import CONTENT_JSON_BYTES_MAX
from nacos_core.errors import InvalidParameter
from support import stopped
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

V2 = "/nacos/v2/cs/config"
ROLLBACK = "/nacos/v3/admin/cs/history/rollback"
NAME, SCRAMBLED, KEY, PLAIN = "cipher-aes-db.yaml", "c2NyYW1ibGVk", "a2V5", "pin: 1234"


class Space(ConfigNamespace):
    """A namespace with requests for one configuration."""

    def ask(self, method: str, path: str, **fields: str) -> HttpAnswer:
        whole = {"namespaceId": self.namespace, "groupName": "G", "dataId": NAME} | fields
        return call_http(self.node.port, method, path, **{"form" if method == "POST" else "query": whole})  # type: ignore[arg-type]

    def put(self, content: str, **fields: str) -> None:
        assert self.ask("POST", ADMIN, content=content, **fields).json["data"] is True

    def event_ids(self) -> list[str]:
        return [each["id"] for each in self.ask("GET", "/nacos/v3/admin/cs/history/list").json["data"]["pageItems"]]

    def check_encrypted(self, refusal: str) -> None:
        assert f"G/{NAME} is encrypted" in refusal
        shown = self.detail(NAME)
        assert (shown["content"], shown["encryptedDataKey"]) == (SCRAMBLED, KEY)


@pytest.fixture
def space(node: NodeThread) -> Space:
    return Space(node)


@pytest.fixture
def encrypted(space: Space) -> Space:
    space.put(SCRAMBLED, encryptedDataKey=KEY)
    return space


def names_in(answer: HttpAnswer) -> list[str]:
    with zipfile.ZipFile(io.BytesIO(answer.content)) as archive:
        return sorted(name for name in archive.namelist() if not name.startswith("."))


# --- ids


@pytest.mark.parametrize(
    ("path", "query"),
    [(V1, {"delType": "ids"}), (f"{ADMIN}/batch", {}), (f"{CONSOLE}/batchDelete", {})],
    ids=["v1", "admin", "console"],
)
def test_removal_by_ids_stays_in_the_named_namespace(node: NodeThread, path: str, query: dict[str, str]) -> None:
    named, other = ConfigNamespace(node, "a"), ConfigNamespace(node, "b")
    query = query | {"ids": f"{named.listed()[0]['id']},{other.listed()[0]['id']}"}
    for name in ("namespaceId", "tenant"):
        for namespace in ("public", ""):
            assert call_http(node.port, "DELETE", path, query | {name: namespace}).json["data"] is True
    assert call_http(node.port, "DELETE", path, query | {"namespace": "public"}).status == 400
    assert (len(named.listed()), len(other.listed())) == (1, 1)
    assert call_http(node.port, "DELETE", path, query | {"namespaceId": named.namespace}).json["data"] is True
    assert (len(named.listed()), len(other.listed())) == (0, 1)
    assert call_http(node.port, "DELETE", path, query).json["data"] is True
    assert other.listed() == [], "clients of Nacos 3.1 name no namespace"


@pytest.mark.parametrize("path", [V1, f"{ADMIN}/export", f"{CONSOLE}/export2"])
def test_export_by_ids_stays_in_the_named_namespace(node: NodeThread, path: str) -> None:
    named, other = ConfigNamespace(node, "a"), ConfigNamespace(node, "b")
    ids = f"{named.listed()[0]['id']},{other.listed()[0]['id']}"
    assert names_in(named.export(path, ids=ids)) == ["G/a"]
    unnamed = {"export": "true", "tenant": ""} if path == V1 else {}
    assert names_in(call_http(node.port, "GET", path, unnamed | {"ids": ids})) == ["G/a", "G/b"]
    assert named.export(path, ids=ids, **{"tenant" if path == V1 else "namespaceId": "a+b"}).status == 400


@pytest.mark.parametrize(("path", "name"), [(ADMIN, "sourceNamespaceId"), (CONSOLE, "namespaceId")])
def test_clone_reads_only_the_named_namespace(node: NodeThread, path: str, name: str) -> None:
    named, other, target = ConfigNamespace(node, "a"), ConfigNamespace(node, "b"), ConfigNamespace(node)
    own, foreign = (clone_entry(path, each.listed()[0]) for each in (named, other))
    assert target.clone(path, [foreign], **{name: named.namespace}).json["code"] == 100005
    assert copy_result(path, target.clone(path, [own, foreign], **{name: named.namespace}))["succCount"] == 1
    assert list(target.contents()) == ["a"]
    assert copy_result(CONSOLE, target.clone(CONSOLE, [foreign], namespaceId=""))["succCount"] == 1


# --- parameters of other requests


@pytest.mark.parametrize(
    ("path", "named"),
    [(V1, {"beta": "1"}), (V2, {"beta": "true"}), (ADMIN, {"grayName": "percent"}), (ADMIN, {"namespace": "dev"})],
)
def test_removal_of_something_else_keeps_the_formal_version(space: Space, path: str, named: dict[str, str]) -> None:
    space.put("formal")
    refused = space.ask("DELETE", path, **named)
    assert (refused.status, f"Parameter '{next(iter(named))}'" in refused.text) == (400, True)
    assert space.contents() == {NAME: "formal"}


@pytest.mark.parametrize("rule", [{"grayPercent": "5"}, {"grayLabels": "env=test"}])
def test_gray_rule_in_an_old_api_publishes_nothing(
    space: Space, connection: GrpcConnection, rule: dict[str, str]
) -> None:
    space.put("formal")
    assert [space.ask("POST", path, content="gray", **rule).status for path in (V1, V2)] == [400, 400]
    asked = {"tenant": space.namespace, "group": "G", "dataId": NAME, "content": "gray", "additionMap": rule}
    assert "is not supported here" in connection.call("ConfigPublishRequest", asked).body["message"]
    assert space.contents() == {NAME: "formal"}


# --- encryption


@pytest.mark.parametrize("path", [V1, V2, ADMIN, CONSOLE])
def test_plain_text_does_not_replace_an_encrypted_config(encrypted: Space, path: str) -> None:
    keys: list[dict[str, str]] = [{}, {"encryptedDataKey": ""}, {"encryptedDataKey": " "}, {"encryptedDataKey": KEY}]
    for key in keys:
        for gray in ({}, {"betaIps": "10.0.0.1"}, {"tag": "t"}):
            refused = encrypted.ask("POST", path, content=PLAIN, **key, **gray)
            assert refused.status == 400
            encrypted.check_encrypted(refused.text)
    assert encrypted.ask("GET", f"{ADMIN}/gray/list").json["data"] == []


def test_sdk_needs_its_plugin_for_an_encrypted_config(encrypted: Space, connection: GrpcConnection) -> None:
    def publish(content: str, **more: str) -> Any:
        asked = {"tenant": encrypted.namespace, "group": "G", "dataId": NAME, "content": content}
        return connection.call("ConfigPublishRequest", asked | {"additionMap": SDK_DEFAULTS | more}).body

    encrypted.check_encrypted(publish(PLAIN)["message"])
    assert publish("bmV3\r\nIG9uZQ==", encryptedDataKey=KEY)["success"], "some plugins have a fixed key"
    assert publish("v2:other format", encryptedDataKey="b3RoZXI=")["success"]


def test_embedded_node_keeps_encryption_until_the_removal() -> None:
    with stopped.server() as server:
        server.config.publish(NAME, SCRAMBLED, encrypted_data_key=KEY)
        with pytest.raises(InvalidParameter, match="remove the encrypted version first"):
            server.config.publish(NAME, PLAIN)
        server.config.remove(NAME)
        server.config.publish(NAME, PLAIN)
        assert server.config.publish(NAME, "pin: 5"), "without a key, the prefix means nothing"


def test_older_plain_versions_do_not_replace_an_encrypted_config(space: Space) -> None:
    space.put(PLAIN)
    space.put(PLAIN, grayPercent="5")
    space.put(SCRAMBLED, encryptedDataKey=KEY)
    encryption, _, creation = space.event_ids()
    for id in (encryption, creation):
        space.check_encrypted(space.ask("POST", ROLLBACK, nid=id).text)
    space.check_encrypted(space.ask("POST", f"{ADMIN}/gray/promote", grayName="percent").text)
    space.put("bmV3", encryptedDataKey="b3RoZXI=")
    assert space.ask("POST", ROLLBACK, nid=space.event_ids()[0]).status == 200
    assert space.detail(NAME)["encryptedDataKey"] == KEY


def test_plain_text_does_not_replace_an_encrypted_gray_release(space: Space) -> None:
    space.put(SCRAMBLED, encryptedDataKey=KEY, tag="t")
    assert "is encrypted" in space.ask("POST", ADMIN, content=PLAIN, tag="t").text


@pytest.mark.parametrize("path", PATHS)
def test_copies_do_not_overwrite_an_encrypted_config(node: NodeThread, encrypted: Space, path: str) -> None:
    source = Space(node, "other")
    source.put(PLAIN)
    archive = source.export(f"{ADMIN}/export").content
    entries = [clone_entry(path, each) for each in source.listed()]
    for copy in (
        lambda policy: encrypted.upload(path, archive, policy=policy),
        lambda policy: encrypted.clone(path, entries, policy=policy),
    ):
        before, answer = encrypted.listed(), copy("OVERWRITE")
        assert (answer.status, encrypted.listed()) == (400, before)
        encrypted.check_encrypted(answer.text)
        assert "failData" not in copy_result(path, copy("SKIP"))
    preview = encrypted.post(f"{CONSOLE}/import/preview", {"namespaceId": encrypted.namespace}, "zip", archive)
    (refused,) = (each for each in preview.json["data"]["configs"] if each["state"] == "refused")
    encrypted.check_encrypted(refused["reason"])


# --- schemas; test_config_schemas.py has the tests with validation


def test_schema_survives_rollbacks_and_blank_texts(space: Space) -> None:
    schema = json.dumps({"required": ["a"]})
    space.put("a: 1", desc="first")
    space.put("a: 2", desc="second", schema=schema)
    for id in space.event_ids():
        assert space.ask("POST", ROLLBACK, nid=id).status == 200
        shown = space.detail(NAME)
        assert (shown["content"], shown["desc"], shown["schema"]) == ("a: 1", "first", schema)
    assert "send an empty schema to remove it" in space.ask("POST", ADMIN, content="a: 3", schema="\n").text
    assert space.detail(NAME)["schema"] == schema


# --- size


@pytest.mark.thorough
@pytest.mark.parametrize(("character", "bytes_count"), [('"', 2), ("\x01", 6), ("\N{CJK UNIFIED IDEOGRAPH-4E2D}", 3)])
def test_largest_accepted_content_is_readable_over_grpc(character: str, bytes_count: int) -> None:
    count, rest_count = divmod(CONTENT_JSON_BYTES_MAX, bytes_count)
    content = character * count + "x" * rest_count
    with (
        stopped.server() as server,
        nacos_core.connect(server.address, request_timeout_seconds=PATIENCE_S) as client,
    ):
        with pytest.raises(InvalidParameter, match=f"over 10477568 bytes: it takes {CONTENT_JSON_BYTES_MAX + 1} bytes"):
            server.config.publish("large", f"{content}x")
        server.config.publish("large", content, encrypted_data_key="\x01" * 1024)
        found = client.config.get("large")
    assert found is not None
    assert found.text == content


# --- misplaced parameters


@pytest.mark.parametrize("path", [V1, V2, ADMIN])
def test_gray_parameter_never_changes_the_formal_version(space: Space, connection: GrpcConnection, path: str) -> None:
    space.put("formal")
    key = {"tenant": space.namespace, "group": "G"}
    names = ("grayName", "grayPriority", "grayType", "grayVersion", "grayRuleExp", "grayMatchRuleExp")
    for name in names:
        assert space.ask("POST", path, content="gray", **key, **{name: "5"}).status == 400, name
        asked = key | {"dataId": NAME, "content": "gray", "additionMap": {name: "5"}}
        assert name in connection.call("ConfigPublishRequest", asked).body["message"]
    for name in (*names, "grayPercent", "grayLabels"):
        assert space.ask("DELETE", path, **key, **{name: "5"}).status == 400, name
    assert space.contents() == {NAME: "formal"}
    empty = key | dict.fromkeys(names, "")
    assert space.ask("POST", path, content="next", **empty).status == 200
    assert space.contents() == {NAME: "next"}
    assert space.ask("DELETE", path, **empty).status == 200
    assert space.contents() == {}


def test_read_with_another_namespace_is_refused(space: Space) -> None:
    space.put("formal")
    lists = (f"{ADMIN}/list", f"{CONSOLE}/search", f"{CONSOLE}/contents", "/nacos/v3/admin/cs/history/configs")
    for path in (*lists, f"{ADMIN}/export", CONSOLE, "/nacos/v3/admin/cs/history/list", "/nacos/v3/admin/cs/capacity"):
        answers = [space.ask("GET", path, content="f", namespace=each) for each in ("other", space.namespace, "")]
        assert [each.status for each in answers] == [400, 200, 200], path
    by_id = {"ids": str(space.detail(NAME)["id"]), "namespace": "public"}
    assert call_http(space.node.port, "GET", f"{ADMIN}/export", query=by_id).status == 400
