"""The MCP registry for applications (protocol/grpc.md section 7)."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcAnswer, GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

PROTOCOLS = ("mcp-sse", "mcp-streamable", "dubbo")


def specification(name: str, version: str | None = "1.0.0", protocol: str = "stdio", **more: Any) -> dict[str, Any]:
    """Build a server specification, including the null values that clients send."""
    detail = {"version": version, "release_date": None, "is_latest": None}
    return {"id": None, "name": name, "protocol": protocol, "versionDetail": detail, "packages": None} | more


class Application:
    """A client connection and the MCP server that it manages."""

    def __init__(self, connection: GrpcConnection) -> None:
        self.connection = connection
        self.name = phrases.unique("mcp")

    def ask(self, kind: str, **fields: Any) -> GrpcAnswer:
        common = {"namespaceId": "public", "mcpId": None, "mcpName": self.name, "headers": {}, "module": "ai"}
        answer = self.connection.call(f"{kind}Request", common | fields)
        assert answer.kind == f"{kind}Response"
        return answer

    def call(self, kind: str, **fields: Any) -> Any:
        body = self.ask(kind, **fields).body
        assert (body["resultCode"], body["errorCode"], body["success"]) == (200, 0, True), body
        return body

    def call_refused(self, code: int, kind: str, **fields: Any) -> str:
        body = self.ask(kind, **fields).body
        assert (body["resultCode"], body["errorCode"], body["success"]) == (500, code, False), body
        return str(body["message"])

    def release(self, version: str = "1.0.0", protocol: str = "stdio", **more: Any) -> str:
        wanted = specification(self.name, version, protocol, **more)
        given = {"serverSpecification": wanted, "toolSpecification": None, "endpointSpecification": None}
        return str(self.call("ReleaseMcpServer", **given)["mcpId"])

    def shown(self, version: str | None = None) -> Any:
        return self.call("QueryMcpServer", version=version)["mcpServerDetailInfo"]

    def register(self, port: int, version: str | None = None) -> None:
        fields = {"type": "registerEndpoint", "address": "10.0.0.9", "port": port, "version": version}
        assert self.call("McpServerEndpoint", **fields)["type"] == "registerEndpoint"

    def ports(self, version: str | None = None) -> list[int]:
        return [each["port"] for each in self.shown(version)["backendEndpoints"]]


@pytest.fixture
def application(connection: GrpcConnection) -> Application:
    return Application(connection)


@pytest.fixture
def other(node: NodeThread, application: Application) -> Iterator[Application]:
    """Return a second connection that manages the same MCP server."""
    with GrpcConnection(node.grpc_port) as opened:
        opened.set_up()
        second = Application(opened)
        second.name = application.name
        yield second


def test_mcp_registry_is_among_the_abilities(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as connection:
        connection.open_stream()
        connection.send("ConnectionSetupRequest", {"clientVersion": "t", "labels": {}, "abilityTable": {}})
        assert connection.wait_push("SetupAckRequest").body["abilityTable"]["mcp"] is True


def test_released_version_cannot_be_released_again(application: Application) -> None:
    server_id = application.release()
    shown = application.shown()
    assert (shown["id"], shown["name"], shown["version"]) == (server_id, application.name, "1.0.0")
    assert None not in shown.values()
    assert "packages" not in shown
    given = {"serverSpecification": specification(application.name)}
    assert "already exist" in application.call_refused(409, "ReleaseMcpServer", **given)
    other = {"serverSpecification": specification("other", "2.0.0", id=server_id)}
    assert f"is called `{application.name}`" in application.call_refused(409, "ReleaseMcpServer", **other)
    latest = {"version": "3.0.0", "is_latest": True}
    assert application.release("2.0.0") == application.release("3.0.0", versionDetail=latest) == server_id
    assert application.shown()["version"] == "3.0.0"
    assert {each["version"]: each["is_latest"] for each in application.shown("2.0.0")["allVersions"]} == {
        "1.0.0": False,
        "2.0.0": False,
        "3.0.0": True,
    }


def test_new_version_becomes_default_when_latest(application: Application) -> None:
    application.release("1")
    application.release("2")
    assert application.shown()["version"] == "1"
    assert application.shown("2")["version"] == "2"


def test_concurrent_releases_are_all_stored(application: Application) -> None:
    versions = ["1", "2", "3", "4", "5", "5"]
    wanted = [{"serverSpecification": specification(application.name, version)} for version in versions]
    calls = [application.connection.start("ReleaseMcpServerRequest", each) for each in wanted]
    codes = [application.connection.finish(call).body["errorCode"] for call in calls]
    assert codes[:4] == [0] * 4
    assert sorted(codes[4:]) == [0, 409], "both releases of version 5 run at the same time, so either may win"
    assert sorted(each["version"] for each in application.shown()["allVersions"]) == versions[:5]


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_endpoint_disappears_with_its_connection(application: Application, other: Application, protocol: str) -> None:
    application.release(protocol=protocol)
    assert application.ports() == []
    application.register(80)
    other.register(81, "1.0.0")
    assert application.ports() == other.ports() == [80, 81]
    deregistration = {"type": "deregisterEndpoint", "address": "10.0.0.9"}
    application.call("McpServerEndpoint", **deregistration, port=82)
    assert application.ports() == [80, 81], "port 82 is not registered"
    application.call("McpServerEndpoint", **deregistration, port=80)
    assert application.ports() == [81]
    other.connection.close()
    wait_until(lambda: application.ports() == [], PATIENCE_S, lambda: "the endpoint outlives its connection")


def test_endpoint_is_removed_from_the_version_it_belongs_to(application: Application) -> None:
    application.release("1", "mcp-sse")
    application.register(80)
    application.release("2", "mcp-sse", versionDetail={"version": "2", "is_latest": True})
    assert (application.ports(), application.ports("1")) == ([], [80])
    application.call("McpServerEndpoint", type="deregisterEndpoint", address="10.0.0.9", port=80)
    assert application.ports("1") == []


def test_endpoint_of_an_http_server_registers_at_its_gateway(application: Application) -> None:
    fronts = [{"endpointType": "REF", "endpointData": {"groupName": "g", "serviceName": f"{application.name}-gate"}}]
    application.release(protocol="http", remoteServerConfig={"frontEndpointConfigList": fronts})
    application.register(80)
    shown = application.shown()
    assert ([each["port"] for each in shown["frontendEndpoints"]], shown["backendEndpoints"]) == ([80], [])


def test_invalid_mcp_requests_are_refused_with_a_reason(node: NodeThread, application: Application) -> None:
    assert f"`{application.name}` not found" in application.call_refused(404, "QueryMcpServer")
    assert "mcpName" in application.call_refused(400, "QueryMcpServer", mcpName=" ")
    assert application.call_refused(400, "QueryMcpServer", mcpName="a b").startswith(
        "Param check invalid:Param 'mcpName'"
    )
    assert "serverSpecification" in application.call_refused(400, "ReleaseMcpServer", serverSpecification=None)
    without = specification(application.name, None)
    assert "ersion" in application.call_refused(400, "ReleaseMcpServer", serverSpecification=without)
    endpoint = {"address": "10.0.0.9", "port": 80}
    assert "not found" in application.call_refused(404, "McpServerEndpoint", type="registerEndpoint", **endpoint)
    application.release()
    assert "for version `9`" in application.call_refused(404, "QueryMcpServer", version="9")
    assert "endpoint service" in application.call_refused(404, "McpServerEndpoint", type="registerEndpoint", **endpoint)
    assert "but was other" in application.call_refused(400, "McpServerEndpoint", type="other", **endpoint)
    application.release("2", "mcp-sse", versionDetail={"version": "2", "is_latest": True})
    wrong = {"type": "registerEndpoint", "address": "", "port": 80}
    assert application.call_refused(400, "McpServerEndpoint", **wrong)


def test_grpc_and_http_manage_the_same_mcp_servers(node: NodeThread, application: Application) -> None:
    server_id = application.release("1", "mcp-sse")
    path = "/nacos/v3/admin/ai/mcp"
    assert call_http(node.port, "GET", path, {"mcpName": application.name}).json["data"]["id"] == server_id
    assert call_http(node.port, "DELETE", path, {"mcpName": application.name}).status == 200
    application.call_refused(404, "QueryMcpServer")
