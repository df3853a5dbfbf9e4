"""What a repeated ``nacos-core migrate`` removes, and what it only names. The old node is used as a Nacos."""

import itertools
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from migration.test_migrate import Node, _own_state, new, node, old, other_server, server  # noqa: F401 - fixtures
from migration.test_migrate_sources import CONFIGS, ONE, contents, pack, save
from nacos_core.cli import migrate
from nacos_core.client.any_server import services
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.migration.source import RunningServer
from nacos_core.migration.state import default_path
from support.migration_sides import Side, named, run, treat_as_nacos

if TYPE_CHECKING:
    import nacos_core.testing

# ruff: noqa: F811 - the fixtures are imported

RETIRED = {
    "configurations": ["dev/G/gone"],
    "gray releases": ["dev/G/kept (beta)"],
    "quotas": ["dev"],
    "instances": ["dev/G/db 127.0.0.1:1"],
    "users": ["ann"],
    "roles": ["ann of ann"],
    "permissions": ["ann dev:*:* r"],
}
WHOLE = ("1", "2", [1, 2], {"user", "role", "permission"}, True)
WITHOUT_RETIRED = (None, None, [2], set[str](), False)


@pytest.fixture
def copied(old: Side, new: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    treat_as_nacos(monkeypatch, old.url)
    old.create_namespace()
    for name in ("kept", "gone"):
        old.publish(name)
    old.publish("kept", "2", is_beta=True)
    old.call("POST", "cs/capacity", quota="77")
    old.create_service()
    for port in (1, 2):
        old.instance("POST", port)
    old.account("POST", "ann")
    run(old, new)


def retire(side: Side) -> None:
    side.remove("gone")
    side.call("DELETE", "cs/config/beta", dataId="kept")
    side.call("POST", "cs/capacity", quota="0")
    side.instance("DELETE", 1)
    side.account("DELETE", "ann")


def outline(side: Side) -> tuple[Any, ...]:
    texts = side.text("gone"), side.text("kept", is_beta=True)
    return *texts, sorted(side.instances()), side.accounts("ann"), side.call("GET", "cs/capacity")["quota"] == 77


def state_file(tmp_path: Path) -> Path:
    (found,) = tmp_path.glob("nacos-core/*.db")
    return found


with_copies = pytest.mark.usefixtures("copied")


@pytest.mark.thorough
@with_copies
@pytest.mark.parametrize("version", [1, 3])
@pytest.mark.parametrize("direction", ["in", "back"])
def test_removals_are_copied(
    old: Side, new: Side, monkeypatch: pytest.MonkeyPatch, version: int, direction: str
) -> None:
    treat_as_nacos(monkeypatch, old.url, version)
    run(old, new)  # the versions tell different attributes
    source, target = (old, new) if direction == "in" else (new, old)
    retire(source)
    assert (named(run(source, target, "--dry-run"), "removed"), outline(target)) == (RETIRED, WHOLE)
    assert (named(run(source, target), "removed"), outline(target)) == (RETIRED, WITHOUT_RETIRED)
    assert (named(run(target, source), "new"), outline(source)) == ({}, WITHOUT_RETIRED)


@pytest.mark.thorough
@with_copies
def test_text_report_names_removals(old: Side, new: Side, capsys: pytest.CaptureFixture[str]) -> None:
    retire(old)
    assert migrate.main([old.url, "--server", new.url]) == 0
    assert "removed: ann (users)" in capsys.readouterr().out


@pytest.mark.thorough
@with_copies
def test_removed_namespace_goes_with_all_its_copies(old: Side, new: Side) -> None:
    old.remove("kept", "gone")
    for port in (1, 2):
        old.instance("DELETE", port)
    old.call("DELETE", "ns/service", serviceName="db")
    old.call("DELETE", "core/namespace")
    assert named(run(old, new, "--dry-run"), "removed")["namespaces"] == ["dev"]
    new.publish("own")
    assert named(run(old, new, code=1), "refused") == {"namespaces": ["dev"]}
    assert named(run(new, old, code=1), "refused") == {"namespaces": ["dev"]}
    new.remove("own")
    run(old, new)
    assert (list(new.namespaces()), new.find("ns/service", serviceName="db")) == (["public"], None)


@pytest.mark.thorough
@with_copies
def test_way_back_does_not_undo_removals(old: Side, new: Side) -> None:
    retire(old)
    assert (named(run(new, old, code=1), "refused"), outline(old)) == (RETIRED, WITHOUT_RETIRED)
    run(new, old, "--overwrite")
    assert outline(old) == WHOLE


@pytest.mark.thorough
@with_copies
@pytest.mark.parametrize("more", [[], ["--overwrite", "--missing", "remove"]])
def test_changes_on_the_target_are_never_removed(old: Side, new: Side, more: list[str]) -> None:
    retire(old)
    new.publish("gone", "own")
    new.publish("kept", "own", is_beta=True)
    new.call("POST", "cs/capacity", quota="5")
    new.instance("PUT", 1, weight="2")
    new.call("POST", "auth/role", role="own", username="ann")
    changed = {kind: names for kind, names in RETIRED.items() if kind not in ("roles", "permissions")}
    assert named(run(old, new, *more, code=1), "refused") == changed
    assert outline(new) == ("own", "own", [1, 2], {"user", "role"}, False)


@pytest.mark.thorough
@with_copies
def test_own_objects_of_the_target_stay(old: Side, new: Side) -> None:
    for side in (old, new):
        side.publish("same")
    new.publish("own")
    new.publish("gone", "own", is_beta=True)
    new.account("POST", "bob")
    run(old, new)
    old.remove("same", "gone")
    assert named(run(old, new, code=1), "refused") == {"configurations": ["dev/G/gone", "dev/G/same"]}
    assert [new.text(name) for name in ("same", "own", "gone")] == ["1"] * 3
    run(old, new, "--missing", "keep")
    assert (named(run(old, new), "removed"), new.text("same"), len(new.accounts("bob"))) == ({}, "1", 3)


@pytest.mark.thorough
@with_copies
def test_narrowed_run_removes_nothing_outside(old: Side, new: Side) -> None:
    old.publish("other", namespaceId="public")
    run(old, new)
    old.remove("gone")
    old.call("DELETE", "cs/config/beta", dataId="kept")
    assert (named(run(old, new, "--namespace", "public"), "removed"), outline(new)) == ({}, WHOLE)
    assert named(run(old, new, "--no-gray"), "removed") == {"configurations": ["dev/G/gone"]}


@pytest.mark.thorough
@with_copies
def test_emptied_source_removes_nothing(old: Side, new: Side, other_server: nacos_core.testing.Server) -> None:
    other_server.reset()
    assert named(run(old, new, code=1), "refused").keys() == RETIRED.keys() | {"namespaces"}
    old.create_namespace()
    old.publish("kept")
    run(old, new, code=1)
    assert outline(new) == WHOLE, "one object that has returned does not end the doubt"
    run(old, new, "--missing", "remove")
    assert outline(new) == (None, None, [], set(), False)


@pytest.mark.thorough
@with_copies
def test_source_that_lost_most_configurations_removes_none(old: Side, new: Side) -> None:
    for name in "0123456789":
        old.publish(name)
    run(old, new)
    old.remove(*"0123456789")
    assert run(old, new, code=1)["configurations"]["refused"] == 10


@pytest.mark.thorough
@with_copies
def test_source_at_another_address_removes_nothing(
    old: Side, new: Side, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    retire(old)
    old.url = old.url.replace("127.0.0.1", "localhost")
    treat_as_nacos(monkeypatch, old.url)
    for _ in range(2):
        assert named(run(old, new, "--state", str(state_file(tmp_path)), code=1), "refused") == RETIRED
    assert outline(new) == WHOLE


@pytest.mark.thorough
@with_copies
@pytest.mark.parametrize("failing", ["accounts", "load_quotas"])
def test_source_that_hides_a_part_removes_nothing(
    old: Side, new: Side, monkeypatch: pytest.MonkeyPatch, failing: str
) -> None:
    async def fail(*_: object) -> None:
        raise AccessDenied("denied", 403) if failing == "accounts" else ServerRefused("failed", 500)

    retire(old)
    monkeypatch.setattr(RunningServer, failing, fail)
    assert named(run(old, new, "--missing", "remove", code=1), "refused")["configurations"] == ["dev/G/gone"]
    assert outline(new) == WHOLE


@pytest.mark.thorough
@with_copies
def test_lost_state_names_what_only_the_target_has(old: Side, new: Side, tmp_path: Path) -> None:
    state_file(tmp_path).unlink()
    retire(old)
    for more in (["--dry-run"], [], ["--missing", "remove"]):
        assert named(run(old, new, *more, code=1), "refused") == RETIRED
    assert named(run(new, old, code=1), "refused") == RETIRED
    assert (outline(new), outline(old)) == (WHOLE, WITHOUT_RETIRED)
    retire(new)
    run(old, new)


@pytest.mark.thorough
@with_copies
@pytest.mark.parametrize("release", ["0.1.0", "0.2.0"])
def test_state_of_a_release_names_removals(old: Side, new: Side, tmp_path: Path, release: str) -> None:
    """These files have only configurations, and do not say which of them are copies."""
    path = state_file(tmp_path)
    with closing(sqlite3.connect(path)) as db, db:
        ((table,),) = db.execute("SELECT name FROM sqlite_master")
        db.execute(f"DELETE FROM {table} WHERE namespace != 'dev'")
        db.execute(f"UPDATE {table} SET stamp_0 = '', stamp_1 = ''")
        if release == "0.1.0":
            db.execute(f"ALTER TABLE {table} RENAME TO configs")
    if release == "0.1.0":
        path.rename(default_path(old.url, new.url))
    retire(old)
    new.publish("own")
    assert (named(run(old, new, code=1), "refused"), outline(new)) == (RETIRED, WHOLE)
    assert named(run(old, new, "--missing", "remove", code=1), "removed") == {"configurations": ["dev/G/gone"]}


@pytest.mark.thorough
@with_copies
def test_way_back_without_the_state_refuses_what_may_be_removed(old: Side, new: Side, tmp_path: Path) -> None:
    state_file(tmp_path).unlink()
    old.instance("DELETE", 1)
    old.account("DELETE", "ann")
    for _ in range(2):
        assert named(run(new, old, code=1), "refused").keys() == {"instances", "users", "roles", "permissions"}
    assert (list(old.instances()), old.accounts("ann")) == ([2], set())
    run(new, old, "--overwrite")
    assert outline(old) == WHOLE


def test_first_run_notes_what_only_the_target_has(old: Side, new: Side) -> None:
    old.publish("a", namespaceId="public")
    new.account("POST", "bob")
    assert any("bob (users)" in note for note in run(old, new)["notes"])


def test_new_and_empty_cluster_as_the_source_is_named(old: Side, new: Side) -> None:
    """Its id is new, so the state has no entries."""
    new.namespace = "public"
    new.publish("a")
    assert (named(run(old, new, code=1), "refused"), new.text("a")) == ({"configurations": ["public/G/a"]}, "1")


@pytest.mark.thorough
def test_service_that_has_moved_stays(old: Side, new: Side) -> None:
    """Nacos drops a service without instances, and needs it again on the way back."""
    old.namespace = new.namespace = "public"
    old.publish("a")
    for name in ("web", "idle"):
        old.call("POST", "ns/service", serviceName=name, ephemeral="true", protectThreshold="0.5")
    run(old, new)
    new.instance("POST", 1, "web")
    for name in ("web", "idle"):
        old.call("DELETE", "ns/service", serviceName=name)
    assert named(run(new, old, "--dry-run"), "new") == {"services": ["public/G/web"]}
    assert named(run(old, new), "removed") == {"services": ["public/G/idle"]}
    assert new.find("ns/service", serviceName="web")["protectThreshold"] == 0.5


@pytest.mark.thorough
def test_gray_release_that_nacos_does_not_tell_is_not_removed(
    old: Side, new: Side, monkeypatch: pytest.MonkeyPatch
) -> None:
    treat_as_nacos(monkeypatch, old.url)
    new.create_namespace()
    new.publish("a")
    new.publish("a", "2", tag="t")
    for _ in range(2):
        run(new, old)
    assert named(run(old, new), "removed") == {}
    new.call("DELETE", "cs/config/gray", dataId="a", grayName="tag_t")
    assert named(run(new, old, code=1), "refused") == {"gray releases": ["dev/G/a (tag_t)"]}


@pytest.mark.thorough
def test_files_remove_only_on_request(node: Node, tmp_path: Path) -> None:
    node.migrate(save(tmp_path, f"{ONE}{CONFIGS}('', 'G', 'b', 'text', NULL);"))
    cut = node.migrate(save(tmp_path, f"-- MySQL dump 10.13\n{ONE}"), "--missing", "remove", code=1)
    whole = node.migrate(save(tmp_path, ONE), code=1)
    assert named(cut, "refused")["configurations"] == named(whole, "refused")["configurations"] == ["public/G/b"]
    node.migrate(save(tmp_path, ONE), "--missing", "remove")
    assert list(contents(node)) == ["a"]


def test_archive_does_not_name_the_rest_of_the_target(node: Node, tmp_path: Path) -> None:
    for name in "ab":
        node.post("cs/config", groupName="G", dataId=name, content="text")
    node.migrate(save(tmp_path, pack({"G/a": "text"})))


def confuse_kinds(monkeypatch, readings_count, *, is_own):
    """List persistent instances as ephemeral, as Nacos 2.0.4 does half a second after a change of their service."""
    list_instances, readings = services.list_instances, itertools.count()

    async def confused(server, *place):
        found = await list_instances(server, *place)
        is_wrong = server.is_own == is_own and next(readings) < readings_count
        return [replace(each, ephemeral=is_wrong) for each in found]

    monkeypatch.setattr(services, "list_instances", confused)


@pytest.mark.thorough
@with_copies
def test_instance_with_a_wrong_kind_on_the_source_is_not_removed(old, new, monkeypatch):
    confuse_kinds(monkeypatch, 2, is_own=False)  # for the copy, and for the check of what is missing
    assert (named(run(old, new), "removed"), sorted(new.instances())) == ({}, [1, 2])


@pytest.mark.thorough
@with_copies
def test_instance_with_a_wrong_kind_on_the_target_is_removed(old, new, monkeypatch):
    for port in (1, 2):
        old.instance("DELETE", port)
    confuse_kinds(monkeypatch, 1, is_own=True)
    run(old, new)
    assert not new.instances()
