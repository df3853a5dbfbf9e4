"""Outside checks of rollouts over real connections, also to a real Prometheus; and the events of webhooks."""

import json
import re
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

import nacos_core
from nacos_core import cli
from nacos_core.cli.shared.exit_codes import NEEDS_PERSON
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import wait_until
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.reviews import KEY, Team
from support.tools import need
from support.webhook_receiver import Receiver
from support.wire.client import call_http

LOOPBACK = ("--webhook-networks", "127.0.0.1/32")


@dataclass
class Settings:
    pool: int


@contextmanager
def serve(answer: Callable[[BaseHTTPRequestHandler], tuple[int, str]]) -> Iterator[str]:
    """Answer GET requests on a free port, and yield host and port."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, text = answer(self)
            self.send_response(status)
            self.send_header("content-type", "text/plain; version=0.0.4")
            self.send_header("location", "/elsewhere")
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, *arguments: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("node"), *LOOPBACK) as running:
        yield running


@pytest.fixture
def run(node: NodeProcess, capsys: pytest.CaptureFixture[str]) -> Callable[..., tuple[int, str]]:
    def run(*arguments: str) -> tuple[int, str]:
        return cli.main([*arguments, "--server", node.address, "--timeout", "60"]), "".join(capsys.readouterr())

    return run


@contextmanager
def listen(node: NodeProcess, name: str) -> Iterator[Callable[[], str]]:
    """Publish `pool: 10`, and yield a function that returns the content that a listening client has."""
    with nacos_core.connect(node.address, request_timeout_seconds=60) as client:
        client.config.publish(name, "pool: 10", type="yaml")
        settings = client.config.live(name, Settings)
        yield lambda: str(settings.value.pool)


def test_check_outside_the_networks_is_refused(run: Callable) -> None:
    with serve(lambda request: (200, "")) as allowed:
        host = allowed.replace("127.0.0.1", "127.0.0.2")  # macOS cannot bind it, and the refusal needs no server
        for option, value, words in (
            ("--health-path", "/health", "--health-check-networks lists no network"),
            ("--check-url", f"http://ann:hunter2@{host}/", "--webhook-networks does not allow 127.0.0.2"),
        ):
            code, text = run("config", "set", "refused", "a", "--steps", "50", option, value)
            assert (code, words in text, "hunter2" in text) == (1, True, False), text
    assert run("config", "set", "refused", "a", "--steps", "50", "--query", "up")[0] == 2
    with pytest.raises(SystemExit):
        run("config", "set", "refused", "a", "--steps", "50", "--check-url", "")
    assert run("changes", "--name", "refused", "--json")[1].startswith("[]\n")


@pytest.mark.thorough
def test_redirect_is_not_followed(node: NodeProcess, run: Callable) -> None:
    paths = set()
    with serve(lambda request: (paths.add(request.path) or 302, "")) as host, listen(node, "moved.yaml"):
        options = ("--steps", "100", "--pause", "1", "--check-url", f"http://{host}/a", "--wait")
        code, text = run("config", "set", "moved.yaml", "pool: 20", *options)
    assert (code, paths) == (6, {"/a"}), text


@pytest.mark.thorough
def test_instance_that_comes_during_the_first_reading_is_read_before_the_first_step(tmp_path: Path) -> None:
    pools = []

    def register(host: str) -> tuple[int, str]:
        client.naming.register("late", "127.0.0.1", int(host.rpartition(":")[2]))
        return 200, ""

    with (
        NodeProcess(tmp_path, "--health-check-networks", "127.0.0.1/32") as node,
        listen(node, "late.yaml") as pool,
        nacos_core.connect(node.address) as client,
        serve(lambda _: (pools.append(pool()) or 200, "")) as late,
        serve(lambda _: register(late)) as early,
    ):
        register(early)
        options = ("--steps", "100", "--pause", "1h", "--health-path", "/health", "--server", node.address)
        assert cli.main(["config", "set", "late.yaml", "pool: 20", *options]) == 0
        wait_until(lambda: "20" in pools, PATIENCE_S, lambda: f"{pools}")
    assert pools[0] == "10"


@pytest.mark.thorough
def test_checks_survive_review_and_restart_and_webhooks_hear(tmp_path: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    logins = []
    with (
        NodeProcess(tmp_path, "--auth", "on", *LOOPBACK, environment=environment) as node,
        serve(lambda request: (logins.append(request.headers["authorization"]) or 200, "")) as host,
        Receiver() as receiver,
    ):
        team = Team(node.port)
        team.admin.do("POST", "/nacos/v3/admin/core/webhook", name="all", url=receiver.url)
        form = KEY | {
            "force": "true",
            "content": "threads: 2",
            "pauseSeconds": 1,
            "checkUrl": f"http://ann:hunter2@{host}/t0ken",
        }
        id = team.ann.ask("POST", "/nacos/v3/admin/cs/rollout/checked", **form, review="open", changeMessage="x")
        id = id.json["data"]["id"]
        shown = team.bob.do("GET", "/nacos/v3/admin/review/request", id=id)
        assert f"the URL http://{host}/…" in shown["notes"][0]
        assert team.bob.approve(id).status == 200
        wait_until(lambda: bool(receiver.accepted("rollout.waiting")), PATIENCE_S, lambda: node.errors)
        node.kill()
        logins.clear()
        node.start()
        wait_until(lambda: bool(logins), PATIENCE_S, lambda: node.errors)
        assert logins[0] == "Basic YW5uOmh1bnRlcjI="
        team.admin.do("DELETE", "/nacos/v3/admin/review/protection", namespaceId=KEY["namespaceId"])
        wait_until(lambda: bool(receiver.accepted("review.unprotected")), PATIENCE_S, lambda: node.errors)
        audit = team.admin.do("GET", "/nacos/v3/auth/audit/list")
        listed = team.admin.do("GET", "/nacos/v3/admin/cs/rollout/list", **KEY)
    assert (
        f" in {KEY['namespaceId']} waits for a person: no client" in receiver.accepted("rollout.waiting")[0]["summary"]
    )
    assert receiver.accepted("review.unprotected")[0]["user"] == "nacos"
    assert "namespace.unprotect" in [each["action"] for each in audit["entries"]]
    visible = json.dumps([shown, audit, listed, node.errors, [each.json for each in receiver.received]])
    assert not [each for each in ("hunter2", "t0ken") if each in visible]


@pytest.mark.external
def test_prometheus_judges_values(node: NodeProcess, run: Callable, tmp_path: Path) -> None:
    need("prometheus")
    (port,) = free_ports(1)

    def roll_out(content: str, query: str, pause: str) -> tuple[int, str]:
        options = ("--steps", "100", "--pause", pause, "--prometheus", f"http://127.0.0.1:{port}", "--query", query)
        code, text = run("config", "set", "measured.yaml", content, *options, "--wait")
        if code == NEEDS_PERSON:
            assert run("changes", "undo", re.findall(r"change-\d+", text)[0])[0] == 0
        return code, text.splitlines()[-1]

    def has_sample() -> bool:
        try:
            return '"value"' in call_http(port, "GET", "/api/v1/query", {"query": "errors"}).text
        except OSError:
            return False

    with listen(node, "measured.yaml") as pool, serve(lambda _: (200, f"errors {int(pool() == '1')}\n")) as host:
        job = {"job_name": "a", "scrape_interval": "1s", "static_configs": [{"targets": [host]}]}
        (tmp_path / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
        command = ["prometheus", "--config.file=prometheus.yml", f"--web.listen-address=127.0.0.1:{port}"]
        with subprocess.Popen([*command, "--storage.tsdb.path=data"], cwd=tmp_path) as prometheus:
            try:
                wait_until(has_sample, PATIENCE_S, lambda: "Prometheus has no sample")
                for content, query, pause, code, words in (
                    ("pool: 20", "max_over_time(errors[5m]) < bool 1", "1", 0, "the Prometheus query: passed"),
                    ("pool: 30", "errors > 0", "1", 6, "the result is empty"),
                    ("pool: 30", "errors <", "1", 6, "Prometheus refuses the query"),
                    ("pool: 30", "scalar(vector(2))", "1", 6, "neither 0 nor 1"),
                    ("pool: 1", "max_over_time(errors[5m]) < bool 1", "1h", 5, "query fails: the result is 0"),
                ):
                    result = roll_out(content, query, pause)
                    assert (result[0], words in result[1]) == (code, True), result
            finally:
                prometheus.kill()
