"""Ports for test servers. They stay free while a server is down, because outgoing connections never use them."""

import atexit
import functools
import random
import socket
from collections import deque
from itertools import islice
from typing import Any

PORTS = [port for first in range(11_000, 19_000, 2000) for port in range(first, first + 1000, 4)]
"""HTTP ports whose nodes do not overlap. They are below the ports of outgoing connections and of `--port 0`."""
PORTS_OF_A_NODE = (0, 1000, 1001)
RESERVATION_OFFSET = 3
"""A socket on this further port tells all test processes of the machine that the ports of a node are taken."""
RESERVED_COUNT_MAX = 60
_reservations: deque[socket.socket] = deque()
"""Those of the latest nodes of this process, which may be down and start again."""


def free_ports(count: int) -> list[int]:
    """Reserve and return the HTTP ports of `count` nodes. Their other ports are free, too."""
    found = list(islice(filter(_reserve, random.SystemRandom().sample(PORTS, len(PORTS))), count))
    if len(found) < count:
        raise RuntimeError("no free ports")
    return found


def _reserve(port: int) -> bool:
    reservation = socket.socket()
    try:
        reservation.bind(("127.0.0.1", port + RESERVATION_OFFSET))
        for offset in PORTS_OF_A_NODE:
            with socket.socket() as probe:
                probe.bind(("127.0.0.1", port + offset))
    except OSError:
        reservation.close()
        return False
    _reservations.append(reservation)
    if len(_reservations) > RESERVED_COUNT_MAX:
        _reservations.popleft().close()
    return True


@atexit.register
def _release_all() -> None:
    while _reservations:
        _reservations.pop().close()


@functools.cache
def closed_address() -> str:
    """Return an address for a node, as host:port. Its ports belong to this process and refuse all connections."""
    [port] = free_ports(1)
    for offset in PORTS_OF_A_NODE:
        bound = socket.socket()
        bound.bind(("127.0.0.1", port + offset))
        atexit.register(bound.close)  # without listen(), the system refuses connections
    return f"127.0.0.1:{port}"


def cut_off(address: str) -> dict[str, Any]:
    """Return the arguments for a client that has the address of a running node, but finds its gRPC port closed."""
    port, closed_port = (int(each.rpartition(":")[2]) for each in (address, closed_address()))
    return {"servers": address, "grpc_port_offset": closed_port - port}
