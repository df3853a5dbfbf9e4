"""Released programs against the AI registry, with authentication, on one node and on three.

The programs are the Python SDK, its maintainer SDK, `nacos-mcp-router` and `nacos-cli`. They log in as an ordinary user
and talk to a follower. The tests check the effects at the leader.
"""

import base64
import contextlib
import io
import json
import socket
import subprocess
import time
import zipfile
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

import test_python
from harness import HERE, Client, ClientError, ClientKind, build_if_changed, client_environment, run, unique
from mcp_scenarios import ADD, specification
from scenarios import wait_until
from support import ai_samples
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ClusterProcess
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.tools import need
from support.wire.client import call_http

pytestmark = [pytest.mark.sdk, pytest.mark.slow]
NAMESPACE, USER, PASSWORD = "dev", "writer", "password of writer"
POLL_S = PATIENCE_S + 10
"""The SDK polls every 10 s."""
SDK = ClientKind("python-ai", (), lambda: test_python.build(3, "ai_client.py"))
ROUTER = ClientKind("router", (), lambda: test_python.build("router", "router_client.py", "3.14"))
"""Its dependency orjson has no wheels for Python 3.15."""
BINARY = bytes(range(256))


class Site:
    """A cluster with one user, who may write in two namespaces."""

    def __init__(self, cluster: ClusterProcess) -> None:
        self.leader = cluster.leader()
        self.entry = (cluster.followers() or [self.leader])[0]
        accounts = Accounts(self.leader.port)
        self._token = accounts.token
        self.ask("POST", "core/namespace", namespaceName=NAMESPACE)
        self._token = accounts.add(USER, dev="rw", public="rw")

    def ask(self, method: str, path: str, status: int = 200, **fields: Any) -> Any:
        """Send a request below /nacos/v3/admin/ to the leader, and return its data."""
        texts = {name: json.dumps(each) if isinstance(each, dict) else each for name, each in fields.items()}
        texts.setdefault("namespaceId", NAMESPACE)
        query, form = (None, texts) if method in ("POST", "PUT") else (texts, None)
        answer = call_http(
            self.leader.port, method, f"/nacos/v3/admin/{path}", query, form, {"accessToken": self._token}
        )
        assert answer.status == status, answer
        return answer.json["data"]

    def start(self, kind: ClientKind, folder: Path) -> contextlib.closing[Client]:
        login = {"CLIENT_USERNAME": USER, "CLIENT_PASSWORD": PASSWORD, "CLIENT_NAMESPACE": NAMESPACE}
        return contextlib.closing(Client(kind, kind.build(), self.entry.address, folder, login))


