"""A site with Spring Cloud Gateway, two Spring services and Python applications, on three members with authentication.

Requests go from the gateway to `stock`, directly and through `orders`. Each application knows only one member.
"""

import signal
import socket
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest

import nacos_core
import test_python
from harness import Client, instance, unique
from java_build import TOOLCHAIN, build_spring, build_spring_with
from spring_application import SpringApplication
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, wait_for_administrator
from support.cluster_process import ClusterProcess, is_running, wait_until
from support.commands import Commands
from support.guide_hook import finish_hook, start_hook
from support.patience import PATIENCE_S
from support.reviews import User
from support.tools import need

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(1800)]  # the programs may have to be built

NAMING = "/nacos/v3/admin/ns"
USER, PASSWORD = "shop", "password of shop"
ROUTES = {"orders": "/call/stock", "stock": "/greeting"}
ARRIVED = "arrived registered"


class Site:
    """The members and their applications, which all end with `stack`."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._folder, self._stack = folder, stack
        self._service, self._gateway = build_spring("boot3"), build_spring_with("gateway", "gateway.Gateway")
        cluster = ClusterProcess(folder, "--auth", "on", "--health-check-networks", "127.0.0.1/32")
        self.nodes = stack.enter_context(cluster).nodes
        for node in self.nodes:
            node.environment |= {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        cluster.start()
        wait_for_administrator(self.nodes)
        accounts = Accounts(self.nodes[0].port)
        accounts.add(USER, public="rw")
        self.token = accounts.add("ann", public="rw")
        self.commands = Commands(
            f"http://{self.nodes[0].address}", "--username", "ann", "--password", "password of ann"
        )
        for name in ("gateway", *ROUTES):
            self.commands.ok("config", "set", f"{name}.yaml", "test: {setting: first}")

    def ask(self, path: str, service: str, method: str = "GET", member: int = 0, **fields: Any) -> Any:
        """Send a request of the operator."""
        return User(self.nodes[member].port, self.token).do(method, f"{NAMING}/{path}", serviceName=service, **fields)

    def start_spring(self, name: str, member: int) -> SpringApplication:
        own = unique(name)
        login = {"server-addr": self.nodes[member].address, "username": USER, "password": PASSWORD}
        settings = {f"spring.cloud.nacos.{key}": value for key, value in login.items()}
        settings |= {"spring.application.name": name, "greeting": own}
        settings["spring.cloud.loadbalancer.cache.enabled"] = "true"  # the default, which application.yaml changes
        for number, (service, path) in enumerate(ROUTES.items() if name == "gateway" else ()):
            route = f"spring.cloud.gateway.server.webflux.routes[{number}]"
            settings |= {f"{route}.uri": f"lb://{service}", f"{route}.predicates[0]": f"Path={path}"}
        started = SpringApplication(self._gateway if name == "gateway" else self._service, self._folder / own, settings)
        self._stack.callback(started.close)
        return started

    def start_python_sdk(self, member: int) -> Client:
        kind, login = test_python.TestPython3.kind, {"CLIENT_USERNAME": USER, "CLIENT_PASSWORD": PASSWORD}
        started = Client(kind, kind.build(), self.nodes[member].address, self._folder / unique(kind.name), login)
        self._stack.callback(started.kill)
        return started.wait_ready()

    def connect(self, application: str, member: int) -> Any:
        address = self.nodes[member].address
        client = nacos_core.connect(address, username=USER, password=PASSWORD, application=application)
        return self._stack.enter_context(client)

    def register_over_http(self, service: str, port: int) -> None:
        """Register an ephemeral instance that sends no heartbeats."""
        fields = {"serviceName": service, "ip": "127.0.0.1", "port": port}
        User(self.nodes[1].port, self.token).do("POST", "/nacos/v3/client/ns/instance", **fields)

    def expect(self, service: str, port: int, *expected: str) -> None:
        """Wait until every running member tells exactly these events of the instance."""
        told: list[str] = []

        def is_told(member: int) -> bool:
            events = self.ask("history", service, member=member, port=port)["events"]
            told[:] = [f"{each['kind']} {each['reason']} {each['detail']}".strip() for each in reversed(events)]
            return told == list(expected)

        running = [number for number, node in enumerate(self.nodes) if is_running(node)]
        wait_until(lambda: all(map(is_told, running)), PATIENCE_S, lambda: f"{service} at {port}: {told}")

    def list_callers(self, service: str) -> dict[str, tuple[str, int]]:
        found = self.commands.run("naming", "callers", service, "--json").json()["callers"]
        return {each["name"]: (each["kind"], each["subscribersCount"]) for each in found}


@contextmanager
def send_requests(gateway: SpringApplication) -> Iterator[Counter[tuple[str, str]]]:
    """Call all routes during the block, without retries. Count by service and greeting of `stock`, or failure."""
    answers: Counter[tuple[str, str]] = Counter()
    is_over = threading.Event()

    def send(service: str) -> None:
        with httpx.Client(base_url=f"http://127.0.0.1:{gateway.port}", timeout=PATIENCE_S, trust_env=False) as client:
            while not is_over.wait(0.01):
                answer = client.get(ROUTES[service])
                answers[service, answer.json()["greeting"] if answer.is_success else "failed"] += 1

    with ThreadPoolExecutor() as pool:
        senders = [pool.submit(send, service) for service in ROUTES]
        try:
            yield answers
        finally:
            is_over.set()
        for sender in senders:
            sender.result()


def wait_for_answers(answers: Counter[tuple[str, str]]) -> None:
    """Wait for 100 further answers on each route."""
    before = answers.copy()

    def count(service: str) -> int:
        return sum(number for (each, _), number in (answers.copy() - before).items() if each == service)

    wait_until(lambda: min(map(count, ROUTES)) >= 100, PATIENCE_S, lambda: str(answers))


def end_python_instances(site: Site, dead_port: int) -> dict[int, tuple[str, ...]]:
    """End instances of `reports` in several ways. Return the events that will follow, by port."""
    killed, frozen = site.start_python_sdk(1), site.start_python_sdk(2)
    for client, port in ((killed, 7001), (frozen, 7002)):
        client.register("reports", instance(port))
    killed.subscribe("stock")
    killed.kill()
    frozen.send_signal(signal.SIGSTOP)
    naming = site.connect("reports", 1).naming
    naming.register("reports", "127.0.0.1", 7003)
    naming.deregister("reports", "127.0.0.1", 7003)
    for port in (7004, 7005):
        site.register_over_http("reports", port)
    site.ask("instance", "reports", "DELETE", ip="127.0.0.1", port=7005)
    naming.register("database", "127.0.0.1", dead_port, ephemeral=False)
    return {
        7001: ("left connection-closed",),
        7002: ("left connection-silent",),
        7003: ("left deregistered",),
        7004: ("unhealthy heartbeats-missed", "left heartbeats-missed"),
        7005: ("left operator ann",),
    }


def test_providers_are_replaced_without_a_failure_and_each_end_has_its_reason(tmp_path: Path) -> None:
    need(*TOOLCHAIN)
    with ExitStack() as stack:
        site = Site(tmp_path, stack)
        gateway = site.start_spring("gateway", 0)
        old = {"orders": site.start_spring("orders", 1), "stock": site.start_spring("stock", 2)}
        for name, application in ({"gateway": gateway} | old).items():
            site.expect(name, application.wait_ready().port, ARRIVED)
        dead = stack.enter_context(socket.socket())
        dead.bind(("127.0.0.1", 0))
        reports = end_python_instances(site, dead.getsockname()[1])
        site.connect("audit", 2).naming.select_one("stock")

        with send_requests(gateway) as answers:
            wait_for_answers(answers)
            spring = {"gateway": ("service", 1), "orders": ("service", 1)}
            assert site.list_callers("stock") == spring | {"audit": ("application", 1), "reports": ("service", 0)}
            assert site.list_callers("orders") == {"gateway": ("service", 1)}
            subscribers = site.ask("service/subscribers", "stock", pageNo=1, pageSize=10)["pageItems"]
            assert sorted(each["appName"] for each in subscribers) == ["audit", "gateway", "orders"]

            new = {"orders": site.start_spring("orders", 2), "stock": site.start_spring("stock", 1)}
            for name, application in old.items():
                site.expect(name, new[name].wait_ready().port, ARRIVED)
                finish_hook(start_hook(site.nodes[0].address, "127.0.0.1", application.port, token=site.token))
                application.end()
                site.expect(name, application.port, ARRIVED, "disabled drained ann", "left deregistered")
                wait_for_answers(answers)
        assert [service for service, greeting in answers if greeting == "failed"] == [], answers
        assert len(answers) == 4, "each route has reached the old and the new stock"
        assert {each["serviceName"] for each in site.ask("attention", "")["services"]} == {"reports", "database"}

        for port, events in reports.items():
            site.expect("reports", port, ARRIVED, *events)
        site.expect("database", dead.getsockname()[1], ARRIVED, "unhealthy check-failed refused")
        new["orders"].close()
        site.expect("orders", new["orders"].port, ARRIVED, "left connection-closed")
        assert "orders.yaml" in [each["dataId"] for each in site.ask("service/configs", "orders")["configs"]]
        site.nodes[1].kill()  # with its record of the arrival
        site.expect("stock", new["stock"].port, f"left member-lost {site.nodes[1].address}")
    assert [node.address for node in site.nodes if "Traceback" in node.errors] == []
