"""Members in simulated time: readiness, troubles, and clients that leave or stay."""

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import pytest
import trio
import trio.testing

from nacos_core.consensus.raft.configuration import RemoveMember
from nacos_core.system.troubles import Trouble
from simulation.nodes.applications import open_application
from support.distro_nodes import NAMES, Nodes, play

if TYPE_CHECKING:
    from nacos_core.node import Node

LEAVE_SECONDS = 8
"""The bound of docs/development/promises.md."""
DIFFERS = Trouble("state_differs", "the data differs", stops_serving=True)


async def until(is_done: Callable[[], object], seconds: float) -> None:
    with trio.fail_after(seconds):
        while not is_done():  # noqa: ASYNC110
            await trio.sleep(0.05)


async def by_role(nodes: Nodes) -> list[str]:
    """Return the leader, then the followers, once nothing is wrong."""
    await until(lambda: all(not nodes[name].standing.troubles() for name in NAMES), 10)
    return sorted(NAMES, key=lambda name: not nodes[name].raft.is_leader)


def kinds(node: Node) -> list[str]:
    return [each.kind for each in node.standing.troubles()]


async def ask(node: Node, path: str, method: str = "GET", headers: str = "", body: str = "") -> tuple[int, str]:
    ours, theirs = trio.testing.memory_stream_pair()
    async with trio.open_nursery() as nursery, ours:
        nursery.start_soon(node.serve_stream, theirs)
        head = f"{method} {path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: {len(body)}\r\n{headers}"
        await ours.send_all(f"{head}\r\n{body}".encode())
        answer = b"".join([part async for part in ours]).decode()
    return int(answer.split()[1]), answer.partition("\r\n\r\n")[2]


async def health(node: Node) -> tuple[int, Any]:
    status, text = await ask(node, "/health")
    return status, json.loads(text)


@pytest.mark.sweep(2)
@pytest.mark.parametrize("fault", ["follower isolated", "leader isolated", "one way", "link to leader", "removed"])
@pytest.mark.thorough
def test_client_leaves_a_member_that_cannot_serve_it(fault: str) -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, bad = await by_role(nodes)
        if fault == "leader isolated":
            leader, bad = bad, leader
        async with open_application(nodes.wiring, "app", [bad, other, leader]) as client:
            await client.naming.register("orders", "10.0.0.1", 80)
            await until(lambda: nodes.listed(leader), 1)
            if fault == "link to leader":
                nodes.separate(bad, leader)
            elif fault == "one way":
                nodes.wiring.cut(leader, bad)
                nodes.wiring.cut(other, bad)
            elif fault == "removed":
                await nodes[leader].cluster.change_members(RemoveMember(bad))
            else:
                nodes.isolate(bad)
            await until(lambda: other in (client.server or ""), LEAVE_SECONDS)
            await client.config.publish("app", "new")
            for _ in range(32):  # until the grace period has ended
                assert nodes.listed(leader) == nodes.listed(other) == ["10.0.0.1"]
                await trio.sleep(0.5)

    play(story)


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["others dead", "all apart", "one address", "others out of reach"])
def test_client_without_a_better_member_keeps_its_connection(fault: str) -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, own = await by_role(nodes)
        names = [own] if fault == "one address" else [own, other, leader]
        async with open_application(nodes.wiring, "app", names) as client:
            await client.naming.register("orders", "10.0.0.1", 80)
            connections = nodes[own].hub.connections.clients()
            for name in (leader, other):
                if fault == "others dead":
                    nodes.kill(name)
                elif fault == "others out of reach":
                    nodes.separate("app", name)
                nodes.separate(own, name)
            if fault == "all apart":
                nodes.separate(leader, other)
            await trio.sleep(15)
            assert connections[0] in nodes[own].hub.connections.clients()
            await client.naming.register("orders", "10.0.0.2", 80)
            assert "10.0.0.2" in nodes.listed(own)
            status, shown = await health(nodes[own])
            assert (status, shown["status"]) == (200, "UP")
            assert "no leader is known" in shown["problems"][0]
            if fault == "all apart":
                nodes.wiring.mend(leader, other)
                nodes.wiring.mend(other, leader)
                await until(lambda: own not in (client.server or own), 20)

    play(story)


@pytest.mark.thorough
def test_election_moves_no_client() -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, own = await by_role(nodes)
        async with open_application(nodes.wiring, "app", [own, other]) as client:
            await client.naming.register("orders", "10.0.0.1", 80)
            nodes.kill(leader)
            await trio.sleep(12)
            assert own in (client.server or "")
            assert kinds(nodes[own]) == ["member_missing", "no_spare"]

    play(story)


