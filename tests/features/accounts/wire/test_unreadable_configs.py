"""No answer depends on configurations that the caller may not read. New routes are covered automatically.

Weak users send the same requests to nodes that differ only in hidden data, and must get the same answers.
"""

import hashlib
import http.client
import io
import json
import re
import zipfile
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from nacos_core.node.features import ROUTES
from support import api
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.sweeps import extent, part
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, ask_http

ADMIN = "/nacos/v3/admin/cs/config"
CONSOLE = "/nacos/v3/console/cs/config"
GUESS = "password: k7"
GUESS_MD5 = hashlib.md5(GUESS.encode(), usedforsecurity=False).hexdigest()
VISIBLE = ("dev", "open", "db")
HIDDEN = [("dev", "closed", "db"), ("prod", "open", "db")]
"""The first one precedes the visible configuration in lists, the second one follows it."""
PLACES = [VISIBLE, *HIDDEN, ("dev", "", ""), ("dev", "*", "*"), ("*", "", "")]
VISIBLE_ID, HIDDEN_ID, HIDDEN_GRAY_ID = "1", "2", "3"
USERS = {
    "partial": [("dev:open:*", "rw")],
    "naming": [("*:*:naming/*", "rw")],
    "writer": [("dev:*:*", "w")],
}
GUESSES: list[dict[str, str]] = [
    *({name: GUESS[:-1]} for name in ("configDetail", "content")),
    *({name: "k7"} for name in ("appName", "configTags", "config_tags", "tag")),
    *({"ids": ids} for ids in (HIDDEN_ID, f"{VISIBLE_ID},{HIDDEN_ID}")),
    *({name: id} for name in ("nid", "id", "from") for id in (HIDDEN_ID, HIDDEN_GRAY_ID)),
    {"from": VISIBLE_ID, "to": HIDDEN_ID},
    {"casMd5": GUESS_MD5},
    {"casMd5": GUESS_MD5, "grayPercent": "5"},
    {"first": "1"},
    {"pageNo": "2", "pageSize": "1"},
    {"removed": "true"},
    {"behind": "true"},
]
REQUIRED = {"content": "new", "grayName": "percent", "namespaceName": "n", "ip": "127.0.0.1", "key": "k"}
REQUIRED |= {"ids": "999", "nid": "999", "kind": "config"}
_times = re.compile(r"\b\d{13}\b|\d{4}-\d\d-\d\dT[\d:.+]+|change-\d+")
"""Times, and the numbers of changes, which count the events of all configurations as the ids of the history do."""


class Request(NamedTuple):
    method: str
    path: str
    query: dict[str, str]
    body: bytes | None = None


def archive_of(group: str, data_id: str) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        archive.writestr(f"{group}/{data_id}", GUESS)
    return packed.getvalue()


def requests_for(place: tuple[str, str, str]) -> Iterator[Request]:
    """Yield requests to all routes of configurations, namespaces and locks, with each guess that a route accepts."""
    namespace, group, data_id = place
    names = dict.fromkeys(("namespaceId", "tenant", "customNamespaceId"), namespace)
    names |= {"group": group, "groupName": group, "dataId": data_id}
    for (method, path), (default, variants) in ROUTES.operations.items():
        if not re.search("/cs/|/namespace|/lock|/session/contents", path) or "prometheus" in path:
            continue
        known = api.parameters(method, path)
        for operation in (default, *variants):
            if operation.endpoint.access not in ("permission", "identity") and place != VISIBLE:
                continue
            query = {name: REQUIRED.get(name, "1") for name, is_required in known.items() if is_required}
            query |= {name: value for name, value in names.items() if name in known}
            query |= {"content": "new"} if method == "POST" else {}
            if path == phrases.V1_LISTEN and method == "POST":
                query = phrases.listening((data_id, group, GUESS_MD5, namespace), ("db", "open", "", "dev"))
            if variant := operation.route.variant:
                query |= {variant.value[0]: variant.value[1] or "blur", "pageNo": "1", "pageSize": "9"}
            kind = f"{path} {variant}".lower()
            if "clone" in kind:
                query |= {"policy": "OVERWRITE"}
                for ids in ([HIDDEN_ID], [VISIBLE_ID, HIDDEN_ID]):
                    yield Request(method, path, query, json.dumps([{"configId": id} for id in ids]).encode())
            elif "import" in kind:
                yield Request(method, path, query | {"policy": "OVERWRITE"}, archive_of(group, data_id))
            else:
                inputs = [input for each in operation.endpoint.declarations for input in each.inputs]
                accepted = {name for input in inputs for name in input.names_in(operation.route.version)}
                for guess in ({}, *(each for each in GUESSES if each.keys() <= accepted)):
                    yield Request(method, path, query | guess)
                    if "ids" in guess:
                        yield Request(method, path, {name: query[name] for name in query.keys() - names} | guess)


def order(request: Request) -> tuple[bool, bool]:
    """Send reads first, then writes by ids. Ids come from one counter, so other writes would take the guessed ones."""
    has_ids = bool(request.query.keys() & {"ids", "nid"}) or b"configId" in (request.body or b"")
    is_read = request.method == "GET" or request.path.endswith(("/config/search", "/config/contents", "/config/list"))
    return not is_read, not has_ids


