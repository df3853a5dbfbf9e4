"""Additions of Nacos 3.2 and 3.3 to configurations: messages, conditional queries, and gray releases by ``tagv2``."""

import hashlib
import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import pytest

from features.config.wire.test_gray_releases import (  # noqa: F401 - two are fixtures
    ADMIN,
    CLIENT,
    CONSOLE,
    DONE,
    INSIDE,
    OUTSIDE,
    V1,
    V2,
    Config,
    changed,
    config,
    connect,
    query,
)
from support.wire import phrases

# ruff: noqa: F811 - the fixtures are imported

if TYPE_CHECKING:
    from support.wire.client import GrpcConnection, HttpAnswer

HISTORY = "/nacos/v3/admin/cs/history"


def md5(content: str) -> str:
    return hashlib.md5(content.encode(), usedforsecurity=False).hexdigest()


def events(config: Config, **more: str) -> list[dict[str, Any]]:
    return list(reversed(config.ask("GET", f"{HISTORY}/list", **more).json["data"]["pageItems"]))


def messages(config: Config) -> list[str | None]:
    return [each["changeMessage"] for each in events(config, withMessages="true")]


# --- messages


@pytest.mark.parametrize("path", [V1, V2, ADMIN, CONSOLE])
def test_message_is_kept_as_given_and_shown_with_one_event(config: Config, path: str) -> None:
    given = ["  two\nlines ", " \n", "🚀" * 512]
    for number, message in enumerate(given):
        assert config.ask("POST", path, content=str(number), changeMessage=message).status == 200
    assert config.ask("POST", path, content="refused", changeMessage="x" * 513).status == 400
    assert messages(config) == [given[0], None, given[2]]
    assert not any("changeMessage" in each for each in events(config))
    first = config.ask("GET", HISTORY, nid=events(config)[0]["id"]).json["data"]
    assert first["changeMessage"] == json.loads(first["extInfo"])["change_message"] == given[0]
    assert config.ask("GET", f"{HISTORY}/previous", id=first["id"]).json["data"]["changeMessage"] == given[2]


def test_every_change_over_http_takes_a_message(config: Config) -> None:
    config.publish("1", changeMessage="a")
    first = events(config)[0]["id"]
    steps: list[tuple[str, str, dict[str, str]]] = [
        ("POST", ADMIN, {"content": "2", "betaIps": INSIDE}),
        ("DELETE", f"{ADMIN}/beta", {}),
        ("POST", ADMIN, {"content": "2", "tag": "t"}),
        ("DELETE", ADMIN, {"tag": "t"}),
        ("POST", ADMIN, {"content": "2", "grayPercent": "5"}),
        ("DELETE", f"{ADMIN}/gray", {"grayName": "percent"}),
        ("POST", f"{ADMIN}/gray", {"content": "2", "grayName": "g", "grayVersion": "1.0.0", "grayRuleExp": "a=b"}),
        ("POST", f"{ADMIN}/gray/promote", {"grayName": "g"}),
        ("PUT", f"{ADMIN}/metadata", {"desc": "d"}),
        ("POST", f"{HISTORY}/rollback", {"nid": first}),
        ("DELETE", f"{ADMIN}/batch", {"ids": first}),
        ("POST", ADMIN, {"content": "3"}),
        ("DELETE", ADMIN, {}),
    ]
    for (method, path, fields), message in zip(steps, "bcdefghijklmn", strict=True):
        refused = config.ask(method, path, changeMessage="x" * 513, **fields)
        assert (refused.status, refused.json["code"], "changeMessage" in refused.json["data"]) == (400, 20002, True)
        assert config.ask(method, path, changeMessage=message, **fields).status == 200
    assert messages(config) == list("abcdefghiijklmn")


def test_grpc_changes_take_a_message(config: Config, connection: GrpcConnection) -> None:
    for message, is_accepted in (("x" * 513, False), ("why", True)):
        publication = phrases.config(config.data_id, content="1", additionMap={"changeMessage": message})
        assert connection.call("ConfigPublishRequest", publication).body["success"] is is_accepted
        removal = phrases.config(config.data_id, changeMessage=message)
        assert connection.call("ConfigRemoveRequest", removal).body["success"] is is_accepted
    assert messages(config) == ["why", "why"]


# --- conditional queries


@pytest.mark.parametrize("more", [{}, {"linearizable": "true"}])
@pytest.mark.parametrize("path", [V1, V2, CLIENT])
def test_http_query_compares_the_version_of_the_client(config: Config, path: str, more: dict[str, str]) -> None:
    assert config.read(INSIDE, path, localMd5=md5("beta"), **more).status != 304, "it does not exist"
    config.publish_with_beta()
    for ip, own, other in ((INSIDE, "beta", "formal"), (OUTSIDE, "formal", "beta")):
        same, different = (config.read(ip, path, localMd5=md5(each), **more) for each in (own, other))
        assert (same.status, same.content) == (304, b"")
        assert (different.status, different.content) == (200, config.read(ip, path).content)
    assert config.read(OUTSIDE, path, localMd5=md5("formal"), tag="none", **more).status != 304


