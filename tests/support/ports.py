"""Ports for test servers. They stay free while a server is down, because outgoing connections never use them."""

from __future__ import annotations

import atexit
import contextlib
import functools
import os
import random
import socket
from collections import deque

PORTS = range(11_000, 19_000)
"""Below the ports of outgoing connections, and below those that a node with `--port 0` chooses."""
PORTS_OF_A_WORKER = 100
"""Number of ports per worker in each thousand, because pytest workers search for ports at the same time."""
PORTS_OF_A_NODE = (0, 1000, 1001)
OVERLAPPING_DISTANCES = {one - other for one in PORTS_OF_A_NODE for other in PORTS_OF_A_NODE}
_given: deque[int] = deque(maxlen=60)
"""The latest ports of this worker. Their nodes may be down and start again."""


def _ports_of_this_worker() -> list[int]:
    first = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw")) * PORTS_OF_A_WORKER % 1000
    return [port for port in PORTS if first <= port % 1000 < first + PORTS_OF_A_WORKER - 1]


def free_ports(count: int) -> list[int]:
    """Return the HTTP ports of `count` nodes. Their other ports are free, too, and do not overlap."""
    found: list[int] = []
    with contextlib.ExitStack() as stack:
        for port in random.SystemRandom().sample(_ports_of_this_worker(), 400):
            if any(port - given in OVERLAPPING_DISTANCES for given in _given):
                continue
            with contextlib.suppress(OSError), contextlib.ExitStack() as tried:
                for offset in PORTS_OF_A_NODE:
                    listener = tried.enter_context(socket.socket())
                    listener.bind(("127.0.0.1", port + offset))
                stack.push(tried.pop_all())
                found.append(port)
                _given.append(port)
            if len(found) == count:
                return found
    raise RuntimeError("no free ports")


@functools.cache
def closed_address() -> str:
    """Return an address for a node, as host:port. Its ports belong to this process and refuse all connections."""
    [port] = free_ports(1)
    for offset in PORTS_OF_A_NODE:
        bound = socket.socket()
        bound.bind(("127.0.0.1", port + offset))
        atexit.register(bound.close)  # without listen(), the system refuses connections
    return f"127.0.0.1:{port}"
