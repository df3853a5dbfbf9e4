"""A share holds for real callers through 0, 10, 100 and back, while instances are replaced and the canary is killed."""

import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from functools import partial

import httpx
import pytest

import nacos_core
import test_go
import test_java
from framework_site import open_site
from harness import HERE, START_TIMEOUT_S, Client, ClientError
from java_build import build_spring
from nacos_core.integrations.httpx import ServiceTransport
from spring_application import SpringApplication
from support.commands import Commands
from support.node_process import NodeProcess
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(1800)]

CALLS_COUNT = 2000
TOLERANCE = 3
"""Percentage points. At 10 %, chance alone exceeds this once in 100,000 measurements."""
SPRING_DEFAULT = "Spring Cloud's default load balancer"


class Canary:
    """Three old instances and a new one. Each caller is a function that makes a call, and returns its port."""

    def __init__(self, address, service, start):
        self.commands, self.service, self._start = Commands(address), service, start
        self.callers, self.running, self.versions = {}, {}, {}

    def start(self, *versions):
        with ThreadPoolExecutor() as pool:
            for version, (port, process) in zip(versions, pool.map(self._start, versions), strict=True):
                self.running[port], self.versions[port] = process, version

    def ports(self, version):
        return {port for port in self.running if self.versions[port] == version}

    def share(self, percent):
        self.commands.ok("naming", "share", self.service, percent, "ver=2")

    def replace_all(self):
        """Deploy both versions again: the successors start, and the predecessors leave the lists before they end."""
        old = dict(self.running)
        self.start(*(self.versions[port] for port in old))
        with nacos_core.connect(self.commands.url) as client:
            for each in client.naming.stored(self.service):
                if each.port in old:
                    client.naming.update(self.service, each.ip, each.port, enabled=False)
        self.wait_called(self.running.keys() - old.keys())
        for port in old:
            self.running.pop(port).kill()

    def wait_called(self, ports):
        """Wait until each caller has its new list."""

        def reaches(call):
            with suppress(ClientError, httpx.TransportError):  # it may still call a killed instance
                return {call() for _ in range(150)} == ports

        for call in self.callers.values():
            wait_until(partial(reaches, call))

    def measure(self, what, ports, count=CALLS_COUNT):
        """Return the percentage of each caller's calls that reach the new version, once they reach these ports."""
        self.wait_called(ports)
        found = {
            name: 100 * [self.versions[call()] for _ in range(count)].count("2") / count
            for name, call in self.callers.items()
        }
        print(f"{what}, {count} calls: {found}")
        return found

    def check_only(self, version, what):
        assert set(self.measure(what, self.ports(version), 200).values()) == {100 * (version == "2")}

    def check_tenth(self, what):
        expected = {name: 25 if name == SPRING_DEFAULT else 10 for name in self.callers}  # the command names that one
        assert self.measure(what, self.running.keys()) == pytest.approx(expected, abs=TOLERANCE)

    def go_through(self, loaded):
        """Run all steps, while one caller calls all the time. Return its failures at the kill; it has no others."""
        with calling(self.callers[loaded]) as failures:
            self.share(0)
            self.start("2")
            self.check_only("1", "0 %")
            self.share(10)
            self.check_tenth("10 %")
            self.replace_all()
            self.check_tenth("10 % at new addresses")
            self.commands.ok("naming", "share", self.service, "--reset")
            assert min(self.measure("no share", self.running.keys()).values()) > 10 + TOLERANCE
            self.share(100)
            self.check_only("2", "100 %")
            assert failures == []
            (canary,) = self.ports("2")
            self.running.pop(canary).kill()
            self.check_only("1", "100 % with a killed canary")
            assert "no instance with ver=2 can serve" in self.commands.run("status").out
            at_the_kill = failures.copy()
            self.share(0)
            self.start("2")
            self.check_only("1", "back at 0 %")
        assert failures == at_the_kill
        return at_the_kill


@contextmanager
def calling(call):
    failures, has_ended = [], threading.Event()

    def repeat():
        while not has_ended.wait(0.005):
            try:
                call()
            except Exception as error:
                failures.append(error)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield failures
    finally:
        has_ended.set()
        thread.join()


def test_share_holds_for_our_client_java_go_and_spring(tmp_path, command_of):
    def start(version):
        command = [sys.executable, HERE / "python/greeter.py", node.address, version]
        process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
        stack.callback(process.kill)
        return int(process.stdout.readline()), process

    def start_sdk(kind):
        sdk = Client(kind, command_of(kind), node.address, tmp_path / kind.name)
        stack.callback(sdk.kill)
        sdk.wait_ready()
        return lambda: plain.get(f"http://127.0.0.1:{sdk.select_one('greeter')['port']}/").json()["greeting"]

    def start_spring(name, settings):
        own = {"spring.application.name": name, "greeting": name, "spring.cloud.nacos.server-addr": node.address}
        application = SpringApplication(build_spring("boot4"), tmp_path / name, own | settings)
        stack.callback(application.close)
        application.wait_ready()
        return lambda: application.ask("/call/greeter")["greeting"]

    with NodeProcess(tmp_path / "node") as node, ExitStack() as stack:
        transport = ServiceTransport(stack.enter_context(nacos_core.connect(node.address)))
        by_name = stack.enter_context(httpx.Client(transport=transport, timeout=PATIENCE_S))
        plain = stack.enter_context(httpx.Client(timeout=PATIENCE_S, trust_env=False))
        canary = Canary(node.address, "greeter", start)
        canary.start("1", "1", "1")
        canary.callers = {
            "nacos-core": lambda: by_name.get("http://greeter/").json()["greeting"],
            "Java": start_sdk(test_java.V3),
            "Go": start_sdk(test_go.TestGo.kind),
            SPRING_DEFAULT: start_spring("default", {}),
            "NacosLoadBalancer": start_spring("weighted", {"spring.cloud.loadbalancer.nacos.enabled": "true"}),
        }
        assert canary.go_through("nacos-core") == []


@pytest.mark.parametrize(("mode", "service"), [("interface", "providers:shop.Greeter::"), ("instance", "shop")])
def test_share_holds_for_dubbo(tmp_path, mode, service):
    """With Dubbo's default load balancer and its default warm-up, and without its retries."""

    def start(version):
        (port,) = free_ports(1)
        provider = site.start(DUBBO_MODE=mode, DUBBO_LABELS=f"ver={version}")
        assert provider.answer(provider.send("provide", application="shop", port=port, warms_up=True), START_TIMEOUT_S)
        return port, provider

    def greet():
        with one_at_a_time:
            return int(consumer.call("greet").rpartition(" ")[2])

    with open_site("dubbo", "DubboApplication", tmp_path, is_guarded=False) as site:
        canary, one_at_a_time = Canary(site.node.address, service, start), threading.Lock()
        canary.start("1", "1", "1")
        consumer = site.start(DUBBO_MODE=mode)
        assert consumer.answer(consumer.send("consume", balancer="random"), START_TIMEOUT_S)
        canary.callers = {f"Dubbo by {mode}": greet}
        print(len(canary.go_through(f"Dubbo by {mode}")), "calls failed between the kill and the push")
