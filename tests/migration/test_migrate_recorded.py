"""``nacos-core migrate`` with recorded responses of Nacos 2.5.1 and 3.0.3: standalone, with Derby and authentication.

Each test has its own namespace, so that one Nacos serves all of them. `tests/nacos` has the current version.
"""

import json
import os
from collections.abc import Iterator
from contextlib import AsyncExitStack, closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import httpx
import pytest

from migration.test_migrate import counts
from nacos_core.cli import migrate
from nacos_core.client.any_server.server import open_server
from nacos_core.client.http.api import AdminApi
from nacos_core.client.login import Login
from nacos_core.client.servers import parse_servers
from nacos_core.migration.follow import Event, Follower
from nacos_core.migration.state import State
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.recorded_nacos import PASSWORD, RecordedNacos

RECORDINGS = Path(__file__).with_name("nacos_recordings")
V1_PATHS = {
    "core/namespace": "v1/console/namespaces",
    "cs/config": "v1/cs/configs",
    "cs/config/beta": "v1/cs/configs",
    "ns/service": "v2/ns/service",
    "auth/user": "v1/auth/users",
    "auth/role": "v1/auth/roles",
    "auth/permission": "v1/auth/permissions",
}
V1_NAMES = {"namespaceId": "tenant", "groupName": "group", "configTags": "config_tags"}
ATTRIBUTES = {"type": "yaml", "appName": "shop", "desc": "订单: all", "configTags": "x"}
TEXT = " 名称=a+b&c%20\r\n\tpath=C:\\ 🙂\n\n"
CHECKER = {"type": "HTTP", "path": "/up", "headers": "", "expectedResponseCode": 200}


class Side:
    """A server, with requests in the terms of version 3 that do not use the code under test."""

    def __init__(self, url: str, version: int, namespace: str, *, has_login: bool) -> None:
        self.url, self.version, self.namespace, self.has_login = url, version, namespace, has_login
        self.http = httpx.Client(base_url=f"{url}/nacos", timeout=PATIENCE_S, trust_env=False, verify=False)
        if has_login:
            self.http.headers.update(self.log_in("nacos", PASSWORD))

    def close(self) -> None:
        self.http.close()

    def log_in(self, user: str, password: str) -> dict[str, str]:
        response = self.http.post("v1/auth/login", data={"username": user, "password": password})
        assert response.status_code == 200, response.text
        return {"accessToken": response.json()["accessToken"]}

    def call(self, method: str, path: str, headers: dict[str, str] | None = None, **given: str) -> Any:
        fields = {"namespaceId": self.namespace, "groupName": "G"} | given
        if path == "cs/capacity":
            del fields["groupName"]
        if self.version == 3:
            path = f"v3/{path}" if path.startswith("auth/") else f"v3/admin/{path}"
        else:
            if path.startswith("cs/"):
                fields = {V1_NAMES.get(name, name): value for name, value in fields.items()}
                fields["tenant"] = fields["tenant"].removeprefix("public")
            elif path.startswith(("ns/instance", "ns/cluster")):
                fields["serviceName"] = f"G@@{fields['serviceName']}"
            path = V1_PATHS.get(path, f"v1/{path}")
        response = self.http.request(method, path, params=fields, headers=headers)
        assert response.status_code == 200, response.text
        found = response.json() if response.text.startswith("{") else {}
        assert found.get("code", 0) in (0, 200), response.text
        return found.get("data", found)

    def create_namespace(self) -> None:
        name = self.namespace
        self.call("POST", "core/namespace", customNamespaceId=name, namespaceName=name, namespaceDesc="tests")

    def publish(self, data_id: str, content: str, **attributes: Any) -> None:
        self.call("POST", "cs/config", dataId=data_id, content=content, **attributes)

    def config(self, data_id: str, **more: Any) -> Any:
        return self.call("GET", "cs/config", dataId=data_id, show="all", **more)

    def instance(self, method: str, service: str, port: int, **more: Any) -> None:
        self.call(method, "ns/instance", serviceName=service, ip="127.0.0.1", port=str(port), **more)

    def ports(self, service: str) -> list[int]:
        query = {"namespaceId": self.namespace, "serviceName": f"G@@{service}"}
        return sorted(each["port"] for each in self.http.get("v1/ns/instance/list", params=query).json()["hosts"])