class World:
    """A node with the weak users and one visible configuration."""

    def __init__(self, stack: ExitStack, folder: Path, *arguments: str) -> None:
        folder.mkdir()
        environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        self.node = stack.enter_context(NodeThread(folder, "--auth", "on", *arguments, environment=environment))
        self._http = stack.enter_context(
            closing(http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=PATIENCE_S))
        )
        self._stack = stack
        self._connections: dict[str, GrpcConnection] = {}
        accounts = Accounts(self.node.port)
        self.tokens = {"nacos": accounts.token} | {user: accounts.add(user) for user in USERS}
        for user, permissions in USERS.items():
            for resource, action in permissions:
                accounts.permit(user, resource, action)
        for id in ("dev", "prod"):
            self.administer("POST", "/nacos/v3/admin/core/namespace", namespaceId=id, namespaceName=id)
        self.publish(VISIBLE, GUESS)

    def send(self, user: str, request: Request) -> HttpAnswer:
        return ask_http(self._http, *request, headers={"accessToken": self.tokens[user]})

    def administer(self, method: str, path: str, **query: str) -> None:
        answer = self.send("nacos", Request(method, path, query))
        assert (answer.status, answer.json["code"]) == (200, 0), answer

    def publish(self, key: tuple[str, str, str], content: str, **more: str) -> None:
        names = dict(zip(("namespaceId", "groupName", "dataId"), key, strict=True))
        self.administer("POST", ADMIN, content=content, appName=content[-2:], configTags=content[-2:], **names, **more)

    def hide(self, content: str, keys: list[tuple[str, str, str]] = HIDDEN) -> None:
        for key in keys:
            self.publish(key, content)
            self.publish(key, content, grayPercent="5")

    def hide_listeners_and_history(self) -> None:
        self.publish(("dev", "closed", "gone"), GUESS)
        self.administer("DELETE", ADMIN, namespaceId="dev", groupName="closed", dataId="gone")
        keys = [{"tenant": tenant, "group": group, "dataId": name, "md5": "old"} for tenant, group, name in HIDDEN]
        assert self.call("nacos", "ConfigBatchListenRequest", {"configListenContexts": keys})["success"]

    def call(self, user: str, kind: str, body: dict[str, Any]) -> Any:
        if user not in self._connections:
            self._connections[user] = self._stack.enter_context(GrpcConnection(self.node.grpc_port))
            self._connections[user].set_up()
        answer = self._connections[user].call(kind, body, {"accessToken": self.tokens[user]}).body
        return {name: value for name, value in answer.items() if name not in ("requestId", "lastModified")}

    def observe(self, user: str, request: Request) -> object:
        """Return all of an answer but its times."""
        answer = self.send(user, request)
        if answer.content.startswith(b"PK"):
            with zipfile.ZipFile(io.BytesIO(answer.content)) as archive:
                return {name: archive.read(name) for name in archive.namelist()}
        return answer.status, answer.headers.get("content-md5"), _times.sub("TIME", answer.text)


def grpc_requests(key: tuple[str, str, str]) -> list[tuple[str, dict[str, Any]]]:
    names = dict(zip(("tenant", "group", "dataId"), key, strict=True))
    listened = [names | {"md5": GUESS_MD5}, {"tenant": "dev", "group": "open", "dataId": "db", "md5": ""}]
    watch = {"watchType": "WATCH", "initializing": True}
    return [
        ("ConfigQueryRequest", names),
        *(("ConfigBatchListenRequest", {"listen": is_on, "configListenContexts": listened}) for is_on in (True, False)),
        ("ConfigFuzzyWatchRequest", watch | {"groupKeyPattern": f"{key[0]}>>*>>{key[2]}"}),
        ("ConfigPublishRequest", names | {"content": "new", "casMd5": GUESS_MD5}),
    ]


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


@pytest.mark.thorough
def test_answers_are_equal_with_and_without_unreadable_configs(stack: ExitStack, tmp_path: Path) -> None:
    without, with_hidden = World(stack, tmp_path / "a"), World(stack, tmp_path / "b")
    with_hidden.hide(GUESS)
    with_hidden.hide_listeners_and_history()
    users = ("naming", "partial")
    for user in users:
        for kind, body in (each for key in HIDDEN for each in grpc_requests(key)):
            assert with_hidden.call(user, kind, body) == without.call(user, kind, body), (user, kind, body)
    differences, answered = {}, set()
    for request in sorted((each for place in extent(PLACES[:1], PLACES) for each in requests_for(place)), key=order):
        for user in users:
            seen, expected = with_hidden.observe(user, request), without.observe(user, request)
            if seen != expected:
                differences[request.method, request.path] = (user, request, seen, expected)
            if "db" in str(seen) and "authorization failed" not in str(seen):
                answered.add(request.path)
    assert not differences, "\n".join(map(str, differences.values()))
    assert answered >= {f"{CONSOLE}/{name}" for name in ("contents", "search", "list", "export", "searchDetail")}


