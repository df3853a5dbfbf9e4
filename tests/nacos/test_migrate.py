"""``nacos-core migrate`` between Nacos and a node: copies, repeated runs, `--follow` and the way back."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from support import stopped
from support.migration_sides import Side, named, open_bridge, open_http, run

if TYPE_CHECKING:
    import nacos_core.testing
    from support.nacos_target import Nacos

ATTRIBUTES = {"type": "yaml", "appName": "shop", "desc": "订单: all", "configTags": "x"}
TEXT = " 名称=a+b&c%20\r\n\tpath=C:\\ 🙂\n\n"

pytestmark = pytest.mark.releases("1", "2", "3")


class Move:
    """Nacos, a node, and the command between them in one namespace."""

    def __init__(self, nacos: Nacos, node: Side, state: Path) -> None:
        self.nacos, self.state, self.id = nacos, state, node.namespace
        self.text = TEXT if nacos.release.startswith("3") else TEXT.replace("🙂", "")  # their MySQL tables refuse it
        self.old, self.new = Side(nacos.url, nacos.http, self.id, nacos.password), node

    def sides(self, direction: str) -> tuple[Side, Side]:
        """Return source and target."""
        return (self.old, self.new) if direction == "in" else (self.new, self.old)

    def run(self, direction: str, *arguments: str, code: int = 0) -> Any:
        self.nacos.settle()
        report = run(*self.sides(direction), "--namespace", self.id, "--state", str(self.state), *arguments, code=code)
        self.nacos.settle()
        return report

    def fill(self, side: Side) -> None:
        side.create_namespace()
        side.publish("app.yaml", "a: 1", **ATTRIBUTES)  # type: ignore[arg-type]
        side.publish("app.yaml", "a: 2", is_beta=True)
        side.publish("plain", self.text)
        self.nacos.prepare_quota(self.id)
        side.call("POST", "cs/capacity", quota="77")
        side.create_service()
        side.instance("POST", 1, weight="3", metadata='{"v":"1"}')
        side.instance("POST", 2, enabled="false")
        side.account("POST", self.nacos.unique("ann"))


@pytest.fixture(scope="module")
def server() -> Iterator[nacos_core.testing.Server]:
    with stopped.server() as running:
        yield running


@pytest.fixture
def move(nacos: Nacos, server: nacos_core.testing.Server, tmp_path: Path) -> Iterator[Move]:
    server.reset()
    with open_http(server.url) as http:
        yield Move(nacos, Side(server.url, http, nacos.unique("move")), tmp_path / "state.db")


both_directions = pytest.mark.parametrize("direction", ["in", "back"])


@pytest.mark.sweep(1)
@both_directions
def test_all_kinds_arrive_and_follow_changes(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    move.fill(source)
    dry = move.run(direction, "--dry-run")
    assert move.id not in target.namespaces()
    new = named(move.run(direction), "new")
    assert new == named(dry, "new")
    kinds = {"namespaces", "configurations", "gray releases", "quotas", "services", "instances"}
    assert new.keys() == kinds | {"users", "roles", "permissions"}
    assert target.find("cs/config", dataId="app.yaml").items() >= (ATTRIBUTES | {"content": "a: 1"}).items()
    assert (target.text("plain"), target.text("app.yaml", is_beta=True)) == (move.text, "a: 2")
    assert target.call("GET", "cs/capacity")["quota"] == 77
    service = target.find("ns/service", serviceName="db")
    assert (service["protectThreshold"], service["clusterMap"]["DEFAULT"]["healthChecker"]["type"]) == (0.5, "NONE")
    instances = target.instances()
    assert (instances[1]["weight"], instances[1]["metadata"], instances[2]["enabled"]) == (3, {"v": "1"}, False)
    assert target.accounts(move.nacos.unique("ann")) == {"user", "role", "permission"}
    again = move.run(direction)
    assert (named(again, "new"), named(again, "changed"), named(again, "removed")) == ({}, {}, {})

    source.call("PUT", "core/namespace", namespaceName="Tests", namespaceDesc="second")
    source.publish("plain", "next")
    source.publish("app.yaml", "a: 3", is_beta=True)
    source.call("POST", "cs/capacity", quota="78")
    source.call("PUT", "ns/service", serviceName="db", ephemeral="false", protectThreshold="0.75")
    source.instance("PUT", 1, weight="5", metadata='{"v":"1"}')
    assert named(move.run(direction), "changed").keys() == kinds
    assert (target.namespaces()[move.id], target.text("app.yaml", is_beta=True)) == ("second", "a: 3")
    assert (target.call("GET", "cs/capacity")["quota"], target.weights()) == (78, {1: 5, 2: 1})
    assert target.find("ns/service", serviceName="db")["protectThreshold"] == 0.75


def retire(move: Move, side: Side) -> dict[str, list[str]]:
    """Remove one object of most kinds, and return their names."""
    ann, group = move.nacos.unique("ann"), f"{move.id}/G"
    side.call("DELETE", "cs/config/beta", dataId="app.yaml")
    side.remove("plain")
    side.call("POST", "cs/capacity", quota="0")
    side.instance("DELETE", 1)
    side.account("DELETE", ann)
    return {
        "configurations": [f"{group}/plain"],
        "gray releases": [f"{group}/app.yaml (beta)"],
        "quotas": [move.id],
        "instances": [f"{group}/db 127.0.0.1:1"],
        "users": [ann],
        "roles": [f"{ann} of {ann}"],
        "permissions": [f"{ann} {move.id}:*:* r"],
    }


def check_retired(move: Move, side: Side) -> None:
    assert (side.text("app.yaml"), side.text("app.yaml", is_beta=True), side.text("plain")) == ("a: 1", None, None)
    assert (list(side.instances()), side.accounts(move.nacos.unique("ann"))) == ([2], set())
    assert side.call("GET", "cs/capacity")["quota"] != 77


@pytest.mark.thorough
@both_directions
def test_repeated_run_removes_what_the_source_removed(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    move.fill(source)
    move.run(direction)
    names = retire(move, source)
    assert named(move.run(direction, "--dry-run"), "removed") == names
    assert named(move.run(direction), "removed") == names
    check_retired(move, target)

    source.remove("app.yaml")
    source.instance("DELETE", 2)
    move.nacos.settle()
    source.call("DELETE", "ns/service", serviceName="db")
    source.call("DELETE", "core/namespace")
    rest = {"namespaces", "configurations", "instances"}
    assert named(move.run(direction, code=1), "refused").keys() == rest, "the source looks emptied"
    assert named(move.run(direction, "--missing", "remove"), "removed").keys() == rest | {"services"}
    assert move.id not in target.namespaces()


@pytest.mark.thorough
def test_way_back_keeps_removed_objects_removed(move: Move) -> None:
    move.fill(move.old)
    move.run("in")
    names = retire(move, move.old)
    move.new.publish("added")
    report = move.run("back", code=1)
    assert (named(report, "refused"), named(report, "new")) == (names, {"configurations": [f"{move.id}/G/added"]})
    check_retired(move, move.old)


@pytest.mark.thorough
def test_way_back_brings_changes_and_removals(move: Move) -> None:
    move.fill(move.old)
    move.old.instance("PUT", 2, enabled="false", weight="2")  # this hides the attributes of later registrations
    move.run("in")
    names = retire(move, move.new)
    move.new.instance("PUT", 2, weight="4")
    assert named(move.run("back"), "removed") == names
    check_retired(move, move.old)
    assert move.old.weights() == {2: 4}
    forth = move.run("in")
    assert (named(forth, "new"), named(forth, "changed"), named(forth, "removed")) == ({}, {}, {})


@pytest.mark.thorough
def test_user_that_nacos_removes_without_its_role_is_removed(move: Move) -> None:
    ann = move.nacos.unique("ann")
    move.fill(move.old)
    move.run("in")
    move.old.call("DELETE", "auth/user", username=ann)
    assert named(move.run("in"), "removed") == {"users": [ann], "roles": [f"{ann} of {ann}"]}
    assert "user" not in move.new.accounts(ann)
    move.run("in")


@pytest.mark.thorough
def test_new_password_in_nacos_is_named(move: Move) -> None:
    ann = move.nacos.unique("ann")
    move.fill(move.old)

    def logs_in(password: str) -> bool:
        return move.new.http.post("v3/auth/user/login", data={"username": ann, "password": password}).is_success

    with stopped.server(auth=True, password="secret") as server, open_http(server.url) as http:
        move.new = Side(server.url, http, move.id, "secret")
        move.run("in")
        assert logs_in("own")
        # Nacos does not let an administrator change the password of another user.
        move.old.call("DELETE", "auth/user", username=ann)
        move.old.call("POST", "auth/user", username=ann, password="next")
        assert named(move.run("in", code=1), "refused") == {"users": [ann]}
        assert named(move.run("in", "--overwrite"), "changed") == {"users": [ann]}
        assert (logs_in("next"), logs_in("own")) == (True, False)
        assert not named(move.run("in"), "new")


@pytest.mark.thorough
@pytest.mark.releases("3")
def test_ai_resources_arrive_leave_and_do_not_block_the_way_back(move: Move) -> None:
    move.old.create_namespace()
    for name in ("kept", "gone"):
        server = {"name": name, "protocol": "stdio", "versionDetail": {"version": "1.0.0"}, "localServerConfig": {}}
        move.old.call("POST", "ai/mcp", mcpName=name, serverSpecification=json.dumps(server))
    move.old.publish("plain")
    move.run("in")
    assert [each["name"] for each in move.new.call("GET", "ai/resources/list")["pageItems"]] == ["gone", "kept"]
    move.old.call("DELETE", "ai/mcp", mcpName="gone")
    move.run("in")
    assert [each["name"] for each in move.new.call("GET", "ai/resources/list")["pageItems"]] == ["kept"]
    assert not named(move.run("back"), "new")
    move.state.unlink()
    move.run("in")


@pytest.mark.releases("2.2", "2.3", "2.4")
def test_quota_that_nacos_cannot_create_names_the_remedy(move: Move) -> None:
    move.new.create_namespace()
    move.new.call("POST", "cs/capacity", quota="77")
    [refused] = move.run("back", code=1)["quotas"]["refusedItems"]
    assert f"INSERT INTO tenant_capacity (tenant_id) VALUES ('{move.id}')" in refused["reason"]
    move.nacos.prepare_quota(move.id)
    move.run("back")
    assert move.old.call("GET", "cs/capacity")["quota"] == 77


def test_quota_of_a_group_does_not_limit_its_namespace_in_nacos(move: Move) -> None:
    move.new.create_namespace()
    move.new.call("POST", "cs/capacity", groupName="G", quota="7")
    move.nacos.prepare_quota(move.id)
    assert named(move.run("back", code=1), "refused").keys() == {"quotas"}
    assert move.old.call("GET", "cs/capacity")["quota"] == 200


@pytest.mark.releases("1", "2")
def test_content_that_the_database_refuses_gets_its_reason(move: Move) -> None:
    move.new.create_namespace()
    move.new.publish("plain", "🙂")
    [refused] = move.run("back", code=1)["configurations"]["refusedItems"]
    assert "utf8mb4" in refused["reason"]


def test_skill_is_refused_by_nacos(move: Move) -> None:
    move.new.create_namespace()
    files = json.dumps([{"path": "SKILL.md", "content": "---\nname: pdf\ndescription: Reads\n---\nText"}])
    move.new.call("POST", "ai/resources/version", resourceType="skill", name="pdf", version="v1", files=files)
    assert named(move.run("back", code=1), "refused") == {"AI resources": [f"{move.id}/skill/pdf"]}


@pytest.mark.thorough
def test_namespace_that_nacos_does_not_list_is_copied(move: Move) -> None:
    move.old.publish("a")
    try:
        report = move.run("in", "--namespace", move.nacos.unique("typo"), code=1)
        assert (move.new.text("a"), named(report, "refused")) == ("1", {"namespaces": [move.nacos.unique("typo")]})
    finally:
        move.old.remove("a")


@pytest.mark.sweep(2)
@pytest.mark.parametrize("path", ["", "/", "/nacos", "/nacos/"], ids=["plain", "slash", "context", "both"])
def test_every_form_of_the_address_is_accepted(move: Move, path: str) -> None:
    """Nacos redirects `/nacos`, which the command asks for."""
    move.old.create_namespace()
    move.old.url += path
    assert run(move.old, move.new, "--namespace", move.id)["namespaces"]["new"] == 1


@pytest.mark.thorough
def test_follower_copies_changes_and_removals(move: Move) -> None:
    old, new = move.old, move.new
    old.create_namespace()
    with open_bridge(old, new, move.state, move.id, settle=move.nacos.settle) as bridge:
        assert bridge.sync() == ["copied namespace"]
        for port, side in enumerate((old, new), 1):
            side.instance("POST", port, "web", weight=str(port))
            side.publish(f"c{port}")
        assert bridge.sync() == ["copied configuration"] * 2 + ["copied instance"] * 2
        assert old.weights("web") == new.weights("web") == {1: 1, 2: 2}
        bridge.beat(move.id)
        assert bridge.sync() == []
        old.publish("c2", "second")
        new.publish("c1", "second")
        assert bridge.sync() == ["copied configuration"] * 2
        assert (old.text("c1"), new.text("c2")) == ("second", "second")
        for port, side in enumerate((old, new), 1):
            side.instance("DELETE", port, "web")
            side.remove(f"c{port}")
        assert bridge.sync() == ["removed configuration"] * 2 + ["removed instance"] * 2
        assert (old.weights("web"), new.weights("web"), bridge.sync()) == ({}, {}, [])


@pytest.mark.thorough
@both_directions
def test_follower_keeps_a_retired_instance_removed(move: Move, direction: str) -> None:
    source, target = move.sides(direction)
    move.fill(source)
    move.run(direction)
    with open_bridge(move.old, move.new, move.state, move.id, settle=move.nacos.settle) as bridge:
        assert bridge.sync() == []
        source.instance("PUT", 1, weight="5", metadata='{"v":"1"}')
        assert (bridge.sync(2), bridge.sync(), target.weights()) == (["copied instance"], [], {1: 5, 2: 1})
        source.instance("DELETE", 1)
        assert (bridge.sync(2), bridge.sync()) == (["removed instance"], [])
        assert list(source.instances()) == list(target.instances()) == [2]
    final = move.run(direction)
    assert (named(final, "new"), named(final, "removed")) == ({}, {})


@pytest.mark.releases("2", "3")
def test_follower_reports_a_weight_of_an_operator_once(move: Move) -> None:
    move.old.create_namespace()
    move.new.instance("POST", 1, "web")
    with open_bridge(move.old, move.new, move.state, move.id, settle=move.nacos.settle) as bridge:
        assert (bridge.sync(), bridge.sync()) == (["copied instance", "copied namespace"], [])
        move.old.instance("PUT", 1, "web", weight="7")
        assert bridge.sync(3) == ["refused instance"]
        assert (move.old.weights("web"), move.new.weights("web")) == ({1: 7}, {1: 1})
