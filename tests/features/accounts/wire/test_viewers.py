"""A user with the right ``v`` gets no secret and no digest from any route. New routes are covered automatically."""

import hashlib
import http.client
import json
import re
from collections.abc import Iterator
from typing import Any

import pytest

from features.accounts.wire.test_every_right import GUARDED, VALUES
from nacos_core.node.features import ROUTES as NODE_ROUTES
from support import api
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, HttpAnswer, ask_http, call_http

CONSOLE = "/nacos/v3/console/cs"
KEY = {"namespaceId": "dev", "groupName": "g", "dataId": "a"}
CONTENTS = [f"host: visible-{number}\npassword: hunter{number}{'x' * 7753}\n" for number in range(6)]
MD5S = [hashlib.md5(each.encode()).hexdigest() for each in CONTENTS]
CURRENT = 2
# The apply has the event 1 and the number 2.
NAMES = VALUES | dict.fromkeys(("nid", "to"), "3") | dict.fromkeys(("id", "ids", "from"), "1")
NAMES |= {"grayName": "beta", "old": "before:3", "new": "current", "search": "blur"}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path_factory.mktemp("viewers"), "--auth", "on", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(scope="module")
def accounts(node: NodeThread) -> Accounts:
    """Give one configuration a history, an apply, a gray release and a request for review, and another a rollout."""
    accounts = Accounts(node.port)
    headers = {"accessToken": accounts.token}

    def post(path: str, form: Any, status: int = 200) -> None:
        kind = {"Content-Type": "application/json"} if isinstance(form, bytes) else {}
        answer = call_http(node.port, "POST", path, form=form, headers=headers | kind)
        assert answer.status == status, answer

    post("/nacos/v3/admin/core/namespace", {"namespaceId": "dev", "namespaceName": "dev"})
    post(f"{CONSOLE}/apply", json.dumps({"publish": [KEY | {"content": CONTENTS[0], "revision": ""}]}).encode())
    for content in CONTENTS[1:3]:
        post(f"{CONSOLE}/config", KEY | {"content": content, "type": "yaml"})
    post(f"{CONSOLE}/config", KEY | {"content": CONTENTS[3], "betaIps": "10.0.0.1"})
    post(f"{CONSOLE}/config", KEY | {"dataId": "cipher-a", "content": "hunter", "encryptedDataKey": "hunter"})
    post(f"{CONSOLE}/config", KEY | {"namespaceId": "own", "content": CONTENTS[CURRENT]})
    post(f"{CONSOLE}/config", KEY | {"dataId": "rolled", "content": CONTENTS[0]})
    post(f"{CONSOLE}/rollout", KEY | {"dataId": "rolled", "content": CONTENTS[1]})
    post(f"{CONSOLE}/config", KEY | {"content": CONTENTS[4], "review": "open", "changeMessage": "why"}, 202)
    return accounts


@pytest.fixture(scope="module")
def viewer(accounts: Accounts) -> dict[str, str]:
    return {"accessToken": accounts.add("viewer", all="v")}


def get(node: NodeThread, headers: dict[str, str], path: str, **query: str) -> HttpAnswer:
    return call_http(node.port, "GET", f"{CONSOLE}/{path}", KEY | query, headers=headers)


def assert_discreet(text: str, place: object) -> None:
    """Fail for a secret, any digest, or the size of a content or of its secret."""
    sizes = rf"(?<![\w.-])(?:{len(CONTENTS[0])}|7760)(?![\w.-])"
    assert not re.search(rf"hunter|\b[0-9a-f]{{32}}\b|{sizes}", text), (place, text[:1000])


