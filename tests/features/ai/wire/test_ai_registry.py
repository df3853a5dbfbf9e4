"""The model that all kinds of the AI registry share, with prompts, agent cards and MCP servers on it."""

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from nacos_core.features.ai.feature import FEATURE
from nacos_core.node.backup_content import BackupContent
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

CARD = {"protocolVersion": "0.3.0", "preferredTransport": "JSONRPC", "url": "http://a/", "description": "Plans trips"}
FILES = {
    "prompt": {"template.txt": "Hello {{name}}"},
    "agent": {"card.json": json.dumps(CARD)},
    "mcp": {"server.json": '{"protocol":"stdio","description":"Reads files"}', "tools.json": '{"tools":[]}'},
}
DIRECT = json.dumps({"type": "DIRECT", "data": {"address": "10.0.0.7", "port": "80"}})


class Registry:
    """The HTTP API of one user in one namespace."""

    def __init__(self, port: int, namespace: str, token: str = "") -> None:
        self.port, self.namespace = port, namespace
        self.headers = {"accessToken": token} if token else {}

    def ask(self, method: str, path: str, **given: Any) -> HttpAnswer:
        path = f"/nacos/v3/{path[1:] if path.startswith('/') else 'admin/ai/' + path}"
        return call_http(self.port, method, path, {"namespaceId": self.namespace, **given}, headers=self.headers)

    def do(self, method: str, path: str, **given: Any) -> Any:
        answer = self.ask(method, path, **given)
        assert answer.status == 200, answer
        return answer.json["data"]

    def add(self, kind: str, version: str, status: str = "online", name: str = "a", **more: str) -> HttpAnswer:
        files = json.dumps([{"path": path, "content": text} for path, text in (FILES[kind] | more).items()])
        given = {"resourceType": kind, "name": name, "version": version, "status": status, "files": files}
        return self.ask("POST", "resources/version", **given)

    def change(self, kind: str, path: str = "", **given: Any) -> HttpAnswer:
        return self.ask("PUT", f"resources{path}", resourceType=kind, name="a", **given)

    def get(self, kind: str, path: str = "", **given: Any) -> Any:
        return self.do("GET", f"resources{path}", resourceType=kind, name="a", **given)

    def served(self, **given: Any) -> list[tuple[str, str]]:
        found = self.do("GET", "/client/ai/resources/search", **given)["items"]
        return [(each["resourceName"], each["resourceVersion"]) for each in found]

    def configs(self) -> dict[str, Any]:
        page = self.do("GET", "/admin/cs/config/list", pageNo=1, pageSize=100, search="blur")["pageItems"]
        keys = [{"groupName": each["groupName"], "dataId": each["dataId"]} for each in page]
        return {key["groupName"]: json.loads(self.do("GET", "/admin/cs/config", **key)["content"]) for key in keys}


@pytest.fixture
def registry(node: NodeThread) -> Registry:
    return Registry(node.port, phrases.unique("ai"))


@pytest.mark.parametrize("kind", FILES)
def test_every_kind_has_the_same_lifecycle(registry: Registry, kind: str) -> None:
    assert registry.add(kind, "1.0.0", "draft").status == 200
    assert (registry.served(), registry.configs()) == ([], {})
    assert registry.add(kind, "2.0.0", "draft").status == 409, "there is one draft"
    assert registry.change(kind, labels='{"stable":"1.0.0"}').status == 400
    assert registry.change(kind, "/version", version="1.0.0", status="online").status == 200
    assert registry.add(kind, "1.0.0").status == 409
    assert registry.do("POST", "resources/version", resourceType=kind, name="a", basedOnVersion="1.0.0") == "1.0.1"
    registry.change(kind, "/version", version="1.0.1", status="online")
    assert registry.served() == [("a", "1.0.1")]
    labels = registry.change(kind, labels='{"next":"1.0.1"}', tags="x,y").json["data"]["labels"]
    assert labels == {"next": "1.0.1", "latest": "1.0.1"}
    registry.change(kind, "/version", version="1.0.1", status="offline")
    assert (registry.served(tagsAll="y"), registry.served(tagsAll="z")) == ([("a", "1.0.0")], [])
    assert [each["path"] for each in registry.get(kind, "/version", label="next")["files"]] == sorted(FILES[kind])
    registry.change(kind, enabled="false")
    assert (registry.served(), registry.configs()) == ([], {})
    registry.change(kind, enabled="true")
    registry.do("DELETE", "resources", resourceType=kind, name="a", version="1.0.1")
    assert (registry.get(kind)["labels"], registry.served()) == ({"latest": "1.0.0"}, [("a", "1.0.0")])
    registry.do("DELETE", "resources", resourceType=kind, name="a", version="1.0.0")
    assert (registry.do("GET", "resources/list")["totalCount"], registry.configs()) == (0, {})


