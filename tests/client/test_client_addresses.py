"""Clients and commands reach a server behind a proxy or with a context path, and name the remedy if they do not."""

import http.client
import json
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

import nacos_core
import nacos_core.testing
from nacos_core import cli
from nacos_core.client import servers
from nacos_core.client.servers import parse_servers
from nacos_core.errors import SettingsError
from nacos_core.node import run_node
from nacos_core.node.background import Background
from nacos_core.settings import Settings
from nacos_core.system.authorities import trusting
from nacos_core.testing import Server
from nacos_core.testing.clock import MovableClock
from support import stopped
from support.paths import CERTIFICATE
from support.patience import PATIENCE_S
from support.ports import closed_address, free_ports

if TYPE_CHECKING:
    Command = Callable[..., tuple[int, str, str]]

LOGIN = ("--username", "nacos", "--password", "nacos")


@pytest.fixture(scope="module")
def shared() -> Iterator[Server]:
    with stopped.server(auth=True) as server:
        yield server


@pytest.fixture
def server(shared: Server) -> Iterator[Server]:
    yield shared
    shared.reset()


@pytest.fixture
def command(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Command:
    for name in ("ADMIN_PASSWORD", "USERNAME", "PASSWORD"):
        monkeypatch.delenv(f"NACOS_CORE_{name}", raising=False)

    def run(url: str, *arguments: str) -> tuple[int, str, str]:
        try:
            code = cli.main([*arguments, "--server", url, "--timeout", str(PATIENCE_S)])
        except SystemExit as left:
            code = left.code
        return code, *capsys.readouterr()

    return run


@contextmanager
def http_proxy(server: Server, prefix: str, *, is_secure: bool = False) -> Iterator[int]:
    """Forward HTTP/1 requests below ``prefix`` to ``/nacos`` of a server. Yield the port; its gRPC port refuses."""

    class Forward(BaseHTTPRequestHandler):
        def forward(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
            if not self.path.startswith(f"{prefix}/"):
                return self.send_error(404)
            target = http.client.HTTPConnection(server.address, timeout=PATIENCE_S)
            target.request(self.command, f"/nacos{self.path.removeprefix(prefix)}", body, dict(self.headers))
            response = target.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name.lower() not in ("connection", "transfer-encoding"):
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())
            return target.close()

        do_GET = do_POST = do_PUT = do_DELETE = forward

        def log_message(self, *_: object) -> None:
            pass

    (port,) = free_ports(1)
    with socket.socket() as grpc, ThreadingHTTPServer(("127.0.0.1", port), Forward) as proxy:
        grpc.bind(("127.0.0.1", port + 1000))
        if is_secure:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(CERTIFICATE)
            proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield port
        finally:
            proxy.shutdown()


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])


@pytest.mark.parametrize(
    ("text", "name", "url"),
    [
        ("a", "http://a:8848", "http://a:8848/nacos/v1/x"),
        ("http://a:1/nacos/", "http://a:1", "http://a:1/nacos/v1/x"),
        ("http://a:1/", "http://a:1", "http://a:1/nacos/v1/x"),
        ("a:1/registry", "http://a:1/registry", "http://a:1/registry/v1/x"),
        ("https://[::1]:1/infra/nacos/", "https://[::1]:1/infra/nacos", "https://[::1]:1/infra/nacos/v1/x"),
    ],
)
def test_path_of_an_address_replaces_the_prefix(text: str, name: str, url: str) -> None:
    (found,) = parse_servers(text)
    assert (found.url, found.url_of("/nacos/v1/x")) == (name, url)


def test_only_a_url_without_a_port_has_a_second_port() -> None:
    found = parse_servers("https://a,http://a,a,https://a:8848")
    assert [each.web_port for each in found] == [443, 80, None, None]
    assert [each.grpc_ports for each in found] == [(9848, 1443), (9848, 1080), (9848,), (9848,)]


@pytest.mark.parametrize("text", ["a/b c", "a/b//c", "a/./b", "http://[::1", "ftp://ann:secret@a"])
def test_invalid_address_is_refused(text: str) -> None:
    with pytest.raises(SettingsError, match="is not a server address") as refused:
        parse_servers(text)
    assert "secret" not in str(refused.value)


@pytest.mark.parametrize("login", ["ann:secret", "ann:sec@secret", ":secret", "secret"])
def test_login_in_an_address_is_refused_without_its_text(login: str) -> None:
    with pytest.raises(SettingsError, match="'http://a:1' has a login in it") as refused:
        parse_servers(f"http://{login}@a:1")
    assert "secret" not in str(refused.value)


