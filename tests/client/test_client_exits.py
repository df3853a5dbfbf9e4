"""Exits and Ctrl-C leave the blocks of clients and nodes as they are, without an exception group."""

import subprocess
import sys

import anyio
import pytest

import nacos_core
from support.client_runs import run
from support.patience import PATIENCE_S


class Abort(BaseException):
    """Like the exception with which pytest skips a test."""


@pytest.mark.parametrize("error", [SystemExit(3), KeyboardInterrupt(), Abort(), ExceptionGroup("own", [OSError()])])
def test_exception_passes_all_blocks_of_a_client(backend: str, nacos_server, error: BaseException) -> None:
    async def work() -> None:
        with pytest.raises(type(error)) as raised:
            async with (
                nacos_core.open_client(nacos_server.url) as client,
                client.config.watch("a"),
                client.naming.subscribe("a"),
                client.naming.watch(),
                client.locks.hold("a"),
            ):
                raise error
        assert raised.value is error

    run(backend, work)


@pytest.mark.parametrize("error", [SystemExit(3), KeyboardInterrupt()])
@pytest.mark.parametrize("name", ["open_node", "open_cluster"])
def test_exception_passes_the_block_of_a_node(name: str, error: BaseException) -> None:
    async def work() -> None:
        with pytest.raises(type(error)) as raised:
            async with nacos_core.open_node(port=0) if name == "open_node" else nacos_core.open_cluster(1):
                raise error
        assert raised.value is error

    run("trio", work)


def test_cancellation_passes_the_block_of_a_client(backend: str, nacos_server) -> None:
    async def work() -> None:
        with anyio.CancelScope() as scope:
            async with nacos_core.open_client(nacos_server.url):
                scope.cancel()
                await anyio.sleep_forever()
        assert scope.cancelled_caught

    run(backend, work)


PROGRAM = """
import signal, sys, anyio, nacos_core

def end(value):
    sys.exit(3) if sys.argv[3] == "callback" else signal.raise_signal(signal.SIGINT)

async def main():
    async with nacos_core.open_client(sys.argv[1], request_timeout_seconds=60) as client:
        await client.config.live("a.yaml", dict, optional=True, on_change=end)
        await client.config.publish("a.yaml", "a: 1")
        await anyio.sleep_forever()

signal.signal(signal.SIGINT, signal.default_int_handler)
try:
    anyio.run(main, backend=sys.argv[2])
except KeyboardInterrupt:
    sys.exit(130)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(("cause", "code"), [("callback", 3), ("signal", 130)])
def test_exit_or_ctrl_c_in_a_task_of_the_client_ends_the_program(backend, nacos_server, cause: str, code: int) -> None:
    command = [sys.executable, "-c", PROGRAM, nacos_server.url, backend, cause]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (done.returncode, done.stderr) == (code, "")
