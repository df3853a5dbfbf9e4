"""The commands with Nacos 3.3, which has the whole AI registry and no v1 API for clients."""

import io
import json
import zipfile

import pytest

from support import stopped
from support.migration_sides import Side, named, open_http, run

pytestmark = pytest.mark.releases("3.3")

SKILL = "---\nversion: 0.0.1\nname: pdf\ndescription: Reads\n---\nText"
MANIFEST = '{"worker": {"suggested_name": "worker"}}'
CARD = {"name": "trip 1", "version": "1.0.0", "url": "http://a", "protocolVersion": "0.3", "preferredTransport": "GRPC"}


@pytest.fixture
def sides(nacos):
    """Nacos with a new namespace, and an empty node."""
    old = Side(nacos.url, nacos.http, nacos.unique("ai"), nacos.password)
    old.create_namespace()
    with stopped.server() as server, open_http(server.url) as http:
        yield old, Side(server.url, http, old.namespace)


def upload(side, kind, files):
    """Upload an archive, with the same bytes in each run."""
    with zipfile.ZipFile(archive := io.BytesIO(), "w") as packed:
        for path, content in files.items():
            packed.writestr(zipfile.ZipInfo(path), content)
    side.http.post(
        f"v3/admin/ai/{kind}/upload",
        params={"namespaceId": side.namespace},
        files={"file": ("a.zip", archive.getvalue())},
        headers={"Content-Type": "multipart/form-data; boundary=recorded"},
    ).raise_for_status()


def describe_server(name, version):
    return json.dumps({"name": name, "protocol": "stdio", "versionDetail": {"version": version}})


def fill(old):
    for version in ("1.0.0", "2.0.0", "3.0.0"):
        old.call("POST", "ai/prompt/draft", promptKey="hello", targetVersion=version, template=f"Hi {version}")
        if version != "3.0.0":
            old.call("POST", "ai/prompt/force-publish", promptKey="hello", version=version)
    old.call("POST", "ai/prompt/offline", promptKey="hello", version="1.0.0")
    old.call("PUT", "ai/prompt/labels", promptKey="hello", labels='{"stable": "2.0.0"}')
    upload(old, "skills", {"pdf/SKILL.md": SKILL, "pdf/assets/logo.png": b"\x89\0", "pdf/scripts/a b.py": "名称"})
    old.call("POST", "ai/skills/force-publish", skillName="pdf", version="0.0.1")
    upload(old, "agentspecs", {"manifest.json": MANIFEST, "config/AGENTS.md": "Work"})
    old.call("POST", "ai/a2a", agentName="trip 1", agentCard=json.dumps(CARD), registrationType="URL")
    for name in ("maps", "secret"):
        old.call("POST", "ai/mcp", mcpName=name, serverSpecification=describe_server(name, "1.0.0"))
    old.call("PUT", "ai/mcp", mcpName="maps", serverSpecification=describe_server("maps", "1.1.0"), latest="true")
    draft = describe_server("maps", "2.0.0")
    old.call("POST", "ai/mcp/draft", mcpName="maps", version="2.0.0", serverSpecification=draft)
    old.call("PUT", "ai/mcp/scope", mcpName="secret", scope="PRIVATE")


def read_files(side, kind, name, version):
    found = side.call("GET", "ai/resources/version", resourceType=kind, name=name, version=version)
    return {each["path"]: each["content"] for each in found["files"]}


@pytest.mark.thorough
@pytest.mark.with_login
def test_all_kinds_of_ai_resources_arrive(nacos, sides, tmp_path):
    old, new = sides
    fill(old)
    nacos.settle()
    assert len(named(run(old, new, "--namespace", old.namespace), "new")["AI resources"]) == 6
    found = {
        each["name"]: new.call("GET", "ai/resources", resourceType=each["resourceType"], name=each["name"])
        for each in new.call("GET", "ai/resources/list")["pageItems"]
    }
    assert {name: {one["version"]: one["status"] for one in each["versions"]} for name, each in found.items()} == {
        "hello": {"1.0.0": "offline", "2.0.0": "online", "3.0.0": "draft"},
        "pdf": {"0.0.1": "online"},
        "worker": {"0.0.1": "draft"},
        "trip 1": {"1.0.0": "online"},
        "maps": {"1.0.0": "online", "1.1.0": "online", "2.0.0": "draft"},
        "secret": {"1.0.0": "online"},
    }
    assert {name for name, each in found.items() if each["scope"] == "PUBLIC"} == {"maps", "trip 1"}
    assert found["hello"]["labels"] == {"latest": "2.0.0", "stable": "2.0.0"}
    assert read_files(new, "prompt", "hello", "1.0.0") == {"template.txt": "Hi 1.0.0"}
    skill = {"SKILL.md": SKILL, "assets/logo.png": "iQA=", "scripts/a b.py": "名称"}
    assert read_files(new, "skill", "pdf", "0.0.1") == skill
    assert read_files(new, "agentspec", "worker", "0.0.1") == {"manifest.json": MANIFEST, "config/AGENTS.md": "Work"}
    assert json.loads(read_files(new, "agent", "trip 1", "1.0.0")["card.json"])["url"] == "http://a"
    configs = new.call("GET", "cs/config/list", groupName="", pageNo="1", pageSize="99")["pageItems"]
    assert {each["dataId"][:36] for each in configs} == {new.call("GET", "ai/mcp", mcpName="maps")["id"]}
    with_lost_state = ("--state", str(tmp_path / "new.db"))
    for source, target, *more in ((old, new), (new, old), (old, new, *with_lost_state)):
        report = run(source, target, "--namespace", old.namespace, *more)
        assert not named(report, "new") | named(report, "changed")


@pytest.mark.thorough
def test_mcp_server_arrives_before_nacos_has_converted_it(nacos, sides):
    """Record this with `nacos.ai.mcp.resource.reconciliation.enabled=false`, on a new Nacos."""
    old, new = sides
    id = old.call("POST", "ai/mcp", mcpName="maps", serverSpecification=describe_server("maps", "1.0.0"))
    nacos.settle()
    run(old, new, "--namespace", old.namespace)
    assert new.call("GET", "ai/mcp", mcpName="maps")["id"] == id


@pytest.mark.without_grpc
@pytest.mark.parametrize(
    "command",
    ["config get a", "config set a 1", "naming register db 127.0.0.1:1 --persistent"],
    ids=["get", "set", "register"],
)
def test_command_without_grpc_asks_for_that_port(nacos, command):
    printed = nacos.run(*command.split())
    assert (printed.code, "has no v1 API for clients: make its gRPC port reachable" in printed.err) == (3, True)
    assert "context path" not in printed.err