@pytest.mark.thorough
@pytest.mark.parametrize("prefix", ["/registry", ""])
@pytest.mark.confirms("unknown-namespace")
def test_commands_work_through_an_http_proxy(server: Server, command: Command, tmp_path: Path, prefix: str) -> None:
    with http_proxy(server, prefix) as port:
        url = f"http://127.0.0.1:{port}{prefix}/"

        def output(*arguments: str, code: int = 0) -> str:
            result = command(url, *arguments, *LOGIN)
            assert result[0] == code, result
            return result[1 if code == 0 else 2]

        content = "<html>grüß dich & a+b</html>\r\n"
        md5 = output("config", "set", "a", content, "--type", "html", "--namespace", "dev").strip()
        stored = json.loads(output("config", "get", "a", "--json", "--namespace", "dev"))
        assert (stored["content"], stored["type"], stored["md5"]) == (content, "html", md5)
        assert "is not there" in output("config", "get", "a", code=1)
        output("config", "set", "a", "1", "--create-only")
        assert "exist" in output("config", "set", "a", "2", "--create-only", code=1)
        assert "md5" in output("config", "set", "a", "2", "--cas", md5, code=1).lower()
        assert server.config.get("a").text == "1"
        assert "DEFAULT_GROUP" in output("config", "list")
        output("config", "remove", "a")
        assert server.config.get("a") is None
        output("naming", "register", "s", "10.0.0.1:80", "--persistent", "--metadata", "a=b", "--group", "g")
        assert output("naming", "list", "--group", "g") == "s\n"
        (host,) = json.loads(output("naming", "list", "s", "--json", "--group", "g"))["hosts"]
        assert (host["port"], host["ephemeral"], host["metadata"]) == (80, False, {"a": "b"})
        output("naming", "deregister", "s", "10.0.0.1:80", "--group", "g")
        assert not server.naming.list("s", group="g").hosts
        output("backup", str(tmp_path / "backup"))
        for arguments in (
            ("config", "watch", "a"),
            ("naming", "watch", "s"),
            ("naming", "register", "s", "10.0.0.1:80"),
        ):
            assert f"no connection to port {port + 1000}" in output(*arguments, code=3)
        findings = json.loads(command(url, "doctor", "--json", *LOGIN)[1])[0]["findings"]
        assert [each["check"] for each in findings if each["outcome"] == "problem"] == ["gRPC"]


def test_client_logs_in_below_the_path(server: Server) -> None:
    with http_proxy(server, "/registry") as port:
        url, offset = f"http://127.0.0.1:{port}/registry", port_of(server.address) + 1000 - port
        login = {"username": "nacos", "password": "nacos", "request_timeout_seconds": PATIENCE_S}
        with nacos_core.connect(url, grpc_port_offset=offset, **login) as client:
            assert (client.config.get("a"), client.server) == (None, url)


@pytest.mark.parametrize("login", [LOGIN, ()])
@pytest.mark.parametrize("arguments", [("config", "get", "a"), ("config", "list"), ("user", "list")])
def test_missing_path_is_named(server: Server, command: Command, arguments, login) -> None:
    with http_proxy(server, "/registry") as port:
        code, _, error = command(f"http://127.0.0.1:{port}", *arguments, *login)
    assert code != 0
    assert "add that path to its address" in error


def test_url_without_a_port_prefers_the_port_of_nacos(
    server: Server, command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.config.publish("a", "1")
    get = ("config", "get", "a", *LOGIN)
    with stopped.server() as other:
        monkeypatch.setitem(servers._WEB_PORTS, "http", port_of(server.address))
        monkeypatch.setattr(servers, "DEFAULT_PORT", port_of(other.address))
        assert command("http://127.0.0.1", "config", "history", "a")[0] == 1
        assert "is not there" in command("http://127.0.0.1", "config", "get", "a")[2]
    monkeypatch.setattr(servers, "DEFAULT_PORT", port_of(closed_address()))
    assert command("http://127.0.0.1", *get) == (0, "1", "")
    assert command("http://127.0.0.1", "doctor", *LOGIN)[0] == 0
    with http_proxy(server, "/registry", is_secure=True) as port:
        monkeypatch.setitem(servers._WEB_PORTS, "https", port)
        assert command("https://127.0.0.1/registry", *get, "--ca-file", str(CERTIFICATE)) == (0, "1", "")
        code, _, error = command("https://127.0.0.1/other", *get, "--ca-file", str(CERTIFICATE))
    assert (code, f"Connection refused; port {port}: no Nacos server" in error) == (3, True)


# --- TLS


@pytest.fixture(scope="module")
def tls_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, Path]]:
    """Yield the address of a node that asks for client certificates, and the folder of the certificates."""
    folder = tmp_path_factory.mktemp("tls")
    assert cli.main(["tls", "init", "--folder", str(folder)]) == 0
    files = {"tls_cert": "localhost.pem", "tls_key": "localhost-key.pem", "tls_client_ca": "ca.pem"}
    settings = Settings(port=0, data=folder / "data", **{name: folder / file for name, file in files.items()})
    background = Background(lambda: run_node(settings), clock=MovableClock())
    yield f"127.0.0.1:{background.resource.http_port}", folder
    background.stop()


