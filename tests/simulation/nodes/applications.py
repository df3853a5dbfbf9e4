"""The client of this package, connected to simulated nodes over the simulated network."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager

import anyio
import trio
from anyio.abc import ByteStream

from nacos_core import limits
from nacos_core.client.opening import Client, run_client
from nacos_core.client.servers import ServerAddress
from nacos_core.client.session import Session
from nacos_core.consensus.peers.addresses import PeerAddress
from simulation.nodes.machine import CLIENT_PORT, GRPC_PORT
from simulation.nodes.network import SimulatedNetwork, Wiring


def simulated_session(wiring: Wiring, name: str) -> type[Session]:
    """Return a session that connects from the address ``name``, and to its first server first."""
    network = SimulatedNetwork(wiring, name)

    class SimulatedSession(Session):
        async def run(self) -> None:
            self._next = 0
            await super().run()

        async def _open_stream(self, server: ServerAddress, port: int) -> ByteStream:
            return _AnyioStream((await network.dial(PeerAddress(server.host, port))).stream)

    return SimulatedSession


@asynccontextmanager
async def open_application(wiring: Wiring, name: str, host_names: Sequence[str]) -> AsyncIterator[Client]:
    """Run a client while the block runs. It knows these servers and connects to the first one first.

    Args:
        name: the address of the client, and its name in the links of ``wiring``.
    """
    async with run_client(
        simulated_session(wiring, name),
        [ServerAddress(host_name, CLIENT_PORT, GRPC_PORT) for host_name in host_names],
        namespace="public",
        login=None,
        tls=None,
        cache=None,
        request_timeout_seconds=limits.CLIENT_REQUEST_SECONDS,
        chance=wiring.timeline.rng(f"application {name}"),
    ) as client:
        yield client


class _AnyioStream(ByteStream):
    def __init__(self, stream: trio.abc.Stream) -> None:
        self._stream = stream

    async def receive(self, max_bytes: int = 65536) -> bytes:
        try:
            data = await self._stream.receive_some(max_bytes)
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise anyio.BrokenResourceError from error
        if not data:
            raise anyio.EndOfStream
        return bytes(data)

    async def send(self, item: bytes) -> None:
        try:
            await self._stream.send_all(item)
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise anyio.BrokenResourceError from error

    async def send_eof(self) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        await self._stream.aclose()
