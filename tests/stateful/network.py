"""Connects the members in memory. Data arrives without a system call, and without any time passing."""

import errno
from collections import deque
from math import inf
from weakref import WeakSet

import trio

from nacos_core.consensus.peers.network import Connection

LAG_SECONDS = 1.5
"""The others wait 1 s for a member before they answer a write."""


class _End(trio.abc.Stream):
    """One end of a connection. The empty piece ends its input."""

    def __init__(self, links, number):
        self.number, self.other = number, None
        self._links, self._pieces, self._reader = links, deque(), trio.lowlevel.ParkingLot()
        self._is_closed = False

    def take(self, piece):
        self._pieces.append((trio.current_time(), piece))
        self._reader.unpark_all()

    def send_nowait(self, data):
        if data and not self._is_closed:
            self.other.take(bytes(data))
        return True

    async def send_all(self, data):
        self.send_nowait(data)
        await trio.lowlevel.checkpoint()

    async def wait_send_all_might_not_block(self):
        await trio.lowlevel.checkpoint()

    async def receive_some(self, max_bytes=None):
        await trio.lowlevel.checkpoint_if_cancelled()
        while not self._pieces:
            await self._reader.park()
        if self._links.lagging_number == self.number:
            await trio.sleep_until(self._pieces[0][0] + LAG_SECONDS)
        time, piece = self._pieces.popleft()
        taken = piece[:max_bytes]
        if taken != piece or not piece:
            self._pieces.appendleft((time, piece[len(taken) :]))
        return taken

    def close(self):
        if not self._is_closed:
            self._is_closed = True
            self.take(b"")
            self.other.take(b"")

    async def aclose(self):
        self.close()
        await trio.lowlevel.checkpoint()


class _Port:
    def __init__(self, links, number, address):
        self.number, self.address, self._links = number, address, links
        self.waiting, self._accepted = trio.open_memory_channel(inf)

    async def serve(self, handler):
        try:
            async with trio.open_nursery() as nursery:
                async for connection in self._accepted:
                    nursery.start_soon(handler, connection)
        finally:
            self.close()

    def close(self):
        if self._links.ports.get(self.address.port) is self:
            del self._links.ports[self.address.port]


class Links:
    """Has the methods of the links of `nacos_core.testing`, and can also let a member lag."""

    def __init__(self):
        self.ports, self.lagging_number = {}, None
        self._groups, self._ends = [], WeakSet()

    def are_connected(self, one, other):
        return all((one in group) == (other in group) for group in self._groups)

    def separate(self, groups):
        self._groups = groups
        for end in list(self._ends):
            if not self.are_connected(end.number, end.other.number):
                end.close()

    async def dial(self, number, address):
        await trio.lowlevel.checkpoint()
        port = self.ports.get(address.port)
        if port is None:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "Connection refused")
        if not self.are_connected(number, port.number):
            raise OSError(errno.EHOSTUNREACH, "separated by the test")
        ours, theirs = _End(self, number), _End(self, port.number)
        ours.other, theirs.other = theirs, ours
        self._ends.add(ours)
        port.waiting.send_nowait(Connection(theirs, f"{address.host}:{number}", is_local=True))
        return Connection(ours, str(address), is_local=True)


class Network:
    """The network of one member."""

    def __init__(self, links, number):
        self._links, self._number = links, number

    async def dial(self, address):
        return await self._links.dial(self._number, address)

    def listen(self, address):
        port = self._links.ports[address.port] = _Port(self._links, self._number, address)
        return port
