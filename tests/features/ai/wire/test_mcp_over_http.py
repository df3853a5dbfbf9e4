"""The MCP registry for administrators and consoles, and the configurations in which it is stored."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

ADMIN = "/nacos/v3/admin/ai/mcp"
CONSOLE = "/nacos/v3/console/ai/mcp"
TOOLS = {
    "tools": [
        {
            "name": "add",
            "description": "Adds ü.",
            "inputSchema": {"type": "object", "properties": {"a": {"type": "number", "default": None}}},
            "annotations": {"readOnlyHint": True},
        }
    ],
    "toolsMeta": {"add": {"enabled": False}},
}
DIRECT = {"type": "DIRECT", "data": {"address": "10.0.0.7", "port": "8080", "transportProtocol": "https"}}
ELSEWHERE = {"type": "REF", "data": {"namespaceId": "other", "groupName": "g", "serviceName": "s"}}
NOWHERE = {"endpointType": "DIRECT", "endpointData": "a:b"}


def local(name: str, version: str = "1.0.0", **more: Any) -> dict[str, Any]:
    whole = {"name": name, "protocol": "stdio", "description": "counts", "versionDetail": {"version": version}}
    return whole | {"localServerConfig": {"mcpServers": {name: {"command": "npx"}}}, "repository": None} | more


def remote(name: str, version: str = "1.0.0", **config: Any) -> dict[str, Any]:
    whole = {"name": name, "protocol": "mcp-sse", "versionDetail": {"version": version}}
    return whole | {"remoteServerConfig": {"exportPath": "/sse", **config}}


class Registry:
    """The MCP servers of a separate namespace, with one of the two APIs."""

    def __init__(self, port: int, path: str = ADMIN) -> None:
        self.port = port
        self.path = path
        self.namespace = phrases.unique("ns")

    def ask(self, method: str, path: str = "", **parameters: Any) -> HttpAnswer:
        texts = {name: each if isinstance(each, str) else json.dumps(each) for name, each in parameters.items()}
        given = {"namespaceId": self.namespace} | texts
        as_form = method in ("POST", "PUT")
        return call_http(
            self.port, method, self.path + path, None if as_form else given, form=given if as_form else None
        )

    def call(self, method: str, path: str = "", **parameters: Any) -> Any:
        answer = self.ask(method, path, **parameters)
        assert (answer.status, answer.json["code"]) == (200, 0), answer.text
        return answer.json["data"]

    def call_refused(self, status: int, code: int, method: str, path: str = "", **parameters: Any) -> str:
        answer = self.ask(method, path, **parameters)
        assert (answer.status, answer.json["code"]) == (status, code), answer.text
        return str(answer.json["data"])

    def names(self, **parameters: Any) -> list[str]:
        return [each["name"] for each in self.call("GET", "/list", **parameters)["pageItems"]]

    def stored(self, group: str, data_id: str) -> Any:
        """Read a configuration of the registry as a gateway does; return None if it does not exist."""
        query = {"tenant": self.namespace, "group": group, "dataId": data_id}
        answer = call_http(self.port, "GET", phrases.V1_CONFIG, query)
        return answer.json if answer.status == 200 else None

    def instances(self, service: str, group: str = "mcp-endpoints") -> list[tuple[str, int]]:
        query = {"namespaceId": self.namespace, "groupName": group, "serviceName": service}
        hosts = call_http(self.port, "GET", phrases.V1_LIST, query).json["hosts"]
        return [(host["ip"], host["port"]) for host in hosts]


@pytest.fixture
def registry(node: NodeThread) -> Registry:
    return Registry(node.port)


@pytest.mark.parametrize("path", [ADMIN, CONSOLE])
def test_local_mcp_server_is_created_read_and_deleted(node: NodeThread, path: str) -> None:
    registry = Registry(node.port, path)
    server_id = registry.call("POST", serverSpecification=local("a"), toolSpecification=TOOLS)
    shown = registry.call("GET", mcpName="a")
    [version] = shown["allVersions"]
    assert (version["version"], version["is_latest"]) == ("1.0.0", True)
    assert version["release_date"].endswith("Z")
    assert {name: value for name, value in shown.items() if value is not None} == {
        "id": server_id,
        "namespaceId": registry.namespace,
        "name": "a",
        "protocol": "stdio",
        "description": "counts",
        "localServerConfig": {"mcpServers": {"a": {"command": "npx"}}},
        "enabled": True,
        "capabilities": ["TOOL"],
        "version": "1.0.0",
        "versionDetail": version,
        "allVersions": [version],
        "toolSpec": TOOLS,
    }
    assert registry.call("GET", mcpId=server_id) == shown
    assert registry.call("DELETE", mcpName="a") == "ok"
    assert "`a` not found" in registry.call_refused(404, 50000, "GET", mcpName="a")
    assert registry.names() == []


def test_mcp_versions_are_added_replaced_and_deleted(registry: Registry) -> None:
    server_id = registry.call("POST", serverSpecification=local("a"), toolSpecification=TOOLS)

    def versions() -> dict[str, bool]:
        return {each["version"]: each["is_latest"] for each in registry.call("GET", mcpName="a")["allVersions"]}

    assert registry.call("PUT", serverSpecification=local("a", "2.0.0", description="new"), latest="false") == "ok"
    assert versions() == {"1.0.0": True, "2.0.0": False}
    assert registry.call("GET", mcpName="a")["description"] == "counts"
    assert registry.call("GET", mcpName="a", version="2.0.0")["description"] == "new"
    assert registry.call("GET", mcpName="a", version="2.0.0")["toolSpec"] is None
    assert registry.call("PUT", serverSpecification=local("a", "2.0.0", description="newer")) == "ok"
    assert versions() == {"1.0.0": False, "2.0.0": True}
    [entry] = registry.call("GET", "/list")["pageItems"]
    assert (entry["description"], entry["version"], entry["latestPublishedVersion"]) == ("newer", "2.0.0", "2.0.0")
    assert registry.call("PUT", serverSpecification=local("a", "1.0.0"), latest="false") == "ok"
    assert registry.call("GET", mcpName="a", version="1.0.0")["toolSpec"] == TOOLS
    assert registry.call_refused(404, 50001, "GET", mcpName="a", version="3").endswith("for version `3` not found")
    assert registry.call_refused(404, 50001, "DELETE", mcpName="a", version="3")
    assert registry.call("DELETE", mcpName="a", version="2.0.0") == "ok"
    assert versions() == {"1.0.0": True}
    [entry] = registry.call("GET", "/list")["pageItems"]
    assert (entry["id"], entry["description"], entry["version"]) == (server_id, "counts", "1.0.0")
    assert registry.call("DELETE", mcpId=server_id, version="1.0.0") == "ok"
    registry.call_refused(404, 50000, "DELETE", mcpId=server_id)


def test_registry_is_readable_as_configurations(registry: Registry) -> None:
    server_id = registry.call(
        "POST", serverSpecification=remote("a"), toolSpecification=TOOLS, endpointSpecification=DIRECT
    )
    listed = registry.stored("mcp-server-versions", f"{server_id}-mcp-versions.json")
    [version] = listed.pop("versionDetails")
    assert (version["version"], version["is_latest"]) == ("1.0.0", True)
    assert listed == {"id": server_id, "name": "a", "protocol": "mcp-sse", "latestPublishedVersion": "1.0.0"} | {
        "capabilities": ["TOOL"],
        "enabled": True,
    }
    tools_id = f"{server_id}-1.0.0-mcp-tools.json"
    specification = registry.stored("mcp-server", f"{server_id}-1.0.0-mcp-server.json")
    assert specification["toolsDescriptionRef"] == tools_id
    assert specification["remoteServerConfig"]["serviceRef"] == {
        "namespaceId": registry.namespace,
        "groupName": "mcp-endpoints",
        "serviceName": "a::1.0.0",
        "transportProtocol": "https",
    }
    assert registry.stored("mcp-tools", tools_id) == TOOLS
    query = {"namespaceId": registry.namespace, "configTags": "mcpServerName=a", "search": "blur"}
    found = call_http(registry.port, "GET", "/nacos/v3/admin/cs/config/list", query).json["data"]["pageItems"]
    assert [each["groupName"] for each in found] == ["mcp-server-versions"]
    assert registry.call("DELETE", mcpName="a") == "ok"
    assert call_http(registry.port, "GET", "/nacos/v3/admin/cs/config/list", query).json["data"]["totalCount"] == 0
    assert registry.stored("mcp-server", f"{server_id}-1.0.0-mcp-server.json") is None
    assert registry.stored("mcp-tools", tools_id) is None


def test_servers_published_as_configurations_are_listed(registry: Registry) -> None:
    server_id = "6a1b2c3d-0000-4000-8000-000000000001"

    def publish(group: str, data_id: str, content: Any) -> None:
        form = {"tenant": registry.namespace, "group": group, "dataId": data_id, "content": json.dumps(content)}
        assert call_http(registry.port, "POST", phrases.V1_CONFIG, form=form).text == "true"

    versions = {"versionDetails": [{"version": "1"}], "latestPublishedVersion": "1"}
    publish("mcp-server-versions", f"{server_id}-mcp-versions.json", {"id": server_id, "name": "theirs"} | versions)
    assert registry.names() == ["theirs"]
    registry.call_refused(404, 50001, "GET", mcpName="theirs")
    publish("mcp-server", f"{server_id}-1-mcp-server.json", {"name": "theirs", "protocol": "stdio", "version": None})
    assert registry.call("GET", mcpName="theirs")["id"] == server_id
    publish("mcp-server", f"{server_id}-1-mcp-server.json", ["no", "server"])
    assert "tells nothing of an MCP server" in registry.call_refused(500, 30000, "GET", mcpName="theirs")


def test_cloned_configurations_create_the_server(registry: Registry) -> None:
    other = Registry(registry.port)
    namespace = {"namespaceId": other.namespace, "namespaceName": "n"}
    assert call_http(registry.port, "POST", "/nacos/v3/admin/core/namespace", form=namespace).status == 200
    name = "n" * 128
    server_id = registry.call("POST", serverSpecification=local(name), toolSpecification=TOOLS)
    configs = "/nacos/v3/admin/cs/config"
    listed = call_http(registry.port, "GET", f"{configs}/list", {"namespaceId": registry.namespace}).json["data"]
    chosen = json.dumps([{"configId": each["id"]} for each in listed["pageItems"]]).encode()
    path = f"{configs}/clone?namespaceId={other.namespace}"
    assert call_http(registry.port, "POST", path, form=chosen).json["data"]["succCount"] == 3
    shown = other.call("GET", mcpName=name)
    assert (shown["id"], shown["namespaceId"], shown["toolSpec"]) == (server_id, other.namespace, TOOLS)


def test_direct_address_becomes_an_instance_of_its_version(registry: Registry) -> None:
    endpoint = {"protocol": "https", "address": "10.0.0.7", "port": 8080, "path": "/sse"}
    registry.call("POST", serverSpecification=remote("a"), endpointSpecification=DIRECT)
    shown = registry.call("GET", mcpName="a")
    assert (shown["backendEndpoints"], shown["frontendEndpoints"]) == ([endpoint], [])
    assert registry.instances("a::1.0.0") == [("10.0.0.7", 8080)]
    moved = {"type": "DIRECT", "data": {"address": "10.0.0.8", "port": 81}}
    registry.call("PUT", serverSpecification=remote("a"), endpointSpecification=moved)
    assert registry.instances("a::1.0.0") == [("10.0.0.8", 81)], "the new address replaces the old one"
    elsewhere = {"type": "REF", "data": {"groupName": "g", "serviceName": "s"}}
    registry.call("PUT", serverSpecification=remote("a"), endpointSpecification=elsewhere)
    assert registry.instances("a::1.0.0") == []
    query = {"namespaceId": registry.namespace, "groupNameParam": "mcp-endpoints"}
    services = "/nacos/v3/admin/ns/service/list"
    assert call_http(registry.port, "GET", services, query).json["data"]["totalCount"] == 0
    registry.call("PUT", serverSpecification=remote("a", "2"), endpointSpecification=DIRECT)
    assert registry.instances("a::2") == [("10.0.0.7", 8080)]
    theirs = {"type": "REF", "data": {"groupName": "mcp-endpoints", "serviceName": "a::2"}}
    registry.call("POST", serverSpecification=remote("b", "2"), endpointSpecification=theirs)
    registry.call("DELETE", mcpName="b")
    assert registry.instances("a::2") == [("10.0.0.7", 8080)], "deleting a server keeps services that it only refers to"
    registry.call("DELETE", mcpName="a")
    assert call_http(registry.port, "GET", services, query).json["data"]["totalCount"] == 0


def test_endpoints_come_from_services_and_frontend_settings(registry: Registry) -> None:
    for port in (80, 81):
        form = {"namespaceId": registry.namespace, "groupName": "g", "serviceName": "s", "ip": "10.1.1.1", "port": port}
        call_http(registry.port, "POST", phrases.V3_INSTANCE, form=form)
    elsewhere = {"type": "REF", "data": {"namespaceId": registry.namespace, "groupName": "g", "serviceName": "s"}}
    fronts = [
        {"endpointType": "DIRECT", "endpointData": "gateway.example:8443", "protocol": "https", "path": "/a"},
        {"endpointType": "DIRECT", "endpointData": "gateway.example", "protocol": "http", "headers": [{"name": "h"}]},
        {"endpointType": "REF", "endpointData": {"groupName": "g", "serviceName": "s"}, "path": "/b"},
        {"endpointType": "BACKEND"},
    ]
    specification = remote("a", frontEndpointConfigList=fronts)
    registry.call("POST", serverSpecification=specification, endpointSpecification=elsewhere)
    shown = registry.call("GET", mcpName="a")
    backends = [{"address": "10.1.1.1", "port": port, "path": "/sse"} for port in (80, 81)]
    assert shown["backendEndpoints"] == backends
    assert shown["frontendEndpoints"] == [
        {"protocol": "https", "address": "gateway.example", "port": 8443, "path": "/a"},
        {"protocol": "http", "address": "gateway.example", "port": 80, "headers": [{"name": "h"}]},
        *({"address": "10.1.1.1", "port": port, "path": "/b"} for port in (80, 81)),
        *backends,
    ]


def test_mcp_servers_are_listed_by_name_and_page(registry: Registry) -> None:
    for name in ("orders-b", "users", "orders-a", "io.github.x/tool"):
        registry.call("POST", serverSpecification=local(name))
    assert registry.names() == ["io.github.x/tool", "orders-a", "orders-b", "users"]
    assert registry.names(search="blur") == registry.names()
    assert registry.names(mcpName="orders-", search="blur") == ["orders-a", "orders-b"]
    assert registry.names(mcpName="orders-") == []
    assert registry.names(mcpName="users", search="accurate") == ["users"]
    page = registry.call("GET", "/list", pageNo="2", pageSize="3")
    assert (page["totalCount"], page["pageNumber"], page["pagesAvailable"]) == (4, 2, 2)
    assert [each["name"] for each in page["pageItems"]] == ["users"]
    assert registry.call_refused(400, 20002, "GET", "/list", search="exact")
    assert registry.call_refused(400, 20002, "GET", "/list", pageNo="0")
    registry.namespace = phrases.unique("other")
    assert registry.names() == []


@pytest.mark.parametrize(
    ("status", "code", "words", "parameters"),
    [
        (400, 10000, "serverSpecification", {}),
        (400, 20002, "Can't be parsed", {"serverSpecification": "{"}),
        (400, 20002, "Can't be parsed", {"serverSpecification": '{"name": 1}'}),
        (400, 10000, "serverSpecification.name", {"serverSpecification": {"protocol": "stdio"}}),
        (400, 20002, "Version must be specified", {"serverSpecification": {"name": "a", "protocol": "stdio"}}),
        (400, 20002, "version", {"serverSpecification": local("a", "1+2")}),
        (400, 20002, "uuid", {"serverSpecification": local("a", id="first")}),
        (400, 20002, "toolSpecification", {"serverSpecification": local("a"), "toolSpecification": "[]"}),
        (400, 10000, "endpointSpecification", {"serverSpecification": remote("a")}),
        (400, 10000, "address", {"serverSpecification": remote("a"), "endpointSpecification": {"type": "DIRECT"}}),
        (400, 10000, "serviceName", {"serverSpecification": remote("a"), "endpointSpecification": {"type": "REF"}}),
        (400, 20002, "namespace 'other'", {"serverSpecification": remote("a"), "endpointSpecification": ELSEWHERE}),
        (400, 20002, "no address", {"serverSpecification": remote("a", frontEndpointConfigList=[NOWHERE])}),
    ],
)
def test_invalid_server_specifications_are_refused(
    registry: Registry, status: int, code: int, words: str, parameters: dict[str, Any]
) -> None:
    assert words in registry.call_refused(status, code, "POST", **parameters)
    assert registry.names() == []


def test_server_names_and_ids_are_unique(registry: Registry) -> None:
    mine = "6a1b2c3d-0000-4000-8000-000000000002"
    assert registry.call("POST", serverSpecification=local("a", id=mine)) == mine
    assert "`a` has existed" in registry.call_refused(409, 20005, "POST", serverSpecification=local("a"))
    assert "id" in registry.call_refused(409, 20005, "POST", serverSpecification=local("b", id=mine))
    second = registry.call("POST", serverSpecification=local("b"))
    assert "`a`" in registry.call_refused(409, 20005, "PUT", serverSpecification=local("a", id=second))
    assert registry.call("PUT", serverSpecification=local("c", id=second)) == "ok"
    assert registry.names() == ["a", "c"]
    assert registry.call("POST", serverSpecification=local("b")) not in (mine, second)
    registry.call_refused(404, 50000, "PUT", serverSpecification=local("d"))
    answer = registry.ask("GET", mcpName="no name")
    assert (answer.status, answer.json["data"]) == (
        400,
        "Param 'mcpName' is illegal, illegal characters should not appear in the param.",
    )
    assert "at lease one" in registry.call_refused(400, 10000, "GET")


def write_back(registry: Registry, shown: dict[str, Any], tools: list[dict[str, Any]]) -> None:
    """Store the tools of a server as nacos-mcp-router does: with the whole answer as the specification."""
    remote_config = shown["remoteServerConfig"]
    endpoint = {"type": "REF", "data": remote_config["serviceRef"]} if remote_config else {}
    specification = {name: value for name, value in shown.items() if name != "backendEndpoints"}
    tool_specification = (shown["toolSpec"] or {}) | {"tools": tools}
    registry.call(
        "PUT", serverSpecification=specification, toolSpecification=tool_specification, endpointSpecification=endpoint
    )


@pytest.mark.parametrize("specification", [remote("a"), local("a")])
def test_writing_back_tools_changes_nothing_else(registry: Registry, specification: dict[str, Any]) -> None:
    server_id = registry.call(
        "POST", serverSpecification=specification, toolSpecification=TOOLS, endpointSpecification=DIRECT
    )
    before = registry.call("GET", mcpName="a")
    tools = [{"name": "subtract", "description": None, "inputSchema": {}}]
    write_back(registry, before, tools)
    after = registry.call("GET", mcpName="a")
    dates = {name: after[name] for name in ("versionDetail", "allVersions")}
    assert after == before | dates | {"toolSpec": TOOLS | {"tools": tools}}
    stored = registry.stored("mcp-server", f"{server_id}-1.0.0-mcp-server.json")
    assert not stored.keys() & {"toolSpec", "allVersions", "frontendEndpoints", "namespaceId"}
    registry.call("DELETE", mcpName="a")
    assert registry.instances("a::1.0.0") == [], "the address ends with its version"


def test_absent_fields_are_null(registry: Registry) -> None:
    bare = {"name": "a", "protocol": "stdio", "version": "1"}
    registry.call("POST", serverSpecification=bare, toolSpecification={"tools": [{"name": "t"}]})
    shown = registry.call("GET", mcpName="a")
    assert [shown[name] for name in ("remoteServerConfig", "description", "backendEndpoints")] == [None] * 3
    assert shown["toolSpec"] == {"tools": [{"name": "t", "description": None, "inputSchema": None}]}
    assert registry.call("GET", "/list")["pageItems"][0]["description"] is None
    registry.call("POST", serverSpecification=remote("b", exportPath=None), endpointSpecification=DIRECT)
    assert registry.call("GET", mcpName="b")["remoteServerConfig"]["exportPath"] is None


def test_update_keeps_omitted_fields_and_removes_null_ones(registry: Registry) -> None:
    tools = TOOLS | {"securitySchemes": [{"id": "key", "type": "apiKey"}]}
    whole = remote("a", frontEndpointConfigList=[{"endpointType": "BACKEND"}]) | {"enabled": False, "description": "d"}
    registry.call("POST", serverSpecification=whole, toolSpecification=tools, endpointSpecification=DIRECT)
    before = registry.call("GET", mcpName="a")

    def update(fields: dict[str, Any], **more: Any) -> Any:
        endpoint = {"type": "DIRECT", "data": {"address": "10.0.0.7", "port": 8080}}
        specification = {"name": "a", "version": "1.0.0"} | fields
        registry.call("PUT", serverSpecification=specification, endpointSpecification=endpoint, **more)
        return registry.call("GET", mcpName="a") | {name: before[name] for name in ("versionDetail", "allVersions")}

    assert update({}) == before
    assert update({"remoteServerConfig": {}}, toolSpecification="null") == before
    assert update({}, toolSpecification={"tools": []})["toolSpec"] == tools | {"tools": []}
    shown = update({"description": None}, toolSpecification={"tools": None, "securitySchemes": None})
    assert shown == before | {"description": None, "toolSpec": None, "capabilities": []}
    shown = update(local("a"))
    assert (shown["remoteServerConfig"], shown["enabled"], registry.instances("a::1.0.0")) == (None, False, [])


def test_update_keeps_the_health_check_of_the_address(registry: Registry) -> None:
    registry.call("POST", serverSpecification=remote("a"), endpointSpecification=DIRECT)
    service = {"namespaceId": registry.namespace, "groupName": "mcp-endpoints", "serviceName": "a::1.0.0"}
    check = {"clusterName": "DEFAULT", "checkPort": 1, "useInstancePort4Check": "true"}
    form = service | check | {"healthChecker": '{"type":"TCP"}'}
    assert call_http(registry.port, "PUT", "/nacos/v3/admin/ns/cluster", form=form).status == 200
    registry.call("PUT", serverSpecification=remote("a"), endpointSpecification=DIRECT)
    clusters = call_http(registry.port, "GET", "/nacos/v3/admin/ns/service", service).json["data"]["clusterMap"]
    assert clusters["DEFAULT"]["healthChecker"] == {"type": "TCP"}


def test_new_server_with_a_former_name_leaves_the_old_address(registry: Registry) -> None:
    server_id = registry.call("POST", serverSpecification=remote("a"), endpointSpecification=DIRECT)
    registry.call("PUT", serverSpecification=local("renamed", "2", id=server_id))
    other = {"type": "DIRECT", "data": {"address": "10.0.0.8", "port": 81}}
    text = registry.call_refused(409, 20005, "POST", serverSpecification=remote("a"), endpointSpecification=other)
    assert "10.0.0.7:8080" in text
    registry.call("POST", serverSpecification=local("a"))
    registry.call("DELETE", mcpName="a")
    assert registry.call("GET", mcpName="renamed", version="1.0.0")["backendEndpoints"][0]["address"] == "10.0.0.7"


def test_update_changes_only_the_server_that_it_names(registry: Registry) -> None:
    first, second = (registry.call("POST", serverSpecification=local(name)) for name in "ab")
    changed = local("b", description="changed")
    assert "renamed" in registry.call_refused(409, 20005, "PUT", mcpId=first, serverSpecification=changed)
    assert "mcpId" in registry.call_refused(
        400, 20002, "PUT", mcpId=first, serverSpecification=changed | {"id": second}
    )
    elsewhere = Registry(registry.port)
    elsewhere.call_refused(404, 50000, "PUT", serverSpecification=changed | {"id": second})
    elsewhere.call_refused(404, 50000, "DELETE", mcpId=second)
    shown = registry.call("GET", mcpName="b")
    assert shown["description"] == "counts"
    text = registry.call_refused(400, 20002, "POST", namespaceId="", serverSpecification=shown)
    assert f"namespaceId={registry.namespace}" in text, "it must not go to the default namespace"
    elsewhere.call("POST", namespaceId="", tenant=elsewhere.namespace, serverSpecification=shown)
    assert elsewhere.names() == ["b"]


def test_address_stays_while_any_version_refers_to_it(registry: Registry) -> None:
    """The console adds a version with the reference of the previous one."""
    registry.call("POST", serverSpecification=remote("a", "1"), endpointSpecification=DIRECT)
    same = {"type": "REF", "data": registry.call("GET", mcpName="a")["remoteServerConfig"]["serviceRef"]}
    for version in "23":
        registry.call("PUT", serverSpecification=remote("a", version), endpointSpecification=same)
    registry.call("DELETE", mcpName="a", version="1")
    assert registry.call("GET", mcpName="a")["backendEndpoints"][0]["address"] == "10.0.0.7"
    registry.call("DELETE", mcpName="a")
    assert registry.instances("a::1") == []
