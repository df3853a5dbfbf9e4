"""`nacos-core run` asks a health URL, and ends its drain in time for a pod."""

import sys
from unittest.mock import AsyncMock, Mock

import pytest
import trio
import trio.testing

import nacos_core
from nacos_core.cli.agents.registration import Registration
from support.agents import open_agents
from support.patience import wait_until
from support.ports import free_ports

WEB_PROGRAM = """
import http.server, pathlib, sys

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(int(pathlib.Path(self.path[1:]).read_text()))
        self.end_headers()

http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""


@pytest.fixture
def agents(tmp_path):
    with open_agents(tmp_path) as opened:
        yield opened


@pytest.mark.parametrize("origin", ["", pytest.param("http://127.0.0.1:{}", marks=pytest.mark.thorough)])
def test_the_registration_follows_the_health_url(agents, origin):
    def answer(status):
        (agents.folder / "next").write_text(status)
        (agents.folder / "next").replace(agents.folder / "health")

    port, naming = str(free_ports(1)[0]), agents.server.naming
    answer("503")
    options = ["--register", f"shop:{port}", "--health-url", origin.format(port) + "/health", "--wait-for-caches", "0"]
    agents.start("run", *options, "--", sys.executable, "-c", WEB_PROGRAM, port)
    wait_until(lambda: agents.read("log").count('" 503') > 1)
    assert not naming.list("shop").hosts
    answer("200")
    ip = wait_until(lambda: naming.list("shop").hosts)[0].ip
    answer("302")
    agents.wait_for("leaving shop, because its health URL answers with status 302")
    wait_until(lambda: not naming.list("shop").hosts)
    with nacos_core.connect(agents.server.url) as client:
        assert [each.reason for each in client.cluster.overview().services] == ["not-ready"]
        client.naming.drain(ip, int(port), cache_seconds=0)
        answer("200")
        wait_until(lambda: client.naming.history("shop").events[0].kind == "healthy")
    assert not naming.list("shop").hosts


@pytest.mark.parametrize("words", [("--health-url", "/health"), ("--register", "shop:1", "--health-url", "health")])
def test_a_health_url_that_cannot_work_is_refused(agents, words):
    refused = agents.run("run", *words, "--", "echo", "started")
    assert (refused.returncode, refused.stdout, "--health-url" in refused.stderr) == (2, "", True)


@pytest.mark.parametrize(
    ("is_in_pod", "cache_seconds", "seconds"), [(True, None, 24), (False, None, 40), (True, 35, 35)]
)
def test_the_default_drain_fits_the_grace_period_of_a_pod(monkeypatch, is_in_pod, cache_seconds, seconds):
    async def wait_for_java(*address, **options):
        await trio.sleep(35)

    async def drain():
        await registration._register("127.0.0.1")
        await registration.drain()
        return trio.current_time()

    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    if is_in_pod:
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    client, server = Mock(naming=AsyncMock(drain=wait_for_java)), Mock(server="127.0.0.1:1", timeout=5)
    registration = Registration(Mock(), client, server, "shop", 80, "G", "127.0.0.1", "C", 1, (), None, cache_seconds)
    assert trio.run(drain, clock=trio.testing.MockClock(autojump_threshold=0)) == seconds
