"""An instance is listed only while its application is loaded and says that it is ready."""

import os
import signal
import socket
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import anyio
import httpx
import pytest

import nacos_core
from nacos_core import SettingsError
from nacos_core.features.config.reports import ClientReports
from nacos_core.integrations.gunicorn import register
from nacos_core.integrations.httpx import ServiceTransport
from nacos_core.integrations.registration import Registered
from support.client_runs import eventually, run
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until
from support.web_applications import serve

pytestmark = pytest.mark.process

MODEL = """
import asyncio, os, time
from nacos_core.integrations.asgi import Registration

while os.path.exists("hang"):
    open("hanging", "w").close()
    time.sleep(0.05)

if os.path.exists("crash"):
    os._exit(3)  # as gunicorn's workers do after an error
is_cold = os.path.exists("cold")

def is_ready():
    global is_cold
    open("asked", "a").write(".")
    if is_cold := is_cold and os.path.exists("cold"):
        open("warming", "a").write(".")
        return False
    return not os.path.exists("unready")

async def is_ready_async():
    return asyncio.get_running_loop() is loop and is_ready()

def wsgi(request, start):
    start("200 OK", [])
    return [str(os.getpid()).encode()]

async def plain(scope, receive, send):
    global loop
    if scope["type"] == "http":
        await send({"type": "http.response.start", "status": 200})
        return await send({"type": "http.response.body", "body": str(os.getpid()).encode()})
    loop = asyncio.get_running_loop()
    for step in ("startup", "shutdown"):
        await receive()
        while os.path.exists("slow"):
            open("starting", "a").write(".")
            await asyncio.sleep(0.5)
        await send({"type": f"lifespan.{step}.complete"})

asgi = Registration(plain, "model", ready=is_ready_async)
"""
GUNICORN = "gunicorn --bind 127.0.0.1:0 --no-control-socket --timeout 120"


def write_hook(folder: Path, arguments: str = "") -> None:
    hook = f"from nacos_core.integrations.gunicorn import register\nwhen_ready = register('model', {arguments})\n"
    (folder / "gunicorn.conf.py").write_text(hook)


def count_marks(path: Path) -> int:
    return len(path.read_text()) if path.exists() else 0


def list_troubles(client: Any) -> list[tuple[str, str]]:
    return [(each.state, each.reason) for each in client.cluster.overview().services]


@pytest.fixture
def node(tmp_path: Path) -> Iterator[NodeThread]:
    (tmp_path / "model.py").write_text(MODEL)
    write_hook(tmp_path)
    with NodeThread(tmp_path / "node") as started:
        yield started


@pytest.fixture
def client(node: NodeThread) -> Iterator[nacos_core.BlockingClient]:
    with nacos_core.connect(node.url) as connected:
        yield connected


@pytest.mark.thorough
@pytest.mark.parametrize("end", ["reload", "crash"])
def test_instance_leaves_while_no_worker_has_loaded(end: str, node: NodeThread, client: Any, tmp_path: Path) -> None:
    with (
        serve(tmp_path, node.url, f"{GUNICORN} model:wsgi") as server,
        httpx.Client(transport=ServiceTransport(client), timeout=PATIENCE_S) as http,
    ):
        instance = wait_until(lambda: client.naming.select_one("model"))
        old = http.get("http://model/").text
        (tmp_path / "hang").touch()
        if end == "reload":
            server.send_signal(signal.SIGHUP)
            wait_until((tmp_path / "hanging").exists)
            assert httpx.get(f"http://{instance.ip}:{instance.port}", trust_env=False).text == old
        else:
            os.kill(int(old), signal.SIGKILL)
        wait_until(lambda: client.naming.select_one("model") is None)
        assert list_troubles(client) == [("down", "not-ready")]
        (tmp_path / "hang").unlink()
        wait_until(lambda: client.naming.select_one("model"))
        wait_until(lambda: http.get("http://model/").text != old)


