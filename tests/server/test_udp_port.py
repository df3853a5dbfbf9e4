"""Pushes to 1.x clients over a real UDP socket (protocol/semantics.md section 3, "UDP push")."""

import random
import zlib

import msgspec
import pytest
import trio

from nacos_core.server.push.udp_port import UDP_DATAGRAM_BYTES_MAX, UDP_PLAIN_BYTES_MAX, UdpPort
from nacos_core.system.supervision import Supervisor
from support.patience import PATIENCE_S


@pytest.mark.parametrize(
    ("addresses", "host"),
    [
        (["127.0.0.1"], "127.0.0.1"),
        (["::1", "127.0.0.1"], "127.0.0.1"),
        (["::1"], "127.0.0.1"),
        (["::"], "0.0.0.0"),
        (["10.0.0.1"], "10.0.0.1"),
    ],
)
def test_socket_of_a_loopback_node_is_not_reachable_from_outside(addresses: list[str], host: str) -> None:
    assert UdpPort(addresses, Supervisor())._host == host


async def test_push_is_received_and_acknowledged() -> None:
    acknowledged = trio.Event()
    received: list[tuple[tuple[str, int], int]] = []

    def on_acknowledged(address: tuple[str, int], stamp: int) -> None:
        received.append((address, stamp))
        acknowledged.set()

    port = UdpPort(["127.0.0.1"], Supervisor(), on_acknowledged)
    with trio.fail_after(PATIENCE_S), trio.socket.socket(type=trio.socket.SOCK_DGRAM) as client:
        await client.bind(("127.0.0.1", 0))
        here = client.getsockname()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(port.run)
            stamp, _ = port.push(here, b'{"name":"a"}')
            data, server = await client.recvfrom(65_536)
            assert msgspec.json.decode(data) == {"type": "dom", "data": '{"name":"a"}', "lastRefTime": stamp}
            nested = b'{"a":' + b"[" * 2000
            for answer in (b"junk", b"[]", nested, b'{"type":"other","lastRefTime":1}'):
                await client.sendto(answer, server)
            await client.sendto(b'{"type":"push-ack","lastRefTime":"%d","data":""}' % stamp, server)
            await acknowledged.wait()
            assert received == [(here, stamp)]
            assert port.push(here, b"{}")[0] > stamp, "no two pushes have the same stamp"
            nursery.cancel_scope.cancel()


async def test_long_push_is_compressed_and_too_long_one_not_sent() -> None:
    port = UdpPort(["127.0.0.1"], Supervisor())
    with trio.fail_after(PATIENCE_S), trio.socket.socket(type=trio.socket.SOCK_DGRAM) as client:
        await client.bind(("127.0.0.1", 0))
        here = client.getsockname()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(port.run)
            service = b"x" * UDP_PLAIN_BYTES_MAX
            port.push(here, service)
            data, _ = await client.recvfrom(65_536)
            assert data[:2] == b"\x1f\x8b"
            assert msgspec.json.decode(zlib.decompress(data, wbits=31))["data"] == service.decode()
            noise = random.Random(1).randbytes(2 * UDP_DATAGRAM_BYTES_MAX).hex().encode()
            assert port.push(here, noise)[1] == b""
            nursery.cancel_scope.cancel()


async def test_datagram_that_cannot_be_sent_is_dropped() -> None:
    port = UdpPort(["127.0.0.1"], Supervisor())
    port.send(("127.0.0.1", 0), b"to nowhere")
    with trio.move_on_after(0.01):
        await port.run()
