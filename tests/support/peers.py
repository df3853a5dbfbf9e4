"""A network in memory, and minimal nodes for tests of the connections between nodes."""

import logging
import random
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any, NamedTuple

import msgspec
import pytest
import trio
import trio.testing

from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.handshake import Identity
from nacos_core.consensus.peers.network import Connection, Network
from nacos_core.consensus.peers.protocol import Protocol
from nacos_core.consensus.peers.secrets import Secrets
from nacos_core.consensus.peers.transport import Peers
from nacos_core.consensus.peers.wire import Callbacks
from nacos_core.replication.versions import VERSION

SECRET = b"the secret of all the tests"
MemoryStream = trio.StapledStream[trio.testing.MemorySendStream, trio.testing.MemoryReceiveStream]


class Note(msgspec.Struct, frozen=True, array_like=True, tag="note"):
    number: int
    content: bytes = b""


class Question(msgspec.Struct, frozen=True, array_like=True, tag="question"):
    text: str


class Reply(msgspec.Struct, frozen=True, array_like=True, tag="reply"):
    text: str


PROTOCOL = Protocol(messages=(Note,), requests=(Question,), responses=(Reply,))


class MemoryNetwork:
    """Connects the nodes of one process. It records the time of each connection attempt."""

    def __init__(self, *, is_local: bool = True) -> None:
        self.dialled: list[tuple[float, PeerAddress]] = []
        self.streams: list[MemoryStream] = []
        """The client ends of all connections."""
        self._is_local = is_local
        self._listeners: dict[PeerAddress, trio.MemorySendChannel[Connection]] = {}

    async def dial(self, address: PeerAddress) -> Connection:
        self.dialled.append((trio.current_time(), address))
        await trio.lowlevel.checkpoint()
        if address not in self._listeners:
            raise ConnectionRefusedError(111, "Connection refused")
        here, there = trio.testing.memory_stream_pair()
        self.streams.append(here)
        self._listeners[address].send_nowait(Connection(there, "127.0.0.1:1", self._is_local))
        return Connection(here, str(address), self._is_local)

    def listen(self, address: PeerAddress) -> MemoryListener:
        sender, receiver = trio.open_memory_channel[Connection](1000)
        self._listeners[address] = sender
        return MemoryListener(self, address, receiver)

    def forget(self, address: PeerAddress) -> None:
        self._listeners.pop(address, None)


class MemoryListener:
    def __init__(self, network: MemoryNetwork, address: PeerAddress, waiting: trio.MemoryReceiveChannel[Any]) -> None:
        self.address = address
        self._network = network
        self._waiting = waiting

    async def serve(self, handler: Callable[[Connection], Awaitable[None]]) -> None:
        try:
            async with trio.open_nursery() as nursery:
                async for connection in self._waiting:
                    nursery.start_soon(handler, connection)
        finally:
            self.close()

    def close(self) -> None:
        self._network.forget(self.address)


class Event(NamedTuple):
    """A call of one of a node's callbacks."""

    kind: str
    node_id: str
    what: Any = None


class PeerNode:
    """A node that only has connections to peers. It records all callbacks."""

    def __init__(
        self,
        network: Network,
        node_id: str,
        *,
        secret: bytes | Secrets | None = SECRET,
        cluster_id: str = "",
        seed: int = 0,
        address: PeerAddress | None = None,
    ) -> None:
        self.node_id = node_id
        self.cluster_id = cluster_id
        self.address = address or PeerAddress(node_id, 9849)
        self.events: list[Event] = []
        self.process_events_count = 0
        rng = random.Random(f"{node_id} {seed}")
        self.callbacks = Callbacks(
            on_message=lambda sender, message: self.events.append(Event("message", sender, message)),
            process_events=self._process_events,
            on_connected=lambda peer: self.events.append(Event("connected", peer)),
            on_lost=lambda peer: self.events.append(Event("lost", peer)),
            on_accepted=lambda peer: self.events.append(Event("accepted", peer.node_id)),
            on_mismatch=lambda peer, found: self.events.append(Event("mismatch", peer, found.node_id)),
        )
        self.callbacks.requests[Question] = lambda peer, question: Reply(f"{question.text}, {peer.node_id}")
        self.peers = Peers(
            network=network,
            identity=lambda: Identity(node_id, str(self.address), self.cluster_id, VERSION),
            secrets=secret if isinstance(secret, Secrets) else Secrets(secret),
            random_bytes=rng.randbytes,
            rng=rng,
            callbacks=self.callbacks,
            protocol=PROTOCOL,
        )
        self.network = network

    def _process_events(self) -> None:
        self.process_events_count += 1

    def of(self, kind: str) -> list[Event]:
        return [event for event in self.events if event.kind == kind]

    def messages(self) -> list[Any]:
        return [event.what for event in self.of("message")]

    @asynccontextmanager
    async def running(self) -> AsyncIterator[PeerNode]:
        listener = self.network.listen(self.address)
        self.address = listener.address
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.peers.run, listener)
            yield self
            nursery.cancel_scope.cancel()

    def dials(self, *others: PeerNode) -> None:
        self.peers.set_members({other.node_id: other.address for other in others})


async def until(condition: Callable[[], object], seconds: float = 30.0) -> None:
    with trio.fail_after(seconds):
        while not condition():  # noqa: ASYNC110 - conditions here are about anything, not about one event
            await trio.sleep(0.001)


async def start(stack: AsyncExitStack, *talkers: PeerNode) -> None:
    for talker in talkers:
        await stack.enter_async_context(talker.running())


async def connected(one: PeerNode, other: PeerNode) -> None:
    one.dials(other)
    await until(lambda: one.peers.is_connected(other.node_id))


def warnings_of(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [record.getMessage() for record in caplog.records if record.levelno >= logging.WARNING]
