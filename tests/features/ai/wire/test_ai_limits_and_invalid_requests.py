"""The AI registry with large resources, edited configurations and incomplete requests."""

import json
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from features.ai.wire.test_ai_registry import CARD, Registry
from features.ai.wire.test_skills import skill
from nacos_core.consensus.peers.frames import PEER_FRAME_BYTES_MAX
from nacos_core.domain.ai import archives
from nacos_core.features.ai.api import access
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import call_http

VERSIONS = "mcp-server-versions"


@pytest.fixture
def registry(node: NodeThread) -> Registry:
    return Registry(node.port, phrases.unique("ai"))


@pytest.fixture
def embedded(tmp_path: Path) -> Iterator[Registry]:
    """Return a node in this process, so that tests can patch it."""
    with NodeThread(tmp_path) as running:
        yield Registry(running.port, "public")


def edit_list(registry: Registry, **fields: Any) -> None:
    """Change the list of versions of the only server through the API for configurations."""
    found = registry.configs()[VERSIONS]
    key = {"groupName": VERSIONS, "dataId": f"{found['id']}-mcp-versions.json"}
    registry.do("POST", "/admin/cs/config", **key, content=json.dumps(found | fields))


def names(registry: Registry) -> list[str]:
    return [each["name"] for each in registry.do("GET", "resources/list")["pageItems"]]


