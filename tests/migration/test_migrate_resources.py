"""``nacos-core migrate`` with the AI registry: from a node, from the routes of Nacos, and from its tables."""

import base64
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

import nacos_core.testing
from migration.test_migrate import V3, Node, _own_state, counts, node, server  # noqa: F401 - fixtures
from migration.test_migrate_sources import refused, save
from nacos_core.migration import resources
from support.migration_sides import named, treat_as_nacos
from support.patience import PATIENCE_S

# ruff: noqa: F811 - the fixtures are imported

AI = "AI resources"
SKILL = "---\nname: pdf\ndescription: Reads\n---\nText"
LOGO = base64.b64encode(bytes(range(256))).decode()
CARD = {"name": "trip 1", "version": "1.0.0", "url": "http://a", "protocolVersion": "0.3", "preferredTransport": "GRPC"}
ID = "0a2b3c4d-0000-4000-8000-000000000001"


def change(node: Node, method: str, kind: str, name: str, path: str = "", **fields: Any) -> None:
    form = {field: each if isinstance(each, str) else json.dumps(each) for field, each in fields.items()}
    query = {"resourceType": kind, "name": name}
    answer = httpx.request(method, f"{node.url}{V3}/ai/resources{path}", params=query, data=form, timeout=PATIENCE_S)
    assert answer.json()["code"] == 0, answer.text


def add(node: Node, kind: str, name: str, version: str, files: dict[str, str], status: str = "online") -> None:
    listed = [{"path": path, "content": content} for path, content in files.items()]
    change(node, "POST", kind, name, "/version", version=version, files=listed, status=status, overwrite="true")


def registry(node: Node) -> dict[str, Any]:
    """Return all resources with their versions and files, without times."""
    found = {}
    for each in node.get("ai/resources/list")["pageItems"]:
        key = {"resourceType": each["resourceType"], "name": each["name"]}
        whole = found[each["name"]] = node.get("ai/resources", **key) | {"updateTime": 0}
        versions = (node.get("ai/resources/version", version=one["version"], **key) for one in whole["versions"])
        whole["versions"] = {
            one["version"]: (one["status"], {file["path"]: file["content"] for file in one["files"]})
            for one in versions
        }
    return found


def outline(node: Node) -> dict[str, Any]:
    """Return the registry without the documents that a server completes when it stores them."""
    found = registry(node)
    for each in found.values():
        for _, files in each["versions"].values():
            for path in files.keys() & {"server.json", "card.json"}:
                fields = json.loads(files[path])
                files[path] = [fields.get(name) for name in ("name", "protocol", "remoteServerConfig", "url")]
    return found


def groups(node: Node) -> set[str]:
    return {each["groupName"] for each in node.get("cs/config/list", pageNo="1", pageSize="100")["pageItems"]}


@pytest.fixture
def source(capsys: pytest.CaptureFixture[str]) -> Iterator[Node]:
    with nacos_core.testing.server() as running:
        yield Node(f"http://{running.address}", capsys)


