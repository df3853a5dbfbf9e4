"""Registrations in a cluster of three processes are listed by all nodes, even while nodes crash and restart."""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING, Any

import anyio
import anyio.to_thread
import pytest

from nacos_core.client import open_client
from support.cluster_process import ClusterProcess, wait_ready
from support.discovery_clients import SERVICE, Consumer, HttpProvider, Provider, Reader, listed, register
from support.patience import PATIENCE_S
from wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from support.node_process import NodeProcess

GRACE_MS = 12_000
LONG_GRACE_MS = 600_000
"""No test takes that long, so a client always returns in time, even on a busy machine."""
with_long_grace = pytest.mark.parametrize("cluster", [LONG_GRACE_MS], indirect=True)


@pytest.fixture
def cluster(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[ClusterProcess]:
    grace_ms = getattr(request, "param", GRACE_MS)
    with ClusterProcess(tmp_path, "--distro-connection-grace-ms", str(grace_ms)) as cluster:
        cluster.start()
        until(lambda: all(len(consistency(node)["responsible"]) == 3 for node in cluster.nodes))
        yield cluster


def until(condition: Callable[[], bool], within_s: float = PATIENCE_S) -> None:
    ends_at = time.monotonic() + within_s
    while not condition():
        assert time.monotonic() < ends_at, "the condition was not met in time"
        time.sleep(0.01)


def check_in_grace(disconnected_at: float, found: Any, wanted: Any) -> bool:
    """Check `found`, unless the grace period may have ended before the response. Return whether it still lasts."""
    if time.monotonic() - disconnected_at >= GRACE_MS / 1000 - 1.5:
        return False
    assert found == wanted
    return True


def consistency(node: NodeProcess) -> Any:
    return call_http(node.port, "GET", "/nacos/v3/admin/core/distro/consistency").json["data"]


def test_instances_of_a_crashed_node_stay_for_the_grace_period(cluster: ClusterProcess) -> None:
    first, second, third = cluster.nodes
    with GrpcConnection(first.port + 1000) as dying, GrpcConnection(second.port + 1000) as living:
        dying.set_up()
        living.set_up()
        register(dying, "10.0.0.1")
        register(living, "10.0.0.2", "10.0.0.3")
        everything = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
        until(lambda: all(listed(node) == everything for node in cluster.nodes))
        killed_at = time.monotonic()
        first.kill()
        while check_in_grace(killed_at, listed(third), everything):
            time.sleep(0.05)
        until(lambda: listed(third) == everything[1:])
        until(lambda: listed(second) == everything[1:])


@with_long_grace
def test_client_that_changes_nodes_stays_listed(cluster: ClusterProcess) -> None:
    def check_lists() -> None:
        for node in cluster.nodes:
            if node is not away:
                assert listed(node) == ["10.0.0.1"], consistency(node)

    away: NodeProcess | None = None
    connection = GrpcConnection(cluster.nodes[0].port + 1000)
    connection.set_up()
    register(connection, "10.0.0.1")
    until(lambda: all(listed(node) == ["10.0.0.1"] for node in cluster.nodes))
    for number, node in enumerate(cluster.nodes):
        away = node
        node.kill()
        connection.close()
        check_lists()
        connection = GrpcConnection(cluster.nodes[(number + 1) % 3].port + 1000)
        connection.set_up()
        register(connection, "10.0.0.1")
        for _ in range(20):
            check_lists()
            time.sleep(0.05)
        node.launch()
        wait_ready(node)
        away = None
        for _ in range(20):
            check_lists()
            time.sleep(0.05)
    connection.close()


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


@with_long_grace
def test_redirected_nacos_client_stays_listed(cluster: ClusterProcess) -> None:
    """Official clients close the old connection first, and some register again only 3 s later."""
    with contextlib.ExitStack() as stack:
        connection = GrpcConnection(cluster.nodes[0].grpc_port)
        connection.set_up()
        register(connection, "10.0.0.1")
        until(lambda: all(listed(node) == ["10.0.0.1"] for node in cluster.nodes))
        readers = [stack.enter_context(Reader(node)) for node in cluster.nodes]
        for number in range(1, 4):
            redirect_clients(f"http://{cluster.nodes[number - 1].address}")
            connection.wait_push("ConnectResetRequest")
            connection.close()
            time.sleep(1.5)
            connection = stack.enter_context(GrpcConnection(cluster.nodes[number % 3].grpc_port))
            connection.set_up()
            register(connection, "10.0.0.1")
            time.sleep(1.5)
        assert [set(reader.seen) for reader in readers] == [{("10.0.0.1",)}] * 3
        connection.close()
        until(lambda: all(listed(node) == [] for node in cluster.nodes))


def redirect_clients(server: str | None) -> None:
    assert server is not None
    port = int(server.rpartition(":")[2])
    answer = call_http(port, "POST", "/nacos/v3/admin/core/loader/reloadCurrent", form={"count": "0"})
    assert answer.status == 200, answer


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
        while check_in_grace(stopped_at, [listed(node) for node in others], [everything] * 2):
            time.sleep(0.1)
        assert [set(consumer.told) for consumer in consumers] == [{tuple(everything)}] * 4
        until(lambda: listed(others[0]) == [])
        # The clients have not reconnected, so their instances are removed, all at once.
        until(lambda: consumers[2].told[-1] == ())
        assert set(consumers[2].told) == {tuple(everything), ()}


def test_clients_with_several_servers_survive_a_node_failure(
    cluster: ClusterProcess,
) -> None:
    """The node stays down for longer than the grace period, so the clients must move to other nodes in time."""
    with contextlib.ExitStack() as stack:
        providers = [
            stack.enter_context(kind(f"10.0.{at}.{number}", [*cluster.nodes[number:], *cluster.nodes[:number]]))
            for at, kind in enumerate((Provider, HttpProvider))
            for number in range(3)
        ]
        everything = sorted(provider.ip for provider in providers)
        until(lambda: all(listed(node) == everything for node in cluster.nodes))
        away, *others = cluster.nodes
        consumers = [stack.enter_context(Consumer(node)) for node in others]
        away.kill()
        killed_at = time.monotonic()
        while time.monotonic() - killed_at < GRACE_MS / 1000 + 6:
            assert [listed(node) for node in others] == [everything] * 2
            time.sleep(0.1)
        away.launch()
        wait_ready(away)
        assert listed(away) == everything, "a ready node must have all instances"
        time.sleep(3)
        for consumer in consumers:
            assert set(consumer.told) == {tuple(everything)}, consumer.told
        assert providers[0].moves_count == 1  # type: ignore[union-attr]
