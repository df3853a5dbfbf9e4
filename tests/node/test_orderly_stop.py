"""Leaving the block of an embedded member withdraws its instances, moves other clients and passes the leadership on."""

import random
from contextlib import asynccontextmanager

import pytest
import trio

import nacos_core
from nacos_core.node import running, stopping
from support.patience import PATIENCE_S
from support.ports import free_ports

pytestmark = pytest.mark.thorough
PATIENT = {"request_timeout_seconds": PATIENCE_S}
LONG_GRACE = {"distro_connection_grace_ms": 600_000, "election_timeout_ms": 2000}
"""An instance that is not withdrawn outlasts the test."""


async def until(is_done):
    with trio.fail_after(PATIENCE_S):
        while not is_done():  # noqa: ASYNC110
            await trio.sleep(0.01)


def listed(node):
    return sorted(each.ip for each in node.naming.list("orders").hosts)


@asynccontextmanager
async def two_of_three():
    """Yield two members that run in other tasks, and a function that opens the third."""
    ports, others = free_ports(3), []

    def open_member(port=ports[0]):
        return nacos_core.open_node(port=port, cluster=[f"127.0.0.1:{each}" for each in ports], **LONG_GRACE)

    async def run(port):
        async with open_member(port) as node:
            others.append(node)
            await trio.sleep_forever()

    async with trio.open_nursery() as nursery:
        for port in ports[1:]:
            nursery.start_soon(run, port)
        yield others, open_member
        for each in others:
            each.abandon()
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("end", ["return", "drain", "error", "cancel"])
async def test_end_of_the_block_is_an_orderly_stop(end, monkeypatch):
    """A stop that waits for the program's own client would run into the limit of the test."""
    monkeypatch.setattr(stopping, "FOLLOW_SECONDS", 2 * PATIENCE_S)
    monkeypatch.setattr(stopping, "HAND_OVER_SECONDS", 2 * PATIENCE_S)
    monkeypatch.setattr(running, "STOP_SECONDS", 2 * PATIENCE_S)
    failure = LookupError("of the program")
    async with two_of_three() as (others, open_member), trio.open_nursery() as clients:

        async def provide(ip, opening, task_status):
            async with opening as client:
                await client.naming.register("orders", ip, 80)
                task_status.started(client)
                await trio.sleep_forever()

        began = trio.current_time()
        with trio.fail_after(PATIENCE_S), trio.CancelScope() as scope:
            try:
                async with open_member() as node:
                    await node.naming.register("orders", "10.0.0.1", 80)
                    await clients.start(provide, "10.0.0.2", node.client(**PATIENT))
                    await clients.start(provide, "10.0.0.3", nacos_core.open_client(node.address, **PATIENT))
                    await until(lambda: len(others) == 2)
                    servers = [node.address, others[0].address]
                    foreign = await clients.start(provide, "10.0.0.4", nacos_core.open_client(servers, chance=First()))
                    await until(
                        lambda: all(each.raft.leader_id and each.standing.is_current for each in (node, *others))
                    )
                    if not node.raft.is_leader:
                        await foreign.cluster.transfer(node.address)
                    await until(lambda: node.raft.is_leader and all(len(listed(each)) == 4 for each in others))
                    assert foreign.server == f"http://{node.address}"
                    if end == "drain":
                        await node.drain()
                    elif end == "error":
                        raise failure
                    elif end == "cancel":
                        scope.cancel()
                        await trio.lowlevel.checkpoint()
            except LookupError as error:
                assert error is failure  # noqa: PT017 - only one of the ends raises
        assert trio.current_time() < began + PATIENCE_S
        assert scope.cancelled_caught == (end == "cancel")
        assert foreign.server == f"http://{others[0].address}"
        assert node.raft.leader_id in [each.identity.node_id for each in others]
        await until(lambda: [listed(each) for each in others] == [["10.0.0.4"]] * 2)
        clients.cancel_scope.cancel()


class First(random.Random):
    """Lets a client begin with its first server."""

    def randrange(self, count):
        return 0


async def test_stop_without_a_majority_ends():
    async with two_of_three() as (others, open_member):
        with trio.fail_after(PATIENCE_S):
            async with open_member() as node:
                await until(lambda: len(others) == 2)
                for each in others:
                    each.abandon()
        assert not node.is_serving


async def test_stop_that_hangs_is_cut_short(monkeypatch):
    async def hang(*arguments, **options):
        await trio.sleep_forever()

    monkeypatch.setattr(running, "STOP_SECONDS", 0.1)
    monkeypatch.setattr("nacos_core.node.node.drain", hang)
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_node() as node:
            pass
    assert not node.data.exists()


async def test_single_node_forgets_the_instances_of_its_open_client(tmp_path):
    async with trio.open_nursery() as clients:

        async def provide(node, task_status):
            async with node.client(**PATIENT) as client:
                await client.naming.register("orders", "10.0.0.1", 80)
                task_status.started()
                await trio.sleep_forever()

        async with nacos_core.open_node(data=tmp_path) as node:
            await clients.start(provide, node)
        async with nacos_core.open_node(data=tmp_path, port=None) as node:
            assert listed(node) == []
        clients.cancel_scope.cancel()
