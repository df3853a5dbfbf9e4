"""A forked process keeps neither the sockets nor the files of a node in its parent."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from pathlib import Path

PROGRAM = """
import os, signal, socket, sys, time
import nacos_core, trio

async def main():
    child = 0
    try:
        async with nacos_core.open_node(data=sys.argv[1]) as node:
            port = node.http_port
            client = socket.create_connection(("127.0.0.1", port), timeout=60)
            await trio.sleep(0.1)
            child = os.fork()
            if child == 0:
                time.sleep(60)
                os._exit(0)
        assert client.recv(1) == b"", "its connections are closed"
        for each in (port, port + 1000):
            try:
                socket.create_connection(("127.0.0.1", each), timeout=60)
            except ConnectionRefusedError:
                continue
            raise AssertionError(f"port {each} is open")
        async with nacos_core.open_node(data=sys.argv[1], port=port) as node:
            await node.config.publish("a", "1")
            if os.fork() == 0:
                os._exit(0)  # as multiprocessing does; trio itself does not survive a child that unwinds its tasks
            os.wait()
            await node.config.publish("a", "2")
            socket.create_connection(("127.0.0.1", port), timeout=60).close()
            try:
                async with nacos_core.open_node(data=sys.argv[1]):
                    raise AssertionError("the folder is not locked any more")
            except nacos_core._core.LogLocked:
                pass
    finally:
        if child:
            os.kill(child, signal.SIGKILL)

trio.run(main)
"""


@pytest.mark.thorough
def test_node_can_restart_while_a_forked_child_runs(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, str(tmp_path / "data")], capture_output=True, text=True, timeout=120
    )
    assert done.returncode == 0, done.stderr