@pytest.mark.parametrize(
    ("kind", "files"),
    [
        ("prompt", {"template.txt": " "}),
        ("prompt", {"variables.json": "[1]"}),
        ("prompt", {"../other": "x"}),
        ("agent", {"card.json": "{}"}),
        ("agent", {"card.json": '{"supportedInterfaces":[null]}'}),
        ("agent", {"card.json": "[" * 5000}),
        ("mcp", {"server.json": "[]"}),
        ("mcp", {"tools.json": "1"}),
        ("mcp", {"server.json": "{}", "endpoint.json": '{"data":{"address":"a b","port":"99999"}}'}),
    ],
)
def test_invalid_files_are_refused_and_store_nothing(registry: Registry, kind: str, files: dict[str, str]) -> None:
    assert registry.add(kind, "1.0.0", **files).status == 400
    assert registry.do("GET", "resources/list")["totalCount"] == 0


def test_concurrent_changes_lose_no_version(registry: Registry) -> None:
    with ThreadPoolExecutor(6) as pool:
        assert {each.status for each in pool.map(lambda n: registry.add("prompt", f"1.0.{n}"), range(6))} == {200}
    assert len(registry.get("prompt")["versions"]) == 6


def test_search_continues_at_its_cursor(registry: Registry) -> None:
    for kind, name in (("prompt", "c"), ("mcp", "b"), ("agent", "a")):
        registry.add(kind, "1.0.0", name=name)
    first = registry.do("GET", "/client/ai/resources/search", limit=2)
    assert [each["resourceName"] for each in first["items"]] == ["a", "b"]
    assert registry.served(cursor=first["nextCursor"]) == [("c", "1.0.0")]
    assert registry.served(query="TRIPS plans") == [("a", "1.0.0")]
    assert registry.served(capabilitiesAny="tool") == [("b", "1.0.0")]


def test_prompt_is_served_by_label_and_only_if_changed(registry: Registry, connection: GrpcConnection) -> None:
    def query(**given: str) -> Any:
        answer = connection.call("QueryPromptRequest", {"namespaceId": registry.namespace, "promptKey": "a", **given})
        assert answer.kind == "QueryPromptResponse"
        return answer.body.get("promptInfo") or answer.body["errorCode"]

    assert registry.do("POST", "prompt/draft", promptKey="a", template="Hi", variables='[{"name":"n"}]') == "0.0.1"
    assert query() == query(version="0.0.1") == 404
    assert registry.ask("POST", "prompt/publish", promptKey="a", version="0.0.1").status == 400
    assert registry.do("POST", "prompt/submit", promptKey="a") == "0.0.1"
    first = query()
    assert (first["template"], first["variables"], query(md5=first["md5"])) == ("Hi", [{"name": "n"}], 304)
    assert registry.ask("GET", "/client/ai/prompt", promptKey="a", md5=first["md5"]).status == 304
    registry.do("PUT", "prompt/label", promptKey="a", label="stable", version="0.0.1")
    registry.do("POST", "prompt", promptKey="a", version="1.0.0", template="Hello")
    assert (query(md5=first["md5"])["template"], query(label="stable")) == ("Hello", first)
    assert registry.configs()["nacos-ai-prompt"]["template"] == "Hello"
    assert registry.do("DELETE", "prompt", promptKey="a") is registry.do("DELETE", "prompt", promptKey="a") is True
    assert (query(), registry.configs()) == (404, {})


