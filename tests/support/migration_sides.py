"""The two sides of a migration in tests: requests that do not use the code under test, and the command between them."""

import io
import json
import re
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

import httpx
import pytest
from anyio.from_thread import BlockingPortal, start_blocking_portal

from nacos_core.cli import migrate
from nacos_core.client.any_server import configs
from nacos_core.client.any_server import server as servers
from nacos_core.client.http.api import AdminApi
from nacos_core.client.login import Login
from nacos_core.client.servers import parse_servers
from nacos_core.migration import resources
from nacos_core.migration.follow import Event, Follower
from nacos_core.migration.state import State
from support.patience import PATIENCE_S

NO_CHECK = {"checkPort": "80", "useInstancePort4Check": "true", "healthChecker": '{"type":"NONE"}', "metadata": "{}"}


def open_http(url: str) -> httpx.Client:
    return httpx.Client(base_url=f"{url}/nacos", timeout=PATIENCE_S, trust_env=False, verify=False)


class Side:
    """A Nacos 3 or a node. `http` has the base `/nacos/`; configurations and services are in the group `G`."""

    def __init__(self, url: str, http: httpx.Client, namespace: str, password: str | None = None) -> None:
        self.url, self.http, self.namespace, self.password = url, http, namespace, password

    def request(self, method: str, path: str, headers: dict[str, str] | None = None, **fields: str) -> httpx.Response:
        if path.startswith("auth/"):
            return self.http.request(method, f"v3/{path}", params=fields)
        place = {"namespaceId": self.namespace} | ({} if path == "cs/capacity" else {"groupName": "G"})
        return self.http.request(method, f"v3/admin/{path}", params=place | fields, headers=headers)

    def call(self, method: str, path: str, headers: dict[str, str] | None = None, **fields: str) -> Any:
        response = self.request(method, path, headers, **fields)
        assert (response.status_code, response.json()["code"] in (0, 200)) == (200, True), response.text
        return response.json()["data"]

    def find(self, path: str, **fields: str) -> Any:
        """Return an object; None if the server lacks it."""
        response = self.request("GET", path, **fields)
        assert response.status_code == 200 or response.status_code == 404 or "not found" in response.text, response.text
        return response.json()["data"] if response.status_code == 200 else None

    def create_namespace(self) -> None:
        self.call("POST", "core/namespace", namespaceName="Tests", namespaceDesc="first")

    def namespaces(self) -> dict[str, str]:
        """Return the descriptions by id. The lists of Nacos 1 and 2.0 lack them."""
        listed = self.call("GET", "core/namespace/list")
        if "namespaceDesc" not in listed[0]:
            listed = [
                self.call("GET", "core/namespace", namespaceId=each["namespace"], show="all") for each in listed[1:]
            ]
        return {each["namespace"]: each["namespaceDesc"] for each in listed}

    def publish(self, data_id: str, content: str = "1", *, is_beta: bool = False, **attributes: str) -> None:
        headers = {"betaIps": "127.0.0.9"} if is_beta else None
        self.call("POST", "cs/config", headers, dataId=data_id, content=content, **attributes)

    def remove(self, *data_ids: str) -> None:
        for each in data_ids:
            self.call("DELETE", "cs/config", dataId=each)

    def text(self, data_id: str, *, is_beta: bool = False) -> str | None:
        found = self.find("cs/config/beta" if is_beta else "cs/config", dataId=data_id)
        return found and found["content"]

    def create_service(self, name: str = "db") -> None:
        """Create a service for persistent instances, whose health the server does not check."""
        self.call("POST", "ns/service", serviceName=name, ephemeral="false", protectThreshold="0.5")
        self.call("PUT", "ns/cluster", None, serviceName=name, clusterName="DEFAULT", **NO_CHECK)

    def instance(self, method: str, port: int, service: str = "db", **more: str) -> None:
        """Register, change or remove an instance. Those of the service `web` are ephemeral."""
        fields = {"ip": "127.0.0.1", "port": str(port), "ephemeral": str(service == "web").lower()}
        if service == "web" and method == "POST":
            fields["metadata"] = '{"preserved.heart.beat.timeout":"900000","preserved.ip.delete.timeout":"900000"}'
        self.call(method, "ns/instance", None, serviceName=service, **fields | more)

    def instances(self, service: str = "db") -> dict[int, Any]:
        found = self.find("ns/instance/list", serviceName=service, clusterName="DEFAULT")
        return {each["port"]: each for each in found or ()}

    def weights(self, service: str = "db") -> dict[int, float]:
        return {port: each["weight"] for port, each in self.instances(service).items()}

    def account(self, method: str, name: str) -> None:
        """Create or remove a user, a role of that user with the same name, and a permission of that role."""
        steps: list[tuple[str, dict[str, str]]] = [
            ("auth/user", {"username": name} | ({"password": "own"} if method == "POST" else {})),
            ("auth/role", {"role": name, "username": name}),
            ("auth/permission", {"role": name, "resource": f"{self.namespace}:*:*", "action": "r"}),
        ]
        ordered = steps if method == "POST" else reversed(steps)
        for path, fields in ordered:
            self.call(method, path, None, **fields)

    def accounts(self, name: str) -> set[str]:
        """Return which of the three objects of `account` exist."""
        page = {"pageNo": "1", "pageSize": "500", "search": "accurate"}
        lists = {kind: self.call("GET", f"auth/{kind}/list", None, **page) for kind in ("user", "role", "permission")}
        return {kind for kind, found in lists.items() if any(name in each.values() for each in found["pageItems"])}


