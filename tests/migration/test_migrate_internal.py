"""``nacos-core migrate`` leaves the state that Nacos 3.2 and later keep in configurations where it is."""

from migration.test_migrate import _own_state, counts, new, node, old, other_server, server  # noqa: F401 - fixtures
from migration.test_migrate_sources import CONFIGS, save
from support.migration_sides import named, run, treat_as_nacos

# ruff: noqa: F811 - the fixtures are imported

INTERNAL = {"namespaceId": "public", "groupName": "nacos_internal"}
NOTE = "the group nacos_internal is not copied: Nacos keeps its own state there"


def read_lease(side):
    found = side.find("cs/config", dataId="lease", **INTERNAL)
    return found and found["content"]


def test_state_of_nacos_is_copied_in_neither_direction(old, new, monkeypatch):
    treat_as_nacos(monkeypatch, old.url)
    old.publish("lease", "of Nacos", **INTERNAL)
    old.publish("plain", namespaceId="public")
    report = run(old, new)
    assert (named(report, "new"), NOTE in report["notes"]) == ({"configurations": ["public/G/plain"]}, True)
    new.publish("lease", "an old copy", **INTERNAL)
    run(new, old, "--overwrite")
    assert read_lease(old) == "of Nacos"


def test_way_back_without_the_state_file_does_not_take_it_for_removed(old, new, monkeypatch):
    treat_as_nacos(monkeypatch, old.url)
    old.publish("lease", **INTERNAL)
    for side in (old, new):
        side.publish("plain", namespaceId="public")
    assert not named(run(new, old), "refused")


def test_nacos_with_nothing_else_counts_as_empty(old, new, monkeypatch):
    treat_as_nacos(monkeypatch, old.url)
    old.publish("lease", **INTERNAL)
    new.publish("plain", namespaceId="public")
    assert named(run(old, new, code=1), "refused") == {"configurations": ["public/G/plain"]}


def test_dump_gives_neither_the_group_nor_its_namespace(node, new, tmp_path):
    rows = [f"('{each}', 'nacos_internal', 'lease', '1', NULL)" for each in ("public", "_nacos_internal_")]
    node.migrate(save(tmp_path, f"{CONFIGS}{', '.join(rows)}, ('public', 'G', 'plain', '1', NULL);"))
    assert (read_lease(new), list(new.namespaces())) == (None, ["public"])


def test_group_is_an_ordinary_one_between_nodes(old, new):
    old.publish("lease", "own", **INTERNAL)
    run(old, new)
    assert read_lease(new) == "own"
