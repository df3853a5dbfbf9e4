"""Commands and the health check find the node of their container."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from nacos_core.cli.encryption import tls
from nacos_core.cli.shared.own_node import find_own_node
from support.cluster_process import wait_until
from support.forks import run_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S
from support.ports import free_ports

CONTAINER = (sys.executable, "-m", "nacos_core.container")


@pytest.mark.parametrize(
    ("variables", "url"),
    [
        ({}, "http://127.0.0.1:8848"),
        ({"PORT": "9000", "HOST": "::"}, "http://127.0.0.1:9000"),
        ({"PORT": "tcp://10.0.0.1:8848"}, "http://127.0.0.1:8848"),
        ({"PORT": "0", "HOST": "::1,127.0.0.1", "TLS_CERT": "a.pem"}, "https://[::1]:8848"),
    ],
)
def test_default_server_follows_the_variables(variables: dict[str, str], url: str) -> None:
    assert find_own_node({f"NACOS_CORE_{name}": value for name, value in variables.items()}).url == url


@pytest.mark.thorough
def test_commands_follow_port_and_tls_of_the_arguments(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from nacos_core.container import health

    assert tls.main(["init", "--folder", str(tmp_path), "nacos.example", "other.example"]) == 0
    certificate, (port,) = tmp_path / "nacos.example.pem", free_ports(1)
    monkeypatch.setenv("NACOS_CORE_DATA", str(tmp_path / "data"))
    environment = clean_environment() | {"NACOS_CORE_DATA": str(tmp_path / "data"), "NACOS_CORE_ADMIN_PASSWORD": "own"}
    options = [f"--port={port}", "--tls-cert", str(certificate), "--tls-key", str(tmp_path / "nacos.example-key.pem")]
    with subprocess.Popen([*CONTAINER, *options], env=environment) as node:
        try:
            wait_until((tmp_path / "data" / "node.json").exists, PATIENCE_S, lambda: "the node does not start")
            wait_until(lambda: health.main() == 0, PATIENCE_S, lambda: "the node is not healthy")
            for command in ("config set a b", "cluster list", "doctor"):
                done = run_command(command.split(), tmp_path, environment)
                assert done.returncode == 0, done.stdout + done.stderr
            other = tmp_path / "other.example.pem"
            environment |= {"NACOS_CORE_PORT": str(port), "NACOS_CORE_TLS_CERT": str(other), "NACOS_CORE_DATA": ""}
            assert "certificate" in run_command(["cluster", "list"], tmp_path, environment).stderr
        finally:
            node.kill()


def test_sigterm_before_the_start_of_python_ends_the_container(tmp_path: Path) -> None:
    def block_and_send() -> None:  # as the entry point of the image, with the earliest possible signal
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        os.kill(os.getpid(), signal.SIGTERM)

    command = [*CONTAINER, "--port", "0"]
    options = {"cwd": tmp_path, "env": clean_environment(), "timeout": PATIENCE_S}
    subprocess.run(command, preexec_fn=block_and_send, check=True, **options)  # type: ignore[call-overload]
    assert list(tmp_path.iterdir()) == []
