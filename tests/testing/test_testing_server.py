"""A server inside a test: usable from any thread and under any event loop, and gone without a trace."""

import asyncio
import inspect
import itertools
import json
import os
import subprocess
import sys
import threading
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from socket import create_connection

import pytest
import trio

import nacos_core
import nacos_core.testing
from nacos_core.node.embedded import ConfigService
from support.node_process import log_lines
from support.patience import PATIENCE_S
from support.ports import free_ports


@pytest.fixture(scope="module")
def shared() -> Iterator[nacos_core.testing.Server]:
    with nacos_core.testing.server() as server:
        yield server


@pytest.fixture
def server(shared: nacos_core.testing.Server) -> Iterator[nacos_core.testing.Server]:
    yield shared
    shared.reset()


def post(server: nacos_core.testing.Server, path: str, method: str = "POST", **parameters: str) -> bytes:
    request = urllib.request.Request(
        f"{server.url}{path}?{urllib.parse.urlencode(parameters)}", data=b"", method=method
    )
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            return response.read()
    except urllib.error.HTTPError as error:
        error.close()
        raise


def register_over_http(server: nacos_core.testing.Server, ip: str = "10.0.0.1") -> None:
    assert post(server, "/nacos/v1/ns/instance", serviceName="orders", ip=ip, port="80") == b"ok"


def ips(server: nacos_core.testing.Server) -> list[str]:
    return sorted(host.ip for host in server.naming.list("orders").hosts)


def test_server_serves_clients_of_other_threads(server) -> None:
    md5 = server.config.publish("app.yaml", "greeting: hello")
    with urllib.request.urlopen(f"{server.url}/nacos/v3/client/cs/config?dataId=app.yaml&groupName=DEFAULT_GROUP") as r:
        assert json.loads(r.read())["data"]["md5"] == md5
    register_over_http(server)
    server.naming.register("orders", "10.0.0.2", 80)
    assert ips(server) == ["10.0.0.1", "10.0.0.2"]
    token = server.locks.acquire("report")
    assert server.locks.holder("report").token == token
    assert server.locks.acquire("report") is None


def test_methods_have_the_signature_and_documentation_of_the_node() -> None:
    publish = nacos_core.testing.ServerConfig.publish
    assert inspect.signature(publish) == inspect.signature(ConfigService.publish)
    assert inspect.getdoc(publish) == inspect.getdoc(ConfigService.publish)


def test_errors_are_raised_in_the_calling_thread(server) -> None:
    with pytest.raises(nacos_core.InvalidParameter, match="dataId") as caught:
        server.config.publish("a b", "x")
    assert [entry.name for entry in caught.traceback][-1] == "call", "no frames of the other thread"
    with pytest.raises(nacos_core.InvalidParameter, match="serviceName"):
        server.naming.list("a b")


def test_repr_shows_address_and_state(server) -> None:
    assert repr(server) == f"<nacos_core.testing.Server {server.address} namespace_id='public' requests=0>"


def test_changes_can_be_followed(server) -> None:
    with server.config.listen("a") as changes, server.naming.subscribe("orders") as services:
        assert next(changes) is None
        server.config.publish("a", "1")
        assert changes.next(timeout_seconds=PATIENCE_S).text == "1"
        assert next(services).hosts == ()
        with pytest.raises(TimeoutError, match=r"no change within 0\.01 s"):
            changes.next(timeout_seconds=0.01)
        server.config.publish("a", "2")
        assert next(changes).text == "2", "the wait that was given up has lost nothing"


def test_object_for_a_test_has_a_namespace_of_its_own(server) -> None:
    one, other = server.for_test(), server.for_test()
    assert len({server.namespace_id, one.namespace_id, other.namespace_id, server.namespace()}) == 4
    one.config.publish("a", "1")
    one.naming.register("orders", "10.0.0.1", 80)
    assert other.config.get("a") is None
    assert ips(other) == []
    assert server.config.get("a", namespace=one.namespace_id).text == "1"
    other.config.publish("a", "2", namespace="public")
    assert server.config.get("a").text == "2"


