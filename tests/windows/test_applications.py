"""Registration under uvicorn, and calls by service name."""

import asyncio
import ssl
from collections.abc import Callable
from pathlib import Path

import httpx
import pytest

import nacos_core
from nacos_core.integrations.httpx import ServiceTransport
from nacos_core.integrations.requests import ServiceAdapter
from support.patience import PATIENCE_S
from windows.programs import Program, wait_until

CERTIFICATE = str(Path(__file__).parents[1] / "support" / "localhost.pem")
APPLICATION = """
import signal, sys
from dataclasses import dataclass
from starlette.applications import Starlette
from starlette.responses import JSONResponse
from starlette.routing import Route
import nacos_core
from nacos_core.integrations.asgi import Registration

@dataclass
class Shop:
    greeting: str

client = nacos_core.connect(cache="cache", request_timeout_seconds=60)
settings = client.config.live("shop.yaml", Shop)

def greet(request):
    return JSONResponse(settings.value.greeting)

async def stop(request):
    signal.raise_signal(signal.SIGBREAK if sys.platform == "win32" else signal.SIGTERM)
    return JSONResponse(None)

app = Starlette(routes=[Route("/", greet), Route("/stop", stop, methods=["POST"])])
app.add_middleware(Registration, "orders", client=client, {options})
"""
IN_A_THREAD = """
import threading, uvicorn
thread = threading.Thread(target=uvicorn.run, args=("shop:app",), kwargs={"port": 0})
thread.start()
thread.join()
"""


def prepare(client: nacos_core.BlockingClient, options: str = "") -> None:
    client.config.publish("shop.yaml", "greeting: 你好")
    Path("shop.py").write_text(APPLICATION.format(options=options))


def wait_for_instance(client: nacos_core.BlockingClient) -> str:
    wait_until(lambda: client.naming.select_one("orders"))
    (instance,) = client.naming.list("orders").hosts
    return f"{instance.ip}:{instance.port}"


def open_http(client: nacos_core.BlockingClient) -> httpx.Client:
    return httpx.Client(transport=ServiceTransport(client), timeout=PATIENCE_S)


@pytest.mark.parametrize("workers_count", [1, 2])
def test_application_is_called_by_name_until_ctrl_c(
    client: nacos_core.BlockingClient, start: Callable[..., Program], workers_count: int
) -> None:
    async def call() -> str:
        async with httpx.AsyncClient(transport=ServiceTransport(client), timeout=PATIENCE_S) as http:
            return (await http.get("http://orders/")).json()

    prepare(client, "drain_seconds=0")
    options = ("--workers", str(workers_count), "--timeout-worker-healthcheck", "60")
    server = start("-m", "uvicorn", "shop:app", "--port", "0", "--no-access-log", *options)
    try:
        for _ in range(workers_count):
            server.read_until("Application startup complete")
        wait_for_instance(client)
        with open_http(client) as http, ServiceAdapter(client).session() as session:
            assert [http.get("http://orders/").json(), session.get("http://orders/").json()] == ["你好"] * 2
            assert asyncio.run(call()) == "你好"
            client.config.publish("shop.yaml", "greeting: hi")
            wait_until(lambda: http.get("http://orders/").json() == "hi")
    finally:
        server.press_ctrl_c()  # a kill would leave the workers
        _, output = server.finish()
    assert "Finished server process" in output
    wait_until(lambda: not client.naming.list("orders").hosts)


def test_application_serves_on_after_it_has_left(
    client: nacos_core.BlockingClient, start: Callable[..., Program]
) -> None:
    prepare(client, "drain_seconds=600")
    start("-m", "uvicorn", "shop:app", "--port", "0", "--no-access-log")
    with httpx.Client(base_url=f"http://{wait_for_instance(client)}", timeout=PATIENCE_S, trust_env=False) as http:
        http.post("/stop")
        wait_until(lambda: not client.naming.list("orders").hosts)
        assert http.get("/").json() == "你好"


def test_secure_application_is_called_with_tls(
    client: nacos_core.BlockingClient, start: Callable[..., Program]
) -> None:
    prepare(client, "secure=True")
    start("-m", "uvicorn", "shop:app", "--port", "0", "--ssl-certfile", CERTIFICATE)
    wait_for_instance(client)
    trusting = httpx.HTTPTransport(verify=ssl.create_default_context(cafile=CERTIFICATE))
    with httpx.Client(transport=ServiceTransport(client, transport=trusting), timeout=PATIENCE_S) as http:
        assert http.get("http://orders/").json() == "你好"
    with open_http(client) as http, pytest.raises(httpx.ConnectError):
        http.get("http://orders/")


def test_socket_of_an_unknown_server_is_found(client: nacos_core.BlockingClient, start: Callable[..., Program]) -> None:
    """In a thread, uvicorn installs no signal handler by which the registration would know it."""
    prepare(client, "port=8080")
    start("-c", IN_A_THREAD)
    assert wait_for_instance(client) == "127.0.0.1:8080"