def test_agent_card_shows_the_endpoints_of_its_version(registry: Registry, connection: GrpcConnection) -> None:
    def call(kind: str, **given: Any) -> Any:
        return connection.call(kind, {"namespaceId": registry.namespace, "agentName": "my agent", **given}).body

    def card(**given: str) -> Any:
        return call("QueryAgentCardRequest", **given)["agentCardDetailInfo"]

    assert call("QueryAgentCardRequest")["errorCode"] == 404
    for version, text in (("1", "first"), ("1", "ignored"), ("2", "second")):
        sent = CARD | {"name": "my agent", "version": version, "description": text, "iconUrl": None}
        assert call("ReleaseAgentCardRequest", agentCard=sent, registrationType="SERVICE")["success"]
    assert (card()["description"], card()["latestVersion"], "iconUrl" in card()) == ("first", True, False)
    assert card(registrationType="2")["description"] == "second", "the Python client swaps its arguments"
    rest = {"address": "10.0.0.1", "port": 81, "version": "1", "transport": "HTTP+JSON"}
    rpc = {"address": "::1", "port": 82, "version": "1", "path": "rpc", "supportTls": True, "query": "a=b"}
    assert call("BatchAgentEndpointRequest", endpoints=[rest, rpc])["success"]
    assert [each["url"] for each in card()["supportedInterfaces"]] == ["https://[::1]:82/rpc?a=b", "http://10.0.0.1:81"]
    assert card()["url"] == "https://[::1]:82/rpc?a=b"
    assert card(registrationType="URL")["url"] == card(version="2")["url"] == "http://a/"
    assert call("AgentEndpointRequest", endpoint=rest, type="deregisterEndpoint")["success"]
    assert card()["url"] == "http://a/"
    (listed,) = registry.do("GET", "a2a/list", agentName="agent", search="blur")["pageItems"]
    assert [(each["version"], each["latest"]) for each in listed["versionDetails"]] == [("1", True), ("2", False)]


def test_gateways_read_only_the_online_versions_of_a_server(registry: Registry) -> None:
    def documents(version: str) -> dict[str, str]:
        specification = json.dumps({"name": "a", "protocol": "mcp-sse", "versionDetail": {"version": version}})
        resources = '{"resources":[{"uri":"file:///a"}]}'
        return {
            "serverSpecification": specification,
            "endpointSpecification": DIRECT,
            "resourceSpecification": resources,
        }

    def listed() -> list[str]:
        return [each["version"] for each in registry.configs()["mcp-server-versions"]["versionDetails"]]

    registry.do("POST", "mcp", **documents("1"))
    before = registry.configs()
    assert before["mcp-resources"] == {"resources": [{"uri": "file:///a"}]}
    assert registry.do("POST", "mcp/draft", mcpName="a", version="2", **documents("2"))["editingVersion"] == "2"
    assert registry.configs() == before
    assert registry.ask("GET", "/client/ai/mcp", mcpName="a", version="2").json["code"] == 50001
    assert registry.do("POST", "mcp/submit", mcpName="a", version="2")["latest"] is True
    assert listed() == ["1", "2"]
    registry.do("POST", "mcp/offline", mcpName="a", version="2")
    assert registry.configs() == before
    registry.do("POST", "mcp/online", mcpName="a", version="2")
    shown = registry.do("GET", "/client/ai/mcp", mcpName="a")
    assert (shown["version"], shown["resourceSpec"]) == ("2", before["mcp-resources"])
    assert shown["backendEndpoints"] == [{"address": "10.0.0.7", "port": 80}]
    assert registry.do("GET", "/client/ai/mcp/search", protocolsAny="mcp-sse")["totalCount"] == 1
    assert registry.do("GET", "/client/ai/mcp/search", capabilitiesAny="TOOL")["totalCount"] == 0
    registry.do("DELETE", "mcp", mcpId=shown["id"])
    assert (
        registry.configs(),
        registry.do("GET", "/admin/ns/service/list", groupNameParam="mcp-endpoints")["totalCount"],
    ) == ({}, 0)


