"""The coupon platform serves every call through the events of a working day."""

import signal
import subprocess
import sys
import threading
from collections import Counter
from contextlib import ExitStack, suppress

import httpx
import pytest
import yaml

import nacos_core
from nacos_core.integrations.httpx import ServiceTransport
from support.cluster_process import ClusterProcess, wait_ready
from support.commands import Commands
from support.examples import copy
from support.node_process import clean_environment
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports
from support.postgres import needs_postgres, open_postgres

pytestmark = pytest.mark.process

SERVICES = {
    "templates": "-m gunicorn templates:application --bind 127.0.0.1:0 --no-control-socket --timeout 120",
    "calculation": "calculation.py 1",
    "gateway": "-m uvicorn gateway:app --port 0 --no-access-log",
}


@pytest.mark.thorough
def test_one_command_starts_it(tmp_path):
    def ask():
        with suppress(httpx.HTTPError):
            return httpx.get(f"http://127.0.0.1:{port}/price/SPRING?amount=100").raise_for_status().json()

    (port,) = free_ports(1)
    with subprocess.Popen(
        [sys.executable, copy("coupons", tmp_path) / "start.py", str(port)], env=clean_environment()
    ) as it:
        try:
            assert wait_until(ask) == {"price": "70.00", "version": "1"}
        finally:
            it.send_signal(signal.SIGINT)
    assert it.returncode == 0


class Platform:
    def __init__(self, folder, cluster, client, stack):
        self.folder, self.client, self._stack = folder, client, stack
        self.environment = clean_environment() | {"NACOS_CORE_SERVER": cluster.members}
        self.answers, self.failures = [], []
        self._is_over = threading.Event()

    def start(self, command, log="log"):
        with open(self.folder / log, "a") as file:
            words = [sys.executable, *command.split()]
            process = subprocess.Popen(words, cwd=self.folder, env=self.environment, stdout=file, stderr=file)
        self._stack.enter_context(process)
        self._stack.callback(process.terminate)
        return process

    def add(self, service, command=None):
        def list_ports():
            found = self.client.naming.list(service)
            return {each.port for each in found.hosts + found.withheld}

        before, process = list_ports(), self.start(command or SERVICES[service])
        wait_until(lambda: list_ports() - before)
        return process

    def begin_load(self, http):
        def call():
            while not self._is_over.wait(0.01):
                try:
                    self.answers.append(http.get("http://gateway/price/SPRING?amount=1000").raise_for_status().json())
                except httpx.HTTPError as error:
                    self.failures.append(repr(error))

        self._callers = [threading.Thread(target=call) for _ in range(2)]
        for each in self._callers:
            each.start()
        self._stack.callback(self.end_load)

    def end_load(self):
        self._is_over.set()
        for each in self._callers:
            each.join()

    def sample(self, field, count=30):
        """Count the values in the next answers."""
        first = len(self.answers) + 2  # those may be under way
        wait_until(lambda: len(self.answers) >= first + count or self.failures)
        assert self.failures == [], (self.folder / "log").read_text()
        return Counter(each[field] for each in self.answers[first : first + count])


@pytest.mark.slow
@pytest.mark.external
@needs_postgres
def test_no_call_fails(tmp_path):
    def describe_database(user, password):
        place = {"engine": "django.db.backends.postgresql", "name": "postgres", "host": "127.0.0.1"}
        return yaml.safe_dump(place | {"port": str(postgres.port), "user": user, "password": password})

    def list_terms(log):
        return [line.partition(":")[0] for line in (folder / log).read_text().splitlines() if line.startswith("term")]

    folder = copy("coupons", tmp_path)
    (folder / "nacos/configs/expiry.yaml").write_text("interval_seconds: 0.5")
    with ExitStack() as stack:
        postgres, cluster = stack.enter_context(open_postgres()), stack.enter_context(ClusterProcess(tmp_path))
        cluster.start()
        client = stack.enter_context(nacos_core.connect(cluster.members, request_timeout_seconds=PATIENCE_S))
        commands, platform = Commands(cluster.members), Platform(folder, cluster, client, stack)
        postgres.add_login("first", "first-password")
        (folder / "nacos/configs/database.yaml").write_text(describe_database("first", "first-password"))
        client.config.apply(folder / "nacos")
        assert platform.start("templates.py").wait(PATIENCE_S) == 0, (folder / "log").read_text()
        postgres.run("ALTER TABLE coupons OWNER TO shop")
        running = {service: platform.add(service) for service in SERVICES}
        jobs = {log: platform.start("expiry.py", log) for log in ("a", "b")}
        http = stack.enter_context(httpx.Client(transport=ServiceTransport(client), timeout=PATIENCE_S))
        platform.begin_load(http)
        assert platform.sample("price") == {"950.00": 30}

        postgres.add_login("second", "second-password")
        assert commands.run("config", "set", "database.yaml", describe_database("second", "wrong"), "--wait").code
        commands.ok("config", "set", "database.yaml", describe_database("second", "second-password"), "--wait")
        platform.sample("price")
        postgres.end_login("first")
        platform.sample("price")

        for bad in ("discount_max: lots", "discont_max: 20"):
            assert commands.run("config", "set", "calculation.yaml", bad, "--wait", "--force").code
            assert platform.sample("price") == {"950.00": 30}
        commands.ok("config", "set", "calculation.yaml", "discount_max: 20", "--wait", "--force")
        assert platform.sample("price") == {"980.00": 30}

        commands.ok("naming", "share", "calculation", "0", "version=2")
        platform.add("calculation", "calculation.py 2")
        assert platform.sample("version", 100) == {"1": 100}
        tested = [http.get("http://gateway/price/SPRING?amount=1", headers={"version": "2"}) for _ in range(10)]
        assert {each.json()["version"] for each in tested} == {"2"}
        commands.ok("naming", "share", "calculation", "10", "version=2")
        wait_until(lambda: platform.sample("version")["2"])
        assert 15 <= platform.sample("version", 500)["2"] <= 90

        for service, old in running.items():
            platform.add(service)
            old.terminate()
            old.wait(PATIENCE_S)
            platform.sample("price")
        for node in cluster.nodes:
            node.stop()
            platform.sample("price")
            node.launch()
            wait_ready(node)
            platform.sample("price")

        leader, other = sorted(jobs, key=list_terms, reverse=True)
        assert (len(set(list_terms(leader))), list_terms(other)) == (1, [])
        jobs[leader].terminate()
        wait_until(lambda: list_terms(other))
        platform.sample("price")
        platform.end_load()
        assert platform.failures == []
        print(len(platform.answers), "calls")
