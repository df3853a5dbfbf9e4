"""``nacos-core migrate`` does not copy the configurations in which Nacos stores AI resources, whatever it can read."""

import json
import zipfile

import pytest

from migration.test_migrate import _own_state, new, node, old, other_server, server  # noqa: F401 - fixtures
from migration.test_migrate_resources import ID, group_of, groups, insert
from migration.test_migrate_sources import save
from nacos_core.client.errors import ServerRefused
from nacos_core.migration import resources
from nacos_core.migration.copying import ConfigCopier
from support.migration_sides import named, open_bridge, run, treat_as_nacos

# ruff: noqa: F811 - the fixtures are imported

PROMPT = group_of("prompt__", "hello", "1.0.0"), "content.json"
FILES = [
    PROMPT,
    (group_of("skill_", "pdf", "0.0.1"), "SKILL.md"),
    (f"agentspec__sha256.{'0a' * 32}", "manifest.json"),
    ("agent-version", "agent__neutral__1.0.0.json"),
]
LOOKALIKES = [("skill_tree", "a"), ("prompt__hello", "a"), ("agent-version", "a")]
OTHER_ID = ID.replace("0001", "0002")
NOTE = "public: some AI resources were not read"


def publish(side, *keys):
    for group, data_id in keys:
        side.publish(data_id, "{}", namespaceId="public", groupName=group)


def list_keys(side):
    found = side.call("GET", "cs/config/list", namespaceId="public", groupName="", pageNo="1", pageSize="99")
    return {(each["groupName"], each["dataId"]) for each in found["pageItems"]}


def tools_of(server_id, version="1"):
    return "mcp-tools", f"{server_id}-{version}-mcp-tools.json"


def release(side, name, version):
    specification = json.dumps({"name": name, "protocol": "stdio", "versionDetail": {"version": version}})
    method = "POST" if version == "1" else "PUT"
    side.call(method, "ai/mcp", namespaceId="public", mcpName=name, serverSpecification=specification)


def answer(monkeypatch, lists):
    """Let Nacos answer these lists of resources, where None is a failure. All other lists are empty."""

    async def list_all(_nacos, path, **_query):
        if (found := lists.get(path, [])) is None:
            raise ServerRefused("the database is busy")
        return found

    monkeypatch.setattr(resources._Nacos, "_list", list_all)


def test_files_of_resources_that_nacos_does_not_show_stay_behind(old, new, monkeypatch):
    treat_as_nacos(monkeypatch, old.url)
    publish(old, *FILES, *LOOKALIKES)
    report = run(old, new)
    assert list_keys(new) == set(LOOKALIKES)
    assert any(each.startswith(NOTE) for each in report["notes"])


@pytest.mark.parametrize(
    ("lists", "refused", "copied"),
    [
        (
            {
                "mcp/list": [{"name": "maps", "id": ID}],
                "mcp/versions": None,
                "prompt/list": [{"promptKey": "hello", "labels": {}}],
                "prompt/versions": None,
            },
            ["public/mcp/maps", "public/prompt/hello"],
            {tools_of(OTHER_ID), ("nacos-ai-prompt", "other.json")},
        ),
        ({"mcp/list": None, "prompt/list": None}, ["public/mcp/*", "public/prompt/*"], set()),
    ],
    ids=["one", "list"],
)
def test_configurations_of_an_unreadable_resource_stay_behind(old, new, monkeypatch, lists, refused, copied):
    treat_as_nacos(monkeypatch, old.url)
    answer(monkeypatch, lists)
    latest = [("nacos-ai-prompt", f"{each}.json") for each in ("hello", "other")]
    publish(old, PROMPT, tools_of(ID), tools_of(OTHER_ID), *latest)
    unlisted = named(run(old, new, code=1), "refused").get("configurations", [])
    assert (set(unlisted), list_keys(new)) == ({"/".join(("public", *each)) for each in copied}, set())
    assert named(run(old, new, "--unknown-scope", "public", code=1), "refused") == {"AI resources": refused}
    assert list_keys(new) == copied