@pytest.fixture(scope="module", params=[1, 3], ids=["one-node", "three-nodes"])
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with ClusterProcess(tmp_path_factory.mktemp("ai"), "--auth", "on", count=request.param) as cluster:
        for node in cluster.nodes:
            node.environment |= {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        cluster.start()
        yield Site(cluster)
    assert not [node.errors for node in cluster.nodes if "Traceback" in node.errors]


@pytest.fixture(scope="module")
def sdk(site: Site, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    with site.start(SDK, tmp_path_factory.mktemp("sdk")) as client:
        yield client.wait_ready()


def methods(client: Client, service: str, **fixed: Any) -> Callable[..., Any]:
    """Return a function that calls a method of a service of the SDK."""
    return lambda method, **arguments: client.call(service, method=method, arguments=fixed | arguments)


def wait_changed(client: Client, since: float, **fields: str) -> None:
    def matches(event: dict[str, Any]) -> bool:
        return event["event"] == "changed" and fields.items() <= (event["value"] or {}).items()

    client.wait_event(matches, since, POLL_S)


def card(name: str, version: str, description: str = "plans trips") -> dict[str, Any]:
    modes = {"defaultInputModes": ["text"], "defaultOutputModes": ["text"], "capabilities": {}}
    skills = [{"id": "plan", "name": "Plan", "description": "Plans.", "tags": ["travel"]}]
    return {
        "name": name,
        "version": version,
        "description": description,
        "url": "http://10.0.0.1",
        "skills": skills,
    } | modes


def folder_of(parent: Path, name: str, files: dict[str, bytes]) -> str:
    for path, content in files.items():
        (parent / name / path).parent.mkdir(parents=True, exist_ok=True)
        (parent / name / path).write_bytes(content)
    return str(parent / name)


def files_in(folder: Path) -> dict[str, bytes]:
    return {str(each.relative_to(folder)): each.read_bytes() for each in folder.rglob("*") if each.is_file()}


def skill(name: str, text: str) -> dict[str, bytes]:
    main = f"---\nname: {name}\ndescription: Reads PDF files\n---\n{text}\n"
    return {"SKILL.md": main.encode(), "scripts/deep/运行.py": b"print(1)\r\n", "logo.png": BINARY}


def agent_spec(name: str, text: str) -> dict[str, bytes]:
    manifest = json.dumps({"description": "Reads PDF files", "worker": {"suggested_name": name}}, indent=2)
    return {
        "manifest.json": manifest.encode(),
        "config/AGENTS.md": text.encode(),
        "Dockerfile": b"FROM x",
        "a.png": BINARY,
    }


def test_sdk_releases_finds_and_watches_mcp_servers(site: Site, sdk: Client) -> None:
    name, ai = unique("mcp"), methods(sdk, "ai")
    first = specification(name, "1.0.0", "mcp-streamable")
    server_id = ai("release_mcp_server", server_spec=first, tool_spec={"tools": [ADD]})
    assert site.ask("GET", "ai/mcp", mcpName=name)["id"] == server_id
    assert ai("get_mcp_server", mcp_name=name)["toolSpec"]["tools"] == [ADD]
    ai("register_mcp_server_endpoint", mcp_name=name, address="10.0.0.7", port=7001, version="1.0.0")
    ports = lambda: [each["port"] for each in site.ask("GET", "ai/mcp", mcpName=name)["backendEndpoints"]]  # noqa: E731
    wait_until(lambda: ports() == [7001], PATIENCE_S, "the leader has the endpoint")
    assert ai("subscribe_mcp_server", mcp_name=name)["version"] == "1.0.0"
    began = time.monotonic()
    ai("release_mcp_server", server_spec=specification(name, "2.0.0", "mcp-streamable", latest=True))
    wait_changed(sdk, began, name=name, version="2.0.0")
    ai("unsubscribe_mcp_server", mcp_name=name)


def test_sdk_releases_finds_and_watches_agent_cards(site: Site, sdk: Client) -> None:
    name = unique("agent")
    ai = methods(sdk, "ai", agent_name=name)
    with pytest.raises(ClientError, match="not found"):
        ai("get_agent_card")
    ai("release_agent_card", agent_card=card(name, "1.0.0"))
    assert ai("get_agent_card")["skills"][0]["tags"] == ["travel"]
    url = lambda: site.ask("GET", "ai/a2a", agentName=name)["url"]  # noqa: E731
    endpoint = {"address": "10.0.0.7", "port": 7001, "version": "1.0.0"}
    ai("register_agent_endpoint", path="/a2a", **endpoint)
    wait_until(lambda: url() == "http://10.0.0.7:7001/a2a", PATIENCE_S, "the card has the endpoint")
    assert ai("get_agent_card", registration_type="URL")["url"] == "http://10.0.0.1"
    ai("deregister_agent_endpoint", **endpoint)
    wait_until(lambda: url() == "http://10.0.0.1", PATIENCE_S, "the endpoint is removed")
    assert ai("subscribe_agent_card")["version"] == "1.0.0"
    began = time.monotonic()
    ai("release_agent_card", agent_card=card(name, "2.0.0"), set_as_latest=True)
    wait_changed(sdk, began, name=name, version="2.0.0")
    assert ai("get_agent_card", version="1.0.0")["version"] == "1.0.0"
    ai("unsubscribe_agent_card")


def test_sdk_decodes_the_published_formats(site: Site, sdk: Client) -> None:
    agent, remote, local, ai = unique("agent"), unique("remote"), unique("local"), methods(sdk, "ai")
    site.ask("POST", "ai/a2a", agentCard=ai_samples.SECURE_CARD | {"name": agent})
    found = ai("get_agent_card", agent_name=agent)
    assert found["url"] == ai_samples.OLD_INTERFACE["url"]
    assert found["security"] == found["skills"][0]["security"] == ai_samples.SECURITY
    assert {name: each["type"] for name, each in found["securitySchemes"].items()} == {"token": "http", "key": "apiKey"}
    for name, document in ((remote, ai_samples.REMOTE_SERVER), (local, ai_samples.LOCAL_SERVER)):
        site.ask("POST", "ai/mcp", serverSpecification=document | {"name": name})
    assert ai("get_mcp_server", mcp_name=remote)["backendEndpoints"][0].items() >= ai_samples.ADDRESS.items()
    assert ai("get_mcp_server", mcp_name=local)["localServerConfig"] == {"mcpServers": {local: ai_samples.COMMAND}}


@pytest.mark.parametrize("service", ["ai", "http"])
def test_sdk_reads_and_watches_prompts(site: Site, sdk: Client, service: str) -> None:
    key = unique("prompt")
    ai = methods(sdk, service, prompt_key=key)
    with pytest.raises(ClientError, match="not found"):
        ai("get_prompt")
    site.ask("POST", "ai/prompt", promptKey=key, version="1.0.0", template="Hello {{name}}")
    site.ask("PUT", "ai/prompt/labels", promptKey=key, labels={"stable": "1.0.0"})
    assert ai("subscribe_prompt")["template"] == "Hello {{name}}"
    began = time.monotonic()
    site.ask("POST", "ai/prompt", promptKey=key, version="2.0.0", template="你好 {{name}}")
    wait_changed(sdk, began, promptKey=key, template="你好 {{name}}")
    found = [ai("get_prompt", **which)["version"] for which in ({}, {"version": "1.0.0"}, {"label": "stable"})]
    assert found == ["2.0.0", "1.0.0", "1.0.0"]
    ai("unsubscribe_prompt")


def test_maintainer_sdk_manages_mcp_servers(site: Site, sdk: Client) -> None:
    name = unique("mcp")
    call = methods(sdk, "maintainer", namespace_id=NAMESPACE, mcp_name=name)
    server = specification(name, "1.0.0", "mcp-sse") | {"remoteServerConfig": {"exportPath": "/sse"}}
    address = {"type": "DIRECT", "data": {"address": "10.0.0.7", "port": "8080"}}
    assert call("create_mcp_server", server_spec=server, tool_spec={"tools": [ADD]}, endpoint_spec=address)
    found = call("get_mcp_server_detail", version="1.0.0")
    assert (found["toolSpec"]["tools"], found["backendEndpoints"][0]["port"]) == ([ADD], 8080)
    server["versionDetail"]["version"] = "2.0.0"
    assert call("update_mcp_server", is_latest=True, server_spec=server, tool_spec=None, endpoint_spec=address)
    assert site.ask("GET", "ai/mcp", mcpName=name)["version"] == "2.0.0"
    for method, part in (("list_mcp_servers", name), ("search_mcp_server", name[2:])):
        count, _, _, [listed] = call(method, mcp_name=part, page_no=1, page_size=10)
        assert (count, listed["name"]) == (1, name)
    assert call("delete_mcp_server")
    site.ask("GET", "ai/mcp", 404, mcpName=name)


def test_maintainer_sdk_manages_agent_cards(site: Site, sdk: Client) -> None:
    name, call = unique("agent"), methods(sdk, "maintainer", namespace_id=NAMESPACE)
    assert call("register_agent", agent_card=card(name, "1.0.0"), registration_type="URL")
    assert call("update_agent_card", agent_card=card(name, "2.0.0", "new"), set_as_latest=True, registration_type="URL")
    assert site.ask("GET", "ai/a2a", agentName=name)["description"] == "new"
    found = call("get_agent_card", agent_name=name, version="1.0.0", registration_type="URL")
    assert (found["description"], found["url"]) == ("plans trips", "http://10.0.0.1")
    versions = lambda: sorted(each["version"] for each in call("list_all_version_of_agent", agent_name=name))  # noqa: E731
    assert versions() == ["1.0.0", "2.0.0"]
    for count, _, _, [listed] in (
        call("list_agent_cards_by_name", agent_name=name, page_no=1, page_size=10),
        call("search_agent_cards_by_name", agent_name_pattern=name[2:], page_no=1, page_size=10),
    ):
        assert (count, listed["name"], listed["latestPublishedVersion"]) == (1, name, "2.0.0")
    assert call("delete_agent", agent_name=name, version="1.0.0")
    assert versions() == ["2.0.0"]
    assert call("delete_agent", agent_name=name, version="")
    site.ask("GET", "ai/a2a", 404, agentName=name)


@contextlib.contextmanager
def running(command: list[str], folder: Path) -> Iterator[None]:
    with subprocess.Popen(command, env=client_environment(folder), stdin=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def test_router_finds_servers_calls_their_tools_and_writes_them_back(site: Site, tmp_path: Path) -> None:
    """The router names no namespace when it writes tools back, so that works only in `public`."""
    ask = partial(site.ask, namespaceId="public")
    python, program = ROUTER.build()
    [port], local, remote = free_ports(1), unique("local"), unique("remote")
    command = {"localServerConfig": {"mcpServers": {local: {"command": python, "args": [program, "0"]}}}}
    ask("POST", "ai/mcp", serverSpecification=specification(local, "1.0.0") | command)
    server = specification(remote, "1.0.0", "mcp-streamable") | {"remoteServerConfig": {"exportPath": "/mcp"}}
    address = {"type": "DIRECT", "data": {"address": "127.0.0.1", "port": str(port)}}
    ask("POST", "ai/mcp", serverSpecification=server, endpointSpecification=address)
    with running([python, program, str(port)], tmp_path), site.start(ROUTER, tmp_path) as router:
        router.wait_ready().call("start", environment={"MODE": "proxy", "PROXIED_MCP_NAME": local})
        assert router.call("tools") == ["add"]
        assert router.call("use", tool="add", arguments={"a": 2, "b": 3}) == "5"
        router.call("start", environment={"MODE": "router"})
        wait_until(lambda: listens(port), PATIENCE_S, "the MCP server listens")
        search = {"task_description": "add", "key_words": "version"}
        wait_until(lambda: remote in router.call("use", tool="search_mcp_server", arguments=search), POLL_S, "a match")
        assert '"add"' in router.call("use", tool="add_mcp_server", arguments={"mcp_server_name": remote})
        use = {"mcp_server_name": remote, "mcp_tool_name": "add", "params": '{"a": 4, "b": 3}'}
        assert "text='7'" in router.call("use", tool="use_tool", arguments=use)
        router.call("stop")
    for name, ports in ((local, []), (remote, [port])):
        found = ask("GET", "ai/mcp", mcpName=name)
        assert [each["name"] for each in found["toolSpec"]["tools"]] == ["add"]
        assert [each["port"] for each in found.get("backendEndpoints") or []] == ports


@pytest.fixture
def cli(site: Site, tmp_path: Path) -> Callable[..., str]:
    """Return a function that runs `nacos-cli`. Every call names the server: its default is a public one."""
    need("node", "npm")
    folder = HERE / "cli"
    install = lambda: run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], folder)  # noqa: E731
    build_if_changed(folder / "node_modules", [folder / "package.json", folder / "package-lock.json"], install)
    options = ["--host", "127.0.0.1", "--port", str(site.entry.port), "-u", USER, "-p", PASSWORD, "-n", NAMESPACE]
    environment = client_environment(tmp_path) | {"NACOS_HOST": "127.0.0.1", "NACOS_PORT": str(site.entry.port)}

    def call(*arguments: str, succeeds: bool = True) -> str:
        command = [str(folder / "node_modules/.bin/nacos-cli"), *arguments, *options]
        done = subprocess.run(command, env=environment, input="", capture_output=True, text=True, timeout=PATIENCE_S)
        assert (done.returncode == 0) == succeeds, done
        return done.stdout if succeeds else done.stdout + done.stderr

    return call


@pytest.mark.parametrize(("kind", "files"), [("skill", skill), ("agentspec", agent_spec)], ids=["skill", "agentspec"])
def test_cli_uploads_releases_and_downloads_packages(
    site: Site, cli: Callable[..., str], tmp_path: Path, kind: str, files: Callable[[str, str], dict[str, bytes]]
) -> None:
    name = unique(kind)
    key = {"skillName" if kind == "skill" else "agentSpecName": name}

    def statuses() -> dict[str, str]:
        return {each["version"]: each["status"] for each in site.ask("GET", f"ai/{kind}s", **key)["versions"]}

    def download(*options: str) -> dict[str, bytes]:
        cli(f"{kind}-get", name, "-o", str(target := tmp_path / unique("out")), *options)
        return files_in(target / name)

    cli(f"{kind}-upload", folder_of(tmp_path, name, files(name, "first")))
    assert statuses() == {"0.0.1": "draft"}
    assert "not found" in cli(f"{kind}-get", name, "-o", str(tmp_path / "none"), succeeds=False)
    cli(f"{kind}-review", name)
    cli(f"{kind}-release", name, "--version", "0.0.1")
    assert download() == files(name, "first")
    site.ask("PUT", f"ai/{kind}s/labels", labels={"stable": "0.0.1"}, **key)
    cli(f"{kind}-publish", folder_of(tmp_path, name, files(name, "second")))
    assert statuses() == {"0.0.1": "online", "0.0.2": "online"}
    assert download() == files(name, "second")
    assert download("--version", "0.0.1") == download("--label", "stable") == files(name, "first")
    described = json.loads(cli(f"{kind}-describe", name, "--output", "json"))
    assert (described["labels"], described["onlineCnt"]) == ({"latest": "0.0.2", "stable": "0.0.1"}, 2)
    for each in "ab":
        folder_of(tmp_path / "all", f"{name}-{each}", files(f"{name}-{each}", each))
    cli(f"{kind}-upload", "--all", str(tmp_path / "all"))
    assert f"{name}-b" in cli(f"{kind}-list", "--size", "100")
    assert "Reads PDF files" in cli(f"{kind}-list", "--name", f"{name}-a")


def test_cli_changes_and_syncs_a_skill_that_the_sdk_downloads(
    site: Site, sdk: Client, cli: Callable[..., str], tmp_path: Path
) -> None:
    name = unique("skill")
    cli("skill-upload", folder_of(tmp_path, name, skill(name, "first")))
    assert "409" in cli("skill-upload", folder_of(tmp_path, name, skill(name, "second")), succeeds=False)
    cli("skill-upload", str(tmp_path / name), "--overwrite", "true")
    cli("skill-review", name, "--version", "0.0.1")
    cli("skill-scope", name, "--scope", "PUBLIC")
    cli("skill-tags", name, "--tags", "retail,finance")
    found = site.ask("GET", "ai/skills", skillName=name)
    assert (found["scope"], json.loads(found["bizTags"]), found["owner"]) == ("PUBLIC", ["retail", "finance"], USER)
    (tmp_path / ".skills").mkdir()
    login = (f"username={USER}", f"password={PASSWORD}", f"namespace={NAMESPACE}", "auth-type=nacos")
    cli("profile", "set", "own", "host=127.0.0.1", f"port={site.entry.port}", *login)
    cli("skill-sync", "add", name, "--profile", "own", "--non-interactive")
    assert files_in((tmp_path / ".skills" / name).resolve()) == skill(name, "second")
    site.ask("PUT", "ai/skills/labels", skillName=name, labels={"stable": "0.0.1"})
    for which in ({}, {"version": "0.0.1"}, {"label": "stable"}):
        packed = methods(sdk, "ai")("download_skill_zip", skill_name=name, **which)
        with zipfile.ZipFile(io.BytesIO(base64.b64decode(packed))) as archive:
            unpacked = {path.removeprefix(f"{name}/"): archive.read(path) for path in archive.namelist()}
        assert unpacked == skill(name, "second")


def test_cli_publishes_reads_and_lists_configurations(site: Site, cli: Callable[..., str], tmp_path: Path) -> None:
    name = unique("config")
    (tmp_path / "content").write_text("a: 1")
    cli("config-set", name, "G", "--file", str(tmp_path / "content"))
    assert site.ask("GET", "cs/config", dataId=name, groupName="G")["content"] == "a: 1"
    assert "a: 1" in cli("config-get", name, "G")
    assert name in cli("config-list", "--group", "G")