def test_grpc_query_compares_the_version_of_the_client(config: Config, connect: Callable[..., GrpcConnection]) -> None:
    assert query(connect(INSIDE), config, localMd5=md5("beta")).body["errorCode"] == 300
    config.publish_with_beta()
    for ip, own, other in ((INSIDE, "beta", "formal"), (OUTSIDE, "formal", "beta")):
        client = connect(ip)
        same = query(client, config, localMd5=md5(own))
        assert (same.kind, same.body["resultCode"], same.body["errorCode"]) == ("ConfigQueryResponse", 500, 304)
        assert (same.body["md5"], "content" in same.body) == (md5(own), False)
        assert [query(client, config, localMd5=each).body["content"] for each in (md5(other), "", None)] == [own] * 3


# --- tagv2


def publish_tagv2(config: Config, **fields: str) -> HttpAnswer:
    usual = {"content": "gray", "grayName": "tagv2_a", "grayVersion": "1.0.0", "grayRuleExp": "zone=a"}
    return config.ask("POST", f"{ADMIN}/gray", **usual | fields)


@pytest.mark.parametrize(
    ("version", "expression", "selected"),
    [
        ("1.0.0", "zone=a", [0, 1]),
        ("1.0.0", "zone = b , c", [2]),
        ("1.1.0", "zone=a", [0, 1]),
        ("1.1.0", "zone=a,b && env=test", [1, 2]),
        ("1.1.0", "zone=b||zone=a&&env=test", [1, 2]),
        ("1.1.0", "zone=x && env=x || zone=a", [0, 1]),
    ],
)
def test_tagv2_selects_clients_by_their_labels(
    config: Config, connect: Callable[..., GrpcConnection], version: str, expression: str, selected: list[int]
) -> None:
    labels = [{"app_zone": "a"}, {"app_zone": "a", "app_env": "test"}, {"app_zone": "b", "app_env": "test"}, {}]
    clients = [connect(INSIDE, **each) for each in labels]
    config.publish("formal")
    assert not changed(clients[selected[0]], config, md5("formal"))
    assert publish_tagv2(config, grayVersion=version, grayRuleExp=expression, grayPriority="3").json == DONE
    clients[selected[0]].wait_push("ConfigChangeNotifyRequest")
    answers = [query(each, config).body for each in clients]
    assert [at for at, each in enumerate(answers) if each["content"] == "gray"] == selected
    assert not any(each["beta"] or "tag" in each for each in answers)
    assert config.read(INSIDE).text == "formal"
    preview = config.ask("GET", f"{CONSOLE}/delivery", grayVersion=version, grayRuleExp=expression).json["data"]
    assert [each["isSelected"] for each in preview["clients"]] == [True]
    shown = config.ask("GET", f"{ADMIN}/gray", grayName="tagv2_a").json["data"]
    assert json.loads(shown["grayRule"]) == {"type": "tagv2", "version": version, "expr": expression, "priority": 3}


def test_tagv2_takes_the_other_name_of_the_expression(config: Config) -> None:
    assert publish_tagv2(config, grayRuleExp="", grayMatchRuleExp="zone=a", grayType="tagv2").json == DONE
    assert config.listed() == ["tagv2_a"]


@pytest.mark.parametrize(
    ("fields", "code", "text"),
    [
        *(({name: ""}, 10000, name) for name in ("content", "grayName", "grayRuleExp", "grayVersion")),
        *(({"grayName": name}, 20002, "grayName") for name in ("a b", "..", "beta", "n" * 129)),
        ({"grayType": "beta"}, 20011, "grayType"),
        ({"grayVersion": "2"}, 20012, "grayVersion"),
        ({"grayPriority": "-1"}, 20011, "priority"),
        ({"grayRuleExp": "zone"}, 20011, "= is expected"),
        ({"grayRuleExp": "a=b && c=d"}, 20011, "version 1.0.0"),
        ({"grayRuleExp": "a=b && a=c", "grayVersion": "1.1.0"}, 20011, "twice"),
        ({"grayRuleExp": "a=b ||", "grayVersion": "1.1.0"}, 20011, "name of a label"),
        ({"grayRuleExp": "||".join(["a=b"] * 17), "grayVersion": "1.1.0"}, 20011, "at most 16"),
    ],
)
def test_invalid_tagv2_stores_nothing(config: Config, fields: dict[str, str], code: int, text: str) -> None:
    answer = publish_tagv2(config, **fields)
    assert (answer.status, answer.json["code"]) == (400, code)
    assert text in answer.json["data"]
    assert events(config) == []
