"""Clients that write a request in two parts, as the gRPC library of the Rust SDK and many HTTP libraries do.

Nagle's algorithm (RFC 896) delays the second part until the server acknowledges the first one. A delayed
acknowledgement (RFC 9293 section 3.8.6.3), which waits for data to send with it, takes about 40 ms.
"""

import socket
import sys
import time
from typing import TYPE_CHECKING

import pytest

from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_thread import NodeThread

REQUESTS_COUNT = 50
QUICK_COUNT = 20  # Linux acknowledges the first dozen segments of a connection without delay
DELAY_S = 0.04  # the shortest delay of an acknowledgement
FORM = b"serviceName=two-writes&ip=10.0.0.1&port=80"
HEAD = (
    b"POST /nacos/v1/ns/instance HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-www-form-urlencoded\r\n"
    b"Content-Length: %d\r\n\r\n" % len(FORM)
)


@pytest.mark.process
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a server acknowledge without delay")
def test_first_part_of_a_request_is_acknowledged_at_once(node: NodeThread) -> None:
    with socket.create_connection((node.host, node.port), timeout=PATIENCE_S) as client:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 0)
        durations_s = []
        for _ in range(REQUESTS_COUNT):
            began = time.monotonic()
            client.sendall(HEAD)
            client.sendall(FORM)
            assert client.recv(4096).startswith(b"HTTP/1.1 200 ")
            durations_s.append(time.monotonic() - began)
    assert min(durations_s[QUICK_COUNT:]) < DELAY_S * 0.75, "a busy machine delays some requests, the timer all"
