"""Faults of followers and their links cause no election. Complete nodes run in simulated time, which never stalls."""

import pytest
import trio

from support.distro_nodes import NAMES, Nodes, play

FAULT_SECONDS = 8
"""Several election timeouts."""


async def find_roles(nodes: Nodes) -> list[str]:
    """Return the names of the nodes, that of the leader first."""
    await trio.sleep(FAULT_SECONDS)
    return sorted(NAMES, key=lambda name: not nodes[name].raft.is_leader)


def leadership(nodes: Nodes, name: str) -> tuple[str | None, int]:
    return nodes[name].raft.leader_id, nodes[name].raft.machine.current_term


async def keep_writing(nodes: Nodes, *names: str) -> None:
    """Publish through these nodes for the duration of a fault. A refusal raises an error."""
    for number in range(FAULT_SECONDS):
        for name in names:
            await nodes[name].config.publish("count", str(number))
        await trio.sleep(1)


async def check_unchanged(nodes: Nodes, before: tuple[str | None, int]) -> None:
    """Check after the end of a fault that all nodes follow the old leader and have its data."""
    await trio.sleep(FAULT_SECONDS)
    assert [leadership(nodes, name) for name in NAMES] == [before] * 3
    assert [nodes[name].config.get("count").text for name in NAMES] == [str(FAULT_SECONDS - 1)] * 3


@pytest.mark.thorough
def test_isolated_follower_does_not_depose_the_leader() -> None:
    async def story(nodes: Nodes) -> None:
        leader, alone, other = await find_roles(nodes)
        before = leadership(nodes, leader)
        nodes.isolate(alone)
        await keep_writing(nodes, leader, other)
        assert not nodes[alone].raft.leader_id
        nodes.heal()
        await check_unchanged(nodes, before)

    play(story)


@pytest.mark.thorough
def test_partial_partition_does_not_change_the_leader() -> None:
    """Leader and one follower cannot connect, but the other follower reaches both and stays with the leader."""

    async def story(nodes: Nodes) -> None:
        leader, apart, between = await find_roles(nodes)
        before = leadership(nodes, leader)
        nodes.separate(leader, apart)
        await keep_writing(nodes, leader, between)
        assert not nodes[apart].raft.leader_id
        nodes.heal()
        await check_unchanged(nodes, before)

    play(story)


@pytest.mark.thorough
def test_follower_crashes_cause_no_election() -> None:
    async def story(nodes: Nodes) -> None:
        leader, *followers = await find_roles(nodes)
        before = leadership(nodes, leader)
        for follower in followers:
            nodes.kill(follower)
            await keep_writing(nodes, leader)
            await nodes.start(follower)
            await check_unchanged(nodes, before)

    play(story)
