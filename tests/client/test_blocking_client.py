"""The blocking client against real nodes: in threads, forked processes, and at the end of a program."""

import inspect
import signal
import subprocess
import sys
import threading
import traceback
from annotationlib import Format
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

import nacos_core
from nacos_core.client import (
    CasMismatch,
    ClientClosed,
    ServiceName,
    SettingsError,
    Unreachable,
)
from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.naming import Services
from nacos_core.client.blocking import BlockingConfigClient, BlockingNamingClient
from support.node_process import log_lines
from support.patience import PATIENCE_S
from support.ports import closed_address

if TYPE_CHECKING:
    from support.node_thread import NodeThread

INTERNAL = {"changed", "pushed", "register_before_move", "run", "run_reconnects", "run_saving"}
"""Methods that only the client itself calls. All others must exist in the blocking client."""


@pytest.fixture
def client(node: NodeThread) -> Iterator[nacos_core.BlockingClient]:
    with nacos_core.connect(f"127.0.0.1:{node.port}") as connected:
        yield connected


def run_program(program: str, node: NodeThread) -> str:
    """Run a program that has a client, and return its output. It must end by itself, without errors and warnings."""
    start = (
        f"import os, sys, threading, time\nimport nacos_core\nclient = nacos_core.connect('localhost:{node.port}')\n"
    )
    of_fork = "ignore:This process:DeprecationWarning"  # since 3.12 for any fork beside a thread; 3.15 raises it
    command = [sys.executable, "-W", "error", "-W", of_fork, "-c", start + inspect.cleandoc(program)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (done.returncode, log_lines(done.stderr)) == (0, [])
    return done.stdout


# --- methods


def test_configs_are_published_read_and_removed(client: nacos_core.BlockingClient) -> None:
    assert client.config.get("a") is None
    md5 = client.config.publish("a", "1", type="yaml")
    config = client.config.get("a")
    assert config is not None
    assert (config.text, config.md5, config.type) == ("1", md5, "yaml")
    with pytest.raises(CasMismatch):
        client.config.publish("a", "2", cas_md5="0" * 32)
    client.config.remove("a")
    assert client.config.get("a") is None


def test_instances_are_registered_and_found(client: nacos_core.BlockingClient) -> None:
    client.naming.register("orders", "10.0.0.1", 80)
    client.naming.register_batch("orders", [nacos_core.client.Instance(ip="10.0.0.2", port=80)])
    client.naming.deregister("orders", "10.0.0.1", 80)
    assert [each.ip for each in client.naming.list("orders").hosts] == ["10.0.0.2"]
    assert client.naming.services().names == ["orders"]
    one = client.naming.select_one("orders")
    assert one is not None
    assert one.ip == "10.0.0.2"


def test_watch_reports_each_change(client: nacos_core.BlockingClient) -> None:
    with client.config.watch("a") as changes:
        assert next(changes) is None
        with pytest.raises(TimeoutError, match=r"no change within 0\.1 s"):
            changes.next(0.1)
        for content in ("1", "2"):
            client.config.publish("a", content)
            config = changes.next(PATIENCE_S)
            assert config is not None
            assert config.text == content
    assert list(changes) == [], "the block has ended"


def test_callback_for_a_watch_is_refused_at_once(client: nacos_core.BlockingClient) -> None:
    with pytest.raises(TypeError, match=r"watch\(\): too many positional arguments. Use its result in a `with` block"):
        client.config.watch("a", print)
    with pytest.raises(TypeError, match=r"subscribe\(\): got an unexpected keyword argument 'on_change'"):
        client.naming.subscribe("orders", on_change=print)


def test_services_are_subscribed_and_watched(client: nacos_core.BlockingClient) -> None:
    with client.naming.subscribe("orders") as states, client.naming.watch("ord*") as names:
        assert (next(states).hosts, next(names)) == ((), frozenset())
        client.naming.register("orders", "10.0.0.1", 80)
        assert [each.ip for each in states.next(PATIENCE_S).hosts] == ["10.0.0.1"]
        assert names.next(PATIENCE_S) == {ServiceName("DEFAULT_GROUP", "orders")}


@pytest.mark.parametrize(
    ("blocking", "original"), [(BlockingConfigClient, Configurations), (BlockingNamingClient, Services)]
)
def test_methods_are_those_of_asynchronous_client(blocking: type, original: type) -> None:
    def methods(of: type) -> dict[str, Any]:
        found = inspect.getmembers(of, inspect.isfunction)
        return {name: method for name, method in found if not name.startswith("_") and name not in INTERNAL}

    describe = partial(inspect.signature, annotation_format=Format.FORWARDREF)
    assert methods(blocking).keys() == methods(original).keys()
    for name, method in methods(blocking).items():
        assert str(describe(method)).partition(" -> ")[0] == str(describe(methods(original)[name])).partition(" -> ")[0]
        assert inspect.getdoc(method) == inspect.getdoc(methods(original)[name])
        assert "Async" not in str(describe(method)), name


def test_connect_and_open_client_take_the_same_arguments() -> None:
    functions = (nacos_core.connect, nacos_core.open_client)
    assert len({str(inspect.signature(each).parameters) for each in functions}) == 1
    assert len({(inspect.getdoc(each) or "").partition("Args:")[2] for each in functions}) == 1


# --- errors


@pytest.mark.usefixtures("skipped_waits")
def test_error_has_its_type_and_a_short_traceback() -> None:
    with nacos_core.connect([closed_address()]) as client, pytest.raises(Unreachable) as caught:
        client.config.get("a")
    assert len(traceback.extract_tb(caught.value.__traceback__)) == 2
    with pytest.raises(SettingsError) as refused:
        nacos_core.connect(closed_address(), username="nacos")
    assert len(traceback.extract_tb(refused.value.__traceback__)) == 2


def test_closed_client_refuses_calls(client: nacos_core.BlockingClient) -> None:
    client.close()
    client.close()
    with pytest.raises(ClientClosed, match="this client is closed"):
        client.config.get("a")
    with pytest.raises(ClientClosed), client.config.watch("a"):
        pass


# --- threads


@pytest.mark.thorough
def test_threads_use_one_client_at_the_same_time(client: nacos_core.BlockingClient) -> None:
    def work(number: int) -> str:
        for _ in range(20):
            client.config.publish(f"a{number}", str(number))
            config = client.config.get(f"a{number}")
            assert config is not None
        return config.text

    with ThreadPoolExecutor(8) as threads:
        assert list(threads.map(work, range(8))) == [str(number) for number in range(8)]


def test_close_ends_iterations_of_other_threads(client: nacos_core.BlockingClient) -> None:
    seen: list[object] = []
    is_watching = threading.Event()

    def follow() -> None:
        with client.config.watch("a") as changes:
            for config in changes:
                seen.append(config)
                is_watching.set()

    thread = threading.Thread(target=follow)
    thread.start()
    assert is_watching.wait(PATIENCE_S)
    client.close()
    thread.join(PATIENCE_S)
    assert (thread.is_alive(), seen) == (False, [None])


def test_call_returns_when_client_is_closed() -> None:
    with ThreadPoolExecutor(1) as threads:
        client = nacos_core.connect(closed_address(), request_timeout_seconds=10 * PATIENCE_S)
        client._background.client._session._usable_connection = _never  # type: ignore[union-attr,method-assign]
        pending = threads.submit(client.config.get, "a")
        with pytest.raises(TimeoutError):
            pending.result(0.2)
        client.close()
        with pytest.raises(ClientClosed):
            pending.result(PATIENCE_S)


async def _never() -> Any:
    import asyncio

    await asyncio.Event().wait()


# --- processes


@pytest.mark.thorough
def test_program_ends_with_open_client(node: NodeThread, client: nacos_core.BlockingClient, tmp_path: Any) -> None:
    program = f"""
        cached = nacos_core.connect("localhost:{node.port}", cache={str(tmp_path)!r})
        cached.config.publish("a", "1")
        cached.config.get("a")

        def follow():
            with cached.config.watch("a") as changes:
                for _ in changes:
                    watching.set()

        watching = threading.Event()
        threading.Thread(target=follow, daemon=True).start()
        assert watching.wait({PATIENCE_S})
        client.naming.register("orders", "10.0.0.1", 80)
        print(len(client.naming.list("orders").hosts))
    """
    assert run_program(program, node) == "1\n"
    with client.naming.subscribe("orders") as states:
        while states.next(PATIENCE_S).hosts:
            pass


@pytest.mark.thorough
def test_thread_connects_after_end_of_main_thread(node: NodeThread) -> None:
    """The standard executor of asyncio looks up no host names then."""
    program = """
        client.close()

        def work():
            threading.main_thread().join()
            with nacos_core.connect(ADDRESS) as client:
                client.config.publish("a", "1")
                print(client.config.get("a").text)

        threading.Thread(target=work).start()
    """
    assert run_program(program.replace("ADDRESS", f"'localhost:{node.port}'"), node) == "1\n"


@pytest.mark.thorough
def test_forked_process_opens_its_own_connection(node: NodeThread) -> None:
    program = f"""
        client.naming.register("orders", "10.0.0.1", 80)
        with client.config.watch("a") as changes:
            next(changes)
            from_parent, to_child = os.pipe()
            from_child, to_parent = os.pipe()
            if not os.fork():
                try:
                    next(changes)
                except nacos_core.client.ClientClosed as error:
                    print(error)
                print(len(client.naming.list("orders").hosts), flush=True)
                os.write(to_parent, b"x")
                os.read(from_parent, 1)
                with client.naming.subscribe("orders") as states:  # the parent has closed its connection
                    while states.next({PATIENCE_S}).hosts:
                        pass
                sys.exit()
        os.read(from_child, 1)
        client.close()
        os.write(to_child, b"x")
        _, status = os.wait()
        print(status)
    """
    first, *others = run_program(program, node).splitlines()
    assert "open a new one after the fork" in first
    assert others == ["1", "0"]


@pytest.mark.thorough
def test_close_ends_connection_that_forked_process_shares(node: NodeThread) -> None:
    program = f"""
        import socket

        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
            with nacos_core.connect(f"127.0.0.1:{{port}}", grpc_port_offset=0):
                server, _ = listener.accept()
                server.settimeout({PATIENCE_S / 2})
                server.recv(1)
                from_parent, to_child = os.pipe()
                if not os.fork():
                    os.close(to_child)
                    os.read(from_parent, 1)
                    os._exit(0)
            with server:
                while server.recv(1000):
                    pass
        print("ended")
    """
    assert run_program(program, node) == "ended\n"


@pytest.mark.thorough
def test_ctrl_c_ends_waiting_call(node: NodeThread) -> None:
    program = f"""
import nacos_core
with nacos_core.connect("127.0.0.1:{node.port}") as client, client.config.watch("a") as changes:
    print(next(changes), flush=True)
    try:
        next(changes)
    except KeyboardInterrupt:
        client.config.publish("a", "1")
        print(next(changes).text)
"""
    command = [sys.executable, "-W", "error", "-c", program]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "None\n"
        try:
            threading.Event().wait(0.3)  # the program waits for the next change
            process.send_signal(signal.SIGINT)
            output, errors = process.communicate(timeout=PATIENCE_S)
        finally:
            process.kill()
    assert (process.returncode, output, errors) == (0, "1\n", "")
