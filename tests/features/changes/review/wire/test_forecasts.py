"""The forecast of any request writes nothing, and a write can be bound to it."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from nacos_core import connect
from nacos_core.testing import Server
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import ClusterProcess
from support.patience import wait_until
from support.reviews import CONFIG, KEY, MULTIPART, PROTECTION, REQUEST, Team, User, upload_of
from support.wire.client import HttpAnswer, call_http

OLD, NEW = "threads: 1\n", "threads: 2\n"
OPEN = {"review": "open", "changeMessage": "why"}
MCP = "/nacos/v3/admin/ai/mcp"


@pytest.fixture
def server() -> Iterator[Server]:
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server: Server) -> Team:
    return Team(server.port)


def send(user: User, method: str, path: str, seen: str = "", **fields: object) -> HttpAnswer:
    headers = {"accessToken": user.token, "Nacos-Receipt": "0"} | ({"Nacos-Seen": seen} if seen else {})
    return call_http(user.port, method, path, fields, headers=headers)


def foresee(user: User, method: str, path: str, **fields: object) -> HttpAnswer:
    return send(user, method, path.replace("/v3/", "/v3/console/forecast/"), **fields)


def test_forecast_has_the_answers_of_its_write_and_stores_nothing(team: Team) -> None:
    assert foresee(team.ann, "POST", CONFIG, **KEY, content=NEW).json["code"] == 20403
    picture = foresee(team.ann, "POST", CONFIG, **KEY, **OPEN, content="threads: [\n", type="yaml").json["data"]
    assert [each["code"] for each in picture["objections"]] == ["invalid-syntax"]
    assert picture["items"] == [KEY | {"effect": "changes", "grayName": ""}]
    assert foresee(team.add("eve", prod="r"), "POST", CONFIG, **KEY, **OPEN, content=NEW).status == 403
    assert foresee(User(team.ann.port, ""), "POST", CONFIG, **KEY, **OPEN, content=NEW).status == 403
    assert (team.ann.content(), team.admin.do("GET", f"{REQUEST}/list")["totalCount"]) == (OLD, 0)


def test_forecast_of_a_route_of_the_core_does_not_run_it(team: Team) -> None:
    instance = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80}
    assert foresee(team.admin, "POST", "/nacos/v3/admin/ns/instance", **instance).json["data"]["seen"] == ""
    assert team.admin.ask("GET", "/nacos/v3/admin/ns/instance", **instance).status == 404


@pytest.mark.parametrize("terms", [{}, OPEN])
def test_write_is_refused_after_a_change_since_its_forecast(team: Team, terms: dict[str, str]) -> None:
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    fields = KEY | terms | {"content": NEW}
    for meanwhile in (lambda: team.bob.publish(OLD, desc="theirs"), lambda: team.bob.request("threads: 3\n")):
        seen = foresee(team.ann, "POST", CONFIG, **fields).json["data"]["seen"]
        meanwhile()
        assert (send(team.ann, "POST", CONFIG, seen, **fields).status, team.ann.content()) == (409, OLD)
    seen = foresee(team.ann, "POST", CONFIG, **fields).json["data"]["seen"]
    assert send(team.ann, "POST", CONFIG, seen, **fields).status == (202 if terms else 200)


def test_forecast_confirms_no_guess_of_a_writer(team: Team) -> None:
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    eve = team.add("eve", prod="w")
    right, wrong = (foresee(eve, "POST", CONFIG, **KEY, content=each).json["data"] for each in (OLD, NEW))
    assert right == wrong
    assert foresee(team.ann, "POST", CONFIG, **KEY, content=OLD).json["data"]["isUnchanged"]


def test_only_tools_of_nacos_change_a_published_mcp_version(team: Team) -> None:
    server = {"name": "files", "protocol": "stdio", "versionDetail": {"version": "1.0.0"}}
    team.admin.do("POST", MCP, serverSpecification=json.dumps(server))
    changed = json.dumps(server | {"description": "other"})
    assert send(team.admin, "PUT", MCP, serverSpecification=changed).status == 409
    team.admin.do("PUT", MCP, serverSpecification=changed)


def test_audit_log_names_an_mcp_server(team: Team) -> None:
    server = {"name": "files", "protocol": "stdio", "versionDetail": {"version": "1.0.0"}}
    team.admin.do("POST", MCP, serverSpecification=json.dumps(server))
    team.admin.do("DELETE", MCP, mcpName="files")
    assert team.audited("transaction") == [("nacos", "mcp public/files", "")] * 2


def test_second_request_is_told_of_the_first(team: Team) -> None:
    first = team.ann.show(team.ann.request(NEW))["request"]["changeId"]
    meetings = foresee(team.bob, "POST", CONFIG, **KEY, **OPEN, content="threads: 3\n").json["data"]["meetings"]
    assert [(each["id"], each["effect"]) for each in meetings] == [(first, "competes")]


def test_import_writes_only_what_differs(server: Server, team: Team) -> None:
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    path, place = f"{CONFIG}/import", {"namespaceId": "prod", "policy": "OVERWRITE"}

    def upload(path: str, **contents: str) -> Any:
        headers = {"accessToken": team.ann.token, "Nacos-Receipt": "0"} | MULTIPART
        return call_http(team.ann.port, "POST", path, place, upload_of(contents), headers).json["data"]

    def read_time(name: str) -> int:
        return team.ann.do("GET", CONFIG, **KEY | {"groupName": "G", "dataId": name})["modifyTime"]

    upload(path, a="1", b="1", c="1")
    archive = team.ann.ask("GET", f"{CONFIG}/export", namespaceId="prod", groupName="G").content
    team.ann.do("POST", CONFIG, **KEY | {"groupName": "G", "dataId": "c"}, content="1", type="json")
    with connect(
        f"127.0.0.1:{team.ann.port}", namespace="prod", username="nacos", password=ADMINISTRATOR_PASSWORD
    ) as it:
        it.gray.start("a", "9", group="G", percent=5)
    before = read_time("a")
    server.advance(seconds=1)
    picture = upload(path.replace("/v3/", "/v3/console/forecast/"), a="1", b="2")
    assert ([each["dataId"] for each in picture["items"]], picture["meetings"]) == (["b"], [])
    assert upload(path, a="1", b="2")["succCount"] == 2
    assert upload(path, a="1", b="2")["succCount"] == 2
    assert read_time("a") == before < read_time("b")
    shown = team.ann.ask("POST", "/nacos/v3/console/cs/config/import/preview", archive, **place).json["data"]["configs"]
    listed = {each["dataId"]: (each["state"], each["differences"]) for each in shown}
    assert {name: listed[name] for name in "abc"} == {
        "a": ("equal", []),
        "b": ("changed", ["content"]),
        "c": ("changed", ["type"]),
    }


def test_follower_foresees_and_binds_a_write(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path) as cluster:
        cluster.start()
        leader, follower = User(cluster.leader().port, ""), User(cluster.followers()[0].port, "")
        fields = KEY | {"namespaceId": "public"}

        def publish(content: str) -> None:
            leader.do("POST", CONFIG, **fields, content=content)
            wait_until(lambda: follower.content(**fields) == content)

        publish(OLD)
        picture = foresee(follower, "POST", CONFIG, **fields, content=NEW).json["data"]
        assert (picture["items"], leader.content(**fields)) == ([fields | {"effect": "changes", "grayName": ""}], OLD)
        publish("threads: 3\n")
        assert send(follower, "POST", CONFIG, picture["seen"], **fields, content=NEW).status == 409
        seen = foresee(leader, "POST", CONFIG, **fields, content=NEW).json["data"]["seen"]
        assert send(follower, "POST", CONFIG, seen, **fields, content=NEW).status == 200
        assert leader.content(**fields) == NEW


SERVICE = {"serviceName": "orders"}
INSTANCE = SERVICE | {"ip": "10.0.0.1", "port": 80, "ephemeral": "false"}
CLUSTER = SERVICE | {"clusterName": "DEFAULT", "checkPort": 80, "useInstancePort4Check": "true"}


@pytest.mark.parametrize(
    ("path", "fields"),
    [("service", SERVICE), ("instance", INSTANCE), ("cluster", CLUSTER | {"healthChecker": '{"type":"NONE"}'})],
)
def test_naming_write_is_bound_to_its_own_object(team: Team, path: str, fields: dict[str, object]) -> None:
    path, mine = f"/nacos/v3/admin/ns/{path}", fields | {"metadata": "mine=1"}
    team.admin.do("POST", "/nacos/v3/admin/ns/instance", **INSTANCE)
    seen = foresee(team.admin, "PUT", path, **mine).json["data"]["seen"]
    team.admin.do("PUT", path, **fields, metadata="theirs=1")
    assert send(team.admin, "PUT", path, seen, **mine).status == 409
    seen = foresee(team.admin, "PUT", path, **mine).json["data"]["seen"]
    team.admin.do("POST", "/nacos/v3/admin/ns/instance", **INSTANCE | {"ip": "10.0.0.2"})
    assert send(team.admin, "PUT", path, seen, **mine).status == 200


def test_second_registration_has_an_objection(team: Team) -> None:
    def find_codes(**more: object) -> list[str]:
        picture = foresee(team.admin, "POST", "/nacos/v3/admin/ns/instance", **INSTANCE | more).json["data"]
        return [each["code"] for each in picture["objections"]]

    assert find_codes() == find_codes() == []
    team.admin.do("POST", "/nacos/v3/admin/ns/instance", **INSTANCE)
    assert (find_codes(), find_codes(port=81), find_codes(clusterName="b")) == (["replaces-content"], [], [])
    assert foresee(team.add("eve", prod="r"), "POST", "/nacos/v3/admin/ns/instance", **INSTANCE).status == 403


def test_disabling_the_last_serving_instance_has_an_objection(team: Team) -> None:
    team.admin.do("POST", "/nacos/v3/admin/ns/instance", **INSTANCE)
    forecast = foresee(team.admin, "PUT", "/nacos/v3/admin/ns/instance", **INSTANCE, enabled="false").json["data"]
    assert [each["code"] for each in forecast["objections"]] == ["cuts-off"]


def test_refusals_of_forms_have_codes(team: Team) -> None:
    def find_reason(user: User, path: str, **fields: object) -> tuple[str, str | None]:
        headers = {"accessToken": user.token, "Nacos-Error": "1"}
        answer = call_http(user.port, "POST", path.replace("/v3/", "/v3/console/forecast/"), fields, headers=headers)
        return answer.json["diagnostic"]["code"], answer.json["diagnostic"]["arguments"].get("name")

    assert find_reason(team.ann, "/nacos/v3/auth/user", username="x") == ("for-administrator", None)
    assert find_reason(team.add("eve", prod="r"), CONFIG, **KEY, content=NEW) == ("no-right", None)
    checked = {"dataId": "a.json", "groupName": "G", "type": "json", "schema": '{"type":"array"}', "content": "{}"}
    assert find_reason(team.admin, CONFIG, **checked) == ("against-schema", "a.json")
