"""Endpoints of the web console for history, delivery, gray releases and changes of many configurations."""

import hashlib
import io
import zipfile
from typing import TYPE_CHECKING, Any

from features.config.wire.test_listeners_over_http import poll
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

CONSOLE = "/nacos/v3/console/cs"


def md5(text: str) -> str:
    return hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()


def get(node: NodeThread, path: str, **fields: Any) -> Any:
    answer = call_http(node.port, "GET", f"{CONSOLE}/{path}", fields)
    assert (answer.status, answer.json["code"]) == (200, 0), answer.text
    return answer.json["data"]


def publish(node: NodeThread, key: dict[str, str], content: str, **more: str) -> None:
    answer = call_http(node.port, "POST", f"{CONSOLE}/config", form=key | {"content": content} | more)
    assert answer.json["code"] == 0, answer.text


def remove(node: NodeThread, key: dict[str, str]) -> None:
    assert call_http(node.port, "DELETE", f"{CONSOLE}/config", key).json["code"] == 0


def new_key(namespace: str = "") -> dict[str, str]:
    name = phrases.unique("shown")
    return {"namespaceId": namespace or phrases.unique("of"), "groupName": phrases.GROUP, "dataId": name}


def test_changes_have_both_versions(node: NodeThread) -> None:
    key = new_key()
    publish(node, key, "a", srcUser="ann", desc="first")
    publish(node, key, "b", srcUser="bob", desc="")
    remove(node, key)
    found = get(node, "history/changes", namespaceId=key["namespaceId"])["changes"]
    assert found == get(node, "history/versions", **key)
    assert [(each["operation"], each["oldMd5"], each["newMd5"], each["user"]) for each in found] == [
        ("D", md5("b"), "", None),
        ("U", md5("a"), md5("b"), "bob"),
        ("I", "", md5("a"), "ann"),
    ]
    change = get(node, "history/change", nid=found[1]["id"], **key)
    assert [(each["content"], each["attributes"]["desc"]) for each in (change["old"], change["new"])] == [
        ("a", "first"),
        ("b", ""),
    ]


def test_removed_configurations_are_found_until_they_exist_again(node: NodeThread) -> None:
    namespace = phrases.unique("of")
    first, second = new_key(namespace), new_key(namespace)
    for key in (first, second):
        for content in "ab":
            publish(node, key, content)
            remove(node, key)
    query = {"namespaceId": namespace, "removed": "true"}
    assert [each["dataId"] for each in get(node, "history/changes", **query)["changes"]] == [
        second["dataId"],
        first["dataId"],
    ]
    publish(node, first, "c")
    assert [each["dataId"] for each in get(node, "history/changes", **query)["changes"]] == [second["dataId"]]


def test_delivery_shows_the_version_of_each_client(node: NodeThread, connection: GrpcConnection) -> None:
    key = new_key("public")
    name = key["dataId"]
    publish(node, key, "a")
    connection.call("ConfigBatchListenRequest", phrases.listen((name, md5("a"))))
    shown = get(node, "config/delivery", **key)
    (client,) = shown["clients"]
    assert (client["clientIp"], client["md5"], client["isBehind"]) == ("127.0.0.1", md5("a"), False)
    for content in "bc":
        node.advance(seconds=1)
        publish(node, key, content)
    shown = get(node, "config/delivery", **key)
    (client,) = shown["clients"]
    assert (client["md5"], client["currentMd5"], client["isBehind"]) == (md5("a"), md5("c"), True)
    assert client["behindSince"] == get(node, "history/versions", **key)[1]["time"], "since its version was replaced"
    assert [(each["md5"], each["isCurrent"], each["clientCount"]) for each in shown["versions"]] == [
        (md5("c"), True, 0),
        (md5("a"), False, 1),
    ]
    listed = get(node, "config/delivery/list", dataId=name, behind="true")
    assert [(each["clientCount"], each["behindCount"]) for each in listed["items"]] == [(1, 1)]


def test_delivery_includes_clients_that_poll(node: NodeThread) -> None:
    key = new_key("public")
    publish(node, key, "a")
    waiting = poll(node, key["dataId"], md5("a"))
    (client,) = get(node, "config/delivery", betaIps="10.5.0.9", **key)["clients"]
    assert (client["clientIp"], client["clientId"], client["isSelected"]) == ("10.5.0.9", None, True)
    assert get(node, "config/delivery/list", dataId=key["dataId"])["items"][0]["clientCount"] == 1
    publish(node, key, "b")
    waiting.join()
    assert get(node, "config/delivery", **key)["clients"] == []


def test_planned_gray_release_shows_its_clients(node: NodeThread, connection: GrpcConnection) -> None:
    key = new_key("public")
    publish(node, key, "a")
    connection.call("ConfigBatchListenRequest", phrases.listen((key["dataId"], md5("a"))))
    for ips, is_selected in (("127.0.0.1", True), ("10.0.0.1", False)):
        (client,) = get(node, "config/delivery", betaIps=ips, **key)["clients"]
        assert client["isSelected"] is is_selected
    publish(node, key, "b", betaIps="127.0.0.1")
    (client,) = get(node, "config/delivery", **key)["clients"]
    assert (client["currentMd5"], client["grayName"], client["isBehind"]) == (md5("b"), "beta", True)


def test_gray_releases_of_a_namespace_are_listed(node: NodeThread) -> None:
    key = new_key()
    publish(node, key, "a")
    publish(node, key, "b", grayPercent="20")
    (release,) = get(node, "config/gray/all", namespaceId=key["namespaceId"])
    assert (release["dataId"], release["kind"], release["rule"]) == (key["dataId"], "percent", "20")
    (version,) = get(node, "config/gray/versions", **key)
    assert (version["release"], version["version"]["content"]) == (release, "b")


def test_contents_are_returned_in_parts(node: NodeThread) -> None:
    namespace = phrases.unique("of")
    for number in range(201):
        key = {"namespaceId": namespace, "groupName": "g", "dataId": f"n{number:03}"}
        publish(node, key, f"port: {number}", type="yaml")
    first = get(node, "config/contents", namespaceId=namespace, content="port")
    assert (len(first["configs"]), first["next"], first["totalCount"]) == (200, 200, 201)
    rest = get(node, "config/contents", namespaceId=namespace, content="port", first=first["next"])
    assert (rest["next"], [each["dataId"] for each in rest["configs"]]) == (None, ["n200"])
    assert rest["configs"][0]["version"] == get(node, "config/version", **key)
    assert rest["configs"][0]["version"]["content"] == "port: 200"


def test_import_is_previewed(node: NodeThread) -> None:
    names = ("equal", "changed", "new")
    for name in names[:2]:
        publish(node, {"namespaceId": "public", "groupName": "preview", "dataId": name}, "a", type="text")
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, content in zip((*names, "empty"), ("a", "b", "c", ""), strict=True):
            archive.writestr(f"preview/{name}", content)
    path = f"{CONSOLE}/config/import/preview?namespaceId=public"
    shown = call_http(
        node.port, "POST", path, form=packed.getvalue(), headers={"Content-Type": "application/zip"}
    ).json["data"]
    found = {each["dataId"]: (each["state"], each["content"]) for each in shown["configs"]}
    assert found == {
        "equal": ("equal", None),
        "changed": ("changed", "b"),
        "new": ("new", None),
        "empty": ("refused", None),
    }
    assert get(node, "config/version", namespaceId="public", groupName="preview", dataId="changed")["content"] == "a"