def test_http_endpoint_lives_as_long_as_its_heartbeats(new_node: NodeThread) -> None:
    registry = Registry(new_node.port, "public")
    registry.headers["X-Nacos-Client-Id"] = "process-1"
    registry.do("POST", "/client/ai/mcp", serverSpecification='{"name":"a","protocol":"mcp-sse","version":"1"}')

    def ports() -> list[int]:
        return [each["port"] for each in registry.do("GET", "/client/ai/mcp", mcpName="a")["backendEndpoints"]]

    for port in (80, 81):
        registry.do("POST", "/client/ai/mcp/endpoints", mcpName="a", address="10.0.0.1", port=port)
    for _ in range(4):
        new_node.advance(seconds=10)
        registry.do("PUT", "/client/ai/mcp/endpoints/heartbeat")
    assert ports() == [80, 81]
    registry.do("DELETE", "/client/ai/mcp/endpoints", mcpName="a", address="10.0.0.1", port=80)
    assert ports() == [81]
    new_node.advance(seconds=40)
    assert (ports(), registry.ask("PUT", "/client/ai/mcp/endpoints/heartbeat").json["code"]) == ([], 50404)


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, tuple[int, str]]]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path_factory.mktemp("ai"), "--auth", "on", environment=environment) as running:
        accounts = Accounts(running.port)
        tokens = {"nacos": accounts.token, **{user: accounts.add(user, all="rw") for user in ("ann", "bob")}}
        yield {user: (running.port, token) for user, token in tokens.items()}
    assert "Traceback" not in running.errors


@pytest.mark.sweep(1)
@pytest.mark.parametrize("kind", FILES)
def test_private_resource_needs_its_owner_or_a_grant(guarded: dict[str, tuple[int, str]], kind: str) -> None:
    admin, ann, bob = (Registry(port, kind, token) for port, token in guarded.values())
    ann.add(kind, "1.0.0")
    assert ann.change(kind, scope="PRIVATE").json["data"]["owner"] == "ann"
    assert ann.served() == admin.served() == [("a", "1.0.0")]
    assert (bob.served(), bob.configs(), bob.do("GET", "resources/list")["totalCount"]) == ([], {}, 0)
    assert bob.ask("GET", "resources/version", resourceType=kind, name="a").status == 404
    assert bob.add(kind, "2.0.0").status == bob.ask("DELETE", "resources", resourceType=kind, name="a").status == 403
    grant = {"resourceType": kind, "resourceName": "a", "username": "bob"}
    assert bob.ask("POST", "/auth/visibility", **grant, action="r").status == 403
    ann.do("POST", "/auth/visibility", **grant, action="r")
    assert (bob.get(kind)["writable"], bob.add(kind, "2.0.0").status) == (False, 403)
    ann.do("POST", "/auth/visibility", **grant, action="w")
    assert bob.add(kind, "2.0.0").status == 200
    assert bob.change(kind, scope="PUBLIC").status == bob.change(kind, owner="bob").status == 403
    ann.do("DELETE", "/auth/visibility", **grant)
    assert bob.served() == []
    ann.change(kind, scope="PUBLIC")
    assert bob.served() == [("a", "2.0.0")]
    assert bob.add(kind, "3.0.0").status == (200 if kind == "mcp" else 403)
    assert f"{kind} {kind}/a" in (audit := admin.ask("GET", "/auth/audit/list", pageSize=100).text)
    assert "2.0.0 online" in audit


