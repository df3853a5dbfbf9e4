"""Opens the TCP ports of a node."""

import errno
import socket
from typing import Final

from nacos_core.system.forks import withhold_port
from nacos_core.system.hosts import Place
from nacos_core.system.platforms import PLATFORM

_PROBE_SECONDS: Final = 0.25
"""The kernel of this machine answers the probe, so it waits only if a firewall drops it."""
_IPV4_LOOPBACK: Final[Place] = (socket.AF_INET, "127.0.0.1")
_LOOPBACKS_OF_WILDCARDS: Final[dict[str, list[Place]]] = {
    "0.0.0.0": [_IPV4_LOOPBACK],
    "::": [_IPV4_LOOPBACK, (socket.AF_INET6, "::1")],
}


def open_listener(place: Place, port: int, backlog_count: int) -> socket.socket:
    """Return a listening socket that does not block. Port 0 selects a free port.

    macOS and Windows let a socket for one address share its port with another for all addresses, and one of them
    silently takes the clients of the other. So a connection is tried first.

    Raises:
        OSError: the port cannot be bound, or another server answers on it.
    """
    family, host = place
    if port and any(_is_answered(each, port) for each in _LOOPBACKS_OF_WILDCARDS.get(host, [place])):
        cause = "another server answers there, such as a forgotten Nacos, or another process of this program"
        raise OSError(errno.EADDRINUSE, f"Address already in use: {cause}")
    listener = socket.socket(family, socket.SOCK_STREAM)
    try:
        PLATFORM.allow_restart(listener)
        bind(listener, host, port)
        listener.listen(backlog_count)
    except BaseException:
        listener.close()
        raise
    return listener


def bind(opened: socket.socket, host: str, port: int) -> None:
    """Bind a socket, and make it not block. On every system, only ``::`` also takes clients with IPv4."""
    if opened.family is socket.AF_INET6:
        opened.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0 if host == "::" else 1)
    opened.bind((host, port))
    opened.setblocking(False)
    withhold_port(opened)


def _is_answered(place: Place, port: int) -> bool:
    family, host = place
    try:
        with PLATFORM.open_probe(family) as probe:
            probe.bind((host, 0))  # fails for an address of another machine, which must not be called
            if probe.getsockname()[1] == port:  # it would connect to itself
                return False
            probe.settimeout(_PROBE_SECONDS)
            probe.connect((host, port))
    except OSError:
        return False
    return True
