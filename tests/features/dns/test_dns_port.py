"""DNS queries over real sockets."""

import socket
from contextlib import AsyncExitStack
from types import SimpleNamespace
from typing import Any

import dns.asyncquery
import dns.message
import pytest
import trio

from nacos_core.errors import StartError
from nacos_core.features.dns.tasks import DNS_CONNECTION_SECONDS, DNS_TURN_SECONDS, DnsPort
from nacos_core.features.naming.changes import Selector, UpdateService, write_change
from nacos_core.node import run_node
from nacos_core.settings import Settings
from nacos_core.system.supervision import Supervisor
from support.patience import PATIENCE_S
from support.skipping_nodes import Machine, on_machine

NAME = "orders.DEFAULT_GROUP.public.nacos"


def settings(**more: object) -> Settings:
    return Settings(port=0, data=None, **{"dns_port": 0, **more})  # type: ignore[arg-type]


async def test_service_is_found_over_udp_and_tcp_until_deregistered() -> None:
    async with run_node(settings()) as node:
        port = node.dns_port
        assert port is not None
        await node.naming.register("orders", "10.0.0.1", 80)
        query = dns.message.make_query(NAME, "A")
        for ask in (dns.asyncquery.udp, dns.asyncquery.tcp):
            answer = await ask(query, "127.0.0.1", PATIENCE_S, port)
            assert [record.to_text() for record in answer.answer[0]] == ["10.0.0.1"]
        await node.naming.deregister("orders", "10.0.0.1", 80)
        answer = await dns.asyncquery.udp(query, "127.0.0.1", PATIENCE_S, port)
        assert answer.answer == []


async def test_protected_service_returns_all_instances() -> None:
    async with run_node(settings()) as node:
        assert node.dns_port is not None
        await node.naming.register("orders", "10.0.0.1", 80)
        await node.naming.register("orders", "10.0.0.2", 80, healthy=False)
        query = dns.message.make_query(NAME, "A")
        update = UpdateService(ephemeral=True, protect_threshold=0.5, metadata={}, selector=Selector("none"))
        for expected in (["10.0.0.1"], ["10.0.0.1", "10.0.0.2"]):
            answer = await dns.asyncquery.udp(query, "127.0.0.1", PATIENCE_S, node.dns_port)
            assert sorted(record.to_text() for record in answer.answer[0]) == expected
            node._hub.naming.change_metadata("public", "DEFAULT_GROUP", "orders", write_change(update), 1)


async def test_several_queries_use_one_connection() -> None:
    async with run_node(settings()) as node:
        await node.naming.register("orders", "10.0.0.1", 80)
        query = dns.message.make_query(NAME, "A").to_wire()
        assert node.dns_port is not None
        stream = await trio.open_tcp_stream("127.0.0.1", node.dns_port)
        async with stream:
            await stream.send_all(2 * (len(query).to_bytes(2) + query))
            received = b""
            with trio.fail_after(PATIENCE_S):
                while received.count(bytes([10, 0, 0, 1])) < 2:
                    received += await stream.receive_some()


async def test_invalid_query_closes_only_its_connection() -> None:
    async with run_node(settings()) as node:
        assert node.dns_port is not None
        stream = await trio.open_tcp_stream("127.0.0.1", node.dns_port)
        async with stream:
            with trio.fail_after(PATIENCE_S):
                await stream.send_all(b"\x00\x03abc")
                assert await stream.receive_some() == b""
        query = dns.message.make_query(NAME, "A")
        answer = await dns.asyncquery.tcp(query, "127.0.0.1", PATIENCE_S, node.dns_port)
        assert answer.id == query.id


@on_machine
async def test_silent_connection_is_closed_after_the_timeout(machine: Machine) -> None:
    async with machine.run(None, port=0, dns_port=0) as node:
        for sent in (b"", b"\x00", b"\x00\x20half of a query"):
            async with await trio.open_tcp_stream("127.0.0.1", node.dns_port) as stream:
                await stream.send_all(sent)
                await machine.skip(DNS_CONNECTION_SECONDS - 1, 1)
                assert not stream.socket.is_readable()
                await machine.skip(1, 1)
                assert stream.socket.is_readable()
                assert await stream.receive_some() == b""


async def test_connections_above_the_limit_are_closed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("nacos_core.features.dns.tasks.DNS_CONNECTIONS_COUNT_MAX", 2)
    query = dns.message.make_query(NAME, "A").to_wire()
    async with run_node(settings()) as node:
        assert node.dns_port is not None
        async with AsyncExitStack() as open_streams:
            streams = [await trio.open_tcp_stream("127.0.0.1", node.dns_port) for _ in range(2)]
            for stream in streams:
                await open_streams.enter_async_context(stream)
                with trio.fail_after(PATIENCE_S):
                    await stream.send_all(len(query).to_bytes(2) + query)
                    assert await stream.receive_some() != b""
            one_more = await open_streams.enter_async_context(await trio.open_tcp_stream("127.0.0.1", node.dns_port))
            with trio.fail_after(PATIENCE_S):
                assert await one_more.receive_some() == b""
                await streams[0].send_all(len(query).to_bytes(2) + query)
                assert await streams[0].receive_some() != b""


@pytest.mark.parametrize(("query_seconds", "expected"), [(0.0, 1), (DNS_TURN_SECONDS / 2, 3), (DNS_TURN_SECONDS, 5)])
async def test_many_datagrams_leave_time_for_other_tasks(query_seconds: float, expected: int) -> None:
    """Each query advances the clock by the same time."""
    clock, turn, turns = 0.0, 0, list[int]()

    class Turns(trio.abc.Instrument):
        def before_io_wait(self, timeout: float) -> None:
            nonlocal turn
            turn += 1

    def look_up(*_: object) -> Any:
        nonlocal clock
        clock += query_seconds
        turns.append(turn)
        return [], False

    port = DnsPort(
        address="127.0.0.1",
        port=0,
        hub=SimpleNamespace(  # type: ignore[arg-type]
            naming=SimpleNamespace(find_dotted=look_up, sample_instances=None, has_address=None)
        ),
        is_serving=lambda: True,
        rng=lambda: 0.5,
        now=lambda: clock,
        supervisor=Supervisor(is_strict=True),
    )
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
            for _ in range(5):
                client.sendto(dns.message.make_query("orders.public.nacos", "A").to_wire(), ("127.0.0.1", port.port))
        trio.lowlevel.add_instrument(Turns())
        async with trio.open_nursery() as nursery:
            nursery.start_soon(port.run)
            with trio.fail_after(PATIENCE_S):
                while len(turns) < 5:
                    await trio.lowlevel.checkpoint()
            nursery.cancel_scope.cancel()
    finally:
        port.close()
    assert len(set(turns)) == expected


async def test_port_in_use_prevents_the_start() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
        taken.bind(("127.0.0.1", 0))
        port = taken.getsockname()[1]
        with pytest.raises(StartError, match=f"port {port} for DNS"):
            async with run_node(settings(dns_port=port)):
                pass


async def test_dns_is_off_by_default() -> None:
    async with run_node(settings(dns_port=None)) as node:
        assert node.dns_port is None
