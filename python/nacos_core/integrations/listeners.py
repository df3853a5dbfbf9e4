"""The sockets at which this process listens, whichever library has opened them."""

import socket
from contextlib import suppress
from typing import Any

from nacos_core.system.platforms import PLATFORM


def list_listeners() -> list[Any]:
    """Return the addresses of the listening sockets of this process."""
    names = []
    for found in PLATFORM.find_sockets():
        with suppress(OSError):
            if _is_listening(found):
                names.append(_read_name(found))
    return names


def _is_listening(found: socket.socket) -> bool:
    with suppress(OSError):
        return bool(found.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN))
    # macOS does not answer that option. A bound stream socket without a peer comes closest.
    with suppress(OSError):
        found.getpeername()
        return False
    name = found.getsockname()
    return found.type == socket.SOCK_STREAM and bool(name[1] if isinstance(name, tuple) else name)


def _read_name(found: socket.socket) -> Any:
    """Return the address of a socket. gRPC serves IPv4 through sockets of IPv6, and most callers have only IPv4."""
    name = found.getsockname()
    if found.family != socket.AF_INET6:
        return name
    if name[0] == "::" and not found.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY):
        return "0.0.0.0", name[1]
    return (name[0].removeprefix("::ffff:"), name[1]) if "." in name[0] else name