def run(source: Side, target: Side, *arguments: str, code: int = 0) -> Any:
    """Run the command, and return its report."""
    words = [source.url, "--server", target.url, "--timeout", str(PATIENCE_S), "--json", *arguments]
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(io.StringIO()) as out, redirect_stderr(out):
        for variable, side in (("NACOS_CORE_SOURCE_PASSWORD", source), ("NACOS_CORE_ADMIN_PASSWORD", target)):
            if side.password:
                patch.setenv(variable, side.password)
        found = migrate.main(words)
    assert found == code, re.findall(r'"name": .*\s*"reason": .*', out.getvalue()) or out.getvalue()
    return json.loads(out.getvalue())


def named(report: Any, result: str) -> dict[str, list[str]]:
    """Return the names with a result, by kind."""
    lists = {kind: each.get(f"{result}Items") for kind, each in report.items() if isinstance(each, dict)}
    return {kind: sorted(each["name"] for each in items) for kind, items in lists.items() if items}


def treat_as_nacos(monkeypatch: pytest.MonkeyPatch, url: str, version: int = 3, **more: Any) -> None:
    """Make the command use only those routes of a node that a Nacos or an r-nacos has."""
    probe, list_all, load_quotas = servers._probe, resources._Nacos._list, configs.load_quotas
    address = parse_servers(url)

    async def disguise(admin: AdminApi) -> servers.AnyServer:
        return servers.AnyServer(admin, version, **more) if admin.servers == address else await probe(admin)

    async def list_without_neutral_agents(reader: Any, path: str, **query: str) -> Any:
        return [] if path == "agents/list" else await list_all(reader, path, **query)

    async def load_without_cluster(server: servers.AnyServer, namespaces: list[str]) -> Any:
        """Leave out the empty tenant of version 1, for which a node returns the quota of the cluster."""
        return await load_quotas(server, [each for each in namespaces if server.version == 3 or each != "public"])

    async def search_as_node(server: servers.AnyServer) -> set[str]:
        """A node takes no pattern for a namespace on the routes of Nacos."""
        return await list_used(await probe(server.admin))

    list_used = servers.AnyServer.list_used_namespaces
    monkeypatch.setattr(servers.AnyServer, "list_used_namespaces", search_as_node)
    monkeypatch.setattr(servers, "_probe", disguise)
    monkeypatch.setattr(resources._Nacos, "_list", list_without_neutral_agents)
    monkeypatch.setattr(configs, "load_quotas", load_without_cluster)


class Bridge:
    """The follower of `--follow`, which compares when a test says so."""

    def __init__(
        self, portal: BlockingPortal, follower: Follower, events: list[Event], settle: Callable[[], None]
    ) -> None:
        self.portal, self.follower, self.events, self._settle = portal, follower, events, settle

    def sync(self, count: int = 1) -> list[str]:
        """Compare both servers `count` times, and return the events."""
        self.events.clear()
        self._settle()
        for _ in range(count):
            self.portal.call(self.follower.sync)
        if self.events:
            self._settle()
        return sorted(f"{each.change} {each.kind}" for each in self.events)

    def beat(self, namespace: str) -> None:
        self.portal.call(self.follower._bridges[namespace].beat)


@contextmanager
def open_bridge(
    first: Side, second: Side, path: Path, *namespaces: str, settle: Callable[[], None] = lambda: None
) -> Iterator[Bridge]:
    """Follow two servers with the state file `path`. The follower has a thread, so that a test can run commands."""
    events: list[Event] = []

    @asynccontextmanager
    async def open_follower() -> AsyncIterator[Follower]:
        async with AsyncExitStack() as stack:
            opened = []
            for side in (first, second):
                login = Login("nacos", side.password, timeout_seconds=PATIENCE_S) if side.password else None
                admin = AdminApi(parse_servers(side.url), login, timeout_seconds=PATIENCE_S)
                opened.append(await servers.open_server(await stack.enter_async_context(admin)))
            ids = await opened[0].cluster_id(), await opened[1].cluster_id()
            state = stack.enter_context(State(path, first.url, second.url, ids))
            yield Follower(opened[0], opened[1], state, namespaces, events.append)

    with start_blocking_portal() as portal, portal.wrap_async_context_manager(open_follower()) as follower:
        yield Bridge(portal, follower, events, settle)
