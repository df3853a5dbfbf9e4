"""``Registered`` in real processes, which get real signals."""

import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import grpc
import pytest

from nacos_core import SettingsError
from nacos_core.integrations.grpc import ServiceChannel
from nacos_core.integrations.registration import Registered
from support.patience import PATIENCE_S, wait_until

START = """
import asyncio, signal, sys, threading, grpc, nacos_core
from concurrent.futures import ThreadPoolExecutor
from nacos_core.integrations.registration import Registered
client = nacos_core.connect(sys.argv[1], namespace=sys.argv[2])
handlers = [grpc.method_handlers_generic_handler("a", {"b": grpc.unary_unary_rpc_method_handler(lambda it, _: it)})]
"""
BLOCKING = """
server = grpc.server(ThreadPoolExecutor(2), handlers)
server.add_insecure_port("127.0.0.1:0")
server.start()
"""
PROGRAMS = {
    "blocking": f"""{BLOCKING}
with Registered("prices", client=client):
    server.wait_for_termination()
server.stop(5).wait()
""",
    "two services": f"""{BLOCKING}
with Registered("other", client=client, drain_seconds=0), Registered("prices", client=client):
    threading.Event().wait()
server.stop(5).wait()
""",
    "own handler": f"""{BLOCKING}
signal.signal(signal.SIGTERM, lambda *_: server.stop(5))
with Registered("prices", client=client):
    server.wait_for_termination()
""",
    "aio": """
async def main():
    server = grpc.aio.server(ThreadPoolExecutor(2), handlers)
    server.add_insecure_port("127.0.0.1:0")
    await server.start()
    async with Registered("prices", client=client):
        await asyncio.Event().wait()
    await server.stop(5)
asyncio.run(main())
""",
}


@contextmanager
def start(name: str, url: str, namespace: str) -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-c", f"{START}{PROGRAMS[name]}print('stopped')", url, namespace]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize("name", PROGRAMS)
def test_sigterm_drains_before_the_server_stops(name: str, nacos_server: Any, nacos_client: Any) -> None:
    with (
        start(name, nacos_server.url, nacos_client.namespace) as process,
        ServiceChannel(nacos_client, "prices") as channel,
    ):
        (instance,) = wait_until(lambda: nacos_client.naming.list("prices").hosts)
        assert instance.ip == "127.0.0.1"
        assert channel.unary_unary("/a/b")(b"tea") == b"tea"
        with grpc.insecure_channel(f"127.0.0.1:{instance.port}", [("grpc.enable_http_proxy", 0)]) as late:
            process.send_signal(signal.SIGTERM)
            wait_until(lambda: not nacos_client.naming.list("prices").hosts)
            process.send_signal(signal.SIGTERM)
            assert late.unary_unary("/a/b")(b"late") == b"late"
        assert (process.communicate(timeout=PATIENCE_S)[0], process.returncode) == ("stopped\n", 0)


def test_end_of_the_block_removes_the_instance(nacos_client: Any) -> None:
    handler = signal.getsignal(signal.SIGTERM)
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)):
        with pytest.raises(SettingsError, match="give port="), Registered("prices", client=nacos_client):
            pass
        port = first.getsockname()[1]
        with Registered("prices", client=nacos_client, port=port, drain_seconds=0):
            assert [each.port for each in nacos_client.naming.list("prices").hosts] == [port]
    assert nacos_client.naming.list("prices").hosts == ()
    assert signal.getsignal(signal.SIGTERM) is handler
