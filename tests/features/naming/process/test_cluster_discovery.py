"""Registrations in a cluster of three processes are listed by all nodes, even while clients move and nodes stop."""

import contextlib
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import anyio
import anyio.to_thread
import pytest

from nacos_core.client import open_client
from support.cluster_process import ClusterProcess
from support.discovery_clients import SERVICE, Consumer, Reader, listed, register
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

GRACE_MS = 12_000


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[ClusterProcess]:
    with ClusterProcess(tmp_path, "--distro-connection-grace-ms", str(GRACE_MS)) as cluster:
        cluster.start()
        until(lambda: all(len(consistency(node)["responsible"]) == 3 for node in cluster.nodes))
        yield cluster


def until(condition: Callable[[], bool], within_s: float = PATIENCE_S) -> None:
    ends_at = time.monotonic() + within_s
    while not condition():
        assert time.monotonic() < ends_at, "the condition was not met in time"
        time.sleep(0.01)


def consistency(node: NodeProcess) -> Any:
    return call_http(node.port, "GET", "/nacos/v3/admin/core/distro/consistency").json["data"]


@pytest.mark.parametrize("moves_count", [5, pytest.param(300, marks=pytest.mark.slow)])
def test_redirected_client_stays_listed(cluster: ClusterProcess, moves_count: int) -> None:
    async def move_client(readers: list[Reader]) -> None:
        servers = [f"http://{node.address}" for node in cluster.nodes]
        async with open_client(servers) as client, client.config.watch("a") as contents:
            await client.naming.register(SERVICE, "10.0.0.1", 80)
            await anyio.to_thread.run_sync(until, lambda: all(reader.last == ("10.0.0.1",) for reader in readers))
            for reader in readers:
                reader.seen.clear()
            for number in range(moves_count):
                before = client.server
                await anyio.to_thread.run_sync(redirect_clients, before)
                with anyio.fail_after(PATIENCE_S):
                    while client.server == before:  # noqa: ASYNC110 - seen from outside
                        await anyio.sleep(0.001)
                    await client.config.publish("a", str(number))
                    while (content := await anext(contents)) is None or content.content != str(number):
                        pass
            assert [set(reader.seen) for reader in readers] == [{("10.0.0.1",)}] * 3
            assert min(reader.seen.total() for reader in readers) > moves_count

    with contextlib.ExitStack() as stack:
        anyio.run(move_client, [stack.enter_context(Reader(node)) for node in cluster.nodes])


def redirect_clients(server: str | None) -> None:
    assert server is not None
    port = int(server.rpartition(":")[2])
    answer = call_http(port, "POST", "/nacos/v3/admin/core/loader/reloadCurrent", form={"count": "0"})
    assert answer.status == 200, answer


@pytest.mark.thorough
def test_graceful_shutdown_keeps_all_instances_listed(cluster: ClusterProcess) -> None:
    """The node closes its connections one by one, but neither its subscribers nor the other nodes may see that."""
    stopping, *others = cluster.nodes
    everything = [f"10.0.0.{number:02}" for number in range(20)]
    with contextlib.ExitStack() as stack:
        for ip in everything:
            connection = stack.enter_context(GrpcConnection(stopping.grpc_port))
            connection.set_up()
            register(connection, ip)
        until(lambda: all(listed(node) == everything for node in cluster.nodes))
        consumers = [stack.enter_context(Consumer(node)) for node in (stopping, stopping, *others)]
        stopped_at = time.monotonic()
        code, _ = stopping.end()
        assert code == 0
        until(lambda: consumers[0].has_ended and consumers[1].has_ended)
        # The clients do not reconnect, so their instances are removed after the grace period, all at once.
        until(lambda: any(listed(node) != everything for node in others))
        assert time.monotonic() - stopped_at >= GRACE_MS / 1000 - 1.5
        until(lambda: consumers[2].told[-1] == consumers[3].told[-1] == ())
        assert [set(consumer.told) for consumer in consumers[:2]] == [{tuple(everything)}] * 2
        assert [set(consumer.told) for consumer in consumers[2:]] == [{tuple(everything), ()}] * 2
