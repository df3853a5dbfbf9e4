"""Clients of all SDKs use TLS, and stay connected while a site switches to it and renews its certificate."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

import test_go
import test_java
import test_node
import test_python
import test_rust
from harness import Client, ClientKind, instance, ports, unique
from nacos_core.cli.encryption import tls
from scenarios import wait_until
from support.node_process import NodeProcess
from support.patience import PATIENCE_S

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(1800)]
KINDS = (
    test_java.V2,
    test_java.V3,
    test_go.TestGo.kind,
    test_python.TestPython3.kind,
    test_node.TestNode.kind,
    pytest.param(
        test_rust.TestRust.with_tls,
        marks=pytest.mark.skipif(
            "NACOS_CORE_RUST_TLS" not in os.environ,
            reason="needs NACOS_CORE_RUST_TLS=1: with TLS, the client compiles for minutes",
        ),
    ),
)


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.name)
def test_clients_survive_the_switch_to_tls_and_a_new_certificate(
    kind: ClientKind, command_of: Callable[[ClientKind], list[str]], tmp_path: Path
) -> None:
    command = command_of(kind)
    folder = tmp_path / "certificates"
    assert tls.main(["init", "--folder", str(folder), "server", "renewed", "client"]) == 0
    use(folder, "server")
    files = ("--tls-cert", str(folder / "used.pem"), "--tls-key", str(folder / "used-key.pem"))
    node = NodeProcess(tmp_path / "node", *files, "--tls", "optional")
    environment = {"CLIENT_TLS": str(folder), "NODE_EXTRA_CA_CERTS": str(folder / "ca.pem")}
    environment["NACOS_CLIENT_TLS_CA_CERT"] = str(folder / "ca.pem")
    clients: list[Client] = []
    try:
        node.start()
        for name, variables in (("plain", {}), ("encrypted", environment)):
            if name == "encrypted" or kind is not test_rust.TestRust.with_tls:
                clients.append(Client(kind, command, node.address, tmp_path / name, variables))
        for client in clients:
            client.wait_ready()
        data_id, service, encrypted = unique("data"), unique("service"), clients[-1]
        assert clients[0].publish(data_id, "first")
        assert encrypted.register(service, instance(7001))
        wait_until(lambda: encrypted.get(data_id) == "first", PATIENCE_S, "the first content")
        wait_until(lambda: ports(clients[0].instances(service)) == [7001], PATIENCE_S, "the instance")

        use(folder, "renewed")
        wait_until(lambda: "loaded the changed certificate" in node.errors, PATIENCE_S, "the new certificate")
        node.stop()
        node.arguments = [
            *files,
            *(() if is_without_certificate(kind) else ("--tls-client-ca", str(folder / "ca.pem"))),
        ]
        node.start()
        within_s = kind.recovery_time.seconds
        wait_until(lambda: has_recovered(encrypted, service), within_s, "the client to register again")
        # SDKs have a second connection for configurations, which may return later.
        wait_until(lambda: bool(encrypted.publish(data_id, "second")), within_s, "the client to publish again")
        wait_until(lambda: encrypted.get(data_id) == "second", PATIENCE_S, "the second content")
    finally:
        for client in clients:
            client.close()
        node.stop()


def use(folder: Path, name: str) -> None:
    for end in ("-key.pem", ".pem"):
        shutil.copy(folder / f"{name}{end}", folder / f"used{end}")


def is_without_certificate(kind: ClientKind) -> bool:
    """Return whether the SDK cannot present a certificate of its own."""
    return kind in (test_node.TestNode.kind, test_rust.TestRust.with_tls)


def has_recovered(client: Client, service: str) -> bool:
    try:
        return ports(client.instances(service)) == [7001]
    except Exception:
        return False
