"""Applications under gunicorn, gevent and uvicorn: settings, locks, calls and registration."""

import inspect
import os
import signal
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import httpx
import pytest

import nacos_core
from nacos_core.integrations.httpx import ServiceTransport
from support.client_runs import addresses
from support.examples import EXAMPLES, copy
from support.node_process import clean_environment
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until
from support.ports import closed_address
from support.web_applications import serve

pytestmark = pytest.mark.process

PAYMENTS = """
import asyncio, dataclasses, json, os, threading
import nacos_core
from nacos_core.integrations.asgi import Registration

@dataclasses.dataclass
class Settings:
    fee: int = 0

def note(value):
    client.config.get("payments.yaml")
    callbacks.append((value.fee, threading.get_native_id() == os.getpid()))

callbacks = []
client = nacos_core.connect(cache="cache")
settings = client.config.live("payments.yaml", Settings, optional=True, on_change=note)

def respond(path, body):
    if path == "/charge":
        return body
    with client.locks.hold("report", wait_seconds=60) as lock:
        state = {"pid": os.getpid(), "fee": settings.value.fee, "callbacks": callbacks, "held": lock.is_held}
    return json.dumps(state | {"in_loop": asyncio._get_running_loop() is not None}).encode()

def wsgi(request, start):
    body = respond(request["PATH_INFO"], request["wsgi.input"].read())
    start("200 OK", [("Content-Length", str(len(body)))])
    return [body]

async def plain(scope, receive, send):
    assert scope["type"] == "http"
    body = b""
    while (message := await receive()).get("more_body"):
        body += message["body"]
    body = await asyncio.to_thread(respond, scope["path"], body + message.get("body", b""))
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": body})

asgi = Registration(plain, "payments", client=client)
"""
GUNICORN = "gunicorn payments:wsgi --bind 127.0.0.1:0 --no-control-socket --timeout 120"
UVICORN = "uvicorn --port 0 --no-access-log --timeout-worker-healthcheck 25 --timeout-keep-alive 600"
"""If uvicorn checks a worker as it exits, it replaces it only after the timeout. Both must fit in PATIENCE_S."""
HOOK = "from nacos_core.integrations.gunicorn import register\nwhen_ready = register('payments')\n"
PATCH = "from gevent import monkey\nmonkey.patch_all()\n"


@pytest.fixture
def node(tmp_path: Path) -> Iterator[NodeThread]:
    (tmp_path / "payments.py").write_text(PAYMENTS)
    (tmp_path / "gunicorn.conf.py").write_text(HOOK)
    with NodeThread(tmp_path / "node") as started:
        yield started


@pytest.fixture
def client(node: NodeThread) -> Iterator[nacos_core.BlockingClient]:
    with nacos_core.connect(node.url) as connected:
        yield connected


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "first_lines"),
    [
        pytest.param(GUNICORN, "", id="gunicorn", marks=pytest.mark.slow),
        pytest.param(f"{GUNICORN} --preload", "", id="preload"),
        pytest.param(f"{GUNICORN} -k gevent", "", id="gevent", marks=pytest.mark.slow),
        pytest.param(f"{GUNICORN} -k gevent --preload", "", id="gevent after the import"),
        pytest.param(f"{GUNICORN} -k gevent --preload", PATCH, id="gevent before the import"),
        pytest.param(f"{UVICORN} payments:asgi", "", id="uvicorn"),
    ],
)
def test_workers_share_one_instance_and_reload(
    command: str, first_lines: str, node: NodeThread, client: nacos_core.BlockingClient, tmp_path: Path
) -> None:
    (tmp_path / "gunicorn.conf.py").write_text(first_lines + HOOK)
    transport = ServiceTransport(
        client, transport=httpx.HTTPTransport(limits=httpx.Limits(max_keepalive_connections=0))
    )
    workers: dict[int, Any] = {}

    def have_all(count: int, fee: int) -> bool:
        with ThreadPoolExecutor(4) as threads:
            for state in threads.map(lambda _: http.get("http://payments/").json(), range(4)):
                workers[state["pid"]] = state
        assert len(client.naming.list("payments").hosts) == 1
        return sum(each["fee"] == fee for each in workers.values()) == count

    with (
        serve(tmp_path, node.url, f"{command} --workers 2") as server,
        httpx.Client(transport=transport, timeout=PATIENCE_S) as http,
    ):
        [instance] = wait_until(lambda: client.naming.list("payments").hosts)
        wait_until(lambda: have_all(2, 0))
        client.config.publish("payments.yaml", "fee: 2")
        wait_until(lambda: have_all(2, 2) and all(each["callbacks"] for each in workers.values()))
        expected = {"fee": 2, "callbacks": [[2, "gevent" in command]], "held": True, "in_loop": False}
        assert workers == {pid: expected | {"pid": pid} for pid in workers}
        os.kill(min(workers), signal.SIGTERM)
        wait_until(lambda: have_all(3, 2))
        server.terminate()
        wait_until(lambda: not client.naming.list("payments").hosts)
        server.wait(PATIENCE_S)
    assert instance.ip == "127.0.0.1"


