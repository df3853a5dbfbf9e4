"""TLS of a node: both protocols, certificates of clients, and certificates that change while it runs."""

import shutil
import socket
import ssl
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import anyio
import httpx
import pytest

import nacos_core
from nacos_core.cli import doctor
from nacos_core.cli.encryption import tls
from nacos_core.cli.encryption.authority import create_authority, issue_certificate
from nacos_core.client import Unreachable
from nacos_core.client.login import Login
from nacos_core.client.servers import parse_servers
from nacos_core.client.tls import tls_for
from support.node_process import NodeProcess
from support.patience import PATIENCE_S

LIST = "/nacos/v1/ns/instance/list?serviceName=orders"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("certificates")
    assert tls.main(["init", "--folder", str(folder), "server", "other", "client"]) == 0
    for end in (".pem", "-key.pem"):
        shutil.copy(folder / f"server{end}", folder / f"used{end}")
    return folder


def start(tmp_path_factory: pytest.TempPathFactory, folder: Path, *arguments: str) -> NodeProcess:
    files = ("--tls-cert", str(folder / "used.pem"), "--tls-key", str(folder / "used-key.pem"))
    return NodeProcess(tmp_path_factory.mktemp("node"), *files, *arguments)


@pytest.fixture(scope="module")
def open_node(tmp_path_factory: pytest.TempPathFactory, folder: Path) -> Iterator[NodeProcess]:
    with start(tmp_path_factory, folder, "--tls", "optional") as node:
        yield node


@pytest.fixture(scope="module")
def strict_node(tmp_path_factory: pytest.TempPathFactory, folder: Path) -> Iterator[NodeProcess]:
    with start(tmp_path_factory, folder, "--tls-client-ca", str(folder / "ca.pem")) as node:
        yield node


def wait_for(condition: Callable[[], object]) -> None:
    until = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < until, "waited too long"
        time.sleep(0.05)


def test_both_protocols_use_tls_beside_plain_text(open_node: NodeProcess, folder: Path) -> None:
    https, http = (f"{scheme}://{open_node.address}" for scheme in ("https", "http"))
    for server, trust in ((https, {"ca_file": folder / "ca.pem"}), (http, {})):
        with nacos_core.connect(server, **trust) as client:
            client.config.publish(f"{server[:5]}.yaml", "a: " + "x" * 300_000)
            client.naming.register("orders", f"10.0.0.{len(trust)}", 80)
            assert client.server == server
    secure = ssl.create_default_context(cafile=folder / "ca.pem")
    assert (
        httpx.get(https + LIST, verify=secure, timeout=PATIENCE_S).json()["name"]
        == httpx.get(http + LIST, timeout=PATIENCE_S).json()["name"]
    )
    metrics = httpx.get(f"{https}/nacos/actuator/prometheus", verify=secure, timeout=PATIENCE_S).text
    assert "nacos_core_tls_connections 1\n" in metrics
    assert "nacos_core_tls_days_left 364.9" in metrics


def serial(node: NodeProcess) -> str:
    return ssl.get_server_certificate(("127.0.0.1", node.port))


@pytest.mark.thorough
def test_changed_certificate_is_loaded_while_the_node_runs(open_node: NodeProcess, folder: Path) -> None:
    first = serial(open_node)
    shutil.copy(folder / "other.pem", folder / "used.pem")
    wait_for(lambda: "the private key does not belong to the certificate" in open_node.errors)
    assert serial(open_node) == first
    shutil.copy(folder / "other-key.pem", folder / "used-key.pem")
    wait_for(lambda: serial(open_node) != first)
    assert serial(open_node).split() == (folder / "other.pem").read_text().split()


def test_plain_text_is_refused_if_tls_is_required(strict_node: NodeProcess) -> None:
    refused = httpx.get(f"http://{strict_node.address}{LIST}", timeout=PATIENCE_S)
    assert (refused.status_code, refused.text) == (400, "This server accepts only encrypted connections (https).\r\n")