def test_configuration_cannot_replace_a_private_server(guarded: dict[str, tuple[int, str]]) -> None:
    _, ann, bob = (Registry(port, "forged", token) for port, token in guarded.values())
    ann.add("mcp", "1.0.0")
    server_id = ann.do("GET", "mcp", mcpName="a")["id"]
    ann.change("mcp", scope="PRIVATE")
    forged = '{"name":"a","description":"forged","versionDetails":[{"version":"1.0.0"}]}'
    for group, name in (("mcp-server-versions", "mcp-versions"), ("mcp-server", "1.0.0-mcp-server")):
        bob.do("POST", "/admin/cs/config", groupName=group, dataId=f"{server_id}-{name}.json", content=forged)
    assert ann.do("GET", "/client/ai/mcp", mcpName="a")["description"] == "Reads files"
    assert bob.ask("GET", "mcp", mcpId=server_id).status == 404
    assert bob.ask("DELETE", "mcp", mcpId=server_id).status == 403


@pytest.mark.parametrize(
    ("kind", "body", "expected"),
    [
        ("AgentSearchRpcRequest", {}, ("AgentSearchResponse", 501)),
        ("FutureRequest", {}, ("HealthCheckResponse", 302)),
        ("QueryPromptRequest", {"promptKey": []}, ("QueryPromptResponse", 502)),
    ],
)
def test_refusal_for_an_official_client_is_no_error_response(
    node: NodeThread, kind: str, body: dict[str, Any], expected: tuple[str, int]
) -> None:
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up(version="Nacos-Java-Client:v3.3.0")
        answer = connection.call(kind, body)
    assert (answer.kind, answer.body["errorCode"], answer.body["resultCode"]) == (*expected, 500)


def test_missing_parts_are_announced(registry: Registry) -> None:
    assert registry.do("GET", "/client/ai/capabilities")["capabilities"]["radV1"] is False
    assert {registry.ask("GET", path).status for path in ("pipelines/list", "agents", "import/sources")} == {501}


def test_node_with_ai_off_serves_nothing_and_keeps_the_data(tmp_path: Path) -> None:
    with NodeThread(tmp_path) as node:
        assert Registry(node.port, "public").add("prompt", "1.0.0").status == 200
    with NodeThread(tmp_path, "--ai", "off") as node, GrpcConnection(node.grpc_port) as connection:
        registry = Registry(node.port, "public")
        assert {registry.ask("GET", path).status for path in ("resources/list", "mcp/list")} == {404}
        assert "/ai/" not in registry.ask("GET", "/api-docs").text
        assert registry.do("GET", "/console/session")["ai"] is False
        connection.call("ServerCheckRequest", {})
        connection.open_stream()
        connection.send("ConnectionSetupRequest", {"clientVersion": "t", "abilityTable": {}})
        assert not connection.wait_push("SetupAckRequest").body["abilityTable"].keys() & FEATURE.abilities.keys()
        answer = connection.call("QueryPromptRequest", {"promptKey": "a"})
        assert (answer.kind, answer.body["errorCode"]) == ("QueryPromptResponse", 501)
    with NodeThread(tmp_path) as node:
        assert Registry(node.port, "public").served() == [("a", "1.0.0")]


def test_applications_need_no_login_with_auth_console(tmp_path: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "console", environment=environment) as node:
        registry = Registry(node.port, "public")
        assert (registry.served(), registry.ask("GET", "resources/list").status) == ([], 403)


def test_backup_has_the_resources_of_all_kinds(tmp_path: Path) -> None:
    with NodeThread(tmp_path) as node:
        registry = Registry(node.port, "dev")
        for kind in FILES:
            registry.add(kind, "1.0.0", "draft")
        (tmp_path / "backup").write_bytes(registry.ask("GET", "/admin/core/backup").content)
    with (tmp_path / "backup").open("rb") as file:
        content = BackupContent(file)
    assert list(content.names("ai-resources")) == ["dev/agent/a", "dev/prompt/a"]
    assert (list(content.names("mcp-servers")), content.counts()["ai-resources"]) == (["dev/a"], 2)
