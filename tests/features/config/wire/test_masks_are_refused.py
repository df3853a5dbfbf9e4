"""No route lets a mask replace a stored secret."""

import json
from collections.abc import Callable, Iterator

import pytest

from nacos_core import Settings
from nacos_core.errors import ConfigRefused
from nacos_core.node import run_node
from support.accounts import ADMINISTRATOR_PASSWORD
from support.node_thread import NodeThread
from support.reviews import CONFIG, KEY, Team, User, upload_of
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer

STORED, MASKED = "pool: 1\npassword: hunter2\n", "pool: 2\npassword: '******'\n"
REFUSAL = "in the place of a stored secret"
OLD_KEY = {"tenant": "prod", "namespaceId": "prod", "group": "G", "dataId": "a.yaml"}


@pytest.fixture(scope="module")
def team(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Team]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path_factory.mktemp("masks"), "--auth", "on", environment=environment) as node:
        team = Team(node.port)
        team.admin.do("DELETE", "/nacos/v3/admin/review/protection", namespaceId="prod")
        assert team.admin.publish(STORED, type="yaml").status == 200
        yield team
    assert "Traceback" not in node.errors


def apply(user: User) -> HttpAnswer:
    revision = user.do("GET", "/nacos/v3/console/cs/config/version", **KEY)["revision"]
    body = json.dumps({"publish": [KEY | {"content": MASKED, "revision": revision}]}).encode()
    return user.ask("POST", "/nacos/v3/admin/cs/apply", body)


def clone(user: User) -> HttpAnswer:
    assert user.publish(MASKED, namespaceId="public").status == 200, "it replaces nothing there"
    id = user.do("GET", CONFIG, **KEY | {"namespaceId": "public"})["id"]
    body = json.dumps([{"configId": id, "targetGroupName": "G", "targetDataId": "a.yaml"}]).encode()
    return user.ask("POST", f"{CONFIG}/clone", body, namespaceId="prod", policy="OVERWRITE")


ROUTES: dict[str, Callable[[User], HttpAnswer]] = {
    "v1": lambda user: user.ask("POST", "/nacos/v1/cs/configs", **OLD_KEY, content=MASKED),
    "v2": lambda user: user.ask("POST", "/nacos/v2/cs/config", **OLD_KEY, content=MASKED),
    "v3": lambda user: user.publish(MASKED),
    "large": lambda user: user.publish(MASKED + "# more\n" * 12_000),
    "gray": lambda user: user.ask("POST", "/nacos/v3/console/cs/config", **KEY, content=MASKED, betaIps="10.0.0.1"),
    "rollout": lambda user: user.ask("POST", "/nacos/v3/console/cs/rollout", **KEY, content=MASKED),
    "review": lambda user: user.publish(MASKED, review="open", changeMessage="why"),
    "apply": apply,
    "clone": clone,
    "import": lambda user: user.ask(
        "POST", f"{CONFIG}/import", upload_of({"a.yaml": MASKED}), namespaceId="prod", policy="OVERWRITE"
    ),
}


@pytest.mark.parametrize("route", ROUTES)
def test_mask_over_a_secret_is_refused(team: Team, route: str) -> None:
    answer = ROUTES[route](team.admin)
    assert REFUSAL in answer.text
    assert answer.status == (200 if route == "import" else 400), "imports report errors only in their body"
    assert team.admin.content() == STORED


def test_mask_over_grpc_is_refused(team: Team) -> None:
    with GrpcConnection(team.admin.port + 1000) as connection:
        connection.set_up()
        request = phrases.config("a.yaml", group="G", tenant="prod", content=MASKED)
        answer = connection.call("ConfigPublishRequest", request, headers={"accessToken": team.admin.token})
    assert REFUSAL in str(answer)
    assert team.admin.content() == STORED


def test_refusal_names_nothing_of_the_stored_content(team: Team) -> None:
    text = team.add("writer", all="w").publish(MASKED).text
    assert REFUSAL in text
    assert not any(each in text for each in ("hunter", "password", "line"))


def test_other_asterisks_are_published(team: Team) -> None:
    for content in (f"{MASKED}token: a\n", f"# ****** banner ******\n{MASKED}token: b\ncron: '* * * * * *'\n"):
        assert team.admin.publish(content, dataId="stars.yaml").status == 200
        assert team.admin.content(dataId="stars.yaml") == content


def test_rollback_to_a_mask_is_refused(team: Team) -> None:
    key = KEY | {"dataId": "back.yaml"}
    for content in (MASKED, STORED):
        assert team.admin.publish(content, **key).status == 200
    newest = team.admin.do("GET", "/nacos/v3/admin/cs/history/list", **key)["pageItems"][0]
    assert REFUSAL in team.admin.ask("POST", "/nacos/v3/console/cs/history/rollback", **key, nid=newest["id"]).text


async def test_mask_of_an_embedding_program_is_refused() -> None:
    async with run_node(Settings(data=None, port=0)) as node:
        await node.config.publish("a.yaml", STORED)
        with pytest.raises(ConfigRefused, match=REFUSAL):
            await node.config.publish("a.yaml", MASKED)
