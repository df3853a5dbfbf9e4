"""Listening sockets: HTTP on a port p and gRPC on p + 1000, on every address of the host."""

import errno
import logging
import os
import random
import socket
from contextlib import suppress

import msgspec

from nacos_core._core import Hub, Reactor
from nacos_core.common.wording import Parameter
from nacos_core.errors import StartError
from nacos_core.limits import FREE_PAIR_TRIES_COUNT, FREE_PORTS, GRPC_PORT_OFFSET, LISTEN_BACKLOG_COUNT
from nacos_core.system.hosts import Place, resolve
from nacos_core.system.listeners import open_listener
from nacos_core.system.platforms import PLATFORM

_logger = logging.getLogger(__name__)


class Listeners(msgspec.Struct):
    """Listening sockets. Clients that connect now are served once the node runs."""

    http_port: int
    http: list[socket.socket] = msgspec.field(default_factory=list)
    grpc: list[socket.socket] = msgspec.field(default_factory=list)
    console: list[socket.socket] = msgspec.field(default_factory=list)
    process_id: int = msgspec.field(default_factory=os.getpid)

    def bind_console(self, host: str, port: int | None) -> None:
        """Add the port of the console, if there is one. Raise ``StartError`` if an address cannot be bound."""
        if port is not None:
            self.console.extend(_listen(family, port, "console_port") for family in resolve(host))

    def close(self) -> None:
        """Close the ports, also where another process has inherited the sockets by a fork."""
        for listener in (*self.http, *self.grpc, *self.console):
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
    if (queue := PLATFORM.listen_queue_max()) is not None and queue[0] < LISTEN_BACKLOG_COUNT:
        _logger.info("at most %d clients can connect at the same moment, and others must try again: raise %s", *queue)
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
    for listener in listeners.console:
        reactor.listen(listener.fileno(), grpc=False, console=True)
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


def _listen(family: Place, port: int, setting: str = "port") -> socket.socket:
    try:
        return open_listener(family, port, LISTEN_BACKLOG_COUNT)
    except OSError as error:
        is_in_use = error.errno == errno.EADDRINUSE
        remedy = t". Stop the program that uses it, or choose another {Parameter(setting)}" if is_in_use else ""
        failure = StartError(t"cannot listen on {family[1]} port {port}: {error.strerror}{remedy}")
        failure.is_port_in_use = is_in_use
        raise failure from None
