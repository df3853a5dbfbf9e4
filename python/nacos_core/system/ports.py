"""Connections to the addresses that health checks are about. No name is resolved."""

import errno
import os
import selectors
import socket
from collections.abc import Awaitable, Callable, Sequence
from typing import Final

import trio

from nacos_core.system.networks import Address

type Place = tuple[Address, int]
type Report = Callable[[int, OSError | None], None]
"""Gets the index of a place, and why it accepts no connection."""
type Dial = Callable[[Address, int], Awaitable[trio.abc.Stream]]
type Probe = Callable[[Sequence[Place], float, Report], Awaitable[None]]

_SLICE_COUNT: Final = 16
"""Connections that are opened before other tasks run; about 1 ms."""
_FIRST_PAUSE_SECONDS: Final = 0.002
_UNDER_WAY: Final = (0, errno.EINPROGRESS, errno.EWOULDBLOCK)


async def dial_tcp(address: Address, port: int) -> trio.abc.Stream:
    """Return a connection, or raise ``OSError``."""
    connection = trio.socket.socket(_find_family(address))
    try:
        await connection.connect((str(address), port))
    except BaseException:
        connection.close()
        raise
    return trio.SocketStream(connection)


async def probe_ports(places: Sequence[Place], timeout_seconds: float, report: Report) -> None:
    """Open a connection to each place, close it at once, and report the outcome.

    It looks at all of them together after growing pauses, because a task and a wake-up for each would cost several
    times as much as its connection.
    """
    try:
        selector = selectors.DefaultSelector()
    except OSError as error:
        for index in range(len(places)):
            report(index, error)
        return
    try:
        for index, place in enumerate(places):
            try:
                _begin(selector, index, *place)
            except OSError as error:
                report(index, error)
            if (index + 1) % _SLICE_COUNT == 0:
                await trio.lowlevel.checkpoint()
        deadline, pause_seconds = trio.current_time() + timeout_seconds, _FIRST_PAUSE_SECONDS
        while _collect(selector, report) and trio.current_time() < deadline:
            await trio.sleep_until(min(trio.current_time() + pause_seconds, deadline))
            pause_seconds *= 2
        for key in selector.get_map().values():
            report(key.data[0], TimeoutError())
    finally:
        for key in selector.get_map().values():
            key.data[1].close()
        selector.close()


def _begin(selector: selectors.BaseSelector, index: int, address: Address, port: int) -> None:
    connection = socket.socket(_find_family(address))
    try:
        connection.setblocking(False)
        if (code := connection.connect_ex((str(address), port))) not in _UNDER_WAY:
            raise OSError(code, os.strerror(code))
        selector.register(connection.fileno(), selectors.EVENT_WRITE, (index, connection))
    except BaseException:
        connection.close()
        raise


def _collect(selector: selectors.BaseSelector, report: Report) -> bool:
    """Report the attempts that have ended. Return whether others are under way."""
    for key, _ in selector.select(0) if selector.get_map() else ():  # Windows refuses an empty set
        selector.unregister(key.fd)
        index, connection = key.data
        with connection:
            code = connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        report(index, OSError(code, os.strerror(code)) if code else None)
    return bool(selector.get_map())


def _find_family(address: Address) -> socket.AddressFamily:
    return socket.AF_INET6 if address.version == 6 else socket.AF_INET