@pytest.mark.thorough
@pytest.mark.parametrize("command", [GUNICORN, f"{UVICORN} payments:asgi"], ids=["gunicorn", "uvicorn"])
def test_application_serves_after_it_has_left(
    command: str, node: NodeThread, client: nacos_core.BlockingClient, tmp_path: Path
) -> None:
    (tmp_path / "gunicorn.conf.py").write_text(HOOK.replace("')", "', drain_seconds=3600)"))
    (tmp_path / "payments.py").write_text(PAYMENTS.replace("client=client", "client=client, drain_seconds=3600"))
    with serve(tmp_path, node.url, command) as server:
        [address] = wait_until(lambda: addresses(client.naming.list("payments")))
        if command == GUNICORN:  # new workers and a new configuration

            def read_pid() -> int:
                return httpx.get(f"http://{address}/", trust_env=False, timeout=PATIENCE_S).json()["pid"]

            old = read_pid()
            server.send_signal(signal.SIGHUP)
            wait_until(lambda: read_pid() != old)
            assert addresses(client.naming.list("payments")) == [address]
        server.terminate()
        wait_until(lambda: not client.naming.list("payments").hosts)
        with httpx.Client(trust_env=False, timeout=PATIENCE_S) as http:
            assert all(http.get(f"http://{address}/").json()["held"] for _ in range(20))


@pytest.mark.thorough
def test_no_call_fails_through_restarts_bad_settings_and_an_outage(
    node: NodeThread, client: nacos_core.BlockingClient, tmp_path: Path
) -> None:
    """The FastAPI example calls payments with POST, which is never sent twice."""
    orders = copy("fastapi", tmp_path)
    results: list[str] = []
    is_done = threading.Event()
    client.config.publish("orders.yaml", "currency: CHF")

    def load() -> None:
        while not is_done.wait(0.02):
            try:
                results.append(http.post("http://orders/order").raise_for_status().json()["currency"])
            except Exception as error:
                results.append(repr(error))

    def keep_calling(currency: str) -> None:
        begin = len(results)
        wait_until(lambda: results[begin:].count(currency) >= 20 or set(results) - {"CHF", "USD", "JPY"})

    def listed(service: str = "payments") -> set[str]:
        return set(addresses(client.naming.list(service)))

    def start_provider(command: str) -> subprocess.Popen[bytes]:
        before = listed()
        process = stack.enter_context(serve(tmp_path, node.url, command))
        wait_until(lambda: listed() - before)
        return process

    with ExitStack() as stack:
        consumer = stack.enter_context(serve(orders, node.url, f"{UVICORN} orders:app"))
        provider = start_provider(f"{UVICORN} payments:asgi")
        wait_until(lambda: listed("orders"))
        http = stack.enter_context(httpx.Client(transport=ServiceTransport(client), timeout=PATIENCE_S))
        with ThreadPoolExecutor(3) as threads, ExitStack() as loading:
            loading.callback(is_done.set)
            for _ in range(3):
                threads.submit(load)
            for command in (f"{GUNICORN} --threads 4 --keep-alive 600", f"{UVICORN} payments:asgi"):
                keep_calling("CHF")
                old, provider = provider, start_provider(command)
                old.terminate()
                old.wait(PATIENCE_S)

            client.config.publish("orders.yaml", "currency: [")
            wait_until(lambda: "keeping the last valid" in next(orders.glob("output-*")).read_text())
            keep_calling("CHF")
            client.config.publish("orders.yaml", "currency: USD")
            keep_calling("USD")

            node.stop()
            stack.enter_context(serve(tmp_path, node.url, f"{UVICORN} payments:asgi"))
            wait_until(lambda: "will register" in max(tmp_path.glob("output-*")).read_text())
            keep_calling("USD")
            node.start()
            wait_until(lambda: client.server and len(listed()) == 2 and listed("orders"))
            client.config.publish("orders.yaml", "currency: JPY")
            keep_calling("JPY")
        assert consumer.poll() is None
    print(Counter(results))
    assert set(results) == {"CHF", "USD", "JPY"}


@pytest.mark.parametrize("name", ["fastapi", "flask", "django"])
def test_example_needs_at_most_ten_lines(name: str) -> None:
    text = "".join(path.read_text() for path in (EXAMPLES / name).glob("*.py") if not path.name.startswith("test_"))
    words = ("nacos_core", "client", "httpx", "http.", "register(")
    assert 6 <= sum(any(word in line for word in words) for line in text.replace("django.http", "").splitlines()) <= 10


def run_program(program: str, node: NodeThread, **variables: str) -> str:
    of_fork = "ignore:This process:DeprecationWarning"  # since 3.12 for any fork beside a thread
    command = [sys.executable, "-W", of_fork, "-c", program]
    environment = clean_environment() | variables | {"NACOS_CORE_SERVER": node.url.replace("127.0.0.1", "localhost")}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    return done.stdout


