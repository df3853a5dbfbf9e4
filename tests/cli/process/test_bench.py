"""`nacos-core bench`, with the real generator. No test depends on a figure."""

import json
import signal
import ssl
import subprocess
import sys
from pathlib import Path

import pytest

import nacos_core
from nacos_core.cli.bench import loads
from nacos_core.cli.encryption import tls
from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands
from support.node_process import NodeProcess, clean_environment
from support.patience import PATIENCE_S, wait_until

COMMAND = [sys.executable, "-m", "nacos_core", "bench"]


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificates")
    assert tls.main(["init", "--folder", str(folder), "localhost", "other"]) == 0
    return folder


@pytest.fixture(scope="module")
def locked(tmp_path_factory, certificates):
    files = "--tls-cert", f"{certificates}/localhost.pem", "--tls-key", f"{certificates}/localhost-key.pem"
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeProcess(tmp_path_factory.mktemp("node"), "--auth", "on", *files, environment=environment) as node:
        yield node


@pytest.fixture
def node(tmp_path):
    with NodeProcess(tmp_path) as node:
        yield node


def check_figures(printed: str) -> None:
    found = json.loads(printed)["loads"]
    assert [each["name"] for each in found] == [each.name for each in loads.LOADS]
    assert all(0 < each["p50Ms"] <= each["p99Ms"] and not each["errorsCount"] for each in found)
    assert [bool(each["perSecond"]) for each in found] == [True, True, True, False, False]


def check_nothing_is_left(commands: Commands, namespace: str = "") -> None:
    assert [each["namespace"] for each in commands.run("namespace", "list", "--json").json()] == ["public"]
    assert "load-" not in commands.run("config", "list", "-n", namespace).out
    assert not commands.run("status", "--json").json()["services"]


@pytest.mark.thorough
def test_bench_measures_a_node_of_its_own_whatever_the_variables_name(tmp_path):
    environment = clean_environment() | {"NACOS_CORE_SERVER": "http://127.0.0.1:1", "TMPDIR": str(tmp_path)}
    words = [*COMMAND, "--seconds", "0.5", "--json"]
    check_figures(subprocess.check_output(words, env=environment, text=True, timeout=2 * PATIENCE_S))
    assert not list(tmp_path.iterdir())


def test_bench_logs_in_over_tls_and_leaves_nothing(locked, certificates):
    login = "--ca-file", f"{certificates}/ca.pem", "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD
    commands = Commands(f"https://localhost:{locked.port}", *login)
    check_figures(commands.ok("bench", "--seconds", "0.5", "--json"))
    check_nothing_is_left(commands)


def test_bench_names_the_missing_right_first(locked, certificates):
    server = f"https://localhost:{locked.port}", "--ca-file", f"{certificates}/ca.pem"
    with nacos_core.connect(server[0], ca_file=server[2], username="nacos", password=ADMINISTRATOR_PASSWORD) as client:
        client.users.create("ann", password := "a long password of ann")
    assert "needs an administrator" in Commands(*server, "--username", "ann", "--password", password).refused("bench")


def test_generator_sends_no_token_to_a_server_with_another_certificate(locked, certificates):
    other = ssl.PEM_cert_to_DER_cert(
        Path(certificates, "other.pem").read_text().partition(ssl.PEM_FOOTER)[0] + ssl.PEM_FOOTER
    )
    with pytest.raises(nacos_core.NacosCoreError, match="invalid peer certificate"):
        loads.measure(loads.LOADS[0], loads.Target("127.0.0.1", locked.grpc_port, "token", other), 0.1)


def test_bench_objects_to_a_server_with_clients(node):
    commands = Commands(f"http://{node.address}")
    with nacos_core.connect(node.address) as client, client.config.watch("app.yaml"):
        client.config.get("other")  # it follows the request that listens
        refusal = commands.refused("bench")
        assert ("has 1 client" in refusal, "--force=cuts-off" in refusal) == (True, True)
        check_nothing_is_left(commands)


def test_ctrl_c_removes_the_namespace_with_its_data(node):
    commands = Commands(f"http://{node.address}")

    def find_namespace():
        listed = commands.run("namespace", "list", "--json").json()
        return next((each["namespace"] for each in listed if each["configCount"]), None)

    words = [*COMMAND, "--seconds", "60", "--server", node.address]
    with subprocess.Popen(words, env=clean_environment()) as bench:
        try:
            wait_until(find_namespace)
            namespace = find_namespace()
        finally:
            bench.send_signal(signal.SIGINT)
        assert bench.wait(PATIENCE_S) == 130
    check_nothing_is_left(commands, namespace)
