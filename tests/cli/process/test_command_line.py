"""The command line as other software uses it: options and their sources, output, signals and exit codes."""

import os
import re
import signal
import socket
import subprocess
import sys
import time
from importlib import metadata
from pathlib import Path

import msgspec
import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft import entries
from nacos_core.consensus.raft.entries import Entry
from nacos_core.features.config.commands import PublishConfig
from nacos_core.replication import commands
from support.cluster_process import wait_until
from support.forks import run_command
from support.node_process import NodeProcess, StartNode, clean_environment, log_lines
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

COMMAND = [sys.executable, "-m", "nacos_core"]
READINESS = ["/nacos/v3/admin/core/state/readiness", "/nacos/v1/console/health/readiness"]


def run(*arguments: str, folder: Path, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a command that ends by itself."""
    return run_command(arguments, folder, clean_environment() | environment)


def refusal(done: subprocess.CompletedProcess[str]) -> str:
    """Check that a run failed because of its settings, and return the message."""
    assert done.returncode != 0
    assert "Traceback" not in done.stderr
    assert "ready" not in done.stdout
    return done.stderr


def test_version_and_help_are_printed(tmp_path: Path) -> None:
    version = run("--version", folder=tmp_path)
    assert (version.returncode, version.stdout.strip()) == (0, f"nacos-core {metadata.version('nacos-core')}")
    usage = run("--help", folder=tmp_path)
    assert usage.returncode == 0
    for option in ("host", "port", "data", "auth", "insecure", "log-level", "config", "version"):
        assert f"--{option}" in usage.stdout
    assert list(tmp_path.iterdir()) == [], "these options must not create files"


def test_startup_output_shows_version_addresses_and_folder(start_node: StartNode) -> None:
    node = start_node()
    *banner, ready = node.lines
    text = "\n".join(banner)
    assert metadata.version("nacos-core") in banner[0]
    assert f"127.0.0.1:{node.port}" in text
    assert f"127.0.0.1:{node.grpc_port}" in text
    assert str(node.data) in text
    assert "authentication off" in text
    assert f"console http://127.0.0.1:{node.port}/nacos/ui/" in banner
    assert re.fullmatch(r"ready in \d+ ms", ready)
    (line,) = log_lines(node.errors)
    assert (
        f"INFO nacos_core: nacos-core {metadata.version('nacos-core')} starts: HTTP http://127.0.0.1:{node.port}/"
        in line
    )


def test_ready_node_answers_on_both_ports(start_node: StartNode) -> None:
    node = start_node()
    for path in READINESS:
        assert call_http(node.port, "GET", path).status == 200
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        assert connection.call("ConfigPublishRequest", phrases.config("a", content="a")).body["success"] is True


def test_line_breaks_from_clients_are_escaped_in_the_log(start_node: StartNode) -> None:
    node = start_node("--log-level", "debug")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up(version="x\n2026-01-01 ERROR nacos_core: forged")
    node.end()
    assert r"of x\n2026-01-01 ERROR nacos_core: forged" in node.errors
    assert "\n2026-01-01 ERROR" not in node.errors


def test_serve_is_the_default_command(start_node: StartNode) -> None:
    node = start_node("serve")
    assert call_http(node.port, "GET", READINESS[0]).status == 200


@pytest.mark.thorough
def test_nodes_with_port_0_use_different_ports(start_node: StartNode) -> None:
    nodes = [start_node(name=f"node-{number}") for number in range(3)]
    assert len({node.port for node in nodes}) == 3


@pytest.mark.thorough
@pytest.mark.parametrize("by", [signal.SIGTERM, signal.SIGINT], ids=lambda by: by.name)
def test_signal_stops_a_node_with_open_requests(start_node: StartNode, by: signal.Signals) -> None:
    """Neither open connections nor a push stream, a long poll or an incomplete request may delay the shutdown."""
    node = start_node()
    with GrpcConnection(node.grpc_port) as connection, socket.create_connection(("127.0.0.1", node.port)) as half:
        connection.set_up()
        connection.call("InstanceRequest", phrases.register("a"))
        connection.call("ConfigPublishRequest", phrases.config("kept", content="a"))
        half.sendall(b"POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n")
        with socket.create_connection(("127.0.0.1", node.port)) as poll:
            body = b"Listening-Configs=a%02b%02%01"
            head = b"POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: a\r\nLong-Pulling-Timeout: 120000\r\n"
            head += b"Content-Type: application/x-www-form-urlencoded\r\n"
            poll.sendall(head + b"Content-Length: %d\r\n\r\n" % len(body) + body)
            wait_until(
                lambda: "nacos_core_long_polls 1\n" in call_http(node.port, "GET", "/nacos/actuator/prometheus").text,
                PATIENCE_S,
                lambda: "the poll does not wait",
            )
            code, _ = node.end(by)  # gives up long before the poll would end
        assert connection.stream_ended()
    assert code == 0
    assert len(log_lines(node.errors)) == 1, "only the start is logged"
    node.start()
    assert call_http(node.port, "GET", phrases.V1_CONFIG, {"dataId": "kept", "group": phrases.GROUP}).text == "a"


@pytest.mark.thorough
def test_node_runs_with_a_closed_output_pipe(tmp_path: Path) -> None:
    (port,) = free_ports(1)
    command = [*COMMAND, "--port", str(port), "--data", str(tmp_path / "data")]
    unread, output = os.pipe()
    os.close(unread)
    with subprocess.Popen(command, env=clean_environment(), stdout=output, stderr=subprocess.PIPE) as process:
        os.close(output)
        until = time.monotonic() + PATIENCE_S
        while not answers(port):
            assert process.poll() is None
            assert time.monotonic() < until
            time.sleep(0.05)
        process.send_signal(signal.SIGTERM)
        assert process.stderr is not None
        assert len(log_lines(process.stderr.read().decode())) == 1, "only the start is logged"
    assert process.returncode == 0


def answers(port: int) -> bool:
    try:
        return call_http(port, "GET", READINESS[0]).status == 200
    except OSError:
        return False


def test_second_signal_does_not_disturb_the_shutdown(start_node: StartNode) -> None:
    node = start_node()
    node.process.send_signal(signal.SIGTERM)
    code, _ = node.end(signal.SIGTERM)
    assert code == 0


SLOW_REPLAY = """
import sys, time
from nacos_core import cli
from nacos_core.replication import state_machine
apply = state_machine.StateMachine.apply
def apply_slowly(machine, batch):
    print("applying", flush=True)
    time.sleep(0.001 * len(batch))
    return apply(machine, batch)
state_machine.StateMachine.apply = apply_slowly
sys.exit(cli.main(sys.argv[1:]))
"""


@pytest.mark.thorough
@pytest.mark.parametrize("by", [signal.SIGTERM, signal.SIGINT], ids=lambda by: by.name)
def test_signal_interrupts_the_replay_of_a_long_log(tmp_path: Path, by: signal.Signals) -> None:
    node = NodeProcess(tmp_path / "node", command=[sys.executable, "-c", SLOW_REPLAY])
    node.launch()
    while not any("ready" in line for line in node.lines):
        assert node.process.poll() is None, node.errors
        time.sleep(0.01)
    node.end(signal.SIGTERM)
    node_id = msgspec.json.decode((node.data / "node.json").read_bytes())["node_id"]
    log = Log.open(node.data / "log")
    command = msgspec.Raw(commands.encode(PublishConfig("public", "G", "a", b"1", "text")))
    log.append(log.term, [entries.encode(Entry(node_id, 2, number, 1, 1, command)) for number in range(1, 100_001)])
    log.close()
    node.launch()
    wait_until(lambda: "applying" in node.lines, PATIENCE_S, lambda: node.errors)
    code, _ = node.end(by)
    assert code == 0, node.errors
    assert not any("ready" in line for line in node.lines), "the replay takes 100 s"
    assert "Traceback" not in node.errors


@pytest.mark.thorough
def test_settings_precedence_is_option_environment_file(tmp_path: Path) -> None:
    ports = free_ports(3)
    settings = tmp_path / "settings.toml"
    settings.write_text(f'port = {ports[0]}\ndata = "{tmp_path / "from-file"}"\nlog_level = "debug"\nauth = "on"\n')
    sources = [
        (["--config", str(settings)], {}, ports[0]),
        ([], {"NACOS_CORE_CONFIG": str(settings)}, ports[0]),
        (["--config", str(settings)], {"NACOS_CORE_PORT": str(ports[1])}, ports[1]),
        (["--config", str(settings), "--port", str(ports[2])], {"NACOS_CORE_PORT": str(ports[1])}, ports[2]),
    ]
    for number, (arguments, environment, port) in enumerate(sources):
        node = NodeWithoutOptions(tmp_path / f"{number}", *arguments, environment=environment)
        with node:
            assert node.port == port
            assert str(tmp_path / "from-file") in "\n".join(node.lines)
            assert "authentication on" in node.lines


class NodeWithoutOptions(NodeProcess):
    """A node whose command line contains only the arguments of the test."""

    def command_line(self) -> list[str]:
        return [*COMMAND, *self.arguments]


def test_default_data_folder_is_in_the_working_folder(tmp_path: Path) -> None:
    with NodeWithoutOptions(tmp_path, "--port", "0") as node:
        assert str(tmp_path / "nacos-data") in "\n".join(node.lines)
    assert {path.name for path in tmp_path.iterdir()} == {"nacos-data", "stderr"}, "the node must not write elsewhere"


WRONG = {
    "port = 8848\nport_number = 1\n": "port_number",
    "[server]\nport = 8848\n": "server",
    "port = 'a'\n": "port",
    "port = 70000\n": "port",
    "auth = 'maybe'\n": "auth",
    "log_level = 'loud'\n": "log_level",
    "port = \n": "TOML",
}


@pytest.mark.parametrize(("content", "named"), WRONG.items())
def test_error_in_a_settings_file_is_named(tmp_path: Path, content: str, named: str) -> None:
    settings = tmp_path / "settings.toml"
    settings.write_text(content)
    message = refusal(run("--config", str(settings), folder=tmp_path))
    assert named in message
    assert str(settings) in message


@pytest.mark.parametrize(
    ("arguments", "environment", "named"),
    [
        (["--no-such"], {}, "--no-such"),
        (["--port", "x"], {}, "--port"),
        (["--port", "65000"], {}, "--port"),
        ([], {"NACOS_CORE_PORT": "x"}, "NACOS_CORE_PORT"),
        (["--auth", "maybe"], {}, "--auth"),
        (["--config", "not-there.toml"], {}, "not-there.toml"),
        (["--host", "no host"], {}, "no host"),
        (["no-such-command"], {}, "no-such-command"),
    ],
)
def test_invalid_option_is_named(tmp_path: Path, arguments: list[str], environment: dict[str, str], named: str) -> None:
    assert named in refusal(run(*arguments, folder=tmp_path, **environment))


@pytest.mark.thorough
def test_public_address_needs_authentication_or_insecure(tmp_path: Path, start_node: StartNode) -> None:
    message = refusal(run("--host", "0.0.0.0", "--port", "0", folder=tmp_path))
    assert "--auth on" in message
    assert "--insecure" in message
    for name, arguments in [("insecure", ["--insecure"]), ("auth", ["--auth", "on"])]:
        node = start_node("--host", "0.0.0.0", *arguments, name=name)
        assert call_http(node.port, "GET", READINESS[0]).status == 200


@pytest.mark.thorough
def test_data_folder_is_locked_by_its_node(tmp_path: Path, start_node: StartNode) -> None:
    node = start_node()
    message = refusal(run("--port", "0", "--data", str(node.data), folder=tmp_path))
    assert str(node.data) in message
    assert re.search(r"in use|another process|locked", message)
    assert call_http(node.port, "GET", READINESS[0]).status == 200, "the first node must keep running"
    node.kill()
    node.start()


@pytest.mark.parametrize("offset", [0, 1000])
def test_port_in_use_is_named(tmp_path: Path, offset: int) -> None:
    (port,) = free_ports(1)
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", port + offset))
        taken.listen()
        message = refusal(run("--port", str(port), "--data", str(tmp_path / "data"), folder=tmp_path))
    assert str(port + offset) in message


def test_unusable_data_folder_is_named(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    message = refusal(run("--port", "0", "--data", str(tmp_path / "file" / "data"), folder=tmp_path))
    assert str(tmp_path / "file") in message


@pytest.mark.thorough
def test_damaged_log_is_refused_with_file_and_offset(start_node: StartNode, tmp_path: Path) -> None:
    node = start_node()
    for number in range(50):
        form = {"dataId": f"key-{number}", "group": phrases.GROUP, "content": "x" * 200}
        assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    node.kill()
    segment = max(
        (path for path in (node.data / "log").rglob("*") if path.is_file()), key=lambda path: path.stat().st_size
    )
    content = bytearray(segment.read_bytes())
    place = content.index(b"key-10")
    content[place] ^= 0xFF
    segment.write_bytes(content)
    message = refusal(run("--port", "0", "--data", str(node.data), folder=tmp_path))
    assert segment.name in message
    assert re.search(r"offset|byte|\d{3,}", message)
    content[place] ^= 0xFF
    segment.write_bytes(content)
    node.start()


@pytest.mark.thorough
def test_reason_of_a_failed_start_is_json_in_a_json_log(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    command = [sys.executable, "-m", "nacos_core", "--log-format=json", "--port=0", f"--data={tmp_path / 'file'}"]
    done = subprocess.run(command, capture_output=True, timeout=PATIENCE_S, check=False)
    assert done.returncode != 0
    assert str(tmp_path / "file") in msgspec.json.decode(done.stderr.splitlines()[-1])["message"]