def test_reset_restores_the_start_data() -> None:
    seeds = {"configs": {"app.yaml": "a: 1"}, "services": {"orders": ["10.0.0.1:80"]}}
    with nacos_core.testing.server(seeds=seeds) as server:
        for _ in range(2):
            assert server.config.get("app.yaml").text == "a: 1"
            assert ips(server) == ["10.0.0.1"]
            assert server.naming.services().names == ["orders"]
            server.config.publish("app.yaml", "a: 2")
            server.config.publish("other", "1")
            register_over_http(server, "10.0.0.3")
            server.naming.register("orders", "10.0.0.2", 80)
            server.naming.register("stock", "10.0.0.2", 80, ephemeral=False)
            server.naming.deregister("orders", "10.0.0.1", 80)
            assert ips(server) == ["10.0.0.2", "10.0.0.3"]
            assert server.locks.acquire("report")
            server.faults.refuse("config.get")
            server.reset()
            assert server.config.get("other") is None
            assert server.locks.holder("report") is None
            assert server.faults.active == []
            assert server.requests == []


def test_reset_keeps_the_instances_of_connected_clients(server) -> None:
    with nacos_core.connect(server.address) as client:
        client.naming.register("orders", "10.0.0.1", 80)
        server.naming.register("orders", "10.0.0.2", 80)
        server.reset()
        assert ips(server) == ["10.0.0.1"]


def test_error_at_the_start_keeps_its_type(server, tmp_path: Path) -> None:
    port = int(server.address.rpartition(":")[2])
    for arguments, error, text in (
        ({"port": port}, nacos_core.errors.StartError, f"cannot listen on 127.0.0.1 port {port}"),
        ({"seeds": tmp_path / "absent"}, nacos_core.SettingsError, "absent"),
        ({"seeds": {"configs": {"a b": "1"}}}, nacos_core.SettingsError, "a b"),
    ):
        with pytest.raises(error, match=text), nacos_core.testing.server(**arguments):
            pass


def test_port_can_be_chosen() -> None:
    (port,) = free_ports(1)
    with nacos_core.testing.server(port=port) as server:
        assert server.address == f"127.0.0.1:{port}"


def test_server_with_authentication_needs_the_password() -> None:
    with nacos_core.testing.server(auth=True, password="secret") as server:
        server.config.publish("a", "1")  # no login is needed inside the process
        with pytest.raises(urllib.error.HTTPError, match="403"):
            post(server, "/nacos/v1/cs/configs", "GET", dataId="a", group="DEFAULT_GROUP")
        answer = json.loads(post(server, "/nacos/v1/auth/login", username="nacos", password="secret"))
        found = post(
            server,
            "/nacos/v1/cs/configs",
            "GET",
            dataId="a",
            group="DEFAULT_GROUP",
            accessToken=answer["accessToken"],
        )
        assert found == b"1"


def test_server_works_in_event_loops(server) -> None:
    async def use(text: str) -> None:
        server.config.publish("a", text)
        assert server.config.get("a").text == text
        with nacos_core.testing.server() as other:
            assert other.config.get("a") is None

    asyncio.run(use("asyncio"))
    trio.run(use, "trio")


