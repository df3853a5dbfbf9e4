"""Listening sockets: HTTP on a port p and gRPC on p + 1000, on every address of the host."""

import errno
import os
import random
import socket
from contextlib import suppress

import msgspec

from nacos_core._core import Hub, Reactor
from nacos_core.errors import StartError
from nacos_core.limits import FREE_PAIR_TRIES_COUNT, FREE_PORTS, GRPC_PORT_OFFSET, LISTEN_BACKLOG_COUNT
from nacos_core.system.hosts import Place, resolve


class Listeners(msgspec.Struct):
    """Listening sockets. Clients that connect now are served once the node runs."""

    http_port: int
    http: list[socket.socket] = msgspec.field(default_factory=list)
    grpc: list[socket.socket] = msgspec.field(default_factory=list)
    process_id: int = msgspec.field(default_factory=os.getpid)

    def close(self) -> None:
        """Close the ports, also where another process has inherited the sockets by a fork."""
        for listener in (*self.http, *self.grpc):
            close_listener(listener, self.process_id)


def close_listener(listener: socket.socket, process_id: int) -> None:
    """Close a listening socket. In the process that opened it this ends the port, whoever else has the socket."""
    if os.getpid() == process_id:
        with suppress(OSError):
            listener.shutdown(socket.SHUT_RDWR)
    listener.close()


def bind_pair(host: str, port: int, choose: random.Random) -> Listeners:
    """Bind both ports on every address of ``host``. Port 0 picks a free pair.

    Raises:
        StartError: an address cannot be bound.
    """
    families = resolve(host)
    if port:
        return _bind(families, port)
    for _ in range(FREE_PAIR_TRIES_COUNT):
        try:
            return _bind(families, choose.choice(FREE_PORTS))
        except StartError:
            continue
    raise StartError(f"found no free pair of ports (p, p + {GRPC_PORT_OFFSET}) on {host}")


def make_reactor(hub: Hub, listeners: Listeners) -> Reactor:
    """Return the reactor that accepts the clients of these ports."""
    reactor = Reactor(hub)
    for listener in listeners.http:
        reactor.listen(listener.fileno(), grpc=False)
    for listener in listeners.grpc:
        reactor.listen(listener.fileno(), grpc=True)
    return reactor


def _bind(families: list[Place], port: int) -> Listeners:
    listeners = Listeners(port)
    try:
        for family in families:
            listeners.http.append(_listen(family, port))
            listeners.grpc.append(_listen(family, port + GRPC_PORT_OFFSET))
    except BaseException:
        listeners.close()
        raise
    return listeners


def _listen(family: Place, port: int) -> socket.socket:
    listener = socket.socket(family[0], socket.SOCK_STREAM)
    try:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family[0] is socket.AF_INET6:
            listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0 if family[1] == "::" else 1)
        listener.bind((family[1], port))
        listener.listen(LISTEN_BACKLOG_COUNT)
        listener.setblocking(False)
    except OSError as error:
        listener.close()
        remedy = ". Stop the program that uses it, or choose another --port" if error.errno == errno.EADDRINUSE else ""
        raise StartError(f"cannot listen on {family[1]} port {port}: {error.strerror}{remedy}") from None
    return listener
