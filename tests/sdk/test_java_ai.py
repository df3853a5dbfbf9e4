"""The AI registry with the Java client 3.3 and the maintainer client 3.2: with authentication, on one node and three.

The maintainer talks to the first member, and the application to the last one. Each sees the effects of the other.
"""

import base64
import contextlib
import io
import itertools
import json
import re
import time
import zipfile
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from harness import Client, ClientError, ClientKind, unique
from java_objects import (
    CLIENT,
    MAINTAINER,
    NACOS,
    JavaObject,
    Site,
    assert_all_called,
    listener,
    names_with,
    open_jvm,
    open_site,
    outcomes,
)
from scenarios import wait_until
from support import ai_samples
from support.patience import PATIENCE_S
from support.wire.client import call_http

PUBLIC = "public"
KINDS = ("McpServer", "AgentCard", "Prompt", "Skill", "AgentSpec")
QUICK = {f"nacosAi{kind}CacheUpdateInterval": "200" for kind in KINDS}
CLIENT_PARTS = ("Mcp", "A2a", "AgentDiscovery", "Agent", "Prompt", "Skill", "AgentSpec")
MAINTAINER_PARTS = ("Ai", "Mcp", "A2a", "Prompt", "Skill", "AgentSpec", "Pipeline")
TOOLS = {"tools": [{"name": "t", "description": "d", "inputSchema": {"type": ["object", "null"]}}]}

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(600)]  # the first test builds the programs


class Registry:
    """Creates the services of both SDKs."""

    def __init__(self, site: Site, jvms: dict[str, Client]) -> None:
        self.site, self.jvms = site, jvms
        self.services: list[JavaObject] = []

    def service(self, at: int = -1, **properties: str) -> JavaObject:
        factory = JavaObject(self.jvms["client"], f"{NACOS}.api.ai.AiFactory")
        self.services.append(factory.object_of("createAiService", self.site.properties(at, **QUICK | properties)))
        try:  # the client can cancel its first call for agents, as the manual says
            self.services[-1].object_of("agent").getAgentCard("absent")
        except ClientError as error:
            if not re.search("not found|cancelled by lifecycle change", str(error)):
                raise
        return self.services[-1]

    def client(self, part: str, at: int = -1, **properties: str) -> JavaObject:
        return self.service(at, **properties).object_of(part)

    def maintainer(self, part: str = "", at: int = 0) -> JavaObject:
        """Return a part, or else the whole service, which has the methods for MCP servers and agent cards too."""
        factory = JavaObject(self.jvms["maintainer"], f"{NACOS}.maintainer.client.ai.AiMaintainerFactory")
        whole = factory.object_of("createAiMaintainerService", self.site.properties(at))
        return whole.object_of(part) if part else whole