@pytest.mark.thorough
@pytest.mark.parametrize("is_patched_first", [True, False])
def test_greenlets_wait_without_blocking_each_other(is_patched_first: bool, tmp_path: Path) -> None:
    connect = f"import nacos_core\nclient = nacos_core.connect(cache={str(tmp_path)!r})\nclient.naming.services()\n"
    start = PATCH + connect if is_patched_first else "import gevent.monkey\n" + connect + QUIET_PATCH
    program = """
        import gevent

        def work(number):
            with client.locks.hold("a", wait_seconds=60):
                client.config.publish("a", str(number))
                return client.config.get("a").text == str(number)

        with client.config.watch("b") as changes:
            next(changes)
            with gevent.Timeout(0.05, False):
                next(changes)
            waiting = gevent.spawn(next, changes)
            print(all(each.get() for each in [gevent.spawn(work, number) for number in range(10)]))
            client.config.publish("b", "1")
            print(waiting.get().text)
    """
    with NodeThread(tmp_path / "node", admin_password="a long password") as node:
        assert run_program(start + inspect.cleandoc(program), node, NACOS_PASSWORD="a long password") == "True\n1\n"


QUIET_PATCH = "import warnings\nwarnings.simplefilter('ignore')\n" + PATCH


@pytest.mark.thorough
def test_first_hub_after_connect_imports_nothing(node: NodeThread) -> None:
    """After a late patch, two threads create their hubs at once. They would deadlock in a common import."""
    program = """
        import gevent.monkey, nacos_core, sys

        client = nacos_core.connect()
        before = set(sys.modules)
        gevent.get_hub()
        print([name for name in set(sys.modules) - before if name.startswith(("gevent", "pprint"))])
    """
    assert run_program(inspect.cleandoc(program), node) == "[]\n"


@pytest.mark.thorough
@pytest.mark.parametrize("start", ["", PATCH], ids=["plain", "gevent"])
def test_forked_process_does_not_keep_connection_of_killed_parent(start: str, node: NodeThread) -> None:
    program = """
        import os, nacos_core

        client = nacos_core.connect()
        client.naming.register("orders", "10.0.0.1", 80)
        def count_open():
            return sum(os.path.samestat(os.fstat(number), before) for number, before in connections.items())
        numbers = [each.fileno() for each in client._background._loop._sockets if each.fileno() >= 0]
        connections = {number: os.fstat(number) for number in numbers}
        own = count_open()
        if not os.fork():
            print(own, count_open())
            with client.naming.subscribe("orders") as states:
                while states.next(30).hosts:
                    pass
            print("gone")
        else:
            os._exit(0)
    """
    assert run_program(start + inspect.cleandoc(program), node) == "1 0\ngone\n"


@pytest.mark.thorough
def test_reloading_server_does_not_wait_for_callers(
    node: NodeThread, client: nacos_core.BlockingClient, tmp_path: Path
) -> None:
    (tmp_path / "payments.py").write_text(PAYMENTS.replace("client=client", "client=client, drain_seconds=3600"))
    with serve(tmp_path, node.url, f"{UVICORN} payments:asgi --reload") as server:
        wait_until(lambda: client.naming.list("payments").hosts)
        server.terminate()
        server.wait(PATIENCE_S)


@pytest.mark.thorough
def test_ctrl_c_ends_the_lifespan_without_a_traceback(
    node: NodeThread, client: nacos_core.BlockingClient, tmp_path: Path
) -> None:
    handler = "import signal, fastapi\nsignal.signal(signal.SIGINT, signal.default_int_handler)\n"
    (tmp_path / "payments.py").write_text(handler + PAYMENTS.replace("(plain,", "(fastapi.FastAPI(),"))
    with serve(tmp_path, node.url, f"{UVICORN} payments:asgi --lifespan on") as server:
        wait_until(lambda: client.naming.list("payments").hosts)
        server.send_signal(signal.SIGINT)
        server.wait(PATIENCE_S)
    assert not client.naming.list("payments").hosts


@pytest.mark.thorough
def test_fork_finds_no_half_done_import_or_step(node: NodeThread) -> None:
    """The master of gunicorn forks right after it has connected."""
    program = f"""
        import os, sys, threading, time, nacos_core

        client = nacos_core.connect("{closed_address()}", username="ann", password="a long password")
        print("httpcore2" in sys.modules, flush=True)
        has_begun, done = threading.Event(), []
        client._background._loop.call_soon_threadsafe(lambda: done.append(has_begun.set() or time.sleep(1.5)))
        has_begun.wait()
        if not os.fork():
            print(len(done), flush=True)
            os._exit(0)
        os.wait()
    """
    assert run_program(inspect.cleandoc(program), node, PYTHONWARNINGS="ignore") == "True\n1\n"
