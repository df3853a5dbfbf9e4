"""The move and the way back with each version of Nacos, by the commands that the guide to a move prints."""

import io
import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING
from unittest.mock import patch

import anyio.from_thread
import anyio.to_thread
import pytest

import nacos_core.testing
from nacos_core import cli
from nacos_core.client.any_server.server import AnyServer
from nacos_core.migration.follow import Follower
from support import stopped
from support.cluster_process import ClusterProcess
from support.migration_sides import Side, open_http
from support.patience import wait_until

if TYPE_CHECKING:
    from support.nacos_target import Nacos

    Expect = Callable[[Callable[[], bool]], None]
    """Lets `--follow` work until a condition holds."""

MANUAL = (Path(__file__).parents[2] / "docs" / "guides" / "move-from-nacos.md").read_text(encoding="utf-8")
NEW_PASSWORD = "of the new cluster"
ATTRIBUTES = {"type": "yaml", "appName": "shop", "desc": "订单: all", "configTags": "x"}

pytestmark = pytest.mark.releases("1", "2", "3")


def read_commands() -> list[str]:
    """Return the commands of the guide that run `migrate` or set its passwords."""
    return re.findall(r"^\$ (export .* # .*|nacos-core migrate .*)$", MANUAL, re.MULTILINE)


class Terminal:
    """Types the lines of the manual in this process. `--follow` compares only when the test expects something."""

    def __init__(self, nacos: Nacos, members: str) -> None:
        self.nacos, self.members = nacos, members
        self.variables: dict[str, str] = {}
        self._lines = iter(read_commands())

    def type_next(self, meanwhile: Callable[[Expect], None] | None = None) -> str:
        """Run the next command, which must succeed and refuse nothing. Return its output."""
        while (line := next(self._lines)).startswith("export"):
            if self.nacos.password:
                password = self.nacos.password if line.endswith("on old") else NEW_PASSWORD
                self.variables[line.split()[1].partition("=")[0]] = password
        assert ("--follow" in line) == (meanwhile is not None), line
        line = line.replace("$NEW", self.members)
        self.nacos.settle()
        code, printed = self.run(line.replace("$OLD", self.nacos.url.removeprefix("http://")), meanwhile)
        assert (code, re.findall("^(?:refused|failed).*", printed, re.MULTILINE)) == (0, []), printed
        return printed

    def run(self, line: str, meanwhile: Callable[[Expect], None] | None) -> tuple[int, str]:
        async def follow(follower: Follower) -> None:
            def expect(holds: Callable[[], bool]) -> None:
                self.nacos.settle()
                anyio.from_thread.run(follower.sync)
                self.nacos.settle()
                assert holds()

            await anyio.to_thread.run_sync(meanwhile, expect)

        with (
            patch.dict(os.environ, self.variables),
            patch.object(Follower, "run", follow),
            redirect_stdout(io.StringIO()) as out,
            redirect_stderr(out),
        ):
            return cli.main(shlex.split(line)[1:]), out.getvalue()


