"""`nacos-core dev`: programs start it, wait until it is ready, and stop it. Nothing is left running."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import httpx
import pytest

from support.forks import ForkedProcess, run_command
from support.node_process import clean_environment, log_lines, read_cpu_seconds
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports

pytestmark = pytest.mark.process

COMMAND = (sys.executable, "-m", "nacos_core", "dev")


class Dev:
    """The command in a folder of its own, which contains the address file."""

    def __init__(self, folder: Path, *arguments: str, port: int = 0, **options: Any) -> None:
        self.folder = folder
        self.address_file = folder / "address"
        environment = clean_environment() | options.pop("environment", {})
        with (folder / "out").open("wb") as out, (folder / "errors").open("wb") as errors:
            words = ["--port", str(port), "--address-file", str(self.address_file), *arguments]
            if options:
                streams = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": errors} | options
                self.process = subprocess.Popen([*COMMAND, *words], env=environment, **streams)
            else:
                with open(os.devnull, "rb") as nothing:
                    descriptors = [each.fileno() for each in (nothing, out, errors)]
                    self.process = ForkedProcess(["dev", *words], folder, environment, descriptors)

    @property
    def errors(self) -> str:
        return (self.folder / "errors").read_text()

    @property
    def lines(self) -> list[str]:
        return (self.folder / "out").read_text().splitlines()

    @property
    def address(self) -> str:
        """Wait until the node is ready, and return its address."""
        wait_until(lambda: self.address_file.exists() or self.process.poll() is not None)
        assert self.process.poll() is None, self.errors
        return self.address_file.read_text().strip()

    def get(self, data_id: str, **parameters: str) -> str | None:
        """Return the content of a configuration."""
        found = httpx.get(
            f"http://{self.address}/nacos/v1/cs/configs",
            params={"dataId": data_id, "group": "DEFAULT_GROUP"} | parameters,
            trust_env=False,
            timeout=PATIENCE_S,
        )
        return found.text if found.status_code == 200 else None


@pytest.fixture
def dev(tmp_path: Path) -> Iterator[Callable[..., Dev]]:
    """Return a function that starts the command with these arguments."""
    started: list[Dev] = []

    def start(*arguments: str, **options: Any) -> Dev:
        folder = tmp_path / f"dev-{len(started)}"
        folder.mkdir()
        started.append(Dev(folder, *arguments, **options))
        return started[-1]

    yield start
    for each in started:
        each.process.kill()
        each.process.wait(PATIENCE_S)
        assert "Traceback" not in each.errors


def refused(*arguments: str) -> str:
    """Return the message of a start with wrong arguments."""
    done = run_command(["dev", *arguments], Path.cwd(), clean_environment())
    assert (done.returncode, done.stdout) == (2, "")
    return done.stderr


@pytest.mark.sweep(1)
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_dev_announces_its_address_and_stops_at_a_signal(dev: Callable[..., Dev], number: signal.Signals) -> None:
    node = dev()
    host, port = node.address.split(":")
    assert host == "127.0.0.1"
    assert int(port) > 0
    assert node.get("app.yaml") is None
    assert node.lines == [f"nacos-core dev is ready at {node.address}"]
    node.process.send_signal(number)
    assert node.process.wait(PATIENCE_S) == 0
    assert log_lines(node.errors) == []
    assert sorted(path.name for path in node.folder.iterdir()) == ["errors", "out"], "the address file is removed"


def test_dev_removes_the_address_file_of_an_earlier_run(tmp_path: Path) -> None:
    file = tmp_path / "address"
    file.write_text("127.0.0.1:1\n")
    refused("--address-file", str(file), "--seed", "/none")
    assert not file.exists()


@pytest.mark.thorough
def test_dev_stops_when_its_input_is_closed(dev: Callable[..., Dev]) -> None:
    node = dev("--exit-with-parent", stdin=subprocess.PIPE)
    assert node.address
    assert node.process.stdin is not None
    node.process.stdin.write(b"ignored\n")
    node.process.stdin.flush()
    assert node.get("a") is None
    node.process.stdin.close()
    assert node.process.wait(PATIENCE_S) == 0


@pytest.mark.thorough
@pytest.mark.parametrize("how", ["pipe", "no input"])
def test_dev_stops_when_its_parent_is_killed(tmp_path: Path, how: str) -> None:
    stdin = "subprocess.PIPE" if how == "pipe" else "subprocess.DEVNULL"
    file = tmp_path / "address"
    command = [*COMMAND, "--port", "0", "--exit-with-parent", "--address-file", str(file)]
    program = f"import subprocess; p = subprocess.Popen({command!r}, stdin={stdin}); print(p.pid, flush=True); p.wait()"
    parent = subprocess.Popen(
        [sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=clean_environment()
    )
    with parent:
        assert parent.stdout is not None
        node_id = int(parent.stdout.readline())
        wait_until(file.exists)
        parent.kill()
    try:
        wait_until(lambda: not is_alive(node_id))
    except AssertionError:
        os.kill(node_id, signal.SIGKILL)
        raise
    assert not file.exists()


def is_alive(process_id: int) -> bool:
    """Return whether the process runs. One that has ended may wait for its new parent."""
    done = subprocess.run(["ps", "-o", "stat=", "-p", str(process_id)], capture_output=True, text=True, check=False)
    return done.stdout.strip()[:1] not in ("", "Z")


@pytest.mark.thorough
def test_dev_continues_without_exit_with_parent_when_its_input_ends(dev: Callable[..., Dev]) -> None:
    node = dev(stdin=subprocess.PIPE)
    assert node.address
    assert node.process.stdin is not None
    node.process.stdin.close()
    with pytest.raises(subprocess.TimeoutExpired):
        node.process.wait(1)


def test_dev_refuses_wrong_options() -> None:
    message = refused("--host", "0.0.0.0", "--port", "0")
    assert "0.0.0.0 is not a loopback address" in message
    assert "Use nacos-core serve" in message
    assert "--watch needs --seed FOLDER" in refused("--watch")
    assert "must be a whole number from 0 to 64535" in refused("--port", "x")
    assert "cannot write the address file /none/address: No such file" in refused("--address-file", "/none/address")
    assert "cannot read the seed folder /none: No such file" in refused("--seed", "/none")


def test_dev_names_a_port_that_is_taken(dev: Callable[..., Dev]) -> None:
    [port] = free_ports(1)
    assert dev(port=port).address == f"127.0.0.1:{port}"
    second = dev(port=port)
    assert second.process.wait(PATIENCE_S) == 1
    assert second.errors.startswith(f"nacos-core dev: cannot listen on 127.0.0.1 port {port}: Address already in use")


def test_dev_with_authentication_has_a_known_password(dev: Callable[..., Dev]) -> None:
    for environment, password in (({}, "nacos"), ({"NACOS_CORE_ADMIN_PASSWORD": "other"}, "other")):
        node = dev("--auth", "on", environment=environment)
        login = httpx.post(
            f"http://{node.address}/nacos/v1/auth/login",
            data={"username": "nacos", "password": password},
            trust_env=False,
            timeout=PATIENCE_S,
        )
        assert login.json()["accessToken"]
        assert node.get("a") is None


def test_dev_follows_its_seed_folder(dev: Callable[..., Dev], tmp_path: Path) -> None:
    file = tmp_path / "seed" / "configs" / "app.yaml"
    file.parent.mkdir(parents=True)
    file.write_text("a: 1")
    (tmp_path / "seed" / "services.yaml").write_text("orders: [10.0.0.7:8080]")
    node = dev("--seed", str(tmp_path / "seed"), "--watch", "--stopped-clock")
    assert node.get("app.yaml") == "a: 1"
    file.write_text("a: 2")
    wait_until(lambda: node.get("app.yaml") == "a: 2")
    assert len({each["time_ms"] for each in control(node, "GET", "/requests")}) == 1
    control(node, "POST", "/reset")
    assert node.get("app.yaml") == "a: 2", "a reset restores the current files"
    file.write_bytes(b"\xff")
    wait_until(lambda: "app.yaml is not UTF-8" in node.errors)
    assert node.get("app.yaml") == "a: 2"
    file.unlink()
    wait_until(lambda: node.get("app.yaml") is None)
    (tmp_path / "seed" / "services.yaml").write_text("orders: [{ip: 10.0.0.7, port: 8080, ephemeral: false}]")
    wait_until(lambda: "not registered 10.0.0.7:8080 as orders: " in node.errors)
    assert node.lines[1:] == [*("published app.yaml", "removed app.yaml", "deregistered 10.0.0.7:8080 from orders")]


@pytest.mark.thorough
def test_dev_continues_when_its_output_is_not_read(dev: Callable[..., Dev], tmp_path: Path) -> None:
    folder = tmp_path / "seed" / "configs"
    folder.mkdir(parents=True)
    node = dev("--seed", str(tmp_path / "seed"), "--watch", stdout=subprocess.PIPE)
    assert node.address
    names = [f"{number}-{'x' * 200}" for number in range(400)]  # more than a pipe holds
    for name in names:
        (folder / name).write_text("1")
    wait_until(lambda: node.get(max(names)) == "1")
    node.process.terminate()
    assert node.process.wait(PATIENCE_S) == 0
    assert node.process.stdout is not None
    node.process.stdout.close()


@pytest.fixture(scope="module")
def controlled(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    """Start a node that several tests share."""
    folder = tmp_path_factory.mktemp("dev")
    (folder / "seed" / "configs").mkdir(parents=True)
    (folder / "seed" / "configs" / "app.yaml").write_text("a: 1")
    node = Dev(folder, "--seed", str(folder / "seed"))
    yield node
    node.process.terminate()
    assert node.process.wait(PATIENCE_S) == 0
    assert log_lines(node.errors) == []


def control(node: Dev, method: str, path: str, status: int = 200, **options: Any) -> Any:
    """Send a request to the control API and return its result."""
    with httpx.Client(trust_env=False, timeout=PATIENCE_S) as client:
        answer = client.request(method, f"http://{node.address}/dev{path}", **options)
    assert answer.status_code == status, answer.text
    return answer.json() if status == 200 else answer.json()["error"]


def register(node: Dev) -> None:
    instance = {"serviceName": "orders", "ip": "10.0.0.7", "port": "80", "ephemeral": "true"}
    httpx.post(
        f"http://{node.address}/nacos/v1/ns/instance", data=instance, trust_env=False, timeout=PATIENCE_S
    ).raise_for_status()


def listed(node: Dev) -> int:
    url = f"http://{node.address}/nacos/v1/ns/instance/list"
    return len(httpx.get(url, params={"serviceName": "orders"}, trust_env=False, timeout=PATIENCE_S).json()["hosts"])


def test_control_returns_recorded_requests_without_its_own(controlled: Dev) -> None:
    control(controlled, "POST", "/reset")
    assert controlled.get("app.yaml") == "a: 1"
    register(controlled)
    read, registered = control(controlled, "GET", "/requests")
    assert (read["kind"], read["name"], read["protocol"]) == ("config.get", "app.yaml", "http")
    assert (registered["kind"], registered["instances"][0]["port"]) == ("naming.register", 80)
    assert control(controlled, "GET", "/requests", params={"kind": "config.*", "name": "app.yaml"}) == [read]
    assert control(controlled, "GET", "/wait_for", params={"kind": "naming.register"}) == registered
    control(controlled, "DELETE", "/requests")
    assert control(controlled, "GET", "/requests") == []


def test_control_waits_for_a_request(controlled: Dev) -> None:
    control(controlled, "POST", "/reset")
    with ThreadPoolExecutor() as threads:
        waiting = threads.submit(
            control, controlled, "GET", "/wait_for", params={"kind": "config.get", "name": "later"}
        )
        assert controlled.get("other") is None
        assert controlled.get("later") is None
        assert waiting.result()["name"] == "later"
    missing = {"kind": "config.publish", "timeout_seconds": "0.01"}
    message = control(controlled, "GET", "/wait_for", 404, params=missing)
    assert message.startswith("no config.publish arrived within 0.01 s. The latest of 2 requests:")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("place", ["params", "data", "json"])
def test_control_adds_and_removes_faults(controlled: Dev, place: str) -> None:
    control(controlled, "POST", "/reset")
    fields = {"kind": "config.get", "times": 1}
    fault = control(controlled, "POST", "/faults/refuse", **{place: fields})
    assert controlled.get("app.yaml") is None
    assert controlled.get("app.yaml") == "a: 1"
    assert control(controlled, "GET", "/faults") == [fault | {"count": 1}]
    control(controlled, "DELETE", f"/faults/{fault['id']}")
    assert control(controlled, "GET", "/faults") == []
    control(controlled, "DELETE", f"/faults/{fault['id']}", 404)


def test_control_lets_time_pass_and_restores_the_start(controlled: Dev) -> None:
    control(controlled, "POST", "/reset")
    register(controlled)
    assert listed(controlled) == 1
    control(controlled, "POST", "/advance", json={"seconds": 31})
    assert listed(controlled) == 0
    url = f"http://{controlled.address}/nacos/v1/cs/configs"
    httpx.post(
        url,
        data={"dataId": "app.yaml", "group": "DEFAULT_GROUP", "content": "a: 2"},
        trust_env=False,
        timeout=PATIENCE_S,
    )
    assert controlled.get("app.yaml") == "a: 2"
    control(controlled, "POST", "/reset")
    assert controlled.get("app.yaml") == "a: 1"
    first, second = (control(controlled, "POST", "/namespace")["namespace"] for _ in range(2))
    assert first != second


@pytest.mark.parametrize(
    ("method", "path", "options", "status", "message"),
    [
        ("GET", "/other", {}, 404, "there is no GET /dev/other: GET /dev lists all operations"),
        ("GET", "/reset", {}, 404, "there is no GET /dev/reset"),
        ("POST", "/faults/explode", {}, 404, "there is no POST /dev/faults/explode"),
        ("POST", "/faults/refuse", {}, 400, "missing a required argument: 'kind'"),
        ("POST", "/faults/refuse", {"data": {"kind": "x"}}, 400, "'x' is no kind of request"),
        ("POST", "/faults/refuse", {"data": {"kind": "*", "times": "x"}}, 400, "times must be a number, got 'x'"),
        ("POST", "/faults/expire_tokens", {}, 400, "the server runs without authentication"),
        ("POST", "/advance", {"data": {"seconds": "-1"}}, 400, "time only moves forward"),
        ("POST", "/advance", {"json": [1]}, 400, "the body is not a JSON object"),
        ("POST", "/advance", {"data": {'{"seconds": 1}': ""}}, 400, "add the header Content-Type: application/json"),
        ("GET", "/requests", {"params": {"names": "a"}}, 400, "requests cannot be selected by 'names'"),
        ("GET", "/wait_for", {"params": {"timeout_seconds": "1e9"}}, 400, "timeout_seconds must be a number from 0 to"),
        ("GET", "", {"headers": {"Origin": "http://example.com"}}, 403, "web pages of other sites must not control"),
        ("GET", "", {"headers": {"Sec-Fetch-Site": "cross-site"}}, 403, "web pages of other sites must not control"),
        ("POST", "/reset", {"headers": {"Host": "example.com:8848"}}, 403, "web pages of other sites must not control"),
    ],
)
def test_control_refuses_with_the_cause(
    controlled: Dev, method: str, path: str, options: dict[str, Any], status: int, message: str
) -> None:
    assert message in control(controlled, method, path, status, **options)


def test_control_lists_its_operations(controlled: Dev) -> None:
    assert "POST /dev/advance" in control(controlled, "GET", "")
    assert control(controlled, "GET", "", headers={"Host": "localhost"})
    assert control(controlled, "GET", "", headers={"Host": "[::1]:8848"})


@pytest.mark.thorough
def test_dev_that_follows_a_folder_uses_little_processor_time(dev: Callable[..., Dev], tmp_path: Path) -> None:
    folder = tmp_path / "seed" / "configs"
    folder.mkdir(parents=True)
    for number in range(1000):
        (folder / f"app-{number}.yaml").write_text(f"a: {number}")
    node = dev("--seed", str(tmp_path / "seed"), "--watch")
    assert node.address
    before = read_cpu_seconds(node.process.pid)
    time.sleep(2)
    assert read_cpu_seconds(node.process.pid) - before < 0.2
