"""The forecast of any request writes nothing, and a write can be bound to it."""

import json
from collections.abc import Iterator

import pytest

from nacos_core.testing import Server
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import CONFIG, KEY, PROTECTION, REQUEST, Team, User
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


def test_route_without_a_forecast_does_not_run(team: Team) -> None:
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