@pytest.mark.parametrize(("labels", "code"), [("{", 1), ("", 0)], ids=["unreadable", "private"])
def test_dump_gives_no_configuration_of_a_hidden_mcp_server(node, tmp_path, labels, code):
    server = {"id": ID, "name": "maps", "protocol": "stdio", "versionDetail": {"version": "1"}}
    rows = [("mcp-server", f"{ID}-1-mcp-server.json", server), (*tools_of(ID, "unlisted"), {}), ("G", "plain", "1")]
    dump = insert("config_info", "group_id, data_id, content", *rows)
    columns = "type, name, version_info, owner, scope, ext"
    dump += insert("ai_resource", columns, ("mcp", "maps", labels, "ann", "PRIVATE", {"mcpId": ID}))
    dump += insert("ai_resource_version", "type, name, version, status", ("mcp", "maps", "1", "online"))
    node.migrate(save(tmp_path, dump), code=code)
    assert groups(node) == {"G"}


def test_follow_copies_no_files_of_a_new_version(old, new, monkeypatch, tmp_path):
    treat_as_nacos(monkeypatch, old.url)
    with open_bridge(old, new, tmp_path / "state.db", "public") as bridge:
        bridge.sync()
        publish(old, *FILES, ("G", "plain"))
        bridge.sync()
    assert list_keys(new) == {("G", "plain")}


@pytest.mark.parametrize("way", ["back", "follow"])
def test_removal_of_copies_of_an_earlier_version_does_not_reach_nacos(old, new, monkeypatch, tmp_path, way):
    treat_as_nacos(monkeypatch, old.url)
    needed, state = {PROMPT, ("nacos_internal", "lease")}, tmp_path / "state.db"
    publish(old, *needed, ("G", "plain"))
    with monkeypatch.context() as earlier:
        earlier.setattr(ConfigCopier, "_is_internal", lambda _copier, _key: False)
        run(old, new, "--state", str(state))
    for group, data_id in needed:
        new.call("DELETE", "cs/config", namespaceId="public", groupName=group, dataId=data_id)
    if way == "back":
        run(new, old, "--state", str(state), "--missing", "remove")
    else:
        with open_bridge(old, new, state, "public") as bridge:
            assert bridge.sync(2) == []
    assert list_keys(old) == {*needed, ("G", "plain")}


@pytest.mark.thorough
@pytest.mark.parametrize("way", ["back", "follow"])
def test_mcp_servers_of_nacos_3_3_are_neither_written_nor_removed(old, new, monkeypatch, tmp_path, way):
    treat_as_nacos(monkeypatch, old.url)
    state = tmp_path / "state.db"
    for name in ("maps", "secret"):
        release(old, name, "1")
    run(old, new, "--state", str(state))
    before = list_keys(old)
    new.call("PUT", "ai/resources", namespaceId="public", resourceType="mcp", name="secret", scope="PRIVATE", owner="a")
    release(new, "maps", "2")
    if way == "back":
        report = run(new, old, "--state", str(state), "--overwrite", "--missing", "remove", code=1)
        assert len(named(report, "refused")["configurations"]) >= 4
    else:
        with open_bridge(old, new, state, "public") as bridge:
            assert set(bridge.sync()) == {"refused configuration"}
    assert list_keys(old) == before


def test_follow_refuses_possibly_private_resources(old, new, monkeypatch, tmp_path):
    treat_as_nacos(monkeypatch, old.url)
    publish(old, tools_of(ID), ("nacos-ai-prompt", "hello.json"))
    with open_bridge(old, new, tmp_path / "state.db", "public") as bridge:
        assert bridge.sync(2) == ["refused configuration"] * 2
    assert not list_keys(new)


def test_mcp_server_of_an_archive_arrives_only_if_declared_public(node, tmp_path):
    with zipfile.ZipFile(path := tmp_path / "export.zip", "w") as archive:
        archive.writestr("/".join(tools_of(ID)), "{}")
    for choice in ((), ("--unknown-scope", "private")):
        report = node.migrate(str(path), *choice, code=1)["configurations"]
        assert (report["new"], "--unknown-scope public" in report["refusedItems"][0]["reason"]) == (0, True)
    assert node.migrate(str(path), "--unknown-scope", "public")["configurations"]["new"] == 1