@pytest.mark.thorough
@pytest.mark.parametrize(
    "arguments", [("config", "get", "a"), ("config", "list"), ("user", "list", *LOGIN), ("doctor",)]
)
def test_tls_errors_name_the_remedy(server: Server, tls_node, command: Command, arguments) -> None:
    address, folder = tls_node

    def error(url: str, *options: object) -> str:
        code, output, message = command(url, *arguments, *map(str, options))
        assert code == (1 if arguments == ("doctor",) else 3)
        return output + message

    assert "uses TLS: use https://" in error(f"http://{address}")
    assert "use http:// instead of https://" in error(f"https://{server.address}", "--ca-file", CERTIFICATE)
    assert "name its file with --ca-file" in error(f"https://{address}")
    other_authority = error(f"https://{address}", "--ca-file", CERTIFICATE)
    assert f"{CERTIFICATE} has no authority that confirms" in other_authority
    assert "--ca-file" not in other_authority
    assert "name one with --cert-file" in error(f"https://{address}", "--ca-file", folder / "ca.pem")


@pytest.mark.usefixtures("skipped_waits")
def test_errors_of_the_client_name_its_arguments(tls_node) -> None:
    address, folder = tls_node
    for url, files, remedy in (
        (f"http://{address}", {}, "uses TLS: use https://"),
        (f"https://{address}", {}, "name its file with ca_file"),
        (f"https://{address}", {"ca_file": folder / "ca.pem"}, "name one with cert_file"),
    ):
        with nacos_core.connect(url, request_timeout_seconds=PATIENCE_S, **files) as client:  # noqa: SIM117
            with pytest.raises(nacos_core.Unreachable, match=remedy):
                client.config.get("a")


def test_given_authority_is_not_checked_strictly(monkeypatch: pytest.MonkeyPatch) -> None:
    create = ssl.create_default_context

    def create_as_python_3_13(**arguments: object) -> ssl.SSLContext:
        context = create(**arguments)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_as_python_3_13)
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.delenv(name, raising=False)
    given = trusting(CERTIFICATE)
    assert not given.verify_flags & ssl.VERIFY_X509_STRICT
    assert (given.verify_mode, given.check_hostname) == (ssl.CERT_REQUIRED, True)
    assert trusting(None).verify_flags & ssl.VERIFY_X509_STRICT


# --- login


@pytest.mark.thorough
@pytest.mark.parametrize(
    "arguments",
    [("config", "set", "a", "1"), ("config", "list"), ("naming", "list"), ("namespace", "list"), ("cluster", "list")],
)
def test_all_commands_follow_one_login_rule(
    server: Server, command: Command, monkeypatch: pytest.MonkeyPatch, arguments
) -> None:
    monkeypatch.setattr("nacos_core.cli.shared.credentials._has_terminal", lambda: False)

    def result(*options: str) -> tuple[int, str]:
        return command(server.url, *arguments, *options)[::2]

    code, error = result()
    assert (code, "the server needs a login: give --username" in error) == (1, True)
    assert result("--password", "nacos")[0] == 0
    code, error = result("--username", "nacos", "--password", "wrong")
    assert (code, error.endswith("wrong user name or password\n")) == (1, True)
    monkeypatch.setenv("NACOS_CORE_ADMIN_PASSWORD", "nacos")
    assert (result()[0], result("--username", "nacos")[0]) == (0, 0)
    code, error = result("--username", "ann")
    assert (code, "user ann needs a password" in error) == (2, True)
    monkeypatch.setenv("NACOS_CORE_ADMIN_PASSWORD", "wrong")
    code, error = result()
    assert (code, "wrong user name or password (nacos with NACOS_CORE_ADMIN_PASSWORD)" in error) == (1, True)


def test_password_of_another_server_does_not_stop_commands(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NACOS_CORE_ADMIN_PASSWORD", "of another server")
    with stopped.server() as open_server, open_server.faults.refuse("login"):
        for arguments in (("config", "set", "a", "1"), ("config", "list"), ("doctor",)):
            assert command(open_server.url, *arguments)[::2] == (0, "")


# --- naming list


def test_naming_list_shows_disabled_instances(server: Server, command: Command) -> None:
    server.naming.register("s", "10.0.0.1", 1, enabled=False, cluster="a")
    server.naming.register("s", "10.0.0.2", 2)

    def rows(*options: str) -> list[list[str]]:
        code, output, error = command(server.url, "naming", "list", "s", *options, *LOGIN)
        assert (code, error) == (0, "")
        return [line.split() for line in output.splitlines()]

    head = ["ADDRESS", "CLUSTER", "WEIGHT", "HEALTHY", "METADATA", "STATE"]
    disabled, serving = ["10.0.0.1:1", "a", "1", "yes", "-", "disabled"], ["10.0.0.2:2", "DEFAULT", "1", "yes"]
    assert rows() == [head, disabled, serving]
    assert rows("--clusters", "a") == [head, disabled]
    assert rows("--healthy") == [head, serving]
