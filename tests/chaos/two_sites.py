"""The people of two sites: an operator who types the commands of the guide, and the applications of each site."""

import re
import shlex
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Self

import nacos_core
import test_java
import test_python
from harness import Client, ClientError, instance, unique
from support.cluster_process import ask, wait_until
from support.node_process import COMMAND, clean_environment
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from chaos.security import Security
    from support.site_namespaces import SiteCluster

GUIDE = Path(__file__).parents[2] / "docs" / "guides" / "two-sites.md"
KINDS = (test_java.V3, test_python.TestPython3.kind)
STEP_S = 0.1


class Operator:
    """The guide has the members at 127.0.0.1 to 127.0.0.6. Here they get the addresses of their namespaces."""

    def __init__(self, cluster: SiteCluster, security: Security) -> None:
        self._cluster, self._security = cluster, security

    def type(self, line: str, exit_code: int = 0) -> str:
        """Run a command that the guide shows, and return all its output."""
        assert f"\n$ {line}\n" in GUIDE.read_text(), f"the guide does not show {line!r}"
        return self.run(line, exit_code)

    def run(self, line: str, exit_code: int = 0) -> str:
        line = re.sub(r"127\.0\.0\.(\d):8848", lambda found: self._url(int(found[1]) - 1), line)
        environment = clean_environment() | self._security.operator_environment() | {"NACOS_CORE_SERVER": self._url(0)}
        done = subprocess.run(
            [*COMMAND, *shlex.split(line)[1:]],
            cwd=self._cluster.folder,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )
        print(f"$ {line}\n{done.stdout}", end="", flush=True)
        assert done.returncode == exit_code, done.stdout
        return done.stdout

    def take_token(self, site: str) -> int:
        """Acquire and release a lock in a site, and return its fencing token."""
        given = self._security.operator_environment()
        with (
            nacos_core.connect(
                self._url(self._cluster.nodes.index(self._cluster.sites[site][0])),
                username="nacos",
                password=given["NACOS_CORE_ADMIN_PASSWORD"],
                ca_file=given.get("NACOS_CORE_CA_FILE"),
            ) as client,
            client.locks.hold("ledger") as lock,
        ):
            assert lock.token is not None
            return lock.token

    def _url(self, number: int) -> str:
        node = self._cluster.nodes[number]
        return f"{'http' if node.trust is None else 'https'}://{node.address}"


class Applications:
    """The official Java and Python clients of one site. They know only its members."""

    def __init__(self, cluster: SiteCluster, site: str, commands: dict[str, list[str]], security: Security) -> None:
        self._nodes, self._site, self._security = cluster.sites[site], site, security
        self.clients: list[Client] = []
        self._commands, self._folder = commands, cluster.folder

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            self.clients = [self._start(kind, stack) for kind in KINDS]
            self._running = stack.pop_all()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._running.close()

    def restart_python(self) -> Client:
        """Replace the Python client after all its members were down. The Java client has to reconnect.

        That client may reconnect twice at once. The second connection then cancels the open request of the first, and
        with it the task that serves all listeners.
        """
        self.clients[-1].kill()
        self.clients[-1] = self._start(KINDS[-1], self._running)
        return self.clients[-1]

    def _start(self, kind, stack: ExitStack) -> Client:
        servers, folder = self._security.servers(kind, self._nodes), self._folder / unique(f"{self._site}-{kind.name}")
        client = Client(kind, self._commands[kind.name], servers, folder, self._security.client_environment())
        stack.callback(client.kill)
        return client.wait_ready()

    @contextmanager
    def working(self) -> Iterator[tuple[list[str], list[float]]]:
        """Let each client write, read and register during the block. Yield the failures, and the times of writes."""
        failures, writes_s, is_over = list[str](), list[float](), threading.Event()

        def work(client: Client) -> None:
            name = unique(f"{self._site}-{client.kind.name}")
            while not is_over.wait(STEP_S):
                try:
                    began = time.monotonic()
                    assert client.publish(name, str(began)), "a write was refused"
                    writes_s.append(time.monotonic() - began)
                    assert client.get(name) == str(began), "an acknowledged write is not visible in its site"
                    assert client.register(name, instance(7000, metadata={"at": str(began)})), "not registered"
                except (AssertionError, ClientError) as error:
                    failures.append(f"{name}: {error}")

        threads = [threading.Thread(target=work, args=(client,)) for client in self.clients]
        for thread in threads:
            thread.start()
        try:
            yield failures, writes_s
        finally:
            is_over.set()
            for thread in threads:
                thread.join()

    def wait_reading(self, data_id: str, content: str) -> None:
        """Wait until all clients read this content, for example because they have reconnected."""

        def reads(client: Client) -> bool:
            with suppress(ClientError):
                return client.get(data_id) == content and client.register(unique("probe"), instance(7000))
            return False

        wait_until(lambda: all(map(reads, self.clients)), PATIENCE_S, lambda: f"{self._site} does not read {content}")

    def check_local_work(self, data_id: str, content: str) -> None:
        """Check logins, reads, a new listener, and that each client sees an instance of the other come and go."""
        login = {"username": "nacos", "password": self._security.operator_environment()["NACOS_CORE_ADMIN_PASSWORD"]}
        for node in self._nodes:
            answer = ask(node, "POST", "/nacos/v3/auth/user/login", **login)
            assert answer is not None and answer.json["accessToken"]  # noqa: PT018
        for client, other in zip(self.clients, reversed(self.clients), strict=True):
            service, began = unique("orders"), time.monotonic()
            client.listen(data_id).wait_for(content, began)
            assert client.get(data_id) == content
            subscription = client.subscribe(service)
            assert other.register(service, instance(7001))
            subscription.wait_for([7001], began)
            began = time.monotonic()
            assert other.deregister(service, instance(7001))
            subscription.wait_for([], began)

    def check_writes(self) -> None:
        """Check that the listener of each client gets a write of the other one."""
        for client, other in zip(self.clients, reversed(self.clients), strict=True):
            listener, began = client.listen(data_id := unique("news")), time.monotonic()
            assert other.publish(data_id, "new")
            listener.wait_for("new", began)