class Shell(Terminal):
    """Types the lines in a shell, and ends `--follow` with Ctrl-C."""

    def run(self, line: str, meanwhile: Callable[[Expect], None] | None) -> tuple[int, str]:
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        variables = os.environ | self.variables | {"PATH": path}
        printed = ""
        with subprocess.Popen(
            f"exec {line}", shell=True, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as process:
            if meanwhile is not None:
                try:
                    while "following" not in printed and (next_line := process.stdout.readline()):
                        printed += next_line
                    meanwhile(self._wait)
                finally:
                    process.send_signal(signal.SIGINT)
            printed += process.stdout.read()
        return process.returncode, printed

    def _wait(self, holds: Callable[[], bool]) -> None:
        def holds_soon() -> bool:
            self.nacos.settle()
            return holds()

        wait_until(holds_soon)


class Site:
    """The namespaces of a site on one server."""

    def __init__(self, nacos: Nacos, url: str, http: object) -> None:
        self.public = Side(url, http, "public")
        self.dev, self.prod, self.later = (Side(url, http, nacos.unique(name)) for name in ("dev", "prod", "later"))


def play(terminal: Terminal, url: str) -> None:
    """Fill Nacos, move to the server at `url`, change the data there, and move back."""
    nacos, shared, ann = terminal.nacos, terminal.nacos.unique("shared"), terminal.nacos.unique("ann")
    with open_http(url) as http:
        if nacos.password:
            login = http.post("v3/auth/user/login", data={"username": "nacos", "password": NEW_PASSWORD})
            http.headers["accessToken"] = login.json()["accessToken"]
        old, new = Site(nacos, nacos.url, nacos.http), Site(nacos, url, http)
        fill(old, nacos, shared, ann)

        assert f"new: {old.prod.namespace}/G/db.yaml" in terminal.type_next()
        assert old.dev.namespace not in new.public.namespaces()
        terminal.type_next()
        assert new.dev.find("cs/config", dataId="app.yaml").items() >= (ATTRIBUTES | {"content": "a: 1"}).items()
        assert (new.dev.text("app.yaml", is_beta=True), new.public.text(shared)) == ("a: 2", "名称=a+b&c")
        assert (new.dev.call("GET", "cs/capacity")["quota"], new.prod.weights()) == (57, {1: 3, 2: 1})
        assert new.prod.instances()[2]["enabled"] is False
        assert new.public.namespaces()[new.dev.namespace] == "first"
        assert new.dev.accounts(ann) == {"user", "role", "permission"}
        if nacos.password:
            assert http.post("v3/auth/user/login", data={"username": ann, "password": "own"}).is_success

        def move_in(expect: Expect) -> None:
            new.prod.instance("POST", 2, "web")
            new.dev.instance("POST", 3, "web")  # Nacos has never had this service
            old.dev.publish("app.yaml", "a: 3", **ATTRIBUTES)
            expect(lambda: web_ports(old, new) == [[1, 2], [3]] * 2 and new.dev.text("app.yaml") == "a: 3")
            old.prod.instance("DELETE", 1, "web")
            expect(lambda: web_ports(old, new) == [[2], [3]] * 2)

        terminal.type_next(move_in)
        terminal.type_next()

        def set_password(text: str) -> None:
            new.prod.call("POST", "cs/value", name="db.password", value=text, secret="true")

        set_password("rotated")
        new.prod.publish("db.yaml", "password: ${{ db.password }}", values="true")
        change(new, shared)

        def move_back(expect: Expect) -> None:
            assert old.prod.text("db.yaml") == "password: rotated"
            set_password("again")
            old.prod.instance("POST", 1, "web")
            new.prod.instance("DELETE", 2, "web")
            expect(lambda: web_ports(old, new) == [[1], [3]] * 2 and old.prod.text("db.yaml") == "password: again")

        assert f"changed: {old.prod.namespace}/G/db.yaml" in terminal.type_next()
        assert old.prod.text("db.yaml") == "password: first"
        terminal.type_next(move_back)
        set_password("last")
        terminal.type_next()
        nacos.settle()
        assert (old.prod.text("db.yaml"), old.public.text(shared)) == ("password: last", None)
        assert old.later.find("cs/config", dataId="app.yaml").items() >= (ATTRIBUTES | {"content": "b: 1"}).items()
        assert (old.dev.call("GET", "cs/capacity")["quota"], old.prod.weights()) == (58, {1: 5})
        assert (old.later.instances()[4]["ephemeral"], old.later.instances()[4]["metadata"]) == (False, {"v": "2"})
        assert old.later.find("ns/service", serviceName="db")["protectThreshold"] == 0.5


def fill(old: Site, nacos: Nacos, shared: str, user: str) -> None:
    old.dev.create_namespace()
    old.prod.create_namespace()
    old.public.publish(shared, "名称=a+b&c")
    old.dev.publish("app.yaml", "a: 1", **ATTRIBUTES)
    old.dev.publish("app.yaml", "a: 2", is_beta=True)
    old.prod.publish("db.yaml", "password: first", type="yaml")
    nacos.prepare_quota(old.dev.namespace)
    old.dev.call("POST", "cs/capacity", quota="57")
    old.prod.create_service()
    old.prod.instance("POST", 1, weight="3")
    old.prod.instance("POST", 2)
    nacos.settle()
    old.prod.instance("PUT", 2, enabled="false")  # Nacos 2.0 then lists both instances as ephemeral
    old.prod.instance("POST", 1, "web")
    old.dev.account("POST", user)


def change(new: Site, shared: str) -> None:
    new.public.remove(shared)
    new.dev.call("POST", "cs/capacity", quota="58")
    new.prod.instance("PUT", 1, weight="5")
    new.prod.instance("DELETE", 2)
    new.later.create_namespace()
    new.later.publish("app.yaml", "b: 1", **ATTRIBUTES)
    new.later.create_service()
    new.later.instance("POST", 4, metadata='{"v":"2"}')
    new.later.instance("POST", 5, "web")


def web_ports(*sites: Site) -> list[list[int]]:
    return [sorted(side.instances("web")) for site in sites for side in (site.prod, site.dev)]


@pytest.fixture(scope="module")
def servers() -> Iterator[Callable[[bool], nacos_core.testing.Server]]:
    """Return a function that gives an empty node, with or without authentication."""
    running: dict[bool, nacos_core.testing.Server] = {}

    def find(has_login: bool) -> nacos_core.testing.Server:
        if has_login not in running:
            login = {"auth": True, "password": NEW_PASSWORD} if has_login else {}
            running[has_login] = stack.enter_context(stopped.server(**login))
        running[has_login].reset()
        return running[has_login]

    with ExitStack() as stack:
        yield find


@pytest.mark.sweep(1)
def test_move_and_way_back(
    nacos: Nacos, servers: Callable[[bool], nacos_core.testing.Server], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def search_only_nodes(server: AnyServer) -> set[str]:
        return await list_used(server) if server.is_own else set()

    list_used = AnyServer.list_used_namespaces
    if not nacos.is_real:  # no recording has this search yet
        monkeypatch.setattr(AnyServer, "list_used_namespaces", search_only_nodes)
    url = servers(bool(nacos.password)).url
    play(Terminal(nacos, url.removeprefix("http://")), url)


@pytest.mark.real_only
def test_move_to_three_members_in_a_shell(nacos: Nacos, tmp_path: Path) -> None:
    with ClusterProcess(tmp_path, "--auth", "on" if nacos.password else "off") as cluster:
        for node in cluster.nodes:
            node.environment["NACOS_CORE_ADMIN_PASSWORD"] = NEW_PASSWORD
        cluster.start()
        play(Shell(nacos, cluster.members), f"http://{cluster.nodes[0].address}")
