"""Configurations are cloned, exported and imported with v1 and v3."""

import http.client
import io
import json
import re
import zipfile
from typing import TYPE_CHECKING, Any
from unittest.mock import ANY
from urllib.parse import urlencode

import pytest

from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import HttpAnswer, call_http, http_headers

if TYPE_CHECKING:
    from support.node_thread import NodeThread

V1 = phrases.V1_CONFIG
ADMIN = "/nacos/v3/admin/cs/config"
CONSOLE = "/nacos/v3/console/cs/config"
V3 = (ADMIN, CONSOLE)
PATHS = (V1, *V3)


class ConfigNamespace:
    """A namespace that only one test uses."""

    def __init__(self, node: NodeThread, *data_ids: str) -> None:
        self.node = node
        self.namespace = phrases.unique("place")
        path = "/nacos/v3/admin/core/namespace"
        form = {"namespaceId": self.namespace, "namespaceName": "n"}
        assert call_http(node.port, "POST", path, form=form).json["data"] is True
        for data_id in data_ids:
            self.publish(data_id, f"content: {data_id}")

    def publish(self, data_id: str, content: str) -> None:
        form = {"dataId": data_id, "groupName": "G", "namespaceId": self.namespace, "content": content, "type": "yaml"}
        form |= {"appName": "shop", "desc": "what: 'for'", "configTags": "a,b", "encryptedDataKey": "k"}
        assert call_http(self.node.port, "POST", ADMIN, form=form).json["data"] is True

    def listed(self) -> list[dict[str, Any]]:
        query = {"namespaceId": self.namespace}
        items: list[dict[str, Any]] = call_http(self.node.port, "GET", f"{ADMIN}/list", query).json["data"]["pageItems"]
        return items

    def contents(self) -> dict[str, str]:
        return {item["dataId"]: self.detail(item["dataId"], item["groupName"])["content"] for item in self.listed()}

    def detail(self, data_id: str, group: str = "G") -> dict[str, Any]:
        query = {"namespaceId": self.namespace, "groupName": group, "dataId": data_id}
        shown: dict[str, Any] = call_http(self.node.port, "GET", ADMIN, query).json["data"]
        return shown

    def post(self, path: str, query: dict[str, str], kind: str, body: bytes) -> HttpAnswer:
        connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=PATIENCE_S)
        try:
            connection.request("POST", f"{path}?{urlencode(query)}", body, {"Content-Type": kind})
            response = connection.getresponse()
            return HttpAnswer(response.status, http_headers(response), response.read())
        finally:
            connection.close()

    def clone(self, path: str, clone_entry: Any, **query: str) -> HttpAnswer:
        """Clone the chosen configurations into this namespace."""
        if path == V1:
            whole = {"clone": "true", "tenant": self.namespace, "src_user": "ann"} | query
        else:
            name = "targetNamespaceId" if path == CONSOLE else "namespaceId"
            whole = {name: self.namespace, "src_user": "ann"} | query
        body = clone_entry if isinstance(clone_entry, bytes) else json.dumps(clone_entry).encode()
        return self.post(path if path == V1 else f"{path}/clone", whole, "application/json", body)

    def export(self, path: str, **query: str) -> HttpAnswer:
        if path == V1:
            whole = {"export": "true", "tenant": self.namespace} | query
            return call_http(self.node.port, "GET", V1, whole)
        return call_http(self.node.port, "GET", path, {"namespaceId": self.namespace} | query)

    def upload(self, path: str, archive: bytes, *, beside: dict[str, str] | None = None, **query: str) -> HttpAnswer:
        """Import an archive into this namespace. With `beside`, send these form fields and no default query."""
        own = {"import": "true"} if path == V1 else {}
        namespace = "namespace" if path == V1 else "namespaceId"
        whole = own | query
        if beside is None:
            whole = {namespace: self.namespace, "src_user": "ann"} | whole
        fields = "".join(
            f'--mark\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
            for name, value in (beside or {}).items()
        )
        head = b'--mark\r\nContent-Disposition: form-data; name="file"; filename="a.zip"\r\n\r\n'
        body = fields.encode() + head + archive + b"\r\n--mark--\r\n"
        whole_path = path if path == V1 else f"{path}/import"
        return self.post(whole_path, whole, "multipart/form-data; boundary=mark", body)