def test_answers_to_a_write_only_user_do_not_depend_on_contents(stack: ExitStack, tmp_path: Path) -> None:
    """The permission to write a configuration reveals that it exists, but nothing of its contents."""
    worlds = {GUESS: World(stack, tmp_path / "a"), "password: x9": World(stack, tmp_path / "b")}
    differences = {}

    def restored() -> Iterator[World]:
        for content, world in worlds.items():
            world.hide(content, HIDDEN[:1])
            yield world

    right, wrong = restored()
    for request in part(40, sorted(requests_for(HIDDEN[0]), key=order)):
        seen, expected = right.observe("writer", request), wrong.observe("writer", request)
        if seen != expected:
            differences[request.method, request.path] = (request, seen, expected)
        if request.method != "GET":
            right, wrong = restored()
    assert not differences, "\n".join(map(str, differences.values()))
    for kind, body in grpc_requests(HIDDEN[0]):
        assert right.call("writer", kind, body) == wrong.call("writer", kind, body), kind
    new = {"tenant": "dev", "group": "g", "dataId": "new", "content": "x", "casMd5": "0" * 32}
    assert right.call("writer", "ConfigPublishRequest", new)["success"], "clients create with this casMd5"


def test_counts_and_pages_cover_the_readable_configs(stack: ExitStack, tmp_path: Path) -> None:
    world = World(stack, tmp_path / "a")
    world.hide(GUESS)
    world.publish(("dev", "open", "more"), GUESS)

    def read(user: str, path: str, **query: str) -> Any:
        return world.send(user, Request("GET", path, query)).json["data"]

    for namespace in ("dev", "*"):
        page = read("partial", f"{CONSOLE}/contents", namespaceId=namespace, content="k7", first="1")
        assert (page["totalCount"], [each["dataId"] for each in page["configs"]], page["next"]) == (2, ["more"], None)
    assert read("nacos", f"{CONSOLE}/contents", namespaceId="*", content="k7")["totalCount"] == 4
    counts = {user: read(user, "/nacos/v3/admin/core/namespace", namespaceId="dev") for user in world.tokens}
    expected = {"nacos": 3, "partial": 2, "naming": 0, "writer": 0}
    assert {user: each["configCount"] for user, each in counts.items()} == expected


def test_quota_refusal_has_no_count_of_unreadable_configs(stack: ExitStack, tmp_path: Path) -> None:
    world = World(stack, tmp_path / "a", "--config-quota", "on")
    world.hide(GUESS)
    world.administer("POST", "/nacos/v3/admin/cs/capacity", namespaceId="dev", quota="1")
    new = {"namespaceId": "dev", "groupName": "open", "dataId": "new", "content": "x"}
    world.publish(("dev", "open", "new"), "x1", grayPercent="5")
    over_grpc = {"tenant": "dev", "group": "open", "dataId": "new", "content": "x"}
    for user, text in (("nacos", "has 2 configurations"), ("partial", "has as many configurations as its quota")):
        for request in (
            Request("POST", ADMIN, new),
            Request("POST", f"{ADMIN}/gray/promote", new | {"grayName": "percent"}),
            Request("POST", f"{ADMIN}/import", {"namespaceId": "dev"}, archive_of("open", "new")),
        ):
            assert text in world.send(user, request).text, request
        assert text in world.call(user, "ConfigPublishRequest", over_grpc)["message"]


def test_write_only_user_deploys_without_reading(stack: ExitStack, tmp_path: Path) -> None:
    world = World(stack, tmp_path / "a", "--config-validation", "error")
    names = {"namespaceId": "dev", "groupName": "open", "dataId": "db"}
    rollback = Request("POST", "/nacos/v3/admin/cs/history/rollback", names | {"nid": VISIBLE_ID})
    promote = Request("POST", f"{ADMIN}/gray/promote", names | {"grayName": "percent"})
    world.publish(VISIBLE, "next", grayPercent="5")
    assert world.send("writer", promote._replace(query=promote.query | {"casMd5": GUESS_MD5})).status == 403
    for request, content in ((promote, "next"), (rollback, GUESS)):
        assert world.send("writer", request).json["data"] == {"md5": ""}
        assert world.send("nacos", Request("GET", ADMIN, names)).json["data"]["content"] == content
    assert world.send("partial", rollback).json["data"] == {"md5": GUESS_MD5}

    world.publish(VISIBLE, '"topsecret"', type="json", schema='{"const": "topsecret"}')
    assert [world.send("writer", each).status for each in (rollback, promote)] == [403, 403]
    over_grpc = {"tenant": "dev", "group": "open", "dataId": "db", "content": "1"}
    for user in ("writer", "partial"):
        for text in (
            world.send(user, Request("POST", ADMIN, names | {"content": "1", "type": "json"})).text,
            world.send(user, Request("POST", ADMIN, names | {"content": "1", "grayPercent": "5"})).text,
            world.call(user, "ConfigPublishRequest", over_grpc)["message"],
        ):
            assert ("its schema" in text, "topsecret" in text) == (True, user == "partial"), text
