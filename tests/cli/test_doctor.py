"""``nacos-core doctor`` names each problem between a client and its server, with the remedy."""

import json
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import BaseRequestHandler, ThreadingTCPServer

import anyio
import pytest

from nacos_core.cli import doctor
from nacos_core.client.diagnosis import Finding, diagnose
from nacos_core.client.login import Login
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import tls_for
from support import stopped
from support.http2_proxy import http2_proxy
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

PASSWORD = "correct horse battery staple"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    with NodeThread(tmp_path_factory.mktemp("node"), admin_password=PASSWORD, has_real_time=True) as started:
        yield started


def examine(http_port: int, grpc_port: int, *, host: str = "127.0.0.1", is_secure: bool = False, **more: object) -> str:
    """Return the findings as lines."""

    async def run() -> list[Finding]:
        server = ServerAddress(host, http_port, grpc_port, is_secure)
        options = {"environment": {}, "tls": tls_for([server], None), "timeout_seconds": PATIENCE_S} | more
        return await diagnose(server, **options)  # type: ignore[arg-type]

    return "\n".join(f"{each.outcome} {each.check}: {each.text}" for each in anyio.run(run))


@contextmanager
def web_server(status: int = 200, body: object = "", **headers: str) -> Iterator[int]:
    """Run a server that gives the same answer to every request. Yield its port."""

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            content = json.dumps(body).encode()
            self.send_response_only(status)
            for name, value in {"Content-Length": str(len(content)), **headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server.server_port
        server.shutdown()


def test_doctor_finds_no_problem_at_healthy_server(node: NodeThread) -> None:
    found = examine(node.port, node.port + 1000, login=Login("nacos", PASSWORD))
    assert [line.split(":")[0] for line in found.splitlines()] == ["ok HTTP", "ok clock", "ok login", "ok gRPC"]
    assert "clients must log in" in examine(node.port, node.port + 1000)
    refused = examine(node.port, node.port + 1000, login=Login("nacos", "x"))
    assert "user name or password of nacos is wrong" in refused
    assert 'users.set_password("nacos", ...)' in refused


@pytest.mark.parametrize(
    ("mode", "expected"),
    [("off", "note login: the server has authentication off"), ("observe", "ok login"), ("console", "ok login")],
)
def test_doctor_approves_a_login_only_if_the_server_has_checked_it(tmp_path, mode: str, expected: str) -> None:
    environment = {} if mode == "off" else {"NACOS_CORE_ADMIN_PASSWORD": PASSWORD}
    with NodeThread(tmp_path, "--auth", mode, environment=environment, has_real_time=True) as started:
        assert expected in examine(started.port, started.port + 1000, login=Login("nacos", PASSWORD))


@pytest.mark.thorough
def test_doctor_recognizes_http2_proxy(node: NodeThread) -> None:
    with http2_proxy(node.port + 1000) as port:
        found = examine(node.port, port)
    assert f"problem gRPC: port {port} is reached through an HTTP/2 proxy: forward TCP instead" in found


def test_server_warns_of_http2_proxy(node: NodeThread, caplog: pytest.LogCaptureFixture) -> None:
    with http2_proxy(node.port + 1000) as port, GrpcConnection(port) as connection:
        connection.open_stream()
        connection.send("ConnectionSetupRequest", {"clientVersion": "test"})
        assert connection.call("ServiceQueryRequest", phrases.query("a")).body["errorCode"] == 301
    node.advance(seconds=1)
    assert "HTTP/2 proxy in front of the gRPC port" in caplog.text


def test_doctor_recognizes_proxy_without_http2(node: NodeThread) -> None:
    with web_server(400) as port:  # answers the beginning of HTTP/2 with a page
        assert "speaks only HTTP/1: forward TCP instead" in examine(node.port, port)


@contextmanager
def balancer(target: int, header: bytes) -> Iterator[int]:
    """Run a balancer that sends a header first, and forwards one request and its answer. Yield its port."""

    class Forward(BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection(("127.0.0.1", target)) as server:
                server.sendall(header + self.request.recv(4096))
                self.request.sendall(server.recv(4096))

    with ThreadingTCPServer(("127.0.0.1", 0), Forward) as listening:
        threading.Thread(target=listening.serve_forever, args=(0.01,), daemon=True).start()
        yield listening.server_address[1]
        listening.shutdown()


@pytest.mark.parametrize(
    "header",
    [b"PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n", b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c" + bytes(12)],
    ids=["v1", "v2"],
)
def test_doctor_recognizes_the_proxy_protocol(node: NodeThread, header: bytes) -> None:
    with balancer(node.port, header) as http_port, balancer(node.port + 1000, header) as grpc_port:
        found = examine(http_port, grpc_port).splitlines()
    assert ["turn off the PROXY protocol" in each for each in found] == [True, True], found


def test_doctor_names_closed_ports(node: NodeThread) -> None:
    (closed,) = free_ports(1)
    assert f"no connection to port {closed} (Connection refused): clients expect gRPC" in examine(node.port, closed)
    assert f"no connection to port {closed} of 127.0.0.1 (Connection refused): start" in examine(closed, closed)


def test_doctor_names_unknown_host_once() -> None:
    (only,) = examine(1, 2, host="nacos.invalid").splitlines()
    assert "the name nacos.invalid is unknown on this machine" in only


def test_doctor_recognizes_wrong_scheme(node: NodeThread) -> None:
    found = examine(node.port, node.port + 1000, is_secure=True)
    assert "does not use TLS: use http:// instead of https://" in found


def test_doctor_compares_clocks(node: NodeThread) -> None:
    date = format_datetime(datetime.now(UTC) - timedelta(hours=1), usegmt=True)
    with web_server(200, {"version": "2.3.2"}, Date=date) as port:
        found = examine(port, node.port + 1000)
    assert "s ahead of the server's: synchronize both with NTP" in found


def test_doctor_names_server_without_grpc(node: NodeThread) -> None:
    with web_server(200, {"version": "1.4.6", "function_mode": None}) as port:
        assert "Nacos 1.4.6 has no gRPC" in examine(port, node.port + 1000)


@pytest.mark.parametrize(
    ("status", "headers", "expected"),
    [
        (200, {}, "is no Nacos server: correct address and port"),
        (302, {"Location": "http://other/"}, "redirects to http://other/"),
        (502, {}, "a proxy at port"),
        (400, {}, "uses TLS: use https://"),
    ],
)
def test_doctor_recognizes_other_servers(node: NodeThread, status: int, headers: dict[str, str], expected: str) -> None:
    with web_server(status, "The plain HTTP request was sent to HTTPS port", **headers) as port:
        assert expected in examine(port, node.port + 1000)


def test_doctor_warns_of_proxy_in_environment(node: NodeThread) -> None:
    proxy = {"HTTP_PROXY": "http://proxy:3128"}
    assert "add 127.0.0.1 to NO_PROXY" in examine(node.port, node.port + 1000, environment=proxy)
    bypassed = proxy | {"no_proxy": "127.0.0.1"}
    assert "NO_PROXY" not in examine(node.port, node.port + 1000, environment=bypassed)


def test_doctor_command_exits_with_1_after_problem(node: NodeThread, capsys: pytest.CaptureFixture[str]) -> None:
    assert doctor.main(["--server", node.url]) == 0
    assert "accepts clients" in capsys.readouterr().out
    (closed,) = free_ports(1)
    assert doctor.main(["--server", f"http://127.0.0.1:{closed}", "--json"]) == 1
    assert json.loads(capsys.readouterr().out)[0]["findings"][0]["outcome"] == "problem"


@pytest.mark.thorough
def test_troubles_of_the_cluster_are_problems(capsys: pytest.CaptureFixture[str]) -> None:
    with stopped.cluster() as cluster:
        arguments = ["--server", cluster.addresses[0]]
        cluster.advance(seconds=1.5)
        assert doctor.main(arguments) == 0
        cluster.kill(2)
        cluster.advance(seconds=4)
        capsys.readouterr()
        assert doctor.main(arguments) == 1
        problems = call_http(int(cluster.addresses[0].rpartition(":")[2]), "GET", "/health").json["problems"]
    assert f"member {cluster.addresses[2]} does not answer" in problems[0]
    lines = capsys.readouterr().out.splitlines()
    assert [line.removeprefix("  problem  health ") for line in lines if "problem" in line] == problems
