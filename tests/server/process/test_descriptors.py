"""Connections of clients cannot use up the file descriptors that the node itself needs."""

import http.client
import socket
import sys
from contextlib import ExitStack, closing

import pytest

from support.node_process import StartNode
from support.wire import phrases

PROGRAM = """
import resource, runpy
resource.setrlimit(resource.RLIMIT_NOFILE, (600, 600))
runpy.run_module("nacos_core", run_name="__main__", alter_sys=True)
"""


@pytest.mark.thorough
def test_node_stores_changes_while_all_connections_are_used(start_node: StartNode) -> None:
    node = start_node(command=(sys.executable, "-c", PROGRAM))
    assert "may open only 600 files" in node.errors
    with ExitStack() as stack:
        publisher = stack.enter_context(closing(http.client.HTTPConnection("127.0.0.1", node.port, timeout=60)))
        publisher.connect()
        for _ in range(700):
            stack.enter_context(socket.create_connection(("127.0.0.1", node.port), timeout=60))
        for length in (1, 1_500_000, 1):  # the log must open its files again to read the large entry
            body = f"dataId=a&group={phrases.GROUP}&content={'x' * length}"
            publisher.request("POST", phrases.V1_CONFIG, body, {"Content-Type": "application/x-www-form-urlencoded"})
            assert publisher.getresponse().read() == b"true"
    assert node.process.poll() is None