def test_many_threads_can_use_one_server(server) -> None:
    failures: list[Exception] = []

    def work(number: int) -> None:
        try:
            for count in range(20):
                server.config.publish(f"a-{number}", str(count))
                assert server.config.get(f"a-{number}").text == str(count)
        except Exception as error:
            failures.append(error)

    threads = [threading.Thread(target=work, args=(number,)) for number in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert failures == []


def test_stopped_server_refuses_calls_and_connections() -> None:
    with nacos_core.testing.server() as server:
        host, port = server.address.split(":")
        with server.config.listen("a"):
            pass
    with pytest.raises(RuntimeError, match="this server has stopped"):
        server.config.publish("a", "1")
    with pytest.raises(RuntimeError, match="this server has stopped"):
        server.config.get("a")
    for each in (int(port), int(port) + 1000):
        with pytest.raises(ConnectionRefusedError):
            create_connection((host, each))


def test_server_that_fails_reports_its_error(caplog: pytest.LogCaptureFixture) -> None:
    async def fail() -> None:
        raise LookupError("broken")

    with nacos_core.testing.server() as server:
        server._background._run_soon(lambda: server._background._calls.start_soon(fail))
        with pytest.raises(RuntimeError, match="this server has stopped after an error"):
            server.config.publish("a", "1")
    assert "broken" in caplog.text


def run(program: str, folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {"TMPDIR": str(folder)}
    return subprocess.run(
        [sys.executable, "-W", "error", "-W", "ignore:This process:DeprecationWarning", "-c", program, *arguments],
        cwd=folder,
        env=environment,
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )


@pytest.mark.thorough
def test_killed_process_leaves_nothing_behind(tmp_path: Path) -> None:
    program = """
import nacos_core.testing, os
with nacos_core.testing.server() as server:
    server.config.publish("a", "1")
    print(server.address, flush=True)
    os._exit(3)
"""
    done = run(program, tmp_path)
    assert (done.returncode, log_lines(done.stderr)) == (3, [])
    assert list(tmp_path.iterdir()) == []


@pytest.mark.thorough
def test_program_ends_although_the_server_was_not_closed(tmp_path: Path) -> None:
    program = """
import nacos_core.testing
server = nacos_core.testing.server()
print(server.__enter__().config.publish("a", "1"))
"""
    done = run(program, tmp_path)
    assert (done.returncode, log_lines(done.stderr)) == (0, [])


FORKING = """
import nacos_core.testing, os, signal, sys, time, urllib.request
with nacos_core.testing.server() as server:
    server.config.publish("a", "1")
    told, tell = os.pipe()
    child = os.fork()
    if child == 0:
        url = f"{server.url}/nacos/v1/cs/configs?dataId=a&group=DEFAULT_GROUP"
        with urllib.request.urlopen(url) as response:
            assert response.read() == b"1"
        try:
            server.config.get("a")
        except RuntimeError as error:
            os.write(tell, str(error).encode())
        os.close(tell)
        if "stay" in sys.argv:
            for each in (1, 2):
                os.close(each)
            time.sleep(60)
        sys.exit(0)
    os.close(tell)
    assert b"is a fork of it" in os.read(told, 1000)
    assert server.config.publish("a", "2")
    print(server.address, child, flush=True)
    if "stay" in sys.argv:
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
    assert server.config.get("a").text == "2"
"""


@pytest.mark.thorough
def test_forked_process_can_only_use_the_address(tmp_path: Path) -> None:
    done = run(FORKING, tmp_path)
    assert (done.returncode, log_lines(done.stderr)) == (0, [])


@pytest.mark.thorough
def test_forked_process_does_not_keep_the_ports_of_a_killed_one(tmp_path: Path) -> None:
    done = run(FORKING, tmp_path, "stay")
    assert (done.returncode, log_lines(done.stderr)) == (0, [])
    address, child = done.stdout.split()
    host, port = address.split(":")
    try:
        for each in (int(port), int(port) + 1000):
            with pytest.raises(ConnectionRefusedError), closing(create_connection((host, each))):
                pass
    finally:
        os.kill(int(child), 9)


def test_start_takes_few_calls() -> None:
    """Unlike a time, the count does not depend on the machine. `make bench` measures the time."""
    calls = itertools.count()
    with nacos_core.testing.server():
        pass  # the first start imports
    threading.setprofile(lambda frame, event, argument: event == "call" and next(calls))
    try:
        with nacos_core.testing.server():
            made = next(calls)
    finally:
        threading.setprofile(None)

    assert 1_000 < made < 25_000


def test_requests_and_faults_belong_to_their_server(server) -> None:
    server.config.publish("a", "1")
    assert server.requests == [], "these are the requests of clients"
    register_over_http(server)
    assert server.wait_for("naming.*", name="orders").instances[0].ip == "10.0.0.1"
    with nacos_core.testing.server() as other:
        with server.faults.refuse("naming.register"), pytest.raises(urllib.error.HTTPError):
            register_over_http(server)
        register_over_http(other)
        assert [request.kind for request in server.requests] == ["naming.register"] * 2
        assert [request.kind for request in other.requests] == ["naming.register"]
    with pytest.raises(AssertionError, match=r"(?s)no config.get arrived within 0\.01 s.*naming.register"):
        server.wait_for("config.get", timeout_seconds=0.01)