def test_no_route_gives_a_viewer_a_secret_or_confirms_a_guess(node: NodeThread, viewer: dict[str, str]) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    shown = set()

    def ask(method: str, path: str, query: dict[str, str]) -> str:
        answer = ask_http(connection, method, path, query, headers=viewer)
        assert_discreet(f"{answer.text} {answer.headers}", (method, path, query.keys()))
        return answer.text

    for method, path in GUARDED:
        if (method, path) == api.LOGOUT:
            continue
        names = api.parameters(method, path)
        wanted = ("tenant", "group", "nid", "id", "old", "new", "grayName", *KEY)
        plain = {name: NAMES.get(name, "a") for name in names if names[name] or name in wanted}
        plain |= {"key": "host"} if path.endswith("/key/history") else {}
        sent = re.sub(r"\{(\w+)\}", lambda name: NAMES.get(name[1], "a"), path)
        variants = [dict([each.route.variant.value]) for each in NODE_ROUTES.operations[method, path].variants]
        options = [
            {"secrets": "reveal"},
            {"reveal": "true"},
            {"withViewed": "true"},
            {"ids": "1"},
            {"key": "password"},
            {"changes": "true"},
            {"dataId": "cipher-a"},
            {"dataId": "rolled"},
        ]
        for more in ({}, *variants, *(each for each in options if each.keys() <= names.keys())):
            query = plain | {name: value or "blur" for name, value in more.items()}
            if "visible-" in ask(method, sent, query):
                shown.add(path)
            for name in names:
                if re.search("md5|content|detail|revision|listening", name, re.I):
                    guesses = (MD5S[CURRENT], MD5S[5]) if "md5" in name.lower() else ("*hunter2*", "*hunter9*")
                    if name == "Listening-Configs":
                        guesses = tuple(f"a\x02g\x02{each}\x02dev\x01" for each in (MD5S[CURRENT], MD5S[5]))
                    right, wrong = (
                        ask_http(connection, method, sent, query | {name: it}, headers=viewer) for it in guesses
                    )
                    assert (right.status, len(right.text)) == (wrong.status, len(wrong.text)), (method, path, name)
    connection.close()
    assert get(node, viewer, "config/version").status == 200, "the login was valid until the end"
    views = ("config/version", "config/gray/versions", "history/change", "history/pair")
    ends = ("change/difference", "cs/config/key/list", "cs/config/key/history")
    of_both = {f"/nacos/v3/{each}/{end}" for each in ("admin", "console") for end in ends}
    assert {each for each in shown if "/review" not in each} == {f"{CONSOLE}/{each}" for each in views} | of_both
    assert any("/review" in each for each in shown)


def test_no_grpc_request_gives_a_viewer_a_configuration(node: NodeThread, viewer: dict[str, str]) -> None:
    key = {"dataId": "a", "group": "g", "tenant": "dev", "md5": MD5S[CURRENT], "casMd5": MD5S[CURRENT], "content": "x"}
    body = key | {"listen": True, "configListenContexts": [key], "groupKeyPattern": "dev>>g>>*", "watchType": "WATCH"}
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        for kind in NODE_ROUTES.response_types:
            answer = connection.call(kind, body, viewer)
            if kind != "MemberStandingRequest":
                assert_discreet(json.dumps(answer.body), kind)
            if kind.startswith("Config"):
                assert "User 'viewer' needs the right" in answer.body["message"], kind


def test_viewer_sees_lists_and_which_secret_changed(
    node: NodeThread, accounts: Accounts, viewer: dict[str, str]
) -> None:
    assert get(node, viewer, "config/search", withViewed="true").json["data"]["totalCount"] == 2
    assert get(node, viewer, "config/search", withViewed="true", content="visible").json["data"]["totalCount"] == 0
    assert len(get(node, viewer, "history/versions").json["data"]) == 4
    found = get(node, viewer, "history/pair", old="current", new="gray:beta").json["data"]
    assert [found[side]["content"].splitlines()[1] for side in found] == [
        "password: ******",
        "password: ****** (changed)",
    ]
    guesser = {"accessToken": accounts.add("guesser", dev="v", own="rw")}
    for old, new in (("dev", "own"), ("own", "dev")):
        assert (
            get(node, guesser, "history/pair", old="current", new="current", namespaceId=new, oldNamespaceId=old).status
            == 403
        )


def test_only_revealing_a_secret_is_audited(node: NodeThread, accounts: Accounts) -> None:
    reader = {"accessToken": accounts.add("reader", dev="r")}
    assert get(node, reader, "config/version").json["data"]["content"] == CONTENTS[CURRENT]
    assert "hunter" not in get(node, reader, "config/version", secrets="hide").text
    assert get(node, reader, "config/version", secrets="hidden").status == 400
    assert "hunter1" in get(node, reader, "history/change", nid="3", secrets="reveal").text
    found = call_http(node.port, "GET", "/nacos/v3/auth/audit/list", headers={"accessToken": accounts.token})
    entries = [
        (each["user"], each["object"], each["detail"])
        for each in found.json["data"]["entries"]
        if each["action"] == "config.reveal"
    ]
    assert entries == [("reader", "dev:g:config/a", "event 3")]