@pytest.mark.thorough
def test_reload_that_ends_the_master_is_a_failure(node: NodeThread, client: Any, tmp_path: Path) -> None:
    with serve(tmp_path, node.url, f"{GUNICORN} model:wsgi") as server:
        wait_until(lambda: client.naming.select_one("model"))
        (tmp_path / "crash").touch()
        server.send_signal(signal.SIGHUP)
        assert server.wait(PATIENCE_S)
        wait_until(lambda: list_troubles(client) == [("down", "connection-closed")])


@pytest.mark.thorough
def test_sigterm_removes_the_instance_while_old_workers_hang(node: NodeThread, client: Any, tmp_path: Path) -> None:
    with serve(tmp_path, node.url, f"{GUNICORN} --graceful-timeout 600 model:wsgi") as server:
        instance = wait_until(lambda: client.naming.select_one("model"))
        (tmp_path / "model.py").write_text("import time\nopen('hanging', 'w').close()\ntime.sleep(600)")
        server.send_signal(signal.SIGHUP)
        wait_until(lambda: (tmp_path / "hanging").exists() and client.naming.select_one("model") is None)
        (tmp_path / "model.py").write_text(MODEL)
        server.send_signal(signal.SIGHUP)
        assert wait_until(lambda: client.naming.select_one("model")) == instance
        server.terminate()
        wait_until(lambda: client.naming.select_one("model") is None)
        assert (server.poll(), list_troubles(client)) == (None, [])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("options", "name"),
    [
        ("model:wsgi", "is_ready"),
        ("-k uvicorn.workers.UvicornWorker model:plain", "is_ready_async"),
        pytest.param("-k asgi model:plain", "is_ready_async", marks=pytest.mark.slow),
        pytest.param("-k gevent model:wsgi", "is_ready", marks=pytest.mark.slow),
        pytest.param("--threads 2 model:wsgi", "is_ready", marks=pytest.mark.slow),
    ],
)
def test_new_worker_gets_no_call_until_it_is_ready(
    options: str, name: str, node: NodeThread, client: Any, tmp_path: Path
) -> None:
    def call() -> set[str]:
        return {httpx.get(f"http://{instance.ip}:{instance.port}", trust_env=False).text for _ in range(20)}

    write_hook(tmp_path, f"ready='model:{name}', drain_seconds=0")
    with serve(tmp_path, node.url, f"{GUNICORN} --graceful-timeout 600 {options}") as server:
        instance = wait_until(lambda: client.naming.select_one("model"))
        old = call()
        (tmp_path / "cold").touch()
        server.send_signal(signal.SIGTTIN)
        wait_until(lambda: count_marks(tmp_path / "warming") > 1)
        assert call() == old
        (tmp_path / "cold").unlink()
        wait_until(lambda: call() - old)
        (tmp_path / "cold").touch()
        (tmp_path / "warming").unlink()
        server.send_signal(signal.SIGTTIN)
        wait_until((tmp_path / "warming").exists)
        server.terminate()
        assert server.wait(PATIENCE_S) == 0, "a waiting worker stops too"


@pytest.mark.thorough
def test_asgi_worker_counts_after_its_startup(node: NodeThread, client: Any, tmp_path: Path) -> None:
    (tmp_path / "slow").touch()
    with serve(tmp_path, node.url, f"{GUNICORN} -k asgi model:plain"):
        wait_until(lambda: count_marks(tmp_path / "starting") > 4)
        assert not client.naming.list("model").hosts
        (tmp_path / "slow").unlink()
        wait_until(lambda: client.naming.list("model").hosts)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "name"),
    [
        (f"{GUNICORN} --workers 2 model:wsgi", "is_ready"),
        pytest.param(f"{GUNICORN} -k gevent --preload model:wsgi", "is_ready", marks=pytest.mark.slow),
        pytest.param(f"{GUNICORN} -k asgi model:plain", "is_ready_async", marks=pytest.mark.slow),
        ("uvicorn --port 0 model:asgi", "is_ready_async"),
    ],
    ids=["gunicorn", "gevent", "gunicorn with ASGI", "uvicorn"],
)
def test_instance_follows_ready(command: str, name: str, node: NodeThread, client: Any, tmp_path: Path) -> None:
    write_hook(tmp_path, f"ready='model:{name}'")
    (tmp_path / "unready").touch()
    with serve(tmp_path, node.url, command):
        wait_until(lambda: count_marks(tmp_path / "asked") > 2)
        assert not client.naming.list("model").hosts
        (tmp_path / "unready").unlink()
        wait_until(lambda: client.naming.list("model").hosts)
        (tmp_path / "unready").touch()
        wait_until(lambda: not client.naming.list("model").hosts)


