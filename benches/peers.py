"""Measures the communication of two nodes over loopback, both in this process: `python benches/peers.py`."""

import os
import random
import time
from collections.abc import Awaitable, Callable

import msgspec
import trio

from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.handshake import Identity
from nacos_core.consensus.peers.network import TcpNetwork
from nacos_core.consensus.peers.protocol import Protocol
from nacos_core.consensus.peers.transport import Peers

SMALL_COUNT, LARGE_COUNT, ROUND_TRIPS_COUNT, REQUESTS_COUNT, CLIENTS_COUNT = 500_000, 200, 5_000, 25_600, 256
MIB = 1024 * 1024


class Note(msgspec.Struct, frozen=True, array_like=True, tag="note"):
    """A message of about the size of a Raft heartbeat."""

    number: int
    content: bytes = b""


class Request(msgspec.Struct, frozen=True, array_like=True, tag="question"):
    """A request that is also its own response."""

    text: str


PROTOCOL = Protocol(messages=(Note,), requests=(Request,), responses=(Request,))


def new_node(node_id: str) -> Peers:
    """Return a node without any other tasks."""
    peers = Peers(
        network=TcpNetwork(),
        identity=lambda: Identity(node_id, ""),
        secret=b"a secret for figures",
        random_bytes=os.urandom,
        rng=random.Random(1),
        protocol=PROTOCOL,
    )
    peers.callbacks.requests[Request] = lambda peer, request: request
    return peers


async def stream(sender: Peers, receiver: Peers, count: int, note: Note) -> float:
    """Return the seconds until `count` messages have arrived."""
    left, arrived = count, trio.Event()

    def on_message(sender_id: str, message: Note) -> None:
        nonlocal left
        left -= 1
        if not left:
            arrived.set()

    receiver.callbacks.on_message = on_message
    started_at = time.perf_counter()
    for number in range(count):
        while not sender.send("b", note):  # noqa: ASYNC110 - there is no event for free space in the queue
            await trio.sleep(0.001)
        if number % 500 == 499:
            await trio.lowlevel.checkpoint()
    await arrived.wait()
    return time.perf_counter() - started_at


async def measure_round_trips(once: Callable[[], Awaitable[object]]) -> str:
    """Format the median and the 99th percentile of the duration of `once`."""
    durations_us = []
    for _ in range(ROUND_TRIPS_COUNT):
        started_at = time.perf_counter()
        await once()
        durations_us.append((time.perf_counter() - started_at) * 1e6)
    durations_us.sort()
    median, p99 = durations_us[len(durations_us) // 2], durations_us[len(durations_us) * 99 // 100]
    return f"median {median:.0f} µs, p99 {p99:.0f} µs"


async def main() -> None:
    """Run all measurements. This takes several seconds."""
    a, b = new_node("a"), new_node("b")
    listeners = {
        "a": TcpNetwork().listen(PeerAddress("127.0.0.1", 0)),
        "b": TcpNetwork().listen(PeerAddress("127.0.0.1", 0)),
    }
    async with trio.open_nursery() as nursery:
        nursery.start_soon(a.run, listeners["a"])
        nursery.start_soon(b.run, listeners["b"])
        connected = {"a": trio.Event(), "b": trio.Event()}
        for peers in (a, b):
            peers.callbacks.on_connected = lambda node_id: connected[node_id].set()
            peers.set_members({node_id: listener.address for node_id, listener in listeners.items()})
        for event in connected.values():
            await event.wait()

        cpu = time.process_time()
        seconds = await stream(a, b, SMALL_COUNT, Note(1, bytes(10)))
        cpu = (time.process_time() - cpu) / SMALL_COUNT * 1e6
        print(
            f"small messages: {SMALL_COUNT / seconds:,.0f} /s, {cpu:.2f} µs of processor time per message (sender and "
            "receiver together)"
        )
        seconds = await stream(a, b, LARGE_COUNT, Note(1, bytes(MIB)))
        print(f"messages of 1 MiB: {LARGE_COUNT / seconds:,.0f} MiB/s")

        returned = trio.Event()
        b.callbacks.on_message = lambda sender, note: b.send("a", note)
        a.callbacks.on_message = lambda sender, note: returned.set()

        async def there_and_back() -> None:
            nonlocal returned
            returned = trio.Event()
            a.send("b", Note(1))
            await returned.wait()

        print(f"a message and its reply: {await measure_round_trips(there_and_back)}")
        print(f"a request and its response: {await measure_round_trips(lambda: a.ask('b', Request('?')))}")

        async def send_requests() -> None:
            for _ in range(REQUESTS_COUNT // CLIENTS_COUNT):
                await a.ask("b", Request("?"))

        started_at = time.perf_counter()
        async with trio.open_nursery() as clients:
            for _ in range(CLIENTS_COUNT):
                clients.start_soon(send_requests)
        rate = REQUESTS_COUNT / (time.perf_counter() - started_at)
        print(f"requests of {CLIENTS_COUNT} parallel clients: {rate:,.0f} /s")
        nursery.cancel_scope.cancel()


if __name__ == "__main__":
    trio.run(main)
