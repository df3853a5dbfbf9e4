"""Distro with complete nodes in simulated time: grace periods, partitions, and the pushes to consumers."""

from collections.abc import AsyncIterator

import pytest
import trio
import trio.testing

from nacos_core import limits
from nacos_core.consensus.membership.driver import ClusterDriver
from simulation.nodes.applications import open_application
from support.distro_nodes import NAMES, Nodes, play

GRACE = limits.DISTRO_CONNECTION_GRACE_SECONDS
DOWN = limits.DISTRO_DOWN_SECONDS
ADDRESSES = [f"10.0.1.{number}" for number in range(1, 10)]
"""Enough for every member to be responsible for some."""


async def send(nodes: Nodes, name: str, method: str, path: str) -> bytes:
    """Send a request without a body to a node, and return the response."""
    client, server = trio.testing.memory_stream_pair()
    async with client, trio.open_nursery() as serving:
        serving.start_soon(nodes[name].serve_stream, server)
        await client.send_all(f"{method} {path} HTTP/1.1\r\nHost: {name}\r\nContent-Length: 0\r\n\r\n".encode())
        response = await client.receive_some()
        serving.cancel_scope.cancel()
    return response


async def beat(nodes: Nodes, name: str, ips: list[str]) -> None:
    """Register addresses at a node, and send their heartbeats there until cancelled."""
    for ip in ips:
        await send(nodes, name, "POST", f"/nacos/v1/ns/instance?serviceName=orders&ip={ip}&port=80")
    while True:
        await trio.sleep(5)
        for ip in ips:
            await send(nodes, name, "PUT", f"/nacos/v1/ns/instance/beat?serviceName=orders&ip={ip}&port=80")


async def until_listed(nodes: Nodes, name: str, wanted: list[str], within_seconds: float = 2) -> None:
    with trio.fail_after(within_seconds):
        while nodes.listed(name) != wanted:  # noqa: ASYNC110
            await trio.sleep(0.01)


class Consumer:
    """A subscriber that records all pushes."""

    def __init__(self, nodes: Nodes, name: str) -> None:
        self.pushes: list[tuple[float, list[str]]] = []
        self._node = nodes[name]

    async def run(self) -> None:
        async with self._node.naming.subscribe("orders") as states:
            async for state in states:
                self.pushes.append((trio.current_time(), sorted(host.ip for host in state.hosts)))


async def consumers(nodes: Nodes, nursery: trio.Nursery, *names: str) -> AsyncIterator[Consumer]:
    for name in names:
        consumer = Consumer(nodes, name)
        nursery.start_soon(consumer.run)
        yield consumer


def test_subscribers_on_other_members_wait_for_no_heartbeat() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            watching = [each async for each in consumers(nodes, nursery, "n2", "n3")]
            for count, ip in enumerate(ADDRESSES, 1):
                await trio.sleep(0.13)
                await nodes["n1"].naming.register("orders", ip, 80)
                await trio.sleep(0.03)
                assert [each.pushes[-1][1] for each in watching] == [ADDRESSES[:count]] * 2
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_instances_of_killed_node_expire_after_grace_period() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            await nodes["n1"].naming.register("orders", "10.0.0.1", 80)
            await until_listed(nodes, "n2", ["10.0.0.1"])
            (consumer,) = [each async for each in consumers(nodes, nursery, "n2")]
            await trio.sleep(1)
            nodes.kill("n1")
            killed_at = trio.current_time()
            await trio.sleep(GRACE - 1.5)
            assert nodes.listed("n2") == nodes.listed("n3") == ["10.0.0.1"]
            await trio.sleep(3)
            assert nodes.listed("n2") == nodes.listed("n3") == []
            assert [ips for _, ips in consumer.pushes] == [["10.0.0.1"], []]
            assert GRACE - 1 <= consumer.pushes[1][0] - killed_at <= GRACE + 1.5
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_node_without_majority_keeps_all_instances() -> None:
    async def story(nodes: Nodes) -> None:
        await nodes["n1"].naming.register("orders", "10.0.0.1", 80)
        await until_listed(nodes, "n3", ["10.0.0.1"])
        nodes.kill("n1")
        nodes.kill("n2")
        await trio.sleep(120)
        assert nodes.listed("n3") == ["10.0.0.1"]
        await nodes["n3"].naming.register("orders", "10.0.0.3", 80)
        assert nodes.listed("n3") == ["10.0.0.1", "10.0.0.3"]

    play(story)