@pytest.mark.thorough
def test_uvicorn_ends_in_order_for_rollouts(node: NodeThread, client: Any, tmp_path: Path) -> None:
    settings = "import nacos_core\nsettings = nacos_core.connect().config.live('model.yaml', dict)\n"
    (tmp_path / "model.py").write_text(MODEL + settings)
    client.config.publish("model.yaml", "size: 1")
    with serve(tmp_path, node.url, "uvicorn --port 0 model:asgi") as server:
        wait_until(lambda: client.naming.list("model").hosts)
        server.terminate()
        server.wait(PATIENCE_S)
    reports = node.node._context.own(ClientReports).find(("public", "DEFAULT_GROUP", "model.yaml"))
    assert [(each.outcome, each.is_last) for each in reports] == [("applied", True)]


@pytest.mark.parametrize("failure", ["false", "error", pytest.param("hang", marks=pytest.mark.thorough)])
def test_block_follows_ready(failure: str, nacos_client: Any, caplog: Any) -> None:
    works = threading.Event()

    def is_ready() -> bool:
        if failure == "error" and not works.is_set():
            raise OSError("no database")
        return works.wait(PATIENCE_S if failure == "hang" else 0)

    works.set()
    with socket.create_server(("127.0.0.1", 0)) as server:
        with Registered("model", client=nacos_client, port=server.getsockname()[1], drain_seconds=0, ready=is_ready):
            assert nacos_client.naming.list("model").hosts
            works.clear()
            wait_until(lambda: not nacos_client.naming.list("model").hosts)
            works.set()
            wait_until(lambda: nacos_client.naming.list("model").hosts)
        assert not nacos_client.naming.list("model").hosts
    reasons = {"false": "ready returned False", "error": "OSError: no database", "hang": "not answered within 5 s"}
    assert any(reasons[failure] in each.getMessage() for each in caplog.records if each.levelname == "WARNING")


def test_start_that_is_not_ready_is_logged_and_no_trouble(client: Any, caplog: Any) -> None:
    with Registered("model", client=client, ip="10.0.0.1", port=80, ready=lambda: False):
        assert list_troubles(client) == []
    assert [each.levelname for each in caplog.records if "ready returned False" in each.getMessage()] == ["WARNING"]


def test_async_block_asks_in_its_own_loop(backend: str, nacos_client: Any) -> None:
    threads = []

    async def is_ready() -> bool:
        await anyio.lowlevel.checkpoint()
        threads.append(threading.current_thread())
        return len(threads) > 1

    async def is_listed() -> bool:
        return bool(nacos_client.naming.list("model").hosts)

    async def main() -> None:
        async with Registered("model", client=nacos_client, ip="10.0.0.1", port=80, drain_seconds=0, ready=is_ready):
            assert not await is_listed()
            await eventually(is_listed)
        assert set(threads) == {threading.current_thread()}

    run(backend, main)


@pytest.mark.parametrize("ready", [True, "is_ready"])
def test_ready_must_be_a_function_or_its_name(ready: Any) -> None:
    for registration in (Registered, register):
        with pytest.raises(SettingsError, match="ready must be a function"):
            registration("model", ready=ready)
