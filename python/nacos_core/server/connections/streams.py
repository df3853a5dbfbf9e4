"""Connections over any ``trio.abc.Stream``, with one task each: for TLS, memory streams and simulations."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import trio

from nacos_core.system.clock import WallClock

if TYPE_CHECKING:
    from nacos_core._core import Event, Hub

RECEIVE_BYTES = 64 * 1024


class Streams:
    """The connections that the reactor does not serve."""

    def __init__(
        self,
        *,
        hub: Hub,
        wall_clock: WallClock,
        dispatch: Callable[[Sequence[Event]], None],
        process_events: Callable[[], None],
    ) -> None:
        self._hub = hub
        self._wall_clock = wall_clock
        self._dispatch = dispatch
        self._process_events = process_events
        self._writers: dict[int, trio.Event] = {}

    def flush(self) -> None:
        """Wake the writers of connections with pending output."""
        if not self._writers:
            return
        for connection in self._hub.connections.take_dirty():
            wake = self._writers.get(connection)
            if wake is not None:
                wake.set()

    async def serve(self, stream: trio.abc.Stream, *, grpc: bool, remote_ip: str, remote_port: int) -> None:
        """Serve one connection until either side closes it, and close the stream."""
        connection = self._hub.connections.open(remote_ip, remote_port, grpc=grpc, now_ms=self._wall_clock())
        self._writers[connection] = trio.Event()
        try:
            async with stream, trio.open_nursery() as nursery:
                nursery.start_soon(self._write, connection, stream, nursery.cancel_scope)
                await self._read(connection, stream)
        except* trio.BrokenResourceError, trio.ClosedResourceError:
            pass  # the peer has disconnected; its state is removed below
        finally:
            del self._writers[connection]
            self._dispatch(self._hub.connections.closed(connection, self._wall_clock()))
            self._process_events()

    async def _read(self, connection: int, stream: trio.abc.Stream) -> None:
        while data := await stream.receive_some(RECEIVE_BYTES):
            self._dispatch(self._hub.connections.feed(connection, bytes(data), self._wall_clock()))
            self._process_events()
        self._dispatch(self._hub.connections.end_of_input(connection, self._wall_clock()))
        self._process_events()

    async def _write(self, connection: int, stream: trio.abc.Stream, scope: trio.CancelScope) -> None:
        while True:
            if output := self._hub.connections.take_output(connection):
                if len(output) > RECEIVE_BYTES:  # requests may have waited for this output
                    self._process_events()
                await stream.send_all(output)
            elif self._hub.connections.wants_close(connection):
                scope.cancel()
                return
            else:
                await self._writers[connection].wait()
                self._writers[connection] = trio.Event()