def copy_result(path: str, answer: HttpAnswer) -> dict[str, Any]:
    """Return the data of a successful response of any version."""
    assert answer.status == 200
    assert answer.json["code"] == (200 if path == V1 else 0), answer.text
    data: dict[str, Any] = answer.json["data"]
    return data


def clone_entry(path: str, item: dict[str, Any], group: str = "", data_id: str = "") -> dict[str, Any]:
    if path == V1:
        return {"cfgId": item["id"], "group": group, "dataId": data_id}
    return {"configId": int(item["id"]), "targetGroupName": group or None, "targetDataId": data_id or None}


@pytest.mark.parametrize("path", PATHS)
def test_clone_copies_all_attributes_under_a_new_name(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node, "a.yaml", "b.yaml"), ConfigNamespace(node)
    first, second = source.listed()
    answer = target.clone(path, [clone_entry(path, first), None, clone_entry(path, second, "H", "c")])
    assert copy_result(path, answer) == {"succCount": 2, "skipCount": 0}
    assert target.contents() == {"a.yaml": "content: a.yaml", "c": "content: b.yaml"}
    original, cloned = source.detail("b.yaml"), target.detail("c", "H")
    for name in ("content", "type", "appName", "desc", "configTags", "encryptedDataKey", "md5"):
        assert cloned[name] == original[name]
    assert (cloned["createUser"], cloned["createIp"]) == ("ann", "127.0.0.1")
    if path == V1:
        assert answer.json["message"] == "Clone Completed Successfully"


@pytest.mark.parametrize("path", PATHS)
def test_clone_policy_applies_to_existing_configs(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node, "a", "b", "c"), ConfigNamespace(node)
    target.publish("b", "mine")
    clones = [clone_entry(path, item) for item in source.listed()]
    copied = copy_result(path, target.clone(path, clones))
    b, c = {"dataId": "b", "group": "G"}, {"dataId": "c", "group": "G"}
    assert copied == {"succCount": 1, "skipCount": 1, "failData": [b], "skipData": [c]}
    assert target.contents() == {"a": "content: a", "b": "mine"}
    copied = copy_result(path, target.clone(path, clones, policy="SKIP"))
    a = {"dataId": "a", "group": "G"}
    assert copied == {"succCount": 1, "skipCount": 2, "skipData": [a, b]}
    assert target.contents() == {"a": "content: a", "b": "mine", "c": "content: c"}
    assert copy_result(path, target.clone(path, clones, policy="OVERWRITE")) == {"succCount": 3, "skipCount": 0}
    assert target.contents() == source.contents()


@pytest.mark.parametrize("path", PATHS)
def test_overwriting_clone_removes_old_attributes(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node), ConfigNamespace(node, "a")
    form = {"dataId": "a", "groupName": "G", "namespaceId": source.namespace, "content": "plain"}
    assert call_http(node.port, "POST", ADMIN, form=form).json["data"] is True
    copy_result(path, target.clone(path, [clone_entry(path, source.listed()[0])], policy="OVERWRITE"))
    shown = target.detail("a")
    assert (shown["content"], shown["appName"], shown["configTags"], shown["desc"]) == ("plain", "", None, None)


@pytest.mark.parametrize("path", PATHS)
def test_invalid_clone_requests_are_refused(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node, "a"), ConfigNamespace(node)
    clones = [clone_entry(path, source.listed()[0])]
    for given, code in (
        ([], 100006),
        (b"", 100006),
        ([clone_entry(path, {"id": 2**62})], 100005),
    ):
        answer = target.clone(path, given)
        hint = {"detail": ANY} if "/v3/" in path and code in (100002, 100005) else {}
        assert (answer.status, answer.json["code"], answer.json["data"]) == (200, code, {"succCount": 0} | hint)
    deep = b'[{"x": %s 1 %s}]' % (b'{"a":' * 50_000, b"}" * 50_000)
    too_many = [clone_entry(path, {"id": number}) for number in range(1, 10_002)]
    for body in (too_many, b"{", b"{}", b'[{"cfgId": "x"}]', b"[1]", [clone_entry(path, {"id": -1})], deep):
        assert target.clone(path, body).status == 400, body[:10]
    answer = target.clone(path, clones, policy="PERHAPS")
    assert answer.status == 400
    assert "PERHAPS" in answer.text
    answer = target.clone(path, [clone_entry(path, source.listed()[0], "a b?")])
    assert (answer.status, (answer.text if path == V1 else answer.json["data"])[:21]) == (400, "Param 'group' is ille")
    target.namespace = phrases.unique("none")
    answer = target.clone(path, clones)
    assert (answer.json["code"], answer.json["message"]) == (22001, f"namespace not exist: {target.namespace}")