@pytest.mark.thorough
def test_all_kinds_arrive_and_later_runs_copy_the_differences(node: Node, source: Node) -> None:
    server = {
        "server.json": '{"protocol": "mcp-sse"}',
        "endpoint.json": '{"data": {"address": "10.0.0.7", "port": 80}}',
    }
    for version, status in (("1.0.0", "online"), ("2.0.0", "offline"), ("3.0.0", "online"), ("4.0.0", "draft")):
        add(source, "prompt", "hello", version, {"template.txt": version}, status)
        add(source, "mcp", "maps", version, server, status)
    add(source, "mcp", "secret", "1", {"server.json": '{"protocol": "stdio"}'})
    add(source, "skill", "pdf", "v1", {"SKILL.md": SKILL, "a/b": ""})
    add(source, "agentspec", "worker", "v1", {"manifest.json": "{}"})
    add(source, "agent", "trip 1", "1.0.0", {"card.json": json.dumps(CARD)})
    change(
        source, "PUT", "prompt", "hello", labels={"latest": "1.0.0", "old": "2.0.0"}, tags="a,b", description="Greets"
    )
    change(source, "PUT", "mcp", "secret", owner="ann", scope="PRIVATE")
    change(source, "PUT", "skill", "pdf", owner="ann", enabled="false")
    grant = {"resourceType": "skill", "resourceName": "pdf", "username": "bob", "action": "r"}
    httpx.post(f"{source.url}/nacos/v3/auth/visibility", data=grant, timeout=PATIENCE_S).raise_for_status()
    assert (counts(node.migrate(source.url, "--dry-run"))[AI], registry(node)) == ((6, 0, 0, 0), {})
    assert counts(node.migrate(source.url))[AI] == (6, 0, 0, 0)
    assert outline(node) == outline(source)
    assert node.get("ai/mcp", mcpName="maps")["backendEndpoints"][0]["address"] == "10.0.0.7"
    assert counts(node.migrate(source.url))[AI] == (0, 0, 6, 0)

    add(source, "prompt", "hello", "4.0.0", {"template.txt": "changed"})
    change(source, "PUT", "mcp", "maps", "/version", version="4.0.0", status="online")
    change(source, "PUT", "mcp", "maps", "/version", version="1.0.0", status="offline")
    assert counts(node.migrate(source.url))[AI][3] == 0
    assert outline(node) == outline(source)

    change(node, "PUT", "prompt", "hello", tags="own")
    change(node, "DELETE", "agentspec", "worker")
    assert refused(node.migrate(source.url, code=1), AI).keys() == {"public/prompt/hello", "public/agentspec/worker"}
    assert registry(node)["hello"]["tags"] == ["own"]
    node.migrate(source.url, "--overwrite")
    assert outline(node) == outline(source)


