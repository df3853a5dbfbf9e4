"""Agent cards of A2A and the ``server.json`` of the MCP registry, as clients get them."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from features.ai.wire.test_ai_registry import Registry
from nacos_core.domain.ai import server_json
from nacos_core.features.ai.cards import AgentKind
from nacos_core.features.ai.kind import Content
from support import stopped
from support.ai_samples import (
    ADDRESS,
    COMMAND,
    LOCAL_SERVER,
    NEW_INTERFACE,
    OLD_INTERFACE,
    REMOTE_SERVER,
    SECURE_CARD,
    SECURITY,
)
from support.wire import phrases
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_thread import NodeThread


@pytest.fixture
def registry(node: NodeThread) -> Registry:
    return Registry(node.port, phrases.unique("ai"))


def publish(registry: Registry, kind: str, path: str, document: object, status: int = 200) -> Any:
    files = json.dumps([{"path": path, "content": json.dumps(document)}])
    answer = registry.ask("POST", "resources/version", resourceType=kind, name="a", status="online", files=files)
    assert answer.status == status, answer
    return answer.json["data"]


def test_card_is_served_alike_over_grpc_and_http(registry: Registry, connection: GrpcConnection) -> None:
    publish(registry, "agent", "card.json", SECURE_CARD)
    answer = connection.call("QueryAgentCardRequest", {"namespaceId": registry.namespace, "agentName": "a"})
    card = answer.body["agentCardDetailInfo"]
    assert card == registry.do("GET", "a2a", agentName="a")
    assert (card["url"], card["security"], "securityRequirements" in card) == (OLD_INTERFACE["url"], SECURITY, False)


@pytest.mark.parametrize(("version", "expected"), [("3.3.0", SECURITY), ("3.3.1", None), ("3.10.0-BETA", None)])
def test_old_form_of_requirements_reaches_only_clients_that_decode_it(
    node: NodeThread, registry: Registry, version: str, expected: object
) -> None:
    publish(registry, "agent", "card.json", SECURE_CARD | {"securityRequirements": SECURITY})
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up(version=f"Nacos-Java-Client:v{version}")
        answer = connection.call("QueryAgentCardRequest", {"namespaceId": registry.namespace, "agentName": "a"})
    card = answer.body["agentCardDetailInfo"]
    assert (card["security"], card.get("securityRequirements")) == (SECURITY, expected)


def test_documents_that_0_2_0_stored_reach_clients_in_a_usable_form(monkeypatch: pytest.MonkeyPatch) -> None:
    stored = SECURE_CARD | {"url": NEW_INTERFACE["url"], "preferredTransport": "GRPC", "protocolVersion": "1.0"}
    stored |= {"registrationType": "URL", "provider": "Shop", "skills": [{"id": "plan", "examples": ["a", {}]}]}
    with stopped.server() as server:
        registry = Registry(int(server.address.rpartition(":")[2]), "public")
        with monkeypatch.context() as old:
            old.setattr(AgentKind, "prepare", lambda _, resource, version, files: Content(files))
            old.setattr(server_json, "is_standard", lambda *_, **__: False)
            publish(registry, "agent", "card.json", stored)
            publish(registry, "mcp", "server.json", REMOTE_SERVER | {"version": "1", "remoteServerConfig": {}})
        card, found = registry.do("GET", "a2a", agentName="a"), registry.do("GET", "mcp", mcpName="a")
    assert (card["url"], card["security"]) == (OLD_INTERFACE["url"], SECURITY)
    assert (card["securitySchemes"]["token"]["type"], card["skills"][0]["examples"]) == ("http", ["a"])
    assert card.keys().isdisjoint({"provider", "securityRequirements"})
    assert found["protocol"] == "mcp-streamable"
    assert found["backendEndpoints"][0].items() >= ADDRESS.items()


@pytest.mark.parametrize("change", [{"weight": "0"}, {"enabled": "false"}], ids=["weight", "offline"])
def test_endpoint_that_must_get_no_calls_is_never_the_address(
    registry: Registry, connection: GrpcConnection, change: dict[str, str]
) -> None:
    def call(kind: str, **given: Any) -> Any:
        return connection.call(kind, {"namespaceId": registry.namespace, "agentName": "a", **given}).body

    def drain(ip: str) -> None:
        key = {"groupName": "agent-endpoints", "serviceName": "a::1", "ip": ip, "port": 80}
        registry.do("PUT", "/admin/ns/instance", **key, **change)

    assert call("ReleaseAgentCardRequest", agentCard={"name": "a", "version": "1", "url": "http://10.0.0.1/"})[
        "success"
    ]
    endpoints = [{"address": ip, "port": 80, "version": "1"} for ip in ("10.0.0.1", "10.0.0.2")]
    assert call("BatchAgentEndpointRequest", endpoints=endpoints)["success"]
    drain("10.0.0.1")
    card = call("QueryAgentCardRequest")["agentCardDetailInfo"]
    assert [each["url"] for each in (card, *card["supportedInterfaces"])] == ["http://10.0.0.2:80"] * 2
    drain("10.0.0.2")
    refusal = call("QueryAgentCardRequest")
    assert (refusal["errorCode"], "offline or have weight 0" in refusal["message"]) == (404, True)
    assert registry.do("GET", "a2a", agentName="a")["url"] == "http://10.0.0.1/"


@pytest.mark.parametrize("route", ["resources", "mcp", "/client/ai/mcp"])
def test_server_json_gets_an_address_on_each_route(registry: Registry, route: str) -> None:
    if route == "resources":
        assert publish(registry, "mcp", "server.json", {"server": REMOTE_SERVER, "_meta": {}}) == "1.0.2_b5"
    else:
        registry.do("POST", route, serverSpecification=json.dumps(REMOTE_SERVER | {"name": "a"}))
    found = registry.do("GET", "/client/ai/mcp", mcpName="a", version="1.0.2+b5")
    assert (found["protocol"], found["version"], found["backendEndpoints"]) == ("mcp-streamable", "1.0.2_b5", [ADDRESS])
    assert found["frontendEndpoints"][0]["headers"][0]["defaultValue"] == "none"
    key = {"groupName": "mcp-endpoints", "serviceName": "a::1.0.2_b5", "ip": ADDRESS["address"], "port": 443}
    registry.do("PUT", "/admin/ns/instance", **key, weight="0", ephemeral="false")
    assert registry.do("GET", "mcp", mcpName="a")["backendEndpoints"] == []


def test_update_with_a_server_json_replaces_the_address_by_a_command(registry: Registry) -> None:
    for method, document in (("POST", REMOTE_SERVER), ("PUT", LOCAL_SERVER)):
        registry.do(method, "mcp", serverSpecification=json.dumps(document | {"name": "a", "version": "1"}))
    found = registry.do("GET", "mcp", mcpName="a")
    assert (found["protocol"], found["localServerConfig"]) == ("stdio", {"mcpServers": {"a": COMMAND}})
    assert (found["remoteServerConfig"], found["backendEndpoints"], "remotes" in found) == (None, None, False)


def test_server_without_any_way_to_connect_is_refused(registry: Registry) -> None:
    assert "`remotes` or `packages`" in publish(registry, "mcp", "server.json", {"version": "1"}, 400)
    assert registry.served() == []