EXPORTS = (V1, f"{ADMIN}/export", f"{CONSOLE}/export", f"{CONSOLE}/export2")


@pytest.mark.parametrize("path", EXPORTS)
def test_export_contains_the_selected_configurations(node: NodeThread, path: str) -> None:
    space = ConfigNamespace(node, "a.yaml", "b.yaml", "ü".replace("ü", "u"))
    group = "group" if path == V1 else "groupName"
    for query, names in (
        ({}, ["G/a.yaml", "G/b.yaml", "G/u"]),
        ({"dataId": "*.yaml", group: "G", "appName": "shop"}, ["G/a.yaml", "G/b.yaml"]),
        ({"appName": "other"}, []),
        ({"ids": space.listed()[1]["id"]}, ["G/b.yaml"]),
    ):
        answer = space.export(path, **query)
        assert answer.headers["content-type"] == "application/octet-stream"
        name = r"attachment;filename=nacos_config_export_\d{14}\.zip"
        assert re.fullmatch(name, answer.headers["content-disposition"])
        with zipfile.ZipFile(io.BytesIO(answer.content)) as file:
            metadata = (".meta.yml" if names else None) if path == V1 else ".metadata.yml"
            assert file.namelist() == names + ([metadata] if metadata else [])
            assert all(file.read(each) == f"content: {each[2:]}".encode() for each in names)


def test_v1_exports_the_second_layout_on_request(node: NodeThread) -> None:
    space = ConfigNamespace(node, "a.yaml")
    answer = call_http(node.port, "GET", V1, {"exportV2": "true", "tenant": space.namespace})
    with zipfile.ZipFile(io.BytesIO(answer.content)) as file:
        assert file.namelist() == ["G/a.yaml", ".metadata.yml"]


@pytest.mark.parametrize("path", PATHS)
def test_import_restores_the_attributes_of_each_layout(node: NodeThread, path: str) -> None:
    source = ConfigNamespace(node, "a.yaml", "b")
    for export in (V1, f"{ADMIN}/export"):
        target = ConfigNamespace(node)
        answer = target.upload(path, source.export(export).content)
        assert copy_result(path, answer) == {"succCount": 2, "skipCount": 0}
        assert target.contents() == source.contents()
        shown, original = target.detail("a.yaml"), source.detail("a.yaml")
        known = ("type", "appName") if export == V1 else ("type", "appName", "desc", "configTags", "encryptedDataKey")
        assert {name: shown[name] for name in known} == {name: original[name] for name in known}
        assert (shown["createUser"], shown["createIp"]) == ("ann", "127.0.0.1")


@pytest.mark.parametrize("path", PATHS)
def test_import_follows_policy_and_reports_unknown_files(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node, "a", "b"), ConfigNamespace(node, "b")
    buffer = io.BytesIO(source.export(f"{ADMIN}/export").content)
    with zipfile.ZipFile(buffer, "a") as file:
        file.writestr("readme", "x")
        file.writestr("G/more", "x")
    b = {"dataId": "b", "group": "G"}
    unknown = {"unrecognizedCount": 2}
    unknown["unrecognizedData"] = [{"itemName": "readme"}, {"itemName": "Item not found in metadata: G/more"}]  # type: ignore[assignment]
    copied = copy_result(path, target.upload(path, buffer.getvalue(), policy="SKIP"))
    assert copied == {"succCount": 1, "skipCount": 1, "skipData": [b]} | unknown
    copied = copy_result(path, target.upload(path, buffer.getvalue(), policy="OVERWRITE"))
    assert copied == {"succCount": 2, "skipCount": 0} | unknown
    assert copy_result(path, target.upload(path, buffer.getvalue()))["succCount"] == 0


@pytest.mark.parametrize("path", PATHS)
def test_import_query_overrides_form_fields(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node, "a"), ConfigNamespace(node)
    target.publish("a", "old")
    archive = source.export(f"{ADMIN}/export").content
    namespace = "namespace" if path == V1 else "namespaceId"
    beside = {namespace: target.namespace, "policy": "OVERWRITE", "src_user": "eve"}
    assert copy_result(path, target.upload(path, archive, beside=beside, policy="SKIP"))["skipCount"] == 1
    assert target.contents() == {"a": "old"}
    assert copy_result(path, target.upload(path, archive, beside=beside))["succCount"] == 1
    assert target.contents() == source.contents()
    assert target.detail("a")["createUser"] == "eve"