@pytest.mark.thorough
@pytest.mark.usefixtures("skipped_waits")
def test_clients_need_a_certificate_of_the_authority(strict_node: NodeProcess, folder: Path) -> None:
    server, trust = f"https://{strict_node.address}", {"ca_file": folder / "ca.pem"}
    own = {"cert_file": folder / "client.pem", "key_file": folder / "client-key.pem"}
    with nacos_core.connect(server, **trust, **own) as client:
        client.naming.register("orders", "10.0.0.1", 80)
        assert len(client.naming.list("orders").hosts) == 1
    old = issue_certificate((folder / "ca-key.pem").read_text(), ["old"], 1, int(time.time()) - 100 * 86_400)
    (folder / "old.pem").write_text("".join(old))
    for given, reason in (({}, "has no certificate"), ({"cert_file": folder / "old.pem"}, "certificate has expired")):
        with (
            nacos_core.connect(server, request_timeout_seconds=1, **trust, **given) as client,
            pytest.raises(Unreachable),
        ):
            client.config.get("a")
        wait_for(lambda reason=reason: reason in strict_node.errors)


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore:ssl.TLSVersion")
@pytest.mark.parametrize(
    ("version", "ciphers"),
    [(ssl.TLSVersion.TLSv1_1, "ALL:@SECLEVEL=0"), (ssl.TLSVersion.TLSv1_2, "AES128-GCM-SHA256:AES256-SHA:@SECLEVEL=0")],
    ids=["old version", "ciphers without forward secrecy"],
)
def test_weak_encryption_is_refused(open_node: NodeProcess, version: ssl.TLSVersion, ciphers: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ciphers(ciphers)
    context.minimum_version = context.maximum_version = version
    with socket.create_connection(("127.0.0.1", open_node.port), PATIENCE_S) as plain, pytest.raises(ssl.SSLError):
        context.wrap_socket(plain)
    reason = "offers no cipher" if version == ssl.TLSVersion.TLSv1_2 else "offers neither TLS 1.2 nor 1.3"
    wait_for(lambda: reason in open_node.errors)


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_both_versions_negotiate_the_protocol(open_node: NodeProcess, folder: Path, version: ssl.TLSVersion) -> None:
    context = ssl.create_default_context(cafile=folder / "ca.pem")
    context.minimum_version = context.maximum_version = version
    for port, protocol in ((open_node.port, "http/1.1"), (open_node.grpc_port, "h2")):
        context.set_alpn_protocols([protocol])
        plain = socket.create_connection(("127.0.0.1", port), PATIENCE_S)
        with context.wrap_socket(plain, server_hostname="127.0.0.1") as secure:
            assert secure.selected_alpn_protocol() == protocol


def test_doctor_and_log_explain_refused_client_certificates(
    strict_node: NodeProcess, folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    now = int(time.time())
    own, foreign = (folder / "ca-key.pem").read_text(), create_authority(1, now)[1]
    (folder / "foreign.pem").write_text("".join(issue_certificate(foreign, ["a"], 1, now)))
    (folder / "expired.pem").write_text("".join(issue_certificate(own, ["a"], 1, now - 100 * 86_400)))
    common = [f"--server=https://{strict_node.address}", f"--ca-file={folder}/ca.pem", f"--timeout={PATIENCE_S}"]
    for given, reason in (
        ([], "asks for a client certificate"),
        ([f"--cert-file={folder}/foreign.pem"], "does not trust the client certificate"),
        ([f"--cert-file={folder}/expired.pem"], "the client certificate has expired"),
    ):
        assert doctor.main([*common, *given]) == 1
        assert reason in capsys.readouterr().out
    wait_for(lambda: "not from an authority in --tls-client-ca" in strict_node.errors)


@pytest.mark.usefixtures("skipped_waits")
def test_login_without_a_client_certificate_raises_unreachable(strict_node: NodeProcess, folder: Path) -> None:
    servers = parse_servers(f"https://{strict_node.address}")
    login = Login("ann", "x", tls_for(servers, folder / "ca.pem"), timeout_seconds=PATIENCE_S)
    with pytest.raises(Unreachable):
        anyio.run(login.token, servers[0])