@pytest.fixture(scope="module")
def jvms(
    command_of: Callable[[ClientKind], list[str]], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[dict[str, Client]]:
    with contextlib.ExitStack() as stack:
        yield {
            sdk: stack.enter_context(open_jvm(kind, command_of(kind), tmp_path_factory.mktemp(kind.name)))
            for sdk, kind in (("client", CLIENT), ("maintainer", MAINTAINER))
        }


@pytest.fixture(scope="module", params=[1, 3])
def shared(
    request: pytest.FixtureRequest, jvms: dict[str, Client], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Registry]:
    for jvm in jvms.values():
        jvm.call("forget")
    with open_site(tmp_path_factory.mktemp("site"), request.param) as site:
        yield Registry(site, jvms)


@pytest.fixture
def ai(shared: Registry) -> Iterator[Registry]:
    yield shared
    while shared.services:
        shared.services.pop().shutdown()


def refused(words: str, method: Callable[..., Any], *arguments: Any) -> None:
    with pytest.raises(ClientError, match=words):
        method(*arguments)


def becomes(read: Callable[[], object], expected: object) -> None:
    """Wait for endpoints, which reach the other members after the response."""
    wait_until(lambda: read() == expected, PATIENCE_S, f"it becomes {expected}")


def items(page: dict[str, Any], field: str = "name") -> list[Any]:
    assert page["totalCount"] == len(page["pageItems"])
    return [each[field] for each in page["pageItems"]]


# MCP servers


def mcp_server(name: str, version: str) -> dict[str, Any]:
    whole = {"name": name, "protocol": "mcp-sse", "versionDetail": {"version": version}, "description": version}
    return whole | {"remoteServerConfig": {"exportPath": "/sse"}}


@pytest.mark.parametrize("transport", ["grpc", "http", "auto"])
def test_mcp_server_is_released_served_and_followed(ai: Registry, transport: str) -> None:
    provider, consumer = (ai.client("mcp", at, nacosAiTransportMode=transport) for at in (1, -1))
    name, heard = unique("tools"), listener(consumer.jvm, "mcpServer")
    assert consumer.subscribeMcpServer(name, None, heard) is None
    resources = {"resources": [{"uri": "file:///a", "name": "a"}]}
    server_id = provider.releaseMcpServer(mcp_server(name, "1.0.0"), TOOLS, resources, None)
    heard.wait_heard(lambda event: event["mcpId"] == server_id)
    found = consumer.getMcpServer(name)
    assert found["toolSpec"]["tools"][0].items() >= TOOLS["tools"][0].items()
    assert (found["id"], found["resourceSpec"]["resources"]) == (server_id, resources["resources"])

    def ports(server: dict[str, Any]) -> list[int]:
        return [each["port"] for each in server["backendEndpoints"] or ()]

    provider.registerMcpServerEndpoint(name, "127.0.0.1", 7001, "1.0.0")
    heard.wait_heard(lambda event: ports(event["mcpServerDetailInfo"]) == [7001])
    since = time.monotonic()
    provider.deregisterMcpServerEndpoint(name, "127.0.0.1", 7001)
    heard.wait_heard(lambda event: ports(event["mcpServerDetailInfo"]) == [], since)
    consumer.unsubscribeMcpServer(name, None, heard)

    assert provider.releaseMcpServer(mcp_server(name, "2.0.0"), TOOLS, None, None, True) == server_id
    assert consumer.getMcpServer(name)["version"] == "1.0.0", "the new version is a draft"
    assert ai.site.get("admin/ai/mcp/version", mcpName=name, version="2.0.0")["status"] == "draft"


def test_mcp_server_is_maintained(ai: Registry) -> None:
    admin, client, name = ai.maintainer("mcp"), ai.client("mcp"), unique("tools")
    direct = {"type": "DIRECT", "data": {"address": "127.0.0.1", "port": "7002"}}
    server_id = admin.createMcpServer(PUBLIC, name, mcp_server(name, "1"), TOOLS, direct)
    assert [each["port"] for each in client.getMcpServer(name)["backendEndpoints"]] == [7002]
    assert admin.updateMcpServer(PUBLIC, name, True, mcp_server(name, "2"), TOOLS, direct, False)
    assert [client.getMcpServer(name, each)["description"] for each in (None, "1")] == ["2", "1"]
    assert admin.getMcpServerDetail(PUBLIC, None, server_id, "1")["name"] == name
    assert items(admin.listMcpServer(PUBLIC, name, 1, 10)) == items(admin.searchMcpServer(name[2:])) == [name]
    local, remote = unique("local"), unique("remote")
    assert admin.createLocalMcpServer(local, "1", "started by its user", {"command": "run"}, TOOLS)
    assert admin.createRemoteMcpServer(remote, "1", "mcp-sse", direct)
    assert client.getMcpServer(local)["localServerConfig"] == {"command": "run"}
    assert [each["port"] for each in client.getMcpServer(remote)["backendEndpoints"]] == [7002]
    assert admin.deleteMcpServer(PUBLIC, name, None, "2")
    assert client.getMcpServer(name)["version"] == "1"
    assert admin.deleteMcpServer(name)
    refused("not found", client.getMcpServer, name)


def test_mcp_overloads_create_the_requested_servers(ai: Registry) -> None:
    admin, reader = ai.maintainer(), ai.maintainer(at=-1)
    direct = {"type": "DIRECT", "data": {"address": "127.0.0.1", "port": "7002"}}
    sse, path = "mcp-sse", {"exportPath": "/sse"}

    def spec(name: str, protocol: str = sse) -> dict[str, Any]:
        return (
            mcp_server(name, "1")
            if protocol == sse
            else mcp_server(name, "1") | {"protocol": protocol, "remoteServerConfig": None}
        )

    cases: list[tuple[Callable[[str], str], str, bool, bool]] = [  # protocol, has a description, has tools
        (lambda name: admin.createLocalMcpServer(name, "1"), "stdio", False, False),
        (lambda name: admin.createLocalMcpServer(name, "1", "1"), "stdio", True, False),
        (lambda name: admin.createLocalMcpServer(name, "1", "1", TOOLS), "stdio", True, True),
        (lambda name: admin.createLocalMcpServer(name, spec(name, "stdio"), TOOLS), "stdio", True, True),
        (lambda name: admin.createRemoteMcpServer(name, "1", sse, path, direct), sse, False, False),
        (lambda name: admin.createRemoteMcpServer(name, "1", "1", sse, path, direct), sse, True, False),
        (lambda name: admin.createRemoteMcpServer(name, "1", "1", sse, path, direct, TOOLS), sse, True, True),
        (lambda name: admin.createRemoteMcpServer(name, spec(name), direct), sse, True, False),
        (lambda name: admin.createRemoteMcpServer(name, spec(name), TOOLS, direct), sse, True, True),
        (lambda name: admin.createMcpServer(name, spec(name), TOOLS, direct), sse, True, True),
        (lambda name: admin.createMcpServer(PUBLIC, name, spec(name), TOOLS, direct), sse, True, True),
    ]
    for create, protocol, has_description, has_tools in cases:
        server_id = create(name := unique("short"))
        found = reader.getMcpServerDetail(name)
        assert (found["id"], found["protocol"], found["version"]) == (server_id, protocol, "1")
        assert (found["description"] == "1", bool((found["toolSpec"] or {}).get("tools"))) == (
            has_description,
            has_tools,
        )
        endpoints = [(each["port"], each["path"]) for each in found["backendEndpoints"] or ()]
        assert endpoints == ([(7002, "/sse")] if protocol == sse else [])


def test_mcp_overloads_update_read_and_list(ai: Registry) -> None:
    admin, reader, name = ai.maintainer(), ai.maintainer(at=-1), unique("short")
    direct = {"type": "DIRECT", "data": {"address": "127.0.0.1", "port": "7002"}}
    assert admin.createMcpServer(name, mcp_server(name, "1"), TOOLS, direct)
    for version, before, after, latest in (
        ("2", (name,), (), "2"),
        ("3", (name, False), (), "2"),
        ("4", (PUBLIC, name, True), (), "4"),
        ("5", (PUBLIC, name, False), (True,), "4"),
    ):
        assert admin.updateMcpServer(*before, mcp_server(name, version), TOOLS, direct, *after)
        assert reader.getMcpServerDetail(name)["version"] == latest
        for given in ((name,), (PUBLIC, name), (PUBLIC, name, None)):
            assert reader.getMcpServerDetail(*given, version)["description"] == version
    assert name in items(reader.listMcpServer()) == items(reader.listMcpServer(1, 100))
    for place in ((), (PUBLIC,)):
        assert items(reader.listMcpServer(*place, name, 1, 10)) == [name]
        assert items(reader.searchMcpServer(*place, name[2:], 1, 10)) == [name]
    assert admin.deleteMcpServer(PUBLIC, name, None, None)
    assert name not in items(reader.listMcpServer())


# agent cards


def card(name: str, version: str) -> dict[str, Any]:
    whole = {"name": name, "version": version, "description": version, "protocolVersion": "0.3.0"}
    return whole | {"url": "http://127.0.0.1:7000/a2a", "preferredTransport": "JSONRPC"}


def test_agent_card_is_released_served_and_followed(ai: Registry) -> None:
    provider, consumer, name = ai.client("agent", 1), ai.client("agent"), unique("agent")
    heard = listener(consumer.jvm, "agentCard")
    assert consumer.subscribeAgentCard(name, heard) is None
    provider.releaseAgentCard(card(name, "1.0.0"))
    heard.wait_heard(lambda event: event["agentCard"]["version"] == "1.0.0")

    def urls() -> list[str]:
        return sorted(each["url"] for each in consumer.getAgentCard(name, "1.0.0")["supportedInterfaces"])

    provider.registerAgentEndpoint(name, "1.0.0", "127.0.0.1", 7001, "JSONRPC", "/rpc", True)
    heard.wait_heard(lambda event: event["agentCard"]["url"] == "https://127.0.0.1:7001/rpc")
    assert consumer.getAgentCard(name, "1.0.0", "URL")["url"] == "http://127.0.0.1:7000/a2a"
    provider.deregisterAgentEndpoint(name, "1.0.0", "127.0.0.1", 7001)
    becomes(urls, ["http://127.0.0.1:7000/a2a"])
    provider.registerAgentEndpoint(name, [{"address": "127.0.0.1", "port": at, "version": "1.0.0"} for at in (71, 72)])
    becomes(urls, ["http://127.0.0.1:71", "http://127.0.0.1:72"])

    interface = {"url": "http://127.0.0.1:7003", "protocolBinding": "GRPC", "protocolVersion": "1.0"}
    provider.releaseAgentCard({"name": name, "version": "2.0.0", "supportedInterfaces": [interface]}, "URL", True)
    heard.wait_heard(lambda event: event["agentCard"]["preferredTransport"] == "GRPC")
    consumer.unsubscribeAgentCard(name, heard)
    ai.services[0].shutdown()
    becomes(urls, ["http://127.0.0.1:7000/a2a"])


def test_published_formats_are_decoded(ai: Registry) -> None:
    agent, flat, remote, local = unique("agent"), unique("flat"), unique("remote"), unique("local")
    old_form = {"securityRequirements": ai_samples.SECURITY}
    for path, parameter, document in (
        ("a2a", "agentCard", ai_samples.SECURE_CARD | old_form | {"name": flat, "skills": [{"id": "a", **old_form}]}),
        ("a2a", "agentCard", ai_samples.SECURE_CARD | {"name": agent}),
        ("mcp", "serverSpecification", ai_samples.REMOTE_SERVER | {"name": remote}),
        ("mcp", "serverSpecification", ai_samples.LOCAL_SERVER | {"name": local}),
    ):
        form, login = {parameter: json.dumps(document)}, {"accessToken": ai.site.accounts.token}
        assert call_http(ai.site.nodes[0].port, "POST", f"/nacos/v3/admin/ai/{path}", None, form, login).status == 200
    for reader, name in itertools.product((ai.client("agent"), ai.maintainer("a2a")), (agent, flat)):
        found = reader.getAgentCard(name)
        assert (found["url"], found["security"]) == (ai_samples.OLD_INTERFACE["url"], ai_samples.SECURITY)
    servers = ai.client("mcp")
    assert servers.getMcpServer(remote)["backendEndpoints"][0].items() >= ai_samples.ADDRESS.items()
    assert servers.getMcpServer(local)["localServerConfig"] == {"mcpServers": {local: ai_samples.COMMAND}}


def test_agent_card_is_maintained(ai: Registry) -> None:
    admin, client, name = ai.maintainer("a2a"), ai.client("agent"), unique("agent")
    assert admin.registerAgent(card(name, "1.0.0"))
    refused("exist", admin.registerAgent, card(name, "1.0.0"))
    assert admin.updateAgentCard(card(name, "2.0.0"), PUBLIC, False)
    assert client.getAgentCard(name)["version"] == "1.0.0"
    assert admin.updateAgentCard(card(name, "3.0.0"), PUBLIC, True)
    assert client.getAgentCard(name)["version"] == admin.getAgentCard(name)["version"] == "3.0.0"
    assert admin.deleteAgent(name, PUBLIC, "2.0.0")
    versions = [(each["version"], each["latest"]) for each in admin.listAllVersionOfAgent(name)]
    assert versions == [("1.0.0", False), ("3.0.0", True)]
    assert items(admin.searchAgentCardsByName(name[2:])) == items(admin.listAgentCards(PUBLIC, name, 1, 10)) == [name]
    assert name in items(admin.listAgentCards())
    assert admin.deleteAgent(name)
    refused("not found", client.getAgentCard, name)


@pytest.mark.parametrize("more", [(), ("SERVICE",)])
def test_agent_card_overloads(ai: Registry, more: tuple[str, ...]) -> None:
    admin, reader, name = ai.maintainer(), ai.maintainer(at=-1), unique("short")
    assert admin.registerAgent(card(name, "1.0.0"), PUBLIC, *more)
    assert reader.getAgentCard(name, PUBLIC)["registrationType"] == (*more, "URL")[0]
    for version, rest in (("2.0.0", ()), ("3.0.0", (PUBLIC,)), ("4.0.0", (PUBLIC, True, "URL"))):
        assert admin.updateAgentCard(card(name, version), *rest)
        assert reader.getAgentCard(name, PUBLIC, "URL").items() >= card(name, version).items()
    assert reader.getAgentCard(name, PUBLIC, "URL", "2.0.0")["description"] == "2.0.0"
    assert admin.deleteAgent(name, PUBLIC, "2.0.0")
    assert [each["version"] for each in reader.listAllVersionOfAgent(name, PUBLIC)] == ["1.0.0", "3.0.0", "4.0.0"]
    assert items(reader.listAgentCards(PUBLIC, name, 1, 10)) == [name]
    for place in ((), (PUBLIC,)):
        assert items(reader.searchAgentCardsByName(*place, name[2:], 1, 10)) == [name]
        assert name in items(reader.listAgentCards(*place, 1, 100))
    assert admin.deleteAgent(name, PUBLIC)
    assert name not in items(reader.listAgentCards())


# prompts


@pytest.mark.parametrize("transport", ["grpc", "http"])
def test_prompt_is_maintained_served_and_followed(ai: Registry, transport: str) -> None:
    admin, client, key = ai.maintainer("prompt"), ai.client("prompt", nacosAiTransportMode=transport), unique("prompt")
    heard = listener(client.jvm, "prompt")
    client.subscribePrompt(key, None, None, heard)
    variables = [{"name": "who", "defaultValue": "you", "description": "whom to greet"}]
    assert admin.publishPrompt(PUBLIC, key, "1.0.0", "Hi {{who}} ü", "first", "greets", "a,b", json.dumps(variables))
    heard.wait_heard(lambda event: (event["prompt"] or {}).get("variables") == variables)
    assert admin.publishPrompt(key, "1.1.0", "Hello", "second")
    heard.wait_heard(lambda event: (event["prompt"] or {}).get("template") == "Hello")
    client.unsubscribePrompt(key, None, None, heard)
    assert admin.bindLabel(PUBLIC, key, "stable", "1.0.0")
    assert client.getPromptByLabel(key, "stable") == client.getPromptByVersion(key, "1.0.0") != client.getPrompt(key)
    detail = admin.queryPromptDetail(PUBLIC, key, None, "stable")
    assert (detail["template"], detail["commitMsg"], detail["srcUser"]) == ("Hi {{who}} ü", "first", "app")
    assert admin.unbindLabel(PUBLIC, key, "stable")
    assert admin.updatePromptMetadata(PUBLIC, key, "welcomes", "c")
    meta = admin.getPromptMeta(key)
    assert (meta["description"], meta["bizTags"], meta["labels"]) == ("welcomes", ["c"], {"latest": "1.1.0"})
    assert sorted(items(admin.listPromptVersions(key, 1, 10), "version")) == ["1.0.0", "1.1.0"]
    assert items(admin.listPrompts(key, 1, 10), "promptKey") == [key]
    assert admin.deletePrompt(key)
    refused("not found", client.getPrompt, key)


def test_prompt_overloads(ai: Registry) -> None:
    admin, reader = ai.maintainer("prompt"), ai.maintainer("prompt", at=-1)
    for tags in ((), ("a",)):
        key = unique("short")
        assert admin.publishPrompt(PUBLIC, key, "1.0.0", "Hi", "first", "greets", *tags)
        assert reader.queryPromptDetail(PUBLIC, key, "1.0.0", None)["template"] == "Hi"
        assert reader.getPromptMeta(PUBLIC, key)["description"] == "greets"
        assert admin.updatePromptMetadata(PUBLIC, key, "welcomes")
        meta = reader.getPromptMeta(PUBLIC, key)
        assert (meta["description"], meta["bizTags"]) == ("welcomes", list(tags))
        assert items(reader.listPromptVersions(PUBLIC, key, 1, 10), "version") == ["1.0.0"]
        assert items(reader.listPrompts(PUBLIC, key, "accurate", None, 1, 10), "promptKey") == [key]
        assert items(reader.listPrompts(PUBLIC, key, "accurate", "a", 1, 10), "promptKey") == [key] * len(tags)
        assert admin.deletePrompt(PUBLIC, key)
        assert items(reader.listPrompts(key, 1, 10)) == []


# skills and agent specs


def zipped(files: dict[str, bytes]) -> str:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for path, content in files.items():
            archive.writestr(path, content)
    return base64.b64encode(buffer.getvalue()).decode()


def unzipped(encoded: str) -> dict[str, bytes]:
    with zipfile.ZipFile(io.BytesIO(base64.b64decode(encoded))) as archive:
        return {path: archive.read(path) for path in archive.namelist()}


def skill_text(name: str, text: str) -> str:
    return f"---\nname: {name}\ndescription: helps\n---\n{text}\n"


def test_skill_is_maintained_served_and_followed(ai: Registry) -> None:
    admin, client, stranger = ai.maintainer("skill"), ai.client("skill"), ai.client("skill", user="other")
    name, heard = unique("skill"), listener(client.jvm, "skill")
    files = {f"{name}/SKILL.md": skill_text(name, "one").encode(), f"{name}/assets/a.png": b"\x89PNG\xff\x00"}
    assert admin.uploadSkillFromZip(zipped(files)) == name
    refused("not found|404", client.downloadSkillZip, name)
    first = admin.submit(PUBLIC, name, None)
    assert admin.publish(PUBLIC, name, first, True)
    assert unzipped(client.downloadSkillZip(name)) == unzipped(client.subscribeSkill(name, None, None, heard)) == files

    assert admin.createDraft(PUBLIC, name, first, "2.0.0") == "2.0.0"
    changed = admin.getSkillVersionDetail(name, "2.0.0") | {"skillMd": skill_text(name, "two")}
    assert admin.updateDraft(PUBLIC, json.dumps(changed), None)
    assert admin.forcePublish(PUBLIC, name, "2.0.0", True)
    heard.wait_heard(lambda event: event["resolvedVersion"] == "2.0.0")
    client.unsubscribeSkill(name, None, None, heard)
    assert unzipped(client.downloadSkillZip(name)) == files | {f"{name}/SKILL.md": changed["skillMd"].encode()}
    assert admin.updateLabels(PUBLIC, name, json.dumps({"stable": first}))
    assert unzipped(client.downloadSkillZipByLabel(name, "stable")) == files

    refused("not found|404", stranger.downloadSkillZipByVersion, name, first)
    assert admin.updateScope(PUBLIC, name, "PUBLIC")
    assert unzipped(stranger.downloadSkillZipByVersion(name, first)) == files
    assert admin.changeOnlineStatus(PUBLIC, name, None, "2.0.0", False)
    assert unzipped(client.downloadSkillZip(name)) == files
    assert admin.updateBizTags(PUBLIC, name, '["a"]')
    assert admin.createDraft(PUBLIC, name, first) == admin.getSkillMeta(name)["editingVersion"]
    assert admin.deleteDraft(PUBLIC, name)
    meta = admin.getSkillMeta(name)
    assert {each["version"]: each["status"] for each in meta["versions"]} == {first: "online", "2.0.0": "offline"}
    assert (json.loads(meta["bizTags"]), items(admin.listSkills(name, 1, 10))) == (["a"], [name])
    assert admin.deleteSkill(name)
    refused("not found|404", client.downloadSkillZip, name)

    new = {"name": name, "description": "helps", "skillMd": skill_text(name, "new")}
    assert admin.getSkillVersionDetail(name, admin.createDraft(PUBLIC, json.dumps(new))).items() >= new.items()


def test_agent_spec_is_maintained_served_and_followed(ai: Registry) -> None:
    admin, client, name = ai.maintainer("agentSpec"), ai.client("agentSpec"), unique("spec")
    manifest = {"description": "builds", "worker": {"suggested_name": name}}
    files = {"manifest.json": json.dumps(manifest).encode(), "config/SOUL.md": b"kind"}
    assert admin.uploadAgentSpecFromZip(zipped(files)) == name
    assert client.loadAgentSpec(name) is None
    first = admin.submit(PUBLIC, name, None)
    assert admin.publish(PUBLIC, name, first, True)
    heard = listener(client.jvm, "agentSpec")
    found = client.subscribeAgentSpec(name, heard)
    assert json.loads(found["content"]) == manifest
    assert [(each["name"], each["content"]) for each in found["resource"].values()] == [("SOUL.md", "kind")]

    second = admin.createDraft(PUBLIC, name, first)
    content = json.dumps(manifest | {"model": "large"})
    assert admin.updateDraft(PUBLIC, json.dumps(admin.getAgentSpecDetail(name) | {"content": content}), None)
    assert admin.submit(PUBLIC, name, second) == second
    heard.wait_heard(lambda event: "large" in event["agentSpec"]["content"])
    client.unsubscribeAgentSpec(name, heard)
    assert admin.getAgentSpecVersionDetail(name, first)["content"] == found["content"]

    assert ai.client("agentSpec", user="other").loadAgentSpec(name) is None
    assert admin.updateScope(PUBLIC, name, "PUBLIC")
    assert admin.changeOnlineStatus(PUBLIC, name, None, second, False)
    assert ai.client("agentSpec", user="other").loadAgentSpec(name)["content"] == found["content"]
    assert admin.updateLabels(PUBLIC, name, json.dumps({"stable": first}))
    assert admin.updateBizTags(PUBLIC, name, '["a"]')
    assert admin.createDraft(PUBLIC, name, first)
    assert admin.deleteDraft(PUBLIC, name)
    meta = admin.getAgentSpecAdminDetail(PUBLIC, name)
    assert (meta["labels"], json.loads(meta["bizTags"])) == ({"latest": first, "stable": first}, ["a"])
    assert {each["version"]: each["status"] for each in meta["versions"]} == {first: "online", second: "offline"}
    assert items(admin.listAgentSpecs(name, 1, 10)) == [name]
    assert items(admin.listAgentSpecAdminItems(PUBLIC, name, "accurate", 1, 10), "scope") == ["PUBLIC"]
    assert admin.deleteAgentSpec(name)
    assert ai.client("agentSpec").loadAgentSpec(name) is None


def test_skill_overloads(ai: Registry) -> None:
    admin, reader, name = ai.maintainer("skill"), ai.maintainer("skill", at=-1), unique("short")
    for text, overwrite in (("one", ()), ("two", (True,))):
        archive = zipped({f"{name}/SKILL.md": skill_text(name, text).encode()})
        assert admin.uploadSkillFromZip(PUBLIC, archive, *overwrite) == name
        [draft] = reader.getSkillMeta(PUBLIC, name)["versions"]
        assert reader.getSkillVersionDetail(PUBLIC, name, draft["version"])["skillMd"] == skill_text(name, text)
    assert items(reader.listSkills(PUBLIC, name, "accurate", 1, 10)) == [name]
    assert admin.deleteSkill(PUBLIC, name)
    assert items(reader.listSkills(name, 1, 10)) == []
    new = {"name": name, "description": "helps", "skillMd": skill_text(name, "new")}
    assert admin.createDraft(PUBLIC, name, None, "3.0.0", json.dumps(new)) == "3.0.0"
    assert reader.getSkillVersionDetail(name, "3.0.0").items() >= new.items()


def test_agent_spec_overloads(ai: Registry) -> None:
    admin, reader, name = ai.maintainer("agentSpec"), ai.maintainer("agentSpec", at=-1), unique("short")
    for text, overwrite in (("one", ()), ("two", (True,))):
        manifest = {"description": text, "worker": {"suggested_name": name}}
        archive = zipped({"manifest.json": json.dumps(manifest).encode()})
        assert admin.uploadAgentSpecFromZip(PUBLIC, archive, *overwrite) == name
        [draft] = reader.getAgentSpecAdminDetail(PUBLIC, name)["versions"]
        assert json.loads(reader.getAgentSpecVersionDetail(PUBLIC, name, draft["version"])["content"]) == manifest
    assert admin.submit(PUBLIC, name, None) == draft["version"]
    assert json.loads(reader.getAgentSpecDetail(PUBLIC, name)["content"]) == manifest
    assert items(reader.listAgentSpecs(PUBLIC, name, "accurate", 1, 10)) == [name]
    assert admin.deleteAgentSpec(PUBLIC, name)
    assert items(reader.listAgentSpecs(name, 1, 10)) == []


# excluded parts


@pytest.mark.parametrize("transport", ["grpc", "http", "auto"])
def test_excluded_calls_fail_clearly_and_disturb_nothing(ai: Registry, transport: str) -> None:
    service, name = ai.service(nacosAiTransportMode=transport), unique("agent")
    mcp, agent = (service.object_of(part) for part in ("mcp", "agent"))
    mcp.releaseMcpServer(mcp_server(name, "1.0.0"), TOOLS)
    connections = set(ai.site.get("admin/core/loader/current"))
    assert service.getAgentDiscoveryCapability() == "NOT_SUPPORTED"
    named, heard = {"agentName": name}, listener(agent.jvm, "agentDiscovery")
    endpoints = [{"uri": "http://127.0.0.1:7001", "transport": "JSONRPC"}]
    for method, *arguments in (
        (agent.searchAgents, {}),
        (agent.discoverAgent, named),
        (agent.subscribeAgent, named, heard),
        (agent.publishAgent, named | {"version": "1.0.0", "basedOnVersion": "0.9.0"}),
        (agent.registerAgentEndpoints, named | {"protocol": "a2a", "runtimeVersion": "1.0.0", "endpoints": endpoints}),
    ):
        refused("501.*not support", method, *arguments)
        assert mcp.getMcpServer(name)["version"] == "1.0.0"
    agent.unsubscribeAgent(named, heard)  # these two have nothing to undo
    agent.deregisterAgentEndpoints(name, "a2a", endpoints)
    assert set(ai.site.get("admin/core/loader/current")) <= connections, "the client has not connected again"


def test_pipelines_are_refused_clearly(ai: Registry) -> None:
    admin = ai.maintainer("pipeline")
    refused("ErrCode:501.*no pipelines", admin.getPipeline, "1")
    refused("ErrCode:501.*no pipelines", admin.listPipelines, "skill", "a", PUBLIC, "1", 1, 10)


def test_tests_above_called_every_method(ai: Registry) -> None:
    """This test must be the last one, and needs all others of this file. For the maintainer, each overload counts."""
    client = outcomes(ai.jvms["client"], *(f"api.ai.{part}Service" for part in CLIENT_PARTS))
    uncalled = names_with("never", client) - names_with("returned", client) - names_with("failed", client)
    assert uncalled <= {"a2aConverter"}, "only that one needs no server"
    interfaces = (f"maintainer.client.ai.{part}MaintainerService" for part in MAINTAINER_PARTS)
    assert_all_called(outcomes(ai.jvms["maintainer"], *interfaces), failing={"getPipeline", "listPipelines"})