@pytest.mark.parametrize("path", PATHS)
def test_import_reports_files_that_cannot_be_published(node: NodeThread, path: str) -> None:
    target = ConfigNamespace(node)
    files = {"G/a": b"1", "G/\u6570\u3002": b"1", "G/blank": b" ", "G/image": b"\xff\xd8", "../b": b"1"}
    packed = zip_of(files)
    refused = target.upload(path, packed)
    assert refused.json["code"] == 100004
    assert "with policy SKIP or OVERWRITE all others are" in refused.json["message"]
    assert target.listed() == []
    for policy in ("SKIP", "OVERWRITE"):
        copied = copy_result(path, target.upload(path, packed, policy=policy))
        assert copied["succCount"] + copied["skipCount"] == 1
        assert {each["dataId"] for each in copied["failData"]} == {"\u6570\u3002", "blank", "image", "../b"}
        assert all(each["message"] for each in copied["failData"])
        assert target.contents() == {"a": "1"}


@pytest.mark.parametrize("path", PATHS)
def test_import_accepts_an_archive_as_the_whole_body(node: NodeThread, path: str) -> None:
    target = ConfigNamespace(node)
    query = {"import": "true", "namespace": target.namespace, "namespaceId": target.namespace}
    query = {name: value for name, value in query.items() if path == V1 or name == "namespaceId"}
    for number, kind in enumerate(("application/zip", "application/x-www-form-urlencoded")):
        answer = target.post(path if path == V1 else f"{path}/import", query, kind, zip_of({f"G/{number}": b"1"}))
        assert copy_result(path, answer)["succCount"] == 1
    assert target.contents() == {"0": "1", "1": "1"}


@pytest.mark.parametrize(("group", "data_id"), [("..", "a"), (".", "a"), ("a:", "a"), ("G", ".."), ("G", ".")])
def test_names_that_are_invalid_in_archives_are_refused(node: NodeThread, group: str, data_id: str) -> None:
    for path, name in ((V1, "group"), (ADMIN, "groupName")):
        key = {"dataId": data_id, name: group}
        refused = call_http(node.port, "POST", path, form=key | {"content": "1"})
        assert (refused.status, "no archive could hold them" in refused.text) == (400, True)
        assert call_http(node.port, "GET", path, key).status == 404, "reading such a name is allowed"
        assert call_http(node.port, "DELETE", path, key).status == 200


def zip_of(files: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as file:
        for name, content in files.items():
            file.writestr(name, content)
    return buffer.getvalue()


@pytest.mark.parametrize("path", PATHS)
def test_failed_import_changes_nothing(node: NodeThread, path: str) -> None:
    target = ConfigNamespace(node)

    def packed(**entries: str) -> bytes:
        buffer = io.BytesIO()
        with zipfile.ZipFile(buffer, "w") as file:
            for name, content in entries.items():
                file.writestr(name, content)
        return buffer.getvalue()

    good = {"G/a": "1"}
    for archive, code, word in (
        (b"", 100005, "file"),
        (b"PK", 100004, "no zip archive"),
        (packed(**good, **{"../b": "1"}), 100004, "../b"),
        (packed(**good, **{"G/b": " "}), 100004, "G/b: content is blank"),
        (packed(**good, **{"G/b?": "1"}), 100004, "Param 'dataId' is illegal"),
        (packed(**good, **{".metadata.yml": "x"}), 100002, "line 1"),
        (packed(readme="1"), 100005, ""),
    ):
        answer = target.upload(path, archive)
        hint = {"detail": ANY} if "/v3/" in path and code in (100002, 100005) else {}
        assert (answer.status, answer.json["code"], answer.json["data"]) == (200, code, {"succCount": 0} | hint)
        assert word in (answer.json["data"]["detail"] if hint else answer.json["message"])
    assert target.listed() == []
    assert target.upload(path, packed(**good), policy="x").status == 400
    assert target.listed() == []
    target.namespace = phrases.unique("none")
    assert target.upload(path, packed(**good)).json["code"] == 22001