def test_change_too_large_for_a_frame_is_refused_and_works_in_steps(
    embedded: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert access.AI_CHANGE_BYTES_MAX <= PEER_FRAME_BYTES_MAX - 2 * 1024 * 1024
    monkeypatch.setattr(access, "AI_CHANGE_BYTES_MAX", 10_000)
    for version in "12":
        assert embedded.add("mcp", version, **{"tools.json": json.dumps({"tools": ["x" * 6000]})}).status == 200
    refused = embedded.change("mcp", enabled="false")
    assert (refused.status, "offline" in refused.text, embedded.served()) == (400, True, [("a", "2")])
    assert embedded.change("mcp", "/version", version="1", status="offline").status == 200
    assert (embedded.change("mcp", enabled="false").status, embedded.configs()) == (200, {})


def test_server_renamed_in_its_configuration_keeps_its_draft(registry: Registry) -> None:
    registry.add("mcp", "1")
    registry.add("mcp", "2", "draft", **{"tools.json": '{"tools":["drafted"]}'})
    edit_list(registry, name="b")
    assert names(registry) == ["b"]
    assert (registry.add("mcp", "7").status, registry.add("mcp", "8", "draft").status) == (200, 409)
    registry.do("POST", "mcp/submit", mcpName="b", version="2")
    assert registry.do("GET", "mcp", mcpName="b")["toolSpec"] == {"tools": ["drafted"]}
    assert (registry.add("mcp", "8", "draft").status, registry.served()) == (200, [("a", "7"), ("b", "2")])


def test_server_whose_list_has_no_versions_can_be_deleted(registry: Registry) -> None:
    registry.add("mcp", "1")
    edit_list(registry, versionDetails=[])
    registry.do("DELETE", "mcp", mcpName="a")
    assert names(registry) == []


@pytest.mark.parametrize(("kind", "parameter"), [("mcp", "mcpName"), ("prompt", "promptKey")])
def test_offline_without_a_version_does_not_disable_everything(registry: Registry, kind: str, parameter: str) -> None:
    registry.add(kind, "1.0.0")
    assert registry.ask("POST", f"{kind}/offline", **{parameter: "a"}).json["code"] == 10000
    assert registry.served() == [("a", "1.0.0")]


def test_deleting_one_version_of_a_prompt_does_not_delete_all(registry: Registry) -> None:
    for version in ("1.0.0", "2.0.0"):
        registry.add("prompt", version)
    assert registry.ask("DELETE", "prompt", promptKey="a", version="1.0.0").status == 400
    assert registry.served() == [("a", "2.0.0")]


def test_every_value_of_a_repeated_filter_counts(registry: Registry) -> None:
    registry.add("mcp", "1")
    registry.change("mcp", tags="x,y")

    def count(query: str) -> int:
        path = f"/nacos/v3/client/ai/resources/search?namespaceId={registry.namespace}&{query}"
        return len(call_http(registry.port, "GET", path).json["data"]["items"])

    assert (count("tagsAll=x&tagsAll=y"), count("tagsAll=x&tagsAll=z"), count("tagsAll=&tagsAll=z")) == (1, 0, 0)
    assert count("capabilitiesAny=prompt&capabilitiesAny=tool") == count("resourceTypes=skill&resourceTypes=mcp") == 1


def test_documents_of_countless_tiny_values_are_not_walked(registry: Registry) -> None:
    def add(kind: str, files: dict[str, object]) -> int:
        listed = json.dumps([{"path": path, "content": json.dumps(each)} for path, each in files.items()])
        form = {"namespaceId": registry.namespace, "resourceType": kind, "name": "a", "files": listed}
        return call_http(registry.port, "POST", "/nacos/v3/admin/ai/resources/version", form=form).status

    local = {"protocol": "stdio"}
    assert add("agent", {"card.json": CARD | {"more": [0] * 20_000}}) == 400
    assert add("mcp", {"server.json": local | dict.fromkeys(map(str, range(1000)), 0)}) == 400
    assert add("mcp", {"server.json": local, "tools.json": {"tools": [{}] * 10_001}}) == 200
    assert registry.do("GET", "mcp", mcpName="a")["toolSpec"]["tools"][0] == {}


def test_endless_list_of_tags_is_refused(registry: Registry) -> None:
    registry.add("prompt", "1.0.0")
    form = {"namespaceId": registry.namespace, "promptKey": "a", "bizTags": "," * 100_001}
    assert call_http(registry.port, "PUT", "/nacos/v3/admin/ai/prompt/biz-tags", form=form).status == 400


@pytest.mark.parametrize(
    "route",
    ["GET pipelines/1", "GET agents/versions", "POST agents/submit", "DELETE agents", "GET skills/subscriptions"],
)
def test_route_of_a_missing_part_says_so(registry: Registry, route: str) -> None:
    assert registry.ask(*route.split()).status == 501


def test_resource_from_before_logins_can_become_private(tmp_path: Path) -> None:
    with NodeThread(tmp_path) as node:
        for kind in ("prompt", "mcp"):
            Registry(node.port, "public").add(kind, "1.0.0", name="secret")
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", environment=environment) as node:
        accounts = Accounts(node.port)
        ann, bob = (Registry(node.port, "public", accounts.add(user, all="rw")) for user in ("ann", "bob"))
        server_id = bob.do("GET", "mcp", mcpName="secret")["id"]
        ann.do("PUT", "resources", resourceType="mcp", name="secret", scope="PRIVATE")
        assert (names(bob), bob.configs()) == ([], {})
        refused = bob.ask("DELETE", "mcp", mcpId=server_id)
        assert (refused.status, "secret" in refused.text) == (403, False)


def test_large_skill_is_packed_once_for_all_applications(embedded: Registry, monkeypatch: pytest.MonkeyPatch) -> None:
    packed, pack = [], archives.pack
    monkeypatch.setattr(archives, "pack", lambda *given: packed.append(given) or pack(*given))
    for version in ("1.0.0", "2.0.0"):
        files = {"SKILL.md": skill("a")["SKILL.md"].decode(), "large": os.urandom(50_000).hex()}
        listed = json.dumps([{"path": path, "content": text} for path, text in files.items()])
        form = {"resourceType": "skill", "name": "a", "version": version, "status": "online", "files": listed}
        assert call_http(embedded.port, "POST", "/nacos/v3/admin/ai/resources/version", form=form).status == 200
        with ThreadPoolExecutor(4) as pool:
            (body,) = set(pool.map(lambda _: embedded.ask("GET", "/client/ai/skills", name="a").content, range(8)))
        assert archives.unpack(body)["a/large"] == files["large"].encode()
    assert len(packed) == 2
