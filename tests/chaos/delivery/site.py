"""The site of a run: three members, a proxy, the applications, and the states that these should have."""

import json
import secrets
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path

import nacos_core
from chaos.delivery.applications import FILES, PROVIDERS, SERVICES, Application, State, content_of, wait_current
from chaos.delivery.clients import KINDS
from chaos.security import Security
from nacos_core.errors import NacosCoreError
from support.cluster_process import ClusterProcess, is_running, wait_ready
from support.forks import run_command
from support.node_process import NodeProcess, clean_environment
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.tools import need

_DEPLOYER = "deployer"
_PERSISTENT = SERVICES[-1]
_UNCHECKED_IP = "127.0.0.2"
"""Nothing listens at the ports of the services, and the members of a soak check the health of 127.0.0.1."""
_NGINX = """load_module /usr/lib/nginx/modules/ngx_stream_module.so;
daemon off; pid nginx.pid; worker_shutdown_timeout 1s; events {}
stream { %s }
"""


class Site:
    def __init__(self, cluster: ClusterProcess, security: Security, interpreter: str) -> None:
        self.cluster, self.interpreter = cluster, interpreter
        self.login, self.operator = security.client_environment(), security.operator_environment()
        self.deployer_login = {"username": _DEPLOYER, "password": self.login["CLIENT_PASSWORD"]} if self.login else {}
        self.applications: list[Application] = []
        self.current: dict[str, State] = {}
        self.versions = count(1000)
        self.deployer: nacos_core.BlockingClient
        """Publishes, and registers the instances of the services."""
        self.proxy: subprocess.Popen[bytes]

    def try_command(self, *words: str, **environment: str) -> subprocess.CompletedProcess[str]:
        servers = ",".join(each.address for each in self.cluster.nodes if is_running(each))
        environment = clean_environment() | self.operator | {"NACOS_CORE_SERVER": servers} | environment
        return run_command(words, self.cluster.folder, environment)

    def find_named(self) -> list[dict]:
        """Return the stale clients that `status` names to the deployer, whose password never changes."""
        login = {f"NACOS_CORE_{name.upper()}": value for name, value in self.deployer_login.items()}
        done = self.try_command("status", "--json", **login)
        assert done.stdout, done
        return json.loads(done.stdout).get("staleClients", [])

    def command(self, *words: str, **environment: str) -> None:
        done = self.try_command(*words, **environment)
        assert done.returncode == 0, done

    def expect(self, version: int, files: Sequence[str] = FILES) -> dict[str, str]:
        """Make a version the current one, and return its contents."""
        contents = {each: content_of(each, version) for each in files}
        self.current |= contents
        return contents

    def publish(self, files: Sequence[str] = FILES) -> None:
        for file, content in self.expect(next(self.versions), files).items():
            _insist(self.deployer.config.publish, file, content)

    def deploy(self) -> None:
        """Replace the instance of each service."""
        naming, port = self.deployer.naming, next(self.versions)
        for service in SERVICES:
            _insist(naming.register, service, _UNCHECKED_IP, port, ephemeral=service != _PERSISTENT)
            for old in self.current.get(service, ()):
                _insist(naming.deregister, service, _UNCHECKED_IP, old, ephemeral=service != _PERSISTENT)
            self.current[service] = frozenset([port])

    def change_all(self) -> None:
        self.publish()
        self.deploy()

    def start_applications(self, applications: Sequence[Application]) -> None:
        """Start or restart applications. Some clients call back only after a change, so one follows."""
        for each in applications:
            each.launch(self.login)
        for each in applications:
            each.listen()
            each.join_discovery()
        self.deploy()
        for file in FILES:  # one by one, so that a server with faults also gets as far as the events
            self.publish([file])
            self._require({file: self.current[file]}, applications)
        self._require(self.current, applications)

    def watch_providers(self) -> None:
        """Wait until all applications list each other, and note losses from then on."""
        self._require({PROVIDERS: frozenset(each.port for each in self.applications)}, self.applications)
        for each in self.applications:
            each.records.lost_providers.clear()

    def _require(self, states: dict[str, State], applications: Sequence[Application]) -> None:
        stale = wait_current(applications, states, time.monotonic() + PATIENCE_S)
        assert not stale, f"{states} did not arrive: { ({each.name: each.records.states for each in stale}) }"

    def restart(self, node: NodeProcess) -> None:
        node.stop()
        node.launch()
        wait_ready(node)

    def start_killed(self) -> None:
        for node in self.cluster.nodes:
            if not is_running(node):
                self.restart(node)

    def stop_all(self) -> None:
        for node in self.cluster.nodes:
            node.process.terminate()
        for node in self.cluster.nodes:
            assert node.process.wait(PATIENCE_S) == 0, node.errors