@pytest.mark.thorough
def test_long_poll_at_an_isolated_member_ends_with_503() -> None:
    async def story(nodes: Nodes) -> None:
        *_, cut = await by_role(nodes)
        headers = "Long-Pulling-Timeout: 30000\r\nContent-Type: application/x-www-form-urlencoded\r\n"
        poll = (nodes[cut], "/nacos/v1/cs/configs/listener", "POST", headers, "Listening-Configs=a%02g%02%01")
        nodes.isolate(cut)
        with trio.fail_after(LEAVE_SECONDS):
            assert (await ask(*poll))[0] == 503
        await trio.sleep(3)
        assert await ask(*poll) == (200, ""), "a client without another server keeps its service"

    play(story)


@pytest.mark.thorough
def test_broken_link_is_named_by_all_and_only_the_stale_member_is_unready() -> None:
    async def story(nodes: Nodes) -> None:
        leader, other, stale = await by_role(nodes)
        nodes.separate(leader, stale)
        await trio.sleep(10)
        assert kinds(nodes[leader]) == kinds(nodes[other]) == ["link_broken", "no_spare"]
        assert [(await health(nodes[name]))[0] for name in (leader, other, stale)] == [200, 200, 503]
        shown = (await health(nodes[stale]))[1]
        assert "the leader is out of reach" in shown["reason"]
        assert shown["problems"][1:] == (await health(nodes[other]))[1]["problems"]
        assert (await ask(nodes[stale], "/nacos/v1/ns/instance/list?serviceName=a"))[0] == 200
        metrics = (await ask(nodes[other], "/nacos/actuator/prometheus"))[1]
        assert f'nacos_core_trouble{{kind="link_broken",text="{shown["problems"][1]}"}} 1' in metrics
        nodes.heal()
        await by_role(nodes)
        await until(lambda: nodes[stale].standing.is_ready, 1)

    play(story)


@pytest.mark.thorough
def test_member_that_applies_nothing_is_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, slow = await by_role(nodes)
        replica = nodes[slow].raft

        class Stuck:
            last_applied = replica.last_applied

            def __getattr__(self, name: str) -> object:
                return getattr(replica, name)

        monkeypatch.setattr(nodes[slow].standing, "_replica", Stuck())
        await nodes[leader].config.publish("app", "new")
        await until(lambda: not nodes[slow].standing.is_ready, 10)
        assert kinds(nodes[slow]) == kinds(nodes[leader]) == ["behind"]

    play(story)


@pytest.mark.thorough
def test_removed_member_is_not_ready_and_says_why() -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, removed = await by_role(nodes)
        await nodes[leader].cluster.change_members(RemoveMember(removed))
        await until(lambda: not nodes[removed].is_serving, 2)
        status, shown = await health(nodes[removed])
        assert (status, shown["problems"]) == (503, [shown["reason"]])
        assert "was removed from its cluster" in shown["reason"]
        status, text = await ask(nodes[removed], "/nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=80", "POST")
        assert (status, json.loads(text)["message"]) == (503, shown["reason"])
        assert "nacos_core_up 0" in (await ask(nodes[removed], "/nacos/actuator/prometheus"))[1]

    play(story)


@pytest.mark.thorough
def test_instance_stays_if_its_client_leaves_at_the_first_refusal() -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, bad = await by_role(nodes)
        async with open_application(nodes.wiring, "app", [bad]) as client:
            await client.naming.register("orders", "10.0.0.1", 80)
            await until(lambda: nodes.listed(leader), 1)
            nodes[bad].standing.sources.append(lambda: [DIFFERS])
            nodes[bad].standing.refresh()
            nodes[bad].hub.connections.close(nodes[bad].hub.connections.clients()[0][0])
            nodes[bad].process_events()
            await trio.sleep(2)
            assert nodes.listed(leader) == ["10.0.0.1"]

    play(story)


def test_member_whose_state_differs_stops_serving_until_it_is_repaired() -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, bad = await by_role(nodes)
        found: list[Trouble] = []
        nodes[bad].standing.sources.append(lambda: found)
        async with open_application(nodes.wiring, "app", [bad, leader]) as client:
            await client.naming.register("orders", "10.0.0.1", 80)
            found.append(DIFFERS)
            nodes[bad].standing.refresh()
            assert (await ask(nodes[bad], "/nacos/v1/cs/configs?dataId=a&group=g"))[0] == 503
            await until(lambda: leader in (client.server or "") and kinds(nodes[leader]) == ["state_differs"], 3)
            found.clear()
            await until(lambda: nodes[bad].is_serving, 1)
            assert (await ask(nodes[bad], "/nacos/v1/cs/configs?dataId=a&group=g"))[0] == 404

    play(story)
