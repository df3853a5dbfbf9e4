"""``nacos-core migrate`` between two nodes. One of them may be limited to the routes that a Nacos or an r-nacos has.

`tests/nacos/test_migrate.py` and `test_migrate_recorded.py` have the responses of Nacos itself.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import httpx
import pytest

import nacos_core.testing
from nacos_core.cli import migrate
from nacos_core.client.any_server import configs
from support.migration_sides import Side, named, open_http, treat_as_nacos
from support.node_thread import NodeThread
from support.patience import PATIENCE_S

V3 = "/nacos/v3/admin"


class Node:
    """A node, its HTTP API, and the command with it as one side."""

    def __init__(self, url: str, capsys: pytest.CaptureFixture[str]) -> None:
        self.url = url
        self._capsys = capsys

    def get(self, path: str, **query: str) -> Any:
        return httpx.get(f"{self.url}{V3}/{path}", params=query, timeout=PATIENCE_S, verify=False).json()["data"]

    def post(self, path: str, headers: dict[str, str] | None = None, **form: str) -> None:
        answer = httpx.post(f"{self.url}{V3}/{path}", data=form, headers=headers, timeout=PATIENCE_S)
        assert answer.json()["code"] == 0, answer.text

    def migrate(self, source: str, *arguments: str, code: int = 0, server: str = "") -> Any:
        assert migrate.main([source, "--server", server or self.url, "--json", *arguments]) == code
        printed = self._capsys.readouterr()
        return json.loads(printed.out) if printed.out else printed.err


@pytest.fixture(autouse=True)
def _own_state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


@pytest.fixture(scope="module")
def server() -> Iterator[nacos_core.testing.Server]:
    with nacos_core.testing.server() as running:
        yield running


@pytest.fixture
def node(server: nacos_core.testing.Server, capsys: pytest.CaptureFixture[str]) -> Node:
    server.reset()
    return Node(f"http://{server.address}", capsys)


@pytest.fixture(scope="module")
def other_server() -> Iterator[nacos_core.testing.Server]:
    with nacos_core.testing.server() as running:
        yield running


def open_side(server: nacos_core.testing.Server) -> Iterator[Side]:
    with open_http(server.url) as http:
        yield Side(server.url, http, "dev")


@pytest.fixture
def old(other_server: nacos_core.testing.Server) -> Iterator[Side]:
    """The other side of a move."""
    other_server.reset()
    yield from open_side(other_server)


@pytest.fixture
def new(server: nacos_core.testing.Server, node: Node) -> Iterator[Side]:
    """The server of `node`."""
    yield from open_side(server)


def counts(report: Any) -> dict[str, tuple[int, ...]]:
    """Return the numbers of new, changed, equal and refused objects of each kind that occurs."""
    found = {kind: value for kind, value in report.items() if isinstance(value, dict)}
    numbers = {
        kind: tuple(value[name] for name in ("new", "changed", "equal", "refused")) for kind, value in found.items()
    }
    return {kind: value for kind, value in numbers.items() if any(value)}


def fill(old: Side) -> None:
    old.create_namespace()
    given = {"type": "yaml", "appName": "shop", "desc": "all shops", "use": "tests", "effect": "soon"}
    old.call("POST", "cs/config", None, dataId="app.yaml", content="a: 1", configTags="x,y", **given)
    old.publish("plain", "text", namespaceId="public")
    old.call("POST", "cs/config", {"betaIps": "10.0.0.1"}, dataId="app.yaml", content="a: 2")
    old.call("POST", "cs/capacity", quota="77")
    old.call("POST", "ns/service", serviceName="orders", ephemeral="false", protectThreshold="0.5", metadata="a=b")
    old.instance("POST", 80, "orders", ip="10.0.0.7", clusterName="C", weight="3", metadata="v=1")
    old.instance("POST", 80, "web")
    checker = json.dumps({"type": "HTTP", "path": "/up", "headers": "", "expectedResponseCode": 200})
    check = {"checkPort": "9", "useInstancePort4Check": "false", "healthChecker": checker, "metadata": "zone=1"}
    old.call("PUT", "ns/cluster", None, serviceName="orders", clusterName="C", **check)
    old.account("POST", "ann")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("version", [1, 3])
def test_migrate_copies_everything_that_nacos_tells(
    node: Node, old: Side, monkeypatch: pytest.MonkeyPatch, version: int
) -> None:
    treat_as_nacos(monkeypatch, old.url, version)
    fill(old)
    dry = counts(node.migrate(old.url, "--dry-run"))
    assert [each["namespace"] for each in node.get("core/namespace/list")] == ["public"]
    report = node.migrate(old.url)
    assert counts(report) == dry
    assert dry == {
        "namespaces": (1, 0, 1, 0),
        "configurations": (2, 0, 0, 0),
        "gray releases": (1, 0, 0, 0),
        "quotas": (1, 0, 0, 0),
        "services": (2, 0, 0, 0),
        "instances": (1, 0, 0, 0),
        "users": (1, 0, 0, 0),
        "roles": (1, 0, 0, 0),
        "permissions": (1, 0, 0, 0),
    }
    assert any("no password hashes" in note and "ann" in note for note in report["notes"])
    again = counts(node.migrate(old.url))
    assert {(value[0], value[1], value[3]) for value in again.values()} == {(0, 0, 0)}
    place = {"namespaceId": "dev", "groupName": "G"}
    config = node.get("cs/config", dataId="app.yaml", **place)
    wanted = {"content": "a: 1", "type": "yaml", "appName": "shop", "desc": "all shops", "configTags": "x,y"}
    assert {name: config[name] for name in wanted} == wanted
    if version == 1:  # version 3 does not tell them
        v1 = {"show": "all", "tenant": "dev", "group": "G", "dataId": "app.yaml"}
        config = httpx.get(f"{node.url}/nacos/v1/cs/configs", params=v1, timeout=PATIENCE_S).json()
        assert (config["use"], config["effect"]) == ("tests", "soon")
    (gray,) = node.get("cs/config/gray/list", dataId="app.yaml", **place)
    assert json.loads(gray["grayRule"])["expr"] == "10.0.0.1"
    assert node.get("cs/capacity", namespaceId="dev")["quota"] == 77
    service = node.get("ns/service", serviceName="orders", **place)
    assert (service["protectThreshold"], service["metadata"]) == (0.5, {"a": "b"})
    assert service["clusterMap"]["C"]["healthChecker"]["path"] == "/up"
    (instance,) = node.get("ns/instance/list", serviceName="orders", **place)
    assert (instance["ip"], instance["weight"], instance["metadata"]) == ("10.0.0.7", 3.0, {"v": "1"})
    assert instance["ephemeral"] is False


@pytest.mark.thorough
def test_copies_of_followed_instances_become_lasting(node: Node, old: Side, new: Side) -> None:
    old.create_namespace()
    old.instance("POST", 1, metadata="v=1")
    new.instance("POST", 1, metadata="v=1,syncSource=nacos-core-migrate")
    assert counts(node.migrate(old.url))["instances"] == (0, 1, 0, 0)
    assert new.instances()[1]["metadata"] == {"v": "1"}


@pytest.mark.thorough
def test_migrate_works_with_r_nacos_in_both_directions(node: Node, old: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    treat_as_nacos(monkeypatch, old.url, 1, is_rnacos=True)
    fill(old)
    old.publish("plain", '{"content": "of the content"}', namespaceId="public")
    report = node.migrate(old.url)
    assert (report["configurations"]["new"], report["instances"]["new"]) == (2, 1)
    assert all(text in str(report["notes"]) for text in ("descriptions stay behind", "disabled instances"))
    config = node.get("cs/config", dataId="app.yaml", groupName="G", namespaceId="dev")
    assert (config["content"], config["type"]) == ("a: 1", "yaml")
    assert node.get("cs/config", dataId="plain", groupName="G")["content"] == '{"content": "of the content"}'
    node.post("cs/config", dataId="app.yaml", content="a: 9", groupName="G", namespaceId="dev")
    assert counts(node.migrate(node.url, server=old.url))["configurations"] == (0, 1, 1, 0)
    assert old.text("app.yaml") == "a: 9"


@pytest.mark.thorough
def test_migrate_never_overwrites_changes_on_the_target(node: Node, old: Side, new: Side) -> None:
    old.namespace = new.namespace = "public"
    for name in "abcd":
        old.publish(name, "first")
    new.publish("d", "own")
    assert named(node.migrate(old.url, code=1), "refused") == {"configurations": ["public/G/d"]}
    new.publish("a", "changed here")
    new.remove("b")
    for name in "abcd":
        old.publish(name, "second", desc="new")
    report = node.migrate(old.url, code=1)
    assert counts(report)["configurations"] == (0, 1, 0, 3)
    assert {each["name"][-1] for each in report["configurations"]["refusedItems"]} == {"a", "b", "d"}
    assert (new.text("a"), new.text("c")) == ("changed here", "second")
    assert counts(node.migrate(old.url, "--overwrite"))["configurations"] == (1, 2, 1, 0)
    assert new.text("a") == "second"


@pytest.mark.thorough
@pytest.mark.parametrize("version", [1, 3])
def test_migrate_copies_back_to_nacos(
    node: Node, old: Side, new: Side, monkeypatch: pytest.MonkeyPatch, version: int
) -> None:
    treat_as_nacos(monkeypatch, old.url, version)
    fill(old)
    node.migrate(old.url)
    new.publish("app.yaml", "a: 9", type="yaml")
    new.publish("new", configTags="t", desc="d")
    new.publish("bulk")
    new.instance("POST", 81, "orders")
    report = counts(node.migrate(node.url, server=old.url))
    assert (report["configurations"], report["instances"]) == ((2, 1, 1, 0), (1, 0, 1, 0))
    assert (old.text("app.yaml"), old.find("cs/config", dataId="new")["configTags"]) == ("a: 9", "t")
    assert 81 in old.instances("orders")
    assert counts(node.migrate(old.url))["configurations"] == (0, 0, 4, 0)


@pytest.mark.thorough
def test_migrate_copies_history_of_new_configurations(node: Node, capsys: pytest.CaptureFixture[str]) -> None:
    with nacos_core.testing.server() as other:
        old = Node(f"http://{other.address}", capsys)
        for content in ("1", "2", "3"):
            old.post("cs/config", dataId="a", groupName="G", content=content)
        node.migrate(old.url, "--history")
    events = node.get("cs/history/list", dataId="a", groupName="G", pageNo="1", pageSize="10")["pageItems"]
    assert [each["opType"].strip() for each in events] == ["U", "U", "I"]


@pytest.mark.thorough
def test_gray_release_is_counted_once_with_many_pages(node: Node, old: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.client.any_server.configs.PAGE_COUNT", 1)
    for name in "abc":
        node.post("cs/config", dataId=name, groupName="G", content="1")
    node.post("cs/config", {"betaIps": "10.0.0.1"}, dataId="a", groupName="G", content="2")
    assert counts(node.migrate(node.url, server=old.url))["gray releases"] == (1, 0, 0, 0)


def test_ephemeral_service_is_not_created_on_nacos_2_1(node: Node, old: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    """It would be persistent there, and applications could not register."""
    treat_as_nacos(monkeypatch, old.url, 1, release="2.1.2")
    node.post("ns/service", serviceName="web", groupName="G", ephemeral="true")
    assert "services" not in counts(node.migrate(node.url, server=old.url)), "without settings, nothing is lost"
    node.post("ns/service", serviceName="api", groupName="G", ephemeral="true", protectThreshold="0.5")
    assert counts(node.migrate(node.url, server=old.url, code=1))["services"] == (0, 0, 0, 1)
    assert old.find("ns/service", serviceName="web", namespaceId="public") is None


def test_configuration_that_nacos_decrypts_is_refused(node: Node, old: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    treat_as_nacos(monkeypatch, old.url)
    for is_beta in (False, True):
        old.publish("cipher-aes-a", "secret", is_beta=is_beta, encryptedDataKey="a2V5", namespaceId="public")
    monkeypatch.setattr(configs, "_md5", lambda _: "of the plain text")
    assert counts(node.migrate(old.url, code=1)) == {"namespaces": (0, 0, 1, 0), "configurations": (0, 0, 0, 1)}


def test_terminal_shows_the_progress(
    node: Node, old: Side, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    monkeypatch.setenv("TERM", "xterm")
    fill(old)
    assert migrate.main([old.url, "--server", node.url]) == 0
    shown = capsys.readouterr().err
    assert shown.index(" 50 %") < shown.index(" 100 %")


def test_port_of_the_console_gets_a_hint(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    with nacos_core.testing.server(auth=True) as console:  # it also refuses the first request
        monkeypatch.setattr("nacos_core.client.any_server.server._CONSOLE_PORT", httpx.URL(console.url).port)
        monkeypatch.setattr("nacos_core.client.any_server.server._is_own", AsyncMock(return_value=False))
        assert "its API on 8848" in node.migrate(console.url, code=2)


def test_source_with_authentication_needs_a_login(node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    patient = ("--timeout", str(PATIENCE_S))
    with NodeThread(tmp_path / "data", admin_password="secret") as source:
        assert "--source-username" in node.migrate(source.url, *patient, code=2)
        monkeypatch.setenv("NACOS_CORE_SOURCE_PASSWORD", "wrong")
        assert "--source-username" in node.migrate(source.url, *patient, code=2)
        monkeypatch.setenv("NACOS_CORE_SOURCE_PASSWORD", "secret")
        report = node.migrate(source.url, *patient)
        assert "the user nacos keeps the password that it has on the target" in report["notes"]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["ftp://x"], "is no source"),
        (["http://127.0.0.1:1", "--server", "http://127.0.0.1:1"], "same server"),
        (["http://127.0.0.1:1", "--history", "-1"], "must not be negative"),
        (["http://127.0.0.1:1", "--source-username", "ann"], "NACOS_CORE_SOURCE_PASSWORD"),
    ],
)
def test_invalid_arguments_of_migrate_are_explained(
    arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert migrate.main(arguments) == 2
    assert message in capsys.readouterr().err