@pytest.mark.thorough
def test_minority_keeps_all_instances_during_partition() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            for number, name in enumerate(NAMES):
                await nodes[name].naming.register("orders", f"10.0.0.{number}", 80)
            everything = ["10.0.0.0", "10.0.0.1", "10.0.0.2"]
            for name in NAMES:
                await until_listed(nodes, name, everything)
            isolated, connected = [each async for each in consumers(nodes, nursery, "n3", "n1")]
            await trio.sleep(1)
            nodes.isolate("n3")
            await trio.sleep(GRACE + DOWN + 30)
            assert nodes.listed("n3") == everything
            assert nodes.listed("n1") == nodes.listed("n2") == everything[:2]
            nodes.heal()
            for name in NAMES:
                await until_listed(nodes, name, everything, 3 * limits.DISTRO_VERIFY_SECONDS)
            await trio.sleep(30)
            assert [ips for _, ips in isolated.pushes] == [everything]
            assert [ips for _, ips in connected.pushes] == [everything, everything[:2], everything]
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_broken_link_removes_nothing_and_passes_changes() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(beat, nodes, "n1", ADDRESSES)
            await nodes["n1"].naming.register("orders", "10.0.0.1", 80)
            await nodes["n3"].naming.register("orders", "10.0.0.3", 80)
            everything = ["10.0.0.1", "10.0.0.3", *ADDRESSES]
            for name in NAMES:
                await until_listed(nodes, name, everything)
            observers = [each async for each in consumers(nodes, nursery, *NAMES)]
            nodes.separate("n1", "n3")
            await nodes["n3"].naming.register("prices", "10.0.0.3", 80)
            await trio.sleep(5)
            assert nodes.listed("n1", "prices") == ["10.0.0.3"]
            await trio.sleep(GRACE + 5)
            assert [[ips for _, ips in consumer.pushes] for consumer in observers] == [[everything]] * 3
            await nodes["n3"].naming.deregister("orders", "10.0.0.3", 80)
            await until_listed(nodes, "n1", ["10.0.0.1", *ADDRESSES], 0.1)
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_minority_keeps_addresses_whose_heartbeats_go_to_the_majority() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(beat, nodes, "n1", ADDRESSES)
            for name in NAMES:
                await until_listed(nodes, name, ADDRESSES)
            assert nodes["n3"].hub.distro.owners()[0].records
            observers = [each async for each in consumers(nodes, nursery, *NAMES)]
            nodes.isolate("n3")
            await trio.sleep(35)
            nodes.heal()
            await trio.sleep(10)
            assert [[ips for _, ips in consumer.pushes] for consumer in observers] == [[ADDRESSES]] * 3
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_resumed_member_keeps_the_instance_of_a_client_that_has_moved() -> None:
    async def story(nodes: Nodes) -> None:
        async with open_application(nodes.wiring, "app", NAMES) as client, trio.open_nursery() as nursery:
            await client.naming.register("orders", "10.0.0.1", 80)
            for name in NAMES:
                await until_listed(nodes, name, ["10.0.0.1"])
            observers = [each async for each in consumers(nodes, nursery, *NAMES)]
            await trio.sleep(1)
            paused = nodes.machines["n1"].process
            assert paused is not None
            paused.stalled_until = trio.current_time() + 20
            nodes.isolate("n1")  # so that it reads the end of the connection first
            await trio.sleep(21)
            nodes.heal()
            await trio.sleep(10)
            assert nodes["n1"].hub.distro.owners()[0].records == 0
            assert [[ips for _, ips in consumer.pushes] for consumer in observers] == [[["10.0.0.1"]]] * 3
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_short_partition_causes_no_push() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            await nodes["n3"].naming.register("orders", "10.0.0.3", 80)
            await until_listed(nodes, "n1", ["10.0.0.3"])
            observers = [each async for each in consumers(nodes, nursery, *NAMES)]
            await trio.sleep(1)
            nodes.isolate("n3")
            await trio.sleep(GRACE - 3)
            nodes.heal()
            await trio.sleep(60)
            assert [[ips for _, ips in consumer.pushes] for consumer in observers] == [[["10.0.0.3"]]] * 3
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_rolling_restart_keeps_instances_listed() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            await nodes["n1"].naming.register("orders", "10.0.0.1", 80)
            owner = "n1"
            for name in NAMES:
                other = next(each for each in NAMES if each != name)
                if name == owner:
                    # The client notices the failure and registers at another node.
                    nodes.kill(name)
                    await trio.sleep(2)
                    await nodes[other].naming.register("orders", "10.0.0.1", 80)
                    owner = other
                else:
                    nodes.kill(name)
                    await trio.sleep(2)
                began = trio.current_time()
                await nodes.start(name)
                assert trio.current_time() - began < 5
                assert nodes.listed(name) == ["10.0.0.1"], "a ready node has all instances"
                (observer,) = [each async for each in consumers(nodes, nursery, name)]
                await trio.sleep(GRACE + DOWN + 5)
                assert {tuple(ips) for _, ips in observer.pushes} == {("10.0.0.1",)}
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_stopping_node_refuses_registrations_and_pushes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Other nodes would not learn of new registrations, and its removals are no removals from the cluster."""

    is_draining = trio.Event()

    async def drain(cluster: ClusterDriver) -> None:
        is_draining.set()
        await trio.sleep(0.5)

    monkeypatch.setattr(ClusterDriver, "drain", drain)

    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            node = nodes["n1"]
            await node.naming.register("orders", "10.0.0.1", 80)
            for name in NAMES:
                await until_listed(nodes, name, ["10.0.0.1"])
            observers = [each async for each in consumers(nodes, nursery, "n1", "n2")]
            await trio.sleep(1)
            nodes.machines["n1"].stop()
            await is_draining.wait()
            response = await send(nodes, "n1", "POST", "/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.2&port=80")
            assert response.startswith(b"HTTP/1.1 503 "), response
            await node.naming.deregister("orders", "10.0.0.1", 80)
            await trio.sleep(5)
            assert [[ips for _, ips in consumer.pushes] for consumer in observers] == [[["10.0.0.1"]]] * 2
            assert nodes.listed("n2") == nodes.listed("n3") == ["10.0.0.1"]
            nursery.cancel_scope.cancel()

    play(story)


@pytest.mark.thorough
def test_isolated_member_sends_every_second_heartbeat_to_the_majority() -> None:
    async def story(nodes: Nodes) -> None:
        query = "serviceName=orders&ip=10.0.1.1&port=80"
        await send(nodes, "n1", "POST", f"/nacos/v1/ns/instance?{query}")
        await trio.sleep(4)
        await send(nodes, "n1", "PUT", f"/nacos/v1/ns/instance/beat?{query}")
        await trio.sleep(4.9)
        nodes.isolate("n3")
        statuses = []
        for _ in range(4):
            next_at = trio.current_time() + 5
            response = await send(nodes, "n3", "PUT", f"/nacos/v1/ns/instance/beat?{query}")
            statuses.append(int(response.split()[1]))
            if statuses[-1] != 200:
                await send(nodes, "n1", "PUT", f"/nacos/v1/ns/instance/beat?{query}")
            await trio.sleep_until(next_at)
            assert [host.healthy for name in NAMES for host in nodes[name].naming.list("orders").hosts] == [True] * 3
        assert statuses == [200, 503, 200, 503]

    play(story)


@pytest.mark.thorough
def test_returning_member_waits_for_the_next_heartbeat_of_an_address_that_it_took_over() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(beat, nodes, "n1", ADDRESSES)
            for name in NAMES:
                await until_listed(nodes, name, ADDRESSES)
            nodes.isolate("n3")
            await trio.sleep(4)
            for ip in ADDRESSES:
                await send(nodes, "n3", "PUT", f"/nacos/v1/ns/instance/beat?serviceName=orders&ip={ip}&port=80")
            observers = [each async for each in consumers(nodes, nursery, *NAMES)]
            await trio.sleep(16.5)
            nodes.heal()
            await trio.sleep(12)
            assert [len(consumer.pushes) for consumer in observers] == [1] * 3
            nursery.cancel_scope.cancel()

    play(story)