def _insist(write: Callable[..., object], *arguments: object, **options: object) -> None:
    """Repeat a write until it is acknowledged, because only then is the current state known."""
    until = time.monotonic() + PATIENCE_S
    while time.monotonic() < until:
        with suppress(NacosCoreError):
            write(*arguments, **options)
            return
        time.sleep(0.1)
    write(*arguments, **options)


def build_clients(kinds: Sequence[str]) -> dict[str, list[str]]:
    """Return the command line of each client."""
    need("nginx", *sorted({tool for kind in kinds for tool in KINDS[kind].toolchain}))
    return {kind: KINDS[kind].build() for kind in kinds}


@contextmanager
def open_site(folder: Path, kinds: Sequence[str], copies: int, interpreter: str, *, has_auth: bool) -> Iterator[Site]:
    """Start the members and the applications."""
    commands = build_clients(kinds)
    with ClusterProcess(folder) as cluster:
        security, secret = Security(cluster, has_auth=has_auth, has_tls=False), secrets.token_hex(16)
        security.prepare_members()
        for node in cluster.nodes:
            node.use(interpreter)
            node.environment |= {"NACOS_CORE_CLUSTER_SECRET": secret}
        cluster.start()
        security.create_user()
        with join_cluster(cluster, security, commands, copies, interpreter) as site:
            yield site


@contextmanager
def join_cluster(
    cluster: ClusterProcess, security: Security, commands: dict[str, list[str]], copies: int, interpreter: str
) -> Iterator[Site]:
    """Start the applications at running members. Every second copy of an application knows only the proxy."""
    with ExitStack() as stack:
        security.create_user(_DEPLOYER)
        site = Site(cluster, security, interpreter)
        site.deployer = stack.enter_context(nacos_core.connect(cluster.members, **site.deployer_login))
        (proxy_port,) = free_ports(1)
        site.proxy = stack.enter_context(_start_proxy(cluster, proxy_port))
        stack.callback(site.proxy.terminate)
        site.change_all()
        for kind, command in commands.items():
            for copy in range(copies):
                servers, way = (f"127.0.0.1:{proxy_port}", "proxy") if copy % 2 else (cluster.members, "direct")
                port, own = 7000 + len(site.applications), cluster.folder / f"{kind}-{way}{copy // 2 or ''}"
                site.applications.append(Application(kind, command, servers, port, own))
                stack.callback(site.applications[-1].stop)
        site.start_applications(site.applications)
        yield site


def _start_proxy(cluster: ClusterProcess, port: int) -> subprocess.Popen[bytes]:
    blocks = []
    for name, offset in (("plain", 0), ("grpc", 1000)):
        servers = " ".join(f"server 127.0.0.1:{each.port + offset} max_fails=0;" for each in cluster.nodes)
        blocks.append(
            f"upstream {name} {{ {servers} }} server {{ listen 127.0.0.1:{port + offset}; proxy_pass {name}; }}"
        )
    (cluster.folder / "nginx.conf").write_text(_NGINX % " ".join(blocks))
    return subprocess.Popen(["nginx", "-p", str(cluster.folder), "-c", "nginx.conf", "-e", "nginx.log"])