@pytest.mark.thorough
def test_resources_are_refused_by_a_target_without_the_registry(
    node: Node, source: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    treat_as_nacos(monkeypatch, source.url)
    add(source, "agent", "trip 1", "1.0.0", {"card.json": json.dumps(CARD)})
    node.migrate(source.url)
    add(node, "skill", "pdf", "v1", {"SKILL.md": SKILL})
    assert list(refused(node.migrate(node.url, server=source.url, code=1), AI)) == ["public/skill/pdf"]
    change(node, "DELETE", "agent", "trip 1")
    assert "public/agent/trip 1" in refused(node.migrate(node.url, server=source.url, code=1), AI)


@pytest.mark.thorough
def test_removed_resources_and_versions_are_removed(node: Node, source: Node) -> None:
    for version in ("1.0.0", "2.0.0"):
        for name in ("kept", "gone", "edited", "extended"):
            add(source, "prompt", name, version, {"template.txt": version})
        for name in ("maps", "mail"):
            add(source, "mcp", name, version, {"server.json": '{"protocol": "stdio"}'})
    add(source, "skill", "pdf", "v1", {"SKILL.md": SKILL})
    node.migrate(source.url)
    for kind, name in (("prompt", "kept"), ("mcp", "maps")):
        query = {"resourceType": kind, "name": name, "version": "1.0.0"}
        httpx.delete(f"{source.url}{V3}/ai/resources", params=query, timeout=PATIENCE_S).raise_for_status()
    for kind, name in (("prompt", "gone"), ("mcp", "mail"), ("skill", "pdf")):
        change(source, "DELETE", kind, name)
    dry = named(node.migrate(source.url, "--dry-run"), "removed")[AI]
    assert {"public/prompt/gone", "public/prompt/kept (1.0.0)", "public/skill/pdf", "public/mcp/mail"} <= set(dry)
    node.migrate(source.url)
    assert outline(node) == outline(source)
    assert counts(node.migrate(source.url))[AI] == (0, 0, 4, 0)

    change(node, "PUT", "prompt", "edited", tags="own")
    add(node, "prompt", "extended", "3.0.0", {"template.txt": "own"}, "draft")
    node.migrate(source.url, code=1)
    for name in ("edited", "extended"):
        change(source, "DELETE", "prompt", name)
    assert refused(node.migrate(source.url, code=1), AI).keys() == {"public/prompt/edited", "public/prompt/extended"}
    assert registry(node).keys() == {"kept", "maps", "edited", "extended"}


def group_of(prefix: str, name: str, version: str) -> str:
    return f"{prefix}enc.{name.encode().hex()}__enc.{version.encode().hex()}"


def check_copies(found: dict[str, Any]) -> None:
    files = {"SKILL.md": SKILL, "a/logo.png": LOGO}
    assert found["pdf"]["versions"] == {"0.0.1": ("online", files), "0.0.2": ("draft", files)}
    assert [found["pdf"][each] for each in ("owner", "scope", "tags")] == ["ann", "PRIVATE", ["x"]]
    assert found["hello"]["versions"] == {"1.0.0": ("online", {"template.txt": "Hi"})}
    assert found["hello"]["labels"] == {"latest": "1.0.0", "stable": "1.0.0"}
    card = json.loads(found["trip 1"]["versions"]["1.0.0"][1]["card.json"])
    assert (card["url"], card["registrationType"]) == ("http://a", "SERVICE")


@pytest.mark.thorough
def test_running_nacos_gives_the_draft_of_an_mcp_server(
    node: Node, source: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    treat_as_nacos(monkeypatch, source.url)
    for version, status in (("1", "online"), ("2", "draft")):
        add(source, "mcp", "maps", version, {"server.json": '{"protocol": "stdio"}'}, status)
    node.migrate(source.url)
    assert node.get("ai/resources", resourceType="mcp", name="maps")["draft"] == "2"


def test_running_nacos_gives_its_resources(node: Node, source: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    treat_as_nacos(monkeypatch, source.url)
    files = [{"path": "SKILL.md", "content": SKILL}, {"path": "a/logo.png", "content": LOGO, "encoding": "base64"}]
    for version, status in (("0.0.1", "online"), ("0.0.2", "draft")):
        change(source, "POST", "skill", "pdf", "/version", version=version, files=files, status=status)
    change(source, "PUT", "skill", "pdf", owner="ann", scope="PRIVATE", tags="x")
    add(source, "prompt", "hello", "1.0.0", {"template.txt": "Hi"})
    change(source, "PUT", "prompt", "hello", labels={"latest": "1.0.0", "stable": "1.0.0"})
    add(source, "agent", "trip 1", "1.0.0", {"card.json": json.dumps(CARD | {"registrationType": "SERVICE"})})
    add(source, "agentspec", "broken", "v1", {"manifest.json": "{}"})
    for group in (group_of("skill_", "pdf", "0.0.1"), "agent"):
        source.post("cs/config", groupName=group, dataId="SKILL.md", content="text")
    get, list_all = resources._Nacos._get, resources._Nacos._list

    async def lose_details(nacos: Any, path: str, **query: str) -> Any:
        return {} if path == "agentspecs" else await get(nacos, path, **query)

    async def add_agent_without_card(nacos: Any, path: str, **query: str) -> Any:
        return await list_all(nacos, path, **query) + [{"agentName": "neutral"}] * (path == "agents/list")

    monkeypatch.setattr(resources._Nacos, "_get", lose_details)
    monkeypatch.setattr(resources._Nacos, "_list", add_agent_without_card)
    report = node.migrate(source.url, code=1)
    assert refused(report, AI).keys() == {"public/agent/neutral", "public/agentspec/broken", "public/prompt/hello"}
    assert ("hello" in registry(node), groups(node)) == (False, {"agent"})
    node.migrate(source.url, "--unknown-scope", "private", code=1)
    assert registry(node)["hello"]["scope"] == "PRIVATE"
    node.migrate(source.url, "--unknown-scope", "public", code=1)
    assert counts(node.migrate(source.url, "--unknown-scope", "public", code=1))[AI] == (0, 0, 3, 2)
    check_copies(registry(node))
    assert groups(node) == {"agent", "nacos-ai-prompt"}


def insert(table: str, columns: str, *rows: tuple[Any, ...]) -> str:
    def quote(value: Any) -> str:
        return "'" + (value if isinstance(value, str) else json.dumps(value)).replace("\\", "\\\\") + "'"

    return "".join(f"INSERT INTO `{table}` ({columns}) VALUES ({', '.join(map(quote, row))});\n" for row in rows)


@pytest.mark.thorough
def test_dump_gives_its_resources_and_names_the_rest(node: Node, tmp_path: Path) -> None:
    worker, files = group_of("agentspec__", "worker", "v1"), {"files": ["SKILL.md", "a/logo.png"]}
    listed = {"name": "trip 1", "latestPublishedVersion": "1.0.0", "versionDetails": [{"version": "1.0.0"}]}
    maps = {"id": ID, "name": "maps", "protocol": "stdio", "versionDetail": {"version": "1"}}
    card = {"protocol": "a2a", "nativeDescriptor": CARD, "endpointSourceOrder": ["DECLARED"]}
    dump = insert(
        "config_info",
        "group_id, data_id, content",
        *((group_of("skill_", "pdf", each), "SKILL.md", SKILL) for each in ("0.0.1", "0.0.2")),
        *((group_of("skill_", "pdf", each), f"enc.{b'a/logo.png'.hex()}", LOGO) for each in ("0.0.1", "0.0.2")),
        (group_of("prompt__", "hello", "1.0.0"), "content.json", {"template": "Hi"}),
        ("nacos-ai-prompt", "hello.json", {"template": "Hi"}),
        (worker, "manifest.json", {"content": "{}", "resources": [{"name": "A.md", "type": "a/b"}]}),
        (worker, "resource_a.b_A__md.json", {"name": "A.md", "type": "a/b", "content": "a"}),
        ("agent", "____:trip_032_049", listed),
        ("agent", "ordinary", "text"),
        ("agent-version", "____:trip_032_049-1.0.0", CARD | {"registrationType": "SERVICE"}),
        ("agent-version", "agent__enc-new-032one__1.0.0.json", {"callInterfaces": [card]}),
        ("agent-version", "agent__neutral__1.0.0.json", {"callInterfaces": [card | {"protocol": "acp"}]}),
        (
            "mcp-server-versions",
            f"{ID}-mcp-versions.json",
            maps | {"versionDetails": [{"version": "1"}]} | {"latestPublishedVersion": "1"},
        ),
        *(("mcp-server", f"{ID}-{each}-mcp-server.json", maps) for each in "12"),
    )
    dump += insert(
        "ai_resource",
        "type, name, version_info, owner, scope, biz_tags, ext",
        ("skill", "pdf", {"labels": {"latest": "0.0.1"}}, "ann", "PRIVATE", "x", ""),
        ("prompt", "hello", {"labels": {"latest": "1.0.0", "stable": "1.0.0"}}, "", "PRIVATE", "", ""),
        ("mcp", "maps", "", "ann", "PUBLIC", "", {"mcpId": ID}),
        *(
            (*each, "", "", "PUBLIC", "", "")
            for each in [("agentspec", "worker"), ("skill", "elsewhere"), ("robot", "r")]
        ),
        *(("agent", each, "", "", "PUBLIC", "", "") for each in ("new one", "neutral")),
    )
    dump += insert(
        "ai_resource_version",
        "type, name, version, status, storage",
        ("skill", "pdf", "0.0.1", "online", files),
        ("skill", "pdf", "0.0.2", "reviewed", files),
        ("skill", "elsewhere", "0.0.1", "online", files | {"provider": "oss"}),
        ("skill", "lone", "0.0.1", "online", files),
        ("prompt", "hello", "1.0.0", "online", ""),
        ("agentspec", "worker", "v1", "offline", ""),
        ("mcp", "maps", "1", "online", ""),
        ("mcp", "maps", "2", "draft", ""),
        *(("agent", each, "1.0.0", "online", "") for each in ("new one", "neutral")),
    )
    for expected in ((6, 0, 0, 4), (0, 0, 6, 4)):
        report = node.migrate(save(tmp_path, dump), code=1)
        names = {name.removeprefix("public/") for name in refused(report, AI)}
        assert names == {"skill/elsewhere", "skill/lone", "robot/r", "agent/neutral"}
        assert (counts(report)[AI], refused(report, "configurations")) == (expected, {})
    check_copies(found := registry(node))
    assert found["worker"]["versions"] == {"v1": ("offline", {"a/b/A.md": "a", "manifest.json": "{}"})}
    assert [found["maps"][each] for each in ("latest", "draft", "owner")] == ["1", "2", "ann"]
    assert (node.get("ai/mcp", mcpName="maps")["id"], found["new one"]["latest"]) == (ID, "1.0.0")
    assert groups(node) == {"agent", "nacos-ai-prompt", "mcp-server", "mcp-server-versions"}