class Move:
    """Nacos, a node, and the command between them."""

    def __init__(self, recording: RecordedNacos, nacos: Side, node: Side, capsys: pytest.CaptureFixture[str]) -> None:
        self.nacos, self.node, self._capsys = nacos, node, capsys
        self.wait_for_lists = recording.wait_for_lists

    def sides(self, direction: str) -> tuple[Side, Side]:
        """Return source and target."""
        return (self.nacos, self.node) if direction == "in" else (self.node, self.nacos)

    def run(self, source: Side, target: Side, *more: str) -> dict[str, tuple[int, ...]]:
        arguments = [source.url, "--server", target.url, "--namespace", source.namespace, "--json", *more]
        with pytest.MonkeyPatch.context() as patch:
            if source.has_login:
                patch.setenv("NACOS_CORE_SOURCE_PASSWORD", PASSWORD)
            if target.has_login:
                patch.setenv("NACOS_CORE_ADMIN_PASSWORD", PASSWORD)
            code = migrate.main(arguments)
        printed = self._capsys.readouterr()
        assert code == 0, printed.out + printed.err
        return counts(json.loads(printed.out))


@pytest.fixture(params=["2.5.1", "3.0.3"])
def move(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Iterator[Move]:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    if request.param == "3.0.3":  # the recordings have no requests for the AI registry
        monkeypatch.setattr("nacos_core.migration.resources._Nacos.load", AsyncMock(return_value=[]))
    subject = request.node.originalname.split("_")[1]
    name = f"{subject}_{request.node.callspec.params.get('direction', 'both')}"
    has_login = subject == "users"  # each login takes time
    with (
        RecordedNacos(RECORDINGS / request.param / f"{name}.jsonl") as recording,
        NodeThread(tmp_path / "data", admin_password=PASSWORD if has_login else None) as running,
        closing(Side(recording.url, int(request.param[0]), name, has_login=True)) as nacos,
        closing(Side(running.url, 3, name, has_login=has_login)) as node,
    ):
        yield Move(recording, nacos, node, capsys)


both_directions = pytest.mark.parametrize("direction", ["in", "back"])


@pytest.mark.sweep(1)
@both_directions
def test_configurations_arrive_with_attributes(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    source.create_namespace()
    source.publish("app.yaml", "a: 1", **ATTRIBUTES)
    source.publish("app.yaml", "a: 2", headers={"betaIps": "127.0.0.9"})
    source.publish("plain", TEXT)
    source.publish("cipher-aes-a", "c2VjcmV0", encryptedDataKey="a2V5")
    dry = move.run(source, target, "--dry-run")
    assert dry == {"namespaces": (1, 0, 0, 0), "configurations": (3, 0, 0, 0), "gray releases": (1, 0, 0, 0)}
    assert move.run(source, target) == dry
    assert target.config("app.yaml").items() >= (ATTRIBUTES | {"content": "a: 1"}).items()
    assert target.config("plain")["content"] == TEXT
    assert target.config("cipher-aes-a")["encryptedDataKey"] == "a2V5"
    assert target.call("GET", "cs/config/beta", dataId="app.yaml", beta="true")["content"] == "a: 2"
    move.nacos.publish("app.yaml", "of a similar namespace", namespaceId=source.namespace.replace("_", "x"))
    source.publish("app.yaml", "a: 3", **ATTRIBUTES)
    again = move.run(source, target)
    assert again == {"namespaces": (0, 0, 1, 0), "configurations": (0, 1, 2, 0), "gray releases": (0, 0, 1, 0)}
    assert target.config("app.yaml")["content"] == "a: 3"


@pytest.mark.sweep(1)
@both_directions
def test_quotas_arrive(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    source.create_namespace()
    source.call("POST", "cs/capacity", quota="77")
    assert move.run(source, target)["quotas"] == (1, 0, 0, 0)
    assert target.call("GET", "cs/capacity")["quota"] == 77
    assert move.run(source, target)["quotas"] == (0, 0, 1, 0)


@pytest.mark.sweep(1)
@pytest.mark.thorough
@both_directions
def test_history_arrives_without_gray_contents(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    source.create_namespace()
    for content in "123":
        source.publish("a", content)
        source.publish("a", f"beta {content}", headers={"betaIps": "127.0.0.9"})
    move.run(source, target, "--history", "--no-gray")
    path = "cs/history/list" if target.version == 3 else "cs/history"
    events = target.call("GET", path, dataId="a", search="accurate", pageNo="1", pageSize="10")["pageItems"]
    contents = [target.call("GET", "cs/history", dataId="a", nid=each["id"])["content"] for each in events]
    assert contents == ["2", "1", "1"]


@pytest.mark.thorough
@both_directions
def test_services_arrive_with_their_kind_and_settings(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    source.create_namespace()
    selector = json.dumps({"type": "label", "expression": "CONSUMER.label.a = PROVIDER.label.a"})
    settings = {"protectThreshold": "0.5", "metadata": '{"a":"b"}', "selector": selector}
    source.call("POST", "ns/service", None, serviceName="db", ephemeral="false", **settings)
    source.call("POST", "ns/service", serviceName="web", ephemeral="true", protectThreshold="0.3")
    source.call("POST", "ns/service", serviceName="empty", ephemeral="false")
    check = {"checkPort": "9", "useInstancePort4Check": "false", "healthChecker": json.dumps(CHECKER)}
    source.call("PUT", "ns/cluster", None, serviceName="db", clusterName="C", metadata='{"zone":"1"}', **check)
    persistent = {"clusterName": "C", "ephemeral": "false", "healthy": "false"}
    source.instance("POST", "db", 1, weight="3", metadata='{"v":"1"}', **persistent)
    source.instance("POST", "db", 2, enabled="false", **persistent)
    move.wait_for_lists()
    dry = move.run(source, target, "--dry-run")
    assert (dry["services"], dry["instances"]) == ((3, 0, 0, 0), (2, 0, 0, 0))
    assert move.run(source, target) == dry
    move.wait_for_lists()
    service = target.call("GET", "ns/service", serviceName="db")
    assert (service["protectThreshold"], service["metadata"]) == (0.5, {"a": "b"})
    assert service["selector"]["type"] == "label"
    cluster = service["clusterMap"]["C"]
    assert (cluster["healthChecker"]["path"], cluster["metadata"]) == ("/up", {"zone": "1"})
    if target.version == 3:
        assert (cluster["healthyCheckPort"], cluster["useInstancePortForCheck"]) == (9, False)
    again = move.run(source, target)
    assert (again["services"], again["instances"]) == ((0, 0, 3, 0), (0, 0, 2, 0))
    target.instance("POST", "web", 3, ephemeral="true")  # servers refuse an instance of the other kind
    target.instance("POST", "empty", 3, ephemeral="false")


@pytest.mark.thorough
async def test_follower_copies_changes_and_removals(move: Move) -> None:
    nacos, node = sides = move.nacos, move.node
    nacos.create_namespace()
    events: list[Event] = []
    async with AsyncExitStack() as stack:
        servers = []
        for side in sides:
            login = Login("nacos", PASSWORD, timeout_seconds=PATIENCE_S) if side.has_login else None
            admin = AdminApi(parse_servers(side.url), login, timeout_seconds=PATIENCE_S)
            servers.append(await open_server(await stack.enter_async_context(admin)))
        state = stack.enter_context(State(None, "a", "b"))
        follower = Follower(servers[0], servers[1], state, [nacos.namespace], events.append)

        async def sync() -> list[str]:
            events.clear()
            move.wait_for_lists()
            await follower.sync()
            move.wait_for_lists()
            return sorted(f"{each.change} {each.kind}" for each in events)

        assert await sync() == ["copied namespace"]
        lasting = json.dumps({"preserved.heart.beat.timeout": "900000", "preserved.ip.delete.timeout": "900000"})
        for port, side in enumerate(sides, 1):
            side.instance("POST", "web", port, ephemeral="true", metadata=lasting)
            side.publish(f"c{port}", "first")
        assert await sync() == ["copied configuration"] * 2 + ["copied instance"] * 2
        assert (nacos.ports("web"), node.ports("web")) == ([1, 2], [1, 2])
        await follower._bridges[nacos.namespace].beat()
        assert await sync() == []
        nacos.publish("c2", "second")
        node.publish("c1", "second")
        assert await sync() == ["copied configuration"] * 2
        assert (nacos.config("c1")["content"], node.config("c2")["content"]) == ("second", "second")
        for port, side in enumerate(sides, 1):
            side.instance("DELETE", "web", port, ephemeral="true")
            side.call("DELETE", "cs/config", dataId=f"c{port}")
        assert await sync() == ["removed configuration"] * 2 + ["removed instance"] * 2
        assert (nacos.ports("web"), node.ports("web")) == ([], [])
        assert await sync() == []


@pytest.mark.sweep(1)
@pytest.mark.thorough
@both_directions
def test_users_can_read_the_default_namespace(move: Move, direction: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """This test is the last one, because users belong to all namespaces."""
    source, target = move.sides(direction)
    source.namespace = target.namespace = "public"
    name = f"reader-{direction}"
    source.publish(name, "text")
    source.call("POST", "auth/user", username=name, password="own")
    source.call("POST", "auth/role", role=name, username=name)
    resource = "public:*:*" if source.version == 3 else ":*:*"
    source.call("POST", "auth/permission", role=name, resource=resource, action="r")
    monkeypatch.setattr(migrate, "os", SimpleNamespace(environ=os.environ, urandom=bytes))
    report = move.run(source, target)
    assert [report[kind] for kind in ("users", "roles", "permissions")] == [(1, 0, 0, 0)] * 3
    password = "own" if direction == "in" else "A" * 32  # Nacos takes no hashes, so it gets the "random" password
    query = {"dataId": name, "group": "G"}
    assert target.http.get("v1/cs/configs", params=query, headers=target.log_in(name, password)).text == "text"
    assert set(move.run(source, target).values()) == {(0, 0, 1, 0)}
